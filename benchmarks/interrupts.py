"""How soon `upheld check` ends after Ctrl-C, whatever it is at: reading, an algorithm, a repair, a sweep, a search, a story.

    python benchmarks/interrupts.py [--operations 1000000] [--moments 10]

Each history is checked once to its end, and then interrupted at so many moments of that time. The figures are wall time from the
signal to the end of the process.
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

from upheld.specs.generation import Order, generate


def waited(path: Path, after_s: float | None) -> float:
    """The seconds from a signal at that moment to the end; without one, those of the whole command."""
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
    asked = parser.parse_args()
    orders = {
        "an algorithm": Order(model="queue", operations=asked.operations, processes=8),
        "a repair and its story": Order(model="kv", operations=asked.operations, processes=8, anomaly="stale-read"),
        "a sweep": Order(model="lru-cache", size=4, keys=8, operations=asked.operations // 10, processes=64),
        "a sweep and a search": Order(model="bank", operations=5_000, processes=32),
    }
    with tempfile.TemporaryDirectory() as folder:
        path = Path(folder, "history.jsonl")
        for name, order in orders.items():
            path.write_bytes(b"".join(generate(order)))
            whole = waited(path, None)
            waits = [1000 * waited(path, whole * (at + 1) / (asked.moments + 2)) for at in range(asked.moments)]
            print(f"{name:24}{whole:6.1f} s   median{median(waits):5.0f} ms   at most{max(waits):5.0f} ms", flush=True)


if __name__ == "__main__":
    main()
