"""A function of the user's converts records to operations, and `check` prints a starting version of it."""

from __future__ import annotations

import json
import re
from dataclasses import astuple
from io import BytesIO
from pathlib import Path
from typing import Any

import pytest

from upheld import MalformedHistory, read_history
from upheld.checkers.assess import assess
from upheld.checkers.verdict import verdict_name
from upheld.histories.loading.options import ReadingOptions

PARSE = """
def parse(record):
    who, did, what, at = record.split() if isinstance(record, str) else record.values()
    if did == "note":
        return None
    return {"process": who, "f": did, "value": int(what), "start": int(at), "end": int(at) + 1}
"""
SYNTAXES = {
    "json": ("", '{{"a": "{}", "b": "{}", "c": {}, "d": {}}}\n'),
    "edn": ("", "{{:a :{}, :b :{},\n :c {}, :d {}}}\n"),
    "csv": ("a;b;c;d\n", "{};{};{};{}\n"),
    "text": ("", "{} {} {} {}\n"),
}


def write(syntax: str, seen: int, function: str = PARSE) -> None:
    header, line = SYNTAXES[syntax]
    rows = [("p", "write", 1, 0), ("p", "note", 0, 1), ("p", "write", 2, 2), ("q", "read", seen, 4)]
    Path("history").write_text(header + "".join(line.format(*row) for row in rows))
    Path("mine.py").write_text(function)


@pytest.mark.parametrize("syntax", SYNTAXES)
@pytest.mark.parametrize(("seen", "status"), [(2, 0), (1, 1)])
def test_each_syntax_is_decided_and_skipped_records_are_counted(
    upheld: Any, syntax: str, seen: int, status: int
) -> None:
    write(syntax, seen)
    code, out, _ = astuple(upheld("check", "history", "--parse", "mine.py", "--json"))
    entries = json.loads(out)["histories"][0]["verdicts"][0]["coverage"]["entries"]
    counts = {entry["name"]: entry["count"] for entry in entries}
    assert (code, counts["records"], counts["skipped"]) == (status, 3, 1)


def test_other_commands_take_the_function(upheld: Any) -> None:
    write("text", 1)
    assert upheld("check", "history", "--follow", "--timeout", "5s", "--parse", "mine.py:parse").status == 1
    assert upheld("convert", "history", "plain.jsonl", "--parse", "mine.py").status == 0
    assert upheld("check", "plain.jsonl").status == 1


@pytest.mark.parametrize(
    ("body", "message"),
    [
        ("return record['z']", "line 1: mine.py:2: the parse function raised KeyError: 'z'"),
        ("yield 1 / 0", "line 1: mine.py:2: the parse function raised ZeroDivisionError"),
        ("raise SystemExit(0)", "line 1: mine.py:2: the parse function raised SystemExit"),
        ("return 7", "line 1: 7 is not a dict of named fields, in what parse (mine.py:1) returned"),
        ("return record", 'line 1: there is neither "start" nor "type", in what parse (mine.py:1)'),
        ("return {'f': 'write', 'start': 1, 'value': {1}}", "line 1, field 'value': {1} is not a JSON value, in what"),
        ("return [{'f': 'w', 'start': 1}, {'type': 'ok'}]", "line 1: operations and events are mixed"),
        ("return None", "parse (mine.py:1) returned nothing for any record"),
    ],
)
def test_a_mistake_names_the_record_and_the_users_line(upheld: Any, body: str, message: str) -> None:
    write("json", 2, f"def parse(record):\n    {body}\n")
    code, _, error = astuple(upheld("check", "history", "--parse", "mine.py"))
    assert code == 2
    assert message in error


@pytest.mark.parametrize("syntax", ["csv", "text"])
@pytest.mark.parametrize(("seen", "status"), [(2, 0), (1, 1)])
def test_the_last_line_needs_no_newline(upheld: Any, syntax: str, seen: int, status: int) -> None:
    write(syntax, seen)
    Path("history").write_text(Path("history").read_text().rstrip())
    assert upheld("check", "history", "--parse", "mine.py").status == status


def test_a_last_line_that_may_be_cut_is_refused() -> None:
    def parse(line: str) -> dict[str, Any]:
        start, action, value = line.split()
        return {"f": action, "value": int(value), "start": int(start), "end": int(start) + 1}

    with pytest.raises(MalformedHistory, match="may be truncated"):
        ReadingOptions(parse=parse).read_stream(BytesIO(b"0 write 123\n2 read 12"), "file")


@pytest.mark.parametrize(("outcome", "expected"), [("ok", "upheld"), ("fail", "refuted")])
def test_the_type_of_an_operation_is_its_outcome(outcome: str, expected: str) -> None:
    def parse(row: Any) -> dict[str, Any]:
        return {"f": row[0], "value": 1, "type": row[1], "start": row[2], "end": row[2] + 1}

    history = read_history([("write", outcome, 0), ("read", "ok", 2)], parse=parse)
    assert verdict_name(assess(history).verdict) == expected


ODD_NAME = "a\"\n'\\\x1b\u00e9"
ROWS = [
    {"client": 0, "op": "put", "key": "x", "value": 1, "start": 0, "end": 1, "ttl": 5, ODD_NAME: 1},
    {"client": 0, "op": "get", "key": "x", "result": 1, "start": 2, "end": 3},
]
NESTED = [
    {"client": 0, "asked": {"op": "put", "key": "x", "value": 1}, "start": 0, "end": 1},
    {"client": 0, "asked": {"op": "get", "key": "x"}, "result": 7, "start": 2, "end": 3},
]


@pytest.mark.parametrize(
    ("text", "before", "after"),
    [
        pytest.param(json.dumps(ROWS), 3, 3, id="an unchecked field is passed on"),
        pytest.param(json.dumps(NESTED), 2, 1, id="nested request"),
        pytest.param(json.dumps({"calls": NESTED}), 2, 1, id="one document"),
        pytest.param(f"some text\n{ODD_NAME!r}\n", 2, 2, id="text"),
    ],
)
def test_the_starting_version_runs_as_printed(upheld: Any, text: str, before: int, after: int) -> None:
    Path("history").write_text(text, encoding="utf-8")
    code, out, _ = astuple(upheld("check", "history"))
    (function,) = re.findall(r"--parse parse.py:\n\n(.*?\n)\n", out, re.DOTALL)
    Path("parse.py").write_text(function, encoding="ascii")
    code_after, out, error = astuple(upheld("check", "history", "--parse", "parse.py"))
    assert (code, code_after) == (before, after)
    assert not re.search("raised|cannot be imported|def parse", out + error)


def test_the_starting_version_does_not_take_an_unused_argument_for_the_result(upheld: Any) -> None:
    calls = [("put", 7, 0), ("get", 0, 7)]
    rows = [
        {
            "client": 0,
            "asked": {"op": op, "key": "x", "value": value},
            "seen_by_us": seen,
            "start": 2 * at,
            "end": 2 * at + 1,
        }
        for at, (op, value, seen) in enumerate(calls)
    ]
    Path("history").write_text(json.dumps(rows))
    (function,) = re.findall(r"--parse parse.py:\n\n(.*?\n)\n", upheld("check", "history").out, re.DOTALL)
    Path("parse.py").write_text(function)
    assert upheld("check", "history", "--parse", "parse.py").status == 2
    Path("edited.py").write_text(function.replace("FIELD_OF_THE_RESULT", "seen_by_us"))
    assert upheld("check", "history", "--parse", "edited.py").status == 0
