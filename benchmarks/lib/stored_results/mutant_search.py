"""Searches for the failure of each mutant, and measures how many seeds the claims need to find it.

The results depend only on the seeds, except for the CPU times.
"""

from __future__ import annotations

import time
from collections import Counter
from collections.abc import Callable, Iterator, Sequence
from dataclasses import dataclass
from functools import partial
from statistics import median
from typing import Any, Final, TypeAlias

import msgspec

from upheld.checkers.verdict import Refuted
from upheld.claims.claim import Claim, Examination, Trials
from upheld.claims.groups import run_groups
from upheld.claims.mutations import Mutation, mutations
from upheld.claims.registry import Registry
from upheld.harness.campaigns.executors import Executor, Job
from upheld.harness.campaigns.failures import ShrunkFailure, shrink_failure
from upheld.harness.campaigns.options import Options
from upheld.harness.campaigns.run_group import RunGroup
from upheld.harness.campaigns.store import Store

STARTS: Final = tuple(100_000 * number for number in range(5))
"""The first seed of each search, far enough apart that searches do not overlap. `upheld run` also starts at 0."""

SEEDS_MAX: Final = 4_000
"""Seed limit of one search."""

UNMASKED_SEEDS_MAX: Final = 200
"""Seed limit for showing that a masked mutant is not detected without its masks."""


def mutations_to_run(registry: Registry, system: str) -> list[Mutation]:
    """Return the mutants that runs should detect: all except those that only an examination must kill."""
    claims = registry.claims_of(system)
    examined = {name for claim in claims if isinstance(claim.by, Examination) for name in claim.must_kill}
    run = {name for claim in claims if isinstance(claim.by, Trials) for name in claim.must_kill}
    reference = registry.system(system).variants["reference"]
    return [each for each in mutations(reference) if each.mutant not in examined - run]


# --- searching


class SearchResult(msgspec.Struct, frozen=True):
    """The result of a `MutantSearch`.

    Attributes:
        tried: The number of seeds used.
        cpu_s: The CPU seconds spent running and checking them.
        seed: The failing seed, or None.
        failures: The anomaly kind by claim, in claim order.
        group: The index of the run group of the first failing claim.
    """

    tried: int
    cpu_s: float
    seed: int | None = None
    failures: dict[str, str] = {}
    group: int = 0


@dataclass(frozen=True)
class MutantSearch:
    """A job that tries seeds until a claim of these groups is refuted."""

    groups: tuple[RunGroup, ...]
    seeds_max: int = SEEDS_MAX

    def __call__(self, begin: int) -> SearchResult:
        """Search the seeds from `begin` on."""
        started = time.process_time()
        for seed in range(begin, begin + self.seeds_max):
            failures: dict[str, str] = {}
            first = 0
            for number, group in enumerate(self.groups):
                run = group.judge.run(group.plans.draw(seed))
                for prop in group.properties:
                    _, verdict = group.judge.decide(prop, run)
                    if isinstance(verdict, Refuted):
                        first = first if failures else number
                        failures[prop.claim] = verdict.anomaly.kind
            if failures:
                return SearchResult(seed - begin + 1, time.process_time() - started, seed, failures, first)
        return SearchResult(self.seeds_max, time.process_time() - started)

    def shrink_job(self, result: SearchResult, store: Store | None = None) -> Callable[[int], ShrunkFailure]:
        """Return a job that shrinks the first failure of `result`. Call it with the failing seed."""
        claim, kind = next(iter(result.failures.items()))
        return partial(shrink_failure, self.groups[result.group], claim, kind, store)


def groups_of(registry: Registry, system: str, mutants: Sequence[str]) -> tuple[RunGroup, ...]:
    """Return the run groups of the claims that must kill these mutants, or else of all refutable claims."""
    claims = refutable_claims(registry, system, "reference")
    must_kill = [claim for claim in claims if set(claim.must_kill) & set(mutants)]
    return tuple(run_groups(must_kill or claims, registry, Options(mutants=mutants)))


def refutable_claims(registry: Registry, system: str, variant: str) -> list[Claim]:
    """Return the claims about a variant that a single run can refute."""
    return [claim for claim in _simulated_claims(registry, system, variant) if claim.kind != "sometimes"]


def witnessable_claims(registry: Registry, system: str, variant: str) -> list[Claim]:
    """Return the claims about a variant that a single run can witness."""
    return [claim for claim in _simulated_claims(registry, system, variant) if claim.kind == "sometimes"]


