"""What all kinds of fault are drawn from: when one may begin, whom it may hit, and how much the system is to survive.

Many faults begin at the k-th occurrence of an event, which gets deeper than faults by the clock.
"""

from __future__ import annotations

from collections.abc import Iterable, Mapping, Sequence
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
"""What a fault may wait for, notes with their weights: promises and answers are the delicate moments of a protocol. A note
that a system never makes is waited for in vain."""

STOPPING: Final = frozenset({"crash", "crash-loop", "fsync-error", "disk-full", "read-error"})
"""The kinds of fault that may keep a node down while they last."""


def in_order(names: Iterable[str]) -> tuple[str, ...]:
    """These nodes, in the order of their numbers."""
    return tuple(sorted(names, key=lambda name: int(name[1:])))


class Bounds(msgspec.Struct, frozen=True, kw_only=True):
    """How far a storm may go.

    Attributes:
        down_max: how many nodes may be down at the same time.
        lost_max: how many nodes may go, die or lose part of their disk for ever.
        is_operated: whether somebody can change who is a member.
        is_unbounded: whether it may leave the budget of the system.
    """

    down_max: int
    lost_max: int = 0
    is_operated: bool = False
    is_unbounded: bool = False


class Storm:
    """The time before the heal, in which faults begin.

    Attributes:
        draw: all its luck.
        kinds: of which kinds there may be faults.
        names, clients: of whom it may hit.
        earliest_ns, heal_ns: from when on faults begin, and when it ends.
        tempo_ms: how long faults last, about.
        bounds: how far it may go.
        is_lasting: whether the fault that is being drawn must last: operations must meet with faults for a run to prove
            anything.
        gone: the nodes that will not be there in the end.
    """

    def __init__(
        self,
        draw: SeededRng,
        kinds: Sequence[str],
        bounds: Bounds,
        *,
        names: tuple[str, ...],
        clients: tuple[str, ...],
        heal_ns: int,
        timeout_ns: int,
    ) -> None:
        self.draw, self.kinds, self.bounds = draw, kinds, bounds
        self.names, self.clients, self.heal_ns = names, clients, heal_ns
        self.earliest_ns, self.is_lasting = 0, False
        self.gone: list[str] = []
        self.tempo_ms = draw.logarithmic(20, 6 * timeout_ns // MS)
        self._down: list[tuple[int, int]] = []
        self._spoilt: list[str] = []
        self._newcomers = 0

    def begin_ns(self) -> int:
        """Some time before the heal."""
        return self.earliest_ns + self.draw.between(0, (self.heal_ns - self.earliest_ns) // MS) * MS

    def lasts_ns(self) -> int:
        """A third of the tempo of this storm to three times that; what reaches beyond the heal ends there."""
        return self.draw.logarithmic(self.tempo_ms // 3, 3 * self.tempo_ms) * MS

    def for_a_while(self, kind: str) -> Fault:
        """A fault that begins at some time, and lasts for some time."""
        return Fault(fault=kind, at_ns=self.begin_ns(), undo_after_ns=self.lasts_ns())

    def bears(self, fault: Fault, many: int = 1) -> bool:
        """`may_be_down`, for as long as such a fault lasts."""
        at_ns = fault.at_ns or 0
        return self.may_be_down(many, at_ns, at_ns + (fault.undo_after_ns or 0))

    def some(self) -> tuple[str, ...]:
        """All nodes (named by nobody), or one."""
        return () if self.draw.happens(1, 2) else (self.draw.choice(self.names),)

    def series(self, node: str) -> list[Occurrence]:
        """The k-th occurrence of some event; or also the 2k-th, the 3k-th and so on."""
        draw = self.draw
        if draw.happens(1, 2):
            event, largest = draw.choice(EFFECTS), 200
        else:
            event, largest = f"note:{draw.weighted(NOTES)}", 10
        k = draw.logarithmic(1, largest)
        many = draw.between(2, 12) if draw.happens(1, 2) else 1
        return [Occurrence(node, event, k * time) for time in range(1, many + 1)]

    def one_or_leader(self) -> str:
        """Whoever leads, or one node."""
        return LEADER if self.draw.happens(1, 2) else self.draw.choice(self.names)

    def newcomer(self) -> str:
        """The name of the next node that joins."""
        self._newcomers += 1
        return f"n{len(self.names) + self._newcomers}"

    def may_be_down(self, many: int, begin_ns: int, end_ns: int) -> bool:
        """Whether so many more nodes may be down then; if so, they are counted from now on."""
        if self.bounds.down_max >= len(self.names):
            return True
        overlapping = sum(1 for begin, end in self._down if begin <= end_ns and begin_ns <= end)
        if overlapping + many > self.bounds.down_max:
            return False
        self._down += [(begin_ns, end_ns)] * many
        return True

    def may_spoil(self, node: str) -> bool:
        """Whether this node may lose part of its disk for ever; if so, it is counted among the lost."""
        if node not in self._spoilt and len(self._spoilt) < self.bounds.lost_max:
            self._spoilt.append(node)
        return node in self._spoilt

    def may_go(self, node: str, at_ns: int) -> bool:
        """Whether this node may be lost or leave for ever then; if so, it counts as lost, and as down from then on."""
        if node in self.gone or not self.may_spoil(node) or not self.may_be_down(1, at_ns, self.heal_ns):
            return False
        self.gone.append(node)
        return True

    def count(self, fault: Fault, begin_ns: int) -> None:
        """Count a fault that was drawn in another storm like this one, and began then."""
        end_ns = self.heal_ns if fault.undo_after_ns is None else begin_ns + fault.undo_after_ns
        is_gone = fault.fault == "leave" or bool(fault.joins and fault.nodes)
        if fault.joins:
            self._newcomers = max(self._newcomers, int(fault.joins[1:]) - len(self.names))
        if is_gone or fault.fault == "rot":
            self._spoilt += [node for node in fault.nodes if node not in self._spoilt]
        if is_gone:
            self.gone += fault.nodes
            self._down.append((begin_ns, self.heal_ns))
        elif fault.fault in STOPPING:
            self._down += [(begin_ns, end_ns)] * max(1, len(fault.nodes))

    def forsaken(self) -> tuple[str, ...]:
        """The nodes that are dead for ever from the heal on: some of those that may still be lost, a minority at most."""
        most = min(self.bounds.lost_max, (len(self.names) - 1) // 2) - len(self._spoilt)
        many = self.draw.between(0, max(0, most))
        left = [name for name in self.names if name not in self._spoilt]
        self.gone += (names := in_order(self.draw.shuffled(left)[:many]))
        return names
