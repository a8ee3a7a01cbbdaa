"""A shop whose stock becomes negative, and a server that hangs after a crash, each with its correct version."""

import asyncio
import json
import logging
import socket
import sysconfig
import threading
import time
from concurrent.futures import ThreadPoolExecutor
from contextlib import suppress
from dataclasses import replace
from importlib.machinery import SourceFileLoader
from pathlib import Path
from types import FunctionType

from upheld import Service

LOCK = threading.RLock()


class Broken(AssertionError):
    pass


def serve(handle):
    with socket.socket(type=socket.SOCK_DGRAM) as server:
        server.bind(("", 53))
        while True:
            data, sender = server.recvfrom(1000)
            server.sendto(json.dumps(handle(*json.loads(data)[:3])).encode(), sender)


def perform(_, call):
    with socket.socket(type=socket.SOCK_DGRAM) as client:
        client.sendto(json.dumps(call).encode(), (call.node, 53))
        return json.loads(client.recv(1000))  # the blocked line


def start_shop(machine):
    state = machine.state
    state.update(stock=30, sold=0)

    def handle(_action, _key, amount):
        with LOCK:
            if state["stock"] >= (amount if machine.settings.get("checks") else 1):
                state["stock"] -= amount
                time.sleep(0.001)
                state["sold"] += amount

    serve(handle)


def is_consistent(machine):
    with LOCK:
        return machine.state["stock"] >= 0 and machine.state["stock"] + machine.state["sold"] == 30


OVERSELLS = Service(start_shop, perform, actions="buy", invariant=is_consistent, nodes=1, faults=(), time_scale=1)
SHOP = replace(OVERSELLS, settings={"checks": True})
NEVER_CHECKED = replace(SHOP, invariant=lambda _: time.sleep(1))
CHECKED_AT_FIRST = replace(SHOP, invariant=lambda machine: time.sleep(1) if machine.state["sold"] else None)
RETURNS_COROUTINE = replace(SHOP, invariant=lambda _: asyncio.sleep(0, result=False))
RETURNS_GENERATOR = replace(SHOP, invariant=lambda machine: (each >= 0 for each in machine.state.values()))
RETURNS_BOOLEANS = replace(SHOP, invariant=lambda _: [True, False])
MISSPELLED = replace(SHOP, invariant=lambda machine: machine.state["stok"] >= 0)
RETURNS_ZERO = replace(SHOP, invariant=lambda _: 0)
RAISES_LATER = replace(SHOP, invariant=lambda machine: fail(KeyError) if machine.state["sold"] > 9 else None)
EXITS = replace(SHOP, invariant=lambda _: fail(SystemExit))


def fail(kind=AssertionError):
    raise kind("out of stock")


async def fail_in_task():
    fail()


async def keep_task(machine):
    machine.state["task"] = asyncio.create_task(fail_in_task())
    await asyncio.sleep(0.01)


def catch(kind, handler):
    try:
        fail(kind)
    except Exception:  # noqa: BLE001
        handler("failed")


def catch_by_name():
    try:
        fail()
    except AssertionError:
        logging.getLogger().exception("rejected")


def raise_and_swallow():
    with suppress(Exception):
        raise AssertionError("out of stock")


class Translator(SourceFileLoader):
    def path_stats(self, _path):
        raise OSError  # so that no bytecode is cached

    def source_to_code(self, _data, path, _name):
        return compile("", path, "exec")


def load_with_hook():
    if Translator("translated", __file__).get_code("translated").co_names:
        threading.Thread(target=fail).start()


def call_in_library(function):
    file = Path(sysconfig.get_path("purelib"), "library.py")
    return FunctionType(function.__code__.replace(co_filename=str(file)), globals())()


def check(value):
    assert value, "out of stock"


def wrap():
    with suppress(RuntimeError):
        rethrow()


def rethrow():
    try:
        check(0)
    except:  # noqa: E722
        raise RuntimeError from None


def clean_up():
    try:
        check(0)
    finally:
        time.sleep(0.01)


def expect(function):
    with suppress(AssertionError):
        function()


def swallow(function):
    with suppress(Exception):
        function()


async def await_expected():
    with suppress(AssertionError):
        await asyncio.create_task(fail_in_task())


