"""Measure how `upheld convert` scales with the length of a history: time should grow linearly, and memory not at all.

    python benchmarks/conversion.py [FORMAT ...] [--events 100000 1000000]

A key-value history is converted from JSON Lines to each writable format and back, and from each read-only format (see
`recordings`) to JSON Lines. Each conversion runs in its own process. For the shortest history, the table shows CPU time
and peak memory, including startup. For the others, it shows the ratio to those figures.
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

Usage: TypeAlias = tuple[float, float]
"""CPU time in seconds, and peak memory in MB."""

WRITABLE: Final = [writer.NAME for writer in WRITERS]
WORKLOAD: Final = "--model kv --processes 20 --keys 2000 --pending 0.001 --failing 0.02"


def run(*arguments: object) -> Usage:
    """Run Python with these arguments, and return its resource usage."""
    command = [sys.executable, *map(str, arguments)]
    _, status, usage = os.wait4(os.posix_spawn(sys.executable, command, os.environ), 0)
    if status:
        raise SystemExit(f"{' '.join(command)} ended with {os.waitstatus_to_exitcode(status)}")
    return usage.ru_utime + usage.ru_stime, usage.ru_maxrss / 1024


def convert(source: Path, target: Path, to: str, *options: str) -> Usage:
    return run("-m", "upheld", "convert", source, target, "--to", to, *options)


def measure_conversions(format_name: str, history: Path) -> dict[str, Usage]:
    """Return the resource usage of each conversion to or from this format, by its label in the table."""
    converted, round_trip = history.with_suffix(".there"), history.with_suffix(".back")
    if format_name in WRITABLE:
        return {
            f"to {format_name}": convert(history, converted, format_name),
            f"from {format_name}": convert(converted, round_trip, "jsonl"),
        }
    run(Path(__file__).with_name("recordings.py"), format_name, history, converted)
    if format_name != BY_TIME:
        return {f"from {format_name}": convert(converted, round_trip, "jsonl")}
    return {f"{format_name}, to {to}": convert(converted, round_trip, to, "--order", "time") for to in ("jsonl", "edn")}


def print_row(label: str, shortest: Usage, others: Sequence[Usage]) -> None:
    growth = "".join(f"{time / shortest[0]:12.2f}{memory / shortest[1]:8.2f}" for time, memory in others)
    print(f"{label:36}{shortest[0]:6.1f}{shortest[1]:6.0f}{growth}", flush=True)


def main() -> None:
    """Convert histories of each length, and print the table."""
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    formats = [*WRITABLE, *RECORDINGS]
    parser.add_argument("formats", nargs="*", metavar="FORMAT", help=f"any of {', '.join(formats)} (default: all)")
    parser.add_argument(
        "--events", type=int, nargs="+", default=[100_000, 1_000_000], help="history lengths, shortest first"
    )
    options = parser.parse_intermixed_args()
    shortest, *others = options.events
    growth = "".join(f"{f'x {events / shortest:g}: time':>12}{'memory':>8}" for events in others)
    print(f"{f'{shortest:,} events':36}{'s':>6}{'MB':>6}{growth}", flush=True)
    with tempfile.TemporaryDirectory() as folder:
        histories = [Path(folder, f"{events}.jsonl") for events in options.events]
        for history, events in zip(histories, options.events, strict=True):
            run("-m", "upheld", "generate", "-q", history, "--operations", events // 2, *WORKLOAD.split())
        for format_name in options.formats or formats:
            baseline, *longer = [measure_conversions(format_name, history) for history in histories]
            for label, usage in baseline.items():
                print_row(label, usage, [each[label] for each in longer])


if __name__ == "__main__":
    main()
