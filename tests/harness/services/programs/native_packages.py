"""Operations with packages that do their I/O in C. Each gets the port of the test's own listener."""

import asyncio
import os
import signal
import threading
import time
from types import SimpleNamespace


def use_psycopg(port):
    import psycopg

    psycopg.connect(host="127.0.0.1", port=port)


def use_pycurl(port):
    import pycurl

    curl = pycurl.Curl()
    curl.setopt(curl.URL, f"http://127.0.0.1:{port}")
    curl.perform()


def use_zmq(port):
    import zmq

    zmq.Context().socket(zmq.REQ).connect(f"tcp://127.0.0.1:{port}")


def use_uvloop(port):
    import uvloop

    uvloop.run(asyncio.open_connection("127.0.0.1", port))


def use_gevent(port):
    import gevent.socket

    gevent.socket.create_connection(("127.0.0.1", port))


def use_uvicorn(port):
    import uvicorn

    loops = []

    async def app(_scope, _receive, _send):
        loops.append(type(asyncio.get_running_loop()).__module__)

    threading.Timer(1, os.kill, [os.getpid(), signal.SIGINT]).start()
    uvicorn.run(app, port=port)
    return loops[0]


def use_aiohttp(port):
    from aiohttp import DefaultResolver, web

    threading.Timer(1, os.kill, [os.getpid(), signal.SIGTERM]).start()
    web.run_app(web.Application(), host="127.0.0.1", port=port)
    return DefaultResolver.__name__


def use_psutil(_):
    import psutil

    process = psutil.Process()
    return process.pid == os.getpid() and process.is_running() and process.memory_info().rss > 0


def use_trio(_):
    import trio

    async def main():
        start = trio.current_time()
        await trio.sleep(300)
        await trio.to_thread.run_sync(time.sleep, 300)
        return round(trio.current_time() - start)

    return trio.run(main)


SERVICE = SimpleNamespace(
    start=lambda _: None,
    connect=None,
    perform=lambda _, call: globals()[f"use_{call.action}"](call.argument),
    definite=(),
)
