"""Compare the CPU time of default `stress` and service tests with that of another checkout. It needs Linux.

    python benchmarks/command_cost.py OTHER/upheld [--repeat 5] [--runs N] [CASE ...]

Each case is a whole command that passes, and its time includes all of its processes. Both checkouts use this Python and
the same input, and run at once, so that a change of load affects both. Exits with 1 if a command fails, or if the median
ratio of a case is above 1.1.
"""

from __future__ import annotations

import argparse
import ctypes
import os
import shutil
import subprocess
import sys
from collections.abc import Mapping, Sequence
from concurrent.futures import ProcessPoolExecutor
from contextlib import suppress
from functools import partial
from pathlib import Path
from statistics import median
from tempfile import TemporaryDirectory

PR_SET_CHILD_SUBREAPER = 36
RATIO_MAX = 1.1

CHECKOUT = Path(__file__).resolve().parents[1]
INPUTS = ("tests/external/races/bounded_caches.py", "benchmarks/lib/synced_kv.py", "examples/servers/kv.py")
CASES = {
    "stress": "stress bounded_caches.py:locked_map",
    "stress-kv": "stress bounded_caches.py:locked_map --model kv",
    "stress-queue": "stress queue:Queue --model queue",
    "service-kv": "run synced_kv.py",
}

IDENTIFY = "import upheld.native; print(upheld.__path__[0]); print('pure' if upheld.native.core is None else 'native')"


def measure_cpu_s(command: Sequence[str], folder: str, env: Mapping[str, str] | None = None) -> float:
    """Return the CPU time of all processes of a command. Call this in a process that has no other children."""
    ctypes.CDLL(None).prctl(PR_SET_CHILD_SUBREAPER, 1, 0, 0, 0)  # to count those that outlive their parents
    before = os.times()
    subprocess.run(command, cwd=folder, env=env, check=True, stdout=subprocess.DEVNULL)
    with suppress(ChildProcessError):
        while True:
            os.wait()
    after = os.times()
    return after.children_user + after.children_system - before.children_user - before.children_system


def build_environment(checkout: Path) -> dict[str, str]:
    return {**os.environ, "PYTHONPATH": str(checkout.parent), "PYTHONSAFEPATH": "1", "UPHELD_STORE": "runs"}


def find_backend(checkout: Path) -> str | None:
    """Return the backend of a checkout, or None if Python does not import upheld from there."""
    command = [sys.executable, "-c", IDENTIFY]
    done = subprocess.run(command, env=build_environment(checkout), capture_output=True, text=True, check=False)
    if done.returncode:
        return None
    package, backend = done.stdout.splitlines()
    return backend if Path(package) == checkout else None


def measure_checkout(checkout: Path, arguments: Sequence[str]) -> float:
    """Return the CPU time of an upheld command in a new folder."""
    with TemporaryDirectory() as folder:
        for name in INPUTS:
            shutil.copy(CHECKOUT / name, folder)
        command = [sys.executable, "-m", "upheld", *arguments, "--jobs=1"]
        try:
            return measure_cpu_s(command, folder, build_environment(checkout))
        except subprocess.CalledProcessError as error:
            sys.exit(f"{checkout}: `upheld {' '.join(arguments)}` exited with {error.returncode}")


def compare(case: str, other: Path, repeat: int, runs: int | None) -> float:
    """Print the median times of a case, and return the median ratio."""
    arguments = CASES[case].split()
    if runs is not None:
        arguments.append(f"--runs={runs}")
    measure = partial(measure_checkout, arguments=arguments)
    with ProcessPoolExecutor(2) as pool:
        pairs = [tuple(pool.map(measure, (CHECKOUT, other))) for _ in range(repeat)]
    this_s, other_s = map(median, zip(*pairs, strict=True))
    ratios = [own / theirs for own, theirs in pairs]
    print(
        f"{case:<13} this {this_s:6.2f} CPU s, other {other_s:6.2f} CPU s, "
        f"ratio {median(ratios):.2f} ({min(ratios):.2f} to {max(ratios):.2f})",
        flush=True,
    )
    return median(ratios)


def main() -> int:
    """Run the command line, and return the exit status."""
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("other", type=Path, help="the other checkout, in a folder named upheld")
    parser.add_argument("cases", nargs="*", default=[], help=f"any of {', '.join(CASES)}; default: all")
    parser.add_argument("--repeat", type=int, default=5, help="pairs of commands")
    parser.add_argument("--runs", type=int, help="runs of each command; default: the command's own")
    options = parser.parse_intermixed_args()
    if sys.platform != "linux":
        parser.error("this benchmark needs Linux")
    if options.repeat < 1:
        parser.error(f"--repeat must be at least 1, got {options.repeat}")
    if set(options.cases) - CASES.keys():
        parser.error(f"the cases are {', '.join(CASES)}")
    other = options.other.resolve()
    backends = {checkout: find_backend(checkout) for checkout in (CHECKOUT, other)}
    for checkout, backend in backends.items():
        if backend is None:
            parser.error(f"cannot import upheld from {checkout}; it must be a checkout in a folder named upheld")
    if backends[CHECKOUT] != backends[other]:
        parser.error("only one checkout has the Rust core; build it in both, or set UPHELD_ENGINE=pure")
    ratios = [compare(case, other, options.repeat, options.runs) for case in options.cases or CASES]
    return int(max(ratios) > RATIO_MAX)


if __name__ == "__main__":
    sys.exit(main())
