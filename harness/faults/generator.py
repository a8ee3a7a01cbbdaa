"""Shared state for generating faults: start times, targets and the remaining fault budget.

Many faults are triggered by the k-th occurrence of an event, which reaches deeper states than timed faults do.
"""

from __future__ import annotations

from collections.abc import Iterable, Mapping, Sequence
from string import digits
from typing import Final

import msgspec

from ...impl.node import MS
from ..plan import LEADER, Fault, Occurrence
from ..randomness import SeededRng

EFFECTS: Final = ("store", "sync", "send", "message", "timer", "set_timer")
NOTES: Final[Mapping[str, int]] = {
    "voted": 4,
    "leads": 3,
    "acknowledged": 2,
    "promised": 2,
    "accepted": 2,
    "compacted": 2,
    "installed": 1,
    "configured": 1,
    "committed": 1,
    "appended": 1,
    "decided": 1,
    "posted": 1,
    "delivered": 1,
}
"""The notes that can trigger a fault, with weights that favor critical steps such as votes and acknowledgments.

A fault never starts if the system does not record its note.
"""

STOPPING: Final = frozenset({"crash", "crash-loop", "restart", "fsync-error", "disk-full", "read-error"})
"""The fault kinds that can keep a node down while they are active."""


def sort_nodes(names: Iterable[str]) -> tuple[str, ...]:
    """Return the node names in alphabetical order, except that a number at the end counts by its value."""
    return tuple(sorted(names, key=lambda name: (name.rstrip(digits), len(name), name)))


class Bounds(msgspec.Struct, frozen=True, kw_only=True):
    """Limits on the generated faults.

    Attributes:
        down_max: The maximum number of nodes that are down at once.
        lost_max: The maximum number of nodes that are removed or lose data on disk.
        has_operator: Whether the system has an operator (`Variant.operator`), so that its membership can change.
        is_unbounded: Whether faults may exceed the system's fault budget.
    """

    down_max: int
    lost_max: int = 0
    has_operator: bool = False
    is_unbounded: bool = False


