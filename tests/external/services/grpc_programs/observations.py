"""What a program can observe of unary calls. `observations.py API` prints it for real grpcio on loopback.

Each scenario serves both APIs, "sync" and "aio", and yields pairs of a label and a value. Handlers wait for the
scenario instead of sleeping, so that the order of events does not depend on the speed of the machine.
"""

import asyncio
import inspect
import json
import logging
import socket
import sys
from concurrent.futures import ThreadPoolExecutor
from contextlib import suppress
from threading import Event
from types import SimpleNamespace

import grpc
import grpc._channel
import store_pb2_grpc
from grpc import StatusCode
from store_pb2 import Entry

SHORT_S = 1.5
"""A deadline that is meant to expire, after the call has arrived."""
LONG_S = 60
METADATA = (("k", "v"), ("k", "w"), ("raw-bin", b"\xff\0"))
SCENARIOS = []


async def resolved(value):
    return await value if inspect.isawaitable(value) else value


async def until(condition):
    async with asyncio.timeout(LONG_S):
        while not condition():  # noqa: ASYNC110  # other threads change it
            await asyncio.sleep(0.02)


async def outcome(function, *arguments, details=False, **keywords):
    try:
        result = await resolved(function(*arguments, **keywords))
        return result.result() if isinstance(result, grpc.Future) else result
    except grpc._channel._InactiveRpcError as error:
        return "inactive", error.code().name, details and error.details()
    except grpc.RpcError as error:
        return type(error).__name__, error.code().name, details and error.details()
    except (Exception, asyncio.CancelledError) as error:  # noqa: BLE001  # it is the observation
        return type(error).__name__


def pairs(metadata):
    return [(key, value) for key, value in metadata if key != "user-agent"]


class Bench:
    """A port, a channel to it, and handlers that do what the request says."""

    def __init__(self, api):
        self.is_async = api == "aio"
        self.api = grpc.aio if self.is_async else grpc
        with socket.create_server(("127.0.0.1", 0)) as free:
            self.port = free.getsockname()[1]
        self.target = f"127.0.0.1:{self.port}"
        self.channel = self.open()
        self.server = self.context = None
        self.seen = []
        self.release = Event()

    def open(self, **options):
        return self.api.insecure_channel(self.target, [(f"grpc.{name}", value) for name, value in options.items()])

    async def serve(self, workers=1, **keywords):
        self.server = self.api.server(ThreadPoolExecutor(workers), **keywords)
        handle = self.handle_async if self.is_async else self.handle
        methods = {
            "M": grpc.unary_unary_rpc_method_handler(handle, None, bytes),
            "Threaded": grpc.unary_unary_rpc_method_handler(self.handle),
            "Typed": grpc.unary_unary_rpc_method_handler(handle, Entry.FromString, Entry.SerializeToString),
        }
        self.server.add_generic_rpc_handlers([grpc.method_handlers_generic_handler("S", methods)])
        store_pb2_grpc.add_StoreServicer_to_server(store_pb2_grpc.StoreServicer(), self.server)
        assert self.server.add_insecure_port(self.target) == self.port
        await resolved(self.server.start())

    def call(self, request, method="/S/M", channel=None, timeout=LONG_S, **keywords):
        return outcome((channel or self.channel).unary_unary(method), request, timeout=timeout, **keywords)

    def begin(self, request, **keywords):
        method = self.channel.unary_unary("/S/M")
        return (method if self.is_async else method.future)(request, **keywords)

    async def hold(self):
        """Return a call whose handler has started and waits for `release`."""
        call = self.begin(b"slow")
        await until(lambda: "started" in self.seen)
        return call

    def handle(self, request, context):
        if request == b"abort":
            context.abort(StatusCode.ABORTED, "no")
        if request == b"caught abort":
            with suppress(Exception):
                context.abort(StatusCode.ABORTED, "no")
        if request in (b"slow", b"meta"):
            context.send_initial_metadata(METADATA)
        if request == b"slow":
            context.add_callback(lambda: self.seen.append("ended"))
            self.context = context
            self.seen.append("started")
            self.release.wait()
        return self.respond(request, context)

    async def handle_async(self, request, context):
        if request == b"abort":
            await context.abort(StatusCode.ABORTED, "no")
        if request == b"caught abort":
            with suppress(Exception):
                await context.abort(StatusCode.ABORTED, "no")
        if request in (b"slow", b"meta"):
            await context.send_initial_metadata(METADATA)
        if request == b"slow":
            context.add_done_callback(lambda _: self.seen.append("ended"))
            self.context = context
            self.seen.append("started")
            await until(self.release.is_set)
        return self.respond(request, context)

    def respond(self, request, context):
        self.seen.append(request)
        context.set_trailing_metadata(METADATA[1:])
        if request in (b"code", b"code and raise", b"code and none"):
            context.set_code(StatusCode.NOT_FOUND)
            context.set_details("gone")
        match request:
            case b"raise" | b"code and raise":
                raise KeyError("x")
            case b"none" | b"code and none":
                return None
            case b"meta":
                metadata = context.invocation_metadata()
                return repr([pairs(metadata), "user-agent" in dict(metadata)]).encode()
            case b"peer":
                return context.peer().encode()
            case b"remaining":
                remaining_s = context.time_remaining()
                return repr(remaining_s and remaining_s < 2 * LONG_S).encode()
        return request


