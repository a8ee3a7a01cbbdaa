"""Descriptions of app/member.py."""

import json
import socket

from upheld import Answer, Service


def send(server, request):
    with socket.create_connection((server.host, server.port)) as connection, connection.makefile() as reply:
        connection.sendall(f"{request}\n".encode())
        return json.load(reply)


def ask(call, server):
    if call.action == "late":
        raise TimeoutError
    return Answer(send(server, call.action) | {"process": call.process}, server)


async def setup(servers):
    send(servers[0], "join")


SERVICE = Service.from_command(
    {"n1": "ROLE=seed-{node} python -u app/member.py {port}", "*": "python -m app.member {port} {n1.address:peer}"},
    ask,
    setup=setup,
    ready=lambda server: send(server, "look"),
    leader=lambda server: server.name == "n2",
    files={"config": "{node} {{port}}"},
    in_order=True,
    nodes=2,
    actions="look",
    invariant=lambda _: True,
    definite=OSError,
)
UNFORMED = Service.from_command("python app/member.py {port}", ask, setup=lambda servers: servers[2], nodes=2)
