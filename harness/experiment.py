"""The experiment that CAP rests on: a partition, a write on one side of it, then a read on the other.

No system answers both and answers right (Gilbert and Lynch, "Brewer's conjecture and the feasibility of consistent,
available, partition-tolerant web services", 2002, theorem 1). Which of the two it gives up, a plan like this shows.
"""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from typing import Any, Final

from msgspec.structs import replace

from ..histories.errors import UsageError
from ..impl.node import SECOND, Invocation
from .plan import Fault, Phases, Plan, PlannedOperation
from .randomness import SeededRng, stream
from .swarm import SIZE_WEIGHTS, generate_plan
from .system import System

EXPERIMENT: Final = "experiment"
"""What it is called where other runs name their workload."""

SETTLING_NS: Final = SECOND
"""How long a system has to elect whom it needs; the partition begins a client timeout later."""

PARTITION_TIMEOUTS: Final = 4
"""How many client timeouts the partition lasts: each operation has one to be answered in, and begins within another."""


def experiment_plan(
    system: System,
    *,
    variant: str = "reference",
    mutants: Sequence[str] = (),
    seed: int,
    settings: Mapping[str, Any] | None = None,
) -> Plan:
    """The experiment of this seed: two clients and their nodes, on both sides of a total, symmetric cut.

    Raises:
        UsageError: the system names no experiment, or has never two nodes; or there is no such variant.
    """
    experiment = system.experiment
    sizes = {size: SIZE_WEIGHTS.get(size, 1) for size in system.sizes if size > 1}
    if experiment is None or not sizes:
        raise UsageError(f"{system.name} has no experiment on two sides of a partition")
    draw = SeededRng(stream(seed, "experiment"))
    workload = next(iter(system.variant(variant).workloads))
    plan = generate_plan(
        system,
        variant=variant,
        mutants=mutants,
        workload=workload,
        profile="calm",
        seed=seed,
        nodes=draw.weighted(sizes),
        settings=settings,
    )
    nodes = draw.shuffled(plan.node_ids)
    cut = draw.between(1, len(nodes) - 1)
    timeout_ns = plan.client_timeout_ns
    cut_ns = SETTLING_NS + timeout_ns
    heal_ns = cut_ns + PARTITION_TIMEOUTS * timeout_ns
    write_ns = cut_ns + 1 + draw.below(timeout_ns)
    operations = [
        _planned(0, write_ns, experiment.write, nodes[0]),
        _planned(1, write_ns + timeout_ns + 1, experiment.read, nodes[-1]),
    ]
    if experiment.first is not None:
        operations.insert(0, _planned(0, SETTLING_NS, experiment.first, nodes[0]))
    return replace(
        plan,
        workload=EXPERIMENT,
        profile="partition",
        front="per_client",
        operations=tuple(operations),
        faults=(Fault(fault="partition", at_ns=cut_ns, sides=((*nodes[:cut], "c0"), (*nodes[cut:], "c1"))),),
        phases=Phases(heal_ns=heal_ns, quiet_ns=heal_ns, final_ns=heal_ns, end_ns=heal_ns),
    )


def _planned(client: int, at_ns: int, asked: Invocation, node: str) -> PlannedOperation:
    return PlannedOperation(
        client=client, at_ns=at_ns, action=asked.action, key=asked.key, argument=asked.argument, node=node
    )
