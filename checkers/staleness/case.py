"""A register history with the cached analyses that the staleness checkers share."""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import dataclass
from functools import cached_property
from typing import Any

import numpy as np

from ...histories.history import History
from ...histories.values import identity
from ..causality.oddities import odd
from ..reads_from.reading import taken_for_granted, with_its_history
from ..reads_from.traced import INITIAL, NotApplicable, Numbers, Outside, ReadsFrom
from ..reads_from.tracing import reads_from
from ..verdict import Anomaly
from .measure import came, entries
from .registers import START, Clusters, Spans, by_register, clusters, must_be_plain, places, times
from .regular import NOBODY, Reads, judged_reads, overlaps_a_write
from .tell import tell_future, tell_stale
from .witness import ReadSources


@dataclass(frozen=True, eq=False)
class RegisterHistory:
    """A history of register operations. Each analysis is lazy and raises NotApplicable if it does not apply.

    Attributes:
        history: The history to check.
        outside: The possible sources of values other than the history's writes (see `reads_from`).
        given: A reads-from relation to use instead of inferring one.
    """

    history: History
    outside: Outside = "nothing"
    given: ReadsFrom | None = None

    @cached_property
    def traced(self) -> ReadsFrom:
        """The reads-from relation, sorted by register."""
        return by_register(reads_from(self.history, outside=self.outside) if self.given is None else self.given)

    @cached_property
    def plain(self) -> ReadsFrom:
        """The reads-from relation, after checking that no operation both reads and writes."""
        must_be_plain(self.traced)
        return self.traced

    @cached_property
    def places(self) -> Spans:
        """The transactions' intervals as positions in real-time order."""
        return places(self.traced)

    @cached_property
    def times(self) -> Spans:
        """The transactions' intervals in nanoseconds."""
        return times(self.traced)

    @cached_property
    def placed(self) -> Sequence[Clusters]:
        """The clusters by real-time position, in batches of registers that fit on one axis."""
        return list(clusters(self.plain, self.places))

    @cached_property
    def timed(self) -> Sequence[Clusters]:
        """The clusters by time in nanoseconds, in batches of registers that fit on one axis."""
        return list(clusters(self.plain, self.times))

    @cached_property
    def reads(self) -> Reads:
        """The future reads and stale reads."""
        return judged_reads(self.traced, self.places)

    @cached_property
    def assumed(self) -> frozenset[Any]:
        """The (register, value) pairs assumed to be initial values or external writes."""
        traced = self.traced
        outside = np.flatnonzero(traced.numbers < 0).tolist()
        key_of = dict(traced.writes.tolist())
        pairs = [*traced.started_as, *((traced.keys[key_of[each]], came(traced, each)) for each in outside)]
        return frozenset((identity(key), identity(value)) for key, value in pairs)

    @property
    def common(self) -> dict[str, Any]:
        """The keyword arguments common to all verdicts on the history."""
        notes = (*self.history.remarks, *taken_for_granted(self.traced))
        return {"checker": "staleness", "operations": len(self.history.pairing), "notes": notes}

    # --- anomalies of single reads

    def odd(self) -> Anomaly | None:
        return odd(self.traced)

    def future(self, rows: Numbers | None = None) -> Anomaly | None:
        """Return an anomaly for the first read (among `rows`) that completed before its write was invoked."""
        is_future = self.reads.is_future
        chosen = np.flatnonzero(is_future) if rows is None else rows[is_future[rows]]
        if not len(chosen):
            return None
        reader, _, source = self.traced.reads[self._first(chosen)].tolist()
        return with_its_history(self.traced, tell_future(self.traced, reader, source))

    def stale(self, rows: Numbers) -> Anomaly | None:
        """Return an anomaly for the first read among `rows` that returned an overwritten value."""
        chosen = rows[self.reads.overwriter[rows] != NOBODY]
        if not len(chosen):
            return None
        first = self._first(chosen)
        reader, _, source = self.traced.reads[first].tolist()
        return with_its_history(self.traced, tell_stale(self.traced, reader, source, int(self.reads.overwriter[first])))

    def _first(self, rows: Numbers) -> int:
        """Return the read among `rows` that was invoked first."""
        return int(rows[np.argmin(self.traced.numbers[self.traced.reads[rows, 0]])])

    # --- safe registers

    def owed(self) -> RegisterHistory:
        """Remove the reads that overlap a write, if they could affect the verdict on other reads.

        A safe register may return anything to such reads.

        Raises:
            NotApplicable: The history is an excerpt, or such a read is part of an operation that does more.
        """
        if self.outside == "anything":
            raise NotApplicable(
                "an excerpt may lack a write that a read overlapped, and a safe register may then return anything"
            )
        traced = self.traced
        if self.given is not None or not (traced.oddities or traced.started_as):
            return self  # no assumption depends on a read, so removing one changes nothing
        anomalous_readers = np.array([each.reader for each in traced.oddities], dtype=np.int64)
        names = {identity(name): name for name in (*traced.keys, *(each.key for each in traced.oddities))}
        numbers = {name: number for number, name in enumerate(names)}
        anomalous_keys = [numbers[identity(each.key)] for each in traced.oddities]
        readers = np.concatenate((traced.reads[:, 0], anomalous_readers))
        keys = np.concatenate((traced.reads[:, 1], np.array(anomalous_keys, dtype=np.int64)))
        overlapping = overlaps_a_write(traced, self.places, list(names.values()), keys, readers)
        more = np.intersect1d(readers[overlapping], np.append(traced.writes[:, 0], readers[~overlapping]))
        if len(more):
            raise NotApplicable(
                "an operation combines a read that a safe register leaves unconstrained with other accesses",
                (traced.operation(int(more[0])),),
            )
        removed = np.unique(traced.numbers[readers[overlapping]])
        if not len(removed):
            return self
        pairing = self.history.pairing
        events = np.concatenate((pairing.invocation[removed], pairing.completion[removed]))
        return RegisterHistory(
            self.history.at_rows(np.setdiff1d(np.arange(len(self.history)), events).tolist()), self.outside
        )

    def alone(self) -> Numbers:
        """Return the indices of the reads that overlap no write."""
        reader, key, _ = self.traced.reads.T
        return np.flatnonzero(~overlaps_a_write(self.traced, self.places, self.traced.keys, key, reader))

    def sources(self, rows: Numbers) -> ReadSources:
        """Return a witness with the source of each of these reads."""
        reader, _, source = self.traced.reads[rows].T
        reads, _ = entries(self.traced, reader)
        sources = np.full(len(source), START)
        sources[source != INITIAL], outside = entries(self.traced, source[source != INITIAL])
        return ReadSources(reads, sources, self.traced.started_as, outside)
