"""The workload of a partitioning function: nodes join and leave, and the same keys are located after each change.

Each run draws 1 to 5 nodes, and a family of keys: sequential ids, anagrams, or paths with a shared prefix. After the
joins and leaves, the remaining nodes are added to a new ring in the opposite order.
"""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from dataclasses import dataclass, field
from typing import Final

from msgspec.structs import replace

from ....harness.plan import Disk, Link, Phases, Plan, PlannedOperation
from ....harness.system import Stage
from ....impl.conformance.partitioning import KEY_FAMILIES
from ....impl.node import SECOND, Rng

NAME_PATTERNS: Final = ("node{}", "{}", "10.0.0.{}:6379", "cache-{}.example.com")
NUMBERS: Final = (1, 2, 3, 4, 10, 11, 12, 21)
"""Some names begin with others, so they collide if a point's number, or the name again, is appended without a separator."""

JOINS: Final = 3
LEAVES: Final = 2


@dataclass(frozen=True)
class Changes:
    """Both processes follow some joins and leaves. The first then gets the last members in the opposite order."""

    minimum: Mapping[str, int] = field(default_factory=dict)

    def operations(self, stage: Stage, rng: Rng) -> Sequence[PlannedOperation]:
        """Return all operations of a run."""
        family, pattern = rng.choice(KEY_FAMILIES), rng.choice(NAME_PATTERNS)
        numbers = rng.shuffled(NUMBERS)
        if rng.below(2):  # begin with the names that contain each other
            numbers.sort(key=lambda number: "1" not in str(number))
        names = [pattern.format(number) for number in numbers]
        memberships = [tuple(names[: 1 + rng.below(len(names) - JOINS)])]
        for is_join in (True, True, *rng.shuffled([True] * (JOINS - 2) + [False] * LEAVES)):
            members = memberships[-1]
            changed = rng.choice([name for name in names if (name in members) != is_join])
            memberships.append((*members, changed) if is_join else tuple(each for each in members if each != changed))
        requests = [(members, node) for members in memberships for node in stage.nodes[:2]]
        requests.append((memberships[-1][::-1], stage.nodes[0]))
        return [PlannedOperation(0, stage.heal_ns, "locate", family, members, node) for members, node in requests]

    def adjust(self, plan: Plan, _kinds: Sequence[str], /) -> Plan:
        """Make the requests at once, on a fast network without faults."""
        operations, end_ns = (
            tuple(replace(each, at_ns=0) for each in plan.operations),
            2 * SECOND * len(plan.operations),
        )
        return replace(
            plan,
            operations=operations,
            faults=(),
            links={"*": Link()},
            disks={"*": Disk()},
            phases=Phases(end_ns, end_ns, end_ns, end_ns),
        )
