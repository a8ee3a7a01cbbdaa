"""Count the runs needed to find each mutant of a specified system, with and without coverage guidance.

python benchmarks/guide.py [SYSTEM[:MUTANT] ...] [--starts 20] [--results FILE]

As in mutation testing, a mutant runs with its masks. It is checked by the claims that must kill it, or otherwise by all
claims of its system.
"""

from __future__ import annotations

import argparse
import json
import sys
from collections.abc import Iterator, Mapping, Sequence
from itertools import chain, count, islice
from pathlib import Path
from statistics import median
from typing import Final

from upheld.claims.registry import Registry
from upheld.claims.state_coverage import refinement_claim, with_state_coverage
from upheld.cli.listing import registry_of
from upheld.harness.campaigns.campaign import Campaign
from upheld.harness.campaigns.guided_search import UNGUIDED_RUNS
from upheld.harness.campaigns.options import Options
from upheld.harness.campaigns.policy import Quota, choose_run_policy
from upheld.harness.campaigns.run_group import RunGroup
from upheld.harness.campaigns.run_ids import RunId
from upheld.histories.errors import UsageError, no_such

sys.path.append(str(Path(__file__).resolve().parent / "lib"))
from stored_results.mutant_search import SEEDS_MAX, groups_of, mutations_to_run

APART: Final = 100_000
"""The distance between the first seeds of two searches."""

RAREST: Final = 3


class Searches:
    """The number of runs that each search took, cached in an optional file."""

    def __init__(self, path: Path | None, runs_max: int) -> None:
        self._path, self._runs_max = path, runs_max
        self._took: dict[str, int] = json.loads(path.read_text()) if path and path.exists() else {}

    def took(self, name: str, groups: Sequence[RunGroup], first: int) -> int:
        """Return the number of runs up to the first refutation, with the groups taking turns."""
        key = f"{name} {'spec' if groups[0].is_guided else 'none'} from {first} in {self._runs_max}"
        if key not in self._took:
            turns = zip(*(refutations(group, range(first, first + self._runs_max)) for group in groups), strict=True)
            runs = zip(count(1), islice(chain.from_iterable(turns), self._runs_max))
            self._took[key] = next((number for number, is_refuted in runs if is_refuted), self._runs_max)
            if self._path:
                self._path.write_text(json.dumps(self._took, indent=0))
        return self._took[key]


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("names", nargs="*", metavar="SYSTEM[:MUTANT]", help="default: all systems with a specification")
    parser.add_argument("--starts", type=int, default=20, help="number of searches with and without guidance")
    parser.add_argument("--seed", type=int, default=0, help="first seed of the first search")
    parser.add_argument("--runs", type=int, default=SEEDS_MAX, help="run limit for each search")
    parser.add_argument("--results", type=Path, help="save the searches in this file, and resume from it")
    options = parser.parse_args()
    if min(options.starts, options.runs) < 1:
        parser.error("--starts and --runs must be at least 1")
    registry, searches = registry_of([]), Searches(options.results, options.runs)
    try:
        selected = dict(mutants(registry, options.names))
    except UsageError as error:
        parser.error(str(error))
    starts = range(options.seed, options.seed + options.starts * APART, APART)
    medians = {}
    print(f"{'median of runs':<52}{'plain':>8}{'guided':>8}{'ratio':>7}  checked by")
    for name, groups in selected.items():
        guided = [with_state_coverage(group, registry, Options(is_guided=True)) for group in groups]
        without = [searches.took(name, groups, first) for first in starts]
        within = [  # guidance does not affect the first round
            took if took <= UNGUIDED_RUNS * len(groups) else searches.took(name, guided, first)
            for first, took in zip(starts, without, strict=True)
        ]
        medians[name] = median(without), median(within)
        claims = [claim for group in groups for claim in group.claims]
        print(
            row(name, *medians[name]), "", ", ".join(claims) if len(claims) < 4 else f"{len(claims)} claims", flush=True
        )
    summarise(medians)


def mutants(registry: Registry, names: Sequence[str]) -> Iterator[tuple[str, tuple[RunGroup, ...]]]:
    """Yield each named mutant with the run groups that should find it.

    Raises:
        UsageError: There is no such system or mutant, or the system has no specification.
    """
    specified = [system for system in registry.systems if refinement_claim(registry, system, "reference")]
    for name in names or specified:
        system, _, mutant = name.partition(":")
        if system not in specified:
            raise no_such("specified system", system, specified)
        known = {each.mutant: each.names for each in mutations_to_run(registry, system)}
        if mutant and mutant not in known:
            raise no_such("mutant", mutant, known, of=system)
        for each in [mutant] if mutant else known:
            yield f"{system}:{each}", groups_of(registry, system, known[each])


def refutations(group: RunGroup, seeds: range) -> Iterator[bool]:
    """Yield, for each run of a campaign, whether it refuted a claim."""
    campaign = Campaign(group, choose_run_policy(Options()), Quota(seeds=seeds, runs=1))
    while not campaign.is_over:
        job = campaign.next_round()
        for seed in job.seeds:
            yield bool(campaign.take(RunId("seed", seed), job.work(seed)))


def summarise(medians: Mapping[str, tuple[float, float]]) -> None:
    """Print the median over all mutants, and the mutants that take the most runs without guidance."""
    print(f"\n{row(f'the median of {len(medians)}', *map(median, zip(*medians.values(), strict=True)))}\nthe rarest:")
    for name in sorted(medians, key=lambda name: -medians[name][0])[:RAREST]:
        print(row(name, *medians[name]))


def row(name: str, plain: float, guided: float) -> str:
    return f"{name:<52}{plain:>8.1f}{guided:>8.1f}{guided / plain:>7.2f}"


if __name__ == "__main__":
    main()
