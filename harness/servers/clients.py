"""Clients for real servers. Each operation is tried once, and a timeout is recorded as indeterminate."""

from __future__ import annotations

import threading
import time
from collections.abc import Callable, Sequence
from concurrent.futures import wait
from dataclasses import dataclass, field
from functools import partial
from typing import Any, Final, TypeVar

from ...histories.errors import UsageError
from ...histories.event import Kind
from ...histories.open_operation import OpenOperation
from ...histories.recorder import SUCCESSOR, Recorder
from ...specs.model import Call, Model, is_pure
from ...specs.workloads import Attempt, Workload
from ..clients.call_thread import CallThread
from ..clients.recording import RecordingClient
from ..clients.stalls import Stalls
from ..commands.server import Answer, Server, takes_server
from ..randomness import SeededRng, stream
from .faults import FaultTargets

T = TypeVar("T")

RETRY_DELAY_S: Final = 0.1
"""The delay before a call that must succeed is tried again."""


def nodes_of_client(number: int, nodes: Sequence[T], clients: int) -> Sequence[T]:
    """Return the nodes that a client asks: its own, or all if there are too few clients for each node to have one."""
    return [nodes[number % len(nodes)]] if clients >= len(nodes) else nodes


def is_read(call: Call, model: Model[Any], workload: Workload | None) -> bool:
    """Return whether the call leaves the state unchanged, whatever its result."""
    if workload is None or hasattr(model, "is_pure"):
        return is_pure(model, call, 1) and is_pure(model, call, True)
    return call.action not in workload.write_actions


@dataclass(frozen=True, kw_only=True)
class ClientContext:
    """What the clients of one run share.

    Attributes:
        count: The number of clients, which keeps their values distinct.
        keeps_sessions: Whether a client stays in its session after an `info`.
        recovery_ns: The time for which a call that must succeed is retried.
        on_success: Called on a client's thread with the client, a successful attempt that has just been recorded, and
            the wall-clock time of its invocation.
        under_faults: Set until the faults end. The time for recovery counts only from then.
        writes_allowed: Set from the end of the opening, unless the probes hold writes back.
        stopped: Set when the run is over.
    """

    ask: Callable[..., Any]
    model: Model[Any]
    workload: Workload | None
    targets: FaultTargets
    recorder: Recorder
    now_ns: Callable[[], int]
    seed: int
    count: int
    keeps_sessions: bool
    timeout_s: float
    recovery_ns: int
    on_success: Callable[[LiveClient, Attempt, int], None]
    under_faults: threading.Event = field(default_factory=threading.Event)
    writes_allowed: threading.Event = field(default_factory=threading.Event)
    stopped: threading.Event = field(default_factory=threading.Event)


class LiveClient(RecordingClient):
    """One client. Each call goes to one of `servers`.

    Attributes:
        is_read_only: Whether it skips the workload's writes.
        skips_after_ns: The time after which it skips all of the workload's calls, or None.
        has_skipped: Whether it has skipped a call.
    """

    def __init__(self, context: ClientContext, number: int, servers: Sequence[Server], *, is_read_only: bool) -> None:
        super().__init__(context.model, context.recorder, number, context.count, context.seed)
        self.servers, self.is_read_only, self.has_skipped = servers, is_read_only, False
        self.skips_after_ns: int | None = None
        self._context, self._process, self._thread = context, number, CallThread()
        self._takes_server, self._timing = (
            takes_server(context.ask),
            SeededRng(stream(context.seed, "times", str(number))),
        )
        self._stalls = Stalls(context.ask, context.seed, number)

    def close(self) -> None:
        self._thread.close()

    def perform(self, call: Call) -> Attempt:
        if self.skips(call):
            self.has_skipped = True
            return Attempt(call, Kind.FAIL)
        return self.send(call, self._timing.choice(self.servers))

    def insist(self, call: Call) -> Attempt:
        deadline_ns = self._context.now_ns() + self._context.recovery_ns
        while not (attempt := self.perform(call)).is_ok and not self.skips(call):
            if self._context.under_faults.is_set():
                deadline_ns = self._context.now_ns() + self._context.recovery_ns
            if self._context.now_ns() > deadline_ns or self._context.stopped.wait(RETRY_DELAY_S):
                break
        return attempt

    def skips(self, call: Call) -> bool:
        context = self._context
        is_late = self.skips_after_ns is not None and context.now_ns() > self.skips_after_ns
        is_barred = self.is_read_only and not is_read(call, context.model, context.workload)
        return is_late or is_barred or context.stopped.is_set()

    def send(self, call: Call, server: Server) -> Attempt:
        """Try the call on this server now, and record it.

        Raises:
            UsageError: The result is not a JSON value or cannot be recorded.
        """
        node = server.name if self._takes_server else None
        invoked_ns = time.time_ns()
        attempt = self.record(call, partial(self._ask, call, server), process=self._process, node=node)
        if attempt.is_ok:
            self._context.on_success(self, attempt, invoked_ns)
        if attempt.outcome is Kind.INFO and not self._context.keeps_sessions:
            self._process += SUCCESSOR  # otherwise the recorder does this, and names the session
        return attempt

    def _ask(self, call: Call, server: Server, operation: OpenOperation) -> Any:
        try:
            result = self._call(Call(call.action, call.key, call.argument, operation.process), server)
        except TimeoutError:
            operation.indeterminate = True  # even if TimeoutError was declared definite
            raise
        if isinstance(result, Answer):
            operation.node, result = self._name_of(result.node), result.result
        return result

    def _call(self, call: Call, server: Server) -> Any:
        context = self._context
        arguments = (call, server) if self._takes_server else (call,)
        ask = partial(context.targets.calls.call, context.ask, *arguments, timeout_s=context.timeout_s + RETRY_DELAY_S)
        future = self._thread.submit(partial(self._stalls.call, call.action, ask, self.stall_limit_s))
        if wait([future], context.timeout_s).done:
            return future.result()
        self._thread.close()
        self._thread = CallThread()
        raise TimeoutError(f"no response within {context.timeout_s:g} s")

    def _name_of(self, node: object) -> str | None:
        """Return the name of the node in an `Answer`, or raise `UsageError`."""
        if node is None:
            return None
        if isinstance(node, Server):
            return node.name
        targets, text = self._context.targets, ":".join(map(str, node[:2])) if isinstance(node, tuple) else str(node)
        for server in targets.servers:
            addresses = (f"{server.host}:{port}" for port in targets.network.ports_of(server.name))
            if text == server.name or text.replace("localhost", "127.0.0.1") in addresses:
                return server.name
        raise UsageError(f"the node {node!r} of the client's Answer is not a server, its name or its `host:port`")
