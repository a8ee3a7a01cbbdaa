# ruff: noqa: ASYNC240  # simulated files do not block
"""A pool of redis.asyncio whose commands get cancelled, in the client (SERVICE) or in a web server (BEHIND_AIOHTTP).

redis 4.5.1 returns the connection of a cancelled command to the pool, and the next command reads the wrong reply.
The BlockingConnectionPool of redis 5.0.1 waits for its own lock after a failed connection attempt (BLOCKING_POOL).
The node n1 stands in for Redis.
"""

import asyncio
from dataclasses import replace
from pathlib import Path

import aiohttp
import redis.asyncio
from aiohttp import web

from upheld import Service


async def start_database(machine):
    async def read_word(reader):
        length = int((await reader.readuntil())[1:])
        return (await reader.readexactly(length + 2))[:-2]

    async def serve(reader, writer):
        try:
            while True:
                count = int((await reader.readuntil())[1:])
                match [await read_word(reader) for _ in range(count)]:
                    case b"SET", key, value:
                        Path("new").write_bytes(b"$%d\r\n%s\r\n" % (len(value), value))
                        Path("new").replace(key.decode())
                        writer.write(b"+OK\r\n")
                    case b"GET", key:
                        file = Path(key.decode())
                        writer.write(file.read_bytes() if file.exists() else b"$-1\r\n")
                    case _:
                        writer.write(b"-ERR unknown command\r\n")
        except EOFError, OSError:
            writer.close()

    return await asyncio.start_server(serve, machine.ip, 6379)


def open_pool(machine):
    if machine.settings.get("blocking"):
        pool = redis.asyncio.BlockingConnectionPool(host="n1", decode_responses=True, max_connections=2, timeout=1)
        return redis.asyncio.Redis(connection_pool=pool)
    return redis.asyncio.Redis(host="n1", decode_responses=True)


async def execute(pool, action, key, argument):
    if action == "put":
        await pool.set(key, argument)
        return None
    value = await pool.get(key)
    return int(value) if value and value.isdigit() else value


async def perform(pool, call):
    return await execute(pool, call.action, call.key, call.argument)


def start_database_or_web(machine):
    if machine.name == "n1":
        return start_database(machine)
    pool = open_pool(machine)

    async def handle(request):
        return web.json_response(await asyncio.wait_for(execute(pool, *await request.json()), 0.25))

    app = web.Application()
    app.router.add_post("/", handle)
    return web.run_app(app, port=8080, print=None)


def open_session(_):
    return aiohttp.ClientSession(raise_for_status=True)


async def post(session, call):
    async with session.post(f"http://{call.node}:8080/", json=[call.action, call.key, call.argument]) as response:
        return await response.json()


SERVICE = Service(start_database, perform, open_pool, nodes=1, never_crash=["n1"])
BEHIND_AIOHTTP = Service(start_database_or_web, post, open_session, nodes=2, targets=["n2"], never_crash=["n1"])
BLOCKING_POOL = replace(SERVICE, settings={"blocking": True}, faults="crash", never_crash=(), must_recover=True)