class Silence:
    def __enter__(self):
        pass

    def __exit__(self, *_):
        return True


def silence():
    with Silence():
        check(0)


def call_from_pydantic():
    """Stand in for pydantic, whose C code calls a validator and catches its assertion."""
    scope = {"__name__": "pydantic.main", "silence": silence}
    FunctionType((lambda: silence()).__code__, scope)()  # noqa: PLW0108


PLACES = {
    "raised and swallowed": lambda _: raise_and_swallow(),
    "import hook": lambda _: load_with_hook(),
    "wrapped": lambda _: wrap(),
    "swallowed after a wait": lambda _: swallow(clean_up),
    "expected after a wait": lambda _: expect(clean_up),
    "expected from a task": lambda _: asyncio.run(await_expected()),
    "expected from an executor": lambda _: expect(ThreadPoolExecutor().submit(fail).result),
    "validator": lambda _: call_from_pydantic(),
    "vanished": lambda _: silence(),
    "named": lambda _: catch_by_name(),
    "library": lambda _: call_in_library(catch_by_name),
    "thread": lambda _: threading.Thread(target=fail, args=[Broken]).start(),
    "task": lambda machine: asyncio.run(keep_task(machine)),
    "executor": lambda _: ThreadPoolExecutor().submit(fail),
    "logged": lambda _: catch(AssertionError, logging.error),
    "handled": lambda _: catch(AssertionError, len),
    "other": lambda _: catch(KeyError, logging.error),
    "main": lambda _: asyncio.run(fail_in_task()),
}


def start_and_fail(machine):
    PLACES.get(machine.settings["place"], id)(machine)
    serve(lambda *_: None)


def perform_and_fail(machine, call):
    if machine.settings["place"] == "client":
        fail()
    if machine.settings["place"] == "declared":
        fail(Broken)
    return perform(machine, call)


ASSERTING = replace(OVERSELLS, start=start_and_fail, perform=perform_and_fail, invariant=bool, definite=Broken)


def fail_if_alone(machine, call):
    """Fail in the run that measures the timing, which is the only one with a single client."""
    if not is_known("c1"):
        threading.Thread(target=fail).start()
        time.sleep(0.001)
    return perform(machine, call)


def is_known(host):
    with suppress(OSError):
        return socket.gethostbyname(host)


FAILS_IN_PROBE = replace(SHOP, perform=fail_if_alone, runs=2)
VANISHES = replace(ASSERTING, settings={"place": "vanished"}, runs=1)
FAILS_AT_START = replace(ASSERTING, settings={"place": "main"})


def start_register(machine):
    """Keep a register in a file. After a restart, hang or reject writes if the settings say so."""
    problem = machine.settings.get("problem") if Path("started").exists() else None
    Path("started").touch()
    if problem == "hang":
        threading.Event().wait()  # the hanging line

    def handle(action, _key, value):
        if action == "write":
            Path("new").write_text(json.dumps(value))
            Path("new").replace("value")
        return json.loads(Path("value").read_text()) if Path("value").exists() else None

    serve(lambda action, *rest: "refused" if (action, problem) == ("write", "read-only") else handle(action, *rest))


def perform_or_raise(machine, call):
    socket.setdefaulttimeout(machine.settings.get("timeout"))
    if (result := perform(machine, call)) == "refused":
        raise PermissionError
    return result


RECOVERS = Service(
    start_register, perform_or_raise, model="register", nodes=1, faults="crash", time_scale=1, must_recover=True
)
HANGS = replace(RECOVERS, settings={"problem": "hang"})
READ_ONLY = replace(RECOVERS, settings={"problem": "read-only"})
CONVERGES = replace(RECOVERS, consistency="eventual")
NO_TIMEOUT = replace(RECOVERS, must_finish=True)
TIMES_OUT = replace(NO_TIMEOUT, settings={"timeout": 1})
REAL_SERVER = replace(RECOVERS, start=lambda _: socket.create_connection(("localhost", 6379)))


