"""The concurrent phase of `exercise`, `live` and `sql`.

The loop mixes three kinds of load, because each finds bugs that the others miss. In a synchronized round, all clients
begin one step at the same moment and on the same key. In a free round, each makes several steps at its own pace. In some
rounds of either kind, calls stall inside the client.

The world owns the threads, and calls `ClientLoop.run` on one for each client. Any thread may call `stop`.
"""

from __future__ import annotations

import threading
import time
from collections.abc import Callable, Iterator, Sequence
from math import inf
from typing import Final, Generic, TypeVar

from ...specs.model import Call
from ...specs.workloads import Attempt, Client, Workload
from ..randomness import SeededRng, stream
from .recording import RecordingClient
from .rounds import Round, Rounds
from .stalls import stall_limit

C = TypeVar("C", bound=RecordingClient)

IDLE_STEPS_MAX: Final = 100
"""The number of consecutive steps without a call after which a client stops, or waits if the loop has a rate."""

OVERDUE_MAX_S: Final = 0.25
"""How far a client may fall behind its schedule, so that a timeout is not followed by a burst."""


class ClientLoop(Generic[C]):
    """Repeats the workload's step on each client, until `stop` is called or the client has made its operations.

    Args:
        timeout_s: The world's timeout for a call. Stalls stay far below it.
        rate: The average number of calls per second of all clients together.
        runs_freely: Returns whether rounds and stalls are suspended. Called before each step.
        before_write: Called before each call of a write action. It may block, to hold the write back.
        extra_call: Called before each step. The client makes the call that it returns, if any, in place of the step.
    """

    def __init__(
        self,
        workload: Workload,
        clients: Sequence[C],
        *,
        seed: int,
        timeout_s: float,
        rate: float = inf,
        runs_freely: Callable[[], bool] = lambda: False,
        before_write: Callable[[], object] = lambda: None,
        extra_call: Callable[[C], Call | None] = lambda _client: None,
    ) -> None:
        self._workload, self._extra_call = workload, extra_call
        self._seed, self._gap_s = seed, len(clients) / rate
        self._rounds = Rounds((client.number for client in clients), seed, stall_limit(timeout_s, len(clients)))
        self._runs_freely, self._before_write = runs_freely, before_write
        self._stopped = threading.Event()

    def stop(self) -> None:
        """Let each client complete its step without delay, give back what it holds, and return from `run`."""
        self._stopped.set()
        self._rounds.close()

    def run(self, client: C, operations: float = inf) -> None:
        """Run one client on this thread."""
        pacer = _Pacer(self._gap_s, SeededRng(stream(self._seed, "gaps", str(client.number))))
        looping = _LoopClient(client, pacer, self._perform)
        end, idle_steps = len(client.attempts) + operations, 0
        try:
            for current in self._round_of_each_step(client, pacer):
                before = len(client.attempts)
                self._sleep_until(current.start_s if current.is_synchronized else pacer.due_s)
                if self._stopped.is_set():
                    break
                looping.enter(current)
                if call := self._extra_call(client):
                    looping.perform(call)
                else:
                    self._workload.step(looping)
                idle_steps = idle_steps + 1 if len(client.attempts) == before else 0
                is_idle = idle_steps >= IDLE_STEPS_MAX
                if len(client.attempts) >= end or (is_idle and not self._gap_s):
                    break
                if is_idle:
                    pacer.advance()
        finally:
            looping.enter(Round())
            self._rounds.leave(client.number)
        self._workload.finish(client)

    def _round_of_each_step(self, client: C, pacer: _Pacer) -> Iterator[Round]:
        while True:
            while self._runs_freely():
                self._rounds.leave(client.number)
                yield Round()
            current = self._rounds.join(client.number, pacer.due_s)
            for _ in range(current.steps):
                yield current
                if self._rounds.current is not current or self._runs_freely():
                    break

    def _perform(self, looping: _LoopClient[C], send: Callable[[Call], Attempt], call: Call) -> Attempt:
        if looping.client.skips(call):
            return send(call)
        if not looping.round.is_synchronized:  # otherwise the gaps delay the next round, so the calls stay together
            self._sleep_until(looping.pacer.due_s)
        if call.action in self._workload.write_actions:
            self._before_write()
        looping.pacer.advance()
        return send(call)

    def _sleep_until(self, time_s: float) -> None:
        if (delay_s := time_s - time.monotonic()) > 0:
            self._stopped.wait(delay_s)


class _Pacer:
    """The times at which one client's calls are due, with random gaps of `gap_s` on average."""

    def __init__(self, gap_s: float, rng: SeededRng) -> None:
        self._gap_s, self._rng = gap_s, rng
        self.due_s = time.monotonic() + gap_s * rng.random()

    def advance(self) -> None:
        self.due_s = max(self.due_s, time.monotonic() - OVERDUE_MAX_S) + 2 * self._gap_s * self._rng.random()


class _LoopClient(Client, Generic[C]):
    """A client as the workload sees it: it draws as the round says, and its calls go through the loop."""

    def __init__(
        self, client: C, pacer: _Pacer, perform: Callable[[_LoopClient[C], Callable[[Call], Attempt], Call], Attempt]
    ) -> None:
        super().__init__(client.number, client.clients, client.below)
        self.client, self.pacer, self._perform = client, pacer, perform
        self.attempts, self.round = client.attempts, Round()

    def enter(self, current: Round) -> None:
        self.round, self.round_key, self.client.stall_limit_s = current, current.key, current.stall_limit_s
        seed = current.shared_seed
        self.below = self.client.below if seed is None else SeededRng(stream(seed, "step")).below

    def perform(self, call: Call) -> Attempt:
        return self._perform(self, self.client.perform, call)

    def insist(self, call: Call) -> Attempt:
        return self._perform(self, self.client.insist, call)

    def unique(self) -> int:
        return self.client.unique()
