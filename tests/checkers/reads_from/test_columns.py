"""The fast way of tracing reads and the general one find the same."""

from __future__ import annotations

from collections.abc import Callable
from dataclasses import fields

import numpy as np
import pytest
from hypothesis import given
from hypothesis import strategies as st

from upheld.checkers.reads_from.columns import infer_from_columns
from upheld.checkers.reads_from.explain import Subhistories
from upheld.checkers.reads_from.inference import infer_from_operations, reads_from
from upheld.checkers.reads_from.relation import OUTSIDE, NotApplicable, Outside, ReadsFrom, restrict
from upheld.checkers.reads_from.transactions import infer_from_transactions
from upheld.histories.event import MISSING, Event, Kind, Missing
from upheld.histories.history import Header, History, NilRead
from upheld.histories.values import Value

KEYS, SESSIONS = ("x", "y", None), ("s", 1, None)


@st.composite
def histories(draw: st.DrawFn) -> History:
    """Clients that read, write and delete; most values are unique, and most reads return what somebody wrote."""
    events: list[Event] = []
    doing: dict[int, tuple[str, Value]] = {}
    written: dict[Value, list[Value]] = {key: [None] for key in KEYS}
    for step in range(draw(st.integers(0, 20))):
        process = draw(st.integers(0, 3))
        value: Value | Missing = MISSING
        if process in doing:
            action, key = doing.pop(process)
            kind = draw(st.sampled_from((Kind.OK, Kind.OK, Kind.OK, Kind.FAIL, Kind.INFO)))
            if action == "read" and kind is Kind.OK:
                value = draw(st.sampled_from([*written[key], *written[key], 1]))
        else:
            action, key = (
                draw(st.sampled_from(("read", "read", "write", "write", "delete"))),
                draw(st.sampled_from(KEYS)),
            )
            doing[process], kind = (action, key), Kind.INVOKE
            if action == "write":
                value = step if draw(st.integers(0, 15)) else 1
                written[key].append(value)
        session = SESSIONS[process % 3]
        events.append(Event(index=0, process=process, kind=kind, action=action, key=key, value=value, session=session))
    nil_read: NilRead = draw(st.sampled_from(("absent", "unknown")))
    initial = draw(st.sampled_from((MISSING, None, 1, "never")))
    return History.of_events(events, header=Header(nil_read=nil_read, initial=initial))


def plain(found: ReadsFrom) -> dict[str, object]:
    """What was found, comparable."""
    told = {field.name: getattr(found, field.name) for field in fields(found)}
    return {name: value.tolist() if isinstance(value, np.ndarray) else value for name, value in told.items()}


@given(histories(), st.sampled_from(("nothing", "start", "anything")))
@pytest.mark.slow
def test_what_the_fast_way_finds_the_general_one_finds_too(history: History, outside: Outside) -> None:
    found = infer_from_columns(history, outside)
    if found is not None:
        assert plain(found) == plain(infer_from_operations(history, outside))


@st.composite
def transactions(draw: st.DrawFn) -> History:
    """Transactions one after the other; most values are unique, and most reads return the last one or their own."""
    events: list[Event] = []
    held: dict[Value, Value] = {}
    for process, session in enumerate(draw(st.lists(st.integers(0, 2), max_size=8))):
        kind = draw(st.sampled_from((Kind.OK, Kind.OK, Kind.OK, Kind.OK, Kind.FAIL, Kind.INFO)))
        steps: list[Value] = []
        for name in draw(st.lists(st.sampled_from("rrww"), max_size=4)):
            key, odd = draw(st.sampled_from(("x", "y", None))), draw(st.integers(0, 30))
            if name == "w":
                held[key] = len(events) * 5 + len(steps) if odd else draw(st.sampled_from((1, None, True, "z")))
            steps.append((name, key, held.get(key) if name == "w" or odd else draw(st.sampled_from((1, None, "z")))))
        ends = (kind,) if draw(st.integers(0, 9)) else ()
        for each in (Kind.INVOKE, *ends):
            told = tuple(steps) if each is Kind.INVOKE or draw(st.integers(0, 9)) else MISSING
            events.append(Event(index=0, process=process, kind=each, action="txn", value=told, session=session))
    return History.of_events(events, header=Header(initial=draw(st.sampled_from((MISSING, None, 1)))))


def outcome(trace: Callable[[History, Outside], ReadsFrom], history: History, outside: Outside) -> object:
    """What was found, or that nothing can be said."""
    try:
        return plain(trace(history, outside))
    except NotApplicable as problem:
        return str(problem)


@given(transactions(), st.sampled_from(("nothing", "start", "anything")))
@pytest.mark.slow
def test_what_is_found_in_all_transactions_at_once_is_found_one_by_one(history: History, outside: Outside) -> None:
    found = infer_from_transactions(history, outside)
    if found is not None:
        assert plain(found) == outcome(infer_from_operations, history, outside)


@given(st.lists(st.sampled_from(("read", "write")), max_size=12))
def test_the_fast_way_is_taken_where_every_read_has_its_write(actions: list[str]) -> None:
    events: list[Event] = []
    held: Value = None
    for number, action in enumerate(actions):
        held = number if action == "write" else held
        asked, told = (number, MISSING) if action == "write" else (MISSING, held)
        events.append(Event(index=0, process=number % 2, kind=Kind.INVOKE, action=action, value=asked))
        events.append(Event(index=0, process=number % 2, kind=Kind.OK, action=action, value=told))
    assert infer_from_columns(History.of_events(events), "nothing") is not None


@given(histories(), st.sampled_from(("nothing", "anything")), st.data())
@pytest.mark.slow
def test_a_part_is_what_tracing_finds_in_it(history: History, outside: Outside, data: st.DataObject) -> None:
    try:
        relation = reads_from(history, outside=outside)
    except NotApplicable:
        return
    parts = Subhistories(relation)
    inside = [each for each in parts.invocations if each != OUTSIDE]
    chosen = parts.closure(data.draw(st.sets(st.sampled_from(inside))) if inside else ())
    again = reads_from(parts.history(chosen), outside=outside)
    part = restrict(
        relation, np.array([row for row, each in enumerate(parts.invocations) if each in chosen], dtype=np.int64)
    )
    assert part is not None
    own = {"history", "numbers"}
    assert {**plain(part), **dict.fromkeys(own)} == {**plain(again), **dict.fromkeys(own)}
