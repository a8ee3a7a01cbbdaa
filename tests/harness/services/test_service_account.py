"""The description of traffic, and the choice of entries for a brief account."""

from base64 import b64encode

import pytest

from upheld import History, Plan
from upheld.histories.trace import FRAMING, Note, Trace
from upheld.histories.values import Map
from upheld.reports.services.account import Entry, build_account
from upheld.reports.services.brief import select_entries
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


def test_heartbeats_do_not_displace_rare_messages():
    texts = ["vote", *(f"heartbeat {number}" for number in range(500))]
    account = [Entry(time_ns=0, kind="data", machine="n1", to="n2", text=text) for text in texts]
    account.append(Entry(time_ns=1, kind="operation", machine="c0", text="calls get()", is_marked=True))
    assert select_entries(account) == [account[0], account[-1]]
