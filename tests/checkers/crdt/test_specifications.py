"""What reads of replicated data types return, given what they saw, and which updates they allow: by hand."""

from __future__ import annotations

from collections.abc import Hashable
from typing import Any

import pytest

from upheld.checkers.crdt.counters import CounterSum
from upheld.checkers.crdt.execution import CrdtExecution, LocalOperation, execution_of, updates_of
from upheld.checkers.crdt.lists import StrongList
from upheld.checkers.crdt.maps import EachKey
from upheld.checkers.crdt.registers import LastWriterWins, MultiValue
from upheld.checkers.crdt.sets import AddWins, ObservedRemove, TwoPhaseSet
from upheld.checkers.crdt.specification import CrdtSpecification
from upheld.checkers.verdict import Refuted, Undecided, verdict_name
from upheld.histories.errors import MalformedHistory
from upheld.histories.trace import Note, Trace
from upheld.histories.values import Map


def update(
    name: str, action: str, argument: Any = None, *, saw: str = "", at: Any = None, pending: bool = False
) -> LocalOperation:
    return LocalOperation(
        id=name, action=action, argument=argument, visible=frozenset(saw), timestamp=at, is_pending=pending
    )


def read(result: Any, saw: str = "", name: str = "r") -> LocalOperation:
    return LocalOperation(id=name, action="read", result=result, visible=frozenset(saw))


def judged(checker: CrdtSpecification | EachKey, *steps: LocalOperation) -> str:
    verdict = checker.check(CrdtExecution(steps))
    return verdict.anomaly.kind if isinstance(verdict, Refuted) else verdict_name(verdict)


# --- executions


@pytest.mark.parametrize(
    ("steps", "what"),
    [
        ((update("a", "add", 1), update("a", "add", 2)), "two operations have the same id"),
        ((update("a", "add", 1, saw="b"),), "sees an unknown operation"),
        ((update("a", "add", 1, saw="a"),), "is on or after a cycle"),
        (
            (update("a", "add", 1, saw="b"), update("b", "add", 2, saw="a")),
            "is on or after a cycle in the visibility relation",
        ),
    ],
)
def test_what_is_no_execution_is_malformed(steps: tuple[LocalOperation, ...], what: str) -> None:
    with pytest.raises(MalformedHistory, match=what):
        CrdtExecution(steps)


def test_a_trace_tells_what_each_update_and_each_state_saw() -> None:
    notes = [
        Note(1, "n1", "merged", (("a",),)),
        Note(2, "n2", "merged", (("b",),)),
        Note(3, "n2", "merged", (("a", "b"),)),
        Note(4, "n2", "merged", (("c",),)),
        Note(5, "n2", "state", ("x", None)),
        Note(6, "n2", "restart", ()),
        Note(7, "n2", "state", ("y", None)),
    ]
    updates: dict[Hashable, LocalOperation] = {name: update(name, "add", name) for name in "abc"}
    execution = execution_of(Trace(notes), updates, lambda note: note.fact("digest"))
    assert {step.id: set(step.visible) for step in execution.operations if step.action == "add"} == {
        "a": set(),
        "b": set(),
        "c": {"a", "b"},
    }
    assert [(step.result, set(step.visible)) for step in execution.reads("read")] == [
        ("x", {"a", "b", "c"}),
        ("y", set()),
    ]


def test_an_update_saw_what_its_replica_had_when_it_was_made_whoever_notes_first_that_it_has_it() -> None:
    notes = [
        Note(1, "n1", "updated", ("a", "add", None, 1, (1, "n1"))),
        Note(2, "n1", "crash", ("fault",)),
        Note(3, "n2", "merged", (("b",),)),
        Note(4, "n2", "merged", (("a",),)),
        Note(5, "n2", "updated", ("b", "put", "x", 2, (1, "n2"))),
    ]
    updates = updates_of(Trace(notes))
    assert str(updates["b"]) == 'b: put("x", 2)'
    execution = execution_of(Trace(notes), updates, lambda note: note.fact("digest"))
    assert execution.by_id["a"].visible == frozenset()


def test_a_trace_must_not_take_in_what_nobody_made() -> None:
    trace = Trace([Note(1, "n1", "merged", (("a",),))])
    with pytest.raises(MalformedHistory, match='n1 delivers the unknown update "a"'):
        execution_of(trace, {}, lambda note: note.fact("digest"))


@pytest.mark.parametrize(
    "checker",
    [AddWins(), TwoPhaseSet(), CounterSum(), LastWriterWins(), MultiValue(), StrongList(), EachKey(of=MultiValue())],
    ids=lambda j: j.name,
)
def test_without_a_read_there_is_nothing_to_judge(checker: CrdtSpecification | EachKey) -> None:
    verdict = checker.check(CrdtExecution((update("a", "other"),)))
    assert isinstance(verdict, Undecided)
    assert verdict.is_vacuous


