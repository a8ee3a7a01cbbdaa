"""Tables as real clients record them: values that are not logged, row counts, scopes of keys, tokens and spans."""

from __future__ import annotations

import json
from pathlib import Path
from typing import Any

import pytest

from upheld import History, read_history
from upheld.checkers.assess import assess
from upheld.checkers.assessment import Question
from upheld.checkers.verdict import Verdict, verdict_name
from upheld.histories.errors import MalformedHistory


def read(folder: Path, table: str, **options: Any) -> History:
    """Read `names|row|row`, whose rows are consecutive operations of one client."""
    names, *rows = table.split("|")
    lines = [f"client,start,end,{names}", *(f"c,{2 * at},{2 * at + 1},{row}" for at, row in enumerate(rows))]
    (folder / "table.csv").write_text("\n".join(lines) + "\n")
    return read_history(folder / "table.csv", **options)


def check(history: History, **question: Any) -> Verdict:
    return assess(history, Question(**question)).verdicts[0]


SQL = "op,key,value,version,expected_version,rows_affected|insert,k,a,1,,1|"
MEMCACHED = "op,key,value,cas,result|set,k,a,,STORED|gets,k,,7,a|"
HEAD = "op,key,body,etag,status|PUT,k,a,t1,200|PUT,k,b,t2,200|"

TABLES = [
    # values that are not logged
    ("upheld", "op,key,status|GET,k,404|PUT,k,200|GET,k,200|DELETE,k,204|GET,k,404"),
    ("refuted", "op,key,status|PUT,k,200|GET,k,200|GET,k,404"),
    ("refuted", "op,key,status|PUT,k,200|DELETE,k,204|GET,k,200"),
    ("refuted", "op,key,value,status|PUT,k,,200|GET,k,,404"),
    ("refuted", "op,key,found|put,k,|get,k,false"),
    ("undecided", "op,key,status|put,k,ok|get,k,ok"),
    ("upheld", "op,key,etag,status|PUT,k,t1,200|PUT,k,t2,200|PUT,k,t1,200|GET,k,t1,200"),
    ("refuted", "op,key,etag,status|PUT,k,t1,200|PUT,k,t2,200|GET,k,t1,200"),
    ("upheld", "op,key,version|get,k,|put,k,1|put,k,2|get,k,2"),
    ("refuted", "op,key,version|put,k,1|put,k,2|get,k,2|get,k,"),
    ("refuted", "op,key,content,status|PUT,k,a,200|PUT,k,b,200|GET,k,a,200"),
    ("refuted", "op,key,value,status|PUT,k,a,200|GET,k,,200"),
    ("undecided", "op,key,stuff,status|PUT,k,a,200|PUT,k,b,200|GET,k,a,200"),
    ("refuted", "op,key,stuff,status|PUT,k,a,200|GET,k,,404"),
    ("upheld", HEAD + "HEAD,k,,t2,200|HEAD,j,,,404"),
    ("refuted", HEAD + "HEAD,k,,t1,200"),
    ("refuted", HEAD + "HeadObject,k,,,404"),
    ("upheld", "op,key,value,status|PUT,k,a,200|HEAD,k,,200|GET,k,a,200"),
    # unknown columns
    ("undecided", "op,path,value|put,p,a|put,q,b|get,p,a"),
    ("undecided", "op,key,value,got|put,k,a,|get,k,,a"),
    ("upheld", "op,key,value,colour|put,k,a,red|get,k,a,blue"),
    ("upheld", "op,value,size,region|put,a,1,x|get,a,1,y|get,a,2,y"),
    # row counts
    ("upheld", SQL + "update,k,b,2,1,1|update,k,c,,1,0|select,k,b,2,,-1"),
    ("refuted", SQL + "update,k,b,,1,0|select,k,a,1,,"),
    ("refuted", SQL + "update,k,b,2,1,1|update,k,c,3,1,1"),
    ("upheld", SQL + "delete,k,,,5,0|delete,k,,,1,1|select,k,,,,"),
    ("upheld", SQL + "delete,k,,,5,0|select,k,a,1,,"),
    ("upheld", "op,key,value,rowcount|update,k,a,0|select,k,,0|insert,k,b,1|select,k,b,1"),
    ("refuted", "op,key,value,rowcount|insert,k,a,1|update,k,b,0|select,k,b,1"),
    ("refuted", "op,key,value,rowcount|put,k,a,1|delete,k,,1|delete,k,,1|delete,k,,0"),
    ("upheld", "op,key,value,rowcount,error|put,k,a,0,it broke down|get,k,a,,"),
    ("upheld", "op,key,value,matched_count,modified_count|upsert,k,a,0,0|update,k,a,1,0|find,k,a,,"),
    # scopes
    ("undecided", "op,table,key,value|put,s,k,a|put,t,k,b|get,s,k,a"),
    ("undecided", "op,tenant_id,key,value|put,s,k,a|get,t,k,a"),
    ("refuted", "op,db,key,value|put,0,k,a|put,0,k,b|get,0,k,a"),
    ("upheld", "op,partition,key,value|put,0,k,a|put,1,j,b|get,0,k,a"),
    ("refuted", "op,shard,key,value|put,s,k,a|put,t,k,b|get,s,k,a"),
    # conditional puts
    ("upheld", MEMCACHED + "cas,k,b,7,STORED|cas,k,c,7,EXISTS|add,k,d,,NOT_STORED|cas,j,e,7,NOT_FOUND|gets,k,,8,b"),
    ("refuted", MEMCACHED + "cas,k,b,7,STORED|cas,k,c,7,STORED"),
    ("refuted", MEMCACHED + "cas,k,b,7,EXISTS"),
    ("upheld", "op,key,value,cas,status|set,k,a,7,STORED|cas,k,b,7,STORED|cas,k,c,7,EXISTS|gets,k,b,8,ok"),
    ("upheld", "op,key,value,result|SETNX,k,a,1|SETNX,k,b,0|GET,k,,a"),
    ("refuted", "op,key,value,result|SETNX,k,a,1|SETNX,k,b,1"),
    ("upheld", "op,key,value,result|setIfAbsent,k,a,OK|setIfAbsent,k,b,|get,k,,a"),
    ("upheld", "op,key,value,result|putIfAbsent,k,1,|putIfAbsent,k,2,1|get,k,,1"),
]


