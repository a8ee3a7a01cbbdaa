"""Show that MongoDB loses writes with `w:1`, and keeps its session guarantees with the argument `majority`."""

import sys
from functools import cache
from typing import Any

from pymongo import MongoClient

from upheld import Answer, Call, Fault, Server, ServerCluster, cluster

MONGOD = "mongod --replSet rs --bind_ip {host} --dbpath . --nounixsocket --wiredTigerCacheSizeGB 0.25"
IS_SAFE = "majority" in sys.argv
CONCERNS = {"w": "majority", "readConcernLevel": "majority"} if IS_SAFE else {"w": 1}
times: dict[Any, Any] = {}


@cache
def connect(server: Server) -> MongoClient:
    """Connect without retries. A connection that is opened during a rollback lacks sessions, so idle ones expire."""
    once = {"retryWrites": False, "retryReads": False, "heartbeatFrequencyMS": 500, "maxIdleTimeMS": 50}
    return MongoClient(server.host, directConnection=True, timeoutMS=1000, **once, **CONCERNS)


def setup(servers: ServerCluster) -> None:
    """Form the replica set."""
    members = [{"_id": number, "host": server.host} for number, server in enumerate(servers)]
    settings = {"electionTimeoutMillis": 2000, "heartbeatIntervalMillis": 500}
    with MongoClient(servers[0].host, directConnection=True) as first:
        first.admin.command("replSetInitiate", {"_id": "rs", "members": members, "settings": settings})


def hello(server: Server) -> dict[str, Any]:
    """Return what the member knows about the replica set."""
    return connect(server).admin.command("hello")


def ask(call: Call, server: Server) -> Answer:
    """Ask the primary that `server` knows. In a causal session, a process may read from `server` itself."""
    if call.action == "put" or not IS_SAFE:
        server = next((each for each in servers if hello(server).get("primary") == f"{each.host}:27017"), server)
    with connect(server).start_session(causal_consistency=True) as session:
        if IS_SAFE and call.process in times:
            session.advance_cluster_time(times[call.process][0])
            session.advance_operation_time(times[call.process][1])
        cells, key = connect(server).test.cells, {"_id": call.key}
        if call.action == "put":
            cells.replace_one(key, {"value": call.argument}, upsert=True, session=session)
        found = cells.find_one(key, session=session) if call.action == "get" else None
        times[call.process] = session.cluster_time, session.operation_time
    return Answer(found and found["value"], server)


checks = {"leader": lambda s: hello(s)["isWritablePrimary"]}
checks["ready"] = lambda s: "primary" in hello(s) and (hello(s)["secondary"] or hello(s)["isWritablePrimary"])
cut = Fault(fault="partition", sides=(("leader",),), at_ns=2_000_000_000, undo_after_ns=8_000_000_000)
with cluster(MONGOD, network="namespaces", port=27017, setup=setup, startup=90, **checks) as servers:
    connect.cache_clear()  # connections from before the replica set was formed do not support sessions
    level = "session" if IS_SAFE else "linearizable"  # a session need not notice that another has lost its writes
    print(servers.exercise(ask, "kv", actions=["get", "put"], seconds=14, faults=[cut], settle=6, consistency=level))
