"""uvicorn, with httpx as the client. Each key lives in a file on one node."""

import httpx
import uvicorn

from upheld import Service


def start(machine):
    async def app(scope, receive, send):
        file, parts = machine.folder / scope["path"].lstrip("/"), [await receive()]
        while parts[-1].get("more_body"):
            parts.append(await receive())
        if parts[-1]["type"] == "http.disconnect":
            return
        if scope["method"] == "PUT":
            file.with_name("new").write_bytes(b"".join(part["body"] for part in parts))
            file.with_name("new").replace(file)
        body = file.read_bytes() if scope["method"] == "GET" and file.exists() else b"null"
        await send({"type": "http.response.start", "status": 200})
        await send({"type": "http.response.body", "body": body})

    uvicorn.run(app, host=machine.ip, port=8080, lifespan="off")


async def perform(client, call):
    url = f"http://n{1 + sum(call.key.encode()) % 2}:8080/{call.key}"
    return (await client.request(call.action, url, json=call.argument)).raise_for_status().json()


FAULTS = "partition,crash,pause,delay,loss,reset"  # no power loss, since the files are not synced
SERVICE = Service(start, perform, connect=lambda _: httpx.AsyncClient(), model="kv", nodes=2, faults=FAULTS)
