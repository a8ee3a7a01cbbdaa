"""Hypothesis strategies for plans and fault schedules.

Example:
    @given(plans("raft-kv"))
    def test_no_node_raises(plan):
        assert not run_plan(plan, "raft-kv").findings
"""

from __future__ import annotations

from collections.abc import Sequence
from typing import TypeVar

from hypothesis import strategies as st
from msgspec.structs import replace

from ..claims.naming import SystemLike, resolve_system
from ..harness.campaigns.tactics import measure_and_draw
from ..harness.faults import FAULTS, kinds_of
from ..harness.faults.generator import Bounds, FaultGenerator
from ..harness.plan import Fault, Plan
from ..harness.plan_edits import with_faults
from ..harness.randomness import SeededRng
from ..harness.swarm import PlanRequest
from ..histories.event import TRANSFER
from ..impl.node import MS, SECOND

__all__ = ["fault_schedules", "plans"]
T = TypeVar("T")


@st.composite
def fault_schedules(
    draw: st.DrawFn, faults: str = "storm", *, nodes: int = 3, clients: int = 2, heal_ns: int = 2 * SECOND
) -> tuple[Fault, ...]:
    """Generate the faults of a plan as campaigns do, sorted by time.

    Args:
        draw: Supplied by Hypothesis.
        faults: A fault profile, or comma-separated fault kinds.
        nodes: The cluster size. Any number of nodes may be down at once, and a minority may be lost permanently.
        clients: The number of clients.
        heal_ns: The time at which all faults end.
    """
    # Few systems have services or transfer their leadership, so those kinds must be named.
    kinds = tuple(kind for kind in kinds_of(faults) if kind not in {"service-partition", TRANSFER} or kind in faults)
    generator = FaultGenerator(
        _HypothesisRng(draw),
        kinds,
        Bounds(down_max=nodes, lost_max=(nodes - 1) // 2),
        names=tuple(f"n{number}" for number in range(1, nodes + 1)),
        clients=tuple(f"c{number}" for number in range(clients)),
        heal_ns=heal_ns,
        timeout_ns=500 * MS,
    )
    drawn = [fault for kind in draw(_kind_lists(kinds)) for fault in FAULTS[kind].draw(generator)]
    return tuple(sorted((fault for fault in drawn if draw(st.booleans())), key=lambda fault: fault.at_ns or 0))


@st.composite
def plans(
    draw: st.DrawFn,
    system: SystemLike,
    *,
    variant: str = "reference",
    workload: str = "",
    faults: str = "storm",
    nodes: int | None = None,
    seeds: int = 1_000,
) -> Plan:
    """Generate small plans by taking a subset of the operations and faults of a campaign's plan.

    Args:
        draw: Supplied by Hypothesis.
        system: A name such as `raft-kv`, a file, `file.py:Name`, `file.py@SUITE`, or the object. Its fault budget
            limits the faults.
        variant: The variant of the system.
        workload: The client workload. Default: the variant's first workload.
        faults: A fault profile, or comma-separated fault kinds.
        nodes: The cluster size. Default: chosen by the seed.
        seeds: The number of distinct seeds to draw plans from.
    """
    resolved = resolve_system(system)
    request = PlanRequest(
        system=resolved,
        variant=variant,
        workload=workload or next(iter(resolved.variant(variant).workloads), ""),
        profile=faults,
        seed=draw(st.integers(0, seeds - 1)),
        nodes=nodes,
        style=None,
    )
    plan = measure_and_draw(request)
    plan = replace(plan, operations=draw(_subsequences(plan.operations)))
    return with_faults(plan, draw(_subsequences(plan.faults)))


def _kind_lists(kinds: Sequence[str]) -> st.SearchStrategy[list[str]]:
    return st.lists(st.sampled_from(kinds), max_size=4) if kinds else st.just([])


def _subsequences(items: Sequence[T]) -> st.SearchStrategy[tuple[T, ...]]:
    """Generate subsequences, which shrink toward the empty one."""
    if not items:
        return st.just(())
    indices = st.lists(st.integers(0, len(items) - 1), max_size=len(items))
    return indices.map(lambda drawn: tuple(items[index] for index in sorted(set(drawn))))


class _HypothesisRng(SeededRng):
    """An RNG that draws from Hypothesis, so that its choices shrink."""

    def __init__(self, draw: st.DrawFn) -> None:
        self._draw = draw

    def random(self) -> float:
        return self._draw(st.floats(0, 1, exclude_max=True))

    def below(self, n: int, /) -> int:
        return self._draw(st.integers(0, n - 1))
