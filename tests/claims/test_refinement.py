"""Planted bugs: no run of a reference is rejected by its specification, and each mutant that takes a forbidden step is."""

from __future__ import annotations

from collections.abc import Iterable, Iterator
from pathlib import Path
from typing import Any

import pytest
from msgspec.structs import replace

from upheld.checkers.refinement_counts import steps_taken
from upheld.checkers.traces.refines import mappings_of
from upheld.checkers.verdict import Verdict, is_vacuous, verdict_name
from upheld.claims.claim import Claim, Trials
from upheld.claims.groups import CORPUS, run_groups
from upheld.claims.registry import open_registry
from upheld.claims.stored_kills import kills_of
from upheld.cli.listing import registry_of
from upheld.harness.campaigns.options import Options
from upheld.harness.plan import PlannedOperation, read_plan
from upheld.histories.formats import trace as trace_codec
from upheld.specs.protocols import rules_of

RUNS = 200

CLAIMS = {
    "raft-kv": "raft.refines",
    "multipaxos": "multipaxos.refines",
    "catalog": "catalog.refines",
    "chat": "chat.refines",
}

IDLE = {
    *("never-times-out", "no-retransmission", "never-installs-snapshots", "no-catch-up", "never-promotes", "no-retry"),
    *("pre-vote-ignores-higher-term", "leader-never-steps-down", "stops-posting", "queues-retries"),
    *("reuses-pre-votes", "removed-leader-never-campaigns", "waits-for-slow-joiner"),
    *("last-voter-never-wins", "never-abandons-transfer", "ignores-timeout-now"),
}
"""They leave steps out, which a specification allows."""

READING = {
    *("reads-local-state", "reads-cache", "leader-reads-without-quorum", "old-reply-confirms-read"),
    *("reads-ask-primary", "ignores-bound", "first-replica-only", "sorts-by-time"),
    *("removed-leader-reads-alone", "keeps-lease-in-transfer"),
}
"""No read is in a trace."""

EXECUTING = {"no-duplicate-detection", "snapshot-drops-sessions", "answers-nil", "stale-index", "fills-empty-text"}
"""Their state machines do something wrong with the right log."""

RARE = {"counts-a-stale-acknowledgement", "membership-without-commit"}
"""Mutants of Raft that leave the specification too rarely for the seeds of the matrix."""

PLANTED = [
    (system, mutant)
    for system in CLAIMS
    for mutant in kills_of(system)
    if mutant.partition("+")[0] not in IDLE | READING | EXECUTING | RARE
]


REGISTRY = open_registry()
REFINEMENTS = {
    claim.id: claim
    for claim in REGISTRY.claims.values()
    if isinstance(claim.by, Trials) and mappings_of(claim.by.checker)
}

UNUSED = {"feed.refines": {"refuse"}, "catalog.refines": {"change"}}
"""The actions that no run takes. An available register never refuses, and the catalog's members are fixed."""


def verdicts(claim: Claim, seeds: Iterable[int], *mutants: str) -> Iterator[Verdict]:
    (group,) = run_groups([claim], REGISTRY, Options(mutants=mutants))
    return (group.properties[0].checker(group.judge.run(group.plans.draw(seed)).evidence) for seed in seeds)


@pytest.mark.parametrize("claim", REFINEMENTS)
@pytest.mark.parametrize("runs", [3, pytest.param(RUNS, marks=pytest.mark.long)])
@pytest.mark.sampled
def test_no_run_of_a_reference_is_rejected(claim: str, runs: int) -> None:
    names = [verdict_name(each) for each in verdicts(REFINEMENTS[claim], range(runs)) if not is_vacuous(each)]
    assert set(names) == {"upheld"}
    assert len(names) >= 0.99 * runs


@pytest.mark.parametrize("claim", REFINEMENTS)
@pytest.mark.slow
def test_every_action_of_the_specification_is_taken_or_listed(claim: str) -> None:
    (mapping,) = mappings_of(REFINEMENTS[claim].by.checker)
    missing = {action.name for action in rules_of(mapping.protocol).actions}
    unused = UNUSED.get(claim, set())
    for verdict in verdicts(REFINEMENTS[claim], range(RUNS)):
        missing -= steps_taken(verdict).keys()
        if missing <= unused:
            break
    assert missing == unused


@pytest.mark.parametrize("claim", REFINEMENTS)
@pytest.mark.sampled
def test_a_refinement_claim_refutes_its_mutants(claim: str) -> None:
    assert REFINEMENTS[claim].must_kill
    for mutant in REFINEMENTS[claim].must_kill:
        assert "refuted" in map(verdict_name, verdicts(REFINEMENTS[claim], range(RUNS), mutant)), mutant


@pytest.mark.parametrize(("system", "mutant"), PLANTED)
@pytest.mark.sampled
def test_a_planted_bug_is_rejected_in_the_run_that_the_matrix_names(system: str, mutant: str) -> None:
    took = kills_of(system)[mutant][CLAIMS[system]]
    assert took <= RUNS
    (verdict,) = verdicts(REFINEMENTS[CLAIMS[system]], [took - 1], *mutant.split("+"))
    assert verdict_name(verdict) == "refuted"


@pytest.mark.parametrize("mutant", sorted(RARE))
def test_a_rare_planted_bug_is_rejected_in_its_corpus_plan(mutant: str) -> None:
    (path,) = (CORPUS / "raft-kv" / "refuted").glob(f"{mutant}*.plan.json")
    plan, registry = read_plan(path), registry_of(["raft-kv"])
    (group,) = run_groups([registry.claim("raft.refines")], registry, Options(mutants=plan.mutants))
    assert verdict_name(group.properties[0].checker(group.judge.run(plan).evidence)) == "refuted"


@pytest.mark.parametrize(
    ("claim", "name"),
    [
        ("paxos.refines", "paxos"),
        ("profiles.refines", "last-writer-wins"),
        ("catalog.refines_primary_backup", "primary-backup"),
    ],
)
@pytest.mark.slow
def test_a_saved_trace_gets_the_verdict_of_its_run(claim: str, name: str, upheld, tmp_path: Path) -> None:
    for mutants, status in (((), 0), (REFINEMENTS[claim].must_kill[:1], 1)):
        (group,) = run_groups([REFINEMENTS[claim]], REGISTRY, Options(mutants=mutants))
        (tmp_path / "trace.jsonl").write_bytes(
            b"".join(trace_codec.write(group.judge.run(group.plans.draw(0)).evidence.trace))
        )
        assert upheld("spec", "trace", str(tmp_path / "trace.jsonl"), "--map", name).status == status


@pytest.mark.parametrize(
    "change",
    [{"faults": ()}, {"operations": ()}, {"operations": (PlannedOperation(0, 0, "read", "ann"),)}],
    ids=["no partition", "no operation", "early read"],
)
def test_a_run_that_is_no_experiment_is_vacuous(change: dict[str, Any]) -> None:
    (group,) = run_groups([REFINEMENTS["feed.refines"]], REGISTRY, Options())
    run = group.judge.run(replace(group.plans.draw(0), **change))
    assert is_vacuous(group.properties[0].checker(run.evidence))
