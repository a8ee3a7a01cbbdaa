"""Correct files of common recorders pass without options, and their damaged or incorrect versions do not."""

from __future__ import annotations

import json
from dataclasses import astuple
from io import BytesIO
from pathlib import Path
from typing import Any

import pytest

from upheld import Follower, Header, History, MalformedHistory, UsageError, parse, read_history, record
from upheld.checkers.assess import assess
from upheld.checkers.verdict import verdict_name
from upheld.histories.loading.options import DEFAULT_OPTIONS
from upheld.histories.values import Map


def read(text: str, encoding: str = "utf-8") -> History:
    return DEFAULT_OPTIONS.read_stream(BytesIO(text.encode(encoding)), "file")


def verdict(history: History, **options: Any) -> str:
    return verdict_name(assess(history, **options).verdict)


def lines(*rows: dict[str, Any], start: int = 0) -> str:
    """Return operations that follow one another, as JSON Lines."""
    timed = ({"client": 0, "start": start + 2 * at, "end": start + 2 * at + 1} | row for at, row in enumerate(rows))
    return "".join(json.dumps(row) + "\n" for row in timed)


def put(value: Any, **fields: Any) -> dict[str, Any]:
    return {"op": "put", "key": "x", "value": value, **fields}


def get(result: Any, **fields: Any) -> dict[str, Any]:
    return {"op": "get", "key": "x", "result": result, **fields}


ONE = {"consistency": "ONE"}
FAILED = {"status": "fail", "ttl": 5}
TIMEOUT = {"type": "err", "error": "timeout"}


@pytest.mark.parametrize(
    ("rows", "expected"),
    [
        pytest.param([put(1), put(2, **FAILED), get(1)], "upheld", id="field of a failed write"),
        pytest.param(
            [
                put({"key": "x", "value": 1}, key=None),
                put({"key": "x", "value": 2, "mode": "a"}, key=None, status="fail"),
                get(1, key=None, value={"key": "x"}),
            ],
            "upheld",
            id="field inside a failed request",
        ),
        pytest.param([put(1), put(2, status="info", ttl=5), get(1)], "undecided", id="field of a pending write"),
        pytest.param([put(1, ttl=5), put(2, **FAILED), get(1)], "undecided", id="field of a failed and an ok write"),
        pytest.param([put(1), put(2), put(3, **FAILED), get(1)], "refuted", id="stale read beside a failed write"),
        pytest.param(
            [put(1, etag="a"), put(2, if_match="b", status=412, ttl=5), get(1, etag="a")],
            "undecided",
            id="field of a failure that is checked",
        ),
        pytest.param([put(1, **ONE), get(1, **ONE)], "upheld", id="constant level"),
        pytest.param([put(1, **ONE), put(2, **ONE), get(1, **ONE)], "undecided", id="stale read at a constant level"),
        pytest.param([put(1, consistency="ALL"), get(1, **ONE)], "undecided", id="two levels"),
        pytest.param([put(1), put(2, result=TIMEOUT), get(1), get(2)], "upheld", id="nested timeout"),
        pytest.param([put(1), put(2, result=TIMEOUT), get(2), get(1)], "refuted", id="nested timeout, undone"),
        pytest.param([put(1), get({"Err": "NotFound"})], "refuted", id="nested absence"),
        pytest.param([put(1), get({"Err": "Odd"}), get({"Ok": 1})], "undecided", id="unknown nested error"),
        pytest.param([get({"Ok": None}), put(1, result={"Ok": None}), get({"Ok": 1})], "upheld", id="Ok"),
        pytest.param([put(1), put(2), get({"Ok": 1})], "refuted", id="Ok, stale"),
        pytest.param([put(TIMEOUT), put(2), get(TIMEOUT)], "refuted", id="stored value that looks like an error"),
        pytest.param([get(""), put("a"), get("a"), {"op": "delete", "key": "x"}, get("")], "upheld", id="empty string"),
        pytest.param([put("a"), get("")], "refuted", id="empty string after a write"),
        pytest.param([get(None), get(""), put("a")], "refuted", id="empty string beside null"),
        pytest.param([put(""), get(""), {"op": "delete", "key": "x", "result": 1}], "upheld", id="stored empty string"),
        pytest.param([get(""), get("")], "undecided", id="only empty strings"),
        pytest.param([put(1, key=-1), get(None, key="\u20131"), put(2), get(2)], "undecided", id="typographic dash"),
    ],
)
def test_verdict(rows: list[dict[str, Any]], expected: str) -> None:
    assert verdict(read(lines(*rows))) == expected


