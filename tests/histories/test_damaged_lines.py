"""A damaged event in a log or table gives no pass. If it were skipped as noise, a violation could be lost with it."""

from contextlib import suppress
from random import Random
from string import Template
from uuid import UUID

import pytest

from upheld import Undecided, Upheld, check_linearizability, read_history
from upheld.checkers.following.follower import Follower
from upheld.histories.errors import MalformedHistory
from upheld.histories.formats.log_lines import LogLines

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
        pytest.param(LOGFMT, "level=INFO msg=done client=B op=get key=x result=2" + LOGFMT, id="logfmt joined"),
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


@pytest.mark.sampled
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
        (LOGFMT, "level=INFO msg=done client=B op=connect"),
        (LOGFMT, "level=INFO msg=start client=B op=put key=x value=1"),
        (LOGFMT, 'level=INFO msg="request started" client=B op=put key=x value=1'),
        (JEPSEN, " :op {:process 0, :type :ok, :f :write, :value 1},"),
        (JEPSEN, "  :write {:valid? true, :ok-count 3, :fail-count 0}"),
        (JEPSEN, "\tat jepsen.util$write.invoke(util.clj:12)"),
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
    assert not damaged_lines(write(tmp_path, intact, line))
    assert len(read_history(write(tmp_path, intact, line))) == len(read_history(write(tmp_path, intact, "")))


@pytest.mark.parametrize(
    ("intact", "line"),
    [(CSV, "B,get,x,,2,300"), (LOGFMT, "level=INFO msg=done client=B op=get key=x result=2 start=300")],
)
def test_a_read_with_a_result_and_no_end_gives_no_pass(tmp_path, intact, line):
    read = "C,get,x,,1,210,220" if intact == CSV else "client=C op=get key=x result=1 start=210 end=220"
    history = read_history(write(tmp_path, intact, f"{read}\n{line}"))
    assert isinstance(check_linearizability(history), Undecided)
    assert isinstance(check_linearizability(history, accept=["damaged-lines"]), Upheld)


@pytest.mark.parametrize(
    ("template", "damaged"),
    [
        ("INFO  jepsen.util - 0\t:%s\t:%s\t1", "INFO  jepsen.utl - 1\t:ok\t:read\t2"),
        ("10:00:00 INFO {:type :%s, :f :%s, :value 1, :process 0}", "10:00:00 INFO {:type :ok, :f :read, :value 2, :p"),
        ("msg=op process=0 type=%s f=%s value=1", "msg=op process=1 type=o"),
    ],
)
def test_a_damaged_line_gives_no_pass_in_a_growing_file(template, damaged):
    lines = "".join(template % (kind, action) + "\n" for action in ("write", "read") for kind in ("invoke", "ok"))
    with Follower(window=8) as follower:
        follower.add_lines(lines.encode() * 10)
        follower.add_lines(f"starting\n{lines * 2}".encode())
        assert isinstance(follower.verdict(), Upheld)
        follower.add_lines(f"{damaged}\n{lines.splitlines()[0]}\n".encode())
        assert [entry.line for entry in follower.verdict().coverage.unchecked] == [50]
        assert isinstance(follower.verdict(), Undecided)


def damaged_lines(path):
    return [
        entry.line
        for entry in read_history(path).coverage
        if entry.name == "damaged-lines" and entry.treatment != "ignored"
    ]


@pytest.mark.parametrize(
    ("intact", "line"),
    [
        (LOGFMT, "level=INFO msg=done client=B op=put key=y value=2 st"),
        (LOGFMT, "level=INFO msg=done client=B op=p"),
        (LOGFMT, LOGFMT.removesuffix("d=200").replace("=A", "=B")),
        (LOGFMT, "alue=2 start=300 end=400"),
        (ROW, '10:00:00 INFO done {"client": "B", "op"'),
        (ROW, 'B", "op": "put", "key": "y", "value": 2, "start": 300, "end": 400}'),
        (CSV, "B,put,x,2,300,400"),
    ],
)
def test_a_remnant_is_reported_with_its_line(tmp_path, intact, line):
    assert damaged_lines(write(tmp_path, intact, line)) == [len(intact.splitlines()) + 2]


