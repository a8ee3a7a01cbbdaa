"""The direct serialization graph of a whole history (Adya 1999). Its ww and rw edges lead only to the next version."""

from __future__ import annotations

from itertools import pairwise

import networkx as nx

from ..dot import label_of
from .encoding import Encoding
from .reference.reads import Observations
from .result import Witness
from .table import Table


def build_graph(encoding: Encoding, table: Table, witness: Witness | None) -> nx.MultiDiGraph[int]:
    """Return the graph. Versions that no list orders are in the order of the witness, or else of their invocations."""
    observed, operations = Observations(table, allows_dirty_reads=False), encoding.history.operations
    graph: nx.MultiDiGraph[int] = nx.MultiDiGraph()
    graph.add_nodes_from(
        (operations[each].invocation, {"label": label_of(operations[each])}) for each in sorted(observed.committed)
    )
    names = {key: encoding.recorded(step)[1] for step, key in enumerate(observed.key)}
    edges: dict[tuple[int | None, int | None, str, int], bool] = {}
    following: dict[tuple[int, int | None], int] = {}
    for key, writers in observed.writes.items():
        elements = observed.lists[observed.longest[key]] if key in observed.longest else ()
        shown = dict.fromkeys(observed.owner[each] for each in elements)
        rest = sorted(
            (each for each in writers if each not in shown), key=lambda each: witness.commits[each] if witness else each
        )
        order = [*shown, *rest]
        following.update(zip(((key, each) for each in (None, *order)), order, strict=False))
        edges.update(((earlier, later, "ww", key), earlier in shown) for earlier, later in pairwise(order))
    for read in observed.external_reads():
        edges[read.source, read.reader, "wr", read.key] = True
        edges[read.reader, following.get((read.key, read.source)), "rw", read.key] = (
            read.source is None or read.step in observed.lists
        )
    for (before, after, kind, key), is_observed in edges.items():
        if before is not None and after is not None and before != after and before in observed.committed:
            graph.add_edge(
                operations[before].invocation,
                operations[after].invocation,
                kind=kind,
                data_key=names[key],
                is_observed=is_observed,
            )
    return graph
