"""How many runs it takes to find a mutant, without `--guide spec` and with it.

python benchmarks/guide.py SYSTEM CLAIM MUTANT ... [--starts 20] [--runs 200]
"""

from __future__ import annotations

import argparse
from statistics import mean, median
from typing import Final

from upheld.claims.groups import run_groups
from upheld.claims.registry import Registry
from upheld.claims.specified import observed
from upheld.cli.listing import registry_of
from upheld.harness.campaigns.campaign import ROUND_MIN, Campaign
from upheld.harness.campaigns.engines import Done
from upheld.harness.campaigns.options import Options

APART: Final = 100_000
"""So many seeds lie between two starts."""


def main() -> None:
    """Do what the command line says."""
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("system")
    parser.add_argument("claim", help="the one that judges")
    parser.add_argument("mutants", nargs="+", metavar="MUTANT", help="with its masks: a+b")
    parser.add_argument("--starts", type=int, default=20, help="how many searches there are of each kind")
    parser.add_argument("--runs", type=int, default=200, help="a search that finds nothing counts as so many")
    told = parser.parse_args()
    registry = registry_of([told.system])
    print(f"{'mutant':<48}{'guide':<6}{'median':>8}{'mean':>8}{'most':>6}")
    for mutant in told.mutants:
        plain, guided = [], []
        for seeds in (range(start * APART, start * APART + told.runs) for start in range(told.starts)):
            plain.append(runs_to_find(registry, told.claim, Options(mutants=mutant.split("+")), seeds))
            if plain[-1] <= ROUND_MIN:  # in the first round there is nothing to vary yet
                guided.append(plain[-1])
            else:
                options = Options(mutants=mutant.split("+"), is_guided=True)
                guided.append(runs_to_find(registry, told.claim, options, seeds))
        for name, took in (("none", plain), ("spec", guided)):
            print(f"{mutant:<48}{name:<6}{median(took):>8.1f}{mean(took):>8.1f}{max(took):>6}", flush=True)


def runs_to_find(registry: Registry, claim: str, options: Options, seeds: range) -> int:
    """How many runs `upheld run` makes until the claim is refuted."""
    (group,) = run_groups([registry.claim(claim)], registry, options)
    campaign = Campaign(observed(group, registry, options), [claim], seeds, needed=1, until="failed")
    while not campaign.is_over:
        job = campaign.next_round()
        for seed in job.seeds:
            if list(campaign.take(Done(job.key, seed, job.work(seed)))):
                break
    return campaign.taken


if __name__ == "__main__":
    main()
