"""A brute-force search that depends only on the model. It confirms counterexamples and checks set-linearizability.

Operations take effect one at a time, or several at once as a concurrency class. The cost is exponential in the number
of concurrent operations.
"""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from itertools import chain, combinations
from typing import Any, NamedTuple, TypeAlias

from ...histories.event import MISSING
from ...histories.values import identity, same
from .prepare import SignatureTable
from .search.algorithm import OpenOperations
from .subhistory import Subhistory
from .transitions import outcomes

ConcurrencyClass: TypeAlias = tuple[int, ...]
Reached: TypeAlias = tuple[frozenset[int], Any, ConcurrencyClass]
"""The linearized operations that have not yet completed, the state, and the class that led to it."""


class ClassSearchResult(NamedTuple):
    """The concurrency classes in order, or the operation whose completion the search could not get past."""

    order: list[ConcurrencyClass]
    stuck: int | None
    steps: int


def search_classes(
    subhistory: Subhistory,
    signatures: SignatureTable,
    steps_max: int,
    *,
    largest: int | None = None,
    starts: Sequence[Any] = (),
) -> ClassSearchResult:
    """Search depth first, trying small classes before large ones. The result is undecided if all steps were used.

    With `largest=1` this is the search of Wing and Gong with memoization and no other pruning. `starts` overrides the
    initial state.
    """
    window, seen, deepest, steps = OpenOperations(subhistory), set[Any](), 0, 0

    def choices(level: int, done: frozenset[int], state: Any) -> Iterator[Reached | None]:
        begun = chain(window.at(level), *(some for _, some in window.pending_at(level)))
        waiting = [each for each in begun if each not in done]
        for some in chain.from_iterable(combinations(waiting, size + 1) for size in range(largest or len(waiting))):
            yield None  # counts as a step, even if the class is impossible
            yield from ((done.union(some), after, some) for after in _after(subhistory, signatures, state, some))

    start: list[Reached | None] = [(frozenset(), state, ()) for state in starts or (signatures.model.initial(),)]
    path: list[tuple[int, ConcurrencyClass, Iterator[Reached | None]]] = [(0, (), iter(start))]
    while path and (steps < steps_max or not window.due):
        level, _, left = path[-1]
        steps += 1
        match next(left, MISSING):
            case done, state, some:
                while level < len(window.due) and window.due[level] in done:
                    done, level = done - {window.due[level]}, level + 1
                if level == len(window.due):
                    return ClassSearchResult([*filter(None, (*(each for _, each, _ in path), some))], None, steps)
                if (key := (level, done, identity(state))) not in seen:
                    seen.add(key)
                    deepest = max(deepest, level)
                    path.append((level, some, choices(level, done, state)))
            case None:
                pass
            case _:
                path.pop()
    return ClassSearchResult([], window.due[deepest], steps)


def _after(subhistory: Subhistory, signatures: SignatureTable, state: Any, some: ConcurrencyClass) -> Iterator[Any]:
    model: Any = signatures.model
    members = [signatures[subhistory.signature[each]] for each in some]
    if len(members) == 1:
        yield from outcomes(model, state, members[0])
        return
    for after, results in model.together(state, [signature.call for signature in members]):
        if all(
            signature.result is MISSING or same(signature.result, result)
            for signature, result in zip(members, results, strict=True)
        ):
            yield after
