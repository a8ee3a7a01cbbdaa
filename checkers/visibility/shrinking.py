"""Shrinking a refutation of the search to a few reads and updates.

Results are removed first, while all updates of their cells stay, so the remaining results contradict each other in the
whole history. Then updates are removed, as long as each result stays necessary and keeps an update that could have
produced it. Otherwise the counterexample could be refuted for a reason that the whole history does not have.
"""

from __future__ import annotations

from collections.abc import Callable, Collection, Sequence
from dataclasses import replace
from typing import Final, NamedTuple, TypeVar

from ..bit_sets import ascending
from ..minimal import ddmin, run_proposals
from .accesses import Accesses, AccessIndex, Observation, split
from .axioms import Axioms
from .search import search

T = TypeVar("T")

SOURCES_KEPT_MAX: Final = 8
"""If at most this many updates could have produced the results, the counterexample keeps all of them."""


class Counterexample(NamedTuple):
    """A part of a history that no execution explains.

    Attributes:
        part: Its accesses. Each read has only the results that matter.
        omitted: The number of other updates of its cells.
    """

    part: Accesses
    omitted: int


def restrict(accesses: Accesses, observations: Collection[Observation], updates: Collection[int]) -> Accesses:
    """Return the history with only these observations and updates."""
    items = {number: accesses.items[number] for number in updates}
    for read, cell, content in observations:
        results = items[read].results if read in items else {}
        items[read] = accesses.items[read]._replace(results={**results, cell: content})
    return replace(accesses, items=[items[number] for number in sorted(items)])


def shrink(index: AccessIndex, axioms: Axioms, core: Sequence[Observation], steps_max: int) -> Counterexample:
    """Return a counterexample from observations that no execution explains. It is minimal if the steps suffice."""
    accesses, steps_left = index.accesses, steps_max

    def is_refuted(observations: Sequence[Observation], updates: Collection[int]) -> bool:
        nonlocal steps_left
        if steps_left <= 0 or not observations:
            return False
        part = restrict(accesses, observations, updates)
        result = search(part, axioms, min(steps_left, steps_max // 8), only_existence=True)
        steps_left -= result.steps
        return result.core is not None

    def updates_of(observations: Sequence[Observation]) -> list[int]:
        return sorted(each for cell in {each.cell for each in observations} for each in ascending(index.updates[cell]))

    def shrunk(items: Sequence[T], accepts: Callable[[Sequence[T]], bool]) -> Sequence[T]:
        return run_proposals(ddmin(items, lambda rest: rest), accepts)

    core = shrunk(core[::-1], lambda rest: is_refuted(rest, updates_of(rest)))[::-1]
    is_minimal, steps_left = steps_left > 0, steps_max
    updates = updates_of(core)
    total, last = len(updates), core[-1].read
    sources = [index.sources(cell, part) for _, cell, content in core for part in split(content)]

    def is_faithful(rest: Collection[int]) -> bool:
        kept = sum(1 << each for each in rest)
        if not all(kept & each for each in sources if each) or not is_refuted(core, rest):
            return False
        fewer = ([other for other in core if other != each] for each in core if is_minimal)
        return not any(is_refuted(each, rest) for each in fewer) and steps_left > 0

    if accesses.data_type == "counter":  # without an earlier update, a sum would be wrong for another reason
        past = [each for each in updates if index.reachable(last, in_real_time=True) >> each & 1 or each < last]
        updates = past if len(updates) > SOURCES_KEPT_MAX and is_faithful(past) else updates
    else:
        fixed = {update for each in sources for update in ascending(each)}
        others = shrunk([each for each in updates if each not in fixed], lambda rest: is_faithful({*rest, *fixed}))
        updates, steps_left = sorted({*others, *fixed}), steps_max
        if len(fixed) > SOURCES_KEPT_MAX:
            updates = [*shrunk(sorted(updates, key=lambda each: (each < last, each)), is_faithful)]
    return Counterexample(restrict(accesses, core, updates), total - len(updates))
