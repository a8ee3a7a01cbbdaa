"""Measure the CPU time that `upheld run` needs to find known bugs in servers. It needs Linux, and Go for two stores.

    python benchmarks/server_bugs.py [CASE ...] [--seeds 0 1000] [--cpu-max 90] [--shrink] [--other OTHER/upheld]
    python benchmarks/server_bugs.py redis dqlite nats sentinel --shrink --programs FOLDER [FOLDER ...]

A case is STORE:BUG, with * for any text. The bug `correct` is the store without a bug, and STORE alone is all its bugs.
The default is the planted bugs, which are those of raft, go, quorum and backup. Each command has one worker and the
default faults. Bugs of syncing get disk faults too, and so does `correct-disks`. Go servers are built beforehand.

The stores etcd, redis, dqlite, nats and sentinel are real servers with published failures, and keep their own faults.
You supply the programs of the last four. Each case takes the first one that has the right version, from the PATH or
else from the folders of --programs. If there is none, the error says how to get it.
The store shop is the example on PostgreSQL, and needs what `tox -e postgres` installs. The stores app-* are the example
applications and three task queues with published bugs, whose releases pip installs. They need Redis and its client.

result  found, missed (the command passed), capped, or undecided. For a correct store: passed or FALSE ALARM.
run     The run in which the first failure was announced, or `extra` for a probe, calibration or rounds.
found   The CPU seconds of all processes until then.
end     The same until the command ended. Without --shrink, it is ended at the announcement.
ops     The operations that were invoked in the run that was saved last.
faults  The faults of its plan.

In the medians of the times, a bug that was not found, or not shrunk to the end, counts as --cpu-max.

Exits with 1 after a false alarm or an error.
"""

from __future__ import annotations

import argparse
import ctypes
import json
import os
import re
import shutil
import subprocess
import sys
from collections import Counter
from collections.abc import Collection, Mapping, Sequence
from dataclasses import dataclass, field
from fnmatch import fnmatchcase
from functools import cache
from itertools import product
from pathlib import Path
from statistics import median
from tempfile import TemporaryDirectory
from typing import NamedTuple

BENCHMARKS = Path(__file__).resolve().parent
sys.path += [str(BENCHMARKS), str(BENCHMARKS / "lib")]

import raft_server  # noqa: E402
from command_cost import CHECKOUT, build_environment, find_backend  # noqa: E402
from first_failure import PR_SET_CHILD_SUBREAPER, STORE, WatchResult, watch_command  # noqa: E402

WITH_DISK_FAULTS = "partition,crash,pause,delay,loss,reset,power-loss,torn,disk-slow"
CORRECT = "correct"
CORRECT_DISKS = "correct-disks"
PUBLISHED = "tests/external/applications/published"
DEFAULT_CASES = ("raft", "go", "quorum", "backup")


@dataclass(frozen=True)
class Release:
    """A program that the user supplies. `version` is "" if any will do, and `advice` says how to get it."""

    program: str
    version: str
    advice: str

    def __str__(self) -> str:
        return f"{self.program} {self.version}".strip()

    def is_in(self, folder: Path) -> bool:
        """Return whether the folder has the program, and its `--version` prints the version."""
        program = shutil.which(self.program, path=folder)
        if program is None:
            return False
        if not self.version:
            return True
        printed = subprocess.run([program, "--version"], capture_output=True, text=True, check=False).stdout
        return self.version in re.findall(r"\d+\.\d+\.\d+", printed)


def describe_redis(version: str) -> Release:
    advice = f"build that release with `make`, or install the conda package redis-server={version}"
    return Release("redis-server", version, advice)


def describe_nats(version: str) -> Release:
    advice = f"unpack that release of nats-io/nats-server, or run `go build` in its source at the tag v{version}"
    return Release("nats-server", version, advice)


class FailureSize(NamedTuple):
    """The number of invoked operations of a saved run, the number of its faults by kind, and the style of its plan."""

    operations: int
    faults: Counter[str]
    style: str


