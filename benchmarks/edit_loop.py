"""Compare the CPU time of `upheld conform raft` with that of another installed release, side by side.

    python benchmarks/edit_loop.py OTHER/bin/upheld [--only correct|broken] [--repeat 1] [-- ARGUMENT ...]

correct  The default suite on a correct Raft.
broken   A Raft that does not persist its log. This release stops at the first failure (-x); the other does not.
edited   The commands of `broken` again, in the same stores, after a harmless edit.

The default Raft is `user_raft.py`. A file is copied without its neighbors, and the edit appends an assignment to the
copy. A program is not edited; pass another build as --edited-bin. The arguments after `--` go to every command.

The two commands run at the same time, each with its own store, so that they share the load of the machine. The time
includes their child processes. The slower command ends alone, when it runs faster, so the ratio favors that one. Exits
with 1 if a verdict is not the expected one, or if this release upholds the correct Raft with fewer runs.
"""

from __future__ import annotations

import argparse
import json
import shutil
import subprocess
import sys
from collections.abc import Sequence
from concurrent.futures import ProcessPoolExecutor
from os import times
from pathlib import Path
from statistics import median
from tempfile import TemporaryDirectory
from typing import NamedTuple

RAFT = Path(__file__).with_name("user_raft.py")
EXPECTED = {"correct": "upheld", "broken": "refuted", "edited": "refuted"}


class ConformResult(NamedTuple):
    """The CPU seconds of one command, its verdict, its counted runs and its refuted claims."""

    cpu_s: float
    verdict: str
    runs: int
    refuted: list[str]


def measure(command: Sequence[str]) -> ConformResult:
    """Run a command. Call this in a process that has no other children."""
    before = times()
    done = subprocess.run([*command, "--json"], capture_output=True, check=False)
    after = times()
    cpu_s = after.children_user + after.children_system - before.children_user - before.children_system
    report = json.loads(done.stdout or "{}")
    if "claims" not in report:
        print((done.stderr or done.stdout).decode(errors="replace"), file=sys.stderr)
        return ConformResult(cpu_s, f"status {done.returncode}", 0, [])
    refuted = [row["id"] for row in report["claims"] if row["verdict"] == "refuted"]
    return ConformResult(cpu_s, report["verdict"], sum(group["runs"] for group in report["groups"]), refuted)


def prepare(case: str, options: argparse.Namespace, folder: Path) -> list[str]:
    """Write the implementation of a case into `folder`, and return the arguments that name it."""
    file, program = getattr(options, case), getattr(options, f"{case}_bin")
    if case == "edited":
        program = program or options.broken_bin
    if program:
        return ["--bin", program]
    copy = folder / "my_raft.py"
    if file:
        source = file.read_bytes()
    elif case == "correct":
        source = RAFT.read_bytes()
    elif case == "broken":
        source = RAFT.read_bytes().replace(b"PERSISTS_LOG = True", b"PERSISTS_LOG = False")
    else:
        source = copy.read_bytes() + b"\nHARMLESS_EDIT = 1\n"
    copy.write_bytes(source)
    return [str(copy)]


def compare(case: str, options: argparse.Namespace, root: Path) -> tuple[ConformResult, ConformResult]:
    """Run a case with this release and the other one, and print and return their results."""
    releases = {"this": [sys.executable, "-P", "-m", "upheld"], "other": [options.other]}
    commands = []
    for name, upheld in releases.items():
        folder = root / name / ("broken" if case == "edited" else case)
        folder.mkdir(parents=True, exist_ok=True)
        arguments = [*prepare(case, options, folder), "--store", str(folder / "runs"), *options.arguments]
        if name == "this" and case != "correct":
            arguments.append("-x")
        commands.append([*upheld, "conform", "raft", *arguments])
    with ProcessPoolExecutor(2) as pool:
        this, other = pool.map(measure, commands)
    for name, result in (("this", this), ("other", other)):
        line = f"{case:<7} {name:<5} {result.cpu_s:7.1f} CPU s, {result.runs} runs, {result.verdict}"
        print(line, *result.refuted, flush=True)
    return this, other


def parse_options() -> argparse.Namespace:
    """Parse and validate the command line."""
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("other", help="the upheld command of the other release")
    parser.add_argument("--only", choices=("correct", "broken"), help="run one case; `broken` includes `edited`")
    parser.add_argument("--repeat", type=int, default=1, help="pairs of commands for each case")
    for case in EXPECTED:
        group = parser.add_mutually_exclusive_group()
        group.add_argument(f"--{case}", type=Path, metavar="FILE", help=f"the {case} Raft, as a Python file")
        group.add_argument(f"--{case}-bin", metavar="COMMAND", help=f"the {case} Raft, as a program")
    end = sys.argv.index("--") if "--" in sys.argv else len(sys.argv)
    options = parser.parse_args(sys.argv[1:end], argparse.Namespace(arguments=sys.argv[end + 1 :]))
    if sys.platform == "win32":
        parser.error("Windows does not report the CPU time of child processes")
    if options.repeat < 1:
        parser.error(f"--repeat must be at least 1, got {options.repeat}")
    if shutil.which(options.other) is None:
        parser.error(f"{options.other} is not a command")
    for file in (options.correct, options.broken, options.edited):
        if file and not file.is_file():
            parser.error(f"{file} is not a file")
    if (options.edited and options.broken_bin) or (options.edited_bin and not options.broken_bin):
        parser.error("the broken and the edited Raft must both be files or both be programs")
    return options


def main() -> int:
    """Run the command line, and return the exit status."""
    options = parse_options()
    cases = {"correct": ["correct"], "broken": ["broken", "edited"], None: list(EXPECTED)}[options.only]
    ratios: dict[str, list[float]] = {case: [] for case in cases}
    status = 0
    for _ in range(options.repeat):
        with TemporaryDirectory() as root:
            for case in cases:
                this, other = compare(case, options, Path(root))
                if {this.verdict, other.verdict} != {EXPECTED[case]}:
                    print(f"the {case} Raft must be {EXPECTED[case]} by both releases")
                    return 1
                if case == "correct" and this.runs < other.runs:
                    print("this release made fewer runs")
                    status = 1
                ratios[case].append(this.cpu_s / other.cpu_s)
    for case in cases:
        print(f"{case:<7} ratio {median(ratios[case]):7.2f}")
    return status


if __name__ == "__main__":
    sys.exit(main())
