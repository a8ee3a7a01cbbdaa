"""The session graph, in which reachability from writes to reads is the least visibility relation.

Each transaction has a read node and a write node. Auxiliary *prefix nodes* represent all reads so far, and all writes
so far, of each session. The edges are:

- reads-from: from a write to its read;
- read-your-writes: from the session's write prefix to a read;
- monotonic writes: from the session's write prefix to a write;
- monotonic reads: from the session's read prefix to a read;
- writes-follow-reads: from the session's read prefix to a write. A transaction writes after its own reads.

An indeterminate transaction precedes nothing in its session, so it is in no prefix. If it read something, as a cas that
took effect does, it gets its own *lane* in addition to the lanes of the sessions.
"""

from __future__ import annotations

from dataclasses import dataclass
from typing import Final, Literal, NamedTuple, TypeAlias

import numpy as np

from ..reads_from.traced import INITIAL, Numbers, ReadsFrom
from .guarantees import Guarantees

Why: TypeAlias = Literal["wr", "ryw", "mw", "mr", "wfr", "prefix", "conflict"]
"""The kind of an edge: reads-from, one of the four guarantees, membership in a prefix, or a write conflict."""

WHYS: Final[tuple[Why, ...]] = ("wr", "ryw", "mw", "mr", "wfr", "prefix", "conflict")


class StepEdges(NamedTuple):
    """Edges between nodes. `why` indexes EDGE_KINDS; `read` is the index of the read that induces the edge, or -1."""

    before: Numbers
    after: Numbers
    why: Numbers
    read: Numbers


def edges(before: Numbers, after: Numbers, why: Why, read: Numbers | None = None) -> StepEdges:
    """Return edges of one kind, omitting those with a negative source."""
    has = before >= 0
    cause = np.full(len(before), -1) if read is None else read
    return StepEdges(before[has], after[has], np.full(int(has.sum()), WHYS.index(why)), cause[has])


def joined(*parts: StepEdges) -> StepEdges:
    return StepEdges(*(np.concatenate(column) for column in zip(*parts, strict=True)))


@dataclass(frozen=True, eq=False)
class RowsOfKind:
    """The nodes and prefix nodes of either the readers or the writers.

    Attributes:
        rows: The transactions of this kind, sorted by session.
        node: The node of each transaction, or -1 if it is not of this kind.
        so_far: For each transaction, the prefix node of the earlier completed ones of this kind in its session, or -1.
        with_it: Like `so_far`, but including the transaction itself if it is completed and of this kind.
        sums: The prefix nodes.
        sum_rows: The transaction that each prefix node adds.
    """

    rows: Numbers
    node: Numbers
    so_far: Numbers
    with_it: Numbers
    sums: Numbers
    sum_rows: Numbers


class Steps:
    """The nodes of the session graph, and the edges of each guarantee. O(n)."""

    def __init__(self, traced: ReadsFrom) -> None:
        self.traced = traced
        self._by_session = traced.by_session
        self.readers = self._kept(traced.reads[:, 0], 0)
        first = len(self.readers.rows) + len(self.readers.sums)
        self.writers = self._kept(traced.writes[:, 0], first)
        self.size = first + len(self.writers.rows) + len(self.writers.sums)
        self.row = self._rows()

    def _kept(self, of_kind: Numbers, first: int) -> RowsOfKind:
        traced, by_session = self.traced, self._by_session
        is_member = np.zeros(len(traced), dtype=np.bool_)
        is_member[of_kind] = True
        rows = by_session[is_member[by_session]]
        node = np.full(len(traced), -1)
        node[rows] = first + np.arange(len(rows))
        adds = is_member[by_session] & traced.is_definite[by_session]
        sum_rows = by_session[adds]
        begin = first + len(rows)
        before: Numbers = np.cumsum(adds) - adds  # the number of prefix nodes before each row
        session = traced.session[by_session]
        starts = np.append(True, session[1:] != session[:-1])[: len(session)]
        sums_at_start = np.maximum.accumulate(np.where(starts, before, 0))
        so_far = np.full(len(traced), -1)
        so_far[by_session] = np.where(before > sums_at_start, begin + before - 1, -1)
        sums = begin + np.arange(len(sum_rows))
        with_it = so_far.copy()
        with_it[sum_rows] = sums
        return RowsOfKind(rows, node, so_far, with_it, sums, sum_rows)

    def _rows(self) -> Numbers:
        row = np.full(self.size, -1)
        for nodes in (self.readers, self.writers):
            row[nodes.node[nodes.rows]] = nodes.rows
            row[nodes.sums] = nodes.sum_rows
        return row

    # --- edges

    def visible(self, wanted: Guarantees) -> StepEdges:
        """Return the edges whose paths from writes to reads form the least visibility relation."""
        readers, writers = self.readers, self.writers
        reader, _, source = self.traced.reads.T
        read = np.flatnonzero(source != INITIAL)
        parts = [
            edges(writers.node[source[read]], readers.node[reader[read]], "wr", read),
            *(self._gathered(nodes) for nodes in (readers, writers)),
        ]
        if wanted.own:
            parts.append(edges(writers.so_far[readers.rows], readers.node[readers.rows], "ryw"))
        if wanted.carry:
            parts.append(edges(readers.so_far[readers.rows], readers.node[readers.rows], "mr"))
        if wanted.together:
            parts.append(self._ordered())
        if wanted.joined:
            parts.append(self._following())
        return joined(*parts)

    def arbitrated(self, wanted: Guarantees) -> StepEdges:
        """Return the additional edges of the weak guarantees, which constrain only arbitration."""
        nothing = np.zeros(0, dtype=np.int64)
        parts = [edges(nothing, nothing, "prefix")]
        if wanted.ordered and not wanted.together:
            parts.append(self._ordered())
        if wanted.following and not wanted.joined:
            parts.append(self._following())
        return joined(*parts)

    def _gathered(self, nodes: RowsOfKind) -> StepEdges:
        """Return the edges into each prefix node, from its transaction and from the previous prefix node."""
        before = np.concatenate((nodes.node[nodes.sum_rows], nodes.so_far[nodes.sum_rows]))
        return edges(before, np.concatenate((nodes.sums, nodes.sums)), "prefix")

    def _ordered(self) -> StepEdges:
        return edges(self.writers.so_far[self.writers.rows], self.writers.node[self.writers.rows], "mw")

    def _following(self) -> StepEdges:
        readers, writers = self.readers, self.writers
        before = readers.with_it[writers.rows], np.where(self.traced.is_definite, -1, readers.node)[writers.rows]
        return joined(*(edges(each, writers.node[writers.rows], "wfr") for each in before))


def lanes(traced: ReadsFrom) -> tuple[Numbers, Numbers, int]:
    """Return each transaction's session lane, the lane of its own reads, and the number of lanes.

    A session without a completed transaction has no lane, and gets the number of lanes as its index.
    """
    names = np.unique(traced.session[traced.is_definite])
    is_reader = np.zeros(len(traced), dtype=np.bool_)
    is_reader[traced.reads[:, 0]] = True
    alone = np.flatnonzero(is_reader & ~traced.is_definite)
    count = len(names) + len(alone)
    of_session = np.searchsorted(names, traced.session)
    of_session[~np.isin(traced.session, names)] = count
    own = of_session.copy()
    own[alone] = len(names) + np.arange(len(alone))
    return of_session, own, count
