"""A register behind just enough of PostgreSQL's protocol, and clients of it. The variable DRIVER chooses one."""

import asyncio
import hashlib
import hmac
import os
import signal
import socketserver
import struct
import sys
import threading
import time
from base64 import b64encode
from pathlib import Path

from upheld import Service

DRIVER = os.environ.get("DRIVER", "psycopg")
if DRIVER == "psycopg2":
    import psycopg2 as driver
else:
    import psycopg as driver

PORT, TLS_PORT = 5432, 5433
SSL_REQUEST, CANCEL_REQUEST = 80877103, 80877102
VALUE = Path("value")


class Session(socketserver.StreamRequestHandler):
    """The database's name chooses the authentication."""

    cancelled = threading.Event()

    def send(self, kind, body=b""):
        self.wfile.write(kind + struct.pack("!i", len(body) + 4) + body)

    def receive(self, *, has_kind=True):
        kind = self.rfile.read(has_kind)
        size = self.rfile.read(4)
        if len(size) < 4:
            raise ConnectionError
        return kind, self.rfile.read(int.from_bytes(size) - 4)

    def handle(self):
        try:
            self.start_session()
            while (message := self.receive())[0] == b"Q":
                self.answer(*message[1][:-1].decode().split())
        except ConnectionError:
            pass

    def start_session(self):
        _, startup = self.receive(has_kind=False)
        if int.from_bytes(startup[:4]) == SSL_REQUEST:
            self.wfile.write(b"S" if self.server.server_address[1] == TLS_PORT else b"N")
            _, startup = self.receive(has_kind=False)
        if int.from_bytes(startup[:4]) == CANCEL_REQUEST:
            self.cancelled.set()
            raise ConnectionError
        words = startup[4:].decode().split("\0")
        options = dict(zip(words[::2], words[1::2], strict=False))
        self.user = options["user"]
        if options["database"] == "silent":
            self.receive()
        if options["database"] == "scram":
            self.user = self.exchange_scram()
        if options["database"] == "md5":
            self.send(b"R", struct.pack("!i", 5) + b"salt")
            self.receive()
        self.send(b"R", bytes(4))
        for setting in (b"client_encoding\0UTF8", b"server_version\x0015.0", b"DateStyle\0ISO", b"TimeZone\0UTC"):
            self.send(b"S", setting + b"\0")
        self.send(b"K", struct.pack("!ii", 1, 2))
        self.send(b"Z", b"I")

    def exchange_scram(self):
        """Prove to the client that the server knows the password "secret", and return the client's nonce."""
        self.send(b"R", struct.pack("!i", 10) + b"SCRAM-SHA-256\0\0")
        first = self.receive()[1].partition(b",,")[2]
        nonce = first.partition(b"r=")[2]
        challenge = b"r=%sserver,s=%s,i=1" % (nonce, b64encode(b"salt"))
        self.send(b"R", struct.pack("!i", 11) + challenge)
        final = self.receive()[1].partition(b",p=")[0]
        key = hmac.digest(hashlib.pbkdf2_hmac("sha256", b"secret", b"salt", 1), b"Server Key", "sha256")
        signature = hmac.digest(key, b",".join([first, challenge, final]), "sha256")
        self.send(b"R", struct.pack("!i", 12) + b"v=" + b64encode(signature))
        return nonce.decode()

    def answer(self, command, argument=""):
        if command == "fail" or (command == "sleep" and self.cancelled.wait(int(argument))):
            self.cancelled.clear()
            self.send(b"E", b"SERROR\0C57014\0Mcancelled\0\0")
        else:
            if command == "write":
                Path("next").write_text(argument)
                Path("next").replace(VALUE)
            if command == "relay":  # the node is its own client
                execute(connect(), f"write {argument}")
            stored = VALUE.read_text() if VALUE.exists() else ""
            value = (self.user if command == "user" else stored).encode()
            self.send(b"T", struct.pack("!h2sihihih", 1, b"v", 0, 0, 25, -1, -1, 0))
            self.send(b"D", struct.pack("!hi", 1, len(value)) + value)
            self.send(b"C", b"SELECT 1\0")
        self.send(b"Z", b"I")


def start(_):
    threading.Thread(target=socketserver.ThreadingTCPServer(("", TLS_PORT), Session).serve_forever).start()
    socketserver.ThreadingTCPServer(("", PORT), Session).serve_forever()


def connect(options=""):
    connection = driver.connect(f"host=n1 connect_timeout=2 {options}")
    connection.autocommit = True
    return connection


def execute(connection, query):
    cursor = connection.cursor()
    cursor.execute(query)  # the waiting line
    return cursor.fetchone()[0]


def run_together(connection, *, cancels):
    """Return when each of two queries on one connection ends, or when one ends that another thread cancels."""
    begin = time.monotonic()
    ends = []

    def sleep():
        try:
            execute(connection, "sleep 3")
        finally:
            ends.append(round(time.monotonic() - begin))

    other = threading.Timer(1, connection.cancel if cancels else sleep)
    other.start()
    try:
        sleep()
    except driver.errors.QueryCanceled:
        ends.append("cancelled")
    other.join()
    return ends


def interrupt_query(connection, *, is_traced):
    """Return when a handler runs that is due after one second of a query of three."""
    begin = time.monotonic()

    def tracer(*_):
        return tracer

    signal.signal(signal.SIGALRM, lambda *_: sys.exit(round(time.monotonic() - begin)))
    signal.alarm(1)
    sys.settrace(tracer if is_traced else None)
    try:
        return execute(connection, "sleep 3")
    except SystemExit as error:
        return error.code


def query_of(call):
    return call.action if call.argument is None else f"{call.action} {call.argument}"


def result_of(call, value):
    if call.action == "write" or not value:
        return None
    return int(value) if call.action == "read" else value


def perform(_, call):
    if call.action in {"share", "cancel"}:
        return run_together(connect(), cancels=call.action == "cancel")
    if call.action == "alarm":
        return interrupt_query(connect(), is_traced=call.argument)
    if call.action == "connect":
        return execute(connect(call.argument), "user")
    if call.action == "fail":
        connect().cursor().execute("fail")  # the connection is closed while the exception is raised
    return result_of(call, execute(connect(), query_of(call)))


async def perform_async(_, call):
    options = call.argument if call.action == "connect" else ""
    query = "user" if call.action == "connect" else query_of(call)
    if call.action == "cancel":
        query = "sleep 3"
    async with await driver.AsyncConnection.connect(f"host=n1 connect_timeout=2 {options}", autocommit=True) as link:
        async with asyncio.timeout(1 if call.action == "cancel" else None):
            cursor = await link.execute(query)  # the awaiting line
        return result_of(call, (await cursor.fetchone())[0])


client = perform_async if DRIVER == "psycopg-async" else perform
SERVICE = Service(
    start, client, model="register", actions="read,write", nodes=1, faults="crash,partition", time_scale=1
)
