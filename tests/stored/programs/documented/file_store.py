import asyncio
import json
import socket
from pathlib import Path

from upheld import Service


async def start(machine):
    async def serve(reader, writer):
        action, key, value = json.loads(await reader.readline())
        if action == "put":
            Path(key).write_text(json.dumps(value))  # noqa: ASYNC240
        writer.write((Path(key).exists() and Path(key).read_bytes()) or b"null")  # noqa: ASYNC240
        writer.close()

    return await asyncio.start_server(serve, machine.ip, 8080)


def perform(machine, call):
    with socket.create_connection((call.node, 8080)) as connection:
        connection.sendall(json.dumps([call.action, call.key, call.argument]).encode() + b"\n")
        return json.load(connection.makefile())


SERVICE = Service(start, perform, model="kv", nodes=1)
