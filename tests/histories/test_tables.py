"""Tables as histories: what the columns mean, how times are understood, and what is said where that cannot be told."""

from __future__ import annotations

import random
import re
from pathlib import Path
from typing import Any

import pytest

from upheld import History
from upheld.checkers.assess import assess
from upheld.checkers.verdict import verdict_name
from upheld.histories.errors import MalformedHistory, UsageError
from upheld.histories.event import MISSING, Kind
from upheld.histories.files import read_history
from upheld.histories.notation import parse

OPERATIONS = """client;operation;key;value;result;start;end
A;put;x;1;;100;200
B;get;x;;7;300;400
"""
TOLD = """
A invoke put x: 1 time=100
A ok put x: time=200
B invoke get x: time=300
B ok get x: 7 time=400
"""


def read(folder: Path, text: str | bytes, **options: Any) -> History:
    path = folder / "table.csv"
    path.write_bytes(text.encode() if isinstance(text, str) else text)
    return read_history(path, **options)


def verdict(history: History) -> str:
    return verdict_name(assess(history).verdict)


# --- what the columns mean


@pytest.mark.parametrize(
    "names",
    [
        "client;operation;key;value;result;start;end",
        "Worker;OP;Key;Argument;Response;Begin;Finish",
        "thread_id;Method;KEY;arg;Output;invoked_at;returned_at",
        "processId;f;key;input;answer;call;return",
        "session;verb;object;val;reply;Call Time;Return Time",
        " client ; operation ; key ; value ; result ; start (ns) ; end (ns) ",
        "client;type;key;value;result;startTimeUnixNano;endTimeUnixNano",
    ],
)
def test_usual_names_of_columns_are_understood(tmp_path: Path, names: str) -> None:
    assert read(tmp_path, OPERATIONS.replace("client;operation;key;value;result;start;end", names)) == parse(TOLD)


def test_other_names_are_named(tmp_path: Path) -> None:
    text = (
        OPERATIONS.replace("client", "machine")
        .replace("operation", "Was")
        .replace("start", "from")
        .replace("end", "to")
    )
    columns = {"client": "machine", "op": "was", "start": "from", "end": "to"}
    assert read(tmp_path, text, columns=columns) == parse(TOLD)


@pytest.mark.parametrize(
    ("text", "says"),
    [
        (
            OPERATIONS.replace("client", "machine"),
            "no column found for the client. Name it one of process, client, worker, thread, or",
        ),
        (
            OPERATIONS.replace("operation", "did"),
            "no column found for the operation's name. Name it one of f, action, op, operation, or pass",
        ),
        (OPERATIONS.replace("end", "to"), "--columns"),
    ],
)
def test_what_no_column_says_is_asked_for(tmp_path: Path, text: str, says: str) -> None:
    with pytest.raises(MalformedHistory, match=says):
        read(tmp_path, text)


def test_a_wrong_name_is_answered_with_those_that_there_are(tmp_path: Path) -> None:
    with pytest.raises(MalformedHistory, match=r"there is no column 'who'\. The columns are client, operation, key"):
        read(tmp_path, OPERATIONS, columns={"process": "who"})
    with pytest.raises(UsageError, match="unknown column role 'colour'"):
        read(tmp_path, OPERATIONS, columns={"colour": "client"})


def test_columns_without_names_are_known_by_their_number(tmp_path: Path) -> None:
    text = OPERATIONS.partition("\n")[2]
    columns = {"process": "1", "op": "2", "key": "3", "value": "4", "result": "5", "start": "6", "end": "7"}
    assert read(tmp_path, text, columns=columns) == parse(TOLD)
    assert read(tmp_path, "who;did;of;with;found;from;to\n" + text, columns=columns) == parse(TOLD)
    events = "0,invoke,put,1\n0,ok,put,1\n"
    told = {"process": "1", "type": "2", "action": "3", "value": "4"}
    assert read(tmp_path, events, columns=told) == parse("0 invoke put 1\n0 ok put 1")


