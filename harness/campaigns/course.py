"""The course of a run, as the guide is told of it: when it came to which states of the specification, and when its faults began."""

from __future__ import annotations

from collections import Counter
from collections.abc import Sequence

import msgspec

from ...checkers.traces.reached import Arrival
from ...histories.trace import LIFECYCLE
from ..faults.aiming import Moment
from ..plan import Fault
from ..simulator.run import Run


class StepTaken(msgspec.Struct, frozen=True):
    """The first time in a run that a kind of step led to a kind of state."""

    step: str
    state: str
    moment: Moment


class Course(msgspec.Struct, frozen=True, kw_only=True):
    """How a run went.

    Attributes:
        seed, nodes, heal_ns: of its plan.
        faults: those that began, as (when, fault).
        states: all that it came through.
        steps: how often it took each kind.
        taken: the steps that nodes noted before the heal, so that a fault can follow them.
    """

    seed: int
    nodes: int
    heal_ns: int
    faults: tuple[tuple[int, Fault], ...] = ()
    states: tuple[str, ...]
    steps: dict[str, int]
    taken: tuple[StepTaken, ...]


def course_of(run: Run, arrivals: Sequence[Arrival]) -> Course:
    """The course of a run that came to these states; their places are those of notes in its trace."""
    plan, places = run.plan, {each.place for each in arrivals}
    noted: Counter[tuple[str, str]] = Counter()
    moments: dict[int | None, Moment] = {}
    for place, note in enumerate(run.evidence.trace):
        noted[note.node, note.kind] += 1
        noted["*", note.kind] += 1
        if place in places and note.time < plan.phases.heal_ns and note.kind not in LIFECYCLE:
            moments[place] = Moment(note.time, note.node, note.kind, noted[note.node, note.kind], noted["*", note.kind])
    steps: Counter[str] = Counter()
    for each in arrivals:
        steps[each.step] += each.times
    return Course(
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
