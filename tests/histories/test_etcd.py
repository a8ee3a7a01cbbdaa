"""The reports of etcd's robustness tests are decoded whole: requests, revisions and watches."""

from __future__ import annotations

import json
from collections.abc import Callable, Mapping, Sequence
from pathlib import Path
from typing import Any

import pytest

from upheld import History, Refuted, Upheld, check_linearizability, read_history
from upheld.checkers.verdict import verdict_name
from upheld.histories.errors import MalformedHistory
from upheld.histories.event import Kind
from upheld.histories.values import thaw

Fields = dict[str, Any]
LONG = "a value of twenty bytes or more"


def request(kind: str, fields: Fields, output: Fields, call: int = 10, client: int = 1) -> Fields:
    body = {"Type": kind, "Txn": None, kind[0].upper() + kind[1:]: fields}
    return {"ClientId": client, "Input": body, "Call": call, "Output": {"Error": "", **output}, "Return": call + 5}


def put_step(key: str, value: str, **more: Any) -> Fields:
    unused = {"Range": {"Start": "", "End": "", "Limit": 0}, "Delete": {"Key": ""}}
    return {"Type": "put-operation", "Put": {"Key": key, "Value": {"Value": value, "Hash": 0}, **more}, **unused}


def update(key: str, value: str, expected: int, revision: int, call: int, client: int = 1) -> Fields:
    fields = {"Conditions": [{"Key": key, "ExpectedRevision": expected}], "OperationsOnSuccess": [put_step(key, value)]}
    output = {"Txn": {"Failure": False, "Results": [{"KVs": None, "Count": 0, "Deleted": 0}]}, "Revision": revision}
    return request("txn", fields, output, call, client)


def entry(key: str, value: str, revision: int, **more: Any) -> Fields:
    return {"Key": key, "Value": {"Value": value}, "ModRevision": revision, **more}


def event(key: str, value: str, revision: int, **more: Any) -> Fields:
    return {"Type": "put-operation", "Key": key, "Value": {"Value": value}, "Revision": revision, **more}


def stream(*events: Fields, time: int = 100) -> Fields:
    responses = [{"Events": [each], "Revision": each["Revision"], "Time": time} for each in events]
    return {"Request": {"Key": "", "Revision": 1, "WithPrefix": True, "WithPrevKV": True}, "Responses": responses}


def write(path: Path, objects: Sequence[Mapping[str, Any]], indent: int | None = None) -> Path:
    path.parent.mkdir(parents=True, exist_ok=True)
    path.write_text("".join(f"{json.dumps(each, indent=indent)}\n" for each in objects))
    return path


def read(folder: Path, *objects: Fields) -> History:
    return read_history(write(folder / "operations.json", objects))


UPDATES = [update("a", "1", 0, 2, 10), update("b", "2", 0, 3, 20, client=2), update("a", "3", 2, 4, 30)]
EVENTS = [
    event("a", "1", 2, IsCreate=True),
    event("b", "2", 3, IsCreate=True),
    event("a", "3", 4, PrevValue={"Value": {"Value": "1"}, "ModRevision": 2, "Version": 1}),
]


@pytest.mark.parametrize(
    ("recorded", "expected"),
    [
        pytest.param(
            UPDATES[2],
            (
                "txn",
                None,
                {"if": [{"key": "a", "mod_revision": 2}], "then": [{"f": "put", "key": "a", "value": "3"}]},
                {"succeeded": True, "results": [{}], "revision": 4},
            ),
            id="conditional put",
        ),
        pytest.param(
            request(
                "txn",
                {
                    "Conditions": [{"Key": "a", "ExpectedRevision": 0, "ExpectedVersion": 2}],
                    "OperationsOnFailure": [{"Type": "delete-operation", "Delete": {"Key": "a"}}],
                },
                {"Txn": {"Failure": True, "Results": [{"Deleted": 1}]}, "Revision": 4},
            ),
            (
                "txn",
                None,
                {"if": [{"key": "a", "version": 2}], "else": [{"f": "delete", "key": "a"}]},
                {"succeeded": False, "results": [{"deleted": 1}], "revision": 4},
            ),
            id="other branch",
        ),
        pytest.param(
            request(
                "range",
                {"Start": "a", "End": "c", "Limit": 1, "Revision": 3, "KeysOnly": True},
                {"Range": {"KVs": [entry("a", "", 2, Version=1)], "Count": 2}, "Revision": 4},
            ),
            (
                "range",
                "a",
                {"end": "c", "limit": 1, "keys_only": True, "revision": 3},
                {"entries": [{"key": "a", "mod_revision": 2, "version": 1}], "count": 2, "revision": 4},
            ),
            id="keys at an old revision",
        ),
        pytest.param(
            request("range", {"Start": "a"}, {"Range": {"KVs": [entry("b", "1", 2)], "Count": 2}, "Revision": 2}),
            ("get", "a", None, {"key": "b", "value": "1", "mod_revision": 2, "count": 2, "revision": 2}),
            id="get with a wrong key and count",
        ),
        pytest.param(
            request("leaseRevoke", {"LeaseID": 7}, {"LeaseRevoke": {}, "Revision": 3}),
            ("revoke", None, {"lease": 7}, {"revision": 3}),
            id="revoke",
        ),
        pytest.param(
            request("compact", {"Revision": 3}, {"Compact": {}, "Revision": -1}),
            ("compact", None, {"revision": 3}, {}),
            id="compaction",
        ),
        pytest.param(
            request("compact", {"Revision": 3}, {"ClientError": "mvcc: required revision has been compacted"}),
            ("compact", None, {"revision": 3}, {"error": "compacted"}),
            id="refused compaction",
        ),
    ],
)
def test_request_is_one_operation(tmp_path: Path, recorded: Fields, expected: tuple[Any, ...]) -> None:
    history = read(tmp_path, recorded)
    (operation,) = history.operations
    assert (operation.action, operation.key, thaw(operation.argument), thaw(operation.result)) == expected
    assert not history.coverage.unchecked


