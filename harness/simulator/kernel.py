"""The kernel of a simulated world: one thread, one agenda, virtual time in integer nanoseconds, and what is told of it.

Whatever happens is an entry `(time, sequence, step, a, b)` of the agenda, and happens as `step(a, b)`. Simultaneous
events happen in the order in which they were asked for. A handler takes no virtual time; disks and links do.
"""

from __future__ import annotations

import traceback
from array import array
from collections import Counter
from collections.abc import Callable
from heapq import heappop, heappush
from itertools import count, repeat
from pathlib import Path
from typing import Any, Final, TypeAlias

from ...histories.history import HistoryBuilder
from ...histories.trace import Note
from ...histories.values import Value
from ...impl.node import Clock, Context
from ..plan import Plan
from ..randomness import SeededRng, stream
from ..system import Variant

Watch: TypeAlias = Callable[[Note], bool]
Callback: TypeAlias = Callable[[Any, Any], None]
Entry: TypeAlias = tuple[int, int, Callback, Any, Any]

EVENTS_MAX: Final = 300_000
"""After so many events a run is cut off, whatever its plan says; a run of some seconds has some thousands."""

BEFORE_ALL: Final = -1
"""The place among simultaneous events of the one that ends the run."""


class Over(Exception):
    """The run has ended; no error."""


class Kernel:
    """What all parts of a world share.

    Attributes:
        plan, variant, settings: what is run.
        members: the nodes that clients made from now on know of: those of the plan, those that the operator has taken in,
            and not those that it has taken out.
        now: virtual time.
        agenda: what is still to happen, a heap.
        sequence: gives the next place among simultaneous events.
        full: whether messages and timers are noted, too.
        in_force: how many faults are.
        history, notes, findings, fired, busy, order, stopped: what a `run.Run` is made of.
    """

    def __init__(
        self, plan: Plan, variant: Variant, *, full: bool, watch: Watch | None, history: HistoryBuilder
    ) -> None:
        self.plan, self.variant, self.full = plan, variant, full
        self.settings = {**variant.settings, **plan.settings}
        self.members = plan.node_ids
        self.now = self.in_force = 0
        self.agenda: list[Entry] = []
        self.sequence = count().__next__
        self.order = array("q")
        self.history = history
        self.notes: list[Note] = []
        self.findings: list[str] = []
        self.fired: Counter[str] = Counter()
        self.busy: Counter[str] = Counter()
        self.stopped = False
        self._watch = watch

    # --- time

    def at(self, time: int, step: Callback, a: Any = None, b: Any = None) -> None:
        """Do `step(a, b)` at `time`; of two at the same time, the first one asked for goes first."""
        assert time >= self.now, f"cannot schedule at {time}: it is already {self.now}"
        heappush(self.agenda, (time, self.sequence(), step, a, b))

    def run(self) -> None:
        """Let everything happen, until somebody stops the run."""
        told = self.order.append
        events_max = self.plan.program.events_max if self.plan.program else EVENTS_MAX
        try:
            for time, sequence, step, a, b in map(heappop, repeat(self.agenda, events_max)):
                self.now = time
                told(time)
                told(sequence)
                step(a, b)
        except Over:
            return
        self.findings.append(
            f"the run was cut off at {self.now} ns, after {events_max} events: do messages breed messages?"
        )

    def stop(self) -> None:
        """Let the present event be the last."""
        last: Entry = (self.now, BEFORE_ALL, _end, None, None)
        heappush(self.agenda, last)

    # --- what is told

    def note(self, node: str, kind: str, facts: tuple[Value, ...]) -> None:
        """Something has happened at a node."""
        note = Note(self.now, node, kind, facts)
        self.notes.append(note)
        if self._watch is not None and self._watch(note):
            self.stopped = True
            self.stop()

    def transport(self, node: str, kind: str, *facts: Any) -> None:
        """Something that only a full trace holds; no watching checker sees it."""
        self.notes.append(Note(self.now, node, kind, facts))

    def fire(self, kind: str) -> None:
        """A fault of this kind has changed the fate of a message, a write, a clock reading or a node."""
        self.fired[kind] += 1

    def context_of(self, address: str, clock: Clock) -> Context:
        """What a client or a service begins with: neither has a disk."""
        rng = SeededRng(stream(self.plan.seed, "dice", address))
        return Context(id=address, peers=self.members, clock=clock, dice=rng, settings=self.settings)

    def find(self, who: str, error: Exception) -> str:
        """Code of a node or client has raised this, which is a finding; answers what and where, in a few words."""
        what, where = type(error).__name__, place_of(error)
        self.findings.append(f"{who} at {self.now} ns: {what}: {error} ({where})")
        return f"{what} at {where}"


def _end(_: None, __: None) -> None:
    raise Over


def place_of(error: Exception) -> str:
    """`file.py:17`, where it was raised; without the folder, which differs from one machine to the next."""
    frames = traceback.extract_tb(error.__traceback__)
    return f"{Path(frames[-1].filename).name}:{frames[-1].lineno}" if frames else "?"
