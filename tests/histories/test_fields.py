"""Fields without a standard role: which are ignored, which are unchecked, and which can excuse a violation."""

from __future__ import annotations

import json
from pathlib import Path
from typing import Any

import pytest

from upheld import Header, History, KeyValue, Linearizable, parse
from upheld.checkers.assess import assess
from upheld.checkers.verdict import verdict_name
from upheld.histories.coverage import CoverageEntry
from upheld.histories.errors import MalformedHistory
from upheld.histories.fields import account_for_fields
from upheld.histories.files import read_history, write_history
from upheld.histories.values import thaw

Row = dict[str, Any]


def table(fields: Row, seen: int = 2) -> list[Row]:
    """Return two writes and a read, all with `fields`. The read is stale if it has `seen` 1."""
    rows = [{"op": "put", "value": 1}, {"op": "put", "value": 2}, {"op": "get", "result": seen}]
    return [
        {"client": 0, "key": "x", "start": 2 * at, "end": 2 * at + 1, **row, **fields} for at, row in enumerate(rows)
    ]


def events(fields: Row, seen: int = 2) -> History:
    extra = "".join(f" {json.dumps(name)}={json.dumps(value)}" for name, value in fields.items())
    lines = ("invoke put x: 1", "ok put", "invoke put x: 2", "ok put", "invoke get x:", f"ok get {seen}")
    return parse("".join(f"0 {line}{extra}\n" for line in lines))


def entries(history: History) -> dict[str, CoverageEntry]:
    return {entry.name: entry for entry in (*account_for_fields(history), *history.coverage)}


def verdict(history: History) -> str:
    return verdict_name(assess(history).verdict)


def read(folder: Path, document: Any, **options: Any) -> History:
    path = folder / "history.json"
    path.write_text(document if isinstance(document, str) else json.dumps(document))
    return read_history(path, **options)


IRRELEVANT = {
    "latency_ms": 3, "trace_id": "a1", "colour": "red", "response_size": 7, "service.version": "7", "client_version": 3,
    "version": "1.22.3", "final?": True, "ttl": 0, "consistency": "linearizable", "if_match": "", "release": "r",
}  # fmt: skip


def test_irrelevant_fields_are_listed_and_change_no_verdict() -> None:
    for seen, expected in ((2, "upheld"), (1, "refuted")):
        for history in (History.from_table(table(IRRELEVANT, seen)), events(IRRELEVANT, seen)):
            assert verdict(history) == expected
            assert {entries(history)[name].treatment for name in IRRELEVANT} == {"ignored"}


@pytest.mark.parametrize(
    ("name", "value", "event", "may_excuse"),
    [
        ("If-Match", "e1", "invoke", False),
        ("expected_version", 0, "invoke", False),
        ("expected", 7, "invoke", False),
        ("ETag", "e1", "ok", False),
        ("modRevision", 3, "ok", False),
        ("ttl_ms", 5, "invoke", True),
        ("lease_id", 5, "invoke", True),
        ("as_of", "2026-03-01", "invoke", True),
        ("consistent_read", False, "invoke", True),
        ("options", {"ttl": 5}, "invoke", True),
        ("request.mode", "x", "invoke", True),
    ],
)
def test_a_column_that_may_matter_is_kept_and_unchecked(name: str, value: Any, event: str, *, may_excuse: bool) -> None:
    history = History.from_table(table({name: value}))
    entry = entries(history)[name]
    assert (entry.treatment, entry.count, entry.line) == ("unchecked", 3, 1)
    assert bool(entry.ambiguous_events) is may_excuse
    assert {str(each.kind) for each in history if each.extra} == {event}


def test_only_a_field_that_may_excuse_a_violation_prevents_a_refutation() -> None:
    assert verdict(History.from_table(table({"ttl": 5}, seen=1))) == "undecided"
    assert verdict(History.from_table(table({"condition": "a"}, seen=1))) == "refuted"
    assert verdict(History.from_table(table({"condition": "a"}))) == "undecided"


def test_an_ignored_column_is_pointed_out_if_it_may_hold_what_is_missing() -> None:
    rows = [{"client": 0, "op": "get", "key": "x", "value": None, "got": 1, "start": 0, "end": 1}]
    entry = entries(History.from_table(rows))["got"]
    assert (entry.treatment, entry.remedy) == ("unchecked", "if it does, pass --columns result=got")
    assert History.from_table(table({"colour": "red"})).notes == ()


