"""The exchanges, lines and episodes of an application's account, from traces that are written by hand."""

import io
from base64 import b64encode

import pytest
from rich.console import Console, Group

from upheld import History, Plan
from upheld.harness.services.exchanges.pairing import read_exchanges
from upheld.harness.services.exchanges.transfers import find_transfers
from upheld.histories.trace import COMMAND, OUTPUT, PROPERTY, RESET, SITE, SOURCE, Note, Trace
from upheld.histories.values import Map
from upheld.reports.services.account import build_account
from upheld.reports.services.terminal import render_brief, render_whole

MS = 10**6


class Run:
    """Writes the trace of a worker on n2 that talks to Redis on n1. Each note takes a millisecond."""

    def __init__(self):
        self.notes, self.now, self.lines = [], 0, {}
        self.note("n1", COMMAND, "redis-server --port {port}")
        self.connection = 0
        self.connect()

    def note(self, node, kind, *facts):
        self.now += MS
        self.notes.append(Note(self.now, node, kind, facts))

    def site(self, kind, *places):
        for place in places:
            if place not in self.lines:
                self.lines[place] = len(self.lines)
                file, number = place.split(":")
                self.note("n2", SOURCE, file, int(number), "work", "/" in file, f"code of {number}")
        self.note("n2", SITE, kind, "thread 1", self.connection, 0, "", tuple(self.lines[each] for each in places))

    def send(self, sender, kind, data=b"", delay=0):
        number, to = len(self.notes), "n1" if sender == "n2" else "n2"
        fields = {"kind": kind, "source": 1, "target": 2, "connection": self.connection, "sequence": number}
        self.note(sender, "send", number, to, "segment", Map({**fields, "data": b64encode(data).decode()}))
        self.now += delay
        self.note(to, "deliver", number, sender, "segment")

    def connect(self, answer="synack"):
        self.connection += 1
        self.site("connect", "app.py:1")
        self.send("n2", "syn")
        self.send("n1", answer)

    def request(self, command, *places, delay=0):
        words = command.split()
        text = f"*{len(words)}\r\n" + "".join(f"${len(word)}\r\n{word}\r\n" for word in words)
        self.site("write", *(places or ["app.py:1"]))
        self.send("n2", "data", text.encode(), delay)

    def ask(self, command, reply, *places, delay=0):
        self.request(command, *places, delay=delay)
        self.send("n1", "data", f"+{reply}\r\n".encode())
        self.site("read")

    def account(self, message="failed"):
        self.now += 10_000 * MS
        self.note("observer", PROPERTY, "test.py:9", "always", "holds", "fails", message, None)
        return build_account(Plan(system="x"), History.of_events([]), Trace(self.notes), ())

    def exchanges(self):
        return [each for each in self.account() if each.kind == "exchange"]


def render(parts):
    Console(file=(file := io.StringIO()), width=100).print(Group(*parts))
    return file.getvalue()


@pytest.mark.parametrize(
    ("ending", "fate"),
    [
        pytest.param(lambda run: run.site("read"), "answered", id="read"),
        pytest.param(lambda run: run.send("n2", "rst"), "given-up", id="closed"),
        pytest.param(lambda run: run.note("n2", "crash", "fault"), "never-read", id="crashed"),
        pytest.param(lambda run: run.note("n2", RESET, "n1", 1), "reset", id="reset by the network"),
    ],
)
def test_the_fate_of_a_reply(ending, fate):
    run = Run()
    run.request("INCR x")
    run.send("n1", "data", b":1\r\n")
    ending(run)
    [exchange] = run.exchanges()
    assert (exchange.text, exchange.fate) == ("INCR x -> 1", fate)
    assert exchange.to_json()["lines"][0]["text"] == "code of 1"


def test_a_reply_whose_end_comes_too_late_was_not_answered():
    run = Run()
    run.request("GET x")
    run.send("n1", "data", b"$5\r\njob")
    run.site("read")
    run.send("n2", "rst")
    run.send("n1", "data", b"-7\r\n", delay=900 * MS)
    assert [(each.reply, each.fate) for each in run.exchanges()] == [("job-7", "given-up")]


def test_a_late_request_and_a_refused_connection():
    run = Run()
    run.ask("GET x", "1", delay=900 * MS)
    run.connect("rst")
    assert [(each.request, each.fate) for each in run.exchanges()] == [("GET x", "late"), ("connect", "refused")]