@pytest.mark.parametrize(
    "template",
    [
        "level=INFO msg=done client=c$n op=$f key=x value=$n start=${n}0 end=${n}5",
        '10:00:00 INFO {"client": "c$n", "op": "$f", "value": $n, "start": ${n}0, "end": ${n}5}',
        "c$n,$f,$n,${n}0,${n}5",
        "msg=op process=$n type=$kind f=$f value=$n",
        '10:00:00 INFO {"process": $n, "type": "$kind", "f": "$f", "value": $n}',
        "10:00:00 INFO {:process $n, :type :$kind, :f :$f, :value $n}",
        '{"level": "info", "msg": "$n $kind $f x: $n"}',
        "10:00:00 INFO $n $kind $f $n",
        "INFO  jepsen.util - $n\t:$kind\t:$f\t$n",
        "$n\t:$kind\t:$f\t$n",
    ],
)
def test_a_line_that_lacks_one_character_is_never_skipped_in_silence(tmp_path, template):
    kinds = ("invoke", "ok") if "$kind" in template else ("ok",)
    lines = ["client,op,value,start,end"] if template.startswith("c$n") else []
    for n, action in enumerate(["write", "read"] * 4, 1):
        lines += [Template(template).substitute(n=n, f=action, kind=kind) for kind in kinds]
    path, random = tmp_path / "history.log", Random(0)
    for place in range(len(lines[-1])):
        at = random.randrange(4, len(lines) - 1)
        line = lines[at][:place] + lines[at][place + 1 :]
        path.write_text("\n".join([*lines[:at], line, *lines[at + 1 :], ""]))
        with suppress(MalformedHistory):
            assert at + 1 in read_history(path).lines or damaged_lines(path) == [at + 1], line


def test_a_quoted_message_may_end_in_the_name_of_a_field(tmp_path):
    line = 'client=B op=get key=x result=1 start=300 end=400 msg="read the value"'
    assert not damaged_lines(write(tmp_path, LOGFMT, line))


def test_a_remnant_is_found_after_a_long_phase_with_other_actions(tmp_path):
    path, random = tmp_path / "history.log", Random(0)
    lines = [
        f"msg=done client=A op={action} key=k{random.getrandbits(64):x} value=1 start={n}0 end={n}5"
        for n, action in enumerate(["put"] * 1100 + ["get"] * 50, 1)
    ]
    lines[1120] = lines[1120].partition("art=")[0]
    path.write_text("\n".join([*lines, ""]))
    assert damaged_lines(path) == [1121]


def test_skipped_lines_that_differ_in_ids_are_kept_once():
    lines, random = LogLines(), Random(0)
    for number in range(1, 101):
        request = UUID(int=random.getrandbits(128))
        lines.add(number, f"served request={request} trace={request.hex}", is_read=False)
    assert [*lines.skipped.values()] == [(1, 100)]


def test_lenient_reading_accepts_a_row_that_ends_within_a_name(tmp_path):
    path = write(tmp_path, LOGFMT, LOGFMT.removesuffix("d=200").replace("=A", "=B"))
    assert not read_history(path, lenient=True).coverage.unchecked


@pytest.mark.parametrize(("status", "is_damaged"), [("timeout", False), ("", True)])
def test_a_status_explains_a_row_without_an_end(status, is_damaged, tmp_path):
    path = tmp_path / "history.csv"
    path.write_text(f"client,op,value,status,start,end\nA,write,1,ok,1,2\nB,write,2,{status},3\nA,read,1,ok,4,5\n")
    assert bool(read_history(path).coverage.unchecked) == is_damaged


@pytest.mark.parametrize(
    "line",
    ["client=B op=gclient=A op=put key=x value=2 start=3 end=4", "client=B o\0\0\0t key=x result=2 start=3 end=4"],
)
def test_a_torn_write_is_damage(line, tmp_path):
    path = tmp_path / "client.log"
    rows = [f"client=A op=put key=x value=1 start={at} end={at + 1}" for at in (1, 5, 7)]
    path.write_text("\n".join([rows[0], line, *rows[1:], ""]))
    assert [entry.name for entry in read_history(path).coverage.unchecked] == ["damaged-lines"]
