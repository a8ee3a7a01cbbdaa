"""A server of single-use tokens, and clients that share them. The setting `bug` lets two requests use one."""

import asyncio
import json
from dataclasses import replace

from upheld import Service

PORT = 7000


async def serve(settings):
    users = set()
    tokens = set()

    async def answer(action, value):
        if action == "log-in":
            assert value not in users, "signed up twice"
            users.add(value)
            await asyncio.sleep(settings.get("login_s", 0))
            tokens.add(f"token-{value}")
            return {"token": f"token-{value}"}
        is_valid = value in tokens
        if settings.get("bug"):
            await asyncio.sleep(0.2)
        tokens.discard(value)
        return is_valid

    async def handle(reader, writer):
        if line := await reader.readline():
            writer.write(json.dumps(await answer(*json.loads(line))).encode() + b"\n")
        writer.close()

    await (await asyncio.start_server(handle, "", PORT)).serve_forever()


async def request(*words):
    reader, writer = await asyncio.open_connection("n1", PORT)
    try:
        writer.write(json.dumps(words).encode() + b"\n")
        return json.loads(await reader.readline())
    finally:
        writer.close()


async def log_in(_, call):
    return await request("log-in", call.key)


async def refresh(_, call):
    return await request("refresh", call.shared["token"])


async def return_bytes(*_):
    return b"token"


def tokens_are_used_once(run):
    tokens = [call.shared["token"] for call in run.calls]  # this raises for a call without a value
    used = [token for token, call in zip(tokens, run.calls, strict=True) if call.result]
    assert len(used) == len(set(used)), f"used twice: {used}"


CORRECT = Service(
    lambda machine: serve(machine.settings),
    refresh,
    shared=log_in,
    actions="refresh",
    nodes=1,
    time_scale=0.5,
    always=tokens_are_used_once,
)
BUGGY = replace(CORRECT, settings={"bug": True})
SLOW = replace(CORRECT, settings={"login_s": 0.5})
NO_JSON = replace(CORRECT, shared=return_bytes)
COMMAND = Service.from_command(
    "python tokens.py",
    lambda call: asyncio.run(refresh(None, call)),
    shared=lambda call: asyncio.run(log_in(None, call)),
    actions="refresh",
    nodes=1,
    port=PORT,
    time_scale=0.5,
    always=tokens_are_used_once,
)

if __name__ == "__main__":
    asyncio.run(serve({"login_s": 0.5}))
