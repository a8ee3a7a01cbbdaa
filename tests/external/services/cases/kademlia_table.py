"""kademlia over UDP, behind asyncio streams. It does not promise linearizability."""

import asyncio
import json
import socket
from contextlib import closing

from kademlia.network import Server

from upheld import Service


async def start(machine):
    table = Server()
    await table.listen(8468)
    await table.bootstrap([(socket.gethostbyname(peer), 8468) for peer in machine.peers])

    async def handle(reader, writer):
        with closing(writer):
            action, key, value, _ = json.loads(await reader.readline())
            if action == "get":
                writer.write(json.dumps(await table.get(key)).encode() + b"\n")
            elif await table.set(key, value):
                writer.write(b"null\n")

    return await asyncio.start_server(handle, port=8080)


async def perform(machine, call):
    reader, writer = await asyncio.open_connection(call.node, 8080)
    with closing(writer):
        writer.write(json.dumps(call).encode() + b"\n")
        return json.loads(await reader.readuntil())


SERVICE = Service(start, perform, model="kv", nodes=4)
