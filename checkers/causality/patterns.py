"""The patterns that no causal history shows (Bouajjani, Enea, Guerraoui and Hamza, On Verifying Causal Consistency, 2017).

Values are unique, so who read from whom is known, and the causal order is that of sessions and reads, no more (theorem of
section 5 there). A transaction counts as one operation; then causal convergence is what Biswas and Enea call CC.
"""

from __future__ import annotations

from dataclasses import dataclass
from functools import cached_property
from typing import Final

import numpy as np

from ..reads_from.reading import Hop
from ..reads_from.traced import INITIAL, Numbers, ReadsFrom
from .order import Precedence
from .past import CausalOrder, Edges, Relation, real_time_edges


@dataclass(frozen=True)
class Pattern:
    """What was found, by transactions.

    Attributes:
        kind: of the anomaly.
        cycle: steps in a circle; for a value that was overwritten, from the write that was read to the one over it.
        read: the read that returned what was overwritten, as a row of `ReadsFrom.reads`; -1 where there is none.
        seen: how the write over it came into the past of that read.
    """

    kind: str
    cycle: tuple[Hop, ...]
    read: int = -1
    seen: tuple[Hop, ...] = ()

    @property
    def steps(self) -> tuple[Hop, ...]:
        """All steps, in the order in which a story tells them."""
        return (*(each for step in self.cycle for each in (*step.support, step)), *self.seen)


class Patterns:
    """What a history shows of the patterns; each is looked for when somebody asks."""

    def __init__(self, traced: ReadsFrom) -> None:
        self.traced: Final = traced
        self.past: Final = CausalOrder(traced)

    @cached_property
    def arbitration(self) -> Relation:
        """With what reads say about the order of writes."""
        return self.past.with_edges(self.past.conflict_edges)

    @cached_property
    def in_real_time(self) -> Relation:
        """With real time, too."""
        rows, edges = real_time_edges(self.traced)
        return Relation(rows, *self.arbitration.parts, *edges)

    @cached_property
    def circular(self) -> Pattern | None:
        """Something is its own cause."""
        return Pattern("cyclic-causality", self.past.causes.cycle()) if self.past.causes.is_cyclic else None

    @cached_property
    def overwritten(self) -> Pattern | None:
        """A read returns what its own past has overwritten; only where nothing is its own cause."""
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
            return Pattern("overwritten-initial-read", (), read, seen)
        return Pattern("overwritten-read", self.past.causes.path(source, over), read, seen)

    @cached_property
    def torn(self) -> Pattern | None:
        """No order of its past explains all that one transaction read; only where nothing is overwritten."""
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
        """Whether no order has each of these rows before its other one, and all along the causal order."""
        one, other = (ends.ravel() for ends in np.indices((len(before), len(before))))
        leads = self.past.precedes(after[one], before[other])
        return Precedence(len(before), [(one[leads], other[leads])]).is_cyclic

    @cached_property
    def disagreement(self) -> Pattern | None:
        """No one order of the writes suits all reads; only where nothing is overwritten."""
        return self._cyclic("cyclic-arbitration", self.arbitration)

    @cached_property
    def disagreement_in_time(self) -> Pattern | None:
        """No one order that keeps real time suits all reads."""
        return self._cyclic("cyclic-time", self.in_real_time)

    def _cyclic(self, kind: str, relation: Relation) -> Pattern | None:
        if not relation.is_cyclic:
            return None
        return Pattern(kind, tuple(self._supported(step) for step in relation.cycle()))

    def _supported(self, step: Hop) -> Hop:
        if step.why != "conflict":
            return step
        reader = int(self.traced.reads[step.read, 0])
        return step._replace(support=self.past.causes.path(step.before, reader))
