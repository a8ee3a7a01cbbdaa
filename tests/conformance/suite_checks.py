"""Runs the claims of a suite on chosen seeds, without shrinking, for the tests of the suites."""

from __future__ import annotations

from collections.abc import Iterable, Iterator
from typing import Any

from upheld.checkers.verdict import Refuted, Undecided, Verdict
from upheld.claims.claim import Trials
from upheld.claims.conformance.catalog import suite_named
from upheld.claims.conformance.suite import SuiteClaim
from upheld.harness.campaigns.judging import EXTENSIONS_MAX
from upheld.harness.plan_edits import extend_for
from upheld.harness.simulator.run import run_plan
from upheld.harness.swarm import generate_plan
from upheld.histories.evidence import Evidence
from upheld.histories.trace import Trace


def claims_of(suite: str, target: Any) -> dict[str, SuiteClaim]:
    """Return the claims of a suite by the last part of their ids."""
    chosen = suite_named(suite)
    return {claim.id.partition(".")[2]: claim for claim in chosen.build("tested", chosen.prepare(target))[1]}


def verdicts(
    suite: str,
    target: Any,
    seeds: Iterable[int],
    *,
    mutant: str = "",
    nodes: int | None = None,
    drops_notes: bool = False,
    only: str = "",
) -> Iterator[tuple[str, Verdict]]:
    """Yield the name and verdict of each claim for each seed. With `drops_notes`, also without each unneeded kind."""
    chosen = suite_named(suite)
    system, claims = chosen.build("tested", chosen.prepare(target))
    for seed in seeds:
        runs = {}
        for claim in claims:
            by, name = claim.by, claim.id.partition(".")[2]
            if claim.not_applicable or not isinstance(by, Trials) or only not in {"", name}:
                continue
            if (by.workload, by.faults) not in runs:
                options = {"workload": by.workload, "profile": by.faults, "mutants": [mutant] if mutant else []}
                runs[by.workload, by.faults] = run_plan(
                    generate_plan(system, seed=seed, nodes=nodes, **options), system
                )
            run = runs[by.workload, by.faults]
            assert mutant or not run.findings
            verdict = by.checker(run.evidence)
            plan = run.plan
            for _ in range(EXTENSIONS_MAX):
                if isinstance(verdict, Undecided) and verdict.until_ns:
                    plan = extend_for(plan, verdict, is_service=False)
                    verdict = by.checker(run_plan(plan, system).evidence)
            yield name, verdict
            history, trace = run.evidence.history, run.evidence.trace
            for kind in {kind for each in claims for kind in each.notes} - set(claim.notes) if drops_notes else ():
                fewer = Trace((note for note in trace if note.kind != kind), nodes=trace.nodes)
                if not isinstance(verdict := by.checker(Evidence(history, fewer)), Undecided):
                    yield name, verdict


def assert_upheld(suite: str, target: Any, seeds: Iterable[int], **options: Any) -> None:
    """Assert that every verdict is upheld or vacuous."""
    for name, verdict in verdicts(suite, target, seeds, **options):
        assert not isinstance(verdict, Refuted), f"{name}: {verdict}"
        assert not isinstance(verdict, Undecided) or verdict.is_vacuous, f"{name}: {verdict}"


def refutes(suite: str, target: Any, mutant: str, claim: str, seeds: Iterable[int]) -> bool:
    """Return whether the claim refutes the mutant on one of the seeds."""
    found = verdicts(suite, target, seeds, mutant=mutant, only=claim)
    return any(isinstance(verdict, Refuted) for _, verdict in found)