@pytest.mark.parametrize(
    ("output", "error", "expected"),
    [({"value": "b"}, None, "upheld"), ({"Ok": "b"}, None, "upheld"), ({"value": "b"}, "rejected", "refuted")],
)
def test_porcupine_with_json_tags(output: Any, error: str | None, expected: str) -> None:
    rows = [
        {"input": {"op": "put", "key": "x", "value": "a"}, "output": {}},
        {"input": {"op": "put", "key": "x", "value": "b"}, "output": {}, "error": error},
        {"input": {"op": "get", "key": "x"}, "output": output},
    ]
    timed = [{"client_id": 0, "call_ns": 2 * at, "return_ns": 2 * at + 1, **row} for at, row in enumerate(rows)]
    assert verdict(read(json.dumps(timed))) == expected


def test_a_follower_notices_when_a_field_of_failures_occurs_on_a_success() -> None:
    failed, succeeded = (
        [*read(lines(put(1), put(2, ttl=5, status=each), get(seen)))] for each, seen in (("fail", 1), ("ok", 2))
    )
    with Follower("kv", window=2) as follower:
        for events, expected in ((failed, "upheld"), (succeeded, "undecided")):
            for event in events:
                follower.add(event)
            assert verdict_name(follower.verdict()) == expected


def test_a_follower_waits_for_the_row_of_a_write_that_was_read() -> None:
    with Follower(window=1) as follower:
        assert not follower.add_lines(lines(put(1), get(2)).encode())
        assert not follower.add_lines(lines(put(2, client=1, start=0, end=9)).encode())
        assert verdict_name(follower.verdict()) == "upheld"
        assert follower.add_lines(lines(put(3), put(4), get(3), start=10).encode())


@pytest.mark.parametrize(
    ("model", "update", "observer"),
    [("set", "add", {"op": "read", "result": [1, 2]}), ("queue", "enqueue", {"op": "dequeue", "result": 2})],
)
def test_a_follower_waits_for_the_row_of_an_element(model: str, update: str, observer: dict[str, Any]) -> None:
    with Follower(model, window=1) as follower:
        assert not follower.add_lines(lines({"op": update, "value": 1}, observer).encode())
        follower.add_lines(lines({"op": update, "value": 2, "client": 1, "end": 9}).encode())
        assert verdict_name(follower.verdict()) == "upheld"


def test_messages_use_the_recorded_names() -> None:
    history = parse("0 invoke SET x: 1\n0 ok SET\n0 invoke hget x:\n0 ok hget null")
    refuted: Any = assess(history).verdict
    assert refuted.anomaly.explanation[0].startswith('After SET("x", 1) returned, hget("x") must return 1')
    assert "the model register was guessed from the actions SET, hget" in refuted.notes


# --- joined files


@pytest.mark.parametrize(("seen", "status"), [(2, 0), (1, 1)])
def test_files_are_joined_on_request(upheld: Any, seen: int, status: int) -> None:
    epoch_ms = 1_772_359_200_000
    Path("a.jsonl").write_text(lines(put(1), put(2), start=epoch_ms))
    Path("b.jsonl").write_text(lines(get(seen), start=epoch_ms + 10))
    assert "pass --join" in upheld("check", "a.jsonl", "b.jsonl").out
    code, out, _ = astuple(upheld("check", "b.jsonl", "a.jsonl", "--join"))
    assert (code, "b.jsonl, line 1" in out) == (status, bool(status))


@pytest.mark.parametrize("fields", [(True, True), (True, False), (False, True)], ids=str)
def test_results_are_optional_only_if_every_joined_file_says_so(tmp_path: Path, fields: tuple[bool, bool]) -> None:
    paths = [tmp_path / "a.jsonl", tmp_path / "b.jsonl"]
    for path, has_field in zip(paths, fields, strict=True):
        header = Header(extra=Map({"optional_results": True} if has_field else {}))
        with record(path, header=header) as recorder, recorder.operation(process=0, action="write", argument=1):
            pass
    assert ("optional_results" in read_history(paths).header.extra) == all(fields)


def test_joined_files_keep_their_differences(tmp_path: Path) -> None:
    paths = [tmp_path / "a", tmp_path / "b"]
    paths[0].write_text(lines(put(1, bucket="a")))
    paths[1].write_text(lines(get(None, bucket="b"), start=10))
    assert verdict(read_history(paths)) == "undecided"
    paths[1].write_text(lines(get(1, start=0.5, end=2.5)))
    with pytest.raises(UsageError, match="different units"):
        read_history(paths)
    paths[1].write_text(lines(get(1), start=1_772_359_200_000))
    with pytest.raises(UsageError, match="origins"):
        read_history(paths)


