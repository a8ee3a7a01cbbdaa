"""The session graph, in which reachability from writes to reads is the least visibility relation.

Each transaction has a read node and a write node. Auxiliary *prefix nodes* represent all reads so far, and all writes
so far, of each session. The edges are:

- reads-from: from a write to its read;
- read-your-writes: from the session's write prefix to a read;
- monotonic writes: from the session's write prefix to a write;
- monotonic reads: from the session's read prefix to a read;
- writes-follow-reads: from the session's read prefix to a write. A transaction writes after its own reads.

An indeterminate transaction may take effect after later transactions of its session, so it is in no prefix. A *lane*
is a component of the vector clocks over this graph. Each session has one, and so does each indeterminate transaction
that read something, as a cas that took effect does.
"""

from __future__ import annotations

from dataclasses import dataclass
from typing import Final, Literal, NamedTuple, TypeAlias

import numpy as np

from ...histories.columnar.columns import distinct_numbers
from ..reads_from.relation import INITIAL, Numbers, ReadsFrom
from .guarantees import Guarantees

EdgeKind: TypeAlias = Literal["wr", "ryw", "mw", "mr", "wfr", "prefix", "conflict"]
"""The kind of an edge: reads-from, one of the four guarantees, membership in a prefix, or a write conflict."""

EDGE_KINDS: Final[tuple[EdgeKind, ...]] = ("wr", "ryw", "mw", "mr", "wfr", "prefix", "conflict")


class GraphEdges(NamedTuple):
    """Edges between nodes. `why` indexes EDGE_KINDS; `read` is the index of the read that induces the edge, or -1."""

    before: Numbers
    after: Numbers
    why: Numbers
    read: Numbers


def edges(before: Numbers, after: Numbers, why: EdgeKind, read: Numbers | None = None) -> GraphEdges:
    """Return edges of one kind, omitting those with a negative source."""
    has_source = before >= 0
    cause = np.full(len(before), -1) if read is None else read
    return GraphEdges(
        before[has_source], after[has_source], np.full(int(has_source.sum()), EDGE_KINDS.index(why)), cause[has_source]
    )


def concatenate_edges(*parts: GraphEdges) -> GraphEdges:
    return GraphEdges(*(np.concatenate(column) for column in zip(*parts, strict=True)))


@dataclass(frozen=True, eq=False)
class Nodes:
    """The nodes and prefix nodes of either the readers or the writers.

    Attributes:
        rows: The transactions of this kind, sorted by session.
        node: The node of each transaction, or -1 if it is not of this kind.
        prefix_before: For each transaction, the prefix node of the earlier completed ones of this kind in its session, or -1.
        prefix_including: Like `prefix_before`, but including the transaction itself if it is completed and of this kind.
        prefixes: The prefix nodes.
        prefix_rows: The transaction that each prefix node adds.
    """

    rows: Numbers
    node: Numbers
    prefix_before: Numbers
    prefix_including: Numbers
    prefixes: Numbers
    prefix_rows: Numbers


