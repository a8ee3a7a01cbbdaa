"""What is being shrunk, what a smaller plan has to keep, and how a pass speaks with the search.

A cluster that never had time to recover has not failed to, and one node is no cluster: a smaller plan that takes away what a
claim rests on shows no failure.
"""

from __future__ import annotations

from collections.abc import Callable, Generator, Iterable
from dataclasses import dataclass
from typing import Final, TypeAlias

from ...checkers.verdict import Refuted
from ..plan import Plan
from ..simulator.run import Run


@dataclass(frozen=True, kw_only=True)
class Basis:
    """What a plan has to keep while it becomes smaller.

    Attributes:
        sizes: how many nodes there may be; none: as many as there are left.
        recovery_ns: how long it has to be from the heal to the quiet, and from there to the final phase.
        reads_all: whether each node has to be read in the final phase, but for those that are dead for ever.
    """

    sizes: frozenset[int] = frozenset()
    recovery_ns: tuple[int, int] = (0, 0)
    reads_all: bool = False

    def allows(self, plan: Plan) -> bool:
        """Whether it is all there."""
        return (
            (not self.sizes or plan.nodes in self.sizes)
            and all(had_ns >= least_ns for had_ns, least_ns in zip(recovery_ns(plan), self.recovery_ns, strict=True))
            and (not self.reads_all or reads_all(plan))
        )


NONE: Final = Basis()
"""It may lose anything."""


def sizes_kept(sizes: tuple[int, ...], plan: Plan) -> frozenset[int]:
    """The sizes that a system declares; one node is for those that began with one."""
    return frozenset({plan.nodes, *(size for size in sizes if size > 1)})


def recovery_ns(plan: Plan) -> tuple[int, int]:
    """From the heal to the quiet, and from there to the final phase."""
    told = plan.phases
    return told.quiet_ns - told.heal_ns, told.final_ns - told.quiet_ns


def reads_all(plan: Plan) -> bool:
    """Whether each node is asked for something in the final phase."""
    asked = {operation.node for operation in plan.operations if operation.at_ns >= plan.phases.final_ns}
    return asked >= set(plan.node_ids) - set(plan.forsaken)


@dataclass(frozen=True)
class Failure:
    """A run that fails in the way that is being shrunk.

    Attributes:
        run: what was run.
        at_ns: when all that shows it had happened; the run need not go on after it.
        retrace: makes the same run with a full trace; None where nobody can.
        basis: what a smaller plan has to keep.
    """

    run: Run
    at_ns: int
    retrace: Callable[[], Run] | None = None
    basis: Basis = NONE

    @property
    def plan(self) -> Plan:
        """What was run."""
        return self.run.plan


def shown_at(verdict: Refuted, run: Run) -> int:
    """When all that the anomaly shows had happened."""
    times = [note.time for note in verdict.anomaly.facts]
    times += [at for op in verdict.anomaly.operations for at in (op.invoked_ns, op.completed_ns) if at is not None]
    return max(times, default=run.ended_ns)


Proposals: TypeAlias = Generator[Plan, bool, None]
Simplify: TypeAlias = Callable[[Failure], Proposals]


def greedily(plan: Plan, simpler: Callable[[Plan], Iterable[Plan]]) -> Generator[Plan, bool, Plan]:
    """Go on from the first simpler plan that fails, until none does; the last one is left."""
    while True:
        for candidate in simpler(plan):
            if (yield candidate):
                plan = candidate
                break
        else:
            return plan