@pytest.mark.parametrize(
    ("key", "other", "expected"),
    [("7", 7, "undecided"), ("a-1", "a\u20131", "undecided"), (7, 7, "refuted"), ("7", 8, "upheld")],
)
def test_lookalike_keys_in_joined_files_are_unchecked(tmp_path: Path, key: Any, other: Any, expected: str) -> None:
    paths = [tmp_path / "a", tmp_path / "b"]
    paths[0].write_text(lines(put(1, key=key, start=1, end=2), get(1, key=key, start=5, end=6)))
    paths[1].write_text(lines(put(2, key=other, start=3, end=4)))
    assert verdict(read_history(paths)) == expected


@pytest.mark.parametrize(("start_us", "status"), [(500, 0), (5000, 1)])
def test_named_units_of_joined_files_are_converted(upheld: Any, start_us: int, status: int) -> None:
    Path("a.csv").write_text("client,op,value,result,start_ms,end_ms\na,write,1,,1,2\na,read,,1,3,4\n")
    Path("b.csv").write_text(f"client,op,value,result,start_us,end_us\nb,read,,null,{start_us},{start_us + 1}\n")
    assert upheld("check", "--join", "a.csv", "b.csv").status == status


# --- damaged logs

LOGS = {
    "logfmt": ("msg=done client=A op=put key=x value=1 start=1 end=2 status=ok\n",),
    "rows": ('10:00:00 INFO {"client":"A","op":"put","key":"x","value":1,"start":1,"end":2}\n',),
    "events": ("10:00:00 INFO 0 invoke write 1\n", "10:00:00 INFO 0 ok write\n"),
    "jepsen": ("INFO jepsen.util - 0\t:invoke\t:write\t1\n", "INFO jepsen.util - 0\t:ok\t:write\t1\n"),
}


@pytest.mark.parametrize("name", LOGS)
def test_a_line_with_spaced_characters_is_refused(name: str) -> None:
    whole = "".join(LOGS[name]) * 3
    read(whole)
    with pytest.raises(MalformedHistory):
        read(whole + " ".join(LOGS[name][0]))


def test_a_cut_last_row_is_refused() -> None:
    (row,) = LOGS["logfmt"]
    read(row + row.rstrip())
    for size in range(len("msg=done client=A"), len(row) - len("ok")):
        with pytest.raises(MalformedHistory):
            read(row + row[:size])
    with pytest.raises(MalformedHistory):
        read("client,op,value,start,end\nA,write,1,1,2\nA,read,7,3,")


PUT, GET = (f"msg=done client=A op={op} key=x value=1 start={at} end={at + 1}" for op, at in (("put", 1), ("get", 5)))


@pytest.mark.parametrize(
    "text",
    [
        pytest.param(f"{PUT}\n{GET}\nshutting down", id="other text"),
        pytest.param(f"{PUT}\n{GET}\nlevel=INFO msg=bye", id="other fields"),
        pytest.param(f"{PUT}\n{PUT.replace('A', 'B')} err=timeout\n{GET}", id="optional last field"),
        pytest.param(f"{PUT} err=\n{GET} err=", id="empty last field"),
        pytest.param("client,op,value,start,end\nA,write,1,1,2\nA,read,1,3,4\nB,write,7,3,", id="pending write"),
        pytest.param(
            "0 :invoke :write 1\n0 :ok :write 1\n0 :invoke :read nil\n0 :ok :read 1".replace(" ", "\xa0"),
            id="no-break spaces",
        ),
    ],
)
def test_a_whole_last_line_needs_no_newline(text: str) -> None:
    assert verdict(read(text)) == "upheld"


def test_a_typographic_dash_does_not_hide_an_event_of_jepsen() -> None:
    with pytest.raises(MalformedHistory):
        read("".join(LOGS["jepsen"]) + LOGS["jepsen"][0].replace("-", "\u2013"))


def test_a_table_in_a_code_page_needs_its_encoding() -> None:
    text = "client,op,key,value,start,end\nA,put,café,1,1,2\nA,get,café,1,3,4\n"
    with pytest.raises(MalformedHistory, match=r"line 2: not UTF-8 .* --encoding"):
        read(text, "cp1252")


