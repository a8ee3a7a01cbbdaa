"""Measures the speed of the linearizability monitors, and how it scales with the length of the history.

    python benchmarks/monitors.py [OBJECT ...] [--operations 100000 1000000] [--clients 8 64] [--pending 0]

Each row runs in its own process and alternates between the lengths, so that machine load affects them equally. The
table shows the CPU time from events in memory to a verdict with its witness. It is the median of nine runs, because the
minimum would favor short runs. The table also shows the ratio to the shortest history, and the increase in peak memory
for the longest.
"""

from __future__ import annotations

import argparse
import gc
import tempfile
import time
from collections.abc import Iterator, Sequence
from concurrent.futures import ProcessPoolExecutor
from pathlib import Path
from statistics import median
from typing import Any, Final

from honest import SUBJECTS, honest

from upheld.checkers.linearizability import LinearizabilityCheck
from upheld.checkers.verdict import Upheld
from upheld.histories.files import read_history
from upheld.histories.history import History
from upheld.specs.generation import GenerationOptions, generate
from upheld.specs.model import Model
from upheld.specs.objects.registry import MODELS

REPEATS: Final = 9
GENERATED: Final = (
    *("register", "queue", "stack", "priority-queue", "bag"),
    *("mutex", "semaphore", "unique-ids"),
)
OBJECTS: Final = (*GENERATED, *SUBJECTS)


def make_history(name: str, operations: int, clients: int, pending: int) -> tuple[Model[Any], History]:
    """Return a model and a linearizable history of it."""
    if name in SUBJECTS:
        subject = SUBJECTS[name](operations)
        return subject.model, honest(subject, operations, clients, pending)
    order = GenerationOptions(
        model=name, operations=operations, processes=clients, keys=1, pending=pending / operations
    )
    with tempfile.TemporaryDirectory() as folder:
        path = Path(folder, "history.jsonl")
        with path.open("wb") as file:
            file.writelines(generate(order))
        return MODELS[name](), read_history(path)


def measured(name: str, lengths: Sequence[int], clients: int, pending: int) -> tuple[list[float], float]:
    """Return the CPU seconds needed to check a history of each length, and the increase in peak memory in MB."""
    cases = [make_history(name, operations, clients, pending) for operations in lengths]
    gc.collect()
    Path("/proc/self/clear_refs").write_text("5")  # reset the peak
    before = peak_memory_mb()
    rounds = [[time_check(name, *case) for case in cases] for _ in range(REPEATS)]
    return [*map(median, zip(*rounds, strict=True))], peak_memory_mb() - before


def time_check(name: str, model: Model[Any], history: History) -> float:
    """Return the CPU time of one check."""
    fresh = History(history.columns, header=history.header)
    began = time.process_time()
    verdict = LinearizabilityCheck(model).check(fresh)
    taken = time.process_time() - began
    if not isinstance(verdict, Upheld) or "search" in verdict.method:
        raise SystemExit(f"{name} was not decided by a monitor: {verdict.method}")
    return taken


def peak_memory_mb() -> float:
    """Return the peak resident memory of this process in MB."""
    lines = Path("/proc/self/status").read_text().splitlines()
    return next(int(line.split()[1]) for line in lines if line.startswith("VmHWM")) / 1024


def format_row(name: str, clients: int, options: argparse.Namespace) -> Iterator[str]:
    """Yield the table cells for one object and number of clients."""
    yield from (name, str(clients))
    with ProcessPoolExecutor(1) as alone:
        (shortest, *others), megabytes = alone.submit(
            measured, name, options.operations, clients, options.pending
        ).result()
    yield f"{shortest:.2f} s"
    yield from (f"{taken:.2f} s {taken / shortest:5.1f} x" for taken in others)
    yield f"{megabytes:.0f} MB"


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("objects", nargs="*", metavar="OBJECT", help=f"any of {', '.join(OBJECTS)} (default: all)")
    parser.add_argument(
        "--operations", type=int, nargs="+", default=[100_000, 1_000_000], help="history lengths, shortest first"
    )
    parser.add_argument("--clients", type=int, nargs="+", default=[8, 64])
    parser.add_argument("--pending", type=int, default=0, help="number of operations that never complete")
    options = parser.parse_intermixed_args()
    widths = (15, 8, *(17 for _ in options.operations), 8)
    heads = ("object", "clients", *(f"{count:,} operations" for count in options.operations), "memory")
    print(*(head.rjust(width) for head, width in zip(heads, widths, strict=True)))
    for name in options.objects or OBJECTS:
        for clients in options.clients:
            row = format_row(name, clients, options)
            print(*(cell.rjust(width) for cell, width in zip(row, widths, strict=True)), flush=True)


if __name__ == "__main__":
    main()
