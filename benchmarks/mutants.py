"""Mutation testing of the Rust linearizability monitors.

    python benchmarks/mutants.py [FILE ...] [--histories 100000] [--jobs N] [--verbose]

Changes `native/src/monitors/` in one place at a time: flips a comparison, drops a `min` or `max`, ignores a sentinel,
or makes a named mistake. The differential tests in `native/difftest` then give each mutant one of these outcomes:

    wrong       brute force or a replay contradicts it
    crashes     it panics or runs out of memory
    hangs       it does not terminate
    undecided   no verdict is wrong, but it leaves a history undecided that the original decides
    evidence    no verdict is wrong, but one differs from the original's, usually in its order or core
    equivalent  nothing differs, and `equivalent_mutants.toml` explains why
    survives    nothing differs, and no reason is listed

Exits with 1 if a mutant survives, or if a mutant listed as equivalent is killed or does not exist.
"""

from __future__ import annotations

import argparse
import os
import resource
import shutil
import signal
import subprocess
import tempfile
import tomllib
from collections import Counter, defaultdict
from collections.abc import Collection, Iterator, Mapping, Sequence
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path
from typing import Final, NamedTuple

from mutations import KINDS, Mutant, Source

NATIVE: Final = Path(__file__).parents[1] / "native"
MONITORS: Final = NATIVE / "src/monitors"
EQUIVALENT: Final = Path(__file__).with_name("equivalent_mutants.toml")
OUTCOMES: Final = ("wrong", "crashes", "hangs", "undecided", "evidence", "equivalent", "survives")


class Outcome(NamedTuple):
    """The outcome of testing a mutant: one of `OUTCOMES`, with details."""

    name: str
    details: str = ""


class Tester:
    """The `native/difftest` program, built in `folder` with all mutants of `files` compiled in."""

    def __init__(self, folder: Path, files: Sequence[str]) -> None:
        self.folder, self.program, self.mutants = folder, folder / "target/release/upheld-difftest", list[Mutant]()
        shutil.copytree(NATIVE, folder, ignore=shutil.ignore_patterns("target", "*.so"), dirs_exist_ok=True)
        for file in files:
            (folder / "src/monitors" / file).write_text(
                Source(file, (MONITORS / file).read_text(), self.mutants).switched
            )
        command = ["cargo", "build", "--quiet", "--release", "--features=mutants", f"--target-dir={folder}/target"]
        environment = {**os.environ, "RUSTFLAGS": "-Awarnings -Cpanic=abort", "CARGO_PROFILE_RELEASE_OPT_LEVEL": "2"}
        if subprocess.run(command, cwd=folder / "difftest", env=environment, check=False).returncode:
            raise SystemExit("The mutated source does not compile; see the errors above.")

    def survey(self, histories: int) -> None:
        """Record for each mutant the histories on which its expression has a different value."""
        subprocess.run([self.program, "survey", self.folder, str(len(self.mutants)), str(histories)], check=True)

    def outcome(self, number: int) -> Outcome:
        """Run a mutant on the histories that the survey recorded for it."""
        command = [self.program, "try", self.folder, str(number)]
        done = subprocess.run(command, env={"RUST_BACKTRACE": "0"}, capture_output=True, text=True, check=False)
        if done.returncode == -signal.SIGVTALRM:
            return Outcome("hangs")
        if done.returncode == -signal.SIGABRT and "panicked at src/mutants" not in done.stderr:
            return Outcome("crashes", " ".join(done.stderr.split("note:")[0].split()))
        name, _, details = done.stdout.strip().partition(" ")
        if name not in OUTCOMES:
            raise SystemExit(
                f"The differential tester itself failed (status {done.returncode}): {done.stdout}{done.stderr}"
            )
        return Outcome(name, details)


def read_equivalent() -> set[tuple[str, str]]:
    """Return the file and name of each mutant that is listed as equivalent."""
    files = tomllib.loads(EQUIVALENT.read_text())
    return {(file, name) for file, reasons in files.items() for name, reason in reasons.items() if reason}


def find_problems(outcomes: Mapping[Mutant, Outcome], listed: Collection[tuple[str, str]]) -> Iterator[str]:
    """Yield a message for each surviving mutant and each wrong entry in the list of equivalent mutants."""
    for mutant, outcome in outcomes.items():
        if outcome.name == "survives":
            yield format_outcome(mutant, outcome)
        elif outcome.name != "equivalent" and (mutant.file, mutant.name) in listed:
            yield f"{format_outcome(mutant, outcome)}, but is listed as equivalent"
    for file, name in sorted(set(listed) - {(mutant.file, mutant.name) for mutant in outcomes}):
        yield f"{file} {name}: is listed as equivalent, but does not exist"


def format_outcome(mutant: Mutant, outcome: Outcome) -> str:
    return f"{mutant.file}:{mutant.line} {mutant.name}: {outcome.name} {outcome.details}".strip()


def format_table(outcomes: Mapping[Mutant, Outcome]) -> Iterator[str]:
    """Yield the lines of a table that counts the outcomes by file and kind of mutation."""
    rows = defaultdict[tuple[str, str], Counter[str]](Counter)
    for mutant, outcome in outcomes.items():
        for row in ((mutant.file, mutant.kind), ("all", mutant.kind), ("all", "all")):
            rows[row].update(("mutants", outcome.name))
    heads, kinds = ("mutants", *OUTCOMES), (*KINDS, "all")
    yield f"{'file':27}{'kind':10}" + "".join(f"{head:>11}" for head in heads)
    for file, kind in sorted(rows, key=lambda row: (row[0] == "all", row[0], kinds.index(row[1]))):
        yield f"{file:27}{kind:10}" + "".join(f"{rows[file, kind][head]:11}" for head in heads)


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("files", nargs="*", metavar="FILE", help="files to mutate, such as queue.rs (default: all)")
    parser.add_argument("--histories", type=int, default=100_000, help="number of small histories per object")
    parser.add_argument("--jobs", type=int, default=os.cpu_count(), help="number of mutants to test in parallel")
    parser.add_argument("--verbose", action="store_true", help="print a line for each mutant")
    options = parser.parse_args()
    files = sorted(path.relative_to(MONITORS).as_posix() for path in MONITORS.rglob("*.rs"))
    if unknown := set(options.files) - set(files):
        parser.error(f"native/src/monitors has no {min(unknown)}")
    if min(options.histories, options.jobs) < 1:
        parser.error("--histories and --jobs must be at least 1")
    listed = {(file, name) for file, name in read_equivalent() if not options.files or file in options.files}
    resource.setrlimit(resource.RLIMIT_CORE, (0, 0))
    outcomes = {}
    with tempfile.TemporaryDirectory() as folder, ThreadPoolExecutor(options.jobs) as pool:
        tester = Tester(Path(folder), sorted(set(options.files)) or files)
        tester.survey(options.histories)
        for mutant, outcome in zip(tester.mutants, pool.map(tester.outcome, range(len(tester.mutants))), strict=True):
            is_equivalent = outcome.name == "survives" and (mutant.file, mutant.name) in listed
            outcomes[mutant] = Outcome("equivalent") if is_equivalent else outcome
            if options.verbose or mutant.kind == "named":
                print(format_outcome(mutant, outcomes[mutant]), flush=True)
    problems = list(find_problems(outcomes, listed))
    print(*format_table(outcomes), *problems, sep="\n")
    return 1 if problems else 0


if __name__ == "__main__":
    raise SystemExit(main())
