"""Finds each of the ten anomalies in the table of Kleppmann's Hermitage, whether or not a level allows it.

A level is refuted by its first anomaly, so the verdicts do not say which others occurred. This module uses only the
dependencies that the reads show. With lists, and rows that change once, those are all. The cost is linear if each key has
a bounded number of writes, and reads are stale by a bounded number of transactions.
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Iterable, Iterator, Sequence
from functools import partial
from itertools import chain
from typing import Final, Literal, TypeAlias

import msgspec
import networkx as nx

from ...histories.queries import LOCKING_QUERY
from .encoding import Encoding
from .reference.dependencies import Dependency, read_dependencies
from .reference.reads import Observations, Read
from .table import FAIL

PHENOMENA: Final = {
    "G0": "write cycle",
    "G1a": "aborted read",
    "G1b": "intermediate read",
    "G1c": "circular flow",
    "OTV": "vanishing writes",
    "PMP": "phantom",
    "P4": "lost update",
    "G-single": "read skew",
    "G2-item": "write skew",
    "G2": "skew on predicates",
}

Examples: TypeAlias = Iterator[Sequence[int]]
"""The transactions of each occurrence of an anomaly."""


class Occurrence(msgspec.Struct, frozen=True):
    """Whether a history has an anomaly.

    Attributes:
        status: `seen-in-updates` means that each reader that was affected also writes or locks.
        operations: The invocations of the transactions in one example.
    """

    status: Literal["seen", "seen-in-updates", "not-seen", "not-tested"]
    operations: tuple[int, ...] = ()


def find_phenomena(encoding: Encoding) -> dict[str, Occurrence]:
    """Return an entry for each of `PHENOMENA`. Written values must be unique for their key.

    Nothing is tested if values come from nowhere or lists diverge, because the dependencies are then undefined.
    """
    found = dict.fromkeys(PHENOMENA, Occurrence("not-tested"))
    if any(Observations(encoding.table, allows_dirty_reads=True).anomalies()):
        return found
    for name, examples, in_updates in _Dependencies(encoding).searches():
        example = next(examples, ())
        transactions = example or next(in_updates, ())
        operations = tuple(encoding.history.operations[each].invocation for each in transactions)
        found[name] = (
            Occurrence("seen" if example else "seen-in-updates", operations) if operations else Occurrence("not-seen")
        )
    return found


class _Dependencies:
    """The edges between committed transactions that the reads show."""

    def __init__(self, encoding: Encoding) -> None:
        self.encoding = encoding
        self.observed = observed = Observations(encoding.table, allows_dirty_reads=False)
        self.reads = [
            read for read in observed.external_reads() if read.source is None or read.source in observed.committed
        ]
        self.overwriters: defaultdict[tuple[int, int | None], set[int]] = defaultdict(set)
        """For each key and writer, the transactions that read this version and then wrote the key."""
        for read in self.reads:
            if observed.writes[read.key].get(read.reader, [-1])[0] > read.step:
                self.overwriters[read.key, read.source].add(read.reader)
        self.orders = {
            (observed.key[each.read], observed.owner[each.earlier], observed.owner[each.later])
            for each in observed.list_orders()
        }
        self.shown: defaultdict[tuple[int, int], list[Read]] = defaultdict(list)
        """For each writer and reader, the reads that show the writer."""
        self.misses: list[tuple[Read, int]] = []
        """Each read with a writer that it misses."""
        for read in self.reads:
            for edge in self._edges_of(read):
                if edge.kind == "rw":
                    self.misses.append((read, edge.after))
                elif edge.before in observed.committed:
                    self.shown[edge.before, edge.after].append(read)

    def _edges_of(self, read: Read) -> Iterator[Dependency]:
        yield from read_dependencies(self.observed, read)
        if read.step not in self.observed.lists:
            for writer in self.overwriters.get((read.key, read.source), set()) - {read.reader}:
                yield Dependency("rw", read.reader, writer)

    def searches(self) -> Iterator[tuple[str, Examples, Examples]]:
        """Yield each anomaly that the history could show, its examples, and those in updates if they count separately."""
        encoding, observed, none = self.encoding, self.observed, iter(())
        table = encoding.table
        lockers = {observed.owner[step] for step, each in enumerate(encoding.accesses) if each.name == LOCKING_QUERY}
        updaters = observed.updaters | lockers
        by_readers = [each for each in self.misses if each[0].reader not in updaters]
        by_updaters = [each for each in self.misses if each[0].reader in updaters]
        on_items = _edges(each for each in self.misses if each[0].step not in encoding.phantom_reads)
        on_predicates = _edges(each for each in self.misses if each[0].step in encoding.phantom_reads)
        ww = sorted((earlier, later) for _, earlier, later in self.orders)
        flow = _Graph(observed.committed, ww, self.shown)
        if observed.lists:
            yield "G0", _Graph(observed.committed, ww).cycles(ww), none
        if FAIL in table.outcome[table.owner[table.is_write]]:
            yield "G1a", self._dirty_reads("G1a"), none
        if any(len(steps) > 1 for writers in observed.writes.values() for steps in writers.values()):
            yield "G1b", self._dirty_reads("G1b"), none
        yield "G1c", flow.cycles(self.shown), none
        yield "OTV", self._vanished(), none
        yield "P4", self._lost_updates(), none
        yield "G-single", flow.cycles(_edges(by_readers)), chain(flow.cycles(_edges(by_updaters)), self._lost_updates())
        yield "G2-item", _Graph(observed.committed, ww, self.shown, on_items).cycles(on_items), none
        if on_predicates:
            yield "PMP", self._phantoms(by_readers), self._phantoms(by_updaters)
            yield "G2", _Graph(observed.committed, ww, self.shown, on_items, on_predicates).cycles(on_predicates), none

    def _dirty_reads(self, kind: str) -> Examples:
        for read in self.observed.sources:
            anomaly = next(self.observed.dirty_reads(read), None)
            if anomaly and anomaly.kind == kind:
                yield self.observed.owner[read], self.observed.owner[anomaly.others[0]]

    def _vanished(self) -> Examples:
        for read, writer in self.misses:
            if any(
                each.step < read.step and not each.follows_own_append
                for each in self.shown.get((writer, read.reader), ())
            ):
                yield read.reader, writer

    def _phantoms(self, misses: Iterable[tuple[Read, int]]) -> Examples:
        for read, writer in misses:
            showing = self.shown.get((writer, read.reader), ())
            if read.step in self.encoding.phantom_reads and any(self.encoding.is_query(each.step) for each in showing):
                yield read.reader, writer

    def _lost_updates(self) -> Examples:
        yield from (
            (read.reader, writer) for read, writer in self.misses if (read.key, writer, read.reader) in self.orders
        )
        yield from (sorted(writers)[:2] for writers in self.overwriters.values() if len(writers) > 1)


def _edges(misses: Iterable[tuple[Read, int]]) -> list[tuple[int, int]]:
    return [*dict.fromkeys((read.reader, writer) for read, writer in misses)]


class _Graph:
    """A graph whose components are ranked in a topological order near that of invocation, which bounds each search."""

    def __init__(self, nodes: Iterable[int], *edges: Iterable[tuple[int, int]]) -> None:
        self._graph: nx.DiGraph[int] = nx.DiGraph()
        self._graph.add_nodes_from(nodes)
        self._graph.add_edges_from(chain(*edges))
        components = nx.condensation(self._graph)
        members = nx.get_node_attributes(components, "members")
        order = nx.lexicographical_topological_sort(components, lambda each: min(members[each]))
        self._rank = {node: rank for rank, component in enumerate(order) for node in members[component]}

    def cycles(self, edges: Iterable[tuple[int, int]]) -> Examples:
        """Yield a cycle for each of `edges` that a path of the graph closes."""
        for before, after in edges:
            if self._rank[after] <= self._rank[before]:
                between = nx.subgraph_view(self._graph, filter_node=partial(self._is_between, after, before))
                if nx.has_path(between, after, before):
                    yield [before, *nx.shortest_path(between, after, before)[:-1]]

    def _is_between(self, first: int, last: int, node: int) -> bool:
        return self._rank[first] <= self._rank[node] <= self._rank[last]
