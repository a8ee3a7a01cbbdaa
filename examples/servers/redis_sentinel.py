"""Show that Redis with Sentinel loses acknowledged writes during a partition."""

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
    """Return the start command. Each node runs Redis and a Sentinel, and n1 starts as the primary."""
    (server.folder / "sentinel.conf").write_text(server.fill(SENTINEL))
    follows = "" if server.name == "n1" else "--replicaof {host} {n1.proxy}"
    return ["sh", "-c", f"{REDIS} {follows} & sleep 2; redis-server sentinel.conf --sentinel"]


def connect(server: Server, port: str = "{port}") -> redis.Redis:
    """Connect with retries disabled, so that no request is sent twice."""
    once = Retry(NoBackoff(), 0)
    return redis.Redis(server.host, int(server.fill(port)), socket_timeout=1, retry=once, decode_responses=True)


def ready(server: Server) -> bool:
    """Return whether this node's Sentinel has discovered all other nodes."""
    with connect(server, "{port:sentinel}") as sentinel:
        known = sentinel.info("sentinel")["master0"]
        return (known["slaves"], known["sentinels"]) == (2, 3)


def ask(call: Call, server: Server) -> object:
    """Put or get. A replica rejects puts."""
    with connect(server) as client:
        return client.set(call.key, call.argument) if call.action == "put" else client.get(call.key)


def put(_: object, number: int) -> Call:
    """Generate only writes. The final reads come long after healing, so a missing write is lost rather than delayed."""
    return Call("put", f"k{number}", "written")


cut = Fault(fault="partition", sides=(("n1",),), at_ns=1_000_000_000)
with cluster(command, nodes=3, ready=ready) as servers:
    refused = (redis.ReadOnlyError,)
    print(servers.exercise(ask, "kv", draw=put, seconds=14, rate=20, faults=[cut], settle=15, definite=refused))
