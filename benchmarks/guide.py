"""How many runs it takes to find the mutants of systems that have a specification, without `--guide spec` and with it.

python benchmarks/guide.py [SYSTEM[:MUTANT] ...] [--starts 20] [--results FILE]

As in the zoo, a mutant has its masks, and is judged by the claims that must refute it, or else by all of its system.
"""

from __future__ import annotations

import argparse
import json
from collections.abc import Iterator, Mapping, Sequence
from itertools import chain, count, islice
from pathlib import Path
from statistics import median
from typing import Final

from upheld.claims.registry import Registry
from upheld.claims.specified import observed, refining
from upheld.claims.zoo import SEEDS_MAX, groups_of, mutations_to_run
from upheld.cli.listing import registry_of
from upheld.harness.campaigns.campaign import Campaign
from upheld.harness.campaigns.engines import Done
from upheld.harness.campaigns.guide import UNGUIDED
from upheld.harness.campaigns.options import Options
from upheld.harness.campaigns.run_group import RunGroup
from upheld.histories.errors import UsageError, no_such

APART: Final = 100_000
"""So many seeds lie between two starts."""

RAREST: Final = 3


class Searches:
    """How many runs each search took; one that is in the file is not made again."""

    def __init__(self, path: Path | None, runs_max: int) -> None:
        self._path, self._runs_max = path, runs_max
        self._took: dict[str, int] = json.loads(path.read_text()) if path and path.exists() else {}

    def took(self, name: str, groups: Sequence[RunGroup], first: int) -> int:
        """The runs of all groups, which take turns, up to the first that is refuted."""
        key = f"{name} {'spec' if groups[0].is_guided else 'none'} from {first} in {self._runs_max}"
        if key not in self._took:
            turns = zip(*(refutations(group, range(first, first + self._runs_max)) for group in groups), strict=True)
            runs = zip(count(1), islice(chain.from_iterable(turns), self._runs_max))
            self._took[key] = next((number for number, is_refuted in runs if is_refuted), self._runs_max)
            if self._path:
                self._path.write_text(json.dumps(self._took, indent=0))
        return self._took[key]


def main() -> None:
    """Do what the command line says."""
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("names", nargs="*", metavar="SYSTEM[:MUTANT]", help="none: all that have a specification")
    parser.add_argument("--starts", type=int, default=20, help="how many searches there are of each kind")
    parser.add_argument("--seed", type=int, default=0, help="where the first one begins")
    parser.add_argument("--runs", type=int, default=SEEDS_MAX, help="a search that finds nothing counts as so many")
    parser.add_argument("--results", type=Path, help="keep each search in this file, and go on with it")
    told = parser.parse_args()
    if min(told.starts, told.runs) < 1:
        parser.error("--starts and --runs are 1 at least")
    registry, searches = registry_of([]), Searches(told.results, told.runs)
    try:
        zoo = dict(mutants(registry, told.names))
    except UsageError as error:
        parser.error(str(error))
    starts = range(told.seed, told.seed + told.starts * APART, APART)
    medians = {}
    print(f"{'median of runs':<52}{'plain':>8}{'guided':>8}{'ratio':>7}  judged by")
    for name, groups in zoo.items():
        guided = [observed(group, registry, Options(is_guided=True)) for group in groups]
        without = [searches.took(name, groups, first) for first in starts]
        within = [  # the first round is the same: there is nothing to vary yet
            took if took <= UNGUIDED * len(groups) else searches.took(name, guided, first)
            for first, took in zip(starts, without, strict=True)
        ]
        medians[name] = median(without), median(within)
        claims = [claim for group in groups for claim in group.claims]
        print(
            row(name, *medians[name]), "", ", ".join(claims) if len(claims) < 4 else f"{len(claims)} claims", flush=True
        )
    summarise(medians)


def mutants(registry: Registry, names: Sequence[str]) -> Iterator[tuple[str, tuple[RunGroup, ...]]]:
    """Those that are named, each with the groups that are to find it.

    Raises:
        UsageError: there is no such system or mutant, or the system has no specification.
    """
    specified = [system for system in registry.systems if refining(registry, system, "reference")]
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
    """After each run that `upheld run` makes of a group, whether a claim is refuted."""
    campaign = Campaign(group, group.claims, seeds, needed=1, until="failed")
    while not campaign.is_over:
        job = campaign.next_round()
        for seed in job.seeds:
            yield bool(list(campaign.take(Done(job.key, seed, job.work(seed)))))


def summarise(medians: Mapping[str, tuple[float, float]]) -> None:
    """Print the median over all mutants, and those that take the most runs without the guide."""
    print(f"\n{row(f'the median of {len(medians)}', *map(median, zip(*medians.values(), strict=True)))}\nthe rarest:")
    for name in sorted(medians, key=lambda name: -medians[name][0])[:RAREST]:
        print(row(name, *medians[name]))


def row(name: str, plain: float, guided: float) -> str:
    """A line of the table."""
    return f"{name:<52}{plain:>8.1f}{guided:>8.1f}{guided / plain:>7.2f}"


if __name__ == "__main__":
    main()
