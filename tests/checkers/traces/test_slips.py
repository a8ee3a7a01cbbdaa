"""Mistakes in a mapping or a log do not let an invalid log pass, and their legitimate look-alikes stay upheld."""

from __future__ import annotations

import json
from collections.abc import Iterable, Iterator
from itertools import islice, takewhile
from pathlib import Path
from typing import Any

import pytest

from upheld.checkers.limits import search_limits
from upheld.checkers.traces.check import check
from upheld.checkers.traces.fields import agrees
from upheld.checkers.verdict import Refuted, Undecided, Upheld, Verdict
from upheld.histories.errors import MalformedHistory, UsageError
from upheld.specs.protocols import action, step

State = tuple[bool, int]


class Door:
    """The state is whether the door is open, and how often it was opened."""

    def initial(self) -> State:
        return False, 0

    @action()
    def open(self, state: State) -> State | None:
        return None if state[0] else (True, state[1] + 1)

    @action()
    def close(self, state: State) -> State | None:
        return (False, state[1]) if state[0] else None


def one_step(event: Any, _state: State) -> list[Any]:
    return [[] if event["did"] == "idle" else step(event["did"])]


def or_none(event: Any, _state: State) -> list[Any]:
    return [[], step(event["did"])]


def mapping(**members: Any) -> Any:
    instance = type("Doors", (), {})()
    usual = {"protocol": Door(), "steps": one_step, "expected_fields": lambda _event, state: {"count": state[1]}}
    vars(instance).update(usual | members)
    return instance


def log(text: str, **names: str) -> list[dict[str, Any]]:
    """Return the events for words such as `open1`. `names` renames the count in the events of an action."""
    return [{"did": word[:-1], names.get(word[:-1], "count"): int(word[-1])} for word in text.split()]


