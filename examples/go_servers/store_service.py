"""The Go server in store/, as it is and with each of its planted bugs."""

import json
from contextlib import closing
from http.client import HTTPConnection

from upheld import Call, Server, Service
from upheld.services import DEFAULT_FAULTS

STORE = "go run ./store -id {number} -listen {host}:{port} -nodes {addresses}"
FAULTS = [*DEFAULT_FAULTS, "torn", "disk-slow"]


def ask(call: Call, server: Server) -> object:
    """Put or get."""
    with closing(HTTPConnection(server.host, server.port)) as connection:
        body = json.dumps(call.argument) if call.action == "put" else None
        connection.request(call.action.upper(), f"/keys/{call.key}", body)
        response = connection.getresponse()
        if response.status != 200:
            raise RuntimeError(response.reason)
        return json.loads(response.read() or "null")


SERVICE = Service.from_command(STORE, ask, actions="get,put", faults=FAULTS)
NO_SYNC = Service.from_command(f"{STORE} -bug no-sync", ask, actions="get,put", faults=FAULTS)
READ_DURING_SYNC = Service.from_command(f"{STORE} -bug read-during-sync", ask, actions="get,put", faults=FAULTS)
TORN_TAIL = Service.from_command(f"{STORE} -bug torn-tail", ask, actions="get,put", faults=FAULTS)
BACKUP_READS = Service.from_command(f"{STORE} -bug backup-reads", ask, actions="get,put", faults=FAULTS)
