"""Transactions on registers: linearizable by this model is strictly serializable, as it is defined."""

from __future__ import annotations

from collections import Counter
from collections.abc import Iterable, Sequence
from itertools import combinations, permutations
from random import Random
from typing import Any

import pytest

from upheld.checkers.linearizability import LinearizabilityCheck, find_witness_error
from upheld.checkers.verdict import Refuted, Undecided, Upheld
from upheld.histories.errors import MalformedHistory, UsageError
from upheld.histories.event import Event, Kind, Operation
from upheld.histories.history import History
from upheld.histories.notation import parse
from upheld.specs.initial_state import with_initial_state
from upheld.specs.model import Call, shard_of
from upheld.specs.objects import MultiRegister, guess_model

READ_X, READ_Y, WRITE_X, WRITE_Y = ("r", "x", None), ("r", "y", None), ("w", "x", 1), ("w", "y", 2)


def after(*transactions: Any) -> Any:
    """The answer of the last of these, one after the other."""
    model, answer = MultiRegister(), None
    state = model.initial()
    for steps in transactions:
        ((state, answer),) = model.step(state, Call("txn", argument=steps))
    return answer


def test_a_transaction_reads_what_is_there_and_what_it_has_written_itself() -> None:
    assert after((READ_X,)) == (READ_X,)
    assert after((WRITE_X,), (READ_X, READ_Y)) == (("r", "x", 1), READ_Y)
    assert after((WRITE_X,), (READ_X, ("w", "x", 3), READ_X)) == (("r", "x", 1), ("w", "x", 3), ("r", "x", 3))


def test_keys_meet_as_json_values_do() -> None:
    written = tuple(("w", key, number) for number, key in enumerate((1, True, "1", 1.5)))
    read = tuple(("r", key, None) for _, key, _ in written)
    assert [value for _, _, value in after(written, read)] == [0, 1, 2, 3]


@pytest.mark.parametrize("steps", ["null", "1", '["r","x",null]', '[["append","x",1]]', '[["w","x"]]'])
def test_a_transaction_that_is_made_of_something_else_is_refused(steps: str) -> None:
    with pytest.raises(MalformedHistory, match="a transaction consists of"):
        LinearizabilityCheck("multi-register").check(parse(f"0 invoke txn {steps}"))


@pytest.mark.parametrize("answer", ["null", "[]", '[["r","y",1]]', '[["r","x"]]', '[["w","x",null]]'])
def test_an_answer_to_another_transaction_is_questioned_not_refuted(answer: str) -> None:
    with pytest.raises(MalformedHistory, match="is not a result of"):
        LinearizabilityCheck("multi-register").check(parse(f'0 invoke txn [["r","x",null]]\n0 ok txn {answer}'))


def test_reads_and_writes_are_guessed_from_their_form_and_appends_are_not_taken_for_them() -> None:
    assert isinstance(guess_model(parse('0 invoke txn [["r","x",null],["w","y",1]]')).model, MultiRegister)
    with pytest.raises(UsageError, match="no model understands these transactions"):
        guess_model(parse('0 invoke txn [["append","x",1]]'))


def test_registers_that_no_transaction_binds_together_are_judged_apart() -> None:
    history = parse(
        '0 invoke txn [["w","a",1],["r","b",null]]\n'
        '0 ok txn [["w","a",1],["r","b",null]]\n'
        '0 invoke txn [["w","b",1],["r","c",null]]\n'
        "0 info txn\n"
        '1 invoke txn [["w","c",1],["w","d",1]]\n'
        "1 info txn\n"
        '2 invoke txn [["r","d",null]]\n'
        '2 ok txn [["r","d",null]]'
    )  # nobody knows what the second one read, so it does not bind b to c
    model = with_initial_state(MultiRegister(), history)
    shards = [shard_of(model, Call("txn", argument=operation.argument)) for operation in history.operations]
    assert shards == ["a", "a", "c", "c"]


def test_what_registers_hold_is_told_by_what_they_hold_not_by_how_it_came_there() -> None:
    random, model = Random(2), MultiRegister()
    seen: dict[Any, Any] = {}
    state, held = model.initial(), dict[int, int | None]()
    for _ in range(2_000):
        key, value = random.randrange(3), random.choice((None, 1, True))
        ((state, _),) = model.step(state, Call("txn", argument=(("w", key, value),)))
        held[key] = value
        known = repr([held.get(key) for key in range(3)])
        assert seen.setdefault(known, state) == state
        assert hash(seen[known]) == hash(state)
    assert len(seen) == len(set(seen.values())) == 27


