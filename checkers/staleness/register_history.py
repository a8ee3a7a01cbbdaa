"""A register history with the cached analyses that the staleness checkers share."""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import dataclass
from functools import cached_property
from typing import Any

import numpy as np

from ...histories.history import History
from ...histories.values import identity
from ..causality.read_anomalies import find_read_anomaly
from ..reads_from.explain import assumption_notes, attach_history
from ..reads_from.inference import reads_from
from ..reads_from.relation import INITIAL, NotApplicable, Numbers, Outside, ReadsFrom
from ..verdict import Anomaly
from .explain import explain_future_read, explain_stale_read
from .measure import entries, external_value
from .registers import START, Clusters, Spans, by_register, clusters, places, reject_read_modify_write, times
from .regular import NO_WRITE, Reads, classify_reads, overlaps_a_write
from .witness import ReadSources


@dataclass(frozen=True, eq=False)
class RegisterHistory:
    """A history of register operations. Each analysis is lazy and raises NotApplicable if it does not apply.

    Attributes:
        history: The history to check.
        outside: The possible sources of values other than the history's writes (see `reads_from`).
        given_relation: A reads-from relation to use instead of inferring one.
    """

    history: History
    outside: Outside = "nothing"
    given_relation: ReadsFrom | None = None

    @cached_property
    def relation(self) -> ReadsFrom:
        """The reads-from relation, sorted by register."""
        return by_register(
            reads_from(self.history, outside=self.outside) if self.given_relation is None else self.given_relation
        )

    @cached_property
    def relation_without_rmw(self) -> ReadsFrom:
        """The reads-from relation, after checking that no operation both reads and writes."""
        reject_read_modify_write(self.relation)
        return self.relation

    @cached_property
    def places(self) -> Spans:
        """The transactions' intervals as positions in real-time order."""
        return places(self.relation)

    @cached_property
    def times(self) -> Spans:
        """The transactions' intervals in nanoseconds."""
        return times(self.relation)

    @cached_property
    def clusters_by_position(self) -> Sequence[Clusters]:
        """The clusters by real-time position, in batches of registers that fit on one axis."""
        return list(clusters(self.relation_without_rmw, self.places))

    @cached_property
    def clusters_by_time(self) -> Sequence[Clusters]:
        """The clusters by time in nanoseconds, in batches of registers that fit on one axis."""
        return list(clusters(self.relation_without_rmw, self.times))

    @cached_property
    def reads(self) -> Reads:
        """The future reads and stale reads."""
        return classify_reads(self.relation, self.places)

    @cached_property
    def assumed(self) -> frozenset[Any]:
        """The (register, value) pairs assumed to be initial values or external writes."""
        relation = self.relation
        external = np.flatnonzero(relation.numbers < 0).tolist()
        key_of = dict(relation.writes.tolist())
        pairs = [
            *relation.initial_values,
            *((relation.keys[key_of[each]], external_value(relation, each)) for each in external),
        ]
        return frozenset((identity(key), identity(value)) for key, value in pairs)

    @property
    def metadata(self) -> dict[str, Any]:
        """The keyword arguments common to all verdicts on the history."""
        notes = (*self.history.remarks, *assumption_notes(self.relation))
        return {"checker": "staleness", "operations": len(self.history.pairing), "notes": notes}

    # --- anomalies of single reads

    def read_anomaly(self) -> Anomaly | None:
        return find_read_anomaly(self.relation)

    def future_read(self, rows: Numbers | None = None) -> Anomaly | None:
        """Return an anomaly for the first read (among `rows`) that completed before its write was invoked."""
        is_future = self.reads.is_future
        chosen = np.flatnonzero(is_future) if rows is None else rows[is_future[rows]]
        if not len(chosen):
            return None
        reader, _, source = self.relation.reads[self._first(chosen)].tolist()
        return attach_history(self.relation, explain_future_read(self.relation, reader, source))

    def stale_read(self, rows: Numbers) -> Anomaly | None:
        """Return an anomaly for the first read among `rows` that returned an overwritten value."""
        chosen = rows[self.reads.overwriter[rows] != NO_WRITE]
        if not len(chosen):
            return None
        first = self._first(chosen)
        reader, _, source = self.relation.reads[first].tolist()
        return attach_history(
            self.relation, explain_stale_read(self.relation, reader, source, int(self.reads.overwriter[first]))
        )

    def _first(self, rows: Numbers) -> int:
        """Return the read among `rows` that was invoked first."""
        return int(rows[np.argmin(self.relation.numbers[self.relation.reads[rows, 0]])])

    # --- safe registers

    def without_overlapping_reads(self) -> RegisterHistory:
        """Remove the reads that overlap a write, if they could affect the verdict on other reads.

        A safe register may return anything to such reads.

        Raises:
            NotApplicable: The history is an excerpt, or such a read is part of an operation that does more.
        """
        if self.outside == "anything":
            raise NotApplicable(
                "an excerpt may lack a write that a read overlapped, and a safe register may then return anything"
            )
        relation = self.relation
        if self.given_relation is not None or not (relation.read_anomalies or relation.initial_values):
            return self  # no assumption depends on a read, so removing one changes nothing
        anomalous_readers = np.array([each.reader for each in relation.read_anomalies], dtype=np.int64)
        names = {identity(name): name for name in (*relation.keys, *(each.key for each in relation.read_anomalies))}
        numbers = {name: number for number, name in enumerate(names)}
        anomalous_keys = [numbers[identity(each.key)] for each in relation.read_anomalies]
        readers = np.concatenate((relation.reads[:, 0], anomalous_readers))
        keys = np.concatenate((relation.reads[:, 1], np.array(anomalous_keys, dtype=np.int64)))
        overlapping = overlaps_a_write(relation, self.places, list(names.values()), keys, readers)
        mixed = np.intersect1d(readers[overlapping], np.append(relation.writes[:, 0], readers[~overlapping]))
        if len(mixed):
            raise NotApplicable(
                "an operation combines a read that a safe register leaves unconstrained with other accesses",
                (relation.operation(int(mixed[0])),),
            )
        removed = np.unique(relation.numbers[readers[overlapping]])
        if not len(removed):
            return self
        pairing = self.history.pairing
        events = np.concatenate((pairing.invocation[removed], pairing.completion[removed]))
        return RegisterHistory(
            self.history.at_rows(np.setdiff1d(np.arange(len(self.history)), events).tolist()), self.outside
        )

    def non_overlapping_reads(self) -> Numbers:
        """Return the indices of the reads that overlap no write."""
        reader, key, _ = self.relation.reads.T
        return np.flatnonzero(~overlaps_a_write(self.relation, self.places, self.relation.keys, key, reader))

    def sources(self, rows: Numbers) -> ReadSources:
        """Return a witness with the source of each of these reads."""
        reader, _, source = self.relation.reads[rows].T
        reads, _ = entries(self.relation, reader)
        sources = np.full(len(source), START)
        sources[source != INITIAL], external_values = entries(self.relation, source[source != INITIAL])
        return ReadSources(reads, sources, self.relation.initial_values, external_values)
