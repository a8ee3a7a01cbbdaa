"""The traffic in a trace loses its credentials, however it was split and whatever its protocol."""

import gzip
import re
from base64 import b64decode, b64encode
from types import SimpleNamespace
from unittest.mock import Mock

import pytest

from upheld.harness.campaigns.store import TRACE_FILE, Store
from upheld.harness.plan import Plan
from upheld.harness.services.exchanges.redaction import redact_traffic
from upheld.harness.services.machines.transport import Connection, Transport
from upheld.harness.services.segments import Segment
from upheld.histories.formats import trace as trace_format
from upheld.histories.history import History
from upheld.histories.trace import FRAMING, Note, Trace
from upheld.histories.values import Map
from upheld.reports.services.account import build_account

LOGIN = "\0\0\0\x09\0\x03\0\0\0"
FORM = "POST / HTTP/1.1\r\nContent-Length: 13\r\n\r\npassword=«word»"
GZIP = gzip.compress(b"app:word", mtime=0).decode("latin-1")  # it must not contain the bytes of « and »
CHUNKED_GZIP = f"9\r\n«{GZIP[:9]}»\r\n{len(GZIP) - 9:x}\r\n«{GZIP[9:]}»\r\n0\r\n\r\n"

# What the client sends, and what the server does. What stands between « and » is masked, and all else must stay.
CONNECTIONS = {
    "header": ("GET / HTTP/1.1\r\nAuthorization: Bearer «word»\r\n\r\n", "HTTP/1.1 204\r\nSet-Cookie: a=«b»\r\n\r\n"),
    "value at the end of a body": (FORM + FORM, ""),
    "binary body": ("PUT / HTTP/1.1\r\nContent-Length: 3\r\n\r\n\0a\xff", ""),
    "Redis": ("*2\r\n$4\r\nAUTH\r\n$4\r\n«word»\r\n*1\r\n$1\r\n\0\r\n", "+OK\r\n$1\r\n\xff\r\n"),
    "SMTP": ("EHLO n1\r\nAUTH PLAIN «AGEAd29yZA==»\r\n", "220 mail\r\n"),
    "PostgreSQL": (LOGIN + "p\0\0\0\x07«r=a»p\0\0\0\x07«p=b»Q\0\0\0\x08END\0", "Z\0\0\0\x05I"),
    "unfinished password": (LOGIN + "«p\0\0\0\x09wo»", ""),
    "grpcio": ('["hello",0]\n["call",1,"/S/Get",null,[["x-api-key","«word»"],["k","v"]],2]\n\x08\x01', ""),
    "HTTP/2": ("«PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n\0\0\x07\x01\x04\0\0\0\x01\x1f\x08\x04word»", "«\0\0\0\x04\0»"),
    "MySQL": ("«\x05\0\0\x03word\0\x40\0\0\0\x03SELECT " + "a, " * 100 + "b»", "«J\0\0\0\n8.4.0\0salt»"),
    "AMQP": ("«AMQP\0\0\x09\x01\x05PLAIN\0\0\0\x09\0app\0word\xce»", ""),
    "MongoDB": ("«\0\x01\0\0\x01\0\0\0\x05payload\0\0app\0word»", "«Z\0\0\0\x08salt»"),
    "upgrade": ("GET / HTTP/1.1\r\n\r\n«\x82\x04word»", "HTTP/1.1 101 Switching\r\n\r\n«\x82\x04word»"),
    "JSON after its length": ('«\0\0\0\x07»{"a":1}«\0\0\0\x0d»{"b":{"c":2}}«\0word»', ""),
    "text": ("put x 1\nget x\n", "ok\n1\n"),
    "text with similar words": ("PUT last_login 7\nPUT bypass 7\nPUT author me\nLOCK token 7\nGET auth\nGET x\n", ""),
    "JSON lines": ('{"op":"put","key":"auth","value":"pass it on","token":"a7731"}\n', '{"error":"login failed"}\n'),
    "inline Redis": ("AUTH «word»\r\nPING\r\nHELLO 3 AUTH «app word»\r\n", "-ERR auth failed\r\n"),
    "IMAP": ('a1 LOGIN «app "a word"»\r\na2 SELECT INBOX\r\n', "* OK ready\r\na1 OK LOGIN completed\r\n"),
    "IMAP with literals": ("a1 login «{3}»\r\n«app {6+}»\r\n«a word»\r\na2 NOOP\r\n", ""),
    "IMAP with SASL": ("a1 AUTHENTICATE PLAIN\r\n«AGEAd29yZA==»\r\na2 NOOP\r\n", "+ \r\n"),
    "POP3": ("USER app\r\nPASS «a word»\r\nSTAT\r\nRETR 1\r\n", "+OK send PASS now\r\n"),
    "FTP": ("USER app\r\nPASS «word»\r\nPASV\r\nRETR a\r\n", "331 Password required for app\r\n"),
    "SMTP in steps": ("AUTH LOGIN\r\n«YXBw»\r\n«d29yZA==»\r\nMAIL FROM:<a@b>\r\n", "334 VXNlcm5hbWU6\r\n"),
    "SMTP with a user": ("AUTH LOGIN «YXBw»\r\n«d29yZA==»\r\nQUIT\r\n", ""),
    "NATS": ('CONNECT {"user":"app","pass":"«word»","auth_token":"«word»"}\r\nPUB a 2\r\nhi\r\n', "PONG\r\n"),
    "STOMP": ("«CONNECT\nlogin:app\npasscode:word\n\n\0»", ""),
    "unfinished STOMP": ("CONNECT\nlogin:«app»\npasscode:«word»\nhost:mq\n", ""),
    "XMPP": ("<stream to='a'><auth «mechanism='PLAIN'>AGEAd29yZA==</auth>»", ""),
    "protocol of the user": ("HELLO user=app db_password=«word»\nPUT x 1\n", ""),
    "gzip": (
        f"POST / HTTP/1.1\r\nContent-Encoding: gzip\r\nContent-Length: {len(GZIP)}\r\n\r\n«{GZIP}»" + FORM,
        f"HTTP/1.1 200 OK\r\nTransfer-Encoding: chunked\r\n\r\n{CHUNKED_GZIP}HTTP/1.1 204\r\n\r\n",
    ),
    "encoding without a signature": (
        "PUT / HTTP/1.1\r\nContent-Encoding: br\r\nContent-Length: 9\r\n\r\n«\x8b\x01\x80word»",
        "HTTP/1.1 200 OK\r\nContent-Encoding: identity\r\nTransfer-Encoding: chunked\r\n\r\n2\r\nok\r\n0\r\n\r\n",
    ),
    "gzip in Redis": (f"*3\r\n$3\r\nSET\r\n${len(GZIP)}\r\n«{GZIP}»\r\n$1\r\nx\r\n", f"${len(GZIP)}\r\n«{GZIP}»\r\n"),
}


