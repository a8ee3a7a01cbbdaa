"""Linearizability monitor for a FIFO queue. `containers` defines moments and windows.

Two elements conflict if one was certainly enqueued first but the other was certainly at the front (the head of the
queue) first. The history is linearizable if no two elements conflict and every empty result fits. An element stays at
the front from its first observation to its last, so observations of other elements must fall before or after that
interval.

Precondition: each element is added at most once.

Cost: nearly linear time.
"""

from __future__ import annotations

from typing import Final

from . import containers
from .containers import (
    ADD,
    LOOK,
    TAKE,
    Conflict,
    Contents,
    Discipline,
    EarliestEnd,
    Element,
    EmptyTakes,
    Window,
    merge_orders,
)
from .operations import Core, Encoding, Linearization, Operations, OpKind

METHOD: Final = "the order of insertions and removals"
OP_KINDS: Final = {
    "add": OpKind(ADD, Encoding.ELEMENT),
    "take": OpKind(TAKE, result=Encoding.VALUE),
    "look": OpKind(LOOK, result=Encoding.VALUE),
}


def decide(operations: Operations) -> Linearization | Core | None:
    return containers.decide(Discipline(_order, _deadlines, containers.completing_operations), operations)


def _order(contents: Contents) -> list[int]:
    front_at = _front_elements(contents)
    fronts = [_front(element, front_at) for element in contents.elements]
    for element, front in zip(contents.elements, fronts, strict=True):
        if front.first > front.last:
            raise Conflict.between(element, front_at[element.seen])
    fifo_order, conflict = merge_orders([[element.added for element in contents.elements], fronts])
    if conflict is not None:
        raise _conflict(contents.elements[conflict[0]], contents.elements[conflict[1]], front_at)
    return _linearize(contents, EmptyTakes(contents), [contents.elements[each] for each in fifo_order])


def _front_elements(contents: Contents) -> dict[int, Element]:
    """Map each moment to the element that is certainly at the front both before and after it.

    Raises:
        Conflict: Two elements would have to be at the front at once.
    """
    begins = {element.seen: element for element in contents.elements if element.seen < element.taken.first}
    front_at: dict[int, Element] = {}
    current = None
    for moment in range(contents.moments.never):
        if current is not None and current.taken.first <= moment:
            current = None
        if current is not None:
            front_at[moment] = current
            if moment in begins:
                raise Conflict.between(current, begins[moment])
        current = begins.get(moment, current)
    return front_at


def _front(element: Element, front_at: dict[int, Element]) -> Window:
    """Return the window in which an element is at the front of the queue, in half moments (twice the moment).

    An element that stays at the front across several moments gets the half moment after its first observation.
    """
    observed_by, earliest_removal = element.seen, element.taken.first
    if observed_by < earliest_removal:
        return Window(2 * observed_by + 1, 2 * observed_by + 1)
    first = front_at[earliest_removal].taken.first if earliest_removal in front_at else earliest_removal
    return Window(2 * first, 2 * (front_at[observed_by].seen if observed_by in front_at else observed_by))


def _conflict(first: Element, second: Element, front_at: dict[int, Element]) -> Conflict:
    """Return the conflict of two elements, including the element at the front when `second` was observed."""
    return Conflict.between(first, second, *([front_at[second.seen]] if second.seen in front_at else []))


def _linearize(contents: Contents, empty_takes: EmptyTakes, fifo_order: list[Element]) -> list[int]:
    """Return the linearization in which the elements pass through the queue in the order of `fifo_order`."""
    back = front = 0  # the latest step at each end of the queue
    adds, observations = [], []
    for element in sorted(fifo_order, key=lambda element: empty_takes.part(element.taken.first)):
        part = empty_takes.part(element.taken.first)
        back = max(back, empty_takes.step(part, element.added.first))
        adds.append((back, element.adder))
        for observer, window in contents.observations(element):
            front = max(front, empty_takes.step(part, window.first))
            observations.append((front, observer))
    return empty_takes.order(adds, observations)


def _deadlines(contents: Contents) -> list[int]:
    """Return each element's deadline: before a later element is observed, or any other after it reached the front."""
    later, others = EarliestEnd(contents), EarliestEnd(contents)
    for element in contents.elements:
        later.add(element.added.first, element.seen)
        for _, window in contents.observations(element):
            others.add(*window)
    deadlines = []
    for element in contents.elements:
        deadlines.append(later.after(element.added.last))
        if observations := list(contents.observations(element)):
            _, last = observations[-1]
            deadlines[-1] = min(deadlines[-1], others.after(max(last.first, element.seen)))
    return deadlines
