"""The initial states to search from, if the history does not determine one."""

from __future__ import annotations

from dataclasses import replace

from .accesses import Accesses, AccessIndex, Content
from .counters import amount_of


def with_likely_start(index: AccessIndex) -> Accesses:
    """Return the history in which each cell starts as its reads suggest. An execution of it upholds."""
    accesses, cells = index.accesses, [*index.accesses.cells]
    for cell, numbers in enumerate(index.by_cell):
        observations = [index.observations[each] for each in numbers]
        if not observations:
            continue
        initial: Content = observations[0].content
        if accesses.data_type == "counter":
            earlier = index.items[: observations[0].read]
            initial = (amount_of(initial) - sum(amount_of(each.written) for each in earlier if each.cell == cell),)
        else:
            initial = next((each.content for each in observations if not index.sources(cell, each.content)), initial)
        cells[cell] = cells[cell]._replace(initial=initial)
    return replace(accesses, cells=cells)


def with_any_start(accesses: Accesses) -> Accesses | None:
    """Return the history in which a read that sees no update may return anything, so that a refutation always holds.

    Return None for counters and siblings, whose initial state also shows in later results.
    """
    if accesses.data_type in {"counter", "siblings"}:
        return None
    return replace(accesses, cells=[each._replace(initial=None) for each in accesses.cells])