@pytest.mark.parametrize("start", ["100", "2026-03-01 10:00:00"])
def test_where_no_row_names_the_columns_somebody_has_to(tmp_path: Path, start: str) -> None:
    with pytest.raises(MalformedHistory, match=r"the table has no header row\. Add .* --columns process=1,action=2"):
        read(tmp_path, f"A,put,1,{start},300\nB,get,1,{start},300\n")


def test_a_compare_and_set_may_have_its_values_in_two_columns(tmp_path: Path) -> None:
    text = "client,op,old,new,result,start,end\nA,put,,1,,1,2\nA,cas,1,2,true,3,4\nA,cas,,3,false,5,6\nA,get,,,2,7,8\n"
    history = read(tmp_path, text)
    assert [operation.argument for operation in history.operations] == [1, (1, 2), (None, 3), None]
    assert verdict(history) == "upheld"


def test_operations_that_name_nobody_are_clients_of_their_own() -> None:
    rows = {"op": ["put", "get"], "value": [1, None], "result": [None, 1], "start": [1, 2], "end": [5, 6]}
    history = History.from_table(rows)
    assert len(history.clients) == 2
    assert "no process column: each operation is treated as its own client" in history.notes


@pytest.mark.parametrize(
    "text",
    [
        "Dear all,\nthis is, as you know, a letter.\nYours, me\n",
        "10:00:01,5 INFO started, ready, at 7\n10:00:02,1 INFO stopped, idle, at 9\n",
        "{a, b, c}\n{d, e, f}\n",
    ],
)
def test_a_text_with_commas_is_no_table(tmp_path: Path, text: str) -> None:
    with pytest.raises(MalformedHistory) as caught:
        read(tmp_path, text)
    assert "--columns" not in str(caught.value)


# --- how people save them


@pytest.mark.parametrize(
    "text",
    [
        OPERATIONS.replace(";", ","),
        OPERATIONS.replace(";", "\t"),
        OPERATIONS.replace(";", "|"),
        OPERATIONS.replace("\n", "\r\n"),
        OPERATIONS.rstrip(),
        "\ufeff" + OPERATIONS,
        "Requests of the first run\n\n" + OPERATIONS,
        "sep=;\n" + OPERATIONS,
        OPERATIONS.replace("\nB", "\n\n;;;;;;\nB"),
        OPERATIONS + "\n;;;;;;\n",
        OPERATIONS + OPERATIONS.partition("\n")[0],
        '"' + OPERATIONS.rstrip().replace(";", '";"').replace("\n", '"\n"') + '"\n',
        OPERATIONS.replace("\n", ";;\n"),
        OPERATIONS.replace(";", " ; "),
        OPERATIONS.replace("7", "7,0").replace("100", "100,0"),
    ],
)
def test_a_table_may_be_saved_in_many_ways(tmp_path: Path, text: str) -> None:
    assert read(tmp_path, text) == parse(TOLD)


DRAWN = {
    "psql": """
 client | op  | value | result | start | end
--------+-----+-------+--------+-------+-----
 A      | put |     1 |        |   100 | 200
 B      | get |       |      7 |   300 |
(2 rows)

""",
    "mysql": """
+--------+-----+-------+--------+-------+------+
| client | op  | value | result | start | end  |
+--------+-----+-------+--------+-------+------+
| A      | put | 1     | NULL   | 100   | 200  |
| B      | get | NULL  | 7      | 300   | NULL |
+--------+-----+-------+--------+-------+------+
2 rows in set (0.00 sec)
""",
    "Markdown": """
| client | op  | value | result | start | end |
|--------|:----|------:|--------|-------|-----|
| A      | put | 1     |        | 100   | 200 |
| B      | get |       | 7      | 300   |     |
""",
}


@pytest.mark.parametrize("program", DRAWN)
def test_a_table_may_be_drawn(tmp_path: Path, program: str) -> None:
    put, get = read(tmp_path, DRAWN[program]).operations
    assert (put.process, put.argument, put.completed_ns, get.action, get.is_pending) == ("A", 1, 200, "get", True)


def test_a_row_that_is_too_long_is_named(tmp_path: Path) -> None:
    text = OPERATIONS.replace(";", ",").replace("7", "7,5")
    with pytest.raises(
        MalformedHistory, match=r"table.csv, line 3: the row has 8 cells, but the header has 7. Quote any cell"
    ):
        read(tmp_path, text)
    assert len(read(tmp_path, text, lenient=True)) == 2


