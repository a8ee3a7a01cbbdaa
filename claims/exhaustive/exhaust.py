"""Searches a scope, and says what that means for each claim."""

from __future__ import annotations

from collections.abc import Iterator
from typing import Any, Final

import msgspec

from ...checkers.verdict import Refuted, Undecided, Upheld, Verdict, worst
from ...harness.campaigns.store import Store
from ...harness.exhaustive.replay import evidence_of
from ...harness.exhaustive.schedule import Move
from ...harness.exhaustive.search import ScheduleSearch, SearchOptions, search
from ...harness.plan import plain
from ...histories.evidence import Evidence
from ..outcomes import result_of_verdict
from ..results import ClaimResult
from .counterexample import judged, keep_counterexample
from .kept import KeptSearch, SearchedCode
from .scoping import Scoped, trials_of

WITNESSES_MAX: Final = 1000
"""So many schedules are looked at for one in which a claim is at risk."""


class Exhausted(msgspec.Struct, frozen=True, kw_only=True):
    """What came of one search.

    Attributes:
        system, variant, mutants, scope, seed, bounds, operations: what was searched.
        settings: those that are not the variant's own.
        states, steps, depth: how many states were found, how many steps tried, and how many lead to the last state.
        is_reduced: whether schedules were left out that others stand for.
        is_complete: whether these are all states.
        cut_short: the limit that ended it.
        reached: the bounds that kept some step from being taken.
        claims: a row for each that looked on.
        left_out: the ids of the others.
        schedule: the shortest that refutes one.
        notes: exceptions in handlers, and what else a reader must know.
    """

    system: str
    variant: str
    mutants: tuple[str, ...]
    scope: str
    seed: int
    bounds: dict[str, int]
    operations: list[dict[str, Any]]
    settings: dict[str, Any]
    states: int
    steps: int
    depth: int
    is_reduced: bool
    is_complete: bool
    cut_short: str
    reached: list[str]
    claims: list[ClaimResult]
    left_out: tuple[str, ...]
    schedule: tuple[Move, ...]
    notes: list[str]

    @property
    def verdict(self) -> str:
        """The worst of all."""
        return worst(row.verdict for row in self.claims)

    def to_keep(self, sources: SearchedCode) -> KeptSearch:
        """What it has decided about this code."""
        return KeptSearch(
            system=self.system,
            variant=self.variant,
            scope=self.scope,
            bounds=self.bounds,
            states=self.states,
            verdicts={row.id: row.verdict for row in self.claims if row.verdict != "undecided"},
            replay=next((row.replay for row in self.claims if row.replay), None),
            sources=sources,
        )


def exhaust(asked: Scoped, options: SearchOptions, store: Store) -> Exhausted:
    """Search until all states are seen or a claim is refuted; a counter-example is run again, and kept in the store.

    Raises:
        UsageError: the system misuses the world.
        NondeterministicRun: it does two things in one state.
    """
    plan, own = asked.plan, asked.system.variant(asked.plan.variant).settings
    found = search(plan, asked.system, asked.bounds, {each.id: trials_of(each).judge for each in asked.claims}, options)
    schedule = tuple(way.move for way in found.path(found.states - 1)) if found.is_refuted else ()
    refuted = keep_counterexample(asked, schedule, store) if found.is_refuted else {}
    verdicts = _verdicts(asked, found)
    return Exhausted(
        system=plan.system,
        variant=plan.variant,
        mutants=plan.mutants,
        scope=asked.scope,
        seed=plan.seed,
        bounds=asked.all_bounds,
        operations=list(msgspec.to_builtins(plan.operations, enc_hook=plain)),
        settings={name: value for name, value in plan.settings.items() if own.get(name) != value},
        states=found.states,
        steps=found.steps,
        depth=found.depth,
        is_reduced=options.reduces,
        is_complete=not (found.is_refuted or found.cut_short),
        cut_short=found.cut_short,
        reached=[name for name in asked.all_bounds if name in found.space.reached],
        claims=[
            refuted.get(each.id) or result_of_verdict(each, plan.system, plan.variant, verdicts[each.id])
            for each in asked.claims
        ],
        left_out=asked.left_out,
        schedule=schedule,
        notes=list(_notes(found)),
    )


def _verdicts(asked: Scoped, found: ScheduleSearch) -> dict[str, Verdict]:
    """Of claims that no state refutes. One is upheld only with a schedule in which it was at risk."""
    if found.is_refuted or found.cut_short:
        return dict.fromkeys(
            asked.plan.claims, Undecided(found.cut_short or "the search ended at a failure of another claim")
        )
    verdicts: dict[str, Verdict] = {name: Undecided(doubt) for name, doubt in found.space.doubts.items()}
    for evidence in _some_schedules(asked, found):
        waiting = [claim for claim in asked.claims if claim.id not in verdicts]
        if not waiting:
            break
        for claim in waiting:
            if claim.antecedent is None or claim.antecedent(evidence):
                match judged(claim, evidence):
                    case Upheld():
                        verdicts[claim.id] = Upheld(method=f"all {found.states:,} states")
                    case Refuted():
                        verdicts[claim.id] = Undecided("its checker refutes a whole schedule that it took step by step")
    harmless = Undecided(
        "no state refutes it, but none was found that puts it at risk; raise --bounds", is_vacuous=True
    )
    return {name: verdicts.get(name, harmless) for name in asked.plan.claims}


def _some_schedules(asked: Scoped, found: ScheduleSearch) -> Iterator[Evidence]:
    """Evenly from the longest to the shortest."""
    for state in range(found.states - 1, -1, -(found.states // WITNESSES_MAX + 1)):
        yield evidence_of(asked.plan, [found.space.started.seen, *(way.reaction.seen for way in found.path(state))])


def _notes(found: ScheduleSearch) -> Iterator[str]:
    if any(each.is_opaque for each in found.space.automata):
        yield "a node or client holds an object that cannot be looked into, so its states were never merged"
    yield from (f"a handler raised {finding}" for finding in sorted(found.space.findings))
