"""Divides the concurrent phase into rounds, which the clients begin together.

Eight synchronized rounds alternate with one free round. In a synchronized round, each client begins one step at the same
moment as the others, and in half of these rounds all draw the same actions. In a free round, each makes up to six steps
at its own pace. Three in four synchronized rounds have stalls, and one in two free rounds.

A step is one call or a few related ones, such as a write and a read of the same key. The clients of a synchronized
round use one key, except with caches and isolation levels. Before a round, a client waits for the others for
`WAIT_MAX_S`, or until its next call is due under a rate limit if that is later. The round then begins without them.
"""

from __future__ import annotations

import threading
import time
from collections.abc import Iterable
from dataclasses import dataclass
from statistics import fmean
from typing import Final

from ...specs.workloads.cells import SHARED_KEYS
from ..randomness import SeededRng, stream

SYNCHRONIZED_ROUNDS: Final = 8
"""The number of synchronized rounds before each free round."""

FREE_STEPS: Final = 6
"""The number of steps per client in a free round."""

WAIT_MAX_S: Final = 0.05
"""How long a client waits for the others before the next round begins without them."""


@dataclass(frozen=True)
class Round:
    """What the clients do until they next wait for each other. The default is free running without stalls.

    Attributes:
        key: The key on which each client makes one step, or None if the clients run freely.
        shared_seed: The seed from which all clients draw the same step, or None if each draws its own.
        stall_limit_s: The longest stall of a call, or 0 for no stalls.
        start_s: The monotonic time at which a synchronized round begins.
    """

    key: str | None = None
    shared_seed: int | None = None
    stall_limit_s: float = 0.0
    start_s: float = 0.0

    @property
    def is_synchronized(self) -> bool:
        return self.key is not None

    @property
    def steps(self) -> int:
        return 1 if self.is_synchronized else FREE_STEPS


class Rounds:
    """A barrier that does not depend on a blocked client: one that misses a round is not awaited until it joins again."""

    def __init__(self, clients: Iterable[int], seed: int, stall_limit_s: float) -> None:
        self.current, self._stall_limit_s = Round(), stall_limit_s
        self._rng, self._number = SeededRng(stream(seed, "rounds")), 0
        self._changed = threading.Condition()
        self._awaited = set(clients)
        self._due_s: dict[int, float] = {}
        self._is_closed = False

    def join(self, client: int, due_s: float) -> Round:
        """Wait for the next round and return it. `due_s` is the time at which the client's next call is due."""
        with self._changed:
            previous = self.current
            self._awaited.discard(client)
            self._due_s[client] = due_s
            timeout_s = max(WAIT_MAX_S, due_s - time.monotonic())
            self._changed.wait_for(
                lambda: self.current is not previous or not self._awaited or self._is_closed, timeout_s
            )
            if self.current is previous:
                self.current = self._draw(start_s=fmean(self._due_s.values()))
                self._awaited, self._due_s = set(self._due_s), {}
                self._changed.notify_all()
            return self.current

    def leave(self, client: int) -> None:
        """Stop waiting for this client."""
        with self._changed:
            self._awaited.discard(client)
            self._changed.notify_all()

    def close(self) -> None:
        """Stop waiting for any client, now and later."""
        with self._changed:
            self._is_closed = True
            self._changed.notify_all()

    def _draw(self, start_s: float) -> Round:
        self._number += 1
        below = self._rng.below
        if self._number % (SYNCHRONIZED_ROUNDS + 1) == 0:
            return Round(stall_limit_s=self._stall_limit_s if below(2) else 0)
        return Round(
            key=f"r{self._number}" if below(2) else SHARED_KEYS[0],  # some races exist only until a key's first write
            shared_seed=below(2**32) if below(2) else None,
            stall_limit_s=self._stall_limit_s if below(4) else 0,
            start_s=start_s,
        )