# --- sets: an add and a remove of 1 that did not see each other (Burckhardt et al. 2014, figure 1)

ADD = update("a", "add", 1)
SETS: dict[str, tuple[tuple[LocalOperation, ...], str]] = {
    "an add": ((ADD, read((1,), "a")), "upheld"),
    "an add that was not seen": ((ADD, read((), "")), "upheld"),
    "a remove that saw the add": ((ADD, update("x", "remove", 1, saw="a"), read((), "ax")), "upheld"),
    "a concurrent remove loses": ((ADD, update("x", "remove", 1), read((1,), "ax")), "upheld"),
    "a concurrent remove wins": ((ADD, update("x", "remove", 1), read((), "ax")), "missing-element"),
    "a remove that was not seen": ((ADD, update("x", "remove", 1, saw="a"), read((), "a")), "missing-element"),
    "what was removed comes back": ((ADD, update("x", "remove", 1, saw="a"), read((1,), "ax")), "extra-element"),
    "what nobody added": ((ADD, read((1, 2), "a")), "extra-element"),
    "a remove of another element": ((ADD, update("x", "remove", 2, saw="a"), read((1,), "ax")), "upheld"),
    "one of two adds survives": (
        (ADD, update("b", "add", 1), update("x", "remove", 1, saw="a"), read((1,), "abx")),
        "upheld",
    ),
    "an element twice": ((ADD, read((1, 1), "a")), "repeated-element"),
    "no array": ((ADD, read("unavailable")), "undecided"),
    "true and 1 are two elements": ((ADD, read((True,), "a")), "missing-element"),
}


@pytest.mark.parametrize(("steps", "expected"), SETS.values(), ids=SETS)
def test_add_wins(steps: tuple[LocalOperation, ...], expected: str) -> None:
    assert judged(AddWins(), *steps) == expected


REMOVED = update("x", "remove", 1, saw="b")
AGAIN = update("b", "add", 1)
TWO_PHASES: dict[str, tuple[tuple[LocalOperation, ...], str]] = {
    "an add": ((ADD, read((1,), "a")), "upheld"),
    "an add that is not shown": ((ADD, read((), "a")), "missing-element"),
    "a concurrent remove wins": ((ADD, AGAIN, REMOVED, read((), "abx")), "upheld"),
    "a concurrent remove loses": ((ADD, AGAIN, REMOVED, read((1,), "abx")), "extra-element"),
    "an add after the remove changes nothing": (
        (AGAIN, REMOVED, update("a", "add", 1, saw="bx"), read((), "abx")),
        "upheld",
    ),
    "a remove that was not seen": ((ADD, AGAIN, REMOVED, read((), "ab")), "missing-element"),
    "what nobody added": ((ADD, read((1, 2), "a")), "extra-element"),
    "a remove of what was never added": (
        (ADD, update("x", "remove", 1), read((), "ax")),
        "removed-what-was-not-there",
    ),
    "a remove of what was removed": (
        (AGAIN, REMOVED, update("y", "remove", 1, saw="bx"), read((), "bxy")),
        "removed-what-was-not-there",
    ),
}


@pytest.mark.parametrize(("steps", "expected"), TWO_PHASES.values(), ids=TWO_PHASES)
def test_two_phases(steps: tuple[LocalOperation, ...], expected: str) -> None:
    assert judged(TwoPhaseSet(), *steps) == expected


def test_an_observed_remove_set_removes_what_is_there_and_an_add_wins_set_anything() -> None:
    steps = (ADD, update("x", "remove", 1), read((1,), "ax"))
    assert judged(AddWins(), *steps) == "upheld"
    assert judged(ObservedRemove(), *steps) == "removed-what-was-not-there"


def test_the_story_of_a_remove_that_came_too_early() -> None:
    verdict = TwoPhaseSet().check(CrdtExecution((ADD, update("x", "remove", 1), read((), "ax"))))
    assert isinstance(verdict, Refuted)
    assert verdict.anomaly.explanation == (
        "x: remove(1)",
        "It had seen no add of the element",
        "So 1 was not in the set and could not be removed",
    )


def test_the_story_of_an_element_that_comes_back() -> None:
    verdict = AddWins().check(CrdtExecution((ADD, update("x", "remove", 1, saw="a"), read((1,), "ax"))))
    assert isinstance(verdict, Refuted)
    assert verdict.anomaly.explanation == (
        "r: read() -> [1] saw 2 updates",
        "It returns 1",
        "a: add(1) had been seen by x: remove(1), which the read saw",
        "Updates of the values read:",
        "  a: add(1)",
        "  x: remove(1)",
    )


