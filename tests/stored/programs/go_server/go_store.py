"""The Go server in this folder, with two of its planted bugs."""

import json
from urllib.request import Request, urlopen

from upheld import Service

STORE = "go run . -id {number} -listen {host}:{port} -nodes {addresses}"


def ask(call, server):
    url = f"http://{server.host}:{server.port}/keys/{call.key}"
    with urlopen(Request(url, json.dumps(call.argument).encode(), method=call.action.upper())) as response:
        return json.loads(response.read() or "null")


NO_SYNC = Service.from_command(f"{STORE} -bug no-sync", ask, actions="get,put")
BACKUP_READS = Service.from_command(f"{STORE} -bug backup-reads", ask, actions="get,put")
