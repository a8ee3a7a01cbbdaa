"""What other checkers and tracers record: Porcupine's operations and events, OpenTelemetry's spans."""

from __future__ import annotations

import json
from collections.abc import Mapping, Sequence
from pathlib import Path
from typing import Any

import pytest

from upheld import History
from upheld.histories.errors import MalformedHistory
from upheld.histories.files import read_history


def read(folder: Path, told: Sequence[Mapping[str, Any]], **options: Any) -> History:
    """The history in a file with these objects, each spread over lines."""
    path = folder / "operations.json"
    path.write_text("\n".join(json.dumps(each, indent=2) for each in told))
    return read_history(path, **options)


def told(history: History) -> list[str]:
    return sorted(str(operation) for operation in history.operations)


# --- Porcupine


def called(client: int, asked: Any, answered: Any, call: int, returned: int) -> dict[str, Any]:
    return {"ClientId": client, "Input": asked, "Call": call, "Output": answered, "Return": returned, "Metadata": None}


def test_operations_may_be_numbered_as_in_its_own_tests(tmp_path: Path) -> None:
    put, append = {"Op": 1, "Key": "x", "Value": "a"}, {"Op": 2, "Key": "x", "Value": "b"}
    history = read(
        tmp_path,
        [
            called(0, put, {"Value": ""}, 1, 2),
            called(1, append, {"Value": ""}, 3, 4),
            called(0, {"Op": 0, "Key": "x", "Value": ""}, {"Value": "ab"}, 5, 6),
            called(0, {"Op": 0, "Key": "y", "Value": ""}, {"Value": ""}, 7, 8),
        ],
    )
    assert told(history) == [
        'process 0: get("x") -> "ab"',
        'process 0: get("y") -> ""',
        'process 0: put("x", "a") -> ""',
        'process 1: append("x", "b") -> ""',
    ]
    assert history.header.initial == ""  # Go's empty text


def test_what_was_not_found_is_nothing(tmp_path: Path) -> None:
    history = read(tmp_path, [called(0, {"Kind": "get", "Key": "x"}, {"Value": "", "Found": False}, 1, 2)])
    assert told(history) == ['process 0: get("x") -> null']


def test_an_operation_that_never_returns_is_pending(tmp_path: Path) -> None:
    history = read(tmp_path, [called(0, {"Op": "put", "Value": 1}, None, 1, 2**63 - 1)])
    assert told(history) == ["process 0: put(1) -> ?"]


def test_operations_without_clients_are_several_clients_where_they_overlap(tmp_path: Path) -> None:
    """Porcupine needs no ClientId, so that all of them may have 0."""
    history = read(tmp_path, [called(0, {"Op": "put", "Value": value}, None, value, value + 5) for value in range(3)])
    assert [operation.process for operation in history.operations] == [0, "0/2", "0/3"]


def test_a_call_and_its_return_meet_by_their_id(tmp_path: Path) -> None:
    history = read(
        tmp_path,
        [
            {"ClientId": 0, "Kind": False, "Value": {"Op": "put", "Value": 1}, "Id": 0},
            {"ClientId": 1, "Kind": False, "Value": {"Op": "get"}, "Id": 1},
            {"ClientId": 0, "Kind": True, "Value": {}, "Id": 0},
            {"ClientId": 1, "Kind": True, "Value": {"Value": 1}, "Id": 1},
            {"ClientId": 1, "Kind": False, "Value": {"Op": "get"}, "Id": 1},
        ],
    )
    assert told(history) == ["process 0: put(1)", "process 1: get() -> 1", "process 1: get() -> ?"]
    first, second, _ = history.operations
    assert not first.precedes(second)


def test_an_operation_whose_name_nobody_knows_is_refused(tmp_path: Path) -> None:
    with pytest.raises(MalformedHistory, match=r"line 1, field 'Input': unknown operation code 17. Write its name"):
        read(tmp_path, [called(0, {"Op": 17, "Value": 1}, {"Value": 1}, 1, 2)])


# --- OpenTelemetry


def attributes(**values: Any) -> list[dict[str, Any]]:
    kinds = {str: "stringValue", int: "intValue", bool: "boolValue"}
    spelt = {name.replace("__", "."): {kinds[type(value)]: value} for name, value in values.items()}
    return [{"key": name, "value": value} for name, value in spelt.items()]


def span(name: str, start: int, end: int, *, status: int = 0, kind: int = 3, **values: Any) -> dict[str, Any]:
    times = {"startTimeUnixNano": str(start), "endTimeUnixNano": str(end)}
    return {"name": name, "kind": kind, "status": {"code": status}, "attributes": attributes(**values), **times}


def exported(*spans: Mapping[str, Any], **resource: Any) -> dict[str, Any]:
    return {"resourceSpans": [{"resource": {"attributes": attributes(**resource)}, "scopeSpans": [{"spans": spans}]}]}


def test_a_span_is_an_operation_with_its_attributes(tmp_path: Path) -> None:
    one = exported(span("put", 1, 2, key="x", value=1), span("put", 3, 4, status=2, key="x", value=2), client="A")
    other = exported(span("get", 5, 6, key="x", result=1), span("serve", 5, 6, kind=2), client="B")
    history = read(tmp_path, [one, other])
    assert told(history) == ['process A: put("x", 1)', 'process A: put("x", 2) -> ?', 'process B: get("x") -> 1']
    assert ("other spans", 1) in [(entry.name, entry.count) for entry in history.coverage]


def test_attributes_with_other_names_are_named(tmp_path: Path) -> None:
    spans = exported(
        span("SET x", 1, 2, db__operation__name="put", app__item="x", app__sent=1, thread__id=7), span("sleep", 3, 4)
    )
    history = read(tmp_path, [spans], columns={"key": "app.item", "value": "app.sent"})
    assert told(history) == ['process 7: put("x", 1)']


def test_spans_that_name_nobody_are_asked_who_it_was(tmp_path: Path) -> None:
    with pytest.raises(MalformedHistory, match=r"no column found for the client. .* the columns are app.who"):
        read(tmp_path, [exported(span("put", 1, 2, app__who="A"))])
