"""Measure how fast long files are read, from the file to a history with paired events.

    python benchmarks/reading.py [--events 1000000] [--keys 200000] [FORMAT ...]

Each format is read with two workloads: one register with five values, and many random keys with unique writes. 2% of
the operations time out, and the nemesis reports a partition every 5,000 events. Set UPHELD_ENGINE=pure to measure the
Python fallback.
"""

from __future__ import annotations

import argparse
import tempfile
import time
from collections.abc import Iterator
from pathlib import Path
from random import Random
from typing import NamedTuple

from upheld import read_history

CLIENTS = 10
PARTITION = '[:isolated {"n1" #{"n2" "n3"}}]'
NEMESIS = f"{{:type :info, :f :start, :value {PARTITION}, :process :nemesis}}"
LOGGER = "2026-02-26 23:39:01,300{GMT}\tINFO\t[jepsen worker 3] jepsen.util: "


class Template(NamedTuple):
    """The text templates of one format.

    Attributes:
        line: An event, with the fields index, time, process, type, action, value and error.
        keyed: A value together with its key.
        nil: The null value.
        error: The error field of a timeout.
        nemesis: A whole nemesis event.
    """

    line: str
    keyed: str
    nil: str
    error: str
    nemesis: str


TEMPLATES = {
    "jsonl": Template(
        '%.0s{"time":%d,"process":%d,"type":"%s","f":"%s","value":%s%s}\n',
        '{1},"key":"k{0}"',
        "null",
        ',"error":"timeout"',
        '{"process":"nemesis","type":"info","f":"start","value":{"n1":["n2","n3"]}}',
    ),
    "edn": Template(
        "{:index %d, :time %d, :process %d, :type :%s, :f :%s, :value %s%s}\n",
        "[{} {}]",
        "nil",
        ", :error :timeout",
        NEMESIS,
    ),
    "kv-log": Template(
        "%.0s%.0s{:process %d, :type :%s, :f :%s, :value %s%s}\n", '"x {1} y", :key "{0}"', "nil", "", NEMESIS
    ),
    "jepsen-log": Template(
        f"%.0s%.0s{LOGGER}%d\t:%s\t:%s\t%s%s\n",
        "[{} {}]",
        "nil",
        "\t:timeout",
        f"{LOGGER}:nemesis\t:info\t:start\t{PARTITION}",
    ),
    "jepsen-log-short": Template(
        "%.0s%.0sINFO  jepsen.util - %d\t:%s\t:%s\t%s%s\n",
        "[{} {}]",
        "nil",
        "\t:timeout",
        f"INFO  jepsen.util - :nemesis\t:info\t:start\t{PARTITION}",
    ),
}


def generate_lines(template: Template, events: int, keys: int) -> Iterator[str]:
    """Yield random reads and writes in rounds: every client invokes an operation, and then all of them complete."""
    random, processes, store = Random(0).random, list(range(CLIENTS)), {}
    format_value = template.keyed.format if keys > 1 else lambda _, value: value
    for first in range(0, events, 2 * CLIENTS):
        completions = []
        for index, process in enumerate(processes, first):
            key, action, argument = int(random() * keys), "read", template.nil
            if random() < 0.5:
                action, argument = "write", index if keys > 1 else int(random() * 5)
                store[key] = argument
            yield template.line % (index, 1_000 * index, process, "invoke", action, format_value(key, argument), "")
            kind, error = ("info", template.error) if random() < 0.02 else ("ok", "")
            processes[index - first] += CLIENTS * (kind == "info")
            end = index + CLIENTS
            completions.append(
                template.line
                % (end, 1_000 * end, process, kind, action, format_value(key, store.get(key, template.nil)), error)
            )
        yield from completions
        if first % 5_000 == 0:
            yield template.nemesis + "\n"


def time_reading(path: Path) -> float:
    """Return the CPU time in seconds that it takes to read the file."""
    start = time.process_time()
    read_history(path)
    return time.process_time() - start


def main() -> None:
    """Print a line for each file, with the faster of two runs."""
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--events", type=int, default=1_000_000)
    parser.add_argument("--keys", type=int, default=200_000)
    parser.add_argument("formats", nargs="*", default=TEMPLATES, metavar="FORMAT", help=", ".join(TEMPLATES))
    options = parser.parse_args()
    with tempfile.TemporaryDirectory() as folder:
        path = Path(folder, "history")
        for name in options.formats:
            for keys in (options.keys,) if name == "kv-log" else (1, options.keys):
                with path.open("w") as file:
                    file.writelines(generate_lines(TEMPLATES[name], options.events, keys))
                size, seconds_min = path.stat().st_size / 1e6, min(time_reading(path), time_reading(path))
                print(
                    f"{name:17}{keys:10,} keys{size:6.0f} MB{seconds_min:7.2f} s{size / seconds_min:6.0f} MB/s",
                    flush=True,
                )


if __name__ == "__main__":
    main()