def test_a_final_column_marks_reads() -> None:
    assert History.from_table(table({"final": True}))[4].extra["final"] is True


# --- Porcupine


def porcupine(folder: Path, *calls: tuple[Any, Any], **options: Any) -> History:
    rows = [
        {"Input": one, "Output": other, "Call": 2 * at, "Return": 2 * at + 1} for at, (one, other) in enumerate(calls)
    ]
    return read(folder, rows, **options)


def operations(history: History) -> list[str]:
    return [str(each).removeprefix("process 0: ") for each in history.operations]


def test_fields_of_requests_and_responses_are_kept_with_their_zero_values(tmp_path: Path) -> None:
    history = porcupine(
        tmp_path,
        ({"Op": 1, "Key": "k", "Value": "a", "Version": 0}, {"Value": "", "Version": 0, "Err": "OK"}),
        ({"Op": 1, "Key": "k", "Value": "b", "Version": 5}, {"Value": "", "Version": 0, "Err": "ErrVersion"}),
    )
    assert [thaw(each.extra) for each in history[:2]] == [{"request": {"Version": 0}}, {"response": {"Version": 0}}]
    write_history(history, tmp_path / "saved.jsonl")
    assert read_history(tmp_path / "saved.jsonl") == history


@pytest.mark.parametrize(
    ("request_fields", "response_fields", "treatment", "may_excuse"),
    [
        pytest.param({"SeqNum": 3}, {}, "ignored", False, id="sequence number"),
        pytest.param({}, {"ServerName": "n1"}, "ignored", False, id="server"),
        pytest.param({"Mode": 0}, {}, "ignored", False, id="never set"),
        pytest.param({"Mode": 1}, {}, "unchecked", True, id="unknown request field"),
        pytest.param({"LeaseID": 1}, {}, "unchecked", True, id="lease"),
        pytest.param({"Revision": 1}, {}, "unchecked", True, id="read of an old revision"),
        pytest.param({}, {"Revision": 1}, "unchecked", False, id="revision in a response"),
        pytest.param({}, {"Cached": True}, "unchecked", True, id="unknown flag"),
    ],
)
def test_fields_of_messages(
    tmp_path: Path, request_fields: Row, response_fields: Row, treatment: str, *, may_excuse: bool
) -> None:
    history = porcupine(tmp_path, ({"Op": "get", **request_fields}, {"Value": 1, **response_fields}))
    (entry,) = account_for_fields(history)
    assert (entry.treatment, bool(entry.ambiguous_events)) == (treatment, may_excuse)


def test_both_values_of_an_unknown_flag_may_excuse_a_violation(tmp_path: Path) -> None:
    history = porcupine(tmp_path, *(({"Op": "put", "Value": 1}, {"Durable": flag}) for flag in (True, False)))
    assert sorted(entries(history)["response.Durable"].ambiguous_events) == [1, 3]


@pytest.mark.parametrize("event", range(8))
def test_a_flag_excuses_a_violation_from_either_event_of_its_operations(event: int) -> None:
    stale = ["invoke put x: 1", "ok put", "invoke put x: 2", "ok put", "invoke get x:", "ok get 1"]
    lines = [*stale, "invoke put y: 3", "ok put"]
    lines[event] += " stale=true"
    history = parse("".join(f"0 {line}\n" for line in lines))
    assert verdict(history) == ("undecided" if event < len(stale) else "refuted")


def etcd(op: int, arg1: int = 0, arg2: int = 0, **output: Any) -> tuple[Row, Row]:
    return {"Op": op, "Arg1": arg1, "Arg2": arg2}, {
        "Ok": False,
        "Exists": False,
        "Value": 0,
        "Unknown": False,
        **output,
    }


def kv(op: Any, value: Any = "", **output: Any) -> tuple[Row, Row]:
    return {"Op": op, "Key": "k", "Value": value}, {"Value": "", **output}


