"""Lists in which elements come again: who added which of them, as far as the times tell.

What was added after a look was not seen by it, nor was what was added before the list began anew. Where nobody ever put, of two
who added the same the one who both began and ended first may be taken for the one who is seen first.
"""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from itertools import pairwise
from typing import Final, NamedTuple

import msgspec

from . import chains
from .chains import APPEND, GET, PUT
from .operations import UNTOLD, Core, Linearization, Operations

MANY: Final = 8
"""Where more operations add the same, nobody tries to tell them apart."""


def decide(operations: Operations) -> Linearization | Core | None:
    """As if each operation added something of its own. Where it is a guess who did, an order counts, and a core does not."""
    namesakes = _Namesakes(operations)
    if any(len(namesakes.adders.get(element, ())) > MANY for seen in operations.lists for element in seen):
        return None
    answer, named, guessed = list(operations.answer), dict[tuple[int, ...], int](), set[int]()
    for get, deed in enumerate(operations.deed):
        if deed == GET and not operations.is_pending(get):
            seen = namesakes.seen_by(get)
            answer[get] = named.setdefault(seen.adders, len(named))
            if seen.is_guess:
                guessed.add(get)
    apart = msgspec.structs.replace(operations, first=range(len(operations)), answer=answer, lists=list(named))
    found = chains.decide(apart)
    if not isinstance(found, Core):
        return found
    if guessed.intersection(found.operations):
        return None
    return Core(sorted({proof for each in found.operations for proof in namesakes.proof(each)}))


class Seen(NamedTuple):
    """Who added what a `get` saw, and whether that is a guess."""

    adders: tuple[int, ...]
    is_guess: bool


class _Namesakes:
    def __init__(self, operations: Operations) -> None:
        self.operations = operations
        self.adders: dict[int, list[int]] = {}
        """Of each element."""
        for each, deed in enumerate(operations.deed):
            if deed != GET:
                self.adders.setdefault(operations.first[each], []).append(each)
        self.puts = [each for each, deed in enumerate(operations.deed) if deed == PUT]

    def put_before(self, get: int) -> int | None:
        """The put that began last of those that had ended when this one began."""
        ended, began = self.operations.ended, self.operations.began[get]
        return next((each for each in reversed(self.puts) if ended[each] < began), None)

    def seen_by(self, get: int) -> Seen:
        """Who added each element that it saw."""
        found: list[int] = []
        is_guess, taken = False, set[int]()
        ended = self.operations.ended.__getitem__
        for element in self.operations.lists[self.operations.answer[get]]:
            adders = self.adders.get(element, [])
            if len(adders) < 2:
                found.append(adders[0] if adders else UNTOLD)
                continue
            adders = [each for each in adders if self.may_be_seen(get, each, found[0] if found else None)]
            in_turn = all(ended(one) <= ended(other) for one, other in pairwise(adders))
            is_guess |= len(adders) > 1 and not (in_turn and not self.puts)
            found.append(next((each for each in sorted(adders, key=ended) if each not in taken), UNTOLD))
            taken.add(found[-1])
        return Seen(tuple(found), is_guess)

    def may_be_seen(self, get: int, adder: int, first: int | None) -> bool:
        """Whether a `get` may have seen what this operation added: as the first element, or after what `first` added."""
        deed, began, ended = self.operations.deed, self.operations.began, self.operations.ended
        if began[adder] > ended[get]:
            return False
        if first is None:
            put = self.put_before(get)
            return put is None or (deed[adder] == PUT and ended[adder] > began[put])
        if first == UNTOLD:
            return True
        return deed[adder] == APPEND and (deed[first] == APPEND or ended[adder] > began[first])

    def proof(self, operation: int) -> Iterator[int]:
        """An operation, and those that tell who added what it saw."""
        yield operation
        if self.operations.deed[operation] != GET:
            return
        seen: Sequence[int] = self.operations.lists[self.operations.answer[operation]]
        namesakes = [adders for element in seen if len(adders := self.adders.get(element, [])) > 1]
        for adders in namesakes:
            yield from adders
        put = self.put_before(operation) if namesakes else None
        if put is not None:
            yield put
