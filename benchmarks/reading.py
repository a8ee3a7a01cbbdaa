"""How fast long files are read, by the native core and by its twin.

python benchmarks/reading.py [--operations 500000]
"""

from __future__ import annotations

import argparse
import tempfile
import time
from pathlib import Path
from unittest.mock import patch

from upheld import read_history, write_history
from upheld.histories.codecs import plain
from upheld.specs.generation import Order, generate


def rate(path: Path) -> float:
    """Megabytes a second of processor time: the best of two."""
    times = []
    for _ in range(2):
        began = time.process_time()
        read_history(path)
        times.append(time.process_time() - began)
    return path.stat().st_size / 1e6 / min(times)


def main() -> None:
    """Print a line for each format."""
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--operations", type=int, default=500_000)
    with tempfile.TemporaryDirectory() as folder:
        lines, edn = Path(folder, "history.jsonl"), Path(folder, "history.edn")
        lines.write_bytes(b"".join(generate(Order(model="register", operations=parser.parse_args().operations))))
        write_history(read_history(lines), edn, format="edn")
        for path in (lines, edn):
            fast = rate(path)
            with patch.multiple(plain, code_lines=lambda *_: None, code_array=lambda *_: None):
                print(f"{path.suffix:7}{fast:5.0f} MB/s, {fast / rate(path):.1f} times as fast as its twin")


if __name__ == "__main__":
    main()
