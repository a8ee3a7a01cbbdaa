"""Plan transformations that keep operations, faults and node names consistent."""

from __future__ import annotations

from collections import Counter
from collections.abc import Callable, Iterable, Mapping, Sequence
from operator import attrgetter
from typing import Any, Final, TypeVar

from msgspec.structs import replace

from ..checkers.verdict import Undecided
from ..histories.session_names import client_of_session
from ..impl.node import MS, SECOND
from .plan import Fault, Occurrence, Phases, Plan, PlannedOperation

T = TypeVar("T")
Rename = Callable[[str], str | None]
"""Maps a node to its new name, or to None if it is removed. Other names (clients, "leader", "*") are unchanged."""


UNITS_NS: Final = (SECOND, 100 * MS, 10 * MS, MS)

PAUSES_PER_RECOVERY: Final = 4
"""The recovery phase of a service is as long as this many pauses between its retries."""


def with_operations(plan: Plan, **changes: Callable[[Any], Any]) -> Plan:
    """Return the plan with each function in `changes` applied to that field of every operation."""

    def apply_changes(operation: Any) -> Any:
        return replace(operation, **{name: change(getattr(operation, name)) for name, change in changes.items()})

    return replace(plan, operations=tuple(apply_changes(operation) for operation in plan.operations))


def with_faults(plan: Plan, faults: Iterable[Fault]) -> Plan:
    """Return the plan with new faults, without references to nodes whose joining fault was removed."""
    remaining = tuple(faults)
    removed = {fault.joins for fault in plan.faults} - {fault.joins for fault in remaining}
    if not removed:
        return replace(plan, faults=remaining)

    def keep_if_present(name: str) -> str | None:
        return None if name in removed else name

    return replace(
        with_operations(plan, node=lambda node: keep_if_present(node) or ""),
        faults=tuple(renamed for fault in remaining if (renamed := rename_nodes(fault, keep_if_present)) is not None),
        forsaken=tuple(node for node in plan.forsaken if node not in removed),
        deliveries={
            name: delivery
            for name, delivery in plan.deliveries.items()
            if not removed.intersection(name.split("#")[0].split(">"))
        },
    )


def without_kinds(plan: Plan, kinds: frozenset[str]) -> Plan:
    """Return the plan without these fault kinds, including the permanent loss and duplication of links."""
    parts = {part: 0.0 for part, kind in (("loss", "loss"), ("duplicate", "duplication")) if kind in kinds}
    return replace(
        plan,
        faults=tuple(fault for fault in plan.faults if fault.fault not in kinds),
        links={name: replace(link, **parts) for name, link in plan.links.items()},
    )


def with_fault(plan: Plan, at: int, *faults: Fault) -> Plan:
    """Return the plan with the fault at index `at` replaced by zero or more faults."""
    return with_faults(plan, (*plan.faults[:at], *faults, *plan.faults[at + 1 :]))


def rename_nodes(fault: Fault, rename: Rename) -> Fault | None:
    """Return the fault with its nodes renamed or removed, or None if it no longer affects any node."""
    nodes = _rename_all(fault.nodes, rename)
    sides = tuple(side for side in (_rename_all(side, rename) for side in fault.sides) if side)
    cut = tuple(new for link in fault.cut if (new := rename_link(link, rename)) is not None)
    on = fault.on
    if on is not None:
        node = rename(on.node)
        if node is None:
            return None
        on = Occurrence(node, on.event, on.k)
    if (fault.nodes and not nodes) or (fault.sides and not sides) or (fault.cut and not cut):
        return None
    return replace(fault, nodes=nodes, sides=sides, cut=cut, on=on)


def rename_link(link: str, rename: Rename) -> str | None:
    """Return a link such as "n1>n2" with its ends renamed, or None if either is removed."""
    ends = [rename(name) for name in link.split(">")]
    return None if None in ends else ">".join(map(str, ends))


def _rename_all(names: Iterable[str], rename: Rename) -> tuple[str, ...]:
    return tuple(new for name in names if (new := rename(name)) is not None)


def map_times(plan: Plan, move: Callable[[int], int]) -> Plan:
    """Return the plan with `move` applied to every time. Fault durations follow from their new start and end."""
    phases = plan.phases
    return replace(
        with_operations(plan, at_ns=move),
        faults=tuple(_map_fault_times(fault, move) for fault in plan.faults),
        phases=Phases(move(phases.heal_ns), move(phases.quiet_ns), move(phases.final_ns), max(1, move(phases.end_ns))),
    )


def _map_fault_times(fault: Fault, move: Callable[[int], int]) -> Fault:
    if fault.at_ns is None:
        return replace(fault, armed_ns=move(fault.armed_ns)) if fault.armed_ns else fault
    at_ns = move(fault.at_ns)
    if fault.undo_after_ns is None:
        return replace(fault, at_ns=at_ns)
    return replace(fault, at_ns=at_ns, undo_after_ns=move(fault.at_ns + fault.undo_after_ns) - at_ns)


def extend_until(plan: Plan, until_ns: int) -> Plan:
    """Return the plan with its final phase postponed to `until_ns`. A run may end as soon as that phase begins."""
    phases, extra_ns = plan.phases, max(0, until_ns - plan.phases.final_ns)
    later = with_operations(plan, at_ns=lambda at_ns: at_ns + extra_ns if at_ns >= phases.final_ns else at_ns)
    return replace(later, phases=replace(phases, final_ns=phases.final_ns + extra_ns, end_ns=phases.end_ns + extra_ns))


