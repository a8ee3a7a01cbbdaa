"""A search for local violations, for histories that exhaust the search as a whole.

An excerpt has two consecutive results of one session for one cell, and all updates of that cell. An execution of the
history also explains each excerpt, so an excerpt without one refutes the history.
"""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from itertools import pairwise

from ..bit_sets import ascending
from .accesses import AccessIndex, Observation
from .axioms import Axioms
from .search import search
from .shrinking import restrict


def find_local_core(index: AccessIndex, axioms: Axioms, steps_max: int) -> Sequence[Observation] | None:
    """Return the results of an excerpt that no execution explains, or None if none is found within the step limit."""
    steps_left = steps_max
    for results in sorted(_excerpts(index), key=lambda each: -each[-1].read):
        if steps_left <= 0:
            break
        part = restrict(index.accesses, results, [*ascending(index.updates[results[0].cell])])
        result = search(part, axioms, steps_left // 2, only_existence=True)
        if result.core is not None:
            return results
        steps_left -= result.steps
    return None


def _excerpts(index: AccessIndex) -> Iterator[Sequence[Observation]]:
    groups: dict[tuple[int, int], list[Observation]] = {}
    for each in index.observations:
        groups.setdefault((index.items[each.read].session, each.cell), []).append(each)
    for group in groups.values():
        yield from pairwise(group) if len(group) > 1 else [group]
