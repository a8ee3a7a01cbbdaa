"""Measure how many linearizable histories are upheld for hard objects: sums, caches, and registers with repeated values.

    python benchmarks/crowds.py [OBJECT ...] [--operations 10000] [--seeds 5] [--clients 8 16 32 64] [--pending 0 0.05]

Each cell shows how many histories were upheld within the default step limit; the others were undecided. The last column
is the median CPU time of the upheld ones.
"""

from __future__ import annotations

import argparse
import tempfile
import time
from concurrent.futures import ProcessPoolExecutor
from itertools import product
from pathlib import Path
from statistics import median
from typing import Any, Final

from upheld.checkers.linearizability import LinearizabilityCheck
from upheld.checkers.verdict import Refuted, Upheld
from upheld.histories.files import read_history
from upheld.specs.generation import GenerationOptions, generate

OBJECTS: Final[dict[str, dict[str, Any]]] = {
    "counter": {"model": "counter"},
    "bank": {"model": "bank"},
    "cache-4": {"model": "lru-cache", "size": 4, "keys": 8},
    "cache-32": {"model": "lru-cache", "size": 32, "keys": 64},
    "cas-5": {"model": "cas-register", "values": 5},
    "cas-50": {"model": "cas-register", "values": 50},
    "kv-50": {"model": "kv", "values": 50},
    "kv-1000": {"model": "kv", "values": 1_000},
}
FIRST_SEED: Final = 100
"""The weights of the beam search and of order repair were tuned on lower seeds."""


def seconds(order: GenerationOptions) -> float | None:
    """Return the CPU time needed to uphold the generated history, or None if it is undecided."""
    with tempfile.TemporaryDirectory() as folder:
        path = Path(folder, "history.jsonl")
        path.write_bytes(b"".join(generate(order)))
        history = read_history(path)
    began = time.process_time()
    verdict = LinearizabilityCheck(explains=False).check(history)
    if isinstance(verdict, Refuted):
        raise SystemExit(f"a linearizable history was refuted: {order}")
    return time.process_time() - began if isinstance(verdict, Upheld) else None


def main() -> None:
    """Print a row for each object and share of pending operations."""
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("objects", nargs="*", metavar="OBJECT", help=f"of {', '.join(OBJECTS)}; all by default")
    parser.add_argument("--operations", type=int, default=10_000)
    parser.add_argument("--seeds", type=int, default=5)
    parser.add_argument("--clients", type=int, nargs="+", default=[8, 16, 32, 64])
    parser.add_argument("--pending", type=float, nargs="+", default=[0, 0.05])
    arguments = parser.parse_intermixed_args()
    print(f"{'object':10}{'pending':>8}", *(f"{clients:>3} clients" for clients in arguments.clients))
    with ProcessPoolExecutor() as pool:
        for name, pending in product(arguments.objects or OBJECTS, arguments.pending):
            common = {**OBJECTS[name], "operations": arguments.operations, "pending": pending}
            seeds = range(FIRST_SEED, FIRST_SEED + arguments.seeds)
            orders = [
                [GenerationOptions(**common, processes=clients, seed=seed) for seed in seeds]
                for clients in arguments.clients
            ]
            runs = [pool.map(seconds, some) for some in orders]
            cells = [[taken for taken in run if taken is not None] for run in runs]
            typical = f"{median(times):6.1f} s" if (times := [taken for cell in cells for taken in cell]) else ""
            print(
                f"{name:10}{pending:8.0%}",
                *(f"{len(cell):6} of {arguments.seeds}" for cell in cells),
                typical,
                flush=True,
            )


if __name__ == "__main__":
    main()
