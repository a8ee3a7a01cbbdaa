"""The workload for locks and semaphores. It works whether `acquire` blocks or returns false."""

from __future__ import annotations

import time
from collections import Counter
from collections.abc import Iterator, Sequence
from functools import partial
from math import inf
from typing import Any, Final

from ...histories.errors import UsageError
from ...histories.event import Kind
from ...histories.values import Map
from ..model import Call, Model, is_by_process, model_name
from ..objects.mutex import ReentrantMutex
from ..objects.semaphore import Semaphore
from .base import FILLED_SIZE_MAX, Attempt, Client, Turn, Workload

HOLD_S: Final = 0.0002
"""How long a client holds the lock, so that others try to acquire it meanwhile."""

LONG_HOLD_MAX_S: Final = 86_400


def set_long_holds(workload: Workload, seconds: float) -> None:
    """Make the workload hold some locks for this time, or raise `UsageError` if it cannot."""
    if not 0 <= seconds <= LONG_HOLD_MAX_S:
        raise UsageError(f"cannot hold locks for {seconds:g} s; give a time from 0 to {LONG_HOLD_MAX_S:,} s")
    if seconds and not isinstance(workload, LockWorkload):
        raise UsageError(f"the model {model_name(workload.model)} has no locks to hold; use a mutex or a semaphore")
    workload.long_hold_s = seconds


class LockWorkload(Workload):
    """Clients that release only what they have acquired, and never wait while they hold something.

    The one exception tests ownership: in the opening, a client tries to release an owned lock that another holds.
    The argument of each call on an owned lock names the client, so that the owner survives an `info`.

    With `long_hold_s`, the first holder of the opening keeps the lock for that time before another client tries to get it.
    Later holders do so too, with at least as much time between two long holds.
    """

    known_actions = frozenset({"acquire", "release"})
    clients_min = 2

    def __init__(self, model: Model[Any], actions: frozenset[str]) -> None:
        super().__init__(model, actions)
        self._is_owned, self.by_process = is_by_process(model), False
        self._is_reentrant = isinstance(model, ReentrantMutex)
        self.size = model.initial() if isinstance(model, Semaphore) else 1
        self._permits = self.size if self.size <= FILLED_SIZE_MAX else 1
        self._held: Counter[int] = Counter()
        self._next_long_hold_s = -inf

    def opening(self, clients: int) -> Iterator[Turn]:
        """Let one client take every permit, give one back and take it again. Then another tries to get one."""
        for holder in range(2):
            yield Turn(holder, partial(self._acquire, times=self._permits + self._is_reentrant))
            yield Turn(holder, self._release)
            yield Turn(holder, partial(self._acquire, times=int(not self._is_reentrant)))
            if self.long_hold_s and holder == 0:
                yield Turn(holder, self._keep)
            if clients > 1:
                if self._is_owned:
                    yield Turn(holder + 1, lambda client: self.perform_supported(client, self._call(client, "release")))
                yield Turn(holder + 1, self._acquire, may_block=True)
            yield Turn(holder, self.finish)
            yield Turn(holder + 1, self.finish)

    def step(self, client: Client) -> None:
        self._acquire(client, 1 + (self._is_reentrant and client.below(3) == 0))
        self._keep(client)
        self.finish(client)

    def finish(self, client: Client) -> None:
        for _ in range(self._held[client.number]):
            self._release(client)

    def closing(self, client: Client) -> None:
        self._acquire(client)
        self.finish(client)

    def read_back(self, client: Client, attempts: Sequence[Attempt]) -> int:
        """Take every permit, which shows that no release was lost, and give them back."""
        releases = [each for each in attempts if each.call.action == "release"]
        # An indeterminate call may have kept a permit, and a blocking acquire would wait for it forever.
        doubtful = 0 if self._is_owned else sum(each.outcome is Kind.INFO for each in attempts)
        permits = range(self._permits - doubtful if releases else 0)
        is_read = all(self._hold(client, client.insist(self._call(client, "acquire"))).is_ok for _ in permits)
        self.finish(client)
        return 0 if is_read else sum(each.is_ok for each in releases)

    def may_have_written(self, attempt: Attempt) -> bool:
        """Count a granted lock as a write, since a fault can make the system forget it."""
        return attempt.call.action == "acquire" and attempt.outcome is not Kind.FAIL and attempt.result is not False

    def _keep(self, client: Client) -> None:
        """Wait before the release. Two holders of a semaphore may both find a long hold due, which is harmless."""
        if self.long_hold_s and self._held[client.number] and time.monotonic() >= self._next_long_hold_s:
            self._next_long_hold_s = time.monotonic() + 2 * self.long_hold_s
            time.sleep(self.long_hold_s)
        else:
            time.sleep(HOLD_S)

    def _call(self, client: Client, action: str) -> Call:
        return Call(action, None, Map({"client": client.number}) if self._is_owned else None)

    def _acquire(self, client: Client, times: int = 1) -> None:
        for _ in range(times if "acquire" in self.actions else 0):
            self._hold(client, client.perform(self._call(client, "acquire")))

    def _hold(self, client: Client, acquire: Attempt) -> Attempt:
        """Count the acquire if the client must release it. Releasing an owned lock in case of doubt harms nobody."""
        if acquire.result is not False and (acquire.is_ok or (self._is_owned and acquire.outcome is Kind.INFO)):
            self._held[client.number] += 1
        return acquire

    def _release(self, client: Client) -> None:
        if self._held[client.number] and "release" in self.actions:
            self._held[client.number] -= 1
            outcome = client.perform(call := self._call(client, "release")).outcome
            if outcome is Kind.FAIL or (outcome is Kind.INFO and self._is_owned):
                client.insist(call)
