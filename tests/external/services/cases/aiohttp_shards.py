"""aiohttp as server and client. Each key lives in a file on one node, and the other nodes forward requests for it."""

import json

from aiohttp import ClientSession, ClientTimeout, web

from upheld import Service


async def application(machine):
    session = ClientSession(raise_for_status=True, timeout=ClientTimeout(total=1))

    async def handle(request):
        key, body = request.match_info["key"], await request.read()
        owner, file = machine.nodes[sum(key.encode()) % len(machine.nodes)], machine.folder / key
        if owner != machine.name:
            async with session.request(request.method, f"http://{owner}:8080/{key}", data=body) as response:
                return web.json_response(await response.json())
        if request.method == "POST":
            file.with_name("new").write_bytes(body)
            file.with_name("new").replace(file)
        return web.json_response(json.loads(file.read_bytes()) if request.method == "GET" and file.exists() else None)

    app = web.Application()
    app.router.add_route("*", "/{key}", handle)
    return app


def start(machine):
    web.run_app(application(machine), port=8080)


async def connect(machine):
    return ClientSession(raise_for_status=True)


async def perform(session, call):
    method = "GET" if call.action == "get" else "POST"  # aiohttp may send a PUT twice
    async with session.request(method, f"http://{call.node}:8080/{call.key}", json=call.argument) as response:
        return await response.json()


FAULTS = "partition,crash,pause,delay,loss,reset"  # no power loss, since the files are not synced
SERVICE = Service(start, perform, connect=connect, model="kv", nodes=3, faults=FAULTS)