def extend_for(plan: Plan, verdict: Undecided, *, is_service: bool = False) -> Plan:
    """Return the longer plan that an undecided verdict asks for. Faults that last to the end of the run still do."""
    if verdict.timeout_ns and not verdict.retries:
        return _with_longer_timeouts(plan, verdict.timeout_ns)
    if not verdict.retries:
        return extend_until(plan, verdict.until_ns)
    retries = tuple(
        PlannedOperation(
            int(client_of_session(each.session)),
            verdict.until_ns + number * verdict.gap_ns,
            each.action,
            each.key,
            each.argument,
            each.node or "",
            verdict.timeout_ns,
        )
        for number, each in enumerate(verdict.retries)
    )
    if is_service:
        retries = _with_pauses(retries, (plan.phases.quiet_ns - plan.phases.heal_ns) // PAUSES_PER_RECOVERY)
    timeouts = 1 + len(retries) if is_service else 2  # each retry of a service may have to time out
    if verdict.gap_ns:
        timeouts += len(retries) // 3  # a long series shows enough once a third of it has timed out
    phases, end_ns = plan.phases, max(plan.phases.end_ns, retries[-1].at_ns + timeouts * verdict.timeout_ns + 1)
    lasts = phases.heal_ns >= phases.end_ns
    phases = Phases(end_ns, end_ns, end_ns, end_ns) if lasts else replace(phases, end_ns=end_ns)
    return replace(plan, operations=(*plan.operations, *retries), phases=phases)


def _with_pauses(retries: Sequence[PlannedOperation], pause_ns: int) -> tuple[PlannedOperation, ...]:
    """Let each client send its distinct retries after pauses, and then the repetitions.

    A burst alone could overload a service.
    """
    distinct: list[PlannedOperation] = []
    repeated: list[PlannedOperation] = []
    for each in retries:
        if each in distinct:
            repeated.append(each)
        else:
            distinct.append(each)
    sent = Counter[int]()
    spaced = []
    for each in distinct:
        sent[each.client] += 1
        spaced.append(replace(each, at_ns=each.at_ns + sent[each.client] * pause_ns))
    spaced.sort(key=attrgetter("at_ns"))
    burst_ns = spaced[-1].at_ns + pause_ns
    return *spaced, *(replace(each, at_ns=burst_ns) for each in repeated)


def _with_longer_timeouts(plan: Plan, timeout_ns: int) -> Plan:
    """Return the plan with at least this timeout for the operations that may outlast the recovery phase."""
    phases = plan.phases
    period_ns = phases.quiet_ns - phases.heal_ns
    longer = with_operations(plan, timeout_ns=lambda own_ns: max(own_ns, timeout_ns) if own_ns > period_ns else own_ns)
    late = sum(each.at_ns >= phases.final_ns for each in plan.operations)
    return replace(longer, phases=replace(phases, end_ns=phases.end_ns + (late + 2) * timeout_ns))


def truncate_at(plan: Plan, end_ns: int) -> Plan:
    """Return the plan without anything that starts at or after `end_ns`."""
    end_ns = max(1, end_ns)
    phases = plan.phases
    return with_faults(
        replace(
            plan,
            operations=tuple(operation for operation in plan.operations if operation.at_ns < end_ns),
            phases=Phases(
                *(min(at, end_ns) for at in (phases.heal_ns, phases.quiet_ns, phases.final_ns, phases.end_ns))
            ),
        ),
        (fault for fault in plan.faults if (fault.at_ns or 0) < end_ns),
    )


def without_nodes(plan: Plan, removed_nodes: Iterable[str]) -> Plan:
    """Return the plan without these nodes. The rest are renumbered and take over their operations."""
    removed = set(removed_nodes)
    remaining = [node for node in plan.node_ids if node not in removed]
    names = dict(zip(remaining, plan.node_ids, strict=False))
    removed_in_order = [node for node in plan.node_ids if node in removed]
    replacements = {node: plan.node_ids[at % len(remaining)] for at, node in enumerate(removed_in_order)} | names

    def rename(name: str) -> str | None:
        return None if name in removed else names.get(name, name)

    faults = [renamed for fault in plan.faults if (renamed := rename_nodes(fault, rename)) is not None]
    return replace(
        with_faults(with_operations(plan, node=lambda node: replacements.get(node, node)), faults),
        nodes=len(remaining),
        forsaken=_rename_all(plan.forsaken, rename),
        links=_rename_keys(plan.links, lambda link: rename_link(link, rename)),
        disks=_rename_keys(plan.disks, rename),
        clocks=_rename_keys(plan.clocks, rename),
        deliveries=_rename_keys(plan.deliveries, lambda message: _rename_message(message, rename)),
    )


def with_renamed_nodes(plan: Plan, names: Mapping[str, str]) -> Plan:
    """Return the plan with the nodes' names permuted in its operations and faults."""

    def rename(name: str) -> str:
        return names.get(name, name)

    faults = (rename_nodes(fault, rename) or fault for fault in plan.faults)
    return replace(
        with_operations(plan, node=rename), faults=tuple(faults), forsaken=_rename_all(plan.forsaken, rename)
    )


def _rename_message(message: str, rename: Rename) -> str | None:
    link, _, number = message.partition("#")
    new = rename_link(link, rename)
    return new and f"{new}#{number}"


def _rename_keys(items: dict[str, T], rename: Rename) -> dict[str, T]:
    return {new: item for name, item in items.items() if (new := rename(name)) is not None}
