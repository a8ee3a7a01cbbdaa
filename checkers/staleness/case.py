"""One history, looked at once for all questions about how stale its reads are."""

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
    """A history of operations on registers. What does not apply raises NotApplicable when it is asked for.

    Attributes:
        history: what is judged.
        outside: what is not known of it; see `reads_from`.
        given: who read from whom, where that is not to be traced.
    """

    history: History
    outside: Outside = "nothing"
    given: ReadsFrom | None = None

    @cached_property
    def traced(self) -> ReadsFrom:
        """Who read from whom, register by register."""
        return by_register(reads_from(self.history, outside=self.outside) if self.given is None else self.given)

    @cached_property
    def plain(self) -> ReadsFrom:
        """The same, where no operation both reads and writes."""
        must_be_plain(self.traced)
        return self.traced

    @cached_property
    def places(self) -> Spans:
        """When transactions were open, in real-time order."""
        return places(self.traced)

    @cached_property
    def times(self) -> Spans:
        """When transactions were open, in ns."""
        return times(self.traced)

    @cached_property
    def placed(self) -> Sequence[Clusters]:
        """The clusters of as many registers at a time as fit on one axis, by places."""
        return list(clusters(self.plain, self.places))

    @cached_property
    def timed(self) -> Sequence[Clusters]:
        """The same by times."""
        return list(clusters(self.plain, self.times))

    @cached_property
    def reads(self) -> Reads:
        """What real time says of each read."""
        return judged_reads(self.traced, self.places)

    @cached_property
    def assumed(self) -> frozenset[Any]:
        """The registers and values that no operation of the history wrote, and that were taken to be right."""
        traced = self.traced
        outside = np.flatnonzero(traced.numbers < 0).tolist()
        key_of = dict(traced.writes.tolist())
        told = [*traced.started_as, *((traced.keys[key_of[each]], came(traced, each)) for each in outside)]
        return frozenset((identity(key), identity(value)) for key, value in told)

    @property
    def common(self) -> dict[str, Any]:
        """What all verdicts on it have in common."""
        notes = (*self.history.remarks, *taken_for_granted(self.traced))
        return {"checker": "staleness", "operations": len(self.history.pairing), "notes": notes}

    # --- anomalies of single reads

    def odd(self) -> Anomaly | None:
        """The first read that no write explains."""
        return odd(self.traced)

    def future(self, rows: Numbers | None = None) -> Anomaly | None:
        """The first read, of these rows or all, that had ended before its write began."""
        is_future = self.reads.is_future
        chosen = np.flatnonzero(is_future) if rows is None else rows[is_future[rows]]
        if not len(chosen):
            return None
        reader, _, source = self.traced.reads[self._first(chosen)].tolist()
        return with_its_history(self.traced, tell_future(self.traced, reader, source))

    def stale(self, rows: Numbers) -> Anomaly | None:
        """The first read of these rows that returned what had been overwritten."""
        chosen = rows[self.reads.overwriter[rows] != NOBODY]
        if not len(chosen):
            return None
        first = self._first(chosen)
        reader, _, source = self.traced.reads[first].tolist()
        return with_its_history(self.traced, tell_stale(self.traced, reader, source, int(self.reads.overwriter[first])))

    def _first(self, rows: Numbers) -> int:
        """Which of these reads began first."""
        return int(rows[np.argmin(self.traced.numbers[self.traced.reads[rows, 0]])])

    # --- what a safe register says nothing about

    def owed(self) -> RegisterHistory:
        """Without the reads that overlap a write, of which a safe register says nothing, where these may say something of others.

        Raises:
            NotApplicable: the history is an excerpt, or one of these operations did something else, too.
        """
        if self.outside == "anything":
            raise NotApplicable(
                "an excerpt may lack a write that a read overlapped, and then a safe register says nothing"
            )
        traced = self.traced
        if self.given is not None or not (traced.oddities or traced.started_as):
            return self  # nothing is assumed about a read, so that leaving one out says nothing new of others
        odd_readers = np.array([each.reader for each in traced.oddities], dtype=np.int64)
        names = {identity(name): name for name in (*traced.keys, *(each.key for each in traced.oddities))}
        numbers = {name: number for number, name in enumerate(names)}
        odd_keys = [numbers[identity(each.key)] for each in traced.oddities]
        readers = np.concatenate((traced.reads[:, 0], odd_readers))
        keys = np.concatenate((traced.reads[:, 1], np.array(odd_keys, dtype=np.int64)))
        excused = overlaps_a_write(traced, self.places, list(names.values()), keys, readers)
        more = np.intersect1d(readers[excused], np.append(traced.writes[:, 0], readers[~excused]))
        if len(more):
            raise NotApplicable(
                "a safe register says nothing of a value that it read, and it did more than that",
                (traced.operation(int(more[0])),),
            )
        struck = np.unique(traced.numbers[readers[excused]])
        if not len(struck):
            return self
        pairing = self.history.pairing
        events = np.concatenate((pairing.invocation[struck], pairing.completion[struck]))
        return RegisterHistory(
            self.history.at_rows(np.setdiff1d(np.arange(len(self.history)), events).tolist()), self.outside
        )

    def alone(self) -> Numbers:
        """The rows of reads that overlap no write."""
        reader, key, _ = self.traced.reads.T
        return np.flatnonzero(~overlaps_a_write(self.traced, self.places, self.traced.keys, key, reader))

    def sources(self, rows: Numbers) -> ReadSources:
        """Where these reads are from."""
        reader, _, source = self.traced.reads[rows].T
        reads, _ = entries(self.traced, reader)
        sources = np.full(len(source), START)
        sources[source != INITIAL], outside = entries(self.traced, source[source != INITIAL])
        return ReadSources(reads, sources, self.traced.started_as, outside)
