"""Three nodes of `dqlite-demo`, the key-value store that comes with go-dqlite.

A leader answers reads without asking a majority, so one that was deposed returns stale values.
Report: https://github.com/canonical/go-dqlite/issues/207
"""

import json
from urllib.request import Request, urlopen

from upheld import Call, Server, Service

FIRST_NODE = "dqlite-demo --api {host}:{port} --db {host}:9000 --dir data"


def send(request: Request) -> str:
    """Return the body of the response. The demo reports its errors there, with the status 200."""
    with urlopen(request) as response:
        return response.read().decode().strip()


def ask(call: Call, server: Server) -> object:
    """Put or get one key."""
    url = f"http://{server.host}:{server.port}/{call.key}"
    if call.action == "put":
        reply = send(Request(url, json.dumps(call.argument).encode(), method="PUT"))
    else:
        reply = send(Request(url))
    if "no rows" in reply:
        return None
    if reply.startswith("Error"):
        raise RuntimeError(reply)
    return json.loads(reply) if call.action == "get" else None


SERVICE = Service.from_command(
    {"n1": FIRST_NODE, "*": FIRST_NODE + " --join {n1.host}:9000"},
    ask,
    port=8000,
    in_order=True,
    actions="get,put",
    time_scale=6,
)
