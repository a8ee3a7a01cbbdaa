"""Measure the cost of pending operations.

    python benchmarks/pending.py [--pending 0 4 8 12 16 24] [--operations 100000]

The first table shows how many configurations the search visits to refute a register history: 3,000 operations by 5
clients, with 5 or 1,000 distinct values, in which the last reads return a value that was never written. The second
shows the CPU seconds from events in memory to a verdict, for 8 clients on objects that have a monitor.
"""

from __future__ import annotations

import argparse
import random
from concurrent.futures import ProcessPoolExecutor
from statistics import median
from typing import Any, Final

from honest import Subject, honest
from monitors import measured

from upheld.checkers.linearizability.prepare import prepare
from upheld.checkers.linearizability.search.backend import select_backend
from upheld.histories.event import MISSING
from upheld.specs.objects import CasRegister

OPERATIONS: Final = 3_000
CLIENTS: Final = 5
HISTORIES: Final = 5
STEPS_MAX: Final = 6_000_000
DIRECT: Final = (
    "register",
    "queue",
    "stack",
    "priority-queue",
    "counter",
    "mutex",
    "append-list",
    "strings",
    "tickets",
)


def register(values: int) -> Subject:
    """Return a compare-and-set register with this many distinct values, whose last reads return -1."""
    held, completed = [0], [0]

    def ask(rng: random.Random, _: int) -> tuple[str, Any]:
        action, old, new = rng.choice(("read", "write", "cas")), rng.randrange(values), rng.randrange(values)
        return action, {"read": MISSING, "write": new, "cas": (old, new)}[action]

    def answer(action: str, argument: Any) -> Any:
        completed[0] += 1
        if action == "read":
            return -1 if completed[0] > OPERATIONS - 20 else held[0]
        if action == "cas" and held[0] != argument[0]:
            return False
        held[0] = argument[1] if action == "cas" else argument
        return True if action == "cas" else None

    return Subject(CasRegister(0), ask, answer)


def configurations(values: int, pending: int) -> str:
    """Return the median number of configurations that the search visits to refute a history."""
    steps = []
    for operations in range(OPERATIONS, OPERATIONS + HISTORIES):
        subject = register(values)
        case = prepare(honest(subject, operations, CLIENTS, pending), subject.model)
        (found,) = select_backend(case, None).search(case.subhistories, steps_max=STEPS_MAX)
        assert found.order is None
        steps.append(found.steps)
    return f"{median(steps):,}"


def seconds(name: str, operations: int, pending: int) -> str:
    """Return the CPU time that the monitor takes to decide a history."""
    with ProcessPoolExecutor(1) as alone:
        return f"{alone.submit(measured, name, [operations], 8, pending).result()[0][0]:.3f}"


def main() -> None:
    """Print both tables."""
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--pending", type=int, nargs="+", default=[0, 4, 8, 12, 16, 24], metavar="COUNT")
    parser.add_argument("--operations", type=int, default=100_000, help="history length for the second table")
    arguments = parser.parse_args()
    counts = arguments.pending
    print("pending".ljust(16), *(f"{count:>12}" for count in counts))
    for name, values in (("5 values", 5), ("1,000 values", 1_000)):
        print(name.ljust(16), *(f"{configurations(values, count):>12}" for count in counts), flush=True)
    for name in DIRECT:
        print(name.ljust(16), *(f"{seconds(name, arguments.operations, count):>12}" for count in counts), flush=True)


if __name__ == "__main__":
    main()
