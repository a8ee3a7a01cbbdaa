"""Runs in which participants restart while they are in doubt, and then get a conflicting transaction.

A participant must recover all locks of a prepared transaction. A lost lock shows only if the conflict comes after the
restart and before the transaction is prepared everywhere, which random faults rarely bring about.
"""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from dataclasses import dataclass
from itertools import count
from typing import Final

from msgspec.structs import replace

from ....harness.plan import Delay, Disk, Fault, Link, Plan, PlannedOperation
from ....harness.randomness import SeededRng, stream
from ....harness.system import Stage, Workload
from ....impl.node import Rng
from ..stores.timing import longest_timeout_ns
from ..stores.workloads import FIRST_PROBE_VALUE, HOP_NS
from .workloads import SHAPES, steps_of

EVERY: Final = 7
"""One in this many runs has such restarts. It is coprime to the period of the styles, so that none loses all runs."""

ROUNDS_PER_TIMEOUT: Final = 4
PAIR_SHAPES: Final = tuple(shape for shape in SHAPES if "w" in shape and "y" in shape)

HOPS_BEFORE_PREPARE: Final = (0, 0, 2, 4)
"""How long a coordinator may communicate before its messages are delayed. It may read before it asks for votes."""
COMMIT_HOPS: Final = 10
"""The time that the second transaction gets to commit."""


@dataclass(frozen=True)
class WithRestartsInDoubt:
    """A workload of transactions whose fault phase is replaced in some runs. `write` is the action of its writes."""

    has_independent_requests = True

    workload: Workload
    write: str

    @property
    def minimum(self) -> Mapping[str, int]:
        """The operations that must succeed under faults for a run to count."""
        return self.workload.minimum

    def operations(self, stage: Stage, rng: Rng) -> Sequence[PlannedOperation]:
        """Return the operations of the workload."""
        return self.workload.operations(stage, rng)

    def adjust(self, plan: Plan, kinds: Sequence[str], /) -> Plan:
        """In each round, delay a coordinator's messages to some nodes, and restart the others one at a time.

        The second transaction then goes to another coordinator, with the two keys of the first one exchanged.
        """
        if plan.seed % EVERY != EVERY - 1 or plan.nodes < 3 or not {"crash", "partition"}.issubset(kinds):
            return plan
        rng, values = SeededRng(stream(plan.seed, "restarts in doubt")), count(FIRST_PROBE_VALUE)
        later = [each for each in plan.operations if each.at_ns >= plan.phases.heal_ns]
        keys = sorted({key for each in later for _, key, _ in each.argument})
        faults, operations = list[Fault](), list[PlannedOperation]()
        period_ns = longest_timeout_ns(plan.settings) // ROUNDS_PER_TIMEOUT
        for number in range(1, plan.phases.heal_ns // period_ns):
            coordinator, *others = rng.shuffled(plan.node_ids)
            restarted, delayed = others[: len(others) // 2], others[len(others) // 2 :]
            first_ns = number * period_ns
            delay_ns = first_ns + rng.choice(HOPS_BEFORE_PREPARE) * HOP_NS
            *crashes_ns, second_ns = (delay_ns + (3 + 2 * turn) * HOP_NS for turn in range(len(restarted) + 1))
            cut = tuple(f"{coordinator}>{node}" for node in delayed)
            length_ns = second_ns - delay_ns + COMMIT_HOPS * HOP_NS
            faults.append(Fault(fault="partition", at_ns=delay_ns, undo_after_ns=length_ns, cut=cut, mode="hold"))
            for node, at_ns in zip(restarted, crashes_ns, strict=True):
                faults.append(Fault(fault="crash", at_ns=at_ns, undo_after_ns=HOP_NS, nodes=(node,)))
            x, y, *_ = rng.shuffled(keys)
            for at_ns, node, pair in ((first_ns, coordinator, (x, y)), (second_ns, rng.choice(others), (y, x))):
                steps = steps_of(rng.choice(PAIR_SHAPES), pair, values, self.write)
                operations.append(PlannedOperation(len(operations), at_ns, "txn", None, steps, node))
        return replace(
            plan,
            style="",
            faults=tuple(faults),
            operations=(*operations, *later),
            links={"*": Link(delay=Delay(shape="constant", min_ns=HOP_NS, max_ns=HOP_NS))},
            disks={"*": Disk()},
        )
