"""Redis with Sentinel loses acknowledged writes."""

import redis
from redis.backoff import NoBackoff
from redis.retry import Retry

from upheld import Call, Fault, Server, cluster

REDIS = "redis-server --bind {host} --port {port} --replica-announce-port {proxy} --repl-diskless-sync-delay 0"
SENTINEL = """
bind {host}
port {port:sentinel}
sentinel announce-port {proxy:sentinel}
sentinel monitor main {host} {n1.proxy} 2
sentinel down-after-milliseconds main 1500
sentinel failover-timeout main 2000
"""


def command(server: Server) -> list[str]:
    """Each node is a Redis and a Sentinel; n1 begins as the primary."""
    (server.folder / "sentinel.conf").write_text(server.fill(SENTINEL))
    follows = "" if server.name == "n1" else "--replicaof {host} {n1.proxy}"
    return ["sh", "-c", f"{REDIS} {follows} & sleep 2; redis-server sentinel.conf --sentinel"]


def connect(server: Server, port: str = "{port}") -> redis.Redis:
    """A client that sends nothing twice."""
    once = Retry(NoBackoff(), 0)
    return redis.Redis(server.host, int(server.fill(port)), socket_timeout=1, retry=once, decode_responses=True)


def ready(server: Server) -> bool:
    """Whether its Sentinel knows all the others."""
    with connect(server, "{port:sentinel}") as sentinel:
        known = sentinel.info("sentinel")["master0"]
        return (known["slaves"], known["sentinels"]) == (2, 3)


def ask(call: Call, server: Server) -> object:
    """Put or get; a replica refuses to put."""
    with connect(server) as client:
        return client.set(call.key, call.argument) if call.action == "put" else client.get(call.key)


def put(_: object, number: int) -> Call:
    """Nobody reads before the end, when all has long been healed: what is missing then is lost, not late."""
    return Call("put", f"k{number}", "written")


cut = Fault(fault="partition", sides=(("n1",),), at_ns=1_000_000_000)
with cluster(command, nodes=3, ready=ready) as servers:
    refused = (redis.ReadOnlyError,)
    print(servers.exercise(ask, "kv", draw=put, seconds=14, rate=20, faults=[cut], settle=15, definite=refused))
