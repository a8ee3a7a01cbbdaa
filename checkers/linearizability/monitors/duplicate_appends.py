"""Linearizability of append-only lists with duplicate elements.

Uses real-time order to match each observed element to one append, then runs the algorithm for unique elements
(`chains`). If a match was ambiguous, a linearization is still valid, but a refutation that depends on it is discarded.
Gives up if more than `DUPLICATES_MAX` operations append the same observed element.

A get cannot observe an element that was added after it, or before the last put. In a history without puts, if one of
two equal appends both began and completed first, it can be matched with the first occurrence without loss of
generality.
"""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from itertools import pairwise
from typing import Final, NamedTuple

import msgspec

from . import chains
from .chains import APPEND, GET, PUT
from .operations import UNKNOWN, Core, Linearization, Operations

DUPLICATES_MAX: Final = 8
"""The maximum number of operations that may add the same observed element."""


def decide(operations: Operations) -> Linearization | Core | None:
    matcher = _Matcher(operations)
    if any(len(matcher.adders.get(element, ())) > DUPLICATES_MAX for seen in operations.lists for element in seen):
        return None
    result, list_codes, guessed = list(operations.result), dict[tuple[int, ...], int](), set[int]()
    for get, kind in enumerate(operations.kind):
        if kind == GET and not operations.is_pending(get):
            seen = matcher.seen_by(get)
            result[get] = list_codes.setdefault(seen.adders, len(list_codes))
            if seen.is_guess:
                guessed.add(get)
    relabeled = msgspec.structs.replace(operations, first=range(len(operations)), result=result, lists=list(list_codes))
    outcome = chains.decide(relabeled)
    if not isinstance(outcome, Core):
        return outcome
    if guessed.intersection(outcome.operations):
        return None
    return Core(sorted({proof for each in outcome.operations for proof in matcher.proof(each)}))


class Match(NamedTuple):
    """The operations matched with the elements of a get's result, and whether the match was ambiguous."""

    adders: tuple[int, ...]
    is_guess: bool


class _Matcher:
    def __init__(self, operations: Operations) -> None:
        self.operations = operations
        self.adders: dict[int, list[int]] = {}
        """The operations that add each element."""
        for each, kind in enumerate(operations.kind):
            if kind != GET:
                self.adders.setdefault(operations.first[each], []).append(each)
        self.puts = [each for each, kind in enumerate(operations.kind) if kind == PUT]

    def put_before(self, get: int) -> int | None:
        """Return the last-invoked put among those that completed before `get` began."""
        ended, began = self.operations.ended, self.operations.began[get]
        return next((each for each in reversed(self.puts) if ended[each] < began), None)

    def seen_by(self, get: int) -> Match:
        """Match each element of a get's result with the operation that added it."""
        matched: list[int] = []
        is_guess, taken = False, set[int]()
        ended = self.operations.ended.__getitem__
        for element in self.operations.lists[self.operations.result[get]]:
            adders = self.adders.get(element, [])
            if len(adders) < 2:
                matched.append(adders[0] if adders else UNKNOWN)
                continue
            adders = [each for each in adders if self.may_be_seen(get, each, matched[0] if matched else None)]
            is_ordered = all(ended(one) <= ended(other) for one, other in pairwise(adders))
            is_guess |= len(adders) > 1 and not (is_ordered and not self.puts)
            matched.append(next((each for each in sorted(adders, key=ended) if each not in taken), UNKNOWN))
            taken.add(matched[-1])
        return Match(tuple(matched), is_guess)

    def may_be_seen(self, get: int, adder: int, first: int | None) -> bool:
        """Return whether `get` can have observed `adder`: as the first element if `first` is None, else after `first`."""
        kind, began, ended = self.operations.kind, self.operations.began, self.operations.ended
        if began[adder] > ended[get]:
            return False
        if first is None:
            put = self.put_before(get)
            return put is None or (kind[adder] == PUT and ended[adder] > began[put])
        if first == UNKNOWN:
            return True
        return kind[adder] == APPEND and (kind[first] == APPEND or ended[adder] > began[first])

    def proof(self, operation: int) -> Iterator[int]:
        """Yield an operation, and the operations that justify the match of its elements."""
        yield operation
        if self.operations.kind[operation] != GET:
            return
        seen: Sequence[int] = self.operations.lists[self.operations.result[operation]]
        duplicates = [adders for element in seen if len(adders := self.adders.get(element, [])) > 1]
        for adders in duplicates:
            yield from adders
        put = self.put_before(operation) if duplicates else None
        if put is not None:
            yield put
