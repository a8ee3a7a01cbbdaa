"""The settings and validation of plans for real servers."""

from __future__ import annotations

from typing import Annotated, Any, Final, Literal, TypeVar

import msgspec

from ...histories.durations import parse_duration
from ...histories.errors import UsageError
from ...impl.node import SECOND
from ..plan import Fault, Occurrence, Plan
from .faults import FaultTargets

T = TypeVar("T")

SYSTEM: Final = "live"
"""The `system` of a plan for real servers, and the folder of its runs in the store."""

CLIENTS_MAX: Final = 1_000

ACKNOWLEDGEMENT: Final = Occurrence("*", "ack")
"""The only trigger of a fault on real servers: the next write that any node acknowledges."""


class LiveSettings(msgspec.Struct, frozen=True):
    """The `settings` of a plan for real servers.

    Attributes:
        model, consistency: What the history is checked against.
        left_out: For each kind of fault that was skipped, the reason.
        accept: The names of the unchecked coverage entries that the user accepts.
        actions: The actions of the model's workload. It makes the final reads, and all other calls unless the plan
            lists them. Empty if the plan lists every call.
        clients, readers, rate: The numbers of the workload's clients and read-only clients, and their calls per second.
        hold_locks_ns: The time for which the workload holds some locks.
        initial: The initial value of the model.
        sessions: What a session lasts for: a `process`, which ends with an `info`, or a `client`.
        probes: Whether extra clients read the latest writes back around faults.
    """

    model: str
    consistency: str | None = None
    left_out: dict[str, str] = {}
    accept: tuple[str, ...] = ()
    actions: tuple[str, ...] = ()
    clients: Annotated[int, msgspec.Meta(ge=0, le=CLIENTS_MAX)] = 0
    readers: Annotated[int, msgspec.Meta(ge=0, le=CLIENTS_MAX)] = 0
    rate: float = 0.0
    hold_locks_ns: int = 0
    initial: Any = msgspec.UNSET
    sessions: Literal["process", "client"] = "process"
    probes: bool = False


def settings_of(plan: Plan) -> LiveSettings:
    """Return the plan's settings, or raise `UsageError` if it is not a plan for real servers."""
    if plan.system != SYSTEM:
        raise UsageError(f"the plan is for {plan.system!r} in the simulator; run it with `upheld replay`")
    return convert(plan.settings, LiveSettings, "invalid plan settings")


def convert(value: Any, kind: type[T], what: str) -> T:
    """Convert `value` to `kind`, or raise a `UsageError` that starts with `what`."""
    try:
        return msgspec.convert(msgspec.to_builtins(value), kind)
    except (msgspec.ValidationError, TypeError) as error:
        raise UsageError(f"{what}: {error}") from error


def nanoseconds(name: str, duration: float | str, *, least_ns: int = 1) -> int:
    """Convert the argument `name` from seconds or a string such as `5ms` to nanoseconds, or raise `UsageError` if it is out of range."""
    seconds = parse_duration(duration, name) if isinstance(duration, str) else duration
    if not least_ns <= seconds * SECOND < 2**62:
        raise UsageError(f"{name} is {seconds:g}; give a number {'above' if least_ns else 'of at least'} 0")
    return round(seconds * SECOND)


def nodes_hit(fault: Fault) -> tuple[str, ...]:
    """Return the nodes that a fault with resolved targets hits. For a partition, that is its smallest side."""
    if fault.cut:
        return tuple(dict.fromkeys(node for link in fault.cut for node in link.split(">")))
    return min(fault.sides, key=len, default=fault.nodes)


def check_live_plan(plan: Plan, targets: FaultTargets) -> None:
    """Raise `UsageError` if the plan is invalid for these servers."""
    settings = settings_of(plan)
    if not plan.operations and not (settings.actions and settings.clients and settings.rate > 0):
        raise UsageError("the plan has no operations")
    if plan.operations and settings.hold_locks_ns:
        raise UsageError("only the model's own workload can hold locks; omit `draw` or `hold_locks`")
    for operation in plan.operations:
        if not 0 <= operation.client < 2 * CLIENTS_MAX:
            raise UsageError(f"an operation has the client {operation.client}; use 0 to {2 * CLIENTS_MAX - 1}")
        if operation.node not in targets.nodes:
            raise UsageError(
                f"an operation targets unknown node {operation.node!r}; the nodes are {', '.join(targets.nodes)}"
            )
    for fault in plan.faults:
        targets.check(fault)
        if fault.cause and (fault.fault, fault.cause) != ("crash", "kill"):
            raise UsageError(
                f"a {fault.fault} on real servers cannot have the cause {fault.cause}; a crash kills the process, so "
                "remove `cause`, and add a partition for a dead machine or use the fault power-loss"
            )
        if fault.on == ACKNOWLEDGEMENT and settings.probes:
            if fault.at_ns is not None or (fault.undo_after_ns or 0) <= 0:
                raise UsageError(f"a triggered {fault.fault} needs an `undo_after_ns` above 0, and no `at_ns`")
        elif fault.on or fault.at_ns is None or not 0 <= fault.at_ns < plan.phases.heal_ns:
            raise UsageError(
                f"a {fault.fault} on real servers needs an `at_ns` between 0 and the heal at {plan.phases.heal_ns}"
            )