# --- registers

A, B = update("a", "write", "A", at=(1, "n1")), update("b", "write", "B", at=(1, "n2"))
LAST: dict[str, tuple[tuple[LocalOperation, ...], str]] = {
    "no write": ((A, read(None)), "upheld"),
    "a write that was not seen": ((A, read("A")), "not-the-last-write"),
    "the larger timestamp": ((A, B, read("B", "ab")), "upheld"),
    "the smaller timestamp": ((A, B, read("A", "ab")), "not-the-last-write"),
    "the larger one was not seen": ((A, B, read("A", "a")), "upheld"),
    "one timestamp twice": ((A, update("b", "write", "B", at=(1, "n1")), read("A", "ab")), "undecided"),
    "no timestamp": ((update("a", "write", "A"), read("A", "a")), "undecided"),
    "timestamps of two kinds": ((A, update("b", "write", "B", at=7), read("A", "ab")), "undecided"),
    "no timestamp after one": ((A, update("b", "write", "B", saw="a"), read("B", "ab")), "undecided"),
    "seconds": ((update("a", "write", "A", at=1), update("b", "write", "B", at=1.5), read("B", "ab")), "upheld"),
    "a clock that lags": (
        (B, update("a", "write", "A", saw="b", at=(1, "n1")), read("B", "ab")),
        "timestamp-of-the-past",
    ),
    "a clock that stands": (
        (A, update("b", "write", "B", saw="a", at=(1, "n1")), read("B", "ab")),
        "timestamp-of-the-past",
    ),
}


@pytest.mark.parametrize(("steps", "expected"), LAST.values(), ids=LAST)
def test_last_writer_wins(steps: tuple[LocalOperation, ...], expected: str) -> None:
    assert judged(LastWriterWins(), *steps) == expected


def test_the_story_of_a_write_that_loses_to_what_it_replaces() -> None:
    lagging = update("a", "write", "A", saw="b", at=(1, "n1"))
    verdict = LastWriterWins().check(CrdtExecution((B, lagging, read("B", "ab"))))
    assert isinstance(verdict, Refuted)
    assert verdict.anomaly.explanation == (
        'a: write("A") has the timestamp [1,"n1"]',
        'Its replica had seen b: write("B"), with the timestamp [1,"n2"]',
        "A new timestamp must exceed all visible ones, or the write loses to a value that it should replace",
    )


OVER_A = update("c", "write", "C", saw="a")
MANY: dict[str, tuple[tuple[LocalOperation, ...], str]] = {
    "nothing": ((A, read(())), "upheld"),
    "two at the same time": ((A, B, read(("B", "A"), "ab")), "upheld"),
    "one of two at the same time": ((A, B, read(("B",), "ab")), "missing-sibling"),
    "what was overwritten": ((A, OVER_A, read(("A", "C"), "ac")), "stale-sibling"),
    "only the later one": ((A, OVER_A, read(("C",), "ac")), "upheld"),
    "the later one was not seen": ((A, OVER_A, read(("A",), "a")), "upheld"),
    "what nobody wrote": ((A, read(("A", "Z"), "a")), "stale-sibling"),
    "null before the first write": ((A, read((None,))), "upheld"),
    "a value more often than it was written": ((A, read(("A", "A"), "a")), "repeated-sibling"),
    "a value as often as it was written": ((A, update("b", "write", "A"), read(("A", "A"), "ab")), "upheld"),
    "no array": ((A, read("unavailable")), "undecided"),
    "null after it": ((A, read((None, "A"), "a")), "stale-sibling"),
}


@pytest.mark.parametrize(("steps", "expected"), MANY.values(), ids=MANY)
def test_multi_value(steps: tuple[LocalOperation, ...], expected: str) -> None:
    assert judged(MultiValue(), *steps) == expected


GONE = update("g", "remove", saw="a", at=(2, "n1"))
REMOVES: dict[str, tuple[CrdtSpecification, tuple[LocalOperation, ...], str]] = {
    "the last one": (LastWriterWins(), (A, GONE, read(None, "ag")), "upheld"),
    "an earlier one": (
        LastWriterWins(),
        (A, GONE, update("c", "write", "C", at=(3, "n2")), read("C", "agc")),
        "upheld",
    ),
    "forgotten": (LastWriterWins(), (A, GONE, read("A", "ag")), "not-the-last-write"),
    "of all that it saw": (MultiValue(), (A, GONE, read((), "ag")), "upheld"),
    "not of what it did not see": (MultiValue(), (A, B, GONE, read(("B",), "abg")), "upheld"),
    "of nothing": (MultiValue(), (A, GONE, read(("A",), "ag")), "stale-sibling"),
}


