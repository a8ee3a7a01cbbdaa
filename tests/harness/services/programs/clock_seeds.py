"""Each node tells when it started, as one that seeds its random numbers from the clock would."""

import asyncio
import socket
import time

from upheld import Service


async def start(machine):
    started_ns = time.time_ns()

    async def serve(_, writer):
        writer.write(str(started_ns).encode())
        writer.close()

    return await asyncio.start_server(serve, machine.ip, 8080)


def perform(_, call):
    with socket.create_connection((call.node, 8080)) as connection:
        return int(connection.makefile().read())


SERVICE = Service(start, perform, actions=["started"], invariant=lambda _: True)
