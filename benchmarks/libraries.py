"""Compare the Raft suite on etcd's Raft library, as a program in Go, with the same suite on the reference in Python.

    python benchmarks/libraries.py [--runs N]

Each figure is for a whole command with one job. Its CPU time includes the child process, the calibration, the checkers
and the determinism check, but not the compiler. Both implementations have all features of the suite. It needs Go.
"""

from __future__ import annotations

import argparse
import json
import os
import subprocess
import sys
from pathlib import Path
from tempfile import TemporaryDirectory

from rich.console import Console
from rich.table import Table

ADAPTER = Path(__file__).resolve().parents[1] / "examples" / "libraries" / "etcd"


def measure(folder: str, *options: str) -> tuple[str, int, float]:
    """Run the suite, and return its verdict, its number of runs and its CPU seconds."""
    command = [sys.executable, "-m", "upheld", "conform", "raft", "--json", "--jobs", "1", *options]
    before = sum(os.times()[2:4])
    report = json.loads(subprocess.run(command, cwd=folder, stdout=subprocess.PIPE, check=False).stdout)
    return report["verdict"], sum(group["completed"] for group in report["groups"]), sum(os.times()[2:4]) - before


def main() -> None:
    """Print the table."""
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--runs", help="conclusive runs per claim; default: those of the suite")
    runs = parser.parse_args().runs
    table = Table("implementation", "verdict", "runs", "CPU s", "runs per CPU s")
    with TemporaryDirectory() as folder:
        program = str(Path(folder, "etcd.exe"))
        subprocess.run(["go", "build", "-buildvcs=false", "-o", program], cwd=ADAPTER, check=True)
        for name, options in {
            "etcd's Raft, in Go": ["--bin", program],
            "reference, in Python": ["--reference"],
        }.items():
            verdict, count, seconds = measure(folder, *options, *(["--runs", runs] if runs else []))
            table.add_row(name, verdict, str(count), f"{seconds:.0f}", f"{count / seconds:.1f}")
    Console().print(table)


if __name__ == "__main__":
    main()
