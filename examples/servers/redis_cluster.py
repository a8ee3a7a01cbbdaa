"""Show that Redis Cluster loses acknowledged writes when a primary is partitioned from the others.

python redis_cluster.py [calm]
"""

import subprocess
import sys

import redis
from redis.backoff import NoBackoff
from redis.retry import Retry

from upheld import Answer, Call, Fault, Server, ServerCluster, cluster

REDIS = """redis-server --protected-mode no --cluster-enabled yes --cluster-node-timeout 2000
    --repl-diskless-sync-delay 0 --appendonly yes"""


def connect(host: str) -> redis.Redis:
    """Connect with retries disabled, so that no request is sent twice."""
    return redis.Redis(host, socket_timeout=1, retry=Retry(NoBackoff(), 0))


def setup(servers: ServerCluster) -> None:
    """Make n1, n2 and n3 primaries, each with one replica."""
    create = ["redis-cli", "--cluster", "create", "--cluster-replicas", "1", "--cluster-yes"]
    subprocess.run([*create, *(f"{each.host}:{each.port}" for each in servers)], check=True, capture_output=True)  # noqa: S603


def ready(server: Server) -> bool:
    """Return whether the node serves requests and, if it is a replica, has the data of its primary."""
    with connect(server.host) as client:
        is_ok = client.execute_command("CLUSTER INFO")["cluster_state"] == "ok"
        return is_ok and client.info("replication").get("master_link_status", "up") == "up"


def perform(call: Call, host: str) -> Answer:
    """Put or get on one node, and say which node that was."""
    with connect(host) as client:
        result = client.set(call.key, call.argument) if call.action == "put" else client.get(call.key)
    return Answer(int(result) if isinstance(result, bytes) else None, (host, 6379))


def ask(call: Call, server: Server) -> Answer:
    """Follow a redirection, as a cluster client does."""
    try:
        return perform(call, server.host)
    except redis.exceptions.MovedError as moved:
        return perform(call, moved.host)


def put(_: object, number: int) -> Call:
    """Write a new key each time, so that every primary gets some."""
    return Call("put", f"k{number}", number)


cut = [] if "calm" in sys.argv else [Fault(fault="partition", sides=(("n1",),), at_ns=2_000_000_000)]
with cluster(REDIS, nodes=6, network="namespaces", port=6379, setup=setup, ready=ready) as servers:
    refused = (redis.exceptions.ClusterDownError, redis.exceptions.MovedError)
    print(servers.exercise(ask, "kv", draw=put, seconds=10, rate=20, faults=cut, settle=5, definite=refused))
