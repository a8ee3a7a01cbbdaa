"""Two Redis servers that sync every write, and three Sentinels, in the simulator. It needs `redis-server`.

Replication is asynchronous, so a failover can lose an acknowledged write. That is documented behavior, not a bug.
Clients add to a set, and stale reads are allowed, so that only a write that is lost for good refutes the service.
"""

import json
from typing import Any

from redis_service import Rejected, send

from upheld import Service

DATA_NODES = ("n1", "n2")
DATA = """
protected-mode no
appendonly yes
appendfsync always
repl-diskless-sync-delay 0
"""
SENTINEL = """
port 6379
sentinel monitor main {n1.host} 6379 2
sentinel down-after-milliseconds main 500
sentinel failover-timeout main 2000
"""


def ask(call: Any, sentinel: Any) -> Any:
    host, port = send(sentinel.host, sentinel.port, "SENTINEL", "get-master-addr-by-name", "main")
    key = json.dumps(call.key)
    if call.action == "add":
        send(host, int(port), "SADD", key, json.dumps(call.argument))
        return None
    return [json.loads(each) for each in send(host, int(port), "SMEMBERS", key)]


def ready(server: Any) -> bool:
    return server.name in DATA_NODES or "slaves=1,sentinels=3" in send(server.host, server.port, "INFO", "sentinel")


SERVICE = Service.from_command(
    {
        "n1": "redis-server primary.conf",
        "n2": "redis-server replica.conf",
        "*": "redis-server sentinel.conf --sentinel",
    },
    ask,
    files={"primary.conf": DATA, "replica.conf": DATA + "replicaof {n1.host} 6379\n", "sentinel.conf": SENTINEL},
    port=6379,
    nodes=5,
    targets="n3,n4,n5",
    ready=ready,
    model="set",
    actions="add,read",
    consistency="eventual",
    definite=Rejected,
    faults="partition",
    time_scale=2,
)
