"""The two kinds of run of a sharded store: moves under random faults, and moves followed by the loss of a node."""

from __future__ import annotations

from collections.abc import Iterator, Mapping, Sequence
from dataclasses import dataclass, field
from itertools import count

from msgspec.structs import replace

from ....harness.plan import Fault, Phases, Plan, PlannedOperation
from ....harness.randomness import SeededRng, stream
from ....harness.system import Stage
from ....harness.workloads import drawn, spread
from ....impl.node import Rng
from ..stores.timing import fit_to_timeouts, recovery_ns


def _keys_of(shard: int, settings: Mapping[str, int]) -> range:
    size = settings["span_size"]
    return range(shard * size + 1, (shard + 1) * size + 1)


@dataclass(frozen=True)
class MovingKeys:
    """A workload that gets and puts the keys of a few shards and moves the shards between nodes. Values are unique."""

    has_independent_requests = True

    minimum: Mapping[str, int] = field(default_factory=lambda: {"get": 1, "put": 1})

    def operations(self, stage: Stage, rng: Rng) -> Sequence[PlannedOperation]:
        """Return all operations of a run."""
        weights = {"get": 1.0, "put": 1.0, "move": rng.choice((0.05, 0.2, 1.0, 3.0))}
        shards = [_keys_of(shard, stage.settings) for shard in rng.shuffled(range(len(stage.nodes)))[:3]]
        keys, values = [key for shard in shards for key in shard], count(1)
        planned: list[PlannedOperation] = []
        for client in range(stage.clients):
            for at_ns in spread(rng, stage.intensity, stage.begin_ns, stage.heal_ns):
                action, key = drawn(rng, weights), rng.choice(keys)
                argument = {"get": None, "put": next(values), "move": rng.choice(stage.nodes)}[action]
                planned.append(PlannedOperation(client, at_ns, action, key, argument))
        for client, shard in enumerate(shards):
            planned += self.final_operations(client, shard, stage, values)
        return planned

    def final_operations(
        self, client: int, keys: Sequence[int], stage: Stage, values: Iterator[int]
    ) -> Iterator[PlannedOperation]:
        """Yield the final operations on one shard. Reads through every node after a write reveal a second owner."""
        for key in keys:
            yield PlannedOperation(client, stage.final_ns, "get", key)
            yield PlannedOperation(client, stage.final_ns, "put", key, next(values))
            yield from (PlannedOperation(client, stage.final_ns, "get", key, node=node) for node in stage.nodes)
        yield PlannedOperation(client, stage.final_ns, "move", keys[0], stage.nodes[client])


@dataclass(frozen=True)
class LostNode:
    """A workload that writes all keys and moves some shards, without faults. One node then crashes for good.

    After the recovery time, each key is read, written and read again at its owner.
    """

    minimum: Mapping[str, int] = field(default_factory=dict)

    def operations(self, stage: Stage, rng: Rng) -> Sequence[PlannedOperation]:  # noqa: ARG002  # the Workload protocol
        """Return no operations. They depend on the fault, so `adjust` plans them."""
        return ()

    def adjust(self, plan: Plan, kinds: Sequence[str], /) -> Plan:
        """Replace the faults and the operations of the plan."""
        plan = fit_to_timeouts(replace(plan, style="", faults=(), forsaken=()))
        rng, values = SeededRng(stream(plan.seed, "lost node")), count(1)
        timeout_ns, bound_ns = plan.client_timeout_ns, recovery_ns(plan.settings)
        move_ns = bound_ns // 2 + timeout_ns
        crash_ns = move_ns + timeout_ns + bound_ns
        recovered_ns = crash_ns + bound_ns + 1
        planned = []
        for shard, home in enumerate(plan.node_ids):
            keys, owner = _keys_of(shard, plan.settings), rng.choice((home, rng.choice(plan.node_ids)))
            planned += [PlannedOperation(shard, bound_ns // 2, "put", key, next(values), home) for key in keys]
            if owner != home:
                planned.append(PlannedOperation(shard, move_ns, "move", keys[0], owner, home))
            for key in keys:
                steps = (("get", None), ("put", next(values)), ("get", None))
                planned += [PlannedOperation(shard, recovered_ns, action, key, value, owner) for action, value in steps]
        faults = (Fault(fault="crash", at_ns=crash_ns, nodes=(rng.choice(plan.node_ids),)),) if "crash" in kinds else ()
        end_ns = recovered_ns + (1 + 3 * plan.settings["span_size"]) * timeout_ns
        return replace(plan, operations=tuple(planned), faults=faults, phases=Phases(end_ns, end_ns, end_ns, end_ns))
