"""Compare the time to the first failure of `stress` and frontrun on the published bugs of `tests/external/races`.

    python benchmarks/races.py [--seeds 5] [--limit 20] [--verbose] [PACKAGE...]
    python benchmarks/races.py --jobs-ratio [--seeds 5] [--runs 20000]
    python benchmarks/races.py --long-calls
    python benchmarks/races.py --against OTHER/bin/upheld [--seeds 5]

Installs frontrun and the packages from PyPI. Each tool runs one test as a whole pytest command. upheld draws the calls,
and its time includes shrinking. frontrun is given the calls that race and an invariant (`frontrun_cases/`), runs with
each of its recommended strategies, and does not replay the failure. Each strategy that fails the broken release also
runs once on the fixed one, where a failure would be a false alarm.

`--jobs-ratio` instead compares whole `upheld stress` commands with two jobs and with one, on an object without a race.
`--long-calls` times three runs of a call with a long loop, against the time of one plain call.
`--against` compares the CPU time of a default `upheld stress` of small classes with that of another installation.
"""

from __future__ import annotations

import argparse
import os
import subprocess
import sys
import threading
from functools import partial
from pathlib import Path
from statistics import median
from time import perf_counter, process_time
from timeit import timeit

from upheld import stress

sys.path.append(str(Path(__file__).parents[1] / "tests/external/races"))

from bugs import BUGS, CASES, Bug, TestResult, install, run_test

FRONTRUN_VERSION = "0.7.0"
FRONTRUN_CASES = Path(__file__).parent / "frontrun_cases"
CACHES = Path(__file__).parents[1] / "tests/external/races/bounded_caches.py"

THREAD_STRATEGIES = {
    "dpor": "reproduce_on_failure=0",
    "bit-reversal": "search='bit-reversal:{seed}', reproduce_on_failure=0",
    "random": "strategy='random', seed={seed}, max_attempts=1000, reproduce_on_failure=0",
}
TASK_STRATEGIES = {
    "dpor": "reproduce_on_failure=0",
    "dpor, virtual clock": "clock='virtual', reproduce_on_failure=0",
    "random": "strategy='random', seed={seed}, max_attempts=1000",
}

TEST = """
def test_case():
    import asyncio, frontrun
    result = frontrun.explore(**CASE, trace_packages=["{module}", "{module}.*"], {options})
    result = asyncio.run(result) if asyncio.iscoroutine(result) else result
    result.assert_holds()
"""


def run_frontrun(bug: Bug, options: str, limit_s: int, *, is_fixed: bool = False) -> TestResult:
    """Run frontrun's test. Its pytest option saves the start-up of its launcher, which only adds tracing of C I/O."""
    source = (FRONTRUN_CASES / bug.case).read_text() + TEST.format(
        module=bug.package.replace("-", "_"), options=options
    )
    folders = [install(bug.package, bug.fixed if is_fixed else bug.broken), install("frontrun", FRONTRUN_VERSION)]
    flags = ["--frontrun-patch-locks", *(bug.fix_options if is_fixed else ())]
    return run_test(source, folders, *flags, plugin="frontrun.pytest_plugin", cpu_max_s=limit_s, wall_max_s=limit_s)


def run_upheld(bug: Bug, seed: int, limit_s: int) -> TestResult:
    source, folders = (CASES / bug.case).read_text(), [install(bug.package, bug.broken)]
    return run_test(source, folders, f"--upheld-seed={seed}", cpu_max_s=limit_s, wall_max_s=limit_s)


def outcome_of(result: TestResult) -> str:
    """Return what frontrun's test reported."""
    if result.status == 1:
        return "inconclusive" if "inconclusive" in result.output.lower() else "failure"
    return "stopped at the limit" if result.status < 0 else "passed" if result.status == 0 else "error"


def print_row(name: str, results: list[TestResult], found: int, note: str = "") -> None:
    wall_s, cpu_s = median(each.wall_s for each in results), median(each.cpu_s for each in results)
    print(f"  {name:30}{wall_s:6.2f} s{cpu_s:7.2f} CPU s  found {found} of {len(results)}  {note}", flush=True)


def time_stress(jobs: int, runs: int, seed: int) -> float:
    """Return the wall time of a `stress` command that makes all its runs."""
    options = [f"--jobs={jobs}", f"--runs={runs}", f"--seed={seed}", "--model=queue", "--quiet"]
    started_s = perf_counter()
    subprocess.run([sys.executable, "-m", "upheld", "stress", "queue:Queue", *options], check=True)
    return perf_counter() - started_s


