"""Detection of the bad patterns that characterize causal consistency.

Source: Bouajjani, Enea, Guerraoui and Hamza, "On Verifying Causal Consistency" (2017), section 5.

Precondition: written values are unique. The reads-from relation is then known, and the causal order is the transitive
closure of session order and reads-from. A transaction counts as one operation, which makes causal convergence the model
that Biswas and Enea call CC.

Cost: O(n k) for n reads and writes in k sessions. `joined_order` reduces k to about the number of concurrent ones.
"""

from __future__ import annotations

from dataclasses import dataclass
from functools import cached_property
from typing import Final

import numpy as np

from ..reads_from.explain import Hop
from ..reads_from.relation import INITIAL, Numbers, ReadsFrom
from .causal_order import CausalOrder, Edges, OrderGraph, real_time_edges
from .joined_order import NeedsBridge, find_overwriter, narrowed, refined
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
    """The bad patterns of one history, each computed on demand.

    With a `JoinedOrder`, a pattern is either one of the exact order, or computing it raises `NeedsBridge`.
    """

    def __init__(self, relation: ReadsFrom, causal_order: CausalOrder | None = None) -> None:
        self.relation: Final = relation
        self.causal_order: Final = causal_order or CausalOrder(relation)

    @classmethod
    def with_narrow_clocks(cls, relation: ReadsFrom) -> BadPatterns:
        """Return the patterns under a `JoinedOrder`, if the history has enough short sessions to need one."""
        return cls(relation, narrowed(CausalOrder(relation)))

    def refined(self) -> BadPatterns:
        """Return the patterns to examine after these have raised `NeedsBridge`."""
        return BadPatterns(self.relation, refined(self.causal_order))

    @cached_property
    def arbitration(self) -> OrderGraph:
        """The causal order extended by the conflict edges between writes."""
        return self.causal_order.with_edges(self.causal_order.conflict_edges)

    @cached_property
    def real_time_arbitration(self) -> OrderGraph:
        """The arbitration constraints extended by real-time order."""
        rows, edges = real_time_edges(self.relation)
        return OrderGraph(rows, *self.arbitration.parts, *edges)

    @cached_property
    def circular(self) -> BadPattern | None:
        """A cycle in the causal order (CyclicCO)."""
        return (
            BadPattern("cyclic-causality", self.causal_order.causes.cycle())
            if self.causal_order.causes.is_cyclic
            else None
        )

    @cached_property
    def overwritten(self) -> BadPattern | None:
        """A read of a value that is overwritten in its causal past (WriteCORead, WriteCOInitRead).

        Requires an acyclic causal order.
        """
        past, reads = self.causal_order, self.relation.reads
        overwritten = np.flatnonzero(past.is_overwritten)
        if not len(overwritten):
            return None
        readers = reads[past.conflicts.read[overwritten], 0]
        conflict = overwritten[int(np.argmin(readers))]
        read, overwriter = int(past.conflicts.read[conflict]), int(past.conflicts.overwriter[conflict])
        reader, source = int(reads[read, 0]), int(reads[read, 2])
        if past is not past.exact:
            if (exact_overwriter := find_overwriter(past.exact, read)) is None:
                raise NeedsBridge
            overwriter = exact_overwriter
        seen = past.exact.causes.path(overwriter, reader)
        if source == INITIAL:
            return BadPattern("overwritten-initial-read", (), read, seen)
        return BadPattern("overwritten-read", past.exact.causes.path(source, overwriter), read, seen)

    @cached_property
    def cyclic_past(self) -> BadPattern | None:
        """A transaction whose reads match no single order of its causal past. Requires no overwritten read."""
        edges = self.causal_order.conflict_edges
        reader = self.relation.reads[edges.cause, 0]
        first = np.full(len(self.relation), len(self.relation))
        np.minimum.at(first, reader, edges.after)
        has_several_targets = np.zeros(len(self.relation), dtype=np.bool_)
        has_several_targets[reader[edges.after != first[reader]]] = True
        candidate_edges = np.flatnonzero(has_several_targets[reader])
        by_reader = candidate_edges[np.argsort(reader[candidate_edges], kind="stable")]
        for reader_edges in np.split(by_reader, np.flatnonzero(np.diff(reader[by_reader])) + 1):
            before, after = edges.before[reader_edges], edges.after[reader_edges]
            if self._has_cycle(before, after):
                constraints = Edges(before, after, edges.why, edges.cause[reader_edges])
                return self._find_cycle("cyclic-past", self.causal_order.with_edges(constraints))
        return None

    def _has_cycle(self, before: Numbers, after: Numbers) -> bool:
        """Return whether the constraints `before[i]` < `after[i]` form a cycle with the causal order."""
        one, other = (ends.ravel() for ends in np.indices((len(before), len(before))))
        is_linked = self.causal_order.precedes(after[one], before[other])
        return Precedence(len(before), [(one[is_linked], other[is_linked])]).is_cyclic

    @cached_property
    def cyclic_arbitration(self) -> BadPattern | None:
        """A cycle of causal and conflict edges (CyclicCF). Requires no overwritten read."""
        return self._find_cycle("cyclic-arbitration", self.arbitration)

    @cached_property
    def cyclic_real_time(self) -> BadPattern | None:
        """A cycle of causal, conflict and real-time edges."""
        return self._find_cycle("cyclic-time", self.real_time_arbitration)

    def _find_cycle(self, kind: str, graph: OrderGraph) -> BadPattern | None:
        if not graph.is_cyclic:
            return None
        return BadPattern(kind, tuple(self._with_support(step) for step in graph.cycle()))

    def _with_support(self, step: Hop) -> Hop:
        if step.kind == "bridge":
            raise NeedsBridge
        if step.kind != "conflict":
            return step
        reader = int(self.relation.reads[step.read, 0])
        if not (support := self.causal_order.exact.causes.path(step.before, reader)):
            raise NeedsBridge
        return step._replace(support=support)
