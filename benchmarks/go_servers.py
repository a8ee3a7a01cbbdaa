"""Compare the faults that `upheld run` and `upheld live` try per minute on three nodes of etcd.

    python benchmarks/go_servers.py [--runs 100] [--jobs 1]

Both test the description in examples/go_servers with crashes, pauses and partitions, one after the other. `live` makes one
run of its default length for each job. The times are those of the whole commands, after both builds are cached.
A simulated fault counts if its history has it. The script replays the same seeds for that, outside the measured time.
"""

from __future__ import annotations

import argparse
import json
import subprocess
import sys
import time
from pathlib import Path
from tempfile import TemporaryDirectory
from typing import Any

from upheld.claims.groups import run_groups
from upheld.claims.registry import open_registry
from upheld.harness.campaigns.options import Options
from upheld.harness.programs.go.build import build_ordinary
from upheld.harness.programs.go.package import GoPackage
from upheld.harness.programs.go.servers import build_server

EXAMPLES = Path(__file__).resolve().parents[1] / "examples" / "go_servers"
SERVICE = f"{EXAMPLES / 'etcd_service.py'}:CURRENT"
FAULTS = "crash,partition,pause"
ETCD = GoPackage(EXAMPLES / "etcd", ("go.etcd.io/etcd/server/v3",))


def time_command(name: str, *, runs: int, jobs: int) -> tuple[Any, float]:
    """Return the JSON result of a command that must uphold etcd, and its seconds."""
    with TemporaryDirectory() as store:
        options = [f"--faults={FAULTS}", f"--runs={runs}", f"--jobs={jobs}", f"--store={store}", "--json"]
        started = time.perf_counter()
        output = subprocess.check_output([sys.executable, "-m", "upheld", name, SERVICE, *options])
        return json.loads(output), time.perf_counter() - started


def count_simulated(runs: int) -> int:
    """Return the faults that the first runs inject. The command's own count of partitions is one of lost messages."""
    registry = open_registry([SERVICE])
    (group,) = run_groups(registry.select([SERVICE]), registry, Options(faults=FAULTS))
    histories = (group.run(group.plan(seed)).evidence.history for seed in range(runs))
    return sum(event.action in FAULTS.split(",") for history in histories for event in history.of("nemesis"))


def report(name: str, faults: int, seconds: float) -> float:
    """Print a row, and return the faults per minute."""
    rate = faults * 60 / seconds
    print(f"{name:5} {faults:5} faults in {seconds:4.0f} s: {rate:6.1f} per minute", flush=True)
    return rate


def main() -> None:
    """Run both commands, and print their rates."""
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--runs", type=int, default=100, help="simulated runs")
    parser.add_argument("--jobs", type=int, default=1, help="runs at a time, for both commands")
    options = parser.parse_args()
    build_server(ETCD)
    build_ordinary(ETCD)

    _, seconds = time_command("run", runs=options.runs, jobs=options.jobs)
    simulated = report("run", count_simulated(options.runs), seconds)
    result, seconds = time_command("live", runs=options.jobs, jobs=options.jobs)
    real = report("live", sum(len(each["evidence"]["injected"]) for each in result.get("runs", [result])), seconds)
    print(f"ratio {simulated / real:5.1f}")


if __name__ == "__main__":
    main()
