"""How `upheld convert` grows with the length of a history: its time as much, its memory not at all.

    python benchmarks/conversion.py [FORM ...] [--events 100000 1000000]

A history of a key-value store is converted from JSON Lines to each format that is written, and back again; and to JSON Lines
from each form that is only read (`recordings`). Each time a process of its own does it. For the shortest history the table has
processor time and peak memory, what starting takes included; for the others, how many times as much they need.
"""

from __future__ import annotations

import argparse
import os
import sys
import tempfile
from collections.abc import Sequence
from pathlib import Path
from typing import Final, TypeAlias

from recordings import BY_TIME, RECORDINGS

from upheld.histories.formats.registry import WRITERS

Used: TypeAlias = tuple[float, float]
"""Processor time in seconds, and peak memory in MB."""

WRITTEN: Final = [writer.NAME for writer in WRITERS]
KIND: Final = "--model kv --processes 20 --keys 2000 --pending 0.001 --failing 0.02"


def run(*arguments: object) -> Used:
    """Run a program in Python; answers what it needed."""
    command = [sys.executable, *map(str, arguments)]
    _, status, used = os.wait4(os.posix_spawn(sys.executable, command, os.environ), 0)
    if status:
        raise SystemExit(f"{' '.join(command)} ended with {os.waitstatus_to_exitcode(status)}")
    return used.ru_utime + used.ru_stime, used.ru_maxrss / 1024


def convert(source: Path, target: Path, to: str, *options: str) -> Used:
    """Convert a history."""
    return run("-m", "upheld", "convert", source, target, "--to", to, *options)


def conversions(form: str, history: Path) -> dict[str, Used]:
    """What each way needs that has to do with this form."""
    there, back = history.with_suffix(".there"), history.with_suffix(".back")
    if form in WRITTEN:
        return {f"to {form}": convert(history, there, form), f"from {form}": convert(there, back, "jsonl")}
    run(Path(__file__).with_name("recordings.py"), form, history, there)
    if form != BY_TIME:
        return {f"from {form}": convert(there, back, "jsonl")}
    return {f"{form}, to {to}": convert(there, back, to, "--order", "time") for to in ("jsonl", "edn")}


def tell(way: str, shortest: Used, others: Sequence[Used]) -> None:
    """Print a line of the table."""
    growth = "".join(f"{time / shortest[0]:12.2f}{memory / shortest[1]:8.2f}" for time, memory in others)
    print(f"{way:36}{shortest[0]:6.1f}{shortest[1]:6.0f}{growth}", flush=True)


def main() -> None:
    """Convert histories of each length, and print the table."""
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    forms = [*WRITTEN, *RECORDINGS]
    parser.add_argument("forms", nargs="*", metavar="FORM", help=f"of {', '.join(forms)}; all by default")
    parser.add_argument("--events", type=int, nargs="+", default=[100_000, 1_000_000], help="how many, shortest first")
    options = parser.parse_intermixed_args()
    shortest, *others = options.events
    growth = "".join(f"{f'x {events / shortest:g}: time':>12}{'memory':>8}" for events in others)
    print(f"{f'{shortest:,} events need':36}{'s':>6}{'MB':>6}{growth}", flush=True)
    with tempfile.TemporaryDirectory() as folder:
        histories = [Path(folder, f"{events}.jsonl") for events in options.events]
        for history, events in zip(histories, options.events, strict=True):
            run("-m", "upheld", "generate", "-q", history, "--operations", events // 2, *KIND.split())
        for form in options.forms or forms:
            needed, *more = [conversions(form, history) for history in histories]
            for way, used in needed.items():
                tell(way, used, [each[way] for each in more])


if __name__ == "__main__":
    main()
