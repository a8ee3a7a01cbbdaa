"""Set-linearizability (Neiger, 1994): operations that are open at the same time may take effect together, as one class."""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from itertools import chain, combinations
from typing import Any, NamedTuple, TypeAlias

from ...histories.event import MISSING, Missing, Operation
from ...histories.history import History
from ...histories.values import identity, same, to_json
from ...specs.objects.bounded_queue import BoundedQueue
from ...specs.objects.queue import Queue
from ..minimal import ddmin, followed
from .prepare import Forms, Shard, prepare
from .reduce import STEPS_MAX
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


def classes_of(shard: Shard, forms: Forms, steps_max: int, *, largest: int | None = None) -> Classes:
    """Depth first, small classes before large ones. It has not decided anything where it took all the steps.

    Where the `largest` class has one operation, this is the plain search of Wing and Gong with a memory, and has no other rule.
    """
    window, seen, deepest, steps = OpenOperations(shard), set[Any](), 0, 0

    def choices(level: int, done: frozenset[int], state: Any) -> Iterator[Reached | None]:
        begun = chain(window.at(level), *(some for _, some in window.pending_at(level)))
        waiting = [each for each in begun if each not in done]
        for some in chain.from_iterable(combinations(waiting, size + 1) for size in range(largest or len(waiting))):
            yield None  # a step, whether or not they can take effect together
            yield from ((done.union(some), after, some) for after in _after(shard, forms, state, some))

    start: list[Reached | None] = [(frozenset(), forms.model.initial(), ())]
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


def fewest_elements(history: History, model: Any, last: Operation) -> History:
    """Of one container whose search is stuck at that operation: without the elements that make no difference to it.

    What has an order has one without all that was done to an element, unless there is a bound. Other objects stay whole.
    """
    if not isinstance(model, Queue) or isinstance(model, BoundedQueue):
        return history
    groups, remaining = dict[Any, list[Operation]](), STEPS_MAX
    for each in history.operations:
        element = each.argument if each.action in model.acknowledgements else each.result
        if each != last and element is not MISSING:
            groups.setdefault((each.invocation,) if element is None else to_json(element), []).append(each)
    groups.pop(None if isinstance(last.result, Missing) else to_json(last.result), None)

    def only(some: Sequence[Any]) -> History:
        return history.without(chain.from_iterable(groups[name] for name in groups.keys() - some))

    def is_stuck_there(some: Sequence[Any]) -> bool:
        nonlocal remaining
        if remaining <= 0:
            return False
        case = prepare(only(some), model)
        _, stuck, steps = classes_of(case.shards[0], case.forms, remaining)
        remaining -= steps + len(history)
        return remaining > 0 and stuck is not None and case.shards[0].invocation[stuck] == last.invocation

    return only(followed(ddmin([*groups], tuple), is_stuck_there))


def _after(shard: Shard, forms: Forms, state: Any, some: Together) -> Iterator[Any]:
    model: Any = forms.model
    told = [forms[shard.form[each]] for each in some]
    if len(told) == 1:
        yield from outcomes(model, state, told[0])
        return
    for after, answers in model.together(state, [form.call for form in told]):
        if all(form.result is MISSING or same(form.result, answer) for form, answer in zip(told, answers, strict=True)):
            yield after