def print_jobs_ratio(runs: int, seeds: range) -> None:
    """Print the median times, and the median ratio. The commands alternate, so that a change of load affects both."""
    pairs = [(time_stress(1, runs, seed), time_stress(2, runs, seed)) for seed in seeds]
    one_s, two_s = map(median, zip(*pairs, strict=True))
    ratio = median(two / one for one, two in pairs)
    print(f"{runs:,} runs: 1 job {one_s:.2f} s, 2 jobs {two_s:.2f} s, ratio {ratio:.2f}")


def measure_default_stress(executable: Path, factory: str, seed: int) -> float:
    """Return the CPU time of a `stress` command that passes."""
    before = os.times()
    subprocess.run([executable, "stress", factory, f"--seed={seed}", "--jobs=1", "--quiet"], check=True)
    after = os.times()
    return after.children_user + after.children_system - before.children_user - before.children_system


def print_ratios(other: Path, seeds: range) -> None:
    """Print the median CPU times of this installation and another, which take turns, and the median ratio."""
    executables = (other, Path(sys.executable).with_name("upheld"))
    for factory in ("queue:Queue", f"{CACHES}:locked_map", f"{CACHES}:locked_lru_4", f"{CACHES}:locked_lru_128"):
        pairs = [[measure_default_stress(each, factory, seed) for each in executables] for seed in seeds]
        other_s, own_s = map(median, zip(*pairs, strict=True))
        ratio = median(own / theirs for theirs, own in pairs)
        print(f"{Path(factory).name}: other {other_s:.2f} CPU s, this {own_s:.2f} CPU s, ratio {ratio:.2f}", flush=True)


class Signer:
    """Has no race, and computes for a long time in each call."""

    def __init__(self, rounds: int) -> None:
        self._rounds, self._guard, self._serial = rounds, threading.Lock(), 0

    def sign(self) -> int:
        with self._guard:
            self._serial = signature = self._serial + 1
        for salt in range(self._rounds):
            signature = pow(abs(signature - salt), 3, 65_521)
        return signature


def print_long_calls() -> None:
    """Print the CPU time of a short test, including its preparation, for loops of several lengths."""
    for rounds in (10_000, 30_000, 90_000):
        call_s = timeit(Signer(rounds).sign, timer=process_time, number=10) / 10
        test = partial(stress, partial(Signer, rounds), runs=3, threads=2, operations=1)
        test_s = timeit(test, timer=process_time, number=1)
        print(f"{rounds:,} iterations: {test_s:.1f} CPU s, as much as {test_s / call_s:,.0f} plain calls", flush=True)


def main() -> None:
    """Print the median times of each tool and strategy on each bug."""
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("packages", nargs="*", help="default: all")
    parser.add_argument("--seeds", type=int, default=5, help="runs of each command")
    parser.add_argument("--limit", type=int, default=20, help="seconds after which a command is stopped")
    parser.add_argument("--verbose", action="store_true", help="print frontrun's output for the first seed")
    parser.add_argument("--jobs-ratio", action="store_true", help="compare --jobs 2 with --jobs 1 instead")
    parser.add_argument("--runs", type=int, default=20_000, help="runs of each command of --jobs-ratio")
    parser.add_argument("--long-calls", action="store_true", help="time calls with long loops instead")
    parser.add_argument("--against", type=Path, help="compare with this `upheld` executable instead")
    options = parser.parse_args()
    bugs = {bug.package: bug for bug in BUGS if (FRONTRUN_CASES / bug.case).exists()}
    seeds = range(options.seeds)
    if options.against:
        print_ratios(options.against, seeds)
        return
    if options.long_calls:
        print_long_calls()
        return
    if options.jobs_ratio:
        print_jobs_ratio(options.runs, seeds)
        return
    if set(options.packages) - set(bugs):
        parser.error(f"the packages are {', '.join(bugs)}")
    for bug in (bugs[name] for name in options.packages or bugs):
        print(bug.package, bug.broken)
        results = [run_upheld(bug, seed, options.limit) for seed in seeds]
        print_row("upheld", results, sum(each.is_refuted for each in results))
        has_tasks = "async def" in (FRONTRUN_CASES / bug.case).read_text()
        for name, strategy in (TASK_STRATEGIES if has_tasks else THREAD_STRATEGIES).items():
            results = [run_frontrun(bug, strategy.format(seed=seed), options.limit) for seed in seeds]
            outcomes = [outcome_of(each) for each in results]
            notes = sorted(set(outcomes) - {"failure"})
            if "failure" in outcomes:
                fixed = run_frontrun(bug, strategy.format(seed=0), options.limit, is_fixed=True)
                notes.append(f"fixed release: {outcome_of(fixed)}".replace("failure", "false alarm"))
            print_row(f"frontrun {name}", results, outcomes.count("failure"), "; ".join(notes))
            if options.verbose:
                print(results[0].output)


if __name__ == "__main__":
    main()
