"""Copies and edits the example adapters, and runs the suites on them as a user would. Used by `tox -e libraries`."""

from __future__ import annotations

import json
import os
import shlex
import shutil
import subprocess
import sys
from dataclasses import dataclass
from pathlib import Path
from typing import Any

import upheld

EXAMPLES = Path(upheld.__file__).parent / "examples"
UPHELD = (sys.executable, "-m", "upheld")

REPLAYS = 30


@dataclass(frozen=True)
class SuiteResult:
    """The verdict of a suite, its claims by the last part of their ids, and the ids of its distinct failures."""

    verdict: str
    claims: dict[str, dict[str, Any]]
    failures: list[str]

    @property
    def refuted(self) -> list[str]:
        return [name for name, claim in self.claims.items() if claim["verdict"] == "refuted"]


def copy_example(name: str, folder: Path) -> Path:
    """Copy a directory below `examples` into the folder, and return the copy."""
    return Path(shutil.copytree(EXAMPLES / name, folder / name))


def edit(path: Path, old: str, new: str) -> None:
    """Replace the only occurrence of `old` in a file."""
    text = path.read_text(encoding="utf-8")
    assert text.count(old) == 1, f"{path.name} has {text.count(old)} occurrences of {old!r}"
    path.write_text(text.replace(old, new), encoding="utf-8")


def run(folder: Path, *command: str | Path, statuses: tuple[int, ...] = (0,)) -> str:
    """Run a command, such as a package manager or a compiler, and return its standard output."""
    done = subprocess.run(command, cwd=folder, capture_output=True, encoding="utf-8", check=False)
    assert done.returncode in statuses, f"{command} exited with {done.returncode}:\n{done.stderr}"
    return done.stdout


def conform(folder: Path, suite: str, command: str, *options: str) -> SuiteResult:
    """Run a suite on a program in the folder, with one job, and print a summary."""
    arguments = ("conform", suite, "--bin", command, "--json", "--jobs", "1", *options)
    before = sum(os.times()[2:4])
    report = json.loads(run(folder, *UPHELD, *arguments, statuses=(0, 1, 3)))
    claims = {claim["id"].rpartition(".")[2]: claim for claim in report["claims"]}
    result = SuiteResult(report["verdict"], claims, [failure["id"] for failure in report["failures"]])
    cpu_seconds = sum(os.times()[2:4]) - before
    sys.stdout.write(f"\n{suite}, {command}: {result.verdict} in {cpu_seconds:.0f} CPU s {result.refuted}\n")
    return result


def assert_replays_exactly(folder: Path, claim: dict[str, Any]) -> None:
    """Assert that the replay command of a refuted claim gives the saved digest, in each of `REPLAYS` new processes."""
    _, *arguments = shlex.split(claim["replay"])
    reports = [json.loads(run(folder, *UPHELD, *arguments, "--json", statuses=(1,))) for _ in range(REPLAYS)]
    assert [report["digest"] for report in reports] == [claim["digest"]] * REPLAYS
