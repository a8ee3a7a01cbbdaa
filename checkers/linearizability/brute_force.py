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
    window, visited, deepest, steps = OpenOperations(subhistory), set[Any](), 0, 0

    def choices(level: int, done: frozenset[int], state: Any) -> Iterator[Reached | None]:
        invoked = chain(window.at(level), *(members for _, members in window.pending_at(level)))
        candidates = [each for each in invoked if each not in done]
        for members in chain.from_iterable(
            combinations(candidates, size + 1) for size in range(largest or len(candidates))
        ):
            yield None  # counts as a step, even if the class is impossible
            yield from (
                (done.union(members), after, members) for after in _next_states(subhistory, signatures, state, members)
            )

    start: list[Reached | None] = [(frozenset(), state, ()) for state in starts or (signatures.model.initial(),)]
    path: list[tuple[int, ConcurrencyClass, Iterator[Reached | None]]] = [(0, (), iter(start))]
    while path and (steps < steps_max or not window.by_completion):
        level, _, successors = path[-1]
        steps += 1
        match next(successors, MISSING):
            case done, state, members:
                while level < len(window.by_completion) and window.by_completion[level] in done:
                    done, level = done - {window.by_completion[level]}, level + 1
                if level == len(window.by_completion):
                    return ClassSearchResult([*filter(None, (*(each for _, each, _ in path), members))], None, steps)
                if (key := (level, done, identity(state))) not in visited:
                    visited.add(key)
                    deepest = max(deepest, level)
                    path.append((level, members, choices(level, done, state)))
            case None:
                pass
            case _:
                path.pop()
    return ClassSearchResult([], window.by_completion[deepest], steps)


def _next_states(
    subhistory: Subhistory, signatures: SignatureTable, state: Any, indices: ConcurrencyClass
) -> Iterator[Any]:
    model: Any = signatures.model
    members = [signatures[subhistory.signature[each]] for each in indices]
    if len(members) == 1:
        yield from outcomes(model, state, members[0])
        return
    for after, results in model.together(state, [signature.call for signature in members]):
        if all(
            signature.result is MISSING or same(signature.result, result)
            for signature, result in zip(members, results, strict=True)
        ):
            yield after
