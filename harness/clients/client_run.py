"""Runs a workload with one thread per client, and records the history."""

from __future__ import annotations

import time
from collections.abc import Callable, Mapping
from concurrent.futures import FIRST_EXCEPTION, Future, wait
from functools import partial
from typing import Any, Final

from ...histories.event import Process
from ...histories.open_operation import OpenOperation
from ...histories.recorder import Recorder
from ...specs.model import Call
from ...specs.workloads import Attempt, Workload
from .call_thread import CallThread
from .loop import ClientLoop
from .recording import RecordingClient
from .stalls import Stalls

BLOCKED_AFTER_S: Final = 0.3
"""The time after which a turn that may block is taken to be blocked, and the next turn starts."""

POLL_S: Final = 0.05
TRIES_MAX: Final = 10
"""The number of tries for a final read. After one has used them all, the others get two."""

RETRY_DELAY_S: Final = 0.01


class _StoppedError(Exception):
    """Ends the work of a client that was given up."""


class ThreadClient(RecordingClient):
    """A client that calls the user's function on its own thread.

    Attributes:
        open_call: The call in progress and the time at which it began, or None.
        is_stopped: Whether the client must make no more calls.
        has_given_up: Whether a call failed in all of its tries.
    """

    def __init__(
        self,
        invoke: Callable[[Call], Any],
        workload: Workload,
        recorder: Recorder,
        number: int,
        clients: int,
        seed: int,
    ) -> None:
        super().__init__(workload.model, recorder, number, clients, seed)
        self._invoke, self._workload = invoke, workload
        self._stalls = Stalls(invoke, seed, number)
        self.thread = CallThread()
        self.open_call: tuple[Call, float] | None = None
        self.is_stopped = self.has_given_up = False

    def perform(self, call: Call) -> Attempt:
        """Try the call once and record it.

        Raises:
            UsageError: The result is not a JSON value, or cannot be recorded.
        """
        if self.is_stopped:
            raise _StoppedError
        return self.record(call, partial(self._call, call), process=self.number)

    def _call(self, call: Call, operation: OpenOperation) -> Any:
        process = operation.process if self._workload.by_process else self.number
        invoke = partial(self._invoke, Call(call.action, call.key, call.argument, process))
        self.open_call = call, time.monotonic()
        try:
            return self._stalls.call(call.action, invoke, self.stall_limit_s)
        finally:
            self.open_call = None

    def insist(self, call: Call) -> Attempt:
        attempt = self.perform(call)
        for _ in range(1 if self.has_given_up else TRIES_MAX - 1):
            if attempt.is_ok:
                break
            time.sleep(0 if self.has_given_up else RETRY_DELAY_S)
            attempt = self.perform(call)
        self.has_given_up |= not attempt.is_ok
        return attempt


class ClientRun:
    """One run of a workload.

    A client whose call does not return within `timeout_s` is stopped, and its operation stays pending. A `reader` makes
    only the final reads; by default the first client that still runs does. It records them in `final_session`, if given.

    Attributes:
        stuck: The calls that did not return in time.
        uncovered: The number of acknowledged writes that the final reads did not cover.
        have_reads_failed: Whether a final read failed or could not be made.
    """

    def __init__(
        self,
        workload: Workload,
        clients: list[ThreadClient],
        timeout_s: float,
        reader: ThreadClient | None = None,
        final_session: Process | None = None,
    ) -> None:
        self._workload, self._clients, self._timeout_s = workload, clients, timeout_s
        self._reader = reader
        self._final_session = final_session
        self.stuck: list[Call] = []
        self.uncovered, self.have_reads_failed = 0, False

    def perform(self, operations: int) -> None:
        """Run all phases, with about `operations` calls per client in the concurrent one."""
        loop = ClientLoop(self._workload, self._clients, seed=self._clients[0].seed, timeout_s=self._timeout_s)
        try:
            self._open()
            self._wait(self._start(partial(loop.run, operations=operations), *self._clients))
            self._wait(self._start(self._workload.closing, *self._running()[-1:]))
            self._read_back()
        finally:
            for client in filter(None, {*self._clients, self._reader}):
                client.is_stopped = True
                client.thread.close()

    def _open(self) -> None:
        started: dict[Future[Any], ThreadClient] = {}
        for turn in self._workload.opening(len(self._clients)):
            current = self._start(turn.act, self._clients[turn.client % len(self._clients)])
            started |= current
            if turn.may_block:
                wait(current, BLOCKED_AFTER_S)
            else:
                self._wait(current)
        self._wait(started)

    def _read_back(self) -> None:
        attempts = [attempt for client in self._clients for attempt in client.attempts]
        self.uncovered = sum(each.is_ok and self._workload.may_have_written(each) for each in attempts)
        self.have_reads_failed = True
        if self._reader is not None and self._running():
            self._clients = [self._reader, *self._clients]
        for reader in self._running()[:1]:
            reader.has_given_up = False
            reader.session = self._final_session
            (future,) = started = self._start(partial(self._workload.read_back, attempts=attempts), reader)
            self._wait(started)
            if not reader.is_stopped:
                self.uncovered, self.have_reads_failed = future.result(), reader.has_given_up

    def _running(self) -> list[ThreadClient]:
        return [client for client in self._clients if not client.is_stopped]

    def _start(self, act: Callable[[ThreadClient], Any], *clients: ThreadClient) -> dict[Future[Any], ThreadClient]:
        return {client.thread.submit(partial(act, client)): client for client in clients}

    def _wait(self, started: Mapping[Future[Any], ThreadClient]) -> None:
        """Wait until each client has finished or is stopped, and raise the first error of a client's thread."""
        pending = set(started)
        while pending := {future for future in pending if not started[future].is_stopped}:
            done, pending = wait(pending, POLL_S, FIRST_EXCEPTION)
            for future in done:
                future.result()
            for client in self._running():
                if (call := client.open_call) is not None and time.monotonic() - call[1] > self._timeout_s:
                    client.is_stopped = True
                    self.stuck.append(call[0])
