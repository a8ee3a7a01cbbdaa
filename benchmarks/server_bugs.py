"""Measure the CPU time that `upheld run` needs to find known bugs in servers. It needs Linux, and Go for two stores.

    python benchmarks/server_bugs.py [CASE ...] [--seeds 0 1000] [--cpu-max 90] [--shrink] [--other OTHER/upheld]

A case is STORE:BUG, with * for any text. The bug `correct` is the store without a bug, and STORE alone is all its bugs.
The default is the bugs of all stores but etcd. Each command has one worker and the default faults. Bugs of syncing get
disk faults too, and so does `correct-disks`. Go servers are built beforehand.

result  found, missed (the command passed), capped, or undecided. For a correct store: passed or FALSE ALARM.
run     The run in which the first failure was announced, or `extra` for a probe, calibration or rounds.
found   The CPU seconds of all processes until then.
end     The same until the command ended. Without --shrink, it is ended at the announcement.

Exits with 1 after a false alarm or an error.
"""

from __future__ import annotations

import argparse
import ctypes
import json
import re
import subprocess
import sys
from collections import Counter
from collections.abc import Collection, Mapping
from dataclasses import dataclass, field
from fnmatch import fnmatchcase
from functools import cache
from itertools import product
from pathlib import Path
from tempfile import TemporaryDirectory

BENCHMARKS = Path(__file__).resolve().parent
sys.path += [str(BENCHMARKS), str(BENCHMARKS / "lib")]

import raft_server  # noqa: E402
from command_cost import CHECKOUT, build_environment, find_backend  # noqa: E402
from first_failure import PR_SET_CHILD_SUBREAPER, STORE, WatchResult, watch_command  # noqa: E402

