"""Adds the fault `rot` to a finished plan of any style. No style draws it, because it needs a history to destroy."""

from __future__ import annotations

from typing import Final

from msgspec.structs import astuple, replace

from ....impl.node import SECOND
from ...faults.generator import STOPPING
from ...plan import Fault, Phases, Plan
from ...randomness import SeededRng, stream
from ..description.definition import Service, crashable_among, minority_size
from .faults import ROT, down_max

IDLE_NS: Final = 150 * SECOND
"""An idle time in which timers take snapshots and compact logs. Until then, a server can repair files from its log."""

IDLE_EVERY: Final = 4
"""One in this many plans with damage has the idle time, which is slow to simulate if the nodes send heartbeats."""


def add_rot(service: Service, plan: Plan) -> Plan:
    """Return the plan with a restart of a minority of the nodes, or of one, at which their files are damaged.

    Only half of the plans get it, because a run in which a node stops does not count toward a pass.
    """
    rng = SeededRng(stream(plan.seed, "service", ROT))
    heal_ns = plan.phases.heal_ns
    starts_ns = sorted(each.at_ns for each in plan.operations if each.at_ns < heal_ns)
    if ROT not in plan.profile.split(",") or not starts_ns or rng.happens(1, 2):
        return plan
    crashable = crashable_among(service, plan.node_ids)
    count_max = min(minority_size(plan.nodes), down_max(service, len(crashable)))
    if not count_max:
        return plan
    victims = tuple(rng.shuffled(crashable)[: rng.between(1, count_max)])
    if service.crashed_max != "all":  # the victims may stay down, which uses up the limit
        plan = replace(plan, faults=tuple(each for each in plan.faults if each.fault not in STOPPING))

    # Half of the operations come first, so that there is something to lose.
    at_ns = rng.between(starts_ns[len(starts_ns) // 2], heal_ns - 1)
    has_locks = any(each.action == "acquire" for each in plan.operations)  # a lease may rightly expire while idle
    if rng.happens(1, IDLE_EVERY) and not has_locks:
        plan = with_idle_time(plan, at_ns, IDLE_NS)
        at_ns += IDLE_NS
    rot = Fault(fault=ROT, at_ns=at_ns, undo_after_ns=1, nodes=victims, rate=rng.rate("0.02", "1"))
    restart = Fault(fault="crash", cause="kill", at_ns=at_ns, undo_after_ns=0, nodes=victims)
    faults = sorted([*plan.faults, rot, restart], key=lambda fault: fault.at_ns or 0)
    return replace(plan, faults=tuple(faults))


def with_idle_time(plan: Plan, begin_ns: int, idle_ns: int) -> Plan:
    """Return the plan with all that starts after `begin_ns` postponed. That must include its phases."""

    def postpone(at_ns: int) -> int:
        return at_ns + idle_ns if at_ns > begin_ns else at_ns

    def postpone_fault(fault: Fault) -> Fault:
        return replace(fault, at_ns=fault.at_ns and postpone(fault.at_ns), armed_ns=postpone(fault.armed_ns))

    return replace(
        plan,
        operations=tuple(replace(each, at_ns=postpone(each.at_ns)) for each in plan.operations),
        faults=tuple(map(postpone_fault, plan.faults)),
        phases=Phases(*map(postpone, astuple(plan.phases))),
    )
