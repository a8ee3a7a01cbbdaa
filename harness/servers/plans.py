"""What a plan for servers holds beside operations and faults, and whether one makes sense."""

from __future__ import annotations

from typing import Any, Final, TypeVar

import msgspec

from ...histories.errors import UsageError
from ...impl.node import SECOND
from ..plan import Plan
from .faults import ServerWorld

T = TypeVar("T")

SYSTEM: Final = "live"
"""What such a plan names as its system, and the folder of its runs in a store."""


class LiveSettings(msgspec.Struct, frozen=True):
    """The `settings` of such a plan.

    Attributes:
        model, consistency: what its history is held against.
        left_out: why, for the kinds of a profile that could not be drawn.
    """

    model: str
    consistency: str | None = None
    left_out: dict[str, str] = {}


def settings_of(plan: Plan) -> LiveSettings:
    """Raises: UsageError: it is no plan for servers."""
    if plan.system != SYSTEM:
        raise UsageError(f"the plan is about {plan.system!r} in the simulator; `upheld replay` runs it")
    return converted(plan.settings, LiveSettings, "the settings of the plan")


def converted(value: Any, kind: type[T], what: str) -> T:
    """Raises: UsageError: the value is nothing of that kind."""
    try:
        return msgspec.convert(msgspec.to_builtins(value), kind)
    except (msgspec.ValidationError, TypeError) as error:
        raise UsageError(f"{what}: {error}") from error


def nanoseconds(name: str, seconds: float, *, least_ns: int = 1) -> int:
    """Raises: UsageError: the argument of that name is no duration."""
    if not least_ns <= seconds * SECOND < 2**62:
        raise UsageError(f"{name} is {seconds:g}; give a number {'above' if least_ns else 'from'} 0")
    return round(seconds * SECOND)


def check_live_plan(plan: Plan, world: ServerWorld) -> None:
    """Raises: UsageError: these servers cannot do it; the text says why."""
    if not plan.operations:
        raise UsageError("the plan has no operations")
    for operation in plan.operations:
        if operation.node not in world.nodes:
            raise UsageError(f"an operation turns to {operation.node!r}; the nodes are {', '.join(world.nodes)}")
    for fault in plan.faults:
        world.check(fault)
        if fault.on or fault.at_ns is None or not 0 <= fault.at_ns < plan.phases.heal_ns:
            raise UsageError(f"a {fault.fault} of servers needs an `at_ns` from 0 to the heal at {plan.phases.heal_ns}")