SHAPES = {
    "etcd example": (
        [etcd(0), etcd(1, 0), etcd(2, 0, 4, Ok=True), etcd(2, 1, 5), etcd(0, Exists=True, Value=4), etcd(1, 7, Unknown=True)],
        ["get() -> null", "put(0) -> 0", "cas([0,4]) -> true", "cas([1,5]) -> false", "get() -> 4", "put(7) -> ?"],
    ),
    "from and to": (
        [({"Op": "write", "Value": 1, "From": 0, "To": 0}, None), ({"Op": "cas", "Value": 0, "From": 1, "To": 2}, True)],
        ["write(1)", "cas([1,2]) -> true"],
    ),
    "old and new": (
        [({"Op": "put", "Old": 0, "New": 1}, {"Swapped": False}), ({"Op": "cas", "Old": 1, "New": 2}, {"Swapped": True})],
        ["put(1)", "cas([1,2]) -> true"],
    ),
    "boolean code": ([({"Op": False, "Value": 3}, 0), ({"Op": True, "Value": 0}, 3)], ["put(3) -> 0", "get() -> 3"]),
    "put comes first": ([kv(0, "a"), kv(1, Value="a")], ['put("k", "a") -> ""', 'get("k") -> "a"']),
    "2 is delete": ([kv(1, "a"), kv(2), kv(0)], ['put("k", "a") -> ""', 'delete("k") -> ""', 'get("k") -> ""']),
    "3 is append": ([kv(1, "a"), kv(3, "b", Value="a")], ['put("k", "a") -> ""', 'append("k", "b") -> "a"']),
    "comma ok": (
        [kv("get", Ok=False), kv("put", "a", Ok=False), kv("get", Value="a", Ok=True)],
        ['get("k") -> null', 'put("k", "a") -> ""', 'get("k") -> "a"'],
    ),
    "ok is success": (
        [kv("put", "a", Ok=True, Found=False), kv("put", "b", Ok=False, Found=False), kv("get", Ok=False, Found=False),
         kv("get", Value="a", Ok=True, Found=True)],
        ['put("k", "a") -> ""', 'put("k", "b") -> ?', 'get("k") -> ?', 'get("k") -> "a"'],
    ),
    "only put failed": (
        [kv("put", "a", Success=False), kv("get", Success=True), kv("get", Value="a", Success=True)],
        ['put("k", "a") -> ?', 'get("k") -> ""', 'get("k") -> "a"'],
    ),
    "success is for cas": (
        [kv("put", "a", Success=False), kv("cas", ["a", "b"], Success=True), kv("get", Value="b", Success=False)],
        ['put("k", "a") -> ""', 'cas("k", ["a","b"]) -> true', 'get("k") -> "b"'],
    ),
    "Go error": (
        [kv("put", "a", Err=None), kv("put", "b", Err={}), kv("get", Value="a", Err=None)],
        ['put("k", "a") -> ""', 'put("k", "b") -> ?', 'get("k") -> "a"'],
    ),
}  # fmt: skip


@pytest.mark.parametrize(("calls", "expected"), SHAPES.values(), ids=SHAPES.keys())
def test_usual_go_structs_are_decoded(tmp_path: Path, calls: list[tuple[Any, Any]], expected: list[str]) -> None:
    history = porcupine(tmp_path, *calls)
    assert operations(history) == expected
    assert {entry.treatment for entry in entries(history).values()} <= {"ignored", "interpreted"}


@pytest.mark.parametrize(
    ("calls", "word"),
    [
        pytest.param([kv("put", "a", Ok=True), kv("get", Ok=False)], "Ok:false", id="failed or not found"),
        pytest.param([kv("put", "a", Err=None), kv("get", Err={})], "{}", id="error without its text"),
    ],
)
def test_a_read_that_may_have_found_nothing_is_unchecked(
    tmp_path: Path, calls: list[tuple[Any, Any]], word: str
) -> None:
    assert [entry.name for entry in porcupine(tmp_path, *calls).coverage.unchecked] == [word]
    assert verdict(porcupine(tmp_path, *calls, outcomes={word: "absent"})) == "refuted"


