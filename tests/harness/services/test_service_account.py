"""The description of traffic, and the choice of entries for a brief account."""

from base64 import b64encode
from zlib import crc32

import pytest

from upheld import History, Plan
from upheld.harness.services.exchanges.redaction import GRPC_HELLO
from upheld.histories.event import Kind
from upheld.histories.history import HistoryBuilder
from upheld.histories.trace import FRAMING, PROTOBUF, Note, Trace
from upheld.histories.values import Map
from upheld.reports.services.account import build_account
from upheld.reports.services.brief import select_entries
from upheld.reports.services.entry import Entry
from upheld.reports.services.grpc_frames import GrpcFrames
from upheld.reports.services.payloads import describe_stream

PUT = b"PUT /x HTTP/1.1\r\nContent-Length: 2\r\n\r\n"
OK = b"HTTP/1.1 200 OK\r\n"
STREAMS = {
    "pipelined": ([PUT + b"12" + PUT, b"34"], ["PUT /x '12' PUT /x", "body '34'"]),
    "split header": ([PUT[:5], PUT[5:]], ["PUT /x [header bytes 1-5 of 38]", "PUT /x [header bytes 6-38 of 38]"]),
    "chunked": ([OK + b"Transfer-Encoding: chunked\r\n\r\n1\r\na\r\n1\r\nb\r\n0\r\n\r\n"], ["200 OK 'a' 'b'"]),
    "response to HEAD": ([OK + b"Content-Length: 9\r\n\r\n", OK + b"\r\nrest"], ["200 OK", "200 OK 'rest'"]),
    "RESP": ([b"$1\r\n\\\r\n"], [r"'$1\r\n\\\r\n'"]),
    "binary": ([b"\0\1\xffappend"], ["9 bytes: 00 01 ff 61 70 70 65 6e … |append|"]),
}


@pytest.mark.parametrize(("segments", "expected"), STREAMS.values(), ids=STREAMS)
def test_streams_are_readable(segments, expected):
    assert list(describe_stream(segments)) == expected


def test_retransmissions_are_folded():
    def send(second, sender, to, kind, connection=7, data=b""):
        body = Map({"kind": kind, "source": 1, "target": 2, "connection": connection, "data": b64encode(data).decode()})
        return Note(second * 10**9, sender, "send", (second, to, "segment", body))

    notes = [
        send(0, "n1", "n2", "data", data=b"abc"),
        Note(0, "n1", "drop", (0, "n2", "partition")),
        send(1, "n1", "n2", "data", data=b"abc"),
        Note(10**9, "n2", "deliver", (1, "n1", "segment")),
        Note(10**9, "n2", FRAMING, ("split", "n1", 7, 1, 2, "61")),
        send(2, "n2", "n1", "ack"),
        Note(3 * 10**9, "n2", "crash", ("fault",)),
        send(4, "n2", "n1", "rst"),
        send(5, "n1", "n2", "syn", 8),
        send(6, "n2", "n1", "rst", 8),
    ]
    account = build_account(Plan(system="x", settings={"power_loss": True}), History.of_events([]), Trace(notes), ())
    assert account[0].delivery == "lost: partition; resent, arrives 1.000000s"
    assert [f"{each.place} {each.text}" for each in account] == [
        "n1>n2 #1 'abc'",
        "n1>n2 #1 arrives late: 'abc'",
        "n1>n2 #1 split on arrival: 1 + 2 bytes, after 'a'",
        "n2 power loss: unsynced writes may be lost",
        "n2>n1 #1 connection reset",
        "n1>n2 #2 connect to port 2",
        "n2>n1 #2 connection refused",
    ]


def test_a_one_way_partition_is_marked():
    sides = ("n1",), ("n2",)
    history = HistoryBuilder()
    history.add("nemesis", Kind.INFO, "partition", value=sides, time=0, extra=Map({"one_way": True}))
    history.add("nemesis", Kind.INFO, "partition", value=sides, time=1)
    account = build_account(Plan(system="x"), history.build(), Trace([]), ())
    assert [each.text for each in account] == ["fault: partition n1 | n2 (one way)", "fault: partition n1 | n2"]


def test_heartbeats_do_not_displace_rare_messages():
    texts = ["vote", *(f"heartbeat {number}" for number in range(500))]
    account = [Entry(time_ns=0, kind="data", machine="n1", to="n2", text=text) for text in texts]
    account.append(Entry(time_ns=1, kind="operation", machine="c0", text="calls get()", is_marked=True))
    assert select_entries(account) == [account[0], account[-1]]


def test_other_faults_do_not_displace_a_crash():
    trace = Trace([Note(0, "n1", "crash", ("fault",))])
    [crash] = build_account(Plan(system="x"), History.of_events([]), trace, ())
    faults = [Entry(time_ns=1, kind="fault", text="fault: pause")] * 50
    read = Entry(time_ns=2, kind="operation", machine="c0", text="calls get()", is_marked=True)
    assert crash in select_entries([crash, *faults, read])


@pytest.mark.parametrize(
    ("frame", "expected"),
    [
        (b'["call",1,"/S/Get",0.5,[],2]\nab', r'gRPC call 1 /S/Get {key: "\x1b"} timeout 0.5s'),
        (b'["call",1,"/S/Put",null,[["k","v"]],2]\nab', "gRPC call 1 /S/Put 'ab' metadata [['k', 'v']]"),
        (b'["status",1,"UNKNOWN","a\\nb",[],0]\n', r"gRPC reply 1 UNKNOWN a\nb"),
        (b'["cancel",1,0]\n', "gRPC cancel 1"),
        (b'["cut",9]\nab', r"""'["cut",9]\nab'"""),
        (b'["invalid,0]\n', r"""'["invalid,0]\n'"""),
    ],
)
def test_grpc_frames_are_escaped_text(frame, expected):
    trace = Trace([Note(0, "c0", PROTOBUF, ("call", "/S/Get", crc32(b"ab"), 'key: "\x1b"'))])
    frames = list(GrpcFrames(trace).read(GRPC_HELLO + frame, 1))
    assert list(describe_stream([GRPC_HELLO, frame], frames)) == ["gRPC hello", expected]
