"""A JetStream stream with three replicas that sync every write, under crashes. It needs `nats-server`.

NATS 2.10.22 can forget the stream after a few crashes, and then never serves it again. 2.12.1 keeps it.
Report: https://github.com/nats-io/nats-server/issues/6888
"""

import json
import socket
from base64 import b64decode
from typing import Any, BinaryIO
from uuid import uuid4

from upheld import Call, Server, Service

STREAM = "S"
SUBJECT = "s"
API = "$JS.API.STREAM"
NOT_FOUND = 404
CONFIGURATION = """
server_name: {node}
listen: {host}:4222
jetstream { store_dir: data, sync_interval: always }
cluster { name: c, listen: {host}:6222, routes: [nats://{n1.host}:6222, nats://{n2.host}:6222, nats://{n3.host}:6222] }
"""
TIMEOUT_S = 5  # while a stream has no leader, a request may be dropped without a reply
# With `no_responders`, the server refuses a request for an absent stream at once, by a message with headers.
GREETING = 'CONNECT {"verbose":false,"headers":true,"no_responders":true}\r\n'


def read_reply(lines: BinaryIO) -> Any:
    """Return the payload of the next message, and skip the other lines of the protocol."""
    for line in lines:
        if line.startswith(b"HMSG"):
            raise ConnectionError("no responders")
        if line.startswith(b"MSG"):
            return json.loads(lines.readline())
    raise ConnectionError("the server closed the connection")


def request_all(server: Server, subject: str, bodies: list[Any]) -> list[Any]:
    """Publish all bodies on one connection, and return the replies in the order of their arrival."""
    inbox = uuid4().hex  # every subscriber of a subject gets its messages, so each connection needs its own
    text = f"{GREETING}SUB {inbox}.* 1\r\n"
    for number, body in enumerate(bodies):
        payload = json.dumps(body)
        text += f"PUB {subject} {inbox}.{number} {len(payload)}\r\n{payload}\r\n"
    address = server.host, server.port
    with socket.create_connection(address, TIMEOUT_S) as connection, connection.makefile("rb") as lines:
        connection.sendall(text.encode())
        return [read_reply(lines) for _ in bodies]


def request(server: Server, subject: str, body: Any) -> Any:
    """Return the reply to one request, or raise its error."""
    (reply,) = request_all(server, subject, [body])
    if "error" in reply:
        raise RuntimeError(reply["error"]["description"])
    return reply


def read_records(server: Server) -> list[Any]:
    """Return all records of the stream. One that the server does not find is left out, and so counts as lost."""
    last = request(server, f"{API}.INFO.{STREAM}", {})["state"]["last_seq"]
    queries = [{"seq": number} for number in range(1, last + 1)]
    records = []
    for reply in request_all(server, f"{API}.MSG.GET.{STREAM}", queries):
        if "message" in reply:
            records.append(json.loads(b64decode(reply["message"]["data"])))
        elif reply["error"]["code"] != NOT_FOUND:
            raise RuntimeError(reply["error"]["description"])
    return records


def ask(call: Call, server: Server) -> list[Any] | None:
    """Add to a set, or read it. A record is a key with one element."""
    if call.action == "add":
        request(server, SUBJECT, [call.key, call.argument])
        return None
    return [element for key, element in read_records(server) if key == call.key]


def ready(server: Server) -> Any:
    """Create the stream through n1, and wait until the other nodes know it."""
    if server.name == "n1":
        return request(server, f"{API}.CREATE.{STREAM}", {"name": STREAM, "subjects": [SUBJECT], "num_replicas": 3})
    return request(server, f"{API}.INFO.{STREAM}", {})


SERVICE = Service.from_command(
    "nats-server -c nats.conf",
    ask,
    files={"nats.conf": CONFIGURATION},
    port=4222,
    ready=ready,
    model="set",
    actions="add,read",
    consistency="eventual",
    faults="crash",
    must_recover=True,
    time_scale=10,
)