class FaultGenerator:
    """Draws the parameters of the faults before the heal, and tracks how much of the fault budget they use.

    Attributes:
        rng: The source of all random choices.
        kinds: The allowed fault kinds.
        names, clients: The nodes and clients that faults may affect.
        earliest_ns, latest_ns: The interval in which faults start.
        heal_ns: The time at which they all end.
        typical_duration_ms: The typical duration of a fault.
        bounds: The limits on the faults.
        is_lasting: Whether the next fault must be long. A run is vacuous unless operations overlap with faults.
        removed: The nodes that leave, are replaced or crash permanently by the end of the run.
    """

    def __init__(
        self,
        rng: SeededRng,
        kinds: Sequence[str],
        bounds: Bounds,
        *,
        names: tuple[str, ...],
        clients: tuple[str, ...],
        heal_ns: int,
        timeout_ns: int,
    ) -> None:
        self.rng, self.kinds, self.bounds = rng, kinds, bounds
        self.names, self.clients, self.heal_ns = names, clients, heal_ns
        self.earliest_ns, self.latest_ns, self.is_lasting = 0, heal_ns, False
        self.removed: list[str] = []
        self.typical_duration_ms = rng.logarithmic(20, 6 * timeout_ns // MS)
        self._down: list[tuple[int, int]] = []
        self._lost: list[str] = []
        self._newcomers = 0

    def begin_ns(self) -> int:
        """Draw a start time before the heal."""
        return self.earliest_ns + self.rng.between(0, (self.latest_ns - self.earliest_ns) // MS) * MS

    def draw_duration_ns(self) -> int:
        """Draw a duration between a third of the typical one and three times it. The heal ends a fault early."""
        return self.rng.logarithmic(self.typical_duration_ms // 3, 3 * self.typical_duration_ms) * MS

    def timed_fault(self, kind: str) -> Fault:
        """Draw a fault with a random start time and duration."""
        return Fault(fault=kind, at_ns=self.begin_ns(), undo_after_ns=self.draw_duration_ns())

    def reserve_for(self, fault: Fault, count: int = 1) -> bool:
        """Call `reserve_downtime` for the duration of `fault`."""
        at_ns = fault.at_ns or 0
        return self.reserve_downtime(count, at_ns, at_ns + (fault.undo_after_ns or 0))

    def one_or_all(self) -> tuple[str, ...]:
        """Draw either all nodes (an empty tuple) or one node."""
        return () if self.rng.happens(1, 2) else (self.rng.choice(self.names),)

    def series(self, node: str) -> list[Occurrence]:
        """Draw the k-th occurrence of a random event, and possibly the 2k-th, 3k-th and so on."""
        rng = self.rng
        if rng.happens(1, 2):
            event, k_max = rng.choice(EFFECTS), 200
        else:
            event, k_max = f"note:{rng.weighted(NOTES)}", 10
        k = rng.logarithmic(1, k_max)
        count = rng.between(2, 12) if rng.happens(1, 2) else 1
        return [Occurrence(node, event, k * multiple) for multiple in range(1, count + 1)]

    def one_or_leader(self) -> str:
        """Draw either the leader placeholder or a random node."""
        return LEADER if self.rng.happens(1, 2) else self.rng.choice(self.names)

    def next_node_name(self) -> str:
        """Return a name for the next node that joins."""
        self._newcomers += 1
        return f"n{len(self.names) + self._newcomers}"

    def reserve_downtime(self, count: int, begin_ns: int, end_ns: int) -> bool:
        """Reserve downtime for `count` more nodes in the interval. Return False if that would exceed the bounds."""
        if self.bounds.down_max >= len(self.names):
            return True
        overlapping = sum(1 for begin, end in self._down if begin <= end_ns and begin_ns <= end)
        if overlapping + count > self.bounds.down_max:
            return False
        self._down += [(begin_ns, end_ns)] * count
        return True

    def reserve_data_loss(self, node: str) -> bool:
        """Count `node` as one that loses data on disk. Return False if that would exceed the bounds."""
        if node not in self._lost and len(self._lost) < self.bounds.lost_max:
            self._lost.append(node)
        return node in self._lost

    def reserve_departure(self, node: str, at_ns: int) -> bool:
        """Count `node` as removed from `at_ns` on. Return False if that would exceed the bounds."""
        if (
            node in self.removed
            or not self.reserve_data_loss(node)
            or not self.reserve_downtime(1, at_ns, self.heal_ns)
        ):
            return False
        self.removed.append(node)
        return True

    def account_for(self, fault: Fault, begin_ns: int) -> None:
        """Account for a fault from another generator with the same parameters, which started at `begin_ns`."""
        end_ns = self.heal_ns if fault.undo_after_ns is None else begin_ns + fault.undo_after_ns
        is_removed = fault.fault == "leave" or bool(fault.joins and fault.nodes)
        if fault.joins:
            self._newcomers = max(self._newcomers, int(fault.joins[1:]) - len(self.names))
        if is_removed or fault.fault == "rot":
            self._lost += [node for node in fault.nodes if node not in self._lost]
        if is_removed:
            self.removed += fault.nodes
            self._down.append((begin_ns, self.heal_ns))
        elif fault.fault in STOPPING:
            self._down += [(begin_ns, end_ns)] * max(1, len(fault.nodes))

    def draw_permanent_crashes(self, *, is_largest: bool = False) -> tuple[str, ...]:
        """Draw the nodes that crash permanently at the heal, within what is left of `lost_max` and a minority."""
        count_max = min(self.bounds.lost_max, (len(self.names) - 1) // 2) - len(self._lost)
        count = max(0, count_max) if is_largest else self.rng.between(0, max(0, count_max))
        candidates = [name for name in self.names if name not in self._lost]
        self.removed += (names := sort_nodes(self.rng.shuffled(candidates)[:count]))
        return names
