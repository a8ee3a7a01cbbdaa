"""Unmodified etcd, in the releases that etcd/go.mod and etcd-3.5.2/go.mod pin. upheld downloads and builds them."""

import json
from base64 import b64decode, b64encode
from contextlib import closing
from http.client import HTTPConnection
from typing import Any

from upheld import Call, Server, Service
from upheld.services import DEFAULT_FAULTS

ETCD = """go.etcd.io/etcd/server/v3 --name {node} --data-dir data --heartbeat-interval 50 --election-timeout 500
    --listen-client-urls http://{host}:{port} --advertise-client-urls http://{host}:{port}
    --listen-peer-urls http://{host}:{port:peer} --initial-advertise-peer-urls http://{address:peer}"""
THREE = "--initial-cluster n1=http://{n1.address:peer},n2=http://{n2.address:peer},n3=http://{n3.address:peer}"


def post(server: Server, path: str, **fields: object) -> Any:
    """Send one request to the JSON gateway, which takes keys and values in base64."""
    body = {name: b64encode(json.dumps(value).encode()).decode() for name, value in fields.items()}
    with closing(HTTPConnection(server.host, server.port)) as connection:
        connection.request("POST", f"/v3/{path}", json.dumps(body))
        response = connection.getresponse()
        if response.status != 200:
            raise RuntimeError(response.read().decode())
        return json.load(response)


def ask(call: Call, server: Server) -> object:
    """Put or get."""
    if call.action == "put":
        post(server, "kv/put", key=call.key, value=call.argument)
        return None
    found = post(server, "kv/range", key=call.key).get("kvs")
    return json.loads(b64decode(found[0]["value"])) if found else None


def ready(server: Server) -> object:
    """Delay the faults until the cluster has formed. A crash during its first start can leave etcd hanging."""
    return post(server, "kv/range", key="ready")


CURRENT = Service.from_command(
    f"go run -C etcd {ETCD} {THREE}",
    ask,
    ready=ready,
    actions="get,put",
    faults=[*DEFAULT_FAULTS, "torn", "disk-slow"],
)
OLD = Service.from_command(
    f"go run -C etcd-3.5.2 {ETCD}", ask, ready=ready, actions="get,put", nodes=1, faults="power-loss,disk-slow"
)