def perform_or_break(machine, call):
    """After an error, every client but the first stays broken: it fails, or later waits for a slot in its pool."""
    if "broken_at" in machine.state and machine.name != "c0":
        if machine.settings["problem"] == "leak" and time.monotonic() > machine.state["broken_at"] + 2:
            threading.Event().wait()  # the leaked slot
        raise ConnectionError
    try:
        socket.setdefaulttimeout(0.1)
        return perform(machine, call)
    except OSError:
        machine.state["broken_at"] = time.monotonic()
        raise


BREAKS = replace(RECOVERS, perform=perform_or_break, settings={"problem": "error"})
BREAKS_WITHOUT_MODEL = replace(BREAKS, model=None, actions="read", invariant=bool)
LEAKS = replace(BREAKS, settings={"problem": "leak"})
TIMES_OUT_LATE = replace(NO_TIMEOUT, settings={"timeout": 30})


def start_queue(_):
    items = []

    def handle(action, _key, value):
        if action == "enqueue":
            return items.append(value)
        return items.pop(0) if items else "refused"

    serve(handle)


RAISES_IF_EMPTY = replace(
    RECOVERS, start=start_queue, model="queue", actions=["enqueue", "dequeue"], definite=PermissionError
)


async def start_echo(_):
    async def echo(reader, writer):
        while data := await reader.read(1):
            writer.write(data)

    return await asyncio.start_server(echo, port=80, host="0.0.0.0")  # it is simulated


def perform_with_pool(pool, _):
    """Use the oldest of 12 connections, and drop it if it is broken."""
    pool += [] if pool else [socket.create_connection(("n1", 80), timeout=0.1) for _ in range(12)]
    connection = pool.pop(0)
    connection.sendall(b"x")
    connection.recv(1)
    pool.append(connection)


STALE_POOL = replace(BREAKS_WITHOUT_MODEL, start=start_echo, perform=perform_with_pool, connect=lambda _: [])


def start_worker(machine):
    """Serve on n1. The other node never listens, sets up its state late, and then spends its credit."""
    time.sleep(0.001)
    machine.state["credit"] = 1
    if machine.name == "n1":
        serve(lambda *_: None)
    while True:
        time.sleep(0.5)
        machine.state["credit"] -= 1


WORKER = replace(SHOP, start=start_worker, nodes=2, targets="n1", invariant=lambda node: node.state["credit"] >= 0)
WORKER_NEVER_CHECKED = replace(WORKER, invariant=lambda node: node.name == "n1")


def start_store(machine):
    """Keep a table in a file, and reject what does not apply to it. After a restart, refuse the action `stops`."""
    file = Path("table")
    stops, table = (machine.settings["stops"], json.loads(file.read_text())) if file.exists() else ("", {})

    def handle(action, key, value):
        is_rejected = (action == "delete" and key not in table) or (action == "cas" and table.get(key) != value[0])
        if action == stops or is_rejected:
            return "refused"
        if action == "get":
            return table.get(key)
        if action == "delete":
            del table[key]
        else:
            table[key] = value[1] if action == "cas" else value
        Path("new").write_text(json.dumps(table))
        Path("new").replace(file)
        return action == "cas" or None

    serve(handle)


STORE = replace(
    RECOVERS,
    start=start_store,
    model="kv",
    actions=["get", "put", "delete", "cas"],
    definite=PermissionError,
    settings={"stops": ""},
)
STOPS_GET, STOPS_PUT, STOPS_DELETE, STOPS_CAS = (
    replace(STORE, settings={"stops": each}) for each in ("get", "put", "delete", "cas")
)


def perform_after_repair(machine, call):
    """Refuse writes from within the fault phase until shortly before the earliest recovery deadline."""
    if call.action == "write" and 1.5 < time.time() - 1_600_000_000 < 11.9:
        raise PermissionError
    return perform(machine, call)


REPAIRS_SLOWLY = replace(RECOVERS, perform=perform_after_repair, must_recover=False)
PROBED_STORE, PROBED_PUT, PROBED_DELETE, PROBED_CAS, PROBED_QUEUE, PROBED_REGISTER = (
    replace(each, must_recover=False) for each in (STORE, STOPS_PUT, STOPS_DELETE, STOPS_CAS, RAISES_IF_EMPTY, RECOVERS)
)
PROBED_EVENTUAL = replace(READ_ONLY, consistency="eventual")
PROBED_SEQUENTIAL = replace(PROBED_STORE, consistency="sequential")
