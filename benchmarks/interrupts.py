"""Measure how quickly `upheld check` exits after Ctrl-C while it is reading, running any strategy, or explaining.

    python benchmarks/interrupts.py [--operations 1000000] [--moments 10]

Each history is checked once to completion, then interrupted at evenly spaced moments of that duration. The figures are
the wall time from the signal to the exit of the process.
"""

from __future__ import annotations

import argparse
import signal
import subprocess
import sys
import tempfile
import time
from pathlib import Path
from statistics import median

from upheld.specs.generation import GenerationOptions, generate


def waited(path: Path, after_s: float | None) -> float:
    """Return the seconds from a SIGINT at `after_s` to the exit, or the command's total time if `after_s` is None."""
    with subprocess.Popen([sys.executable, "-m", "upheld", "check", "--quiet", path]) as process:
        if after_s is not None:
            time.sleep(after_s)
            process.send_signal(signal.SIGINT)
        began = time.monotonic()
        process.wait()
        return time.monotonic() - began


def main() -> None:
    """Print a line for each history."""
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--operations", type=int, default=1_000_000)
    parser.add_argument("--moments", type=int, default=10)
    arguments = parser.parse_args()
    orders = {
        "monitor": GenerationOptions(model="queue", operations=arguments.operations, processes=8),
        "repair and explanation": GenerationOptions(
            model="kv", operations=arguments.operations, processes=8, anomaly="stale-read"
        ),
        "beam search": GenerationOptions(
            model="lru-cache", size=4, keys=8, operations=arguments.operations // 10, processes=64
        ),
        "beam and full search": GenerationOptions(model="bank", operations=5_000, processes=32),
    }
    with tempfile.TemporaryDirectory() as folder:
        path = Path(folder, "history.jsonl")
        for name, order in orders.items():
            path.write_bytes(b"".join(generate(order)))
            whole = waited(path, None)
            waits = [1000 * waited(path, whole * (at + 1) / (arguments.moments + 2)) for at in range(arguments.moments)]
            print(f"{name:24}{whole:6.1f} s   median{median(waits):5.0f} ms   at most{max(waits):5.0f} ms", flush=True)


if __name__ == "__main__":
    main()
