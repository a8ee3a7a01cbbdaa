"""Rejects plans that are damaged, or that do not fit the object."""

from __future__ import annotations

import inspect
from collections.abc import Collection, Iterator
from typing import Final

from ...histories.coverage import ACCEPT_ALL
from ...histories.errors import UsageError, no_such
from .caller import CREATE, SLEEP
from .durations import WAKEUPS_MAX
from .methods import MethodCaller
from .modeled.subject import Subject
from .plan import UNSAVED, StressPlan
from .properties import ASSERTION, INVARIANT
from .testbed import Testbed

THREADS_MAX: Final = 1_000
SLEEP_MAX_S: Final = 1_000_000_000
ADVICE: Final = "correct the plan, or run `upheld stress` again"
UNSAVED_INVARIANT: Final = "a replay cannot load the invariant; define it at the top level of a module, and test again"


def validate_plan(plan: StressPlan) -> None:
    """Raise `UsageError` if no object could run the plan."""
    if plan.invariant == UNSAVED:
        raise UsageError(UNSAVED_INVARIANT)
    if problem := next(_find_problems(plan), ""):
        raise UsageError(f"{problem}; {ADVICE}")


def _find_problems(plan: StressPlan) -> Iterator[str]:
    needs_calls = plan.anomaly not in {"background-exception", ASSERTION, INVARIANT}
    if needs_calls and all(each.action == CREATE for each in plan.operations):
        yield "the plan has no operations"
    for at, each in enumerate(plan.operations):
        if not 0 <= each.thread < THREADS_MAX:
            yield f"operations[{at}]: thread must be from 0 to {THREADS_MAX - 1}, got {each.thread}"
        if each.first and each.last:
            yield f"operations[{at}] is both first and last"
        if each.action == CREATE and at:
            yield f"operations[{at}]: only the first operation can be {CREATE}"
        if each.action == SLEEP and not (type(each.argument) in {int, float} and 0 <= each.argument <= SLEEP_MAX_S):
            yield f"operations[{at}]: {SLEEP} takes 0 to {SLEEP_MAX_S:,} seconds, got {each.argument!r}"
        if not 0 <= each.wakeups <= WAKEUPS_MAX:
            yield f"operations[{at}]: wakeups must be from 0 to {WAKEUPS_MAX}, got {each.wakeups}"
    for at, switch in enumerate(plan.switches):
        if abs(switch.to) >= THREADS_MAX:
            yield f"switches[{at}]: there is no thread {switch.to}"
        if switch.step < 0:
            yield f"switches[{at}]: step must be at least 0, got {switch.step}"
        if not 0 <= switch.stall_s <= SLEEP_MAX_S:
            yield f"switches[{at}]: stall_s must be from 0 to {SLEEP_MAX_S:,}, got {switch.stall_s}"


def validate_actions(plan: StressPlan, testbed: Testbed) -> None:
    """Raise `UsageError` if the object lacks a method. Its calls would raise in every order, and so would pass."""
    caller, creation = testbed.caller, [each for each in plan.operations if each.action == CREATE]
    for action, operation in {each.action: each for each in plan.operations}.items():
        if action in {CREATE, SLEEP}:
            continue
        is_missing = isinstance(caller, Subject) and action not in caller.actions
        if isinstance(caller, MethodCaller):
            created, *calls = testbed.runner.probe(caller, [*creation, operation])
            is_undefined = inspect.getattr_static(created.result, action, caller) is caller
            is_missing = is_undefined and any(isinstance(each.error, AttributeError) for each in calls)
        if is_missing:
            raise UsageError(f"the plan calls {action!r}, which {testbed.name} does not have; {ADVICE}")


def validate_must_finish(plan: StressPlan, actions: Collection[str]) -> None:
    """Raise `UsageError` if a call that must finish is never made, because the requirement would check nothing."""
    for name in plan.must_finish:
        if name != ACCEPT_ALL and name not in actions:
            raise no_such("action" if plan.model else "method", name, actions)