@pytest.mark.parametrize(("checker", "steps", "expected"), REMOVES.values(), ids=REMOVES)
def test_a_register_may_be_removed(
    checker: CrdtSpecification, steps: tuple[LocalOperation, ...], expected: str
) -> None:
    assert judged(checker, *steps) == expected


def put(name: str, key: str, value: int, saw: str = "") -> LocalOperation:
    return LocalOperation(id=name, action="put", key=key, argument=value, visible=frozenset(saw))


MAPS: dict[str, tuple[tuple[LocalOperation, ...], str]] = {
    "keys are independent": (
        (put("a", "x", 1), put("b", "y", 2, "a"), read(Map({"x": (1,), "y": (2,)}), "ab")),
        "upheld",
    ),
    "a key that is missing": ((put("a", "x", 1), put("b", "y", 2), read(Map({"x": (1,)}), "ab")), "missing-sibling"),
    "overwritten": ((put("a", "x", 1), put("b", "x", 2, "a"), read(Map({"x": (1, 2)}), "ab")), "stale-sibling"),
    "a key that nobody put": ((put("a", "x", 1), read(Map({"x": (1,), "z": (3,)}), "a")), "stale-sibling"),
    "no map": ((put("a", "x", 1), read((1,), "a")), "undecided"),
    "one read is no map": ((put("a", "x", 1), read(7), read(Map({"x": (1,)}), "a", "s")), "undecided"),
    "one key has no array": ((put("a", "x", 1), put("b", "y", 2), read(Map({"x": (1,), "y": 2}), "ab")), "undecided"),
}


@pytest.mark.parametrize(("steps", "expected"), MAPS.values(), ids=MAPS)
def test_maps(steps: tuple[LocalOperation, ...], expected: str) -> None:
    assert judged(EachKey(of=MultiValue(write="put")), *steps) == expected


# --- counters

FIVE, MINUS = update("a", "add", 5), update("b", "add", -2)
MAYBE, MAYBE_NOT = update("c", "add", 10, pending=True), update("d", "add", -1, pending=True)
SUMS: dict[str, tuple[tuple[LocalOperation, ...], str]] = {
    "nothing": ((FIVE, read(0)), "upheld"),
    "what was seen": ((FIVE, MINUS, read(3, "ab")), "upheld"),
    "one lost": ((FIVE, MINUS, read(5, "ab")), "wrong-sum"),
    "a pending one counts": ((FIVE, MAYBE, read(15, "ac")), "upheld"),
    "a pending one does not": ((FIVE, MAYBE, read(5, "ac")), "upheld"),
    "within the interval, and no sum": ((FIVE, MAYBE, read(8, "ac")), "wrong-sum"),
    "two pending ones": ((MAYBE, MAYBE_NOT, read(9, "cd")), "upheld"),
    "outside": ((MAYBE, MAYBE_NOT, read(11, "cd")), "wrong-sum"),
    "no number": ((FIVE, read("5", "a")), "undecided"),
    "true is no number": ((update("a", "add", True), read(1, "a")), "undecided"),
}


@pytest.mark.parametrize(("steps", "expected"), SUMS.values(), ids=SUMS)
def test_counters(steps: tuple[LocalOperation, ...], expected: str) -> None:
    assert judged(CounterSum(), *steps) == expected


def test_too_many_sums_are_an_interval_and_no_more() -> None:
    pending = tuple(LocalOperation(id=n, action="add", argument=3**n, is_pending=True) for n in range(20))
    seen = frozenset(range(20))
    inside = LocalOperation(id="r", action="read", result=2, visible=seen)
    outside = LocalOperation(id="r", action="read", result=3**20, visible=seen)
    assert judged(CounterSum(), *pending, inside) == "undecided"
    assert judged(CounterSum(), *pending, outside) == "wrong-sum"


# --- lists

