"""The commands behind the figures of linearizability still run. At these sizes they measure nothing."""

from __future__ import annotations

import os
import subprocess
import sys
from pathlib import Path

import pytest

from upheld import native

BENCHMARKS = Path(__file__).resolve().parents[1] / "benchmarks"

PRINTS = {
    "monitors.py queue --operations 100 1000 --clients 8": "queue",
    "crowds.py bank --operations 100 --seeds 1 --clients 4 --pending 0": "bank",
    "reading.py jsonl --events 1000": "jsonl",
    "noisy_logs.py logfmt-starts --operations 1000 --repeat 1": "logfmt-starts",
    "check_costs.py unrecognized --operations 100 --repeat 1": "memory",
    "porcupine/race.py --help": "--sample",
    "servers.py --connections 5 --idle 5": "during a fault",
    "live.py --help": "--seeds",
    "isolation.py --help": "--adya",
    "mutants.py --help": "--histories",
    "guide.py --help": "--starts",
    "stored.py --help": "--write",
    "verify_cost.py --help": "--repeat",
    "command_cost.py --help": "--repeat",
    "server_bugs.py --help": "--cpu-max",
    "threaded_servers.py --help": "--at-least",
    "directed_runs.py --help": "--runs",
    "edit_loop.py --help": "--broken-bin",
    "scripts.py --help": "--steps",
}


@pytest.mark.skipif(native.core is None, reason="they measure the native core")
@pytest.mark.parametrize("line", PRINTS)
@pytest.mark.slow
def test_it_prints_its_table(line) -> None:
    script, *arguments = line.split()
    beside = {name: value for name, value in os.environ.items() if name != "PYTHONSAFEPATH"}  # they import each other
    done = subprocess.run(
        [sys.executable, BENCHMARKS / script, *arguments], env=beside, capture_output=True, text=True, check=False
    )
    assert (done.returncode, done.stderr) == (0, "")
    assert PRINTS[line] in done.stdout
