"""Measure how much faster than real time external programs run in the simulator.

    python benchmarks/programs.py [--seconds 60] [--rounds 3]

Each run has three nodes from the test suite, with ten operations per second each. Process start-up is excluded: timing
runs from the first response to the last event before the time limit. The first figure is wall-clock time, the best of
all rounds. The second is the CPU time of the simulator and all nodes, minus that of a run without operations; it is
less affected by other load and excludes idle time.

The last lines are for a whole command: a broadcast among 25 Go nodes, built from their package, after a first run has filled
Go's build cache.
"""

from __future__ import annotations

import argparse
import json
import os
import shutil
import subprocess
import sys
from pathlib import Path
from tempfile import TemporaryDirectory
from time import perf_counter
from typing import Any

from upheld.checkers.verdict import verdict_name
from upheld.harness.maelstrom.plans import Setup
from upheld.harness.maelstrom.runs import run_program
from upheld.harness.plan import Program
from upheld.harness.programs.time_control import time_mode_name
from upheld.histories.event import Kind
from upheld.histories.history import HistoryBuilder
from upheld.impl.node import SECOND

NODES = Path(__file__).resolve().parents[1] / "tests" / "harness" / "programs" / "nodes"


class Timed(HistoryBuilder):
    """Records the virtual time and the wall-clock time of each response."""

    def __init__(self) -> None:
        super().__init__()
        self.times: list[tuple[float, float]] = []

    def add(self, process: Any, kind: Kind, action: str, **fields: Any) -> int:
        """Append one event."""
        if kind is Kind.OK:
            self.times.append((fields["time"] / SECOND, perf_counter()))
        return super().add(process, kind, action, **fields)


def measure(workload: str, program: Program, seconds: int) -> tuple[float, float, str]:
    """Return the speedup over real time by wall clock and by CPU time, and the verdict."""
    used = []
    for rate, limit_ns in ((0, 1), (30, seconds * SECOND)):
        plan = Setup(workload=workload, program=program, nodes=3, rate=rate, limit_ns=limit_ns).plan(0)
        before, history = sum(os.times()[:4]), Timed()
        made = run_program(plan, history=history)
        used.append(sum(os.times()[:4]) - before)
    first, *_, last = (pair for pair in history.times if pair[0] < seconds)
    return (
        (last[0] - first[0]) / (last[1] - first[1]),
        seconds / max(0.01, used[1] - used[0]),
        verdict_name(made.verdict),
    )


def measure_large_broadcast(store: str, topology: str, rounds: int) -> str:
    """Return a line with the CPU time of `upheld maelstrom` and everything that it starts, for 25 Go nodes."""
    options = f"-w broadcast --node-count 25 --latency 100 --rate 100 --time-limit 20 --topology {topology} --json"
    options += " --seed 4"  # with this seed, even the tree has more than 50,000 messages
    command = [
        sys.executable,
        "-m",
        "upheld",
        "maelstrom",
        "--bin",
        NODES / "gossip",
        "--store",
        store,
        *options.split(),
    ]
    used = []
    for _ in range(1 + rounds):
        before = sum(os.times()[2:4])
        result = json.loads(subprocess.run(command, check=True, capture_output=True).stdout)
        used.append(sum(os.times()[2:4]) - before)
    return (
        f"25 Go nodes in a {topology}, 20 s: {result['server_messages']:,} messages between nodes in {min(used[1:]):.1f} to "
        f"{max(used[1:]):.1f} CPU s  {result['verdict']}"
    )


def main() -> None:
    """Print a line for each node whose language is installed."""
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--seconds", type=int, default=60)
    parser.add_argument("--rounds", type=int, default=3)
    options = parser.parse_args()
    with TemporaryDirectory() as folder:
        if go := shutil.which("go"):
            subprocess.run(
                [go, "build", "-o", f"{folder}/counter", NODES / "counter.go"],
                check=True,
                env=os.environ | {"CGO_ENABLED": "0"},
            )
        print(f"{'node':<16}{'workload':<12}{'time':<12}{'by clock':>9}{'by CPU':>9}")
        for name, workload, time, command in (
            ("Python, threads", "echo", "preload", (sys.executable, "node.py", "echo")),
            ("Python, threads", "lin-kv", "preload", (sys.executable, "node.py", "lin-kv")),
            ("JavaScript", "broadcast", "preload", ("node", "broadcast.js")),
            ("Go, static", "g-counter", "kernel", (f"{folder}/counter",)),
            ("Go, package", "broadcast", "says", ("./gossip",)),
        ):
            if not (go if name.startswith("Go") else shutil.which(command[0])):
                print(f"{name:<16}is not installed")
                continue
            rounds = [
                measure(workload, Program(command, time, str(NODES)), options.seconds) for _ in range(options.rounds)
            ]
            clock, processor, verdict = max(rounds)
            print(f"{name:<16}{workload:<12}{time_mode_name(time):<12}{clock:>8.0f}x{processor:>8.0f}x  {verdict}")
        for topology in ("tree4", "grid") if go else ():
            print(measure_large_broadcast(folder, topology, options.rounds))


if __name__ == "__main__":
    main()