ROWS = [json.loads(line) for line in lines(get(7), put(1), get(1)).splitlines()]
EVENTS = [
    {"process": 0, "type": kind, "f": action, "value": value}
    for action, asked, result in (("read", None, 7), ("write", 1, 1), ("read", None, 1))
    for kind, value in (("invoke", asked), ("ok", result))
]


@pytest.mark.sampled
@pytest.mark.parametrize("records", [ROWS, EVENTS], ids=["rows", "events"])
@pytest.mark.parametrize("is_before", [True, False], ids=["before the list", "after the list"])
@pytest.mark.parametrize(
    ("fields", "expected"),
    [
        pytest.param({"initial": 7, "version": 2}, "upheld", id="initial value"),
        pytest.param({"initialValue": 5}, "refuted", id="other initial value"),
        pytest.param({"run": 3, "initial": None, "init_time": 7}, "refuted", id="no initial value"),
        pytest.param({"initial": {"x": 7}}, "undecided", id="object as the initial value"),
        pytest.param({"config": {"initial": 7}}, "undecided", id="nested initial value"),
        pytest.param({"initial": 7, "ttl_ms": 5}, "undecided", id="expiry"),
    ],
)
def test_fields_of_an_enclosing_object(*, records: Any, is_before: bool, fields: dict[str, Any], expected: str) -> None:
    document = fields | {"history": records} if is_before else {"history": records} | fields
    assert verdict(read(json.dumps(document, indent=1))) == expected


def edn(*operations: tuple[str, str, str]) -> str:
    event = "{{:process 0, :type :{}, :f :{}, :value {}}}\n".format
    return "".join(event("invoke", action, asked) + event("ok", action, result) for action, asked, result in operations)


@pytest.mark.parametrize("layout", ["{:initial 0, :history [%s]}", '{:history [%s] :name "a\nb" ; note\n:initial 0}'])
def test_initial_value_of_an_enclosing_edn_map(layout: str) -> None:
    assert verdict(read(layout % edn(("read", "nil", "0"), ("write", "1", "1"), ("read", "nil", "1")))) == "upheld"


def test_an_option_replaces_unclear_initial_values(tmp_path: Path) -> None:
    path = tmp_path / "history.json"
    path.write_text(json.dumps({"initial": {"x": 7}, "history": ROWS}))
    assert verdict(read_history(path, initial_by_key={"x": 7})) == "upheld"
    assert verdict(read_history(path, initial=5)) == "refuted"


def test_rows_of_an_enclosing_object_have_their_own_lines() -> None:
    text = '{\n"run": 3,\n"history": [\n' + ",\n\n".join(map(json.dumps, ROWS)) + "]}"
    assert sorted(set(read(text).lines)) == [4, 6, 8]


def test_unrecognized_json_is_not_called_truncated() -> None:
    with pytest.raises(MalformedHistory, match=r"no list of events.*--parse"):
        read(json.dumps({"steps": [{"id": 1}, {"id": 2}]}, indent=1))


@pytest.mark.parametrize(("result", "expected"), [("[2 8]", "upheld"), ("[1 7]", "refuted")])
def test_versions_without_keys(result: str, expected: str) -> None:
    text = edn(("write", "[nil 7]", "[1 7]"), ("write", "[nil 8]", "[2 8]"), ("read", "[nil nil]", result))
    assert verdict(read(text)) == expected


@pytest.mark.parametrize(
    ("action", "result", "model", "expected"),
    [
        pytest.param("add-job", "[]", None, "undecided", id="guessed action"),
        pytest.param("add-job", "[]", "set", "refuted", id="named model"),
        pytest.param("add-job", "[{:name 1}]", None, "refuted", id="a read returns an element"),
        pytest.param("add", "[]", None, "refuted", id="standard action"),
    ],
)
def test_added_objects_that_reads_lack(action: str, result: str, model: str | None, expected: str) -> None:
    text = edn((action, "{:name 1}", "{:name 1}"), (action, "{:name 2}", "{:name 2}"), ("read", "nil", result))
    assert verdict(read(text), model=model) == expected


def test_only_the_odd_read_is_said_not_to_resemble_the_writes() -> None:
    history = read(edn(("write", "1", "1"), ("read", "nil", "1"), ("read", "nil", "[]")))
    (entry,) = assess(history).verdict.coverage.unchecked
    assert (entry.count, entry.line) == (1, 5)


def test_a_carriage_return_in_a_cell_is_no_line_feed() -> None:
    text = 'client,op,key,value,start,end\nA,put,x,"a\nb",1,2\nA,put,x,"a\rb",3,4\nA,get,x,"a\nb",5,6\n'
    assert verdict(read(text)) == "refuted"
