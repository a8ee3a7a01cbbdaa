"""Under faults, each sharded store refutes exactly the isolation levels that its own level does not imply."""

from __future__ import annotations

from collections.abc import Sequence
from typing import Final

import pytest

from upheld.checkers.isolation.decision import decide
from upheld.checkers.verdict import Refuted, Upheld, is_vacuous, verdict_name
from upheld.claims.claim import Trials
from upheld.claims.registry import open_registry
from upheld.harness.simulator.run import Run, run_plan
from upheld.harness.swarm import generate_plan
from upheld.histories.event import Kind
from upheld.histories.evidence import Evidence
from upheld.histories.history import HistoryBuilder
from upheld.specs.consistency.lattice import family

REGISTRY: Final = open_registry()
LEVELS: Final = tuple(family("isolation"))
REFUTED: Final = {
    "transactions": set(),
    "txn-si": {
        "isolation.snapshot.strong",
        "isolation.repeatable-read",
        "isolation.update-serializable",
        "isolation.serializable",
        "isolation.serializable.strong-session",
        "isolation.serializable.strict",
    },
    "txn-rc": set(LEVELS) - {"isolation.read-uncommitted", "isolation.read-committed"},
}

QUICK_SEEDS: Final = (*range(10), 45, 121, 259)
"""Seed 45 has a stale snapshot. Seed 121 has a non-monotonic read, which overtakes a commit on its way to a shard.
Seed 259 has one on registers that does not rest on session order."""


def run_of(name: str, workload: str, seed: int) -> Run:
    system = REGISTRY.system(name)
    run = run_plan(generate_plan(system, workload=workload, seed=seed), system)
    assert run.findings == (), seed
    return run


@pytest.mark.parametrize("seeds", [QUICK_SEEDS, pytest.param(range(1_000), marks=pytest.mark.long)], ids=len)
@pytest.mark.parametrize("workload", ["rw-register", "list-append"])
@pytest.mark.parametrize("system", REFUTED)
@pytest.mark.slow
def test_the_refuted_levels(system: str, workload: str, seeds: Sequence[int]) -> None:
    refuted, vacuous = set(), 0
    for seed in seeds:
        verdicts = decide(run_of(system, workload, seed).evidence.history, LEVELS, explains=False)
        if all(map(is_vacuous, verdicts.values())):
            vacuous += 1
            continue
        assert all(isinstance(verdict, Upheld | Refuted) for verdict in verdicts.values()), seed
        refuted |= {level for level in LEVELS if isinstance(verdicts[level], Refuted)}
        assert refuted <= REFUTED[system], seed
    assert refuted == REFUTED[system]
    assert vacuous <= len(seeds) // 100


@pytest.mark.parametrize("runs", [3, pytest.param(100, marks=pytest.mark.long)])
@pytest.mark.parametrize("system", ["txn-rc", "txn-si"])
@pytest.mark.slow
def test_commitment_is_atomic_at_the_weaker_levels(system: str, runs: int) -> None:
    for seed in range(runs):
        evidence = run_of(system, "rw-register", seed).evidence
        for claim in ("txn.ac1", "txn.ac2", "txn.ac3", "txn.ac4", "txn.ac5", "txn.refines"):
            by = REGISTRY.claim(claim).by
            assert isinstance(by, Trials)
            assert not isinstance(by.checker(evidence), Refuted), (claim, seed)


@pytest.mark.parametrize("claim", ["txn.si.isolation", "txn.si.no_long_fork"])
@pytest.mark.parametrize(("reader", "expected"), [(0, "refuted"), ("0.2", "upheld")])
def test_a_session_ends_when_its_client_is_replaced(claim: str, reader: int | str, expected: str) -> None:
    builder = HistoryBuilder()
    for process, session, step in ((0, 0, ("w", 1, 5)), (1, reader, ("r", 1, None))):
        builder.add(process, Kind.INVOKE, "txn", value=(step,), session=session)
        builder.add(process, Kind.OK, "txn", value=(step,), session=session)
    checker = REGISTRY.claim(claim).by.checker
    assert verdict_name(checker(Evidence(builder.build()))) == expected