@pytest.mark.parametrize(
    ("calls", "expected"),
    [
        pytest.param([kv("get"), kv("put", "a"), kv("put", ""), kv("get")], "upheld", id="read, and written later"),
        pytest.param([kv("put", ""), kv("put", "a"), kv("delete"), kv("get")], "upheld", id="after a delete"),
        pytest.param([kv("put", ""), kv("put", "a"), kv("get")], "refuted", id="stale"),
        pytest.param([kv("put", "", Found=False), kv("get", Found=False)], "refuted", id="absence has a flag"),
        pytest.param([({"Op": "cas", "Old": 0, "New": 1}, True), ({"Op": "get"}, 1)], "upheld", id="expected by a cas"),
    ],
)
def test_the_zero_value_stands_for_absence(tmp_path: Path, calls: list[tuple[Any, Any]], expected: str) -> None:
    assert verdict(porcupine(tmp_path, *calls)) == expected


def test_concatenated_arrays_are_all_read(tmp_path: Path) -> None:
    arrays = [json.dumps([row]) for row in table({})]
    assert read(tmp_path, "\n".join([*arrays, "[]"])) == History.from_table(table({}))


# --- other names and layouts

EVENTS = [
    {"type": "invoke", "f": "write", "value": 1, "client": 0},
    {"type": "ok", "f": "write", "client": 0},
    {"type": "invoke", "f": "read", "client": 1},
    {"type": "ok", "f": "read", "value": 2, "client": 1},
]
EXPECTED = "0 invoke write 1\n0 ok write\n1 invoke read\n1 ok read 2\n"


@pytest.mark.parametrize("document", [EVENTS, {"run": 3, "history": EVENTS}], ids=["array", "inside an object"])
def test_events_may_use_the_names_of_tables(tmp_path: Path, document: Any) -> None:
    assert read(tmp_path, document) == parse(EXPECTED)


def test_events_may_have_an_argument_and_a_result(tmp_path: Path) -> None:
    text = json.dumps(EVENTS).replace("client", "process").replace('"value": 1', '"arg": 1').replace("value", "result")
    assert read(tmp_path, text) == parse(EXPECTED)


def test_an_object_with_two_tables_is_refused(tmp_path: Path) -> None:
    with pytest.raises(MalformedHistory, match="second list"):
        read(tmp_path, {"first": EVENTS, "second": EVENTS})


def frame(rows: list[Row], orient: str) -> Any:
    """Return what pandas writes: a missing cell is null, and makes the numbers of its column floats."""
    names = list(dict.fromkeys(name for row in rows for name in row))
    gaps = {name for name in names if not all(name in row for row in rows)}
    full = [{name: float(row[name]) if name in gaps & row.keys() else row.get(name) for name in names} for row in rows]
    return {
        "columns": {name: {str(at): row[name] for at, row in enumerate(full)} for name in names},
        "index": {str(at): row for at, row in enumerate(full)},
        "split": {"columns": names, "index": [*range(len(rows))], "data": [[*row.values()] for row in full]},
        "table": {"schema": {"fields": [{"name": name} for name in names]}, "data": full},
    }[orient]


@pytest.mark.parametrize("orient", ["columns", "index", "split", "table"])
@pytest.mark.parametrize("repeats", [1, 300], ids=["short", "longer than the sample for detection"])
def test_a_saved_frame_is_read(tmp_path: Path, orient: str, repeats: int) -> None:
    assert read(tmp_path, frame(EVENTS * repeats, orient)).operations == parse(EXPECTED * repeats).operations


@pytest.mark.parametrize("orient", ["columns", "index", "split", "table"])
def test_a_saved_frame_of_operations_has_dates_in_milliseconds(tmp_path: Path, orient: str) -> None:
    rows = [row | {name: 1772359200000 + row[name] for name in ("start", "end")} for row in table({}, seen=1)]
    text = json.dumps(frame(rows, orient)).replace('"op"', '"did"')
    history = read(tmp_path, text, columns={"action": "did"})
    assert (verdict(history), history[1].time, history.operations[2].result) == ("refuted", 1_000_000, 1)


@pytest.mark.parametrize("system", [None, "store"])
@pytest.mark.parametrize("path", [None, "run.jsonl"])
def test_an_extra_field_is_unchecked_wherever_the_history_comes_from(system: str | None, path: str | None) -> None:
    history = History(events({"ttl": 5}).columns, header=Header(system=system), path=path)
    assert verdict_name(Linearizable(KeyValue()).check(history)) == "undecided"