class CaseResult(NamedTuple):
    """The result of one command. `size` is None if it announced no failure."""

    outcome: str
    has_bug: bool
    watched: WatchResult
    size: FailureSize | None


@dataclass(frozen=True)
class Store:
    """A server with known bugs.

    Attributes:
        file: The file with its services, relative to the checkout.
        bugs: The bugs that get the default faults.
        sync_bugs: The bugs that also get disk faults.
        service: The name of the service. The environment variable BUG tells it the bug.
        services: The name for each bug that has a service of its own.
        has_own_faults: Whether the services keep the faults that the file gives them.
        is_built: Whether the first command compiles the server.
        releases: The program of each case, if the user supplies it. Such a store has no other cases.
        packages: What pip installs for each case.
    """

    file: str
    bugs: Collection[str] = ()
    sync_bugs: Collection[str] = ()
    service: str = "SERVICE"
    services: Mapping[str, str] = field(default_factory=dict)
    has_own_faults: bool = False
    is_built: bool = False
    releases: Mapping[str, Release] = field(default_factory=dict)
    packages: Mapping[str, str] = field(default_factory=dict)

    def list_correct_cases(self) -> list[str]:
        """Return the names of the cases without a bug."""
        if self.releases:
            return [CORRECT] if CORRECT in self.releases else []
        return [CORRECT] if self.has_own_faults else [CORRECT, CORRECT_DISKS]


def describe_example(name: str) -> Store:
    file = f"examples/applications/{name}.py"
    return Store(file, bugs=["buggy"], service="CORRECTED", services={"buggy": "BUGGY"}, has_own_faults=True)


STORES = {
    "raft": Store(
        "benchmarks/lib/raft_service.py",
        bugs=[bug for bug in raft_server.KNOWN_BUGS | raft_server.FURTHER_BUGS if bug != "no-fsync"],
        sync_bugs=["no-fsync"],
    ),
    "go": Store(
        "examples/go_servers/store_service.py",
        bugs=["backup-reads"],
        sync_bugs=["no-sync", "read-during-sync", "torn-tail"],
        services={
            "backup-reads": "BACKUP_READS",
            "no-sync": "NO_SYNC",
            "read-during-sync": "READ_DURING_SYNC",
            "torn-tail": "TORN_TAIL",
        },
        is_built=True,
    ),
    "quorum": Store(
        "benchmarks/lib/held_out/store_services.py",
        service="QUORUM",
        bugs=["background-read-repair", "sloppy-quorum", "refusal-after-write"],
        sync_bugs=["periodic-sync", "append-after-torn-tail"],
    ),
    "backup": Store(
        "benchmarks/lib/held_out/store_services.py",
        service="PRIMARY_BACKUP",
        bugs=[
            "unconfirmed-read",
            "stale-promotion",
            "unfenced-primary",
            "truncate-to-watermark",
            "retry-after-lost-reply",
        ],
    ),
    "etcd": Store(
        "examples/go_servers/etcd_service.py",
        sync_bugs=["lost-write"],
        service="CURRENT",
        services={"lost-write": "OLD"},
        has_own_faults=True,
        is_built=True,
    ),
    "redis": Store(
        "benchmarks/lib/published/redis_waitaof.py",
        bugs=["early-waitaof"],
        has_own_faults=True,
        releases={"early-waitaof": describe_redis("7.4.0"), CORRECT: describe_redis("7.4.7")},
    ),
    "dqlite": Store(
        "benchmarks/lib/published/dqlite_demo.py",
        bugs=["stale-read"],
        has_own_faults=True,
        # The demo cannot print its version. That of go-dqlite 1.11.5 has the bug.
        releases={"stale-read": Release("dqlite-demo", "", "install Debian's package go-dqlite")},
    ),
    "nats": Store(
        "benchmarks/lib/published/nats_stream.py",
        bugs=["lost-stream"],
        has_own_faults=True,
        releases={"lost-stream": describe_nats("2.10.22"), CORRECT: describe_nats("2.12.1")},
    ),
    "sentinel": Store(
        "examples/executables/sentinel_service.py",
        bugs=["lost-write"],
        has_own_faults=True,
        releases={"lost-write": Release("redis-server", "", "install Debian's package redis-server")},
    ),
    "shop": Store(
        "examples/postgres/shop_service.py",
        bugs=["lost-update", "double-charge"],
        service="CORRECTED",
        services={"lost-update": "LOST_UPDATE", "double-charge": "DOUBLE_CHARGE"},
        has_own_faults=True,
    ),
    "app-queue": describe_example("job_queue"),
    "app-lock": describe_example("fenced_lock"),
    "app-payment": describe_example("payment"),
    "app-outbox": describe_example("outbox"),
    "app-cache": describe_example("stale_cache"),
    "app-huey": Store(
        f"{PUBLISHED}/huey_service.py",
        bugs=["796"],
        service="GRACEFUL",
        services={"796": "DEFAULT"},
        has_own_faults=True,
        packages={"796": "huey==3.3.4", CORRECT: "huey==3.4.0"},
    ),
    "app-dramatiq": Store(
        f"{PUBLISHED}/dramatiq_service.py",
        bugs=["207"],
        has_own_faults=True,
        packages={"207": "dramatiq==1.5.0 redis==5.0.8", CORRECT: "dramatiq==1.6.0 redis==3.5.3"},
    ),
    "app-celery": Store(
        f"{PUBLISHED}/celery_service.py",
        bugs=["8030"],
        has_own_faults=True,
        packages={
            "8030": "kombu==5.3.7 celery==5.4.0 redis==5.0.8",
            CORRECT: "kombu==5.4.0 celery==5.4.0 redis==5.0.8",
        },
    ),
}


