"""Count the distinct failures that `upheld conform` reports for each mutant of a Raft. One would be ideal.

    python benchmarks/failure_groups.py [--runs N] [--jobs N] [FILE:NAME]

The default is the reference. Failures are not shrunk, because shrinking does not change the groups.
"""

from __future__ import annotations

import argparse
from statistics import median

from upheld.claims.conformance.catalog import suite_named
from upheld.claims.conformance.loading import suite_origin
from upheld.claims.mutations import mutations
from upheld.claims.registry import load
from upheld.claims.suite_runs import run_suite
from upheld.harness.campaigns.executors import Local
from upheld.harness.campaigns.options import Options


def main() -> None:
    suite = suite_named("raft")
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("source", nargs="?", default=suite.reference)
    parser.add_argument("--runs", type=int, help="conclusive runs per claim (default: as in the suite)")
    parser.add_argument("--jobs", type=int, default=2)
    arguments = parser.parse_args()
    origin, counts = suite_origin(suite, arguments.source), []
    for mutation in mutations(load(origin).system.variant("reference")):
        options = Options(mutants=mutation.names, runs=arguments.runs, engine=Local(arguments.jobs), shrinks=False)
        failures = run_suite(origin, options).failures
        counts.append(len(failures))
        print("+".join(mutation.names), *(f"{each.id} ({each.runs})" for each in failures), sep="\n    ", flush=True)
    if found := [count for count in counts if count]:
        print(f"{len(found)} of {len(counts)} mutants refuted; groups: median {median(found):g}, maximum {max(found)}")


if __name__ == "__main__":
    main()