@pytest.fixture(autouse=True)
def _in_empty_folder(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.chdir(tmp_path)


def checked(trace_mapping: Any, events: Iterable[Any] | str, **options: Any) -> Verdict:
    Path("log").write_text(events if isinstance(events, str) else "".join(f"{json.dumps(each)}\n" for each in events))
    return check(trace_mapping, ["log"], **options)


def popping(event: Any, state: State) -> list[Any]:
    if event["did"] == "close":
        event.pop("count", None)
    return one_step(event, state)


def overwriting(event: Any, state: State) -> Any:
    event["count"] = state[1]
    return event


def converting(event: Any, state: State) -> list[Any]:
    event["count"] = int(event["count"])
    return one_step(event, state)


def until_idle(events: Iterable[Any]) -> Iterator[Any]:
    return takewhile(lambda event: event["did"] != "idle", events)


def repeatable(event: Any, state: State) -> list[Any]:
    return or_none(event, state) if state[1] else one_step(event, state)


WHOLE_LOG = {"for_events": lambda _events: mapping(read=until_idle)}
NO_FIELDS = {"expected_fields": lambda _event, _state: {}}
UNLOGGED = {"unlogged_steps": lambda _event, _state: [step("open")]}
VALID = log("open1 close1 open2")


@pytest.mark.parametrize(
    ("members", "events", "name"),
    [
        pytest.param({"steps": or_none}, log("open1 close1 close1"), "skipped", id="field does not show the step"),
        pytest.param({"steps": or_none, **UNLOGGED}, log("close1 close1"), "skipped", id="skip after an unlogged step"),
        pytest.param({"steps": or_none}, [*VALID, {"did": "open"}], "skipped", id="skipped line has no field"),
        pytest.param({"read": until_idle}, log("open1 idle1 open9"), "unread", id="read stops"),
        pytest.param({"read": lambda events: list(islice(events, 1))}, VALID, "unread", id="read returns a prefix"),
        pytest.param(WHOLE_LOG, log("open1 idle1 open9"), "unread", id="read stops in a list"),
        pytest.param({}, log("open1 close9", close="cuont"), "count", id="misspelled in one action"),
        pytest.param({"steps": popping}, log("open1 close9"), "count", id="field removed"),
        pytest.param({"expected_fields": overwriting}, log("open1 close9"), "count", id="field overwritten"),
        pytest.param({"expected_fields": lambda event, _: {"count": event["count"]}}, VALID, "count", id="echo"),
    ],
)
def test_mistake_is_undecided_until_accepted(members: dict[str, Any], events: list[Any], name: str) -> None:
    verdict = checked(mapping(**members), events)
    assert isinstance(verdict, Undecided)
    assert [entry.name for entry in verdict.coverage.unchecked] == [name]
    assert isinstance(checked(mapping(**members), events, accept=[name]), Upheld)


@pytest.mark.parametrize(
    ("members", "events", "note"),
    [
        pytest.param({"steps": or_none}, VALID, "", id="no skip is needed"),
        pytest.param({"steps": or_none}, log("open1 open1 close1"), "offered one: open (1)", id="field shows the step"),
        pytest.param({"steps": repeatable}, log("open1 close1 close1"), "close (1)", id="state restricts the skip"),
        pytest.param({"read": until_idle}, VALID, "", id="read reaches the end"),
        pytest.param(
            {"for_events": lambda _: mapping(read=lambda events: [next(iter(events)), *events[1:]])},
            VALID,
            "",
            id="read indexes a list",
        ),
        pytest.param({}, log("open1 close9", close="counter"), "count in close", id="another field in one action"),
        pytest.param({"steps": converting}, [{"did": "open", "count": "1"}], "has no close", id="field converted"),
        pytest.param(
            {"expected_fields": lambda event, state: {**event, "count": state[1]}},
            [{**event, "at": 5} for event in VALID],
            "own value: at",
            id="echo besides a checked field",
        ),
    ],
)
def test_look_alike_is_upheld(members: dict[str, Any], events: list[Any], note: str) -> None:
    verdict = checked(mapping(**members), events)
    assert isinstance(verdict, Upheld)
    assert note in "\n".join(verdict.notes) if note else not verdict.notes


@pytest.mark.parametrize(
    ("logged", "expected", "is_same"),
    [(True, 1, False), ([0, [False]], [0, [0]], False), ({"a": True}, {"a": 1.0}, False), ([True], {1}, False),
     (1, True, True), ([True], {True}, True), ({"a": [True]}, {"a": [True]}, True)],
)  # fmt: skip
def test_boolean_is_no_number(logged: Any, expected: Any, *, is_same: bool) -> None:
    assert agrees(logged, expected) == is_same
    verdict = checked(mapping(expected_fields=lambda _event, _state: {"x": expected}), [{"did": "open", "x": logged}])
    assert isinstance(verdict, Upheld if is_same else Refuted)


def concurrent(*texts: str) -> list[Any]:
    return [{**event, "clock": {node: at}} for node, text in enumerate(texts) for at, event in enumerate(log(text), 1)]


def test_events_that_are_no_step_add_no_interleavings() -> None:
    events = concurrent("open1 open2", *["idle0 " * 5] * 6)
    with search_limits({"interleavings": 50}):
        assert isinstance(checked(mapping(**NO_FIELDS), events, vector_clock="clock"), Refuted)
        verdict = checked(mapping(), events, vector_clock="clock")
    assert isinstance(verdict, Undecided)
    assert "independent = True" in verdict.reason


def test_event_that_is_no_step_in_some_states_is_tried_in_every_order() -> None:
    def steps(event: Any, state: State) -> list[Any]:
        return [step("close") if state[0] else []] if event["did"] == "idle" else one_step(event, state)

    events = concurrent("idle0", "open1 open2")
    assert isinstance(checked(mapping(steps=steps, **NO_FIELDS), events, vector_clock="clock"), Upheld)


@pytest.mark.parametrize(
    ("pattern", "line", "bad_line"),
    [
        pytest.param(r"(?<did>\w+) (?<count>\d)\n\S+ (?<vc>{.*})", '{} {}\r\na {{"a": {}}}\n', 3, id="message first"),
        pytest.param(r"(?P<vc>\{.*\}) (?P<did>\w+) (?P<count>\d)", '[a] {{"a": {2}}} {0} {1}\n\n', 3, id="one line"),
        pytest.param(r'(?<=^)(?<did>\w+) (?<count>\d) "(?<vc>.*)"', '{} {} "{{\\"a\\":{}}}"\n', 2, id="escaped clock"),
    ],
)
def test_pattern_reads_a_text_log(pattern: str, line: str, bad_line: int) -> None:
    options = {"pattern": pattern, "vector_clock": "vc"}
    valid = line.format("close", 1, 2) + line.format("open", 1, 1)
    assert isinstance(checked(mapping(), valid, **options), Upheld)
    verdict = checked(mapping(), line.format("open", 1, 1) + line.format("close", 7, 2), **options)
    assert isinstance(verdict, Refuted)
    assert verdict.evidence["places"][0]["line"] == bad_line
    verdict = checked(mapping(), f"\n?\n{valid}?", **options)
    assert [(entry.name, entry.count, entry.line) for entry in verdict.coverage.unchecked] == [("unmatched", 2, 2)]
    assert isinstance(checked(mapping(), f"?\n{valid}", accept=["unmatched"], **options), Upheld)


@pytest.mark.parametrize(
    ("pattern", "message"),
    [("(", "not a regular expression"), (r"\w+", "no named group"), ("(?<did>x)", "nowhere"), (None, "--pattern")],
)
def test_unusable_pattern_is_an_error(pattern: str | None, message: str) -> None:
    with pytest.raises((UsageError, MalformedHistory), match=message):
        checked(mapping(), "open 1\n", pattern=pattern)


def test_etcd_snapshots_at_different_indexes_are_named() -> None:
    from upheld.specs.maps.etcd_raft import MAP

    def event(name: str, node: int, index: int, **more: Any) -> Any:
        state = {"term": 0, "vote": 0, "commit": index}
        fields = {"name": name, "nid": node, "state": state, "role": "StateFollower", "log": index, "conf": [[], []]}
        return {"event": fields | more}

    events = [event("InitState", 1, 8), event("ApplyConfChange", 1, 8, prop={"cc": {"newconf": [1, 2]}})]
    with pytest.raises(UsageError, match="snapshot at index 4, but the first node with one at index 8"):
        checked(MAP, [*events, event("InitState", 2, 4)])
