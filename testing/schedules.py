"""Hypothesis strategies for what happens to a system: plans of runs, and the faults in them.

@given(plans(SYSTEM))
def test_no_node_raises(plan):
assert not run_plan(plan, SYSTEM).findings
"""

from __future__ import annotations

from collections.abc import Sequence
from typing import TypeVar

from hypothesis import strategies as st
from msgspec.structs import replace

from ..harness.faults import FAULTS, kinds_of
from ..harness.faults.storm import Bounds, Storm
from ..harness.plan import Fault, Plan
from ..harness.randomness import SeededRng
from ..harness.swarm import generate_plan
from ..harness.system import System
from ..impl.node import MS, SECOND

T = TypeVar("T")


@st.composite
def fault_schedules(
    draw: st.DrawFn, faults: str = "storm", *, nodes: int = 3, clients: int = 2, heal_ns: int = 2 * SECOND
) -> tuple[Fault, ...]:
    """Faults of a plan with so many nodes, as campaigns draw them, in the order of their times.

    Args:
        draw: given by Hypothesis.
        faults: a profile, or kinds of fault joined by commas.
        nodes: how many there are; any number of them may be down, and a minority lost for ever.
        clients: how many there are.
        heal_ns: when all of them end.
    """
    kinds = kinds_of(faults)
    storm = Storm(
        _Dice(draw),
        kinds,
        Bounds(down_max=nodes, lost_max=(nodes - 1) // 2),
        names=tuple(f"n{number}" for number in range(1, nodes + 1)),
        clients=tuple(f"c{number}" for number in range(clients)),
        heal_ns=heal_ns,
        timeout_ns=500 * MS,
    )
    drawn = [fault for kind in draw(_few(kinds)) for fault in FAULTS[kind].draw(storm)]
    return tuple(sorted((fault for fault in drawn if draw(st.booleans())), key=lambda fault: fault.at_ns or 0))


@st.composite
def plans(
    draw: st.DrawFn,
    system: System,
    *,
    variant: str = "reference",
    workload: str = "",
    faults: str = "storm",
    nodes: int | None = None,
    seeds: int = 1_000,
) -> Plan:
    """Small plans of runs of a system: of a plan as campaigns draw them, a few operations and faults.

    Args:
        draw: given by Hypothesis.
        system: whose budget says which faults there may be.
        variant: of the system under test.
        workload: what clients do; by default the first that the variant has.
        faults: a profile, or kinds of fault joined by commas.
        nodes: how many there are; drawn by default.
        seeds: from how many seeds the plans come.
    """
    plan = generate_plan(
        system,
        variant=variant,
        workload=workload or next(iter(system.variant(variant).workloads), ""),
        profile=faults,
        seed=draw(st.integers(0, seeds - 1)),
        nodes=nodes,
    )
    return replace(plan, operations=draw(_some(plan.operations)), faults=draw(_some(plan.faults)))


def _few(kinds: Sequence[str]) -> st.SearchStrategy[list[str]]:
    return st.lists(st.sampled_from(kinds), max_size=4) if kinds else st.just([])


def _some(things: Sequence[T]) -> st.SearchStrategy[tuple[T, ...]]:
    """A few of them in their order, at best none."""
    if not things:
        return st.just(())
    places = st.lists(st.integers(0, len(things) - 1), max_size=len(things))
    return places.map(lambda drawn: tuple(things[at] for at in sorted(set(drawn))))


class _Dice(SeededRng):
    """Dice that Hypothesis throws, so that what is drawn with them shrinks."""

    def __init__(self, draw: st.DrawFn) -> None:
        self._draw = draw

    def random(self) -> float:
        return self._draw(st.floats(0, 1, exclude_max=True))

    def below(self, n: int, /) -> int:
        return self._draw(st.integers(0, n - 1))
