"""The main thread of a machine, which starts a node or performs a client's operations."""

from __future__ import annotations

import asyncio
import importlib.util
import inspect
import json
import sys
from collections import deque
from collections.abc import Callable, Iterable, Mapping, Sequence
from dataclasses import replace
from functools import cache, partial
from operator import attrgetter
from pathlib import Path
from typing import Any, NoReturn

from ....commands.addresses import parse_addresses
from ....commands.server import REFUSED, Server
from ...description.definition import BootedProject, OptionChecks, cluster_of, is_async
from ...description.properties import UserProperty, properties_of
from ...machine import ADMIN, MAKE_SHARED, OBSERVER, Machine, ServiceCall
from ..core.errors import crash, describe, report_assertion
from ..core.link import LINK
from ..core.scheduler import SCHEDULER, wait
from ..core.shell_variables import restore_shell
from ..network.declared import declare
from ..network.stand_in_hosts import reach_stand_ins
from ..tracing.invariant import InvariantMonitor


def run_role(reference: str) -> NoReturn:
    """Import the service at `origin:NAME`, and run this machine's part of it."""
    machine = Machine(name=LINK.name, nodes=LINK.nodes, folder=Path(LINK.folder), settings=LINK.settings)
    client = _Client(machine)
    observe = _prepare_observer() if machine.name == OBSERVER else None
    OptionChecks.are_enabled = False
    BootedProject.content = LINK.project
    try:
        sys.argv[:] = [reference.rpartition(":")[0]]
        if not (LINK.launch and LINK.image):
            restore_shell()
        if LINK.launch:
            from .launch import load_python_node, run_container  # noqa: PLC0415  # other services must not pay for it

            if LINK.may_decline:
                run_container()
            load = cache(partial(_load, reference))
            node = load_python_node(load)
            cluster = cluster_of(load())  # the `start` of `node` has replaced it
            if cluster:
                reach_stand_ins(cluster.stand_ins)
            if cluster and machine.name in cluster.stand_ins:
                from ..stand_in import serve  # noqa: PLC0415  # as above

                node = replace(node, start=partial(serve, cluster, node.addresses), invariant=None)
            _run_node(node, machine)
        service = _load(reference)
        servers: Mapping[str, Server] = {}
        stand_ins: Mapping[str, str] = {}
        if cluster := cluster_of(service):
            from .commands import with_functions  # noqa: PLC0415  # other services must not pay for it

            service, servers = with_functions(service, cluster, machine, lambda: client.process)
            stand_ins = reach_stand_ins(cluster.stand_ins)
            LINK.stand_in_hosts = list(stand_ins)
            client.never_definite = (TimeoutError,)
            client.definite_if_unsent = REFUSED
        elif addresses := getattr(service, "addresses", None):
            declare(parse_addresses(addresses, machine.nodes))
        if machine.name in {*machine.nodes, ADMIN}:
            _run_node(service, machine)
        if observe:
            observe(properties_of(service), servers, stand_ins)
        client.run(service)
    except BaseException as error:  # noqa: BLE001  # it would end a real process too
        if LINK.has_sigterm:
            from .main_program import finalize  # noqa: PLC0415  # other runs must not pay for it

            finalize()
        crash(error, "in its main thread")


def _prepare_observer() -> Callable[[Sequence[UserProperty], Mapping[str, Server], Mapping[str, str]], NoReturn]:
    from .observer import PropertyCaller  # noqa: PLC0415  # other machines must not pay for it

    return PropertyCaller().run


def _load(reference: str) -> Any:
    origin, _, name = reference.rpartition(":")
    if not origin.endswith(".py"):
        return attrgetter(name)(importlib.import_module(origin))
    stem = Path(origin).stem
    spec = importlib.util.spec_from_file_location(f"{stem}_" if stem in sys.modules else stem, origin)
    assert spec is not None
    assert spec.loader is not None
    module = sys.modules[spec.name] = importlib.util.module_from_spec(spec)
    spec.loader.exec_module(module)
    return attrgetter(name)(module)


def _new_loop() -> asyncio.AbstractEventLoop:
    asyncio.set_event_loop(loop := asyncio.new_event_loop())
    return loop