TORN = {
    "client,op,start,end,result\nA,get,1,2,123\nA,get,3,4,12": [123, 123],
    "client,op,start,end,result\nA,get,1,2,123\nA,get,3,4,124\nA,get,5,6,12": [123, 124],
    "client=A op=put start=1 end=2 value=123\nclient=A op=get start=3 end=4 result=12": [MISSING, 123],
    OPERATIONS[:-6]: [MISSING],
}
"""Torn tables, and what a lenient reader finds as answers."""


@pytest.mark.parametrize("text", TORN)
def test_a_torn_last_value_is_no_other_value(tmp_path: Path, text: str) -> None:
    with pytest.raises(MalformedHistory, match="the last line is truncated"):
        read(tmp_path, text)
    assert [each.result for each in read(tmp_path, text, lenient=True).operations] == TORN[text]


def test_what_a_broken_row_did_may_have_been_seen(tmp_path: Path) -> None:
    text = "client,op,value,result,start,end\nA,put,1,,soon,2\nB,get,,1,3,4\nB,get,,,x,4\n"
    history = read(tmp_path, text, lenient=True)
    assert {str(each) for each in history.operations} == {"process line 2: put(1) -> ?", "process B: get() -> 1"}
    assert verdict(history) == "upheld"


# --- values


@pytest.mark.parametrize(
    ("cell", "value"),
    [
        ("1", 1), ("-1", -1), ("1.5", 1.5), ("1,5", 1.5), ("1.0", 1), ("007", "007"), ("1e5", "1e5"), ("1.50", "1.50"),
        ("TRUE", True), ("false", False), ("null", None), ("x y", "x y"), ("[1, 2]", (1, 2)), ('"1"', "1"), ("[x", "[x"),
        ("1.0e0", 1.0), ("2.50e0", "2.50e0"), ("10.00", 10), ("-3.000000", -3), ("10,00", 10), ("1,000", "1,000"),
    ],
)  # fmt: skip
def test_a_cell_is_the_value_that_it_spells(tmp_path: Path, cell: str, value: Any) -> None:
    quoted = cell.replace('"', '""')
    history = read(tmp_path, f'client,op,value,start,end\nA,put,"{quoted}",1,2\n')
    assert history[0].value == value
    assert type(history.recorded_columns.event(0).value) is type(value)


@pytest.mark.parametrize(
    ("cell", "says"),
    [
        ("1.77236E+12", "lost digits in a spreadsheet"),
        ("2E+12", "lost digits"),
        ("#REF!", "is a spreadsheet formula error"),
    ],
)
def test_what_a_spreadsheet_damaged_is_no_value(tmp_path: Path, cell: str, says: str) -> None:
    with pytest.raises(MalformedHistory, match=rf"line 2, field 'value': {re.escape(cell)} .*{says}"):
        read(tmp_path, f"client,op,value,start,end\nA,put,{cell},1,2\n")


# --- how operations end


@pytest.mark.parametrize(
    ("status", "kind"),
    [("ok", Kind.OK), ("SUCCESS", Kind.OK), ("200", Kind.OK), ("true", Kind.OK), ("", Kind.OK), ("fail", Kind.FAIL),
     ("timeout", Kind.INFO), ("failed", Kind.INFO), ("500", Kind.INFO), ("kaputt", Kind.INFO)],
)  # fmt: skip
def test_what_merely_went_wrong_may_have_taken_effect(tmp_path: Path, status: str, kind: Kind) -> None:
    history = read(tmp_path, f"client,op,value,status,start,end\nA,put,1,{status},1,2\n")
    assert history.operations[0].outcome is kind


def test_an_operation_with_an_error_or_without_an_end_is_pending(tmp_path: Path) -> None:
    history = read(tmp_path, "client,op,value,error,start,end\nA,put,1,reset by peer,1,2\nB,put,2,,1,\nB,put,3,,5,6\n")
    assert [operation.is_pending for operation in history.operations] == [True, True, False]
    assert history.operations[0].error == "reset by peer"