def select_cases(pattern: str) -> list[tuple[str, str]]:
    """Return the store and the bug of each case that matches."""
    store_pattern, _, bug_pattern = pattern.partition(":")
    cases = []
    for name, store in STORES.items():
        bugs = [*store.bugs, *store.sync_bugs]
        if bug_pattern:
            bugs = [bug for bug in bugs + store.list_correct_cases() if fnmatchcase(bug, bug_pattern)]
        if fnmatchcase(name, store_pattern):
            cases += [(name, bug) for bug in bugs]
    return cases


@cache
def build_server(checkout: Path, service: str) -> None:
    """Fill the build cache. A claim that does not exist ends the command after the build, and before any run."""
    with TemporaryDirectory() as folder:
        command = [sys.executable, "-m", "upheld", "run", service, "--claim=absent"]
        subprocess.run(command, cwd=folder, env=build_environment(checkout), capture_output=True, check=False)


@cache
def install_packages(requirements: str) -> TemporaryDirectory[str]:
    """Return a folder with these packages. It lasts as long as this process."""
    folder = TemporaryDirectory()
    options = ["--quiet", "--no-warn-conflicts", "--target", folder.name]
    subprocess.run([sys.executable, "-m", "pip", "install", *options, *requirements.split()], check=True)
    return folder


def name_result(watched: WatchResult, *, has_bug: bool) -> str:
    if watched.announced_s is not None:
        return "found" if has_bug else "FALSE ALARM"
    if watched.status == 0:
        return "missed" if has_bug else "passed"
    return {None: "capped", 3: "undecided"}.get(watched.status, "ERROR")


def measure_saved_run(run: Path) -> FailureSize:
    """Return the size of a saved run. A planned operation that was never invoked does not count."""
    plan = json.loads((run / "plan.json").read_bytes())
    events = map(json.loads, (run / "history.jsonl").read_bytes().splitlines())
    operations = sum(event.get("type") == "invoke" for event in events)
    faults = Counter(each["fault"] for each in plan.get("faults", ()))
    return FailureSize(operations, faults, plan.get("style", "default"))


