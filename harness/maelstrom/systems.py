"""Builds the simulator's system for a plan: the program, its clients and Maelstrom's services."""

from __future__ import annotations

from functools import partial

from ...impl.node import Context
from ..plan import Plan
from ..programs.host import ProgramHost
from ..programs.roster import Roster
from ..system import Budget, System, Variant
from .clients import ClientGroup
from .plans import SYSTEM, check_node_names, read_settings
from .services import SERVICES, Fields
from .topologies import neighbors
from .workloads import workload_named


def build_system(plan: Plan, *, prefers_cooperative: bool) -> tuple[System, ProgramHost]:
    """Return the system for one run of a plan, and the host of its processes."""
    workload, settings = workload_named(plan.workload), read_settings(plan)
    check_node_names(plan.node_ids, plan.nodes)
    clients = 1 + max((each.client for each in plan.operations), default=-1)
    roster = Roster(plan.node_ids, SERVICES, clients)

    def greetings(context: Context) -> list[Fields]:
        if plan.workload != "broadcast":
            return []
        return [{"type": "topology", "topology": neighbors(settings.topology, context.peers)}]

    host = ProgramHost(greetings, roster, prefers_cooperative=prefers_cooperative)
    client = partial(workload.client, ClientGroup(plan.client_timeout_ns))
    variant = Variant(
        nodes=host.node,
        client=client,
        keeps_sessions=True,
        workloads={},
        services=SERVICES,
        host=host,
        drops_late=True,
        spares_clients=settings.is_search,
    )
    return System(name=SYSTEM, variants={"reference": variant}, budget=Budget()), host
