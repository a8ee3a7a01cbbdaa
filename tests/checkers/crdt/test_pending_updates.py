"""A pending update may or may not have taken effect, so a read is upheld if either choice explains it."""

from itertools import product

import pytest

from upheld.checkers.crdt.execution import CrdtExecution, LocalOperation
from upheld.checkers.crdt.lists import StrongList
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