def measure_case(checkout: Path, store: Store, bug: str, seed: int, options: argparse.Namespace) -> CaseResult:
    """Run one command, and return its figures."""
    planted = "" if bug in {CORRECT, CORRECT_DISKS} else bug
    # An example follows the interface of its own release.
    source = checkout if store.file.startswith("examples/") else CHECKOUT
    service = f"{source / store.file}:{store.services.get(planted, store.service)}"
    command = [sys.executable, "-m", "upheld", "run", service, "--jobs=1", f"--seed={seed}"]
    if not store.has_own_faults and bug in {*store.sync_bugs, CORRECT_DISKS}:
        command += ["--faults", WITH_DISK_FAULTS]
    if options.runs is not None:
        command.append(f"--runs={options.runs}")
    if store.is_built:
        build_server(checkout, service)
    environment = {**build_environment(checkout), "BUG": planted}
    if bug in store.releases:
        environment["PATH"] = f"{options.folders[store.releases[bug]]}{os.pathsep}{environment['PATH']}"
    if bug in store.packages:
        environment["PYTHONPATH"] += os.pathsep + install_packages(store.packages[bug]).name
    with TemporaryDirectory() as scratch:
        folder = Path(scratch)
        watched = watch_command(command, folder, options.cpu_max, environment, stops_early=not options.shrink)
        outcome = name_result(watched, has_bug=bool(planted))
        if outcome in {"ERROR", "FALSE ALARM"}:
            print(watched.messages, file=sys.stderr)
        size = None if watched.announced_s is None else measure_saved_run(folder / STORE / "latest")
    return CaseResult(outcome, bool(planted), watched, size)


def format_figures(result: CaseResult, *, shrinks: bool) -> str:
    """Return the columns of a row that follow the result."""
    watched = result.watched
    size = result.size
    if size is None:
        return f"{'-':>6}{'-':>8}{watched.end_s:8.1f}"
    number = re.search(r"refuted in run ([\d,]+)", watched.messages)
    times = f"{number[1] if number else 'extra':>6}{watched.announced_s:8.1f}{watched.end_s:8.1f}"
    kinds = ", ".join(f"{count} {kind}" for kind, count in size.faults.items())
    row = f"{times}{size.operations:6}{size.faults.total():8}  {size.style}: {kinds or 'no faults'}"
    if shrinks and watched.status is None:
        row += " (capped while shrinking)"
    return row


def summarize(results: Sequence[CaseResult], cpu_max_s: float, *, shrinks: bool) -> str:
    """Return the number of each result of a checkout, and the medians over its commands on bugs."""
    counts = Counter(result.outcome for result in results)
    lines = [", ".join(f"{count} {outcome}" for outcome, count in counts.items())]
    found_s = []
    shrunk_s = []
    for result in results:
        if not result.has_bug:
            continue
        watched = result.watched
        is_shrunk = result.size is not None and watched.status is not None
        found_s.append(cpu_max_s if watched.announced_s is None else min(watched.announced_s, cpu_max_s))
        shrunk_s.append(min(watched.end_s, cpu_max_s) if is_shrunk else cpu_max_s)
    if found_s:
        lines.append(f"median until found: {median(found_s):.1f} CPU s")
    if shrunk_s and shrinks:
        lines.append(f"median until shrunk: {median(shrunk_s):.1f} CPU s")
    sizes = [result.size for result in results if result.has_bug and result.size is not None]
    if sizes:
        operations = median(size.operations for size in sizes)
        faults = median(size.faults.total() for size in sizes)
        lines.append(f"median size of those found: {operations:g} operations, {faults:g} faults")
    return "\n  ".join(lines)