@SCENARIOS.append
async def replies(bench):
    await bench.serve()
    yield "unknown method", await bench.call(b"a", "/S/X", details=True)
    requests = (
        b"\xff\n",
        b"",
        b"raise",
        b"code",
        b"code and raise",
        b"code and none",
        b"none",
        b"abort",
        b"caught abort",
    )
    for request in requests:
        yield request, await bench.call(request, details=True)
    for request in b"abort", b"caught abort", b"a", b"code", b"none":
        yield f"threaded {request}", await bench.call(request, "/S/Threaded", details=True)
    yield "large", await bench.call(bytes(1 << 20)) == bytes(1 << 20)
    yield "compressed", await bench.call(b"a", compression=grpc.Compression.Gzip)
    yield "continued after abort", b"abort" in bench.seen


@SCENARIOS.append
async def messages(bench):
    await bench.serve()
    typed = bench.channel.unary_unary("/S/Typed", Entry.SerializeToString, Entry.FromString)
    yield "protobuf", await outcome(typed, request=Entry(key="x"))
    yield "wrong type", await outcome(typed, 7)
    yield "bad request", await bench.call(b"\xff", "/S/Typed")
    yield "bad response", await outcome(bench.channel.unary_unary("/S/M", None, Entry.FromString), b"\xff")
    yield "generated", await outcome(store_pb2_grpc.StoreStub(bench.channel).Get, Entry(), details=True)


@SCENARIOS.append
async def metadata(bench):
    await bench.serve()
    for request in b"meta", b"code":
        call = bench.begin(request, metadata=METADATA)
        yield request, await outcome(lambda call=call: call)
        yield f"initial {request}", pairs(await resolved(call.initial_metadata()))
        yield f"trailing {request}", pairs(await resolved(call.trailing_metadata()))
    for pair in ("Upper", "v"), ("k", "\n"), ("k", 1), ("k", b"v"), ("k-bin", "v"):
        yield pair, await bench.call(b"a", metadata=[pair])


@SCENARIOS.append
async def deadlines(bench):
    await bench.serve()
    yield "remaining", await bench.call(b"remaining")
    yield "remaining without one", await bench.call(b"remaining", timeout=None)
    yield "past", await bench.call(b"past", timeout=-1)
    yield "slow", await bench.call(b"slow", timeout=SHORT_S)
    yield "queued", await bench.call(b"queued", timeout=LONG_S if bench.is_async else SHORT_S)
    await until(lambda: "ended" in bench.seen)
    await bench.call(b"", "/S/X")  # it follows the cancellation on the connection, and needs no worker
    bench.release.set()
    await bench.call(b"last")
    yield "handler finished after its deadline", b"slow" in bench.seen
    yield "queued call ran", b"queued" in bench.seen