def test_transactions_whose_values_nobody_saw_cost_no_search() -> None:
    """Forty that nobody answered could come anywhere, or nowhere."""
    lost = [f'{client} invoke txn [["w","x",{client}],["w","y",{client}]]' for client in range(2, 42)]
    read = '1 invoke txn [["r","x",null],["r","y",null]]\n1 ok txn [["r","x",{}],["r","y",0]]'
    written = '0 invoke txn [["w","x",0],["w","y",0]]\n0 ok txn [["w","x",0],["w","y",0]]'
    for seen, expected in ((0, Upheld), (None, Refuted)):
        text = "\n".join([*lost, written, read.format("null" if seen is None else seen)])
        assert isinstance(LinearizabilityCheck(MultiRegister(), steps_max=1_000).check(parse(text)), expected)


# --- the definition

Transaction = tuple[int, Sequence[Any], int, Sequence[Any] | None]
"""When it was asked for, what for, when it was answered, and what; None: nobody knows."""


def is_strictly_serializable(operations: Iterable[Operation]) -> bool:
    """Whether some order of all that were answered, and of some of the others, keeps real time and explains all reads."""
    asked = [each for each in operations if each.outcome is not Kind.FAIL]
    answered = [each for each in asked if each.outcome is Kind.OK]
    others = [each for each in asked if each.outcome is not Kind.OK]
    return any(
        keeps_time(order) and explains(order)
        for count in range(len(others) + 1)
        for chosen in combinations(others, count)
        for order in permutations([*answered, *chosen])
    )


def keeps_time(order: Sequence[Operation]) -> bool:
    return not any(
        later.outcome is Kind.OK and later.ended is not None and later.ended < earlier.began
        for earlier, later in combinations(order, 2)
    )


def explains(order: Sequence[Operation]) -> bool:
    registers: dict[Any, Any] = {}
    for operation in order:
        steps: Any = operation.result if operation.outcome is Kind.OK else operation.argument
        for action, key, value in steps:
            if action == "w":
                registers[key] = value
            elif operation.outcome is Kind.OK and registers.get(key) != value:
                return False
    return True


def some_history(random: Random) -> History:
    """Up to five transactions of three clients on up to four registers; reads answer anything that is written."""
    events: list[Event] = []
    busy: dict[int, Any] = {}
    names, begun = [0, 1, 2], 0
    while begun < 5 or busy:
        slot = random.randrange(3)
        process = names[slot]
        if process not in busy and begun < 5:
            keys = random.sample("abcd", random.choice((1, 1, 2, 2, 3)))
            steps = tuple(
                ("w", key, random.randint(1, 2)) if random.random() < 0.5 else ("r", key, None) for key in keys
            )
            busy[process], begun = steps, begun + 1
            events.append(Event(process=process, kind=Kind.INVOKE, action="txn", value=steps))
        elif process in busy:
            steps = busy.pop(process)
            kind = random.choice((Kind.OK,) * 6 + (Kind.FAIL, Kind.INFO))
            told = tuple(
                step if step[0] == "w" else ("r", step[1], random.choice((None, None, 1, 2))) for step in steps
            )
            more = {"value": told} if kind is Kind.OK else {}
            events.append(Event(process=process, kind=kind, action="txn", **more))
            names[slot] += 3 if kind is Kind.INFO else 0
    return History.of_events(events)


@pytest.mark.slow
def test_the_verdict_is_that_of_the_definition() -> None:
    random, seen = Random(1), Counter[bool]()
    for _ in range(600):
        history = some_history(random)
        expected = is_strictly_serializable(history.operations)
        verdict = LinearizabilityCheck(MultiRegister()).check(history)
        assert isinstance(verdict, Refuted) != expected, list(map(str, history.operations))
        assert not isinstance(verdict, Undecided) or verdict.is_vacuous
        if isinstance(verdict, Upheld):
            assert find_witness_error(verdict.witness, history, MultiRegister()) is None
        seen[expected] += 1
    assert min(seen.values()) > 90