def test_the_cited_line_is_outside_the_helper_that_sends_everything():
    run = Run()
    run.ask("GET x", "1", "db.py:3", "app.py:5", "app.py:20")
    run.ask("SET x 2", "OK", "db.py:3", "db.py:9", "app.py:7", "app.py:20")
    run.ask("PING", "PONG", "queue/beat.py:4", "queue/main.py:8")
    assert [each.location for each in run.exchanges()] == ["app.py:5", "app.py:7", "queue/beat.py:4"]


def test_the_turn_with_the_cited_value_is_found_among_many():
    run = Run()
    run.ask("HELLO 3", "OK")
    for job in range(100, 300):
        run.ask("LPOP jobs", job, "app.py:5")
        run.ask("INCR taken", "OK", "app.py:6")
        run.note("n2", OUTPUT, f"sent {job}")
    account = run.account("job 177 was sent twice")
    text = render(render_brief(account))
    for expected in ("n1  redis-server --port {port}", "app.py:5  LPOP jobs -> 177", "sent 177", "code of 6"):
        assert expected in text
    assert "HELLO" not in text
    assert "178" not in text.replace("0.178", "")
    assert render(render_whole(account)).count("LPOP jobs") == 200


def print_traceback(run, function):
    for line in ("Traceback (most recent call last):", f'  File "/a/app.py", line 8, in {function}', "    1 / 0"):
        run.note("n2", OUTPUT, line)
    run.note("n2", OUTPUT, f"ZeroDivisionError: in {function}")


def test_an_exception_gets_room_unless_a_start_came_before_the_database():
    run = Run()
    run.connect("rst")
    print_traceback(run, "migrate")
    run.note("n2", "crash", "ZeroDivisionError at app.py:8")
    run.note("n2", "restart")
    run.connect()
    for number in range(60):
        run.ask(f"SET {'k' * number} 1", "OK", f"app.py:{100 + number}", delay=100 * MS)
    run.note("n2", OUTPUT, "Exception in thread Thread-1:")
    print_traceback(run, "consume")
    text = render(render_brief(run.account()))
    assert "Exception in thread" in text
    assert "app.py:8  ZeroDivisionError: in consume" in text
    assert "migrate" not in text
    assert len(text.splitlines()) <= 36


def test_a_close_that_overtakes_the_reply_does_not_lose_it():
    run = Run()
    run.request("GET x")
    run.send("n1", "data", b"+1\r\n")
    late = run.notes.pop()
    run.send("n1", "fin")
    run.note(late.node, late.kind, *late.facts)
    trace = Trace([note for note in run.notes if note.kind != SITE], nodes=("n1", "n2"))
    assert [each.fate for each in read_exchanges(trace, find_transfers(trace), [])] == ["answered"]


GET = b"GET /orders HTTP/1.1\r\n\r\n"
EMPTY = b"HTTP/1.1 204 No Content\r\n\r\n"


@pytest.mark.parametrize(
    ("turns", "protocols"),
    [
        pytest.param([(GET, b"HTTP/1.1 101 Go\r\n\r\n"), (b"5", b"ok"), (GET, EMPTY)], ["http", "", ""], id="upgrade"),
        pytest.param(
            [(b"CONNECT a:1 HTTP/1.1\r\n\r\n", b"HTTP/1.1 200 OK\r\n\r\n"), (b"\x16", b"\x16")],
            ["http", ""],
            id="tunnel",
        ),
        pytest.param([(GET, EMPTY), (GET, b"what?\n")], ["http", ""], id="unknown reply"),
        pytest.param(
            [(b"*1\r\n$4\r\nPING\r\n", b"+PONG\r\n"), (b"DEL a\r\n", b":1\r\n")], ["resp", ""], id="inline command"
        ),
        pytest.param(
            [(b"\0\0\0\x08\x04\xd2\x16/", b"S"), (b"\x16\3\1" * 9, b"\x16")], ["", ""], id="encrypted PostgreSQL"
        ),
        pytest.param([(b"hello", b"hello")], [""], id="no line"),
    ],
)
def test_traffic_that_cannot_be_decoded_is_kept_without_a_protocol(turns, protocols):
    run = Run()
    for request, reply in turns:
        run.send("n2", "data", request)
        run.send("n1", "data", reply)
    trace = Trace(run.notes, nodes=("n1", "n2"))
    assert [each.protocol for each in read_exchanges(trace, find_transfers(trace), [])] == protocols
