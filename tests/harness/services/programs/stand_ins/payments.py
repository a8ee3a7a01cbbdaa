"""Services with a stand-in for a payment provider."""

import asyncio
import socket
import ssl
from http.client import HTTPConnection, HTTPSConnection
from urllib.request import urlopen

from upheld import Service

KEYS = set()


def fake_stripe(request):
    key = request.headers["idempotency-key"] or len(KEYS)
    status = 200 if key in KEYS else 201
    KEYS.add(key)
    return status, {"id": key}


def order(call, server):
    urlopen(f"http://{server.host}:{server.port}/{call.argument}", b"").close()


def charged_once(run):
    orders = [each.json["order"] for each in run.requests("stripe.test") if each.status == 201]
    assert len(orders) == len(set(orders))


def describe(function=fake_stripe, ask=order, flags="", **options):
    commands = {"shop": f"python checkout.py {{port}} {flags}", "stripe": function}
    addresses = {"stripe.test": "stripe", "stripe.test:12111": "stripe"}
    options = {"always": charged_once, "faults": "partition", "time_scale": 1, **options}
    return Service.from_command(commands, ask, addresses=addresses, **options)


def echo(request):
    if request.method == "DELETE":
        return 204, None
    if request.path == "/text":
        return 404, "no such thing", {"retry-after": 3}
    return {"query": request.query, "form": request.form}


async def read_async():
    reader, writer = await asyncio.open_connection("stripe.test", 443, ssl=True)
    writer.write(b"GET /text HTTP/1.1\r\nConnection: close\r\n\r\n")
    reply = await reader.read()
    writer.close()
    await writer.wait_closed()
    return reply


def speaks_http(run):
    connection = HTTPSConnection("stripe.test")

    def ask(*arguments):
        connection.request(*arguments)
        reply = connection.getresponse()
        return reply.status, reply.read(), reply.headers["Retry-After"]

    chunked = ask("POST", "/a%20b?x=1", iter([b"y=", b"2"]))
    kept = connection.sock
    assert chunked == (200, b'{"query": {"x": "1"}, "form": {"y": "2"}}', None)
    assert ask("HEAD", "/text") == (404, b"", "3")
    assert ask("DELETE", "/") == (204, b"", None)
    assert connection.sock is kept
    with socket.create_connection(("stripe.test", 80)) as cut_short:
        cut_short.sendall(b"PUT / HTTP/1.1\r\nHost: stripe.test\r\n")
    for address in ("stripe.test:12111", run.servers["stripe"].fill("{address}")):
        connection = HTTPConnection(address)
        assert ask("GET", "/text") == (404, b"no such thing", "3")
    assert asyncio.run(read_async()).endswith(b"\r\n\r\nno such thing")
    assert [each.method for each in run.requests("stripe")] == ["POST", "HEAD", "DELETE", "GET", "GET", "GET"]
    assert run.requests("stripe")[0].path == "/a b"


def allows_few_orders(request):
    KEYS.add(request.json["order"])
    assert len(KEYS) < 9


def uses_other_tls(_):
    ssl.create_default_context().wrap_socket(socket.socket(), server_hostname="shop").connect(("shop", 443))


RETRIES = describe()
IDEMPOTENT = describe(flags="--idempotent")
PROTOCOL = describe(echo, None, always=speaks_http, faults="calm")
UNUSED = describe(ask=None, faults="calm")
ASSERTS = describe(allows_few_orders)
RAISES = describe(lambda request: request.json["amount"])
RETURNS_A_SET = describe(lambda _: {1})
MISSPELLED = describe(ask=None, always=lambda run: not run.requests("stripe.tset"))
OTHER_TLS = describe(ask=None, always=uses_other_tls)
