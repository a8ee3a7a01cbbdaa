"""An ASGI application that calls an outside service through aiohttp and httpx."""

import aiohttp
import httpx

URL = "https://stripe.test/v1/charges"


async def app(scope, _, send):
    if scope["type"] != "http":
        return
    async with aiohttp.ClientSession() as session, session.post(URL, json={"by": "aiohttp"}) as reply:
        await reply.json()
    async with httpx.AsyncClient() as client:
        reply = await client.post(URL, json={"by": "httpx"})  # sends
    await send({"type": "http.response.start", "status": 200})
    await send({"type": "http.response.body", "body": reply.content})
