"""Builds the simulator's system for a plan: the program, its clients and Maelstrom's services."""

from __future__ import annotations

from functools import partial

from ...impl.node import Context
from ..plan import Plan
from ..programs.host import ProgramHost
from ..programs.roster import MaelstromRoster, Roster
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
    revision = plan.program.revision if plan.program else 0
    clients = 1 + max((each.client for each in plan.operations), default=-1)
    roster = MaelstromRoster(plan.node_ids, SERVICES, clients) if revision else Roster()

    def greetings(context: Context) -> list[Fields]:
        if plan.workload != "broadcast":
            return []
        return [{"type": "topology", "topology": neighbors(settings.topology, context.peers, revision)}]

    host = ProgramHost(greetings, roster, prefers_cooperative=prefers_cooperative)
    client = partial(workload.client, ClientGroup(roster.is_strict, plan.client_timeout_ns))
    services = {name: partial(service, revision=revision) for name, service in SERVICES.items()}
    variant = Variant(
        nodes=host.node,
        client=client,
        workloads={},
        services=services,
        host=host,
        drops_late=True,
        spares_clients=settings.is_search,
    )
    return System(name=SYSTEM, variants={"reference": variant}, budget=Budget()), host
