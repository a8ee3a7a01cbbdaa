"""Three nodes of the `etcd` on the PATH, such as that of Debian's `etcd-server`."""

import json
from base64 import b64decode, b64encode
from contextlib import closing
from http.client import HTTPConnection
from typing import Any

from upheld import Call, Server, Service

COMMAND = """etcd --name {node} --data-dir data --heartbeat-interval 50 --election-timeout 500 --logger zap
    --listen-client-urls http://{host}:{port} --advertise-client-urls http://{host}:{port}
    --listen-peer-urls http://{host}:{port:peer} --initial-advertise-peer-urls http://{address:peer}
    --initial-cluster n1=http://{n1.address:peer},n2=http://{n2.address:peer},n3=http://{n3.address:peer}"""


def post(server: Server, method: str, **fields: Any) -> Any:
    body = {name: b64encode(json.dumps(value).encode()).decode() for name, value in fields.items()}
    with closing(HTTPConnection(server.host, server.port)) as connection:
        connection.request("POST", f"/v3/kv/{method}", json.dumps(body))
        response = connection.getresponse()
        if response.status != 200:
            raise RuntimeError(response.read().decode())
        return json.load(response)


def ask(call: Call, server: Server) -> Any:
    if call.action == "put":
        post(server, "put", key=call.key, value=call.argument)
        return None
    found = post(server, "range", key=call.key).get("kvs")
    return json.loads(b64decode(found[0]["value"])) if found else None


def is_ready(server: Server) -> bool:
    return "header" in post(server, "range", key="ready")


SERVICE = Service.from_command(COMMAND, ask, ready=is_ready, actions="get,put")
