"""One node of examples/go_servers/store with the bug `read-during-sync`. The executable must be beside this file."""

import json
from contextlib import closing
from http.client import HTTPConnection

from upheld import Call, Server, Service

COMMAND = "./store -id {number} -listen {host}:{port} -nodes {addresses} -bug read-during-sync"


def ask(call: Call, server: Server) -> object:
    body = json.dumps(call.argument) if call.action == "put" else None
    with closing(HTTPConnection(server.host, server.port)) as connection:
        connection.request(call.action.upper(), f"/keys/{call.key}", body)
        response = connection.getresponse()
        if response.status != 200:
            raise RuntimeError(response.reason)
        return json.loads(response.read() or "null")


SERVICE = Service.from_command(COMMAND, ask, actions="get,put", faults="crash,power-loss,disk-slow", nodes=1)
