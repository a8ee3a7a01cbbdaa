"""A damaged event in a log or table is refused. If it were skipped as noise, a violation could be lost with it."""

import pytest

from upheld import Undecided, Upheld, check_linearizability, read_history
from upheld.checkers.following.follower import Follower
from upheld.histories.errors import MalformedHistory

ROW = '10:00:00 INFO done {"client": "A", "op": "put", "key": "é", "value": 1, "start": 100, "end": 200}'
EVENT = '10:00:00 INFO {"process": 0, "type": "invoke", "f": "write", "value": 1}'
LOGFMT = "level=INFO msg=done client=A op=put key=x value=1 start=100 end=200"
JEPSEN = "INFO  jepsen.util - 0\t:invoke\t:write\t1"
CSV = "client,op,key,value,result,start,end\nA,put,x,1,,100,200"


def write(tmp_path, intact, line):
    path = tmp_path / "history.log"
    later = intact.splitlines()[-1].replace("invoke", "ok").replace("100", "500").replace("200", "600")
    middle = line if isinstance(line, bytes) else line.encode()
    path.write_bytes(f"10:00:00 INFO connected\n{intact}\n".encode() + middle + f"\n{later}\n".encode())
    return path


@pytest.mark.parametrize(
    ("intact", "line"),
    [
        pytest.param(ROW, ROW + ROW, id="joined without a newline"),
        pytest.param(ROW, ROW.partition(', "value"')[0], id="wrapped"),
        pytest.param(ROW, ROW.replace('"', ""), id="row without quotes"),
        pytest.param(ROW, ROW.replace('"', "”"), id="typographic quotes"),
        pytest.param(ROW, ROW.encode("cp1252"), id="another encoding"),
        pytest.param(EVENT, EVENT.replace('"', ""), id="event without quotes"),
        pytest.param(LOGFMT, LOGFMT.partition("lue=")[0] + "...", id="logfmt with an ellipsis"),
        pytest.param(LOGFMT, "level=INFO msg=done client=B op=get key=x result=2 st", id="logfmt cut in a name"),
        pytest.param(LOGFMT, "level=INFO msg=done client=B op=g", id="logfmt cut in a value"),
        pytest.param(LOGFMT, LOGFMT.removesuffix("d=200"), id="logfmt cut in its last name"),
        pytest.param(LOGFMT, "et key=x result=2 start=300 end=400", id="logfmt without its beginning"),
        pytest.param(LOGFMT, "level=INFO msg=done client=B op=get key=x result=2" + LOGFMT, id="logfmt joined"),
        pytest.param(ROW, '"op": "get", "result": 2, "start": 300, "end": 400}', id="row without its beginning"),
        pytest.param(EVENT, '10:00:00 INFO {"type": "ok", "f": "re', id="event cut before its process"),
        pytest.param(EVENT, '10:00:00 INFO {"type": "ok", "f": "re' + EVENT, id="event joined"),
        pytest.param(JEPSEN, "1\t:ok\t:", id="Jepsen without a logger"),
        pytest.param(JEPSEN, "INFO  jepsen.util - 1\t", id="Jepsen cut after the process"),
        pytest.param(JEPSEN, "INFO  jepsen.util - 0\t:o...", id="Jepsen with an ellipsis"),
        pytest.param(CSV, "B;get;x;;2;300;400", id="another delimiter"),
        pytest.param(CSV, '"B,get,x,,2,300,400"', id="quoted row"),
    ],
)
def test_a_damaged_line_is_refused_unless_reading_is_lenient(tmp_path, intact, line):
    path = write(tmp_path, intact, line)
    with pytest.raises(MalformedHistory, match=f"line {len(intact.splitlines()) + 2}"):
        read_history(path)
    assert len(read_history(path, lenient=True)) == len(read_history(write(tmp_path, intact, "")))


@pytest.mark.parametrize(
    ("intact", "line"),
    [
        (ROW, "10:00:01 DEBUG sending {client: B, op: get, key: x}"),
        (ROW, '10:00:01 DEBUG sending {"client": "B", "op": "get"}'),
        (ROW, "10:00:01 DEBUG http {'method': 'GET', 'path': '/health', 'duration': 3}"),
        (EVENT, "10:00:01 DEBUG login {'user': 'bob', 'type': 'admin', 'name': 'Bob'}"),
        (LOGFMT, "level=INFO msg=retry client=A op=put key=x retrying..."),
        (CSV, "# client;op;key;value;result;start;end"),
        (ROW, "10:00:01 INFO configuration: {"),
        (LOGFMT, "level=INFO msg=begin client=B op=get key=x"),
        (LOGFMT, "level=INFO msg=connecting..."),
        (LOGFMT, "level=INFO msg=done"),
        (LOGFMT, "key=timeout value=30"),
        (LOGFMT, "level=INFO key=x"),
        (LOGFMT, 'level=INFO msg=done client=B error="connection reset"'),
        (EVENT, '10:00:01 DEBUG metric {"type": "gauge", "value": 3, "tags": {...'),
        (LOGFMT, "level=INFO msg=done client=B requests=12"),
        (LOGFMT, "level=DEBUG msg=cached key=x value=1"),
        (LOGFMT, "level=INFO msg=compacted start=100 end=200"),
        (EVENT, '10:00:01 DEBUG settings {"type": "client",'),
        (JEPSEN, "INFO  jepsen.util - 3 retries left"),
        (CSV, "Exported on Monday; 1 row"),
    ],
)
def test_other_lines_are_still_ignored(tmp_path, intact, line):
    assert len(read_history(write(tmp_path, intact, line))) == len(read_history(write(tmp_path, intact, "")))


@pytest.mark.parametrize(
    ("intact", "line"),
    [(CSV, "B,get,x,,2,300"), (LOGFMT, "level=INFO msg=done client=B op=get key=x result=2 start=300")],
)
def test_a_read_with_a_result_and_no_end_gives_no_pass(tmp_path, intact, line):
    read = "C,get,x,,1,210,220" if intact == CSV else "client=C op=get key=x result=1 start=210 end=220"
    history = read_history(write(tmp_path, intact, f"{read}\n{line}"))
    assert isinstance(check_linearizability(history), Undecided)
    assert isinstance(check_linearizability(history, accept=["cut-reads"]), Upheld)


@pytest.mark.parametrize(
    ("template", "damaged"),
    [
        ("0\t:%s\t:%s\t1", "1\t:ok"),
        ("10:00:00 INFO {:type :%s, :f :%s, :value 1, :process 0}", "10:00:00 INFO {:type :ok, :f :read, :value 2, :p"),
        ("msg=op process=0 type=%s f=%s value=1", "msg=op process=1 type=o"),
    ],
)
def test_a_damaged_line_is_refused_in_a_growing_file(template, damaged):
    lines = "".join(template % (kind, action) + "\n" for action in ("write", "read") for kind in ("invoke", "ok"))
    with Follower(window=8) as follower:
        follower.add_lines(lines.encode() * 10)
        assert isinstance(follower.verdict(), Upheld)
        with pytest.raises(MalformedHistory, match=r"line 4[56]"):
            follower.add_lines(f"{lines}{damaged}\n{lines * 10}".encode())
