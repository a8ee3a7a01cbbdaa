"""Measures a lab Raft: simulated over real time, and the time to the first failure beside that of its own tests.

python benchmarks/labs.py                       # the Raft of lib/lab_raft, and each of its planted bugs
python benchmarks/labs.py ~/6.5840/src/raft     # a solution, and its `go test`
"""

import argparse
import os
import subprocess
import sys
import time
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path
from tempfile import TemporaryDirectory

from upheld.claims.conformance.catalog import suite_named
from upheld.claims.conformance.loading import program_origin
from upheld.claims.groups import run_groups
from upheld.claims.registry import Registry, load
from upheld.claims.suite_runs import run_suite
from upheld.harness.campaigns.options import Options

sys.path.append(str(Path(__file__).resolve().parent / "lib"))

from lab_raft import BUGS, write_lab


def cpu_seconds() -> float:
    return sum(os.times()[:4])


def measure_speed(folder: Path, runs: int) -> None:
    """Run the suite's first plans, with their faults, without checking them."""
    registry = Registry((load(program_origin(suite_named("raft"), [str(folder)])),))
    group = run_groups(registry.select(), registry, Options())[0]
    plans = [group.plans.draw(seed, is_calibrated=False) for seed in range(runs)]
    wall, cpu = time.monotonic(), cpu_seconds()
    simulated = sum(group.judge.run(plan).ended_ns for plan in plans) / 1e9
    wall, cpu = time.monotonic() - wall, cpu_seconds() - cpu
    print(
        f"{simulated:.0f} simulated s: {simulated / wall:.1f} per real s, {simulated / cpu:.1f} per CPU s", flush=True
    )


@contextmanager
def timed(name: str) -> Iterator[None]:
    wall, cpu = time.monotonic(), cpu_seconds()
    print(name, end=": ")
    yield
    print(f" after {time.monotonic() - wall:.0f} s ({cpu_seconds() - cpu:.0f} CPU s)", flush=True)


def measure_first_failure(name: str, folder: Path) -> None:
    """Build, probe and run a solution until a run fails, without shrinking it."""
    with timed(name):
        result = run_suite(program_origin(suite_named("raft"), [str(folder)]), Options(exits_first=True, shrinks=False))
        print(next((f"{each.claim} in {each.found_in}" for each in result.failures), result.verdict), end="")


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("folder", nargs="?", type=Path, help="a solution's Raft package")
    parser.add_argument("--runs", type=int, default=16, help="runs for the speed")
    parser.add_argument("--speed-only", action="store_true")
    arguments = parser.parse_args()
    with TemporaryDirectory() as scratch:
        folder = arguments.folder.resolve() if arguments.folder else write_lab(Path(scratch))
        measure_speed(folder, arguments.runs)
        if arguments.speed_only:
            return
        if arguments.folder:
            measure_first_failure("upheld", folder)
            with timed("go test"):
                command = ["go", "test", "-vet=off", "-count=1", "-timeout=30m"]
                done = subprocess.run(command, cwd=folder, capture_output=True, check=False)
                print("failed" if done.returncode else "passed", end="")
        else:
            for name, bug in BUGS.items():
                measure_first_failure(name, write_lab(Path(scratch), bug))


if __name__ == "__main__":
    main()