@pytest.mark.parametrize(("expected", "table"), TABLES)
@pytest.mark.sampled
def test_verdict_of_a_table(tmp_path: Path, expected: str, table: str) -> None:
    assert verdict_name(check(read(tmp_path, table))) == expected


@pytest.mark.parametrize(("seen", "expected"), [("a", "upheld"), ("b", "refuted")])
def test_the_remedy_for_a_scope_works(tmp_path: Path, seen: str, expected: str) -> None:
    table = f"op,bucket,object,value|put,s,k,a|put,t,k,b|get,s,k,{seen}"
    assert "--columns key=bucket+key" in check(read(tmp_path, table)).coverage.unchecked[0].remedy
    assert verdict_name(check(read(tmp_path, table, columns={"key": "bucket+key"}))) == expected


def test_a_scope_of_events(tmp_path: Path) -> None:
    path, lines = tmp_path / "events.jsonl", []
    for action, table, value in (("put", "s", 1), ("put", "t", 2), ("get", "s", 1)):
        lines.append({"process": 0, "type": "invoke", "f": action, "key": "k", "table": table})
        lines[-1] |= {"value": value} if action == "put" else {}
        lines.append({"process": 0, "type": "ok", "f": action, "value": value})
    path.write_text("".join(f"{json.dumps(line)}\n" for line in lines))
    assert verdict_name(check(read_history(path))) == "undecided"
    assert verdict_name(check(read_history(path, columns={"key": "table+key"}))) == "upheld"


