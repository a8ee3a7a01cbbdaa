"""Detection of the bad patterns that characterize causal consistency.

Source: Bouajjani, Enea, Guerraoui and Hamza, "On Verifying Causal Consistency" (2017), section 5.

Precondition: written values are unique. The reads-from relation is then known, and the causal order is the transitive
closure of session order and reads-from. A transaction counts as one operation, which makes causal convergence the model
that Biswas and Enea call CC.

Cost: O(n k) for n reads and writes in k sessions.
"""

from __future__ import annotations

from dataclasses import dataclass
from functools import cached_property
from typing import Final

import numpy as np

from ..reads_from.explain import Hop
from ..reads_from.relation import INITIAL, Numbers, ReadsFrom
from .causal_order import CausalOrder, Edges, Relation, real_time_edges
from .order import Precedence


@dataclass(frozen=True)
class BadPattern:
    """An instance of a bad pattern.

    Attributes:
        kind: The anomaly kind.
        cycle: The edges of the cycle. For an overwritten read, the path from the returned write to the overwriting one.
        read: The index in `ReadsFrom.reads` of the read that returned an overwritten value, or -1.
        seen: The causal path from the overwriting write to that read.
    """

    kind: str
    cycle: tuple[Hop, ...]
    read: int = -1
    seen: tuple[Hop, ...] = ()

    @property
    def steps(self) -> tuple[Hop, ...]:
        """All edges, in the order in which the explanation lists them."""
        return (*(each for step in self.cycle for each in (*step.support, step)), *self.seen)


class BadPatterns:
    """The bad patterns of one history, each computed on demand."""

    def __init__(self, traced: ReadsFrom) -> None:
        self.traced: Final = traced
        self.past: Final = CausalOrder(traced)

    @cached_property
    def arbitration(self) -> Relation:
        """The causal order extended by the conflict edges between writes."""
        return self.past.with_edges(self.past.conflict_edges)

    @cached_property
    def in_real_time(self) -> Relation:
        """The arbitration constraints extended by real-time order."""
        rows, edges = real_time_edges(self.traced)
        return Relation(rows, *self.arbitration.parts, *edges)

    @cached_property
    def circular(self) -> BadPattern | None:
        """A cycle in the causal order (CyclicCO)."""
        return BadPattern("cyclic-causality", self.past.causes.cycle()) if self.past.causes.is_cyclic else None

    @cached_property
    def overwritten(self) -> BadPattern | None:
        """A read of a value that is overwritten in its causal past (WriteCORead, WriteCOInitRead).

        Requires an acyclic causal order.
        """
        past, reads = self.past, self.traced.reads
        found = np.flatnonzero(past.is_overwritten)
        if not len(found):
            return None
        readers = reads[past.conflicts.read[found], 0]
        at = found[int(np.argmin(readers))]
        read, over = int(past.conflicts.read[at]), int(past.conflicts.overwriter[at])
        reader, source = int(reads[read, 0]), int(reads[read, 2])
        seen = self.past.causes.path(over, reader)
        if source == INITIAL:
            return BadPattern("overwritten-initial-read", (), read, seen)
        return BadPattern("overwritten-read", self.past.causes.path(source, over), read, seen)

    @cached_property
    def cyclic_past(self) -> BadPattern | None:
        """A transaction whose reads match no single order of its causal past. Requires no overwritten read."""
        edges = self.past.conflict_edges
        reader = self.traced.reads[edges.cause, 0]
        first = np.full(len(self.traced), len(self.traced))
        np.minimum.at(first, reader, edges.after)
        has_several = np.zeros(len(self.traced), dtype=np.bool_)
        has_several[reader[edges.after != first[reader]]] = True
        several = np.flatnonzero(has_several[reader])
        by_reader = several[np.argsort(reader[several], kind="stable")]
        for mine in np.split(by_reader, np.flatnonzero(np.diff(reader[by_reader])) + 1):
            before, after = edges.before[mine], edges.after[mine]
            if self._contradict(before, after):
                own = Edges(before, after, edges.why, edges.cause[mine])
                return self._cyclic("cyclic-past", self.past.with_edges(own))
        return None

    def _contradict(self, before: Numbers, after: Numbers) -> bool:
        """Return whether the constraints `before[i]` < `after[i]` form a cycle with the causal order."""
        one, other = (ends.ravel() for ends in np.indices((len(before), len(before))))
        leads = self.past.precedes(after[one], before[other])
        return Precedence(len(before), [(one[leads], other[leads])]).is_cyclic

    @cached_property
    def cyclic_arbitration(self) -> BadPattern | None:
        """A cycle of causal and conflict edges (CyclicCF). Requires no overwritten read."""
        return self._cyclic("cyclic-arbitration", self.arbitration)

    @cached_property
    def cyclic_real_time(self) -> BadPattern | None:
        """A cycle of causal, conflict and real-time edges."""
        return self._cyclic("cyclic-time", self.in_real_time)

    def _cyclic(self, kind: str, relation: Relation) -> BadPattern | None:
        if not relation.is_cyclic:
            return None
        return BadPattern(kind, tuple(self._with_support(step) for step in relation.cycle()))

    def _with_support(self, step: Hop) -> Hop:
        if step.kind != "conflict":
            return step
        reader = int(self.traced.reads[step.read, 0])
        return step._replace(support=self.past.causes.path(step.before, reader))
