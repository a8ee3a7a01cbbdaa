"""How many right histories are upheld of the objects that nobody can always decide quickly: sums, caches, and values that come again.

    python benchmarks/crowds.py [OBJECT ...] [--operations 10000] [--seeds 5] [--clients 8 16 32 64] [--pending 0 0.05]

Each cell tells how many of the histories were upheld within the usual steps; the others stay undecided. A last column has the median
of the processor seconds of those that were.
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

from upheld.checkers.linearizability import Linearizable
from upheld.checkers.verdict import Refuted, Upheld
from upheld.histories.files import read_history
from upheld.specs.generation import Order, generate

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
"""The weights of the sweeps and the repair were tuned on lower ones."""


def seconds(order: Order) -> float | None:
    """The processor time in which such a history is upheld; None where it is not."""
    with tempfile.TemporaryDirectory() as folder:
        path = Path(folder, "history.jsonl")
        path.write_bytes(b"".join(generate(order)))
        history = read_history(path)
    began = time.process_time()
    verdict = Linearizable(explains=False).check(history)
    if isinstance(verdict, Refuted):
        raise SystemExit(f"a right history was refuted: {order}")
    return time.process_time() - began if isinstance(verdict, Upheld) else None


def main() -> None:
    """Print a row for each object and share of pending operations."""
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("objects", nargs="*", metavar="OBJECT", help=f"of {', '.join(OBJECTS)}; all by default")
    parser.add_argument("--operations", type=int, default=10_000)
    parser.add_argument("--seeds", type=int, default=5)
    parser.add_argument("--clients", type=int, nargs="+", default=[8, 16, 32, 64])
    parser.add_argument("--pending", type=float, nargs="+", default=[0, 0.05])
    asked = parser.parse_intermixed_args()
    print(f"{'object':10}{'pending':>8}", *(f"{clients:>3} clients" for clients in asked.clients))
    with ProcessPoolExecutor() as pool:
        for name, pending in product(asked.objects or OBJECTS, asked.pending):
            common = {**OBJECTS[name], "operations": asked.operations, "pending": pending}
            seeds = range(FIRST_SEED, FIRST_SEED + asked.seeds)
            orders = [[Order(**common, processes=clients, seed=seed) for seed in seeds] for clients in asked.clients]
            runs = [pool.map(seconds, some) for some in orders]
            cells = [[taken for taken in run if taken is not None] for run in runs]
            typical = f"{median(times):6.1f} s" if (times := [taken for cell in cells for taken in cell]) else ""
            print(
                f"{name:10}{pending:8.0%}", *(f"{len(cell):6} of {asked.seeds}" for cell in cells), typical, flush=True
            )


if __name__ == "__main__":
    main()
