"""Measure the runs per CPU minute of three prebuilt nodes of etcd and of ZooKeeper. It needs Linux on x86-64.

    python benchmarks/threaded_servers.py [SERVER ...] [--seeds 5] [--other ENV/bin/python]

It needs Debian's `etcd-server` and `libzookeeper-java`, and kazoo. The time is that of all processes of a run, without
the probes and the checker.

With `--other`, that release draws the plans, so both get the same operations and faults. They take turns, so that they
share the load of the machine. Exits with 1 if a ratio is below `--at-least`.
"""

from __future__ import annotations

import argparse
import json
import subprocess
import sys
from collections.abc import Sequence
from contextlib import ExitStack
from pathlib import Path
from typing import Any

import psutil

FAULTS = "partition,crash,pause,delay,loss,reset"
SERVERS = ("etcd", "zookeeper")
SERVICES = Path(__file__).resolve().parent / "lib" / "prebuilt"


def tree_cpu_s() -> float:
    """Return the CPU time so far of this process and its descendants, whether they still run or were waited for."""
    processes = [psutil.Process(), *psutil.Process().children(recursive=True)]
    return sum(sum(each.cpu_times()[:4]) for each in processes)


def serve(server: str) -> None:
    """Answer the requests of a `Release`, each of which is a line of JSON."""
    import upheld  # noqa: PLC0415  # only the workers need it
    from upheld.claims.registry import open_registry  # noqa: PLC0415
    from upheld.harness.plan import parse_plan, write_plan  # noqa: PLC0415

    origin = str(SERVICES / f"{server}_cluster.py")
    system = open_registry([origin]).system(origin)
    upheld.generate_plan(system, faults=FAULTS)  # makes the probes, and warms up the fork server
    for line in sys.stdin:
        match json.loads(line):
            case ["draw", seed]:
                reply = write_plan(upheld.generate_plan(system, faults=FAULTS, seed=seed)).decode()
            case ["run", text]:
                start_s = tree_cpu_s()
                run = upheld.run_plan(parse_plan(text.encode()), system)
                cpu_s = tree_cpu_s() - start_s
                reply = cpu_s, sum(each.outcome == "ok" for each in run.evidence.history.operations)
        print(json.dumps(reply), flush=True)


class Release:
    """A worker that draws and runs plans with the upheld of an interpreter, and the totals of its runs."""

    def __init__(self, worker: subprocess.Popen[str]) -> None:
        self._worker = worker
        self.cpu_s = 0.0
        self.successes = 0

    def draw(self, seed: int) -> str:
        return self._ask("draw", seed)

    def run(self, plan: str) -> None:
        cpu_s, successes = self._ask("run", plan)
        self.cpu_s += cpu_s
        self.successes += successes

    def _ask(self, *request: object) -> Any:
        print(json.dumps(request), file=self._worker.stdin, flush=True)
        reply = self._worker.stdout.readline()
        if not reply:
            sys.exit(f"the worker of {self._worker.args[0]} has failed")
        return json.loads(reply)


def measure(server: str, interpreters: Sequence[str], seeds: int) -> list[Release]:
    """Run the plans of the last interpreter's release with each release."""
    with ExitStack() as stack:
        releases = []
        for python in interpreters:
            command = [python, __file__, "--serve", server]
            worker = subprocess.Popen(command, stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True)
            releases.append(Release(stack.enter_context(worker)))
            releases[-1].draw(0)  # waits for its probes
        for seed in range(seeds):
            plan = releases[-1].draw(seed)
            for release in releases:
                release.run(plan)
    return releases


def compare_servers(servers: Sequence[str], seeds: int, other: Path | None) -> list[float]:
    """Print the speed of each server, and return its ratios to that of the other release, if there is one."""
    interpreters = [sys.executable]
    if other:
        interpreters.append(str(other.absolute()))
    ratios = []
    for server in servers:
        releases = measure(server, interpreters, seeds)
        for name, release in zip(("this", "other"), releases, strict=False):
            print(
                f"{server}, {name} release: {60 * seeds / release.cpu_s:.1f} runs per CPU minute "
                f"({release.cpu_s / seeds:.1f} CPU s each), {release.successes} successful operations"
            )
        if other:
            ratios.append(releases[1].cpu_s / releases[0].cpu_s)
            print(f"{server}: {ratios[-1]:.2f} times the runs of the other release", flush=True)
    return ratios


def main() -> int:
    """Run the command line, and return the exit status."""
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("servers", nargs="*", choices=SERVERS, help="default: both")
    parser.add_argument("--seeds", type=int, default=5)
    parser.add_argument("--other", type=Path, metavar="PYTHON", help="the interpreter of a release to compare with")
    parser.add_argument("--at-least", type=float, default=0, metavar="RATIO", help="with --other")
    parser.add_argument("--serve", choices=SERVERS, help=argparse.SUPPRESS)
    options = parser.parse_args()
    if options.serve:
        serve(options.serve)
        return 0
    if options.seeds < 1:
        parser.error(f"--seeds must be at least 1, got {options.seeds}")
    ratios = compare_servers(options.servers or SERVERS, options.seeds, options.other)
    return int(any(ratio < options.at_least for ratio in ratios))


if __name__ == "__main__":
    sys.exit(main())
