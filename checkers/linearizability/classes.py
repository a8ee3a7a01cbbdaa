"""A search that asks the model alone, and lets operations take effect one by one, or several together as one class."""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from itertools import chain, combinations
from typing import Any, NamedTuple, TypeAlias

from ...histories.event import MISSING
from ...histories.values import identity, same
from .prepare import Forms, Shard
from .search import OpenOperations
from .transitions import outcomes

Together: TypeAlias = tuple[int, ...]
Reached: TypeAlias = tuple[frozenset[int], Any, Together]
"""What took effect and has not ended, the state, and the class that led there."""


class Classes(NamedTuple):
    """What came of a search: the classes in order, or else the operation whose end nothing could pass."""

    order: list[Together]
    stuck: int | None
    steps: int


def classes_of(
    shard: Shard, forms: Forms, steps_max: int, *, largest: int | None = None, starts: Sequence[Any] = ()
) -> Classes:
    """Depth first, small classes before large ones. It has not decided anything where it took all the steps.

    Where the `largest` class has one operation, this is the plain search of Wing and Gong with a memory, and has no other rule.
    `starts` are the states to begin in, where that is not the initial one.
    """
    window, seen, deepest, steps = OpenOperations(shard), set[Any](), 0, 0

    def choices(level: int, done: frozenset[int], state: Any) -> Iterator[Reached | None]:
        begun = chain(window.at(level), *(some for _, some in window.pending_at(level)))
        waiting = [each for each in begun if each not in done]
        for some in chain.from_iterable(combinations(waiting, size + 1) for size in range(largest or len(waiting))):
            yield None  # a step, whether or not they can take effect together
            yield from ((done.union(some), after, some) for after in _after(shard, forms, state, some))

    start: list[Reached | None] = [(frozenset(), state, ()) for state in starts or (forms.model.initial(),)]
    path: list[tuple[int, Together, Iterator[Reached | None]]] = [(0, (), iter(start))]
    while path and (steps < steps_max or not window.due):
        level, _, left = path[-1]
        steps += 1
        match next(left, MISSING):
            case done, state, some:
                while level < len(window.due) and window.due[level] in done:
                    done, level = done - {window.due[level]}, level + 1
                if level == len(window.due):
                    return Classes([*filter(None, (*(each for _, each, _ in path), some))], None, steps)
                if (key := (level, done, identity(state))) not in seen:
                    seen.add(key)
                    deepest = max(deepest, level)
                    path.append((level, some, choices(level, done, state)))
            case None:
                pass
            case _:
                path.pop()
    return Classes([], window.due[deepest], steps)


def _after(shard: Shard, forms: Forms, state: Any, some: Together) -> Iterator[Any]:
    model: Any = forms.model
    told = [forms[shard.form[each]] for each in some]
    if len(told) == 1:
        yield from outcomes(model, state, told[0])
        return
    for after, answers in model.together(state, [form.call for form in told]):
        if all(form.result is MISSING or same(form.result, answer) for form, answer in zip(told, answers, strict=True)):
            yield after
