"""Why the view of a session has no order, in sentences that a reader can check against the history, and as a graph."""

from __future__ import annotations

from collections.abc import Sequence
from itertools import pairwise
from typing import NamedTuple, TypeAlias

import numpy as np

from ..causality.past import CausalOrder
from ..causality.paths import Predecessors
from ..reads_from.reading import Hop, Naming, rows_of
from ..reads_from.traced import INITIAL, ReadsFrom
from ..verdict import Anomaly
from .search import SessionView


class Proof(NamedTuple):
    """What shows that a view has no order: links, each pair after what it rests on; `closing` are those of the cycle."""

    links: tuple[Hop, ...]
    closing: tuple[Hop, ...]


def prove(past: CausalOrder, view: SessionView, *, is_causal: bool) -> Proof:
    """The links that lead to the clash of a view, which has one. O(rows) for each pair that they rest on."""
    if view.clash is None:
        raise ValueError("a view that has an order has no clash")
    ways = _Ways(past, view, is_causal=is_causal)
    links: dict[Hop, None] = {}
    row, source, read = view.clash
    reader = int(past.traced.reads[read, 0])
    seen = ways.path(row, reader)
    ways.support(seen, links)
    if source == INITIAL:
        return Proof(tuple(links), (*_links(seen), Hop(reader, row, "rw", read)))
    back = ways.path(source, row)
    ways.support(back, links)
    last = Hop(row, source, "conflict", read)
    if row == reader:
        last = Hop(source, row, "wr", read)
        back = ways.path(row, source)
        ways.support(back, links)
    links[last] = None
    return Proof(tuple(links), (*_links(back), last))


_Way: TypeAlias = tuple[tuple[Hop, int], ...]
"""A path: its links, each with its number among the pairs, -1 for one that the model gives."""


def _links(way: _Way) -> tuple[Hop, ...]:
    return tuple(link for link, _ in way)


class _Ways:
    """Shortest paths in a view; the pairs come last among the edges, in the order in which they were found."""

    def __init__(self, past: CausalOrder, view: SessionView, *, is_causal: bool) -> None:
        traced = past.traced
        own = np.isin(past.read_edges.after, view.reader)
        if view.key is not None:
            own &= traced.reads[past.read_edges.cause, 1] == view.key
        chosen = np.flatnonzero(own | is_causal)
        edges, given = past.session_edges, past.read_edges
        self.view, self.traced = view, traced
        reads = np.column_stack((given.before, given.after, given.cause))[chosen]
        self.links = [
            Hop(before, after, "so") for before, after in np.column_stack((edges.before, edges.after)).tolist()
        ]
        self.links += [Hop(before, after, "wr", read) for before, after, read in reads.tolist()]
        self.given = len(self.links)
        self.links += [Hop(before, after, "conflict", read) for before, after, read in view.pairs.tolist()]
        ends = np.array([(link.before, link.after) for link in self.links], np.int64).reshape(-1, 2)
        self.graph = Predecessors(len(traced), *ends.T)

    def path(self, begin: int, end: int, pairs: int | None = None) -> _Way:
        """A shortest path that needs the first so many pairs alone; none where the ends are one."""
        limit = len(self.links) if pairs is None else self.given + pairs
        found = [] if begin == end else self.graph.path(begin, end, below=limit)
        assert found is not None, "the search has come this way"
        return self._merged(found)

    def _merged(self, edges: Sequence[int]) -> _Way:
        """With each run of session order as one link."""
        merged: list[tuple[Hop, int]] = []
        for edge in edges:
            link, pair = self.links[edge], edge - self.given
            if merged and link.why == merged[-1][0].why == "so":
                merged[-1] = Hop(merged[-1][0].before, link.after, "so"), -1
            else:
                merged.append((link, max(pair, -1)))
        return tuple(merged)

    def support(self, way: _Way, links: dict[Hop, None]) -> None:
        """Add the links of a path, each pair after the links that it rests on."""
        todo: list[tuple[Hop, int, bool]] = [(link, pair, False) for link, pair in reversed(way)]
        while todo:
            link, pair, is_ready = todo.pop()
            if link in links:
                continue
            if pair < 0 or is_ready:
                links[link] = None
                continue
            todo.append((link, pair, True))
            before, _, read = self.view.pairs[pair].tolist()
            reader = int(self.traced.reads[read, 0])
            todo += [(each, number, False) for each, number in reversed(self.path(before, reader, pair))]


def involved(traced: ReadsFrom, proof: Proof) -> list[int]:
    """The transactions that show it by themselves."""
    return rows_of(traced, (*proof.links, *proof.closing))


def tell(traced: ReadsFrom, view: SessionView, proof: Proof) -> Anomaly:
    """The anomaly. Its story names operations by the number of the event that began them."""
    teller = _Teller(traced, view)
    lines = [teller.link(link) for link in proof.links]
    last = proof.closing[-1]
    is_initial = last.why == "rw"
    end = f"But {teller.link(last)}" if is_initial else teller.circle(proof.closing)
    hops = [(link, teller.link(link)) for link in dict.fromkeys((*proof.links, *proof.closing))]
    kind = "view-initial-read" if is_initial else "cyclic-view"
    return teller.anomaly(kind, involved(traced, proof), (*lines, end), hops)


class _Teller(Naming):
    def __init__(self, traced: ReadsFrom, view: SessionView) -> None:
        super().__init__(traced)
        self.reader = self.session(int(view.reader[0]))

    def link(self, link: Hop) -> str:
        before, after = self.name(link.before), self.name(link.after)
        match link.why:
            case "so":
                return self.follows(link.before, link.after)
            case "wr":
                return self.returned(link.before, link.after, link.read)
            case "rw":
                return (
                    f"{before} read what was there at first{self.key(link.read)}, before any write, {after} among them"
                )
        reader = self.name(int(self.traced.reads[link.read, 0]))
        return (
            f"Session {self.reader} must take {before} before {after}, because its read {reader} returned "
            f"the value{self.key(link.read)} that {after} wrote, and {before} comes before {reader}"
        )

    def circle(self, closing: Sequence[Hop]) -> str:
        rows = [closing[0].before, *(link.after for link in closing)]
        if any(before.after != after.before for before, after in pairwise(closing)):
            raise ValueError("the links of a cycle follow each other")
        told = ", ".join(f"{self.name(row)} before {self.name(after)}" for row, after in pairwise(rows))
        return f"So no order suits session {self.reader}: {told}"