def send(sender, data, sequence=0, *, kind="data", connection=7):
    body = {"kind": kind, "source": 1, "target": 2, "connection": connection, "sequence": sequence}
    body["data"] = b64encode(data).decode()
    return Note(0, sender, "send", (f"{sender}{sequence}", "n1", "segment", Map(body)))


def trace_of(requests, replies=b"", *, size):
    notes = [send("c0", b"", kind="syn")]
    for sender, data in (("n1", replies), ("c0", requests)):
        notes += [send(sender, data[at : at + size], at + 1) for at in range(0, len(data), size)]
    return Trace(notes)


def spell_out(marked):
    masked = re.sub("«([^»]*)»", lambda match: "*" * len(match[1]), marked)
    return re.sub("[«»]", "", marked).encode("latin-1"), masked.encode("latin-1")


@pytest.mark.parametrize("size", [1, 5, 1000])
@pytest.mark.parametrize("directions", CONNECTIONS.values(), ids=CONNECTIONS)
def test_a_connection_loses_only_what_may_be_a_credential(directions, size):
    real, masked = (trace_of(*each, size=size) for each in zip(*map(spell_out, directions), strict=True))
    assert redact_traffic(real) == masked
    assert redact_traffic(masked) == masked


@pytest.mark.parametrize("name", ["IMAP", "POP3", "FTP", "SMTP", "SMTP in steps", "NATS", "STOMP", "gzip"])
def test_a_saved_trace_has_no_password_in_any_encoding(name, tmp_path):
    requests, replies = (spell_out(each)[0] for each in CONNECTIONS[name])
    trace = redact_traffic(trace_of(requests, replies, size=1000))
    folder = Store(tmp_path).write("x", "run", {TRACE_FILE: b"".join(trace_format.write(trace))}, world="services")
    saved = (folder / TRACE_FILE).read_bytes()
    traffic = b"".join(map(b64decode, re.findall(rb'"data":"([^"]*)"', saved)))
    assert len(traffic) == len(requests + replies)
    for encoded in (b"word", b"d29yZA", GZIP[10:-8].encode("latin-1")):
        assert encoded not in re.sub(rb"(?i)password", b"", saved + traffic)


def test_a_known_secret_is_masked_across_segments(monkeypatch):
    monkeypatch.setenv("A_TOKEN", "made-up-7731-7731")
    assert redact_traffic(trace_of(b"<made-up-7731-7731>", size=3)) == trace_of(b"<***$A_TOKEN******>", size=3)


def test_retransmissions_and_datagrams_are_masked():
    datagrams = [send("c0", data, at, kind="udp", connection=0) for at, data in enumerate((b"\0word", b"ping"), 2)]
    trace = redact_traffic(Trace([send("c0", b"\0word"), send("c0", b"\0word"), *datagrams]))
    assert [b64decode(note.facts[-1]["data"]) for note in trace] == [b"*****", b"*****", b"*****", b"ping"]


def test_the_excerpt_of_a_split_is_masked(monkeypatch):
    monkeypatch.setattr("upheld.harness.services.machines.transport._draw_framing", lambda _: (1.0, 0))
    monkeypatch.setattr("upheld.harness.services.machines.transport._draw_cut", lambda _, size: 3 * (size == 6))
    notes = list(trace_of(b"AUTH word\r\nPING\r\n", size=100))
    kernel = SimpleNamespace(plan=Plan(system="x"), full=True)
    kernel.transport = lambda _, kind, *facts: notes.append(Note(0, "n1", kind, facts))
    connection = Connection(Transport(Mock(out=Mock(kernel=kernel))), "c0", Segment("synack", 2, 1, 7))
    connection.state = "open"
    for sequence, data in reversed(list(enumerate([b"AUT", b"H word", b"\r\nPING\r\n"], 1))):
        connection.on_segment(Segment("data", 1, 2, 7, sequence, data))
    [note] = redact_traffic(Trace(notes)).of_kind(FRAMING)
    assert bytes.fromhex(note.fact("first_end_hex")) == b"H *"


def test_the_account_of_an_unsaved_run_has_only_the_size_of_binary_data():
    account = build_account(Plan(system="x"), History.of_events([]), trace_of(b"\0app\0word", size=100), ())
    assert (account[-1].text, account[-1].binary_size) == ("9 bytes, masked", 9)
