"""Abbreviated transaction histories: without `f`, processes or invocations."""

import json
from collections.abc import Callable
from pathlib import Path
from typing import Any

import pytest

from upheld import History, MalformedHistory, Refuted, Undecided, Upheld, read_history, write_history
from upheld.checkers.assess import assess
from upheld.histories.files import convert_history
from upheld.histories.loading import spilling

APPEND, ASK, SEEN = [["append", "x", 1]], [["r", "x", None]], [["r", "x", [1]]]
Read = Callable[..., History]


def edn(value: Any) -> str:
    if isinstance(value, dict):
        return "{" + ", ".join(f":{name} {edn(each)}" for name, each in value.items()) + "}"
    if isinstance(value, list):
        return f"[{' '.join(map(edn, value))}]"
    return "nil" if value is None else f":{value}" if isinstance(value, str) else str(value)


LAYOUTS: dict[str, Callable[[list[Any]], str]] = {
    "edn lines": lambda events: "".join(f"{edn(each)}\n" for each in events),
    "edn vector": edn,
    "json lines": lambda events: "".join(f"{json.dumps(each)}\n" for each in events),
    "json array": json.dumps,
    "indexed json array": lambda events: (
        "[\n" + ",\n".join(json.dumps({"index": at, **each}) for at, each in enumerate(events)) + "\n]"
    ),
}


@pytest.fixture(params=LAYOUTS)
def read(request: pytest.FixtureRequest, tmp_path: Path) -> Read:
    def write_and_read(*events: dict[str, Any], **options: Any) -> History:
        (tmp_path / "history").write_text(LAYOUTS[request.param](list(events)))
        return read_history(tmp_path / "history", **options)

    return write_and_read


def event(kind: str, value: Any, **fields: Any) -> dict[str, Any]:
    return {"type": kind, "value": value, **fields}


def interpretations(history: History) -> dict[str, int]:
    assert not history.coverage.unchecked
    return {entry.name: entry.count for entry in history.coverage}


def test_missing_action(read: Read) -> None:
    pair = event("invoke", ASK, process=0), event("ok", SEEN, process=0)
    fault = event("info", [["n1", "n2"]], process="nemesis", f="start")
    history = read(*pair * 9, fault, event("invoke", APPEND, process=0, host="a"), event("info", None, process=0))
    assert [each.action for each in history] == ["txn"] * 18 + ["start", "txn", "txn"]
    assert interpretations(history) == {"f": 20}
    assert history.header.has_real_time


def test_given_action_is_kept_among_missing_ones(read: Read) -> None:
    names = [{}, {"f": "read"}, {"f": None}, {}, {"f": "txn"}]
    history = read(*(event(kind, ASK, process=0, **name) for name in names for kind in ("invoke", "ok")))
    assert [each.action for each in history.operations] == ["txn", "read", "txn", "txn", "txn"]
    assert interpretations(history) == {"f": 6}


@pytest.mark.parametrize("fields", [{}, {"f": "txn"}, {"f": None, "process": None, "time": -1}], ids=str)
def test_completions_without_a_process_find_their_invocations(read: Read, fields: dict[str, Any]) -> None:
    events = ("invoke", APPEND), ("invoke", ASK), ("ok", SEEN), ("info", APPEND), ("invoke", ASK), ("fail", None)
    history = read(*(event(*each, **fields) for each in events))
    assert [(each.invocation, each.completion) for each in history.operations] == [(0, 3), (1, 2), (4, 5)]
    assert len({each.session for each in history.operations}) == 3
    assert interpretations(history)["process"] == 6
    assert history.header.has_real_time


def test_ambiguous_invocations_give_no_real_time(read: Read) -> None:
    history = read(event("invoke", ASK), event("invoke", ASK), event("ok", SEEN), event("ok", ASK))
    assert interpretations(history)["with several possible invocations"] == 1
    assert not history.header.has_real_time


@pytest.mark.parametrize("lenient", [False, True])
@pytest.mark.parametrize(("fields", "sessions"), [({}, 3), ({"process": 0}, 1), ({"process": 0, "f": "txn"}, 1)])
def test_only_completions(read: Read, fields: dict[str, Any], sessions: int, *, lenient: bool) -> None:
    events = event("info", APPEND, error="timeout"), event("ok", SEEN), event("fail", ASK)
    history = read(*(each | fields for each in events), lenient=lenient)
    outcomes = [(each.outcome, each.error) for each in history.operations]
    assert outcomes == [("info", "timeout"), ("ok", None), ("fail", None)]
    assert len({each.session for each in history.operations}) == sessions
    assert interpretations(history)["without an invocation"] == 3
    assert history.lines[::2] == history.lines[1::2]
    assert not history.header.has_real_time


def test_process_continues_after_info(read: Read) -> None:
    events = ("invoke", APPEND), ("info", APPEND), ("invoke", ASK), ("ok", ASK)
    history = read(*(event(*each, process=0, f="txn") for each in events))
    assert not history.operations[0].precedes(history.operations[1])
    assert interpretations(history) == {"after an info of its process": 1}


@pytest.mark.parametrize(
    ("events", "message"),
    [
        pytest.param([event("invoke", ASK, process=0), event("ok", SEEN)], "missing", id="lost process"),
        pytest.param(
            [event("ok", SEEN, process=0), event("invoke", ASK, process=0)], "without an invocation", id="lost line"
        ),
        pytest.param(
            [event("invoke", ASK), event("invoke", APPEND), event("fail", None)], "matches none", id="no match"
        ),
    ],
)
def test_damaged_history_is_refused(read: Read, events: list[Any], message: str) -> None:
    with pytest.raises(MalformedHistory, match=message):
        read(*events)


@pytest.mark.parametrize("name", ["jsonl", "json", "edn", "jepsen-json", "csv", "short"])
def test_conversion_invents_no_real_time(tmp_path: Path, monkeypatch: pytest.MonkeyPatch, name: str) -> None:
    monkeypatch.setattr(spilling, "PAGE_EVENTS", 2)
    source, converted, written = tmp_path / "in.edn", tmp_path / "converted", tmp_path / "written"
    source.write_text(LAYOUTS["edn lines"]([event("ok", SEEN, process=at % 2) for at in range(9)]))
    convert_history(source, converted, format=name)
    write_history(read_history(source), written, format=name)
    assert converted.read_text() == written.read_text()
    assert len(read_history(converted).operations) == 9
    assert not read_history(converted).header.has_real_time


@pytest.mark.sampled
@pytest.mark.parametrize(
    ("kinds", "fields", "expected"),
    [
        pytest.param(["ok"], {}, [Upheld, Undecided], id="no order"),
        pytest.param(["invoke", "ok"], {}, [Upheld, Refuted], id="only real time"),
        pytest.param(["ok"], {"process": 0}, [Refuted, Refuted], id="only a session"),
    ],
)
def test_stale_read_violates_only_recorded_orders(
    read: Read, kinds: list[str], fields: dict[str, Any], expected: list[type]
) -> None:
    history = read(*(event(kind, value, **fields) for value in (APPEND, ASK) for kind in kinds))
    levels = ("isolation.serializable.strong-session", "isolation.serializable.strict")
    assert [type(assess(history, consistency=level).verdict) for level in levels] == expected