@SCENARIOS.append
async def futures(bench):
    await bench.serve(workers=2)
    call = await bench.hold()
    call.add_done_callback(lambda done: bench.seen.append(done is call))
    yield "pending", (call.done(), call.cancelled(), call.time_remaining())
    yield "overtaken", await bench.call(b"a")
    if not bench.is_async:
        yield "wait", await outcome(call.result, 0.01)
        response, finished = bench.channel.unary_unary("/S/M").with_call(b"a")
        yield "with_call", (response, finished.code(), pairs(finished.trailing_metadata()))
    bench.release.set()
    yield "result", await outcome(lambda: call)
    await until(lambda: True in bench.seen)
    yield "done", (call.done(), call.cancel(), await resolved(call.code()), await resolved(call.details()))


@SCENARIOS.append
async def cancellation(bench):
    await bench.serve()
    call = await bench.hold()
    call.add_done_callback(lambda _: bench.seen.append("callback"))
    yield "cancel", (call.cancel(), call.cancelled(), await resolved(call.code()), await resolved(call.details()))
    yield "result", await outcome(lambda: call)
    await until(lambda: "ended" in bench.seen and "callback" in bench.seen)
    yield "context", (bench.context.cancelled(), bench.context.done()) if bench.is_async else bench.context.is_active()
    bench.release.set()


@SCENARIOS.append
async def abandoned_call(bench):
    await bench.serve()
    if bench.is_async:
        yield "wait_for", await outcome(asyncio.wait_for, await bench.hold(), 0.01)
    else:
        await bench.hold()
    yield "is cancelled", await outcome(until, lambda: "ended" in bench.seen)


@SCENARIOS.append
async def backoff(bench):
    bench.channel = bench.open(initial_reconnect_backoff_ms=600_000, max_reconnect_backoff_ms=600_000)
    yield "server down", await bench.call(b"a")
    await bench.serve()
    yield "server just came up", await bench.call(b"a")
    same = bench.open(initial_reconnect_backoff_ms=600_000, max_reconnect_backoff_ms=600_000)
    yield "new channel with the same options", await bench.call(b"a", channel=same)
    yield "new channel with other options", await bench.call(b"a", channel=bench.open())


@SCENARIOS.append
async def wait_for_ready(bench):
    yield "expires", await bench.call(b"expired", timeout=0.2, wait_for_ready=True)
    yield "fails fast", await bench.call(b"failed")
    call = bench.begin(b"a", wait_for_ready=True)
    await bench.serve()
    yield "waits", await outcome(lambda: call)
    yield "served", bench.seen


@SCENARIOS.append
async def readiness(bench):
    def ready(timeout):
        if bench.is_async:
            return asyncio.wait_for(bench.channel.channel_ready(), timeout)
        return grpc.channel_ready_future(bench.channel).result(timeout)

    yield "not ready", await outcome(ready, 0.3)
    await bench.serve()
    yield "ready", await outcome(ready, LONG_S)


@SCENARIOS.append
async def connectivity(bench):
    def reaches(name):
        return outcome(until, lambda: name in [each.name for each in latest()])

    def latest():
        return [bench.channel.get_state()] if bench.is_async else states[-1:]

    states = []
    if not bench.is_async:
        bench.channel.subscribe(states.append)
    yield "idle", await reaches("IDLE")
    await bench.call(b"a")
    yield "failed", await reaches("TRANSIENT_FAILURE")
    await bench.serve()
    yield "reconnects without a call", await reaches("READY")
    await resolved(bench.server.stop(None))
    yield "idle again", await reaches("IDLE")
    await bench.serve()
    yield "no backoff after a lost connection", await bench.call(b"a")