def test_error_makes_a_write_indeterminate_and_a_read_fail(tmp_path: Path) -> None:
    failed = [
        each | {"Output": {"Error": "timed out"}} for each in (UPDATES[0], request("range", {"Start": "a"}, {}, 20, 2))
    ]
    assert [each.outcome for each in read(tmp_path, *failed).operations] == [Kind.INFO, Kind.FAIL]


def test_long_value_equals_its_hash(tmp_path: Path) -> None:
    digest = 0x811C9DC5
    for byte in LONG.encode():
        digest = (digest ^ byte) * 16777619 % 2**32
    found = {"KVs": [{"Key": "a", "Value": {"Hash": digest}, "ModRevision": 2}], "Count": 1}
    reading = request("range", {"Start": "a"}, {"Range": found, "Revision": 2, "member-id": "8e9e"}, 20)
    assert isinstance(check_linearizability(read(tmp_path, update("a", LONG, 0, 2, 10), reading)), Upheld)


def test_unknown_field_is_unchecked(tmp_path: Path) -> None:
    verdict = check_linearizability(read(tmp_path, request("range", {"Start": "a", "SortOrder": 2}, {"Revision": 1})))
    assert (verdict_name(verdict), [each.name for each in verdict.coverage.unchecked]) == (
        "undecided",
        ["Input.Range.SortOrder"],
    )


def test_field_of_another_type_is_located(tmp_path: Path) -> None:
    with pytest.raises(MalformedHistory, match=r"line 2.*Input\.Range\.Limit"):
        read(tmp_path, UPDATES[0], request("range", {"Start": "a", "Limit": "2"}, {}))


@pytest.mark.parametrize("time", [100, 0])
@pytest.mark.parametrize(
    ("events", "expected"),
    [
        pytest.param(EVENTS, "upheld", id="complete"),
        pytest.param(EVENTS[::2], "refuted", id="dropped event"),
        pytest.param([event("a", "1", 2), *EVENTS[1:]], "refuted", id="omitted create flag"),
        pytest.param([event("a", "1", 2), event("b", "2", 3)], "upheld", id="report without create flags"),
    ],
)
def test_watch_may_precede_the_requests(tmp_path: Path, events: list[Fields], expected: str, time: int) -> None:
    assert verdict_name(check_linearizability(read(tmp_path, stream(*events, time=time), *UPDATES))) == expected


def report(folder: Path, events: Sequence[Fields] = tuple(EVENTS)) -> Path:
    write(folder / "client-1" / "operations.json", UPDATES[::2], indent=2)
    write(folder / "client-2" / "operations.json", UPDATES[1:2])
    write(folder / "client-3" / "watch.json", [stream(*events)], indent=2)
    return folder


def test_one_of_several_clients_is_not_checked_alone(tmp_path: Path) -> None:
    with pytest.raises(MalformedHistory, match=r"one of 3 clients.* upheld check "):
        read_history(report(tmp_path) / "client-1" / "operations.json")


def test_folder_is_one_history_and_its_explanation_names_the_files(tmp_path: Path) -> None:
    assert isinstance(check_linearizability(read_history(report(tmp_path / "good"))), Upheld)
    verdict = check_linearizability(read_history(report(tmp_path / "bad", EVENTS[::2])))
    assert isinstance(verdict, Refuted)
    assert "client-2/operations.json, line 1" in str(verdict)
    assert "client-3/watch.json, line 1" in str(verdict)


def test_folder_works_in_every_command(tmp_path: Path, upheld: Callable[..., Any]) -> None:
    good, bad = report(tmp_path / "runs" / "good"), report(tmp_path / "runs" / "bad", EVENTS[::2])
    histories = json.loads(upheld("check", tmp_path / "runs", "--json").out)["histories"]
    assert [(each["path"], each["verdicts"][0]["verdict"]) for each in histories] == [
        (str(bad), "refuted"),
        (str(good), "upheld"),
    ]
    assert "watch" in upheld("show", bad).out
    assert upheld("convert", bad, "bad.jsonl").status == 0
    assert upheld("check", "bad.jsonl").status == 1
    assert upheld("check", "-", stdin=b"".join(path.read_bytes() for path in sorted(bad.glob("*/*")))).status == 1
    assert upheld("check", good, "--consistency", "linearizable").status == 0
    assert upheld("check", good, "--consistency", "sequential").status == 3
    assert upheld("check", good, "--steps", "1").status == 3