def test_a_read_without_a_result_found_nothing(tmp_path: Path) -> None:
    history = read(tmp_path, "client,op,result,start,end\nA,get,,1,2\nA,get,7,3,4\n")
    assert [operation.result for operation in history.operations] == [None, 7]


def test_a_read_may_have_what_it_saw_as_its_value(tmp_path: Path) -> None:
    history = read(tmp_path, "client,op,value,start,end\nA,put,7,1,2\nA,get,7,3,4\n")
    assert [(operation.argument, operation.result) for operation in history.operations] == [(7, MISSING), (None, 7)]


# --- times


@pytest.mark.parametrize(
    ("start", "end", "names", "note"),
    [
        ("2026-03-01 10:00:00.1", "2026-03-01T10:00:00.2Z", "start,end", "dates"),
        ("2026-03-01T11:00:00.100000000+01:00", "2026-03-01 10:00:00,2", "start,end", "dates"),
        ("01.03.2026 10:00:00,1", "2026/03/01 10:00:00.2", "start,end", "dates"),
        ("1/3/2026 10:00:00.1", "01/03/2026 10:00:00.2", "start,end", "dates"),
        ("28/2/26 23:59:59.95", "01/03/2026 00:00:00.05", "start,end", "dates"),
        ("3/31/2026 11:59:59.95 PM", "4/1/2026 12:00:00.05 a.m.", "start,end", "dates"),
        ("1 Mar 2026 10:00:00.1", "01-March-2026 10:00:00.2", "start,end", "dates"),
        ("Mar 1, 2026, 10:00:00.1 AM", "Sun, 01 Mar 2026 10:00:00.2 GMT", "start,end", "dates"),
        ("01/Mar/2026:10:00:00.1 +0000", "01/Mar/2026:11:00:00.2 +0100", "start,end", "dates"),
        ("1772359200.1", "1772359200.2", "start,end", "seconds since 1970"),
        ("1772359200100", "1772359200200", "start,end", "milliseconds since 1970"),
        ("1772359200100000", "1772359200200000", "start,end", "microseconds since 1970"),
        ("1772359200100000000", "1772359200200000000", "start,end", "nanoseconds since 1970"),
        ("1,772,359,200,100", "1,772,359,200,200", "start,end", "milliseconds since 1970"),
        ("900.000.000", "1.000.000.000", "start,end", "nanoseconds; for another unit, name the column like start_ms"),
        ("0.1", "0.2", "start,end", "seconds; for another unit, name the column like start_ms"),
        ("100", "200", "start_ms,end_ms", "milliseconds"),
        ("100000000", "200000000", "start,end", "nanoseconds; for another unit, name the column like start_ms"),
    ],
)
def test_times_are_understood_and_the_coverage_says_how(
    tmp_path: Path, start: str, end: str, names: str, note: str
) -> None:
    history = read(tmp_path, f'client,op,value,{names}\nA,put,1,"{start}","{end}"\n')
    assert history[1].time - history[0].time == 100_000_000
    assert {entry.reason for entry in history.coverage if entry.treatment != "checked"} == {f"times are read as {note}"}


def test_what_comes_first_in_a_date_may_be_said(tmp_path: Path) -> None:
    text = "client,op,value,start,end\nA,put,1,1/3/2026 10:00,2/3/2026 10:00\n"
    day, month = (read(tmp_path, text, dates=first)[1].time for first in ("day", "month"))
    assert (day, month) == (24 * 3600 * 10**9, 31 * 24 * 3600 * 10**9)


@pytest.mark.parametrize(
    ("names", "start", "end"),
    [
        ("start_s,end_ms", "0.1", "200"),
        ("start,latency_ms", "2026-03-01 10:00:00.1", "100"),
        ("finished,took_us", "2026-03-01 10:00:00.1", "100000"),
        ("start_ms,elapsed", "100", "100"),
    ],
)
def test_a_duration_tells_what_is_missing_and_units_may_differ(
    tmp_path: Path, names: str, start: str, end: str
) -> None:
    history = read(tmp_path, f"client,op,value,{names}\nA,put,1,{start},{end}\n")
    assert history[1].time - history[0].time == 100_000_000


