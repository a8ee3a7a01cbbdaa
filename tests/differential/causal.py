"""The causal and session checkers against brute force, on histories whose reads do not name their writes.

    python tests/differential/causal.py [--histories 100000] [--seed 0]

Histories have deletes, repeated values, siblings, whole maps, sets and counters, and pending and failed operations. Each
is checked for one model. Prints the counts for each kind of history, and the first disagreements. Exit status: 1 if there
is a disagreement or an undecided search.
"""

from __future__ import annotations

import argparse
import sys
import time
from collections import Counter
from pathlib import Path

sys.path.insert(0, str(Path(__file__).parents[1]))

from definitions.data_types import KINDS  # found by the line above
from definitions.searched import compare
from lib.sampling import BASE_SEED

COLUMNS = ("upheld", "refuted", "undecided", "disagreements")
SHOWN_MAX = 5


def main() -> int:
    """Run what the arguments ask for."""
    arguments = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    arguments.add_argument("--histories", type=int, default=100_000)
    arguments.add_argument(
        "--seed", type=int, default=BASE_SEED, help="of the first history; default: $UPHELD_SEED or 0"
    )
    asked = arguments.parse_args()
    print(f"seed: {asked.seed}", flush=True)  # noqa: T201
    counts = {kind: Counter[str]() for kind in KINDS}
    disagreements = 0
    for seed in range(asked.seed, asked.seed + asked.histories):
        kind, outcome, problem = compare(seed)
        counts[kind].update((outcome, "disagreements") if problem else (outcome,))
        if problem and (disagreements := disagreements + 1) <= SHOWN_MAX:
            print(f"seed {seed}: {problem}", flush=True)  # noqa: T201
    total = sum(counts.values(), Counter[str]())
    print(f"{'':10}", *(f"{each:>14}" for each in COLUMNS))  # noqa: T201
    for kind, row in {**counts, "total": total}.items():
        print(f"{kind:10}", *(f"{row[each]:>14,}" for each in COLUMNS))  # noqa: T201
    print(f"{asked.histories:,} histories in {time.process_time():.0f} CPU s")  # noqa: T201
    return int(bool(total["undecided"] or disagreements))


if __name__ == "__main__":
    sys.exit(main())