def locate_releases(parser: argparse.ArgumentParser, options: argparse.Namespace) -> dict[Release, Path]:
    """Return the folder of each release that the cases need, or exit with a list of those that are missing."""
    for folder in options.programs:
        if not folder.is_dir():
            parser.error(f"--programs takes the folders that contain the programs, and {folder} is not a folder")
    candidates = [*map(Path, os.get_exec_path()), *options.programs]
    folders = {}
    missing = []
    for name, bug in options.cases:
        release = STORES[name].releases.get(bug)
        if release is None:
            continue
        folder = next(filter(release.is_in, candidates), None)
        if folder is None:
            missing.append(f"  {name}:{bug} needs {release}; {release.advice}")
        else:
            folders[release] = folder.resolve()
    if missing:
        parser.error("\n".join(["these programs are neither on the PATH nor in a folder of --programs:", *missing]))
    return folders


def parse_options() -> argparse.Namespace:
    """Parse and validate the command line.

    `cases` holds pairs of a store and a bug, `folders` the folder of each release, and `checkouts` the checkouts to
    measure, by their labels.
    """
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("patterns", nargs="*", default=DEFAULT_CASES, metavar="CASE")
    parser.add_argument("--seeds", type=int, nargs="+", default=[0], help="the first seed of each command")
    parser.add_argument("--cpu-max", type=float, default=90, metavar="SECONDS", help="limit of a command; default: 90")
    parser.add_argument("--runs", type=int, help="runs of each command; default: the service's own")
    parser.add_argument("--shrink", action="store_true", help="let each command shrink its failure")
    parser.add_argument(
        "--programs", type=Path, nargs="+", default=[], metavar="FOLDER", help="folders with releases of real servers"
    )
    parser.add_argument("--other", type=Path, metavar="CHECKOUT", help="also measure this one, a folder named upheld")
    parser.add_argument("--other-only", action="store_true", help="measure only the other checkout")
    options = parser.parse_args()
    if sys.platform != "linux":
        parser.error("the CPU time of running processes is read from /proc, which needs Linux")
    for pattern in options.patterns:
        if not select_cases(pattern):
            parser.error(f"no case matches {pattern}; they are: {', '.join(map(':'.join, select_cases('*:*')))}")
    if options.cpu_max <= 0:
        parser.error(f"--cpu-max must be positive, got {options.cpu_max:g}")
    if options.other_only and not options.other:
        parser.error("--other-only needs --other")
    options.cases = dict.fromkeys(case for pattern in options.patterns for case in select_cases(pattern))
    options.folders = locate_releases(parser, options)
    options.checkouts = {} if options.other_only else {"this": CHECKOUT}
    if options.other:
        options.checkouts["other"] = options.other.resolve()
    for checkout in options.checkouts.values():
        if find_backend(checkout) is None:
            parser.error(f"cannot import upheld from {checkout}; it must be a checkout in a folder named upheld")
    return options


def main() -> int:
    """Print a row for each command and the totals of each checkout, and return the exit status."""
    options = parse_options()
    ctypes.CDLL(None).prctl(PR_SET_CHILD_SUBREAPER, 1, 0, 0, 0)
    for release, folder in options.folders.items():
        print(f"{release}: {folder}")
    results: dict[str, list[CaseResult]] = {label: [] for label in options.checkouts}
    figures = f"{'run':>6}{'found':>8}{'end':>8}{'ops':>6}{'faults':>8}"
    print(f"{'case':34}{'seed':>8}  {'':7}{'result':11}{figures}  saved plan", flush=True)
    for (name, bug), seed, label in product(options.cases, options.seeds, options.checkouts):
        result = measure_case(options.checkouts[label], STORES[name], bug, seed, options)
        results[label].append(result)
        figures = format_figures(result, shrinks=options.shrink)
        print(f"{f'{name}:{bug}':34}{seed:8}  {label:7}{result.outcome:11}{figures}", flush=True)
    for label, measured in results.items():
        print(f"{label}: {summarize(measured, options.cpu_max, shrinks=options.shrink)}")
    outcomes = {result.outcome for measured in results.values() for result in measured}
    return int("ERROR" in outcomes or "FALSE ALARM" in outcomes)


if __name__ == "__main__":
    sys.exit(main())
