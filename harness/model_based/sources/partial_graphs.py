"""Looks for signs that TLC stopped at an error before it had written the whole graph.

Such a dump is well formed. The states that were still in TLC's queue have no successors in it, like final states. TLC
searches in breadth-first order, so they lie at the two greatest depths, and at least one at the greatest.
"""

from __future__ import annotations

from collections import Counter
from collections.abc import Iterator
from graphlib import CycleError, TopologicalSorter

from ....histories.coverage import CoverageEntry
from ....specs.formats.tlc_graph import TlcGraph

__all__ = ["incompleteness"]


def incompleteness(graph: TlcGraph) -> Iterator[CoverageEntry]:
    """Yield an entry if the graph may be incomplete. It is unchecked if there is evidence of that."""
    successors: dict[int, list[int]] = {}
    actions: dict[int, set[str]] = {}
    for edge in graph.edges:
        successors.setdefault(edge.source, []).append(edge.target)
        actions.setdefault(edge.source, set()).add(edge.action)
    depths, found = dict.fromkeys(graph.initial, 0), list(graph.initial)
    for state in found:
        for target in successors.get(state, ()):
            if target not in depths:
                depths[target] = depths[state] + 1
                found.append(target)
    final = sorted(state for state in found if state not in successors)
    final_depths, deepest = {depths[state] for state in final}, depths[found[-1]]
    if deepest not in final_depths:
        return
    evidence = ""
    if successors and min(final_depths) >= deepest - 1:
        always_enabled = set.intersection(*actions.values())
        has_several_actions = len(set.union(*actions.values())) > 1  # a single one is the whole next-state relation
        # A search that ends by itself usually narrows first. With several workers, its order is not exact.
        is_wide = len(final) > max(2, max(Counter(depths.values()).values()) / 4)
        are_last = len(final) >= 0.9 * (len(graph.states) - final[0])
        if len(final_depths) == 2 and is_wide and are_last:
            evidence = "these are the last states that TLC found"
        elif always_enabled and has_several_actions and _has_cycle(successors):
            evidence = f"{min(always_enabled)} is enabled in every other state"
    yield CoverageEntry(
        kind="state",
        name="final",
        treatment="unchecked" if evidence else "interpreted",
        count=len(final),
        reason=(
            f"has no successor, and {evidence}, so TLC has probably stopped at an error and the graph is incomplete"
            if evidence
            else "has no successor; if TLC stopped at an error, the graph is incomplete"
        ),
        remedy="dump it with -deadlock and without the violated invariant" if evidence else "",
    )


def _has_cycle(successors: dict[int, list[int]]) -> bool:
    try:
        TopologicalSorter(successors).prepare()
    except CycleError:
        return True
    return False