@SCENARIOS.append
async def channels(bench):
    await bench.serve()
    peer = await bench.call(b"peer")
    yield "peer", peer.rpartition(b":")[0]
    yield "shared", await bench.call(b"peer", channel=bench.open()) == peer
    yield "not shared", await bench.call(b"peer", channel=bench.open(use_local_subchannel_pool=1)) == peer
    for host in "localhost", "dns:///127.0.0.1", "ipv4:127.0.0.1":
        yield host, await bench.call(b"a", channel=bench.api.insecure_channel(f"{host}:{bench.port}"))
    yield "keepalive", await bench.call(b"a", channel=bench.open(keepalive_time_ms=10_000, enable_retries=0))
    method = bench.channel.unary_unary("/S/M")
    if bench.is_async:
        async with bench.channel:
            call = await bench.hold()
    else:
        yield "intercepted", await bench.call(b"a", channel=grpc.intercept_channel(bench.channel, Doubling()))
        with bench.channel:
            call = await bench.hold()
    yield "closed in mid-call", await outcome(lambda: call)
    yield "closed", await outcome(method, b"a")


class Doubling(grpc.UnaryUnaryClientInterceptor):
    def intercept_unary_unary(self, continuation, details, request):
        return continuation(details, request * 2)


@SCENARIOS.append
async def limits(bench):
    options = [("grpc.max_receive_message_length", 30), ("grpc.max_send_message_length", 20), ("grpc.so_reuseport", 0)]
    await bench.serve(workers=2, options=options)
    for size in 20, 21, 31:
        yield size, (await bench.call(bytes(size)), bytes(size) in bench.seen)
    yield "send", await bench.call(b"abc", channel=bench.open(max_send_message_length=2))
    yield "receive", await bench.call(b"abc", channel=bench.open(max_receive_message_length=2))
    yield "port in use", await outcome(bench.api.server(ThreadPoolExecutor(1)).add_insecure_port, bench.target)


@SCENARIOS.append
async def concurrency_limit(bench):
    await bench.serve(workers=2, maximum_concurrent_rpcs=1)
    call = await bench.hold()
    yield "second call", await bench.call(b"a", details=True)
    call.cancel()


@SCENARIOS.append
async def stop_at_once(bench):
    await bench.serve()
    call = await bench.hold()
    yield "running", await resolved(bench.server.wait_for_termination(0.01))
    await resolved(bench.server.stop(None))
    yield "in flight", await outcome(lambda: call)
    yield "terminated", await resolved(bench.server.wait_for_termination())
    yield "later", await bench.call(b"a")


@SCENARIOS.append
async def stop_with_grace(bench):
    await bench.serve(workers=2)
    call = await bench.hold()
    stopping = asyncio.create_task(resolved(bench.server.stop(LONG_S)))
    yield "still running", await resolved(bench.server.wait_for_termination(SHORT_S))
    yield "new call", await bench.call(b"a")
    bench.release.set()
    yield "in flight", await outcome(lambda: call)
    event = await stopping
    yield "stopped", event and event.wait(LONG_S / 2)


@SCENARIOS.append
async def grace_expires(bench):
    await bench.serve()
    call = await bench.hold()
    await resolved(bench.server.stop(0.2))
    yield "in flight", await outcome(lambda: call)


@SCENARIOS.append
async def dropped_server(bench):
    def is_closed():
        with socket.socket() as probe:
            return probe.connect_ex(("127.0.0.1", bench.port))

    await bench.serve()
    bench.server = None
    yield "stops", await outcome(until, is_closed)


async def observe(api):
    logging.disable()
    table = {}
    for scenario in SCENARIOS:
        bench = Bench(api)
        try:
            async for label, value in scenario(bench):
                table[f"{scenario.__name__}: {label}"] = repr(value)
        finally:
            bench.release.set()
        await resolved(bench.channel.close())
        if bench.server:
            await resolved(bench.server.stop(None))
    return table


SERVICE = SimpleNamespace(
    start=lambda _: None, connect=None, perform=lambda _, call: asyncio.run(observe(call.action)), definite=()
)

if __name__ == "__main__":
    json.dump(asyncio.run(observe(sys.argv[1])), sys.stdout, indent=1)
