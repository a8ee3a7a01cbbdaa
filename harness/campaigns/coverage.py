"""Specification coverage of one run: the states it reached, when it reached them, and when its faults began."""

from __future__ import annotations

from collections import Counter
from collections.abc import Sequence

import msgspec

from ...histories.trace import LIFECYCLE
from ..faults.aiming import Moment
from ..plan import Fault
from ..simulator.run import Run
lazy from ...checkers.traces.reached import Arrival


class StepTaken(msgspec.Struct, frozen=True):
    """The first time in a run that an action of the specification led to an abstract state."""

    step: str
    state: str
    moment: Moment


class RunCoverage(msgspec.Struct, frozen=True, kw_only=True):
    """The coverage of one run, as input for the coverage-guided search.

    Attributes:
        seed, nodes, heal_ns: Copied from the run's plan.
        faults: The faults that began, as (start time, fault).
        states: All states visited.
        steps: How often each action was taken.
        taken: The steps that nodes logged before the heal, after which a fault can still be injected.
    """

    seed: int
    nodes: int
    heal_ns: int
    faults: tuple[tuple[int, Fault], ...] = ()
    states: tuple[str, ...]
    steps: dict[str, int]
    taken: tuple[StepTaken, ...]


def measure_coverage(run: Run, arrivals: Sequence[Arrival]) -> RunCoverage:
    """Return the coverage of a run. Each arrival refers to a note by its index in the run's trace."""
    plan, indices = run.plan, {each.place for each in arrivals}
    note_counts: Counter[tuple[str, str]] = Counter()
    moments: dict[int | None, Moment] = {}
    for index, note in enumerate(run.evidence.trace):
        note_counts[note.node, note.kind] += 1
        note_counts["*", note.kind] += 1
        if index in indices and note.time < plan.phases.heal_ns and note.kind not in LIFECYCLE:
            moments[index] = Moment(
                note.time, note.node, note.kind, note_counts[note.node, note.kind], note_counts["*", note.kind]
            )
    steps: Counter[str] = Counter()
    for each in arrivals:
        steps[each.step] += each.times
    return RunCoverage(
        seed=plan.seed,
        nodes=plan.nodes,
        heal_ns=plan.phases.heal_ns,
        faults=tuple((at_ns, plan.faults[number]) for number, at_ns in sorted(run.began_ns.items())),
        states=tuple(sorted({each.state for each in arrivals})),
        steps=dict(steps),
        taken=tuple(
            StepTaken(each.step, each.state, moments[each.place]) for each in arrivals if each.place in moments
        ),
    )
