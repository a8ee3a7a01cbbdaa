"""A cache that stays stale after a racing update. n3 and n4 serve values from a database on n2, with a cache on n1.

Start a server as `python stale_cache.py PORT CACHE_ADDRESS DATABASE_ADDRESS VERSION`.
"""

import sys
import uuid
from contextlib import suppress
from threading import Thread
from typing import Any

from common import REDIS, connect, connect_to, repeat, request, serve
from redis import WatchError

from upheld import Service

TTL = 3600


def get(key: str) -> str:
    if (value := cache.get(key)) is not None:
        return value
    if version == "buggy":
        # Bug: an update and its invalidation can fall between these two lines, and the old value then stays.
        value = database.get(key) or ""
        cache.set(key, value, ex=TTL)
    else:
        # Each invalidation changes the generation, and the cache then refuses a value that was read before it.
        with cache.pipeline() as fill, suppress(WatchError):
            fill.watch(f"generation:{key}")
            value = database.get(key) or ""
            fill.multi()
            fill.set(key, value, ex=TTL)
            fill.execute()
    return value


def put(key: str, value: int) -> None:
    """Store a value, and record the change in the same transaction, so that no failure loses its invalidation."""
    database.pipeline().set(key, value).hset("changes", uuid.uuid4().hex, key).execute()
    invalidate()


def invalidate() -> None:
    for change, key in database.hgetall("changes").items():
        cache.pipeline().delete(key).incr(f"generation:{key}").execute()
        database.hdel("changes", change)


def ask(call: Any, server: Any) -> Any:
    if call.action == "put":
        return request(server, "put", call.key, call.argument)
    return request(server, "get", call.key)


def cache_is_fresh(run: Any) -> None:
    for key in sorted({call.key for call in run.calls}):
        cached = connect_to(run.servers["n1"]).get(key)
        stored = connect_to(run.servers["n2"]).get(key) or ""
        assert cached in {None, stored}, f"the cache has {key} = {cached!r}, but the database has {stored!r}"


def describe(version: str) -> Service:
    server = f"python stale_cache.py {{port}} {{n1.address}} {{n2.address}} {version}"
    return Service.from_command(
        {"n1": REDIS, "n2": REDIS, "*": server},
        ask,
        nodes=4,
        actions="get,put",
        targets="n3,n4",
        infrastructure="n1,n2",
        eventually=cache_is_fresh,
    )


BUGGY = describe("buggy")
CORRECTED = describe("corrected")

if __name__ == "__main__":
    port, cache_address, database_address, version = sys.argv[1:]
    cache = connect(cache_address)
    database = connect(database_address)
    Thread(target=repeat, args=(invalidate, 0.5), daemon=True).start()
    serve(port, get, put)
