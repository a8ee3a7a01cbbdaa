"""Both isolation checkers against brute force, on all 19 levels.

    python tests/differential/isolation.py [--histories 100000] [--seed 0] [--processes 2] [--no-tiny]

Checks all tiny histories, and then random ones. Prints the first disagreements, shrunk, and how many random histories
separate each pair of adjacent levels. Only a history that repeats a value may be undecided. Exit status: 1 if there is a
disagreement, or a pair of levels that no history separates.
"""

from __future__ import annotations

import argparse
import sys
import time
from collections import Counter
from collections.abc import Sequence
from concurrent.futures import ProcessPoolExecutor
from pathlib import Path

sys.path.insert(0, str(Path(__file__).parents[1]))

from definitions.isolation import Transaction  # found by the line above
from definitions.isolation_agreement import ADJACENT, ENGINES, EQUIVALENT, compare
from definitions.isolation_histories import draw_transactions, enumerate_tiny
from lib.sampling import BASE_SEED

ROWS = (
    "histories",
    "histories with repeated values",
    "levels asked for alone",
    "verdicts upheld",
    "verdicts refuted",
    "verdicts undecided",
    "counterexamples checked",
    "disagreements",
    "CPU seconds",
)
BATCH_HISTORIES = 200
SHOWN_MAX = 10


def check_batch(cases: Sequence[tuple[int, list[Transaction] | None]]) -> tuple[Counter[object], list[str]]:
    """Return the counts and the disagreements. A case without transactions draws them from its seed."""
    counts, start = Counter[object](), time.process_time()
    problems = [
        f"{'tiny history' if transactions else 'seed'} {seed}: {problem}"
        for seed, transactions in cases
        if (problem := compare(transactions or draw_transactions(seed), seed, counts))
    ]
    counts.update({"disagreements": len(problems), "CPU seconds": time.process_time() - start})
    return counts, problems


def main() -> int:
    """Run what the arguments ask for."""
    arguments = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    arguments.add_argument("--histories", type=int, default=100_000, help="number of random histories")
    arguments.add_argument(
        "--seed", type=int, default=BASE_SEED, help="seed of the first random history; default: $UPHELD_SEED or 0"
    )
    arguments.add_argument("--processes", type=int, default=2, help="number of worker processes")
    arguments.add_argument("--no-tiny", action="store_true", help="skip the tiny histories")
    asked = arguments.parse_args()
    print(f"seed: {asked.seed}", flush=True)  # noqa: T201
    tiny, random, shown = Counter[object](), Counter[object](), 0
    with ProcessPoolExecutor(asked.processes) as pool:
        for total, cases in (
            (tiny, [] if asked.no_tiny else list(enumerate(enumerate_tiny()))),
            (random, [(seed, None) for seed in range(asked.seed, asked.seed + asked.histories)]),
        ):
            batches = (cases[start : start + BATCH_HISTORIES] for start in range(0, len(cases), BATCH_HISTORIES))
            for counts, problems in pool.map(check_batch, batches):
                total.update(counts)
                for problem in problems[: SHOWN_MAX - shown]:
                    shown += 1
                    print(problem, flush=True)  # noqa: T201
    lines = [f"{'refuted':30}{'but upheld':30}random histories"]
    for pair in ADJACENT:
        names = "".join(f"{level.removeprefix('isolation.'):30}" for level in pair)
        lines.append(f"{names}{random[pair]:>16,}{'  (equal without predicates)' if pair == EQUIVALENT else ''}")
    lines.append(f"\n{'engines: ' + ', '.join(ENGINES):32}{'tiny':>12}{'random':>12}")
    lines.extend(f"{row:32}{tiny[row]:>12,.0f}{random[row]:>12,.0f}" for row in ROWS)
    unseparated = [pair for pair in ADJACENT if pair != EQUIVALENT and not random[pair]]
    if unseparated:
        lines.append(f"\n{len(unseparated)} pairs of levels were not separated; raise --histories")
    print("\n".join(lines))  # noqa: T201
    return int(bool(shown or unseparated))


if __name__ == "__main__":
    sys.exit(main())