def _run_node(service: Any, machine: Machine) -> NoReturn:
    """Start the node. If that returns, its threads and tasks continue, and the result stays referenced."""
    invariant = getattr(service, "invariant", None)
    is_target = machine.name in (getattr(service, "targets", ()) or machine.nodes)
    monitor = InvariantMonitor(invariant, machine, is_target=is_target) if invariant else None
    result, loop = service.start(machine), None
    if inspect.isawaitable(result):
        loop = _new_loop()
        result = loop.run_until_complete(result)
    if monitor:
        monitor.begin()
    # After SIGTERM, the program ends with `start`. If that had returned, it ends with its loop or its last thread.
    if not LINK.has_sigterm:
        if loop:
            loop.run_forever()
        while not wait(lambda: LINK.has_sigterm and (loop or not SCHEDULER.has_other_threads)):
            pass
    from .main_program import end_program  # noqa: PLC0415  # other runs must not pay for it

    end_program("start")


class _Client:
    """Performs operations one after another. The event loop of an async client also runs between them."""

    def __init__(self, machine: Machine) -> None:
        self._machine = machine
        self._connections: list[Any] = []
        self._calls: deque[tuple[int, ServiceCall]] = deque()
        self._loop: asyncio.AbstractEventLoop | None = None
        self._task: asyncio.Task[None] | None = None
        self._service: Any = None
        self.process = 0
        self.never_definite: tuple[type[BaseException], ...] = ()
        self.definite_if_unsent: tuple[type[BaseException], ...] = ()
        LINK.handlers.update(invoke=self._on_invoke, cancel=self._on_cancel, process=partial(setattr, self, "process"))

    def run(self, service: Any) -> NoReturn:
        self._service = service
        LINK.declared_assertions = tuple(each for each in service.definite if issubclass(each, AssertionError))
        if is_async(service):
            self._loop = loop = _new_loop()
            loop.call_soon(self._start_next)
            while True:
                loop.run_forever()
        while True:
            wait(lambda: self._calls)
            next(self._perform(*self._calls.popleft()).__await__(), None)  # it never suspends

    def _on_invoke(self, number: int, encoded: str) -> None:
        fields, shared = json.loads(encoded)
        call = ServiceCall(*fields)
        call.shared = shared
        self._calls.append((number, call))
        if self._loop is not None:
            self._loop.call_soon_threadsafe(self._start_next)

    def _on_cancel(self) -> None:
        """Cancel the operation. A blocking call cannot be cancelled, and an earlier cancellation may have been ignored."""
        if self._loop is None or self._task is None or self._calls:
            LINK.emit("stuck")
        else:
            self._loop.call_soon_threadsafe(self._task.cancel)

    def _start_next(self, _: object = None) -> None:
        if not self._calls:
            return
        if self._task is None or self._task.done():
            self._task = asyncio.create_task(self._perform(*self._calls.popleft()))
        else:
            self._task.add_done_callback(self._start_next)

    async def _perform(self, number: int, call: ServiceCall) -> None:
        service = self._service
        earlier_sends = LINK.sends
        is_making = call.action == MAKE_SHARED
        try:
            if not self._connections:
                connection = service.connect(self._machine) if service.connect else self._machine
                self._connections.append(
                    await self._awaited(connection) if inspect.iscoroutine(connection) else connection
                )
                LINK.emit("handshake_done")
            function = service.shared if is_making else service.perform
            result = function(self._connections[0], call)
            result = await self._awaited(result) if inspect.isawaitable(result) else result
        except (Exception, asyncio.CancelledError) as error:  # noqa: BLE001  # it is part of the history
            report_assertion(error, f"while performing {call.action}")
            definite = tuple(service.definite)
            # A call that retries or follows a redirect may have taken effect before a connection was refused.
            if LINK.sends == earlier_sends:
                definite += self.definite_if_unsent
            is_declared = isinstance(error, definite) and not isinstance(error, self.never_definite)
            is_definite = not self._connections or is_making or is_declared
            LINK.emit("failed", number, is_definite, *describe(error))
            return
        try:
            LINK.emit("completed", number, json.dumps(result, default=_as_json, allow_nan=False))
        except Exception:  # noqa: BLE001  # iterating over the result may raise anything
            LINK.emit("unencodable", number, f"{result!r:.60}")

    def _awaited(self, awaitable: Any) -> Any:
        if self._loop is None:
            LINK.end("refused", "the client returned an awaitable; define `perform` with `async def`")
        return awaitable


def _as_json(value: object) -> object:
    if isinstance(value, Mapping):
        return dict(value)
    if isinstance(value, Iterable) and not isinstance(value, bytes | bytearray | memoryview):
        return list(value)
    raise TypeError
