"""An HTTP store that forgets its data in a crash."""
# ruff: noqa: T201

import json
from http.client import HTTPConnection
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer

from upheld.services import Service

DATA = {}


class Handler(BaseHTTPRequestHandler):
    def do_GET(self):
        value = DATA.get(self.path, b"null")
        self.answer(value)

    def do_PUT(self):
        DATA[self.path] = self.rfile.read(int(self.headers["Content-Length"]))
        print("stored <b>[red]\x1bc")
        self.answer(b"null")

    def answer(self, body):
        self.send_response(200)
        self.end_headers()
        self.wfile.write(body)


def start(_):
    ThreadingHTTPServer(("", 8000), Handler).serve_forever()


def perform(_, call):
    connection = HTTPConnection(call.node, 8000)
    body = None if call.argument is None else json.dumps(call.argument)
    connection.request(call.action.upper(), f"/{call.key}", body)
    return json.load(connection.getresponse())


SERVICE = Service(start, perform, model="kv", nodes=1, faults=["crash"])
