"""An async server on a node, and a client that evaluates each action as an expression."""

import asyncio
import socket
import time
from itertools import pairwise
from types import SimpleNamespace

import grpc
import store_pb2_grpc
from store_pb2 import Entry


class Echo(store_pb2_grpc.StoreServicer):
    async def Get(self, request, context):  # noqa: N802  # as in store.proto
        assert request.key != "forbidden"
        await asyncio.sleep(request.counter)
        return request


async def start(_):
    server = grpc.aio.server()
    store_pb2_grpc.add_StoreServicer_to_server(Echo(), server)
    server.add_insecure_port("[::]:1")
    await server.start()
    await server.wait_for_termination()


def stub(api=grpc, target="n1:1", **options):
    pairs = [(f"grpc.{name}", value) for name, value in options.items()]
    return store_pb2_grpc.StoreStub(api.insecure_channel(target, pairs))


def get(key="", sleep_s=0, **options):
    return stub(**options).Get.future(Entry(key=key, counter=sleep_s), timeout=100).code().name


def speak_http2():
    with socket.create_connection(("n1", 1)) as connection:
        connection.sendall(b"PRI * HTTP/2.0\r\n")
        time.sleep(1)


def measure_backoff(attempts):
    """Return the seconds between a channel's attempts to reach a server that hangs up."""
    times = []
    with socket.create_server(("127.0.0.1", 0)) as listener:
        ready = grpc.channel_ready_future(grpc.insecure_channel(f"127.0.0.1:{listener.getsockname()[1]}"))
        for _ in range(attempts):
            listener.accept()[0].close()
            times.append(time.monotonic())
        ready.cancel()
    return [later - earlier for earlier, later in pairwise(times)]


SERVICE = SimpleNamespace(start=start, connect=None, perform=lambda _, call: eval(call.action), definite=())
