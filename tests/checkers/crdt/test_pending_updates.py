"""A pending update may or may not have taken effect, so a read is upheld if either choice explains it."""

from itertools import compress, product
from random import Random

import pytest

from upheld.checkers.crdt.execution import CrdtExecution, LocalOperation
from upheld.checkers.crdt.lists import StrongList
from upheld.checkers.crdt.registers import LastWriterWins, MultiValue
from upheld.checkers.crdt.sets import AddWins, ObservedRemove, TwoPhaseSet
from upheld.checkers.verdict import verdict_name


def possible_presence(updates, *, needs_presence, is_removal_final):
    """Return whether one element may be present, absent or either after updates that each saw the earlier ones."""
    states = {"new"}
    for action, is_pending in updates:
        if action in {"add", "insert"}:
            after = {"removed" if each == "removed" and is_removal_final else "present" for each in states}
        else:
            after = {"removed" for each in states if each == "present" or not needs_presence}
        states = after | states if is_pending else after
    return {each == "present" for each in states}


def execution_of(updates, *, is_present):
    operations = [
        LocalOperation(id=at, action=action, argument="x", visible=frozenset(range(at)), is_pending=is_pending)
        for at, (action, is_pending) in enumerate(updates)
    ]
    result = ("x",) if is_present else ()
    read = LocalOperation(id="r", action="read", result=result, visible=frozenset(range(len(updates))))
    return CrdtExecution((*operations, read))


@pytest.mark.parametrize(
    ("checker", "first", "later", "needs_presence", "is_removal_final"),
    [
        pytest.param(AddWins(), "add", ("add", "remove"), False, False, id="add-wins set"),
        pytest.param(ObservedRemove(), "add", ("add", "remove"), True, False, id="observed-remove set"),
        pytest.param(TwoPhaseSet(), "add", ("add", "remove"), True, True, id="two-phase set"),
        pytest.param(StrongList(), "insert", ("delete",), False, True, id="list"),
    ],
)
def test_every_choice_of_pending_updates(checker, first, later, needs_presence, is_removal_final):
    for actions, pending in product(product(later, repeat=2), product((False, True), repeat=3)):
        updates = list(zip((first, *actions), pending, strict=True))
        possible = possible_presence(updates, needs_presence=needs_presence, is_removal_final=is_removal_final)
        for is_present in (False, True):
            verdict = checker.check(execution_of(updates, is_present=is_present))
            assert verdict_name(verdict) == ("upheld" if is_present in possible else "refuted"), (updates, is_present)


def test_every_choice_of_pending_writes_to_a_last_writer_wins_register():
    """Two concurrent updates, each of which may count if it is pending. The later timestamp among those wins."""
    for pending, second, timestamps in product(product((False, True), repeat=2), ("write", "remove"), ((1, 2), (2, 1))):
        updates = [
            LocalOperation(id=at, action=action, argument=at, timestamp=timestamps[at], is_pending=pending[at])
            for at, action in enumerate(("write", second))
        ]
        possible = {None}
        for update in sorted(updates, key=lambda each: each.timestamp):
            value = update.argument if update.action == "write" else None
            possible = possible | {value} if update.is_pending else {value}
        for result in (None, 0, 1):
            read = LocalOperation(id="r", action="read", result=result, visible=frozenset({0, 1}))
            verdict = LastWriterWins().check(CrdtExecution((*updates, read)))
            assert verdict_name(verdict) == ("upheld" if result in possible else "refuted"), (updates, result)


@pytest.mark.parametrize(
    ("pending", "result", "expected"),
    [
        pytest.param((False, False), 0, "refuted", id="both count"),
        pytest.param((False, True), 0, "upheld", id="the second may not count"),
        pytest.param((True, False), 1, "upheld", id="the first may not count"),
    ],
)
def test_a_timestamp_may_be_of_the_past_only_if_one_of_the_writes_is_pending(pending, result, expected):
    first = LocalOperation(id=0, action="write", argument=0, timestamp=2, is_pending=pending[0])
    second = LocalOperation(
        id=1, action="write", argument=1, timestamp=1, visible=frozenset({0}), is_pending=pending[1]
    )
    read = LocalOperation(id="r", action="read", result=result, visible=frozenset({0, 1}))
    assert verdict_name(LastWriterWins().check(CrdtExecution((first, second, read)))) == expected


def possible_siblings(updates):
    """Yield the values of the writes that no other update had seen, for each choice of the pending updates."""
    for counts in product(*((True, False) if each.is_pending else (True,) for each in updates)):
        chosen = list(compress(updates, counts))
        current = [one for one in chosen if not any(one.id in other.visible for other in chosen)]
        yield {each.argument for each in current if each.action == "write"}


def test_every_choice_of_pending_writes_to_a_multi_value_register(seeds):
    for seed in seeds(100):
        random = Random(seed)
        updates = []
        for at in range(4):
            seen = [each for each in updates if random.random() < 0.4]
            update = LocalOperation(
                id=at,
                action=random.choice(["write", "write", "remove"]) if at else "write",
                argument=random.randrange(3),
                visible=frozenset(each.id for each in seen).union(*(each.visible for each in seen)),
                is_pending=random.random() < 0.5,
            )
            updates.append(update)
        possible = list(possible_siblings(updates))
        for flags in product((False, True), repeat=3):
            result = tuple(compress(range(3), flags))
            read = LocalOperation(id="r", action="read", result=result, visible=frozenset(range(4)))
            verdict = MultiValue().check(CrdtExecution((*updates, read)))
            assert verdict_name(verdict) == ("upheld" if {*result} in possible else "refuted"), (seed, result)
