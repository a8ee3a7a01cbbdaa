"""Compare the CPU time to a first failure, and the size of its shrunk run, with those of another release. Linux only.

    python benchmarks/first_failure.py OTHER [--only WORD ...] [--cpu-max SECONDS] [--figures FILE]

OTHER is the `upheld` command of another install, or a commit, which is then installed in a temporary folder.

The subjects are the planted bugs of the lab Raft in `lib/lab_raft`, under `conform raft -x`, and two services of
`tests/external/services/cases`, under `run`. Each command has one worker, seed 0 and an empty store.
A lab is built beforehand.

announced   The CPU seconds of all processes when standard error first names a run in the store.
end         The CPU seconds of all processes when the command ends.
operations  The operations of the run that was saved last.

A command that reaches --cpu-max is killed. Its time is then a lower bound, and its operations are an upper bound.
"""

from __future__ import annotations

import argparse
import ctypes
import json
import os
import select
import shutil
import signal
import subprocess
import sys
from collections import defaultdict
from collections.abc import Mapping, Sequence
from contextlib import suppress
from pathlib import Path
from statistics import median
from tempfile import TemporaryDirectory
from typing import NamedTuple

BENCHMARKS = Path(__file__).resolve().parent
sys.path += [str(BENCHMARKS), str(BENCHMARKS / "lib")]

import install  # noqa: E402
from lab_raft import BUGS, write_lab  # noqa: E402

CASES = BENCHMARKS.parent / "tests/external/services/cases"
SERVICES = ("ledger.py:BLIND_RETRY", "leased_cache.py:WALL_CLOCK")
STORE = "measured-runs"
POLL_S = 0.5
PR_SET_CHILD_SUBREAPER = 36


class CommandResult(NamedTuple):
    """The figures of one command. If it was killed before it had found a failure, `operations` is None."""

    announced_s: float
    end_s: float
    operations: int | None
    is_capped: bool


class WatchResult(NamedTuple):
    """How a command ended. `announced_s` is None if it announced no failure, and `status` if it was killed."""

    announced_s: float | None
    end_s: float
    status: int | None
    messages: str


def measure_descendants() -> dict[int, float]:
    """Return the CPU seconds of each descendant of this process, including those of the children that it has reaped."""
    children: defaultdict[int, dict[int, float]] = defaultdict(dict)
    for path in Path("/proc").glob("[0-9]*"):
        with suppress(OSError):  # it has ended
            fields = (path / "stat").read_bytes().rpartition(b")")[2].split()
            ticks = sum(map(int, fields[11:15]))
            children[int(fields[1])][int(path.name)] = ticks / os.sysconf("SC_CLK_TCK")
    descendants: dict[int, float] = {}
    parents = [os.getpid()]
    while parents:
        found = children[parents.pop()]
        descendants |= found
        parents += found
    return descendants


def cpu_seconds() -> float:
    """Return the CPU seconds of all past and present descendants of this process."""
    times = os.times()
    return times.children_user + times.children_system + sum(measure_descendants().values())


def end_descendants() -> None:
    """Kill and reap all descendants. This process adopts the orphans, so their time is counted too."""
    while descendants := measure_descendants():
        for pid in descendants:
            with suppress(ProcessLookupError):
                os.kill(pid, signal.SIGKILL)
        with suppress(ChildProcessError):
            os.wait()


def watch_command(
    command: Sequence[str],
    folder: Path,
    cpu_max_s: float,
    env: Mapping[str, str] | None = None,
    *,
    stops_early: bool = False,
) -> WatchResult:
    """Run a command in `folder`. Kill it at the limit, or with `stops_early` once it has announced a failure."""
    start_s = cpu_seconds()
    process = subprocess.Popen(
        [*command, "--store", STORE], cwd=folder, env=env, stdout=subprocess.DEVNULL, stderr=subprocess.PIPE, bufsize=0
    )
    assert process.stderr is not None
    messages = b""
    announced_s = None
    try:
        while True:
            if select.select([process.stderr], [], [], POLL_S)[0]:
                chunk = process.stderr.read(65_536)
                if not chunk:
                    process.wait()
                    break
                messages += chunk
            spent_s = cpu_seconds() - start_s
            if announced_s is None and f"{STORE}/".encode() in messages:
                announced_s = spent_s
            if spent_s >= cpu_max_s or (stops_early and announced_s is not None):
                break
    finally:
        end_descendants()
    return WatchResult(announced_s, cpu_seconds() - start_s, process.returncode, messages.decode(errors="replace"))


def measure(command: Sequence[str], folder: Path, cpu_max_s: float) -> CommandResult:
    """Run a command in `folder`, and exit with its messages if it ends without having announced a failure."""
    announced_s, end_s, status, messages = watch_command(command, folder, cpu_max_s)
    is_capped = status is None
    if not is_capped and (announced_s is None or status != 1):
        sys.exit(f"{' '.join(command)} must announce a failure and exit with 1:\n{messages}")
    if announced_s is None:
        return CommandResult(end_s, end_s, None, is_capped)
    plan = json.loads((folder / STORE / "latest/plan.json").read_bytes())
    return CommandResult(announced_s, end_s, len(plan.get("operations", ())), is_capped)


