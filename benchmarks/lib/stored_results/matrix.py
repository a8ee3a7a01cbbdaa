"""Mutation testing of claims: computes the kill matrix, which records the claims that refute each mutant."""

from __future__ import annotations

from collections.abc import Iterator, Mapping, Sequence
from functools import partial
from pathlib import Path
from typing import Any, Final

import msgspec

from upheld.checkers.verdict import Refuted
from upheld.claims.claim import Claim, Examination
from upheld.claims.groups import examine, run_groups
from upheld.claims.mutations import mutations
from upheld.claims.registry import Registry
from upheld.claims.stored_kills import Kills, StoredKills, kills_digest
from upheld.harness.campaigns.executors import Executor, Job
from upheld.harness.campaigns.options import Options
from upheld.harness.campaigns.run_group import RunGroup

from .mutant_search import SEEDS_MAX, OnJobDone, refutable_claims, run_jobs

RUNS_MAX: Final = 60
"""Maximum number of seeds on which every claim checks every mutant. They are the first seeds of `upheld verify`."""


def kills_by_runs(group: RunGroup, required: frozenset[str], runs: int) -> tuple[str, dict[str, int]]:
    """Find the claims of a run group that kill its mutant. Runs in a worker.

    Args:
        group: The run group of the mutant.
        required: The claims that must kill it; they get up to `SEEDS_MAX` seeds.
        runs: The number of seeds for the other claims.

    Returns:
        The system with its mutant, and the number of seeds that each killing claim needed.
    """
    seeds_needed: dict[str, int] = {}
    for seed in range(SEEDS_MAX):
        remaining = [
            each
            for each in group.properties
            if each.claim not in seeds_needed and (seed < runs or each.claim in required)
        ]
        if not remaining:
            break
        run = group.judge.run(group.plans.draw(seed))
        seeds_needed |= {
            each.claim: seed + 1 for each in remaining if isinstance(group.judge.decide(each, run)[1], Refuted)
        }
    return f"{group.system.name} {'+'.join(group.mutants)}", seeds_needed


def kills_by_examination(
    origin: str, claim: str, system: str, mutants: Sequence[str], seed: int
) -> tuple[str, dict[str, int]]:
    """Return the same as `kills_by_runs` for an `Examination`, which needs no runs."""
    verdict = examine(origin, claim, "reference", mutants, seed)
    return f"{system} {'+'.join(mutants)}", {claim: 1} if isinstance(verdict, Refuted) else {}


def measure(
    registry: Registry, systems: Sequence[str], *, engine: Executor, report: OnJobDone = lambda _: None
) -> dict[str, Kills]:
    """Check every mutant of these systems against every claim that a single run can refute.

    Raises:
        RuntimeError: A run killed its worker or hung.
    """
    return collect_kills(registry, systems, run_jobs(engine, list(kill_jobs(registry, systems)), report))


def kill_jobs(registry: Registry, systems: Sequence[str]) -> Iterator[Job]:
    """Yield the jobs that compute the kill matrices of these systems."""
    for system in systems:
        reference, claims = (
            registry.system(system).variants["reference"],
            refutable_claims(registry, system, "reference"),
        )
        for mutation in mutations(reference):
            required = frozenset(claim.id for claim in claims if mutation.mutant in claim.must_kill)
            for group in run_groups(claims, registry, Options(mutants=mutation.names)):
                yield Job(group.name, partial(kills_by_runs, group, required), (min(RUNS_MAX, reference.runs),))
            for claim in _killing_examinations(registry, system):
                if mutation.mutant in claim.must_kill:
                    work = partial(
                        kills_by_examination, registry.origin_of_claim(claim.id), claim.id, system, mutation.names
                    )
                    yield Job(f"examine {claim.id} of {'+'.join(mutation.names)}", work, (0,))


def collect_kills(
    registry: Registry, systems: Sequence[str], results: Mapping[str, Mapping[int, Any]]
) -> dict[str, Kills]:
    """Return the kill matrix of each system, given the results of its `kill_jobs`."""
    by_mutant: dict[str, dict[str, int]] = {}
    for by_runs in results.values():
        for mutant, seeds_needed in by_runs.values():
            by_mutant.setdefault(mutant, {}).update(seeds_needed)
    return {
        system: {
            mutant: {claim: seeds for claim in registry.claims if (seeds := by_mutant[f"{system} {mutant}"].get(claim))}
            for mutant in ("+".join(each.names) for each in mutations(registry.system(system).variants["reference"]))
        }
        for system in systems
    }


def with_provenance(kills: Kills, system: str, registry: Registry) -> StoredKills:
    """Return a newly computed kill matrix with its seed limits and the digest of the current code."""
    seeds = min(RUNS_MAX, registry.system(system).variants["reference"].runs)
    return StoredKills(seeds=seeds, seeds_max=SEEDS_MAX, code=kills_digest(system, registry), kills=kills)


def store_kills(result: StoredKills, path: Path) -> None:
    """Write a kill matrix to a file."""
    path.write_bytes(msgspec.json.format(msgspec.json.encode(result)) + b"\n")


def weaknesses(registry: Registry, system: str, kills: Kills) -> Iterator[str]:
    """Yield a message for each claim that misses a mutant that it must kill, or kills no mutant at all."""
    for claim in (*refutable_claims(registry, system, "reference"), *_killing_examinations(registry, system)):
        killed = {mutant.partition("+")[0] for mutant, claims in kills.items() if claim.id in claims}
        yield from (f"{claim.id} does not refute {mutant}" for mutant in claim.must_kill if mutant not in killed)
        if not killed and not claim.must_kill:
            yield f"{claim.id} refutes no mutant"


def _killing_examinations(registry: Registry, system: str) -> list[Claim]:
    """Return the examinations of a system that must kill some mutant."""
    return [claim for claim in registry.claims_of(system) if isinstance(claim.by, Examination) and claim.must_kill]