DEFAULT_FAULTS = "partition,crash,pause,delay,loss,reset"
WITH_DISK_FAULTS = f"{DEFAULT_FAULTS},power-loss,torn,disk-slow"
CORRECT = "correct"
CORRECT_DISKS = "correct-disks"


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
    """

    file: str
    bugs: Collection[str] = ()
    sync_bugs: Collection[str] = ()
    service: str = "SERVICE"
    services: Mapping[str, str] = field(default_factory=dict)
    has_own_faults: bool = False
    is_built: bool = False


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
}


def select_cases(pattern: str) -> list[tuple[str, str]]:
    """Return the store and the bug of each case that matches."""
    store_pattern, _, bug_pattern = pattern.partition(":")
    cases = []
    for name, store in STORES.items():
        bugs = [*store.bugs, *store.sync_bugs]
        if bug_pattern:
            correct = [CORRECT] if store.has_own_faults else [CORRECT, CORRECT_DISKS]
            bugs = [bug for bug in bugs + correct if fnmatchcase(bug, bug_pattern)]
        if fnmatchcase(name, store_pattern):
            cases += [(name, bug) for bug in bugs]
    return cases


@cache
def build_server(checkout: Path, service: str) -> None:
    """Fill the build cache. A claim that does not exist ends the command after the build, and before any run."""
    with TemporaryDirectory() as folder:
        command = [sys.executable, "-m", "upheld", "run", service, "--claim=absent"]
        subprocess.run(command, cwd=folder, env=build_environment(checkout), capture_output=True, check=False)


def name_result(watched: WatchResult, *, has_bug: bool) -> str:
    if watched.announced_s is not None:
        return "found" if has_bug else "FALSE ALARM"
    if watched.status == 0:
        return "missed" if has_bug else "passed"
    return {None: "capped", 3: "undecided"}.get(watched.status, "ERROR")


def describe_saved_plan(folder: Path) -> str:
    """Return the style and the size of the plan that was saved last."""
    plan = json.loads((folder / STORE / "latest/plan.json").read_bytes())
    faults = Counter(each["fault"] for each in plan.get("faults", ()))
    counts = [f"{len(plan.get('operations', ()))} operations", *(f"{count} {kind}" for kind, count in faults.items())]
    return f"{plan.get('style', 'default')}: {', '.join(counts)}"


def measure_case(checkout: Path, store: Store, bug: str, seed: int, options: argparse.Namespace) -> tuple[str, str]:
    """Run one command, and return its result and the rest of its row."""
    planted = "" if bug in {CORRECT, CORRECT_DISKS} else bug
    service = f"{CHECKOUT / store.file}:{store.services.get(planted, store.service)}"
    command = [sys.executable, "-m", "upheld", "run", service, "--jobs=1", f"--seed={seed}"]
    if not store.has_own_faults:
        command += ["--faults", WITH_DISK_FAULTS if bug in {*store.sync_bugs, CORRECT_DISKS} else DEFAULT_FAULTS]
    if options.runs is not None:
        command.append(f"--runs={options.runs}")
    if store.is_built:
        build_server(checkout, service)
    environment = {**build_environment(checkout), "BUG": planted}
    with TemporaryDirectory() as scratch:
        folder = Path(scratch)
        watched = watch_command(command, folder, options.cpu_max, environment, stops_early=not options.shrink)
        result = name_result(watched, has_bug=bool(planted))
        if result in {"ERROR", "FALSE ALARM"}:
            print(watched.messages, file=sys.stderr)
        if watched.announced_s is None:
            return result, f"{'-':>6}{'-':>8}{watched.end_s:8.1f}"
        plan = describe_saved_plan(folder)
    if options.shrink and watched.status is None:
        plan += " (capped while shrinking)"
    number = re.search(r"refuted in run ([\d,]+)", watched.messages)
    return result, f"{number[1] if number else 'extra':>6}{watched.announced_s:8.1f}{watched.end_s:8.1f}  {plan}"


def parse_options() -> argparse.Namespace:
    """Parse and validate the command line. `checkouts` holds the checkouts to measure, by their labels."""
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("cases", nargs="*", default=[name for name in STORES if name != "etcd"], metavar="CASE")
    parser.add_argument("--seeds", type=int, nargs="+", default=[0], help="the first seed of each command")
    parser.add_argument("--cpu-max", type=float, default=90, metavar="SECONDS", help="limit of a command; default: 90")
    parser.add_argument("--runs", type=int, help="runs of each command; default: the service's own")
    parser.add_argument("--shrink", action="store_true", help="let each command shrink its failure")
    parser.add_argument("--other", type=Path, metavar="CHECKOUT", help="also measure this one, a folder named upheld")
    parser.add_argument("--other-only", action="store_true", help="measure only the other checkout")
    options = parser.parse_args()
    if sys.platform != "linux":
        parser.error("the CPU time of running processes is read from /proc, which needs Linux")
    for pattern in options.cases:
        if not select_cases(pattern):
            parser.error(f"no case matches {pattern}; they are: {', '.join(map(':'.join, select_cases('*:*')))}")
    if options.cpu_max <= 0:
        parser.error(f"--cpu-max must be positive, got {options.cpu_max:g}")
    if options.other_only and not options.other:
        parser.error("--other-only needs --other")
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
    cases = dict.fromkeys(case for pattern in options.cases for case in select_cases(pattern))
    totals = {label: Counter[str]() for label in options.checkouts}
    print(f"{'case':34}{'seed':>8}  {'':7}{'result':11}{'run':>6}{'found':>8}{'end':>8}  saved plan", flush=True)
    for (name, bug), seed, label in product(cases, options.seeds, options.checkouts):
        result, figures = measure_case(options.checkouts[label], STORES[name], bug, seed, options)
        totals[label][result] += 1
        print(f"{f'{name}:{bug}':34}{seed:8}  {label:7}{result:11}{figures}", flush=True)
    for label, counts in totals.items():
        print(f"{label}: {', '.join(f'{count} {result}' for result, count in counts.items())}")
    return int(any(counts["ERROR"] or counts["FALSE ALARM"] for counts in totals.values()))


if __name__ == "__main__":
    sys.exit(main())