@pytest.mark.parametrize(("status", "expected"), [(200, "upheld"), (404, "refuted")])
def test_event_rows_without_values(status: int, expected: str) -> None:
    events = [("invoke", "put", None), ("return", "put", 200), ("invoke", "get", None), ("return", "get", status)]
    rows = [{"client": 0, "type": kind, "op": action, "key": "k", "status": code} for kind, action, code in events]
    assert verdict_name(check(History.from_table(rows))) == expected


@pytest.mark.parametrize(
    ("expected", "table"),
    [
        ("upheld", "op,key,value,status|probe,k,,404|put,k,a,200|probe,k,a,200"),
        ("refuted", "op,key,value,status|put,k,a,200|probe,k,,404"),
        ("upheld", HEAD + "probe,k,,t2,200"),
        ("refuted", HEAD + "probe,k,,t1,200"),
    ],
)
def test_mapped_actions_are_read_as_their_targets(tmp_path: Path, expected: str, table: str) -> None:
    actions = {"probe": "get"}
    assert verdict_name(check(read(tmp_path, table, actions=actions), actions=actions)) == expected


def test_a_read_fixes_an_unknown_initial_value(tmp_path: Path) -> None:
    history = read(tmp_path, "op,key,value,etag|get,k,a,|get,k,b,|put,k,c,t1")
    assert "contradict" not in str(check(history, outside="start"))


def test_every_column_is_in_the_coverage(tmp_path: Path) -> None:
    history = read(tmp_path, "op,key,value,host,db,note|put,k,a,h,0,x|get,k,a,h,0,y")
    assert {"client", "op", "key", "value", "host", "db", "note"} <= {entry.name for entry in history.coverage}


@pytest.mark.parametrize(("count", "expected"), [(0, "upheld"), (1, "refuted")])
def test_columns_choose_fields_of_porcupine(tmp_path: Path, count: int, expected: str) -> None:
    calls = [("put", "a", "", 0), ("get", "", "a", 0), ("delete", "", "", 1), ("delete", "", "", count)]
    calls.append(("delete", "", "", 0))
    operations = [
        {"Input": {"Op": op, "Path": "k", "Text": sent}, "Output": {"Value": seen, "N": n}}
        | {"ClientId": 0, "Call": 2 * at, "Return": 2 * at + 1}
        for at, (op, sent, seen, n) in enumerate(calls)
    ]
    (path := tmp_path / "go.json").write_text(json.dumps(operations))
    history = read_history(path, columns={"key": "Input.Path", "value": "Text", "result": "N"})
    assert verdict_name(check(history)) == expected
    with pytest.raises(MalformedHistory, match=r"Output has no field 'M' for the result\. Its fields are Value, N$"):
        read_history(path, columns={"result": "M"})


def test_console_spans(tmp_path: Path) -> None:
    spans = [
        {"name": name, "context": {}, "kind": "SpanKind.CLIENT", "status": {"status_code": code}}
        | {"start_time": f"2026-03-01T10:00:0{at}.1Z", "end_time": f"2026-03-01T10:00:0{at}.2Z"}
        | {"attributes": {"thread.id": 1, "app.key": "k", "app.value": 1}}
        for at, (name, code) in enumerate([("SET", "UNSET"), ("GET", "OK"), ("SET", "ERROR")])
    ]
    (path := tmp_path / "spans.json").write_text("\n".join(json.dumps(span, indent=4) for span in spans))
    assert [str(each.outcome) for each in read_history(path).operations] == ["ok", "ok", "info"]


def test_spans_have_their_own_lines(tmp_path: Path) -> None:
    spans = [{"name": "get", "startTimeUnixNano": 2 * at + 1, "endTimeUnixNano": 2 * at + 2} for at in range(3)]
    text = json.dumps({"resourceSpans": [{"scopeSpans": [{"spans": spans[:1]}, {"spans": spans[1:]}]}]}, indent=1)
    (path := tmp_path / "spans.json").write_text(text)
    starts = [number for number, line in enumerate(text.splitlines()) if '"name"' in line]
    assert sorted({*read_history(path).lines}) == starts