def test_whether_a_time_was_the_begin_or_the_end_is_asked_for(tmp_path: Path) -> None:
    text = "timestamp,client,op,value,latency_ms\n1,A,put,1,5\n"
    with pytest.raises(MalformedHistory, match="--columns start=timestamp or --columns end=timestamp"):
        read(tmp_path, text)
    assert len(read(tmp_path, text, columns={"start": "timestamp"})) == 2
    with pytest.raises(
        MalformedHistory, match=r"field 'latency': the unit of the duration is unknown. Name the column latency_ms"
    ):
        read(tmp_path, "start,client,op,value,latency\n2026-03-01 10:00,A,put,1,5\n")


@pytest.mark.parametrize(
    ("start", "end", "says"),
    [
        ("soon", "later", "line 2, field 'start': 'soon' is not a valid time. Use dates like 2026-03-01"),
        ("3", "2", "line 2, field 'end': the operation ends before it starts"),
        ("1" * 5000, "2", "is not a valid time"),
        ("9" * 25, "9" * 26, "is not a valid time"),
        ("", "2", "line 2, field 'start': the start time is missing"),
        ("900", "1.200", "'1.200' is ambiguous: it may be 1.200 or 1200"),
        ("2026-02-30 10:00", "2026-03-01 10:00", "is not a valid time"),
        (
            "3/1/2026 10:00",
            "3/2/2026 10:01",
            "3/1/2026 is ambiguous: the day or the month may come first. Pass --dates day",
        ),
        ("13/1/2026 10:00", "1/13/2026 10:01", "'1/13/2026 10:01' is not a valid time"),
        ("1.77E+12", "1.77E+12", "1.77E[+]12 lost digits in a spreadsheet"),
        ("00:00.1", "00:00.2", "'00:00.1' lost its hours in a spreadsheet. Format the column as yyyy-mm-dd"),
    ],
)
def test_times_that_cannot_be_understood_are_named(tmp_path: Path, start: str, end: str, says: str) -> None:
    with pytest.raises(MalformedHistory, match=says):
        read(tmp_path, f"client,op,value,start,end\nA,put,1,{start},{end}\n")


# --- what overlaps


def test_what_ends_as_another_begins_overlaps_it(tmp_path: Path) -> None:
    """Both happened in one tick of the clock, so nobody knows which came first."""
    text = "client,op,value,result,start,end\nA,put,1,,1,2\nA,put,2,,3,4\nB,get,,1,4,5\n"
    assert verdict(read(tmp_path, text)) == "upheld"
    assert verdict(read(tmp_path, text.replace("4,5", "5,6"))) == "refuted"


def test_a_client_that_does_several_things_at_once_is_several_clients(tmp_path: Path) -> None:
    history = read(tmp_path, "client,op,value,start,end\nA,put,1,1,9\nA,put,2,2,3\nA,put,3,4,5\nA,put,4,4,6\n")
    assert [operation.process for operation in history.operations] == ["A", "A/2", "A/2", "A/3"]
    assert "client A ran overlapping operations: each such client is split into several" in history.notes


@pytest.mark.slow
def test_operations_keep_their_order_whatever_the_order_of_rows() -> None:
    """Whatever the times are, the history has the operations of the table, and those that touch in time overlap."""
    rng = random.Random(7)
    for _ in range(200):
        starts = [rng.randrange(12) for _ in range(8)]
        ends = [start + rng.randrange(4) if rng.random() < 0.9 else None for start in starts]
        whose = [rng.randrange(3) for _ in starts]
        table = {"client": whose, "op": ["put"] * 8, "value": [*range(8)], "start": starts, "end": ends}
        found = {operation.argument: operation for operation in History.from_table(table).operations}
        assert found.keys() == {*range(8)}
        for one in range(8):
            for other in range(8):
                came_first = ends[one] is not None and ends[one] < starts[other]
                its_own = found[one].process == found[other].process
                assert found[one].precedes(found[other]) == came_first or its_own


# --- in a log


LOGFMT = [
    "client=A op=put key=x value=1 start=100 end=200",
    "client=B op=get key=x result=7 start=300 end=400",
]
OBJECTS = [
    '{"client":"A","op":"put","key":"x","value":1,"start":100,"end":200}',
    '{"client":"B","op":"get","key":"x","result":7,"start":300,"end":400}',
]


