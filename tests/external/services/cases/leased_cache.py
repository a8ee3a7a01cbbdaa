"""n1 stores the values, and n2 caches them under a lease. A write waits until the leases of its key have expired."""

import asyncio
import json
import time
from collections import defaultdict
from contextlib import closing

from upheld import Service

LEASE_S = 0.1


async def request(host, *words):
    reader, writer = await asyncio.open_connection(host, 7000)
    with closing(writer):
        writer.write(json.dumps(words).encode() + b"\n")
        return json.loads(await reader.readuntil())


async def start(machine):
    now = getattr(time, machine.settings["clock"])
    entries, locks = defaultdict(lambda: (None, 0)), defaultdict(asyncio.Lock)

    async def store(action, key, argument):
        async with locks[key]:
            value, expiry = entries[key]
            if action == "put":
                await asyncio.sleep(min(expiry - now(), LEASE_S))
            entries[key] = (argument, 0) if action == "put" else (value, now() + LEASE_S)
            return None if action == "put" else value

    async def cache(action, key, _):
        if (asked := now()) >= entries[key][1]:
            entries[key] = await request("n1", action, key, None), asked + LEASE_S
        return entries[key][0]

    async def handle(reader, writer):
        with closing(writer):
            if (line := await reader.readline()).endswith(b"\n"):
                result = await (store if machine.name == "n1" else cache)(*json.loads(line))
                writer.write(json.dumps(result).encode() + b"\n")

    return await asyncio.start_server(handle, port=7000)


async def perform(machine, call):
    return await request("n1" if call.action == "put" else "n2", call.action, call.key, call.argument)


def leased_cache(clock):
    faults = ("clock-step", "partition", "pause")
    return Service(start, perform, model="kv", nodes=2, faults=faults, settings={"clock": clock})


SERVICE = leased_cache("monotonic")
WALL_CLOCK = leased_cache("time")
