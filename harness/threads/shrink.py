"""A failing plan of threads made small: fewer operations, fewer switches, no thread that does nothing."""

from __future__ import annotations

from bisect import bisect_left
from collections.abc import Callable, Iterator, Sequence
from functools import partial
from itertools import islice
from typing import Final, TypeAlias

from msgspec.structs import replace

from ...checkers.minimal import ddmin, followed
from .plan import StressPlan, Switch

Fails: TypeAlias = Callable[[StressPlan], bool]
Survey: TypeAlias = Callable[[StressPlan], Sequence[tuple[int, int]]]
"""Where threads could be switched, by operation and step, when nobody switches them."""

TRIES_MAX: Final = 400
"""So many single switches are tried."""


def minimal(plan: StressPlan, fails: Fails, survey: Survey) -> StressPlan:
    """A plan that fails, of which no single operation and no single switch can be left out.

    One switch at another place often does what several do, and the steps of the object's own threads depend on all that is
    asked of it: so each single switch is tried as well, with one operation less, too.
    """
    plan, before = _least(plan, fails), None
    while plan != before and (len(plan.switches) > 1 or any(switch.operation < 0 for switch in plan.switches)):
        before = plan
        simple = islice(_with_one_switch(plan, survey), TRIES_MAX)
        plan = next((_least(each, fails) for each in simple if fails(each)), plan)
    return _renumbered(plan, fails)


def _with_one_switch(plan: StressPlan, survey: Survey) -> Iterator[StressPlan]:
    """Simpler plans with a single switch at any place: of the same operations, then without one of them."""
    places = range(len(plan.operations))
    fewer = (only(plan, [place for place in places if place != left_out]) for left_out in places)
    for each in (*([plan] if len(plan.switches) > 1 else []), *fewer):
        yield from (_switching(each, (switch,)) for switch in _each_switch(each, survey(each)))


def _least(plan: StressPlan, fails: Fails) -> StressPlan:
    before = None
    while plan != before:
        before = plan
        plan = only(plan, followed(ddmin(range(len(plan.operations)), partial(only, plan)), fails))
        plan = _switching(plan, followed(ddmin(plan.switches, partial(_switching, plan)), fails))
    return plan


def _each_switch(plan: StressPlan, points: Sequence[tuple[int, int]]) -> Iterator[Switch]:
    """Each single switch that there could be, to any other thread."""
    own = {operation for operation, _ in points if operation < 0}
    threads = sorted(own.union(asked.thread for asked in plan.operations))
    for operation, step in points:
        mine = operation if operation < 0 else plan.operations[operation].thread
        if operation < 0 or not plan.operations[operation].last:
            yield from (Switch(operation, step, to) for to in threads if to != mine)


def _switching(plan: StressPlan, switches: tuple[Switch, ...]) -> StressPlan:
    return replace(plan, switches=switches)


def only(plan: StressPlan, places: Sequence[int]) -> StressPlan:
    """The plan with the operations at these places alone, and the switches in them."""
    moved = {before: after for after, before in enumerate(places)}
    return replace(
        plan,
        operations=tuple(plan.operations[place] for place in places),
        switches=tuple(
            replace(switch, operation=moved.get(switch.operation, switch.operation))
            for switch in plan.switches
            if switch.operation in moved or switch.operation < 0
        ),
    )


def _renumbered(plan: StressPlan, fails: Fails) -> StressPlan:
    """The same with threads from 0 on, in their order, if that fails, too; who had nothing to do leaves its turn to the next."""
    threads = sorted({asked.thread for asked in plan.operations})

    def number(thread: int) -> int:
        return thread if thread < 0 else bisect_left(threads, thread) % len(threads)

    renumbered = replace(
        plan,
        operations=tuple(replace(asked, thread=number(asked.thread)) for asked in plan.operations),
        switches=tuple(replace(switch, to=number(switch.to)) for switch in plan.switches),
    )
    return renumbered if renumbered != plan and fails(renumbered) else plan
