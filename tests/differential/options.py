"""All checkers of reads and writes against brute force, under every option and under random combinations.

    python tests/differential/options.py [--histories 100000] [--seed 0] [--option initial]

Prints a line for each option, and the smallest history for each kind of disagreement. Exit status: 1 where there is one.
"""

from __future__ import annotations

import argparse
import sys
from concurrent.futures import ProcessPoolExecutor
from pathlib import Path

sys.path.insert(0, str(Path(__file__).parents[1]))

from definitions.options import OPTIONS, Tally, tally  # found by the line above

PART = 500
"""How many histories a process judges at a time."""


def main() -> int:
    """Run what the arguments ask for."""
    arguments = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    arguments.add_argument("--histories", type=int, default=100_000, help="of each option")
    arguments.add_argument("--seed", type=int, default=0, help="of the first histories")
    arguments.add_argument("--option", choices=OPTIONS, action="append", help="only this one; may be repeated")
    asked = arguments.parse_args()
    found = {option: Tally() for option in asked.option or OPTIONS}
    parts = [(option, asked.seed + part) for part in range(-(-asked.histories // PART)) for option in found]
    with ProcessPoolExecutor() as processes:
        results = [(option, processes.submit(tally, option, seed, PART)) for option, seed in parts]
        for option, result in results:
            found[option].add(result.result())
    for option, told in found.items():
        print(_line(option, told))  # noqa: T201
    wrong = {what: history for told in found.values() for what, (_, history) in told.wrong.items()}
    for what, history in wrong.items():
        print(f"\n{what}\n{history}")  # noqa: T201
    return int(any(told.disagreements or told.contradictions for told in found.values()))


def _line(option: str, told: Tally) -> str:
    decided = told.verdicts["decided"]
    share = decided / max(1, told.verdicts.total())
    return (
        f"{option:<11} {told.histories:>7} histories  {decided:>8} verdicts ({share:.0%} of those asked for)  "
        f"{told.disagreements} disagreements  {told.contradictions} contradictions"
    )


if __name__ == "__main__":
    raise SystemExit(main())
