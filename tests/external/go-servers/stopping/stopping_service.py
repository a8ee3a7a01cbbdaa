"""Describes the server in main.go, with each of its ways to handle SIGTERM."""

import json
from contextlib import closing
from http.client import HTTPConnection

from upheld import Service


def ask(call, server):
    with closing(HTTPConnection(server.host, server.port)) as connection:
        connection.request(call.action.upper(), "/", json.dumps(call.argument) if call.action == "put" else None)
        return json.loads(connection.getresponse().read() or "null")


def describe(mode):
    return Service.from_command(f"go run . {{port}} {mode}", ask, actions="get,put", nodes=1, time_scale=1)


NOTIFY = describe("notify")
CONTEXT = describe("context")
REPEAT = describe("repeat")
IGNORE = describe("ignore")
DEFAULT = describe("default")
