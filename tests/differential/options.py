"""All checkers of reads and writes against brute force, under every option and under random combinations.

    python tests/differential/options.py [--histories 100000] [--minutes 60] [--option initial]

Prints a line for each option, and the smallest history for each kind of disagreement. Exit status: 1 where there is one.
"""

from __future__ import annotations

import argparse
import os
import sys
import time
from collections.abc import Iterator
from concurrent.futures import ProcessPoolExecutor
from pathlib import Path
from typing import Any

sys.path.insert(0, str(Path(__file__).parents[1]))

from definitions.options import OPTIONS, Tally, tally  # found by the line above

PART = 500
"""How many histories a process judges at a time."""


def main() -> int:
    """Run what the arguments ask for."""
    arguments = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    arguments.add_argument("--histories", type=int, default=100_000, help="of each option")
    arguments.add_argument("--minutes", type=float, default=float("inf"), help="then no more are begun")
    arguments.add_argument("--option", choices=OPTIONS, action="append", help="only this one; may be repeated")
    asked = arguments.parse_args()
    found = {option: Tally() for option in asked.option or OPTIONS}
    end = time.monotonic() + 60 * asked.minutes
    parts = ((option, seed) for seed in range(-(-asked.histories // PART)) for option in found)
    with ProcessPoolExecutor(os.cpu_count()) as processes:
        for option, told in _run(processes, parts, end):
            found[option].add(told)
    for option, told in found.items():
        print(_line(option, told))  # noqa: T201
    wrong = {what: history for told in found.values() for what, (_, history) in told.wrong.items()}
    for what, history in wrong.items():
        print(f"\n{what}\n{history}")  # noqa: T201
    return int(any(told.disagreements or told.contradictions for told in found.values()))


def _run(processes: ProcessPoolExecutor, parts: Iterator[tuple[str, int]], end: float) -> Iterator[tuple[str, Any]]:
    """The tallies of all parts that are begun in time, a few of them under way at once."""
    waiting: list[tuple[str, Any]] = []
    for option, seed in parts:
        if time.monotonic() > end:
            break
        waiting.append((option, processes.submit(tally, option, seed, PART)))
        if len(waiting) > 2 * (os.cpu_count() or 1):
            first, result = waiting.pop(0)
            yield first, result.result()
    yield from ((option, result.result()) for option, result in waiting)


def _line(option: str, told: Tally) -> str:
    decided = told.verdicts["decided"]
    share = decided / max(1, told.verdicts.total())
    return (
        f"{option:<11} {told.histories:>7} histories  {decided:>8} verdicts ({share:.0%} of those asked for)  "
        f"{told.disagreements} disagreements  {told.contradictions} contradictions"
    )


if __name__ == "__main__":
    raise SystemExit(main())