def measure_subject(upheld: Sequence[str], subject: str, cpu_max_s: float) -> CommandResult:
    """Write a subject to a new folder, and measure one release on it."""
    with TemporaryDirectory() as scratch:
        folder = Path(scratch)
        options = ["--jobs", "1", "--seed", "0"]
        if subject in SERVICES:
            shutil.copy(CASES / subject.partition(":")[0], folder)
            return measure([*upheld, "run", subject, *options], folder, cpu_max_s)
        write_lab(folder / "src", BUGS[subject])
        command = [*upheld, "conform", "raft", "--bin", "src/raft", "-x", *options]
        # A claim that does not exist ends the command after the build, and before any test.
        subprocess.run([*command, "--claim", "absent"], cwd=folder, capture_output=True, check=False)
        return measure(command, folder, cpu_max_s)


def find_command(other: str, folder: Path) -> str:
    """Return the path of the other release's command. A commit is first installed in `folder`."""
    if command := shutil.which(other):
        return str(Path(command).absolute())
    installed = folder / "venv/bin/upheld"
    if not installed.exists():
        install.measure(other, "native", folder)
    return str(installed)


def format_pair(this: float, other: float, this_bound: str, other_bound: str, digits: int) -> str:
    """Return two figures and their ratio. A bound is ">", "<", or "" for an exact figure."""
    ratio_bound = this_bound or {">": "<", "<": ">", "": ""}[other_bound]
    ratio = "-" if not other or (this_bound and other_bound) else f"{ratio_bound}{this / other:.2f}"
    return f"{f'{this_bound}{this:.{digits}f}':>9}{f'{other_bound}{other:.{digits}f}':>7}{ratio:>7}"


def format_row(subject: str, this: CommandResult, other: CommandResult) -> str:
    """Return the line of the table for one subject."""
    unannounced = [">" if each.operations is None else "" for each in (this, other)]
    unfinished = [">" if each.is_capped else "" for each in (this, other)]
    row = f"{subject:28}"
    row += format_pair(this.announced_s, other.announced_s, *unannounced, digits=1)
    row += format_pair(this.end_s, other.end_s, *unfinished, digits=1)
    if this.operations is not None and other.operations is not None:
        unshrunk = ["<" if each.is_capped else "" for each in (this, other)]
        row += format_pair(this.operations, other.operations, *unshrunk, digits=0)
    return row


def parse_options() -> argparse.Namespace:
    """Parse and validate the command line. `subjects` holds the selected subjects."""
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("other", help="the upheld command of the other release, or its commit")
    parser.add_argument("--only", nargs="+", default=[""], metavar="WORD", help="subjects with one of these words")
    parser.add_argument("--cpu-max", type=float, default=float("inf"), metavar="SECONDS", help="limit of a command")
    parser.add_argument("--figures", type=Path, metavar="FILE", help="keep the other release's figures in a JSON file")
    parser.add_argument("--other-only", action="store_true", help="only fill the file of --figures")
    options = parser.parse_args()
    subjects = (*BUGS, *SERVICES)
    options.subjects = [each for each in subjects if any(word in each for word in options.only)]
    if sys.platform != "linux":
        parser.error("the CPU time of running processes is read from /proc, which needs Linux")
    if not options.subjects:
        parser.error(f"--only selects no subject; they are: {', '.join(subjects)}")
    if options.cpu_max <= 0:
        parser.error(f"--cpu-max must be positive, got {options.cpu_max:g}")
    if options.other_only and not options.figures:
        parser.error("--other-only needs --figures")
    return options


def main() -> None:
    """Print the figures of both releases for each subject, and the median ratio of the times to the announcement."""
    options = parse_options()
    ctypes.CDLL(None).prctl(PR_SET_CHILD_SUBREAPER, 1, 0, 0, 0)
    figures = json.loads(options.figures.read_text()) if options.figures and options.figures.exists() else {}
    known = figures.setdefault(options.other, {})
    ratios = []
    print(f"{'':28}{'announced':>23}{'end':>23}{'operations':>23}")
    print(f"{'':28}" + f"{'this':>9}{'other':>7}{'ratio':>7}" * 3, flush=True)
    with TemporaryDirectory() as scratch:
        for subject in options.subjects:
            if subject not in known:
                command = find_command(options.other, Path(scratch))
                known[subject] = measure_subject([command], subject, options.cpu_max)._asdict()
                if options.figures:
                    options.figures.write_text(json.dumps(figures, indent=2) + "\n")
            if options.other_only:
                continue
            other = CommandResult(**known[subject])
            this = measure_subject([sys.executable, "-P", "-m", "upheld"], subject, options.cpu_max)
            print(format_row(subject, this, other), flush=True)
            if this.operations is not None and other.operations is not None:
                ratios.append(this.announced_s / other.announced_s)
    if ratios:
        print(f"median ratio to the announcement, where both made one: {median(ratios):.2f}")


if __name__ == "__main__":
    main()
