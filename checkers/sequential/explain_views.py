"""Explanations and dependency graphs for a session view that has no valid order."""

from __future__ import annotations

from collections.abc import Sequence
from itertools import pairwise
from typing import NamedTuple, TypeAlias

import numpy as np

from ..causality.causal_order import CausalOrder
from ..causality.joined_order import NeedsBridge
from ..causality.paths import Predecessors
from ..reads_from.explain import Explainer, Hop, rows_of
from ..reads_from.relation import INITIAL, ReadsFrom
from ..verdict import Anomaly
from .saturation import SessionView


class Proof(NamedTuple):
    """A proof that a view has no order. `links` lists each edge after its premises; `closing` is the final cycle."""

    links: tuple[Hop, ...]
    closing: tuple[Hop, ...]


def prove(causal_order: CausalOrder, view: SessionView, *, is_causal: bool) -> Proof:
    """Return the proof of a view's conflict. O(rows) for each inferred constraint that it uses."""
    if view.conflict is None:
        raise ValueError("the view has no conflict to prove")
    paths = _Paths(causal_order, view, is_causal=is_causal)
    links: dict[Hop, None] = {}
    row, source, read = view.conflict
    reader = int(causal_order.relation.reads[read, 0])
    to_reader = paths.path(row, reader)
    paths.add_with_premises(to_reader, links)
    if source == INITIAL:
        return Proof(tuple(links), (*_links(to_reader), Hop(reader, row, "rw", read)))
    return_path = paths.path(source, row)
    paths.add_with_premises(return_path, links)
    last = Hop(row, source, "conflict", read)
    if row == reader:
        last = Hop(source, row, "wr", read)
        return_path = paths.path(row, source)
        paths.add_with_premises(return_path, links)
    links[last] = None
    return Proof(tuple(links), (*_links(return_path), last))


_Path: TypeAlias = tuple[tuple[Hop, int], ...]
"""A path: each edge with its index among the inferred constraints, or -1 for an edge of the base order."""


def _links(path: _Path) -> tuple[Hop, ...]:
    return tuple(link for link, _ in path)


class _Paths:
    """Shortest paths in a view. Inferred constraints follow the base edges, in order of discovery."""

    def __init__(self, causal_order: CausalOrder, view: SessionView, *, is_causal: bool) -> None:
        relation = causal_order.relation
        is_own_read = np.isin(causal_order.read_edges.after, view.reader)
        if view.key is not None:
            is_own_read &= relation.reads[causal_order.read_edges.cause, 1] == view.key
        chosen = np.flatnonzero(is_own_read | is_causal)
        session_edges, read_edges = causal_order.session_edges, causal_order.read_edges
        self.view, self.relation = view, relation
        reads = np.column_stack((read_edges.before, read_edges.after, read_edges.cause))[chosen]
        self.links = [
            Hop(before, after, "so")
            for before, after in np.column_stack((session_edges.before, session_edges.after)).tolist()
        ]
        self.links += [Hop(before, after, "wr", read) for before, after, read in reads.tolist()]
        self.base_edge_count = len(self.links)
        self.links += [Hop(before, after, "conflict", read) for before, after, read in view.pairs.tolist()]
        ends = np.array([(link.before, link.after) for link in self.links], np.int64).reshape(-1, 2)
        self.graph = Predecessors(len(relation), *ends.T)

    def path(self, begin: int, end: int, pairs: int | None = None) -> _Path:
        """Return a shortest path that uses only the first `pairs` inferred constraints; empty if `begin == end`."""
        limit = len(self.links) if pairs is None else self.base_edge_count + pairs
        edges = [] if begin == end else self.graph.path(begin, end, below=limit)
        if edges is None:  # saturation found a path, so it must have used a bridge
            raise NeedsBridge
        return self._merge_session_edges(edges)

    def _merge_session_edges(self, edges: Sequence[int]) -> _Path:
        """Merge consecutive session-order edges."""
        merged: list[tuple[Hop, int]] = []
        for edge in edges:
            link, pair = self.links[edge], edge - self.base_edge_count
            if merged and link.kind == merged[-1][0].kind == "so":
                merged[-1] = Hop(merged[-1][0].before, link.after, "so"), -1
            else:
                merged.append((link, max(pair, -1)))
        return tuple(merged)

    def add_with_premises(self, path: _Path, links: dict[Hop, None]) -> None:
        """Add the edges of a path to `links`, each inferred constraint after its premises."""
        stack: list[tuple[Hop, int, bool]] = [(link, pair, False) for link, pair in reversed(path)]
        while stack:
            link, pair, is_ready = stack.pop()
            if link in links:
                continue
            if pair < 0 or is_ready:
                links[link] = None
                continue
            stack.append((link, pair, True))
            before, _, read = self.view.pairs[pair].tolist()
            reader = int(self.relation.reads[read, 0])
            stack += [(each, number, False) for each, number in reversed(self.path(before, reader, pair))]


def involved_rows(relation: ReadsFrom, proof: Proof) -> list[int]:
    """Return the transactions that suffice to exhibit the conflict."""
    return rows_of(relation, (*proof.links, *proof.closing))


def explain_view(relation: ReadsFrom, view: SessionView, proof: Proof) -> Anomaly:
    """Return the anomaly for a view."""
    explainer = _Explainer(relation, involved_rows(relation, proof), view)
    lines = [explainer.link(link) for link in proof.links]
    last = proof.closing[-1]
    is_initial = last.kind == "rw"
    end = f"But {explainer.link(last)}" if is_initial else explainer.cycle(proof.closing)
    hops = [(link, explainer.link(link)) for link in dict.fromkeys((*proof.links, *proof.closing))]
    kind = "view-initial-read" if is_initial else "cyclic-view"
    summary = f"No order of the writes explains the reads of session {explainer.reader}."
    if (link := explainer.last_with_read(proof.closing, {each.kind for each in proof.closing})) is not None:
        summary = (
            f"{explainer.outcome(link.read)}, but no order of the writes explains that together with the other "
            f"operations of session {explainer.reader}."
        )
    if is_initial:
        summary = (
            f"{explainer.request(last.before)} returned the initial value{explainer.key(last.read)}, "
            f"although {explainer.request(last.after)} must come before it."
        )
    return explainer.anomaly(kind, summary, (*lines, end), hops)


class _Explainer(Explainer):
    def __init__(self, relation: ReadsFrom, rows: Sequence[int], view: SessionView) -> None:
        super().__init__(relation, rows)
        self.reader = self.session(int(view.reader[0]))

    def link(self, link: Hop) -> str:
        before, after = self.name(link.before), self.name(link.after)
        match link.kind:
            case "so":
                return self.follows(link.before, link.after)
            case "wr":
                return self.returned(link.before, link.after, link.read)
            case "rw":
                return f"{before} read the initial value{self.key(link.read)}, so it comes before {after}"
        reader = self.name(int(self.relation.reads[link.read, 0]))
        return (
            f"Session {self.reader} must order {before} before {after}, because its read {reader} returned "
            f"the value{self.key(link.read)} that {after} wrote, and {before} comes before {reader}"
        )

    def cycle(self, closing: Sequence[Hop]) -> str:
        rows = [closing[0].before, *(link.after for link in closing)]
        if any(before.after != after.before for before, after in pairwise(closing)):
            raise ValueError("the edges of the cycle are not consecutive")
        cycle = ", ".join(f"{self.name(row)} before {self.name(after)}" for row, after in pairwise(rows))
        return f"So no order is valid for session {self.reader}: {cycle}"