class SessionGraph:
    """The nodes of the session graph, and the edges of each guarantee. O(n)."""

    def __init__(self, relation: ReadsFrom) -> None:
        self.relation = relation
        self._by_session = relation.by_session
        self.readers = self._make_nodes(relation.reads[:, 0], 0)
        first = len(self.readers.rows) + len(self.readers.prefixes)
        self.writers = self._make_nodes(relation.writes[:, 0], first)
        self.size = first + len(self.writers.rows) + len(self.writers.prefixes)
        self.row = self._rows()

    def _make_nodes(self, of_kind: Numbers, first: int) -> Nodes:
        relation, by_session = self.relation, self._by_session
        is_member = np.zeros(len(relation), dtype=np.bool_)
        is_member[of_kind] = True
        rows = by_session[is_member[by_session]]
        node = np.full(len(relation), -1)
        node[rows] = first + np.arange(len(rows))
        extends_prefix = is_member[by_session] & relation.is_definite[by_session]
        prefix_rows = by_session[extends_prefix]
        begin = first + len(rows)
        before: Numbers = np.cumsum(extends_prefix) - extends_prefix  # the number of prefix nodes before each row
        session = relation.session[by_session]
        starts = np.append(True, session[1:] != session[:-1])[: len(session)]
        count_at_session_start = np.maximum.accumulate(np.where(starts, before, 0))
        prefix_before = np.full(len(relation), -1)
        prefix_before[by_session] = np.where(before > count_at_session_start, begin + before - 1, -1)
        prefixes = begin + np.arange(len(prefix_rows))
        prefix_including = prefix_before.copy()
        prefix_including[prefix_rows] = prefixes
        return Nodes(rows, node, prefix_before, prefix_including, prefixes, prefix_rows)

    def _rows(self) -> Numbers:
        row = np.full(self.size, -1)
        for nodes in (self.readers, self.writers):
            row[nodes.node[nodes.rows]] = nodes.rows
            row[nodes.prefixes] = nodes.prefix_rows
        return row

    # --- edges

    def visible(self, wanted: Guarantees) -> GraphEdges:
        """Return the edges whose paths from writes to reads form the least visibility relation."""
        readers, writers = self.readers, self.writers
        reader, _, source = self.relation.reads.T
        read = np.flatnonzero(source != INITIAL)
        parts = [
            edges(writers.node[source[read]], readers.node[reader[read]], "wr", read),
            *(self._prefix_edges(nodes) for nodes in (readers, writers)),
        ]
        if wanted.read_your_writes:
            parts.append(edges(writers.prefix_before[readers.rows], readers.node[readers.rows], "ryw"))
        if wanted.monotonic_reads:
            parts.append(edges(readers.prefix_before[readers.rows], readers.node[readers.rows], "mr"))
        if wanted.strong_monotonic_writes:
            parts.append(self._monotonic_write_edges())
        if wanted.strong_writes_follow_reads:
            parts.append(self._writes_follow_reads_edges())
        return concatenate_edges(*parts)

    def arbitrated(self, wanted: Guarantees) -> GraphEdges:
        """Return the additional edges of the weak guarantees, which constrain only arbitration."""
        empty = np.zeros(0, dtype=np.int64)
        parts = [edges(empty, empty, "prefix")]
        if wanted.monotonic_writes and not wanted.strong_monotonic_writes:
            parts.append(self._monotonic_write_edges())
        if wanted.writes_follow_reads and not wanted.strong_writes_follow_reads:
            parts.append(self._writes_follow_reads_edges())
        return concatenate_edges(*parts)

    def _prefix_edges(self, nodes: Nodes) -> GraphEdges:
        """Return the edges into each prefix node, from its transaction and from the previous prefix node."""
        before = np.concatenate((nodes.node[nodes.prefix_rows], nodes.prefix_before[nodes.prefix_rows]))
        return edges(before, np.concatenate((nodes.prefixes, nodes.prefixes)), "prefix")

    def _monotonic_write_edges(self) -> GraphEdges:
        return edges(self.writers.prefix_before[self.writers.rows], self.writers.node[self.writers.rows], "mw")

    def _writes_follow_reads_edges(self) -> GraphEdges:
        readers, writers = self.readers, self.writers
        before = (
            readers.prefix_including[writers.rows],
            np.where(self.relation.is_definite, -1, readers.node)[writers.rows],
        )
        return concatenate_edges(*(edges(each, writers.node[writers.rows], "wfr") for each in before))


def lanes(relation: ReadsFrom) -> tuple[Numbers, Numbers, int]:
    """Return each transaction's session lane, the lane of its own reads, and the number of lanes.

    A session without a completed transaction has no lane, and gets the number of lanes as its index.
    """
    names = distinct_numbers(relation.session[relation.is_definite])
    is_reader = np.zeros(len(relation), dtype=np.bool_)
    is_reader[relation.reads[:, 0]] = True
    indeterminate_readers = np.flatnonzero(is_reader & ~relation.is_definite)
    count = len(names) + len(indeterminate_readers)
    of_session = np.searchsorted(names, relation.session)
    of_session[~np.isin(relation.session, names)] = count
    own = of_session.copy()
    own[indeterminate_readers] = len(names) + np.arange(len(indeterminate_readers))
    return of_session, own, count