def _simulated_claims(registry: Registry, system: str, variant: str) -> Iterator[Claim]:
    for claim in registry.claims_of(system):
        if isinstance(claim.by, Trials) and registry.is_about(claim, variant):
            yield claim


# --- calibration


class Calibration(msgspec.Struct, frozen=True, kw_only=True):
    """The effort needed to detect a mutant.

    Attributes:
        system: The name of the system.
        mutation: The mutant and its masks.
        found: The number of searches that detected it.
        searches: The number of all searches.
        seeds: The median number of seeds among the successful searches, or None if there were none.
        cpu_s: The median CPU seconds over all searches.
        claims: The claims that killed it, most frequent first.
        operations: The number of operations in the shrunk plan of the first successful search, or None.
        faults: The number of faults in that plan, or None.
        alone: For a masked mutant, the results of searching without the masks.
    """

    system: str
    mutation: Mutation
    found: int
    searches: int
    seeds: float | None
    cpu_s: float
    claims: tuple[str, ...]
    operations: int | None = None
    faults: int | None = None
    alone: tuple[SearchResult, ...] = ()


OnJobDone: TypeAlias = Callable[[str], None]
"""A callback that receives the name of each finished job."""


def calibrate(
    registry: Registry,
    systems: Sequence[str],
    *,
    engine: Executor,
    starts: Sequence[int] = STARTS,
    seeds_max: int = SEEDS_MAX,
    report: OnJobDone = lambda _: None,
) -> list[Calibration]:
    """Search for the failure of each mutant of these systems, once from each start.

    Args:
        registry: The registry of systems and claims.
        systems: The names of the systems.
        engine: The executor.
        starts: The first seed of each search.
        seeds_max: The seed limit of each search.
        report: Called with the name of each finished job.

    Raises:
        RuntimeError: A search killed its worker or hung.
    """
    mutants = [(system, each) for system in systems for each in mutations_to_run(registry, system)]
    searches = {
        _key(system, names): MutantSearch(groups_of(registry, system, names), limit)
        for system, mutation in mutants
        for names, limit in ((mutation.names[:1], min(seeds_max, UNMASKED_SEEDS_MAX)), (mutation.names, seeds_max))
    }
    results = run_jobs(engine, [Job(key, search, starts) for key, search in searches.items()], report)
    by_key = {key: tuple(by_start[start] for start in starts) for key, by_start in results.items()}
    jobs = []
    for system, mutation in mutants:
        key = _key(system, mutation.names)
        first = next((each for each in by_key[key] if each.seed is not None), None)
        if first is not None and first.seed is not None:
            jobs.append(Job(key, searches[key].shrink_job(first), (first.seed,)))
    shrunk = {key: by_seed.popitem()[1] for key, by_seed in run_jobs(engine, jobs, report).items()}
    return [
        _calibration(system, mutation, by_key, shrunk.get(_key(system, mutation.names))) for system, mutation in mutants
    ]


def run_jobs(
    engine: Executor,
    jobs: Sequence[Job],
    report: OnJobDone,
    take: Callable[[str, Any], None] = lambda _key, _result: None,
) -> dict[str, dict[int, Any]]:
    """Run jobs and return their results by key and seed. `take` receives each key and result as it arrives.

    Raises:
        RuntimeError: A job killed its worker or hung.
    """
    results: dict[str, dict[int, Any]] = {}
    for job in jobs:
        engine.submit(job)
    for done in engine.completed():
        if done.lost:
            raise RuntimeError(f"{done.key}, from seed {done.seed} on: {done.lost}")
        results.setdefault(done.key, {})[done.seed] = done.result
        take(done.key, done.result)
        report(done.key)
    return results


def _key(system: str, names: Sequence[str]) -> str:
    return f"{system} {'+'.join(names)}"


def _calibration(
    system: str, mutation: Mutation, by_key: dict[str, tuple[SearchResult, ...]], shrunk: ShrunkFailure | None
) -> Calibration:
    searches = by_key[_key(system, mutation.names)]
    hits = [each for each in searches if each.seed is not None]
    kills = Counter(claim for each in hits for claim in each.failures)
    return Calibration(
        system=system,
        mutation=mutation,
        found=len(hits),
        searches=len(searches),
        seeds=median(each.tried for each in hits) if hits else None,
        cpu_s=median(each.cpu_s for each in searches),
        claims=tuple(claim for claim, _ in kills.most_common()),
        operations=shrunk.operations if shrunk else None,
        faults=shrunk.faults if shrunk else None,
        alone=by_key[_key(system, (mutation.mutant,))] if mutation.masks else (),
    )
