"""The CAP experiment: partition the cluster, write on one side, then read on the other.

No system can complete both operations with linearizable results (Gilbert and Lynch, "Brewer's conjecture and the
feasibility of consistent, available, partition-tolerant web services", 2002, theorem 1). The experiment shows whether a
system gives up consistency or availability.

A system that refuses one of the two operations never returns the write, and neither does one that stores nothing.
`delay_partition` tells them apart: it lets the write complete first.
"""

from __future__ import annotations

from collections.abc import Callable, Mapping, Sequence
from typing import Any, Final

from msgspec.structs import replace

from ..histories.errors import UsageError
from ..histories.event import Kind, Operation
from ..histories.history import History
from ..impl.node import SECOND, Invocation
from .plan import Fault, Phases, Plan, PlannedOperation
from .randomness import SeededRng, stream
from .simulator.run import run_plan
from .swarm import SIZE_WEIGHTS, PlanRequest, generate
from .system import System

EXPERIMENT: Final = "experiment"
"""The workload name of an experiment's plan."""

SETTLING_NS: Final = SECOND
"""Time allowed for leader election. The partition starts one client timeout later."""

PARTITION_TIMEOUTS: Final = 4
"""Duration of the partition in client timeouts: for each operation, one to start in and one to complete in."""


def experiment_plan(
    system: System,
    *,
    variant: str = "reference",
    mutants: Sequence[str] = (),
    seed: int,
    settings: Mapping[str, Any] | None = None,
    draw: Callable[[PlanRequest], Plan] = generate,
) -> Plan:
    """Return the experiment for `seed`: two clients and their nodes on opposite sides of a complete partition.

    `draw` returns the plan without faults from which it takes the cluster and the timeouts.

    Raises:
        UsageError: The system defines no experiment or never has two nodes, or the variant does not exist.
    """
    experiment = system.experiment
    sizes = {size: SIZE_WEIGHTS.get(size, 1) for size in system.sizes if size > 1}
    if experiment is None or not sizes:
        raise UsageError(f"{system.name} has no partition experiment")
    rng = SeededRng(stream(seed, "experiment"))
    workload = next(iter(system.variant(variant).workloads))
    request = PlanRequest(
        system=system,
        variant=variant,
        mutants=mutants,
        workload=workload,
        profile="calm",
        seed=seed,
        nodes=rng.weighted(sizes),
        settings=settings,
    )
    plan = draw(request)
    nodes = rng.shuffled(plan.node_ids)
    side_size = rng.between(1, len(nodes) - 1)
    timeout_ns = plan.client_timeout_ns
    partition_ns = SETTLING_NS + timeout_ns
    heal_ns = partition_ns + PARTITION_TIMEOUTS * timeout_ns
    write_ns = partition_ns + 1 + rng.below(timeout_ns)
    operations = [
        _plan_operation(0, write_ns, experiment.write, nodes[0]),
        _plan_operation(1, write_ns + timeout_ns + 1, experiment.read, nodes[-1]),
    ]
    if experiment.first is not None:
        operations.insert(0, _plan_operation(0, SETTLING_NS, experiment.first, nodes[0]))
    return replace(
        plan,
        workload=EXPERIMENT,
        profile="partition",
        front="per_client",
        operations=tuple(operations),
        faults=(
            Fault(
                fault="partition", at_ns=partition_ns, sides=((*nodes[:side_size], "c0"), (*nodes[side_size:], "c1"))
            ),
        ),
        phases=_ending_at(heal_ns),
    )


def delay_partition(plan: Plan, system: System) -> Plan | None:
    """Return the experiment with a partition that starts when the write completes, or None if it does not succeed.

    The read is repeated after the heal, because a consistent system may refuse it during the partition.
    """
    *writes, read = plan.operations
    (partition,) = plan.faults
    rehearsal = replace(plan, operations=tuple(writes), faults=(), phases=_ending_at(read.at_ns))
    write = acknowledged_write(plan, run_plan(rehearsal, system).evidence.history)
    if write is None or write.completed_ns is None:
        return None
    second_read = replace(read, at_ns=plan.phases.heal_ns + SETTLING_NS + plan.client_timeout_ns)
    end_ns = second_read.at_ns + plan.client_timeout_ns
    return replace(
        plan,
        operations=(*plan.operations, second_read),
        faults=(replace(partition, at_ns=write.completed_ns + 1),),
        phases=replace(_ending_at(end_ns), heal_ns=plan.phases.heal_ns),
    )


def acknowledged_write(plan: Plan, history: History) -> Operation | None:
    """Return the write in a history of this experiment, or None if it did not succeed."""
    planned = [each for each in plan.operations if each.client == 0][-1]
    write = next((each for each in history.operations if (each.invoked_ns or 0) >= planned.at_ns), None)
    return write if write is not None and write.outcome is Kind.OK else None


def _ending_at(end_ns: int) -> Phases:
    return Phases(heal_ns=end_ns, quiet_ns=end_ns, final_ns=end_ns, end_ns=end_ns)


def _plan_operation(client: int, at_ns: int, invocation: Invocation, node: str) -> PlannedOperation:
    return PlannedOperation(
        client=client,
        at_ns=at_ns,
        action=invocation.action,
        key=invocation.key,
        argument=invocation.argument,
        node=node,
    )
