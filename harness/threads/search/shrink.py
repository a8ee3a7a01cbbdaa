"""Shrinks a failing thread plan to fewer operations, fewer switches and no idle threads."""

from __future__ import annotations

from bisect import bisect_left
from collections.abc import Callable, Iterator, Sequence
from functools import partial
from itertools import islice
from typing import Final, TypeAlias

from msgspec.structs import replace

from ....checkers.minimal import ddmin, run_proposals
from ..plan import StressPlan, Switch

Fails: TypeAlias = Callable[[StressPlan], bool]
Survey: TypeAlias = Callable[[StressPlan], Sequence[tuple[int, int]]]
"""Returns the switch points, as (operation, step), that a plan passes when it runs without switches."""

TRIES_MAX: Final = 400
"""The maximum number of single-switch plans to try."""


def shrink_plan(plan: StressPlan, fails: Fails, survey: Survey) -> StressPlan:
    """Return a failing plan from which no single operation or switch can be removed.

    One switch elsewhere often has the effect of several, and the steps of the object's own threads depend on all
    operations. So every single-switch plan is also tried, with the same operations and with one fewer.
    """
    plan, previous = _remove_to_fixpoint(plan, fails), None
    while plan != previous and (len(plan.switches) > 1 or any(switch.operation < 0 for switch in plan.switches)):
        previous = plan
        candidates = islice(_with_one_switch(plan, survey), TRIES_MAX)
        plan = next((_remove_to_fixpoint(each, fails) for each in candidates if fails(each)), plan)
    return _renumber_threads(plan, fails)


def _with_one_switch(plan: StressPlan, survey: Survey) -> Iterator[StressPlan]:
    """Yield simpler plans with exactly one switch: first with the same operations, then with one removed."""
    indices = range(len(plan.operations))
    fewer = (keep_operations(plan, [index for index in indices if index != left_out]) for left_out in indices)
    for each in (*([plan] if len(plan.switches) > 1 else []), *fewer):
        yield from (_with_switches(each, (switch,)) for switch in _each_switch(each, survey(each)))


def _remove_to_fixpoint(plan: StressPlan, fails: Fails) -> StressPlan:
    previous = None
    while plan != previous:
        previous = plan
        plan = keep_operations(
            plan, run_proposals(ddmin(range(len(plan.operations)), partial(keep_operations, plan)), fails)
        )
        plan = _with_switches(plan, run_proposals(ddmin(plan.switches, partial(_with_switches, plan)), fails))
    return plan


def _each_switch(plan: StressPlan, points: Sequence[tuple[int, int]]) -> Iterator[Switch]:
    """Yield every possible single switch to another thread."""
    object_threads = {operation for operation, _ in points if operation < 0}
    threads = sorted(object_threads.union(planned.thread for planned in plan.operations))
    for operation, step in points:
        current = operation if operation < 0 else plan.operations[operation].thread
        if operation < 0 or not plan.operations[operation].last:
            yield from (Switch(operation, step, to) for to in threads if to != current)


def _with_switches(plan: StressPlan, switches: tuple[Switch, ...]) -> StressPlan:
    return replace(plan, switches=switches)


def keep_operations(plan: StressPlan, indices: Sequence[int]) -> StressPlan:
    """Return the plan with only the operations at these indices, and the switches inside them."""
    new_index = {before: after for after, before in enumerate(indices)}
    return replace(
        plan,
        operations=tuple(plan.operations[index] for index in indices),
        switches=tuple(
            replace(switch, operation=new_index.get(switch.operation, switch.operation))
            for switch in plan.switches
            if switch.operation in new_index or switch.operation < 0
        ),
    )


def _renumber_threads(plan: StressPlan, fails: Fails) -> StressPlan:
    """Renumber the threads from 0 if the plan still fails. A switch to an idle thread goes to the next one."""
    threads = sorted({planned.thread for planned in plan.operations})

    def number(thread: int) -> int:
        return thread if thread < 0 else bisect_left(threads, thread) % len(threads)

    renumbered = replace(
        plan,
        operations=tuple(replace(planned, thread=number(planned.thread)) for planned in plan.operations),
        switches=tuple(replace(switch, to=number(switch.to)) for switch in plan.switches),
    )
    return renumbered if renumbered != plan and fails(renumbered) else plan