@pytest.mark.parametrize("before", ["", "2026-03-01 10:00:00 INFO done ", "time=10:00 level=info msg=done "])
@pytest.mark.parametrize("rows", [LOGFMT, OBJECTS], ids=["logfmt", "json"])
def test_operations_may_stand_in_a_log(tmp_path: Path, rows: list[str], before: str) -> None:
    others = f"{before}connected\n" if before else ""
    assert read(tmp_path, others + "".join(f"{before}{row}\n" for row in rows)) == parse(TOLD)


def test_a_log_of_objects_may_have_others_among_them(tmp_path: Path) -> None:
    other = '{"level":"info","msg":"connected"}\n'
    history = read(tmp_path, other + "\n".join(OBJECTS) + "\n" + other)
    assert history == parse(TOLD)
    assert ("other log lines", 2) in [(entry.name, entry.count) for entry in history.coverage]


def test_an_operation_in_a_log_may_have_no_end(tmp_path: Path) -> None:
    for rows in (LOGFMT, [f"INFO {row}" for row in OBJECTS]):
        unanswered = rows[0].replace("end=200", "").replace(',"end":200', "").replace("A", "C")
        history = read(tmp_path, "\n".join([*rows, unanswered, ""]))
        assert [operation.is_pending for operation in history.operations] == [False, True, False]


def test_a_quoted_value_of_a_log_is_text(tmp_path: Path) -> None:
    text = "\n".join(LOGFMT).replace("key=x", 'key="a \\"b\\""').replace("=7", '="7"') + "\n"
    (_, get) = read(tmp_path, text).operations
    assert (get.key, get.result) == ('a "b"', "7")


def test_other_names_in_a_log_are_named(tmp_path: Path) -> None:
    text = "\n".join(LOGFMT).replace("client=", "who=").replace("op=", "did=") + "\n"
    assert read(tmp_path, text, columns={"process": "who", "action": "did"}) == parse(TOLD)


# --- frames


@pytest.mark.parametrize("time", [float("inf"), 10**400, -(2**70), "x", [1], True])
def test_a_time_that_is_none_is_refused(time: Any) -> None:
    with pytest.raises(MalformedHistory, match="is not a valid time"):
        History.from_table({"client": [0], "op": ["get"], "start": [time], "end": [2]})


def test_a_table_may_be_columns_or_rows() -> None:
    columns = {"client": ["A", "B"], "op": ["put", "get"], "key": ["x", "x"], "value": [1, None], "result": [None, 7]}
    columns |= {"start": [100, 300], "end": [200, 400]}
    rows = [dict(zip(columns, cells, strict=True)) for cells in zip(*columns.values(), strict=True)]
    assert History.from_table(columns) == History.from_table(rows) == read_history(columns) == parse(TOLD)


def test_whole_numbers_that_a_frame_made_fractions_are_whole() -> None:
    """A column of pandas with a gap has 1.0 where it was given 1."""
    table = {"client": [0, 0], "op": ["put", "get"], "value": [1, None], "result": [float("nan"), 1.0], "start": [1, 3]}
    history = History.from_table(table | {"end": [2, 4]})
    assert verdict(history) == "upheld"


@pytest.mark.parametrize("library", ["pandas", "polars", "pyarrow"])
def test_frames_of_libraries_are_read(library: str) -> None:
    module = pytest.importorskip(library)
    columns = {"client": ["A", "B"], "op": ["put", "get"], "key": ["x", "x"], "value": [1, None], "result": [None, 7]}
    columns |= {"start": [100, 300], "end": [200, 400]}
    frame = module.table(columns) if library == "pyarrow" else module.DataFrame(columns)
    assert read_history(frame) == parse(TOLD)


@pytest.mark.parametrize("table", [7, [1, 2], "x", {"op": ["get"], "start": [1, 2], "end": [3]}])
def test_what_is_no_table_is_refused(table: Any) -> None:
    with pytest.raises(UsageError, match=r"not a table|columns differ in length|no such file|cannot be read"):
        read_history(table)