X, Y, Z = (update(name, "insert", name) for name in "xyz")
LISTS: dict[str, tuple[tuple[LocalOperation, ...], str]] = {
    "one order": ((X, Y, read(("x", "y"), "xy"), read(("x",), "x", "s")), "upheld"),
    "two orders": ((X, Y, read(("x", "y"), "xy"), read(("y", "x"), "xy", "s")), "cyclic-order"),
    "a circle of three reads": (
        (X, Y, Z, read(("x", "y"), "xy"), read(("y", "z"), "yz", "s"), read(("z", "x"), "xz", "t")),
        "cyclic-order",
    ),
    "a circle through what was deleted": (
        (
            X,
            Y,
            Z,
            update("d", "delete", "y", saw="xyz"),
            read(("x", "y"), "xy"),
            read(("y", "z"), "yz", "s"),
            read(("z", "x"), "xyzd", "t"),
        ),
        "cyclic-order",
    ),
    "what was deleted": ((X, update("d", "delete", "x", saw="x"), read(("x",), "xd")), "extra-element"),
    "twice": ((X, read(("x", "x"), "x")), "repeated-element"),
    "no array": ((X, read("unavailable")), "undecided"),
    "not seen": ((X, read(("x",))), "extra-element"),
    "seen, and not there": ((X, read((), "x")), "missing-element"),
    "inserted twice": ((X, update("w", "insert", "x"), read(("x",), "xw")), "undecided"),
}


def insert(name: str, index: int, saw: str = "", **told: Any) -> LocalOperation:
    return LocalOperation(id=name, action="insert", argument=name, key=index, visible=frozenset(saw), **told)


def text(shown: str, saw: str, name: str = "r") -> LocalOperation:
    return read(tuple(shown), saw, name)


PLACES: dict[str, tuple[tuple[LocalOperation, ...], str]] = {
    "behind": ((insert("x", 0), insert("y", 1, "x"), text("xy", "xy")), "upheld"),
    "behind, and read before it": ((insert("x", 0), insert("y", 1, "x"), text("yx", "xy")), "misplaced-element"),
    "beyond the end": ((insert("x", 0), insert("y", 9, "x"), text("xy", "xy")), "upheld"),
    "as its replica returned it": (
        (insert("x", 0), insert("y", 1, "x", result=("y", "x")), text("x", "x")),
        "misplaced-element",
    ),
    "where it was, as others come between": (
        (insert("x", 0), insert("y", 1, "x"), insert("z", 1, "x"), text("xzy", "xyz")),
        "undecided",
    ),
    "between two whose order nobody had read": (
        (insert("x", 0), insert("y", 0), insert("z", 1, "xy"), insert("w", 0), text("wxyz", "wxyz")),
        "undecided",
    ),
    "held back until its dependency arrives": ((insert("x", 0), insert("y", 1, "x"), text("", "y")), "undecided"),
    "held back although its dependency arrived": (
        (insert("x", 0), insert("y", 1, "x"), text("x", "xy")),
        "missing-element",
    ),
    "inserted while another was held back": (
        (insert("x", 0), insert("y", 0, "x"), insert("z", 0), insert("w", 1, "yz"), text("yxzw", "xyzw")),
        "undecided",
    ),
    "never shown, and crashed": ((insert("x", 0), insert("y", 0, "x", is_pending=True), text("x", "xy")), "upheld"),
    "shown elsewhere, and crashed": (
        (insert("x", 0), insert("y", 0, "x", is_pending=True), text("xy", "xy")),
        "undecided",
    ),
}


@pytest.mark.parametrize(("steps", "expected"), PLACES.values(), ids=PLACES)
def test_an_element_stands_where_it_was_inserted(steps: tuple[LocalOperation, ...], expected: str) -> None:
    assert judged(StrongList(), *steps) == expected


@pytest.mark.parametrize(("steps", "expected"), LISTS.values(), ids=LISTS)
def test_strong_lists(steps: tuple[LocalOperation, ...], expected: str) -> None:
    assert judged(StrongList(), *steps) == expected


def test_the_story_of_an_insertion_is_told_with_the_list_after_it() -> None:
    first, second = insert("x", 0), insert("y", 1, "x")
    seen = StrongList().check(CrdtExecution((first, second, text("yx", "xy"))))
    assert isinstance(seen, Refuted)
    assert seen.anomaly.explanation == (
        'y: insert(1, "y")',
        'r: read() -> ["y","x"] saw exactly this insertion and the updates visible to it',
        'So "y" must be at 1, but it is at 0',
    )


def test_the_story_and_the_graph_of_two_orders() -> None:
    verdict = StrongList().check(CrdtExecution((X, Y, read(("x", "y"), "xy"), read(("y", "x"), "xy", "s"))))
    assert isinstance(verdict, Refuted)
    assert verdict.anomaly.explanation == (
        '"x" precedes "y" in r: read() -> ["x","y"]',
        '"y" precedes "x" in s: read() -> ["y","x"]',
        "No total order of the elements is consistent with these reads",
    )
    assert verdict.anomaly.graph is not None
    assert set(verdict.anomaly.graph.edges()) == {("x", "y"), ("y", "x")}
