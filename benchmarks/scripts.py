"""Check that the cost of a script on a `SimulatedCluster` is linear in its steps.

    python benchmarks/scripts.py [--steps 300] [--system raft-kv]

A step is a call, some of them overlapping or timing out, or a fault. Ten scripts of `--steps` steps are compared with one
that has all of their steps, including the final check. Exits with 1 if that costs over 12 times as much as their mean.
"""

from __future__ import annotations

import argparse
import random
import sys
from collections.abc import Iterable
from time import process_time

from upheld import SimulatedCluster

FACTOR = 10
RATIO_MAX = 12


def take_steps(cluster: SimulatedCluster, part: int, steps: int) -> None:
    """Take the steps of one part of a script, and end its faults."""
    rng = random.Random(part)
    for step in range(steps):
        node = rng.choice(cluster.nodes)
        key = f"k{rng.randrange(5)}"
        match rng.choices(["put", "get", "overlap", "partition", "crash", "mend"], [6, 6, 2, 1, 1, 3])[0]:
            case "put":
                cluster.start("put", key, part * steps + step, at=node).wait()
            case "get":
                cluster.start("get", key, at=node).wait()
            case "overlap":
                cluster.start("get", key, at=node)
            case "partition":
                cluster.heal()
                cluster.partition(node)
            case "crash" if not cluster.crashed:
                cluster.crash(node)
            case "mend":
                cluster.heal()
                cluster.restart()
    cluster.heal()
    cluster.restart()


def measure(system: str, parts: Iterable[int], steps: int) -> float:
    """Return the CPU seconds of one script that consists of these parts."""
    began = process_time()
    cluster = SimulatedCluster(system, timeout=0.5)
    for part in parts:
        take_steps(cluster, part, steps)
    cluster.check("linearizable")
    return process_time() - began


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--steps", type=int, default=300, help="the steps of a short script")
    parser.add_argument("--system", default="raft-kv", help="a system with put and get")
    options = parser.parse_args()
    measure(options.system, [0], 50)  # imports and caches
    short = sum(measure(options.system, [part], options.steps) for part in range(FACTOR)) / FACTOR
    long = measure(options.system, range(FACTOR), options.steps)
    print(
        f"{options.steps:,} steps: {short:.2f} s; {FACTOR * options.steps:,} steps: {long:.2f} s; ratio {long / short:.1f}"
    )
    return int(long > RATIO_MAX * short)


if __name__ == "__main__":
    sys.exit(main())
