"""How fast long files are read: from the file to a history whose events are paired.

    python benchmarks/reading.py [--events 1000000] [--keys 200000] [FORM ...]

Each form is read with one register of five values, and with many keys, drawn at random, whose writes all differ. Of a hundred
operations two time out, and a nemesis tells of a partition every 5,000 events. With UPHELD_ENGINE=pure the twin reads.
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
CUT = '[:isolated {"n1" #{"n2" "n3"}}]'
NEMESIS = f"{{:type :info, :f :start, :value {CUT}, :process :nemesis}}"
LOGGER = "2026-02-26 23:39:01,300{GMT}\tINFO\t[jepsen worker 3] jepsen.util: "


class Form(NamedTuple):
    """How lines are spelt; each has the fields index, time, process, type, action, value and error."""

    line: str
    keyed: str
    nil: str
    error: str
    nemesis: str


FORMS = {
    "jsonl": Form(
        '%.0s{"time":%d,"process":%d,"type":"%s","f":"%s","value":%s%s}\n',
        '{1},"key":"k{0}"',
        "null",
        ',"error":"timeout"',
        '{"process":"nemesis","type":"info","f":"start","value":{"n1":["n2","n3"]}}',
    ),
    "edn": Form(
        "{:index %d, :time %d, :process %d, :type :%s, :f :%s, :value %s%s}\n",
        "[{} {}]",
        "nil",
        ", :error :timeout",
        NEMESIS,
    ),
    "kv-log": Form(
        "%.0s%.0s{:process %d, :type :%s, :f :%s, :value %s%s}\n", '"x {1} y", :key "{0}"', "nil", "", NEMESIS
    ),
    "jepsen-log": Form(
        f"%.0s%.0s{LOGGER}%d\t:%s\t:%s\t%s%s\n",
        "[{} {}]",
        "nil",
        "\t:timeout",
        f"{LOGGER}:nemesis\t:info\t:start\t{CUT}",
    ),
    "jepsen-log-short": Form(
        "%.0s%.0sINFO  jepsen.util - %d\t:%s\t:%s\t%s%s\n",
        "[{} {}]",
        "nil",
        "\t:timeout",
        f"INFO  jepsen.util - :nemesis\t:info\t:start\t{CUT}",
    ),
}


def lines(form: Form, events: int, keys: int) -> Iterator[str]:
    """Reads and writes of clients that all ask, and are all answered."""
    luck, processes, held = Random(0).random, list(range(CLIENTS)), {}
    spell = form.keyed.format if keys > 1 else lambda _, value: value
    for first in range(0, events, 2 * CLIENTS):
        ends = []
        for index, process in enumerate(processes, first):
            key, action, argument = int(luck() * keys), "read", form.nil
            if luck() < 0.5:
                action, argument = "write", index if keys > 1 else int(luck() * 5)
                held[key] = argument
            yield form.line % (index, 1_000 * index, process, "invoke", action, spell(key, argument), "")
            kind, error = ("info", form.error) if luck() < 0.02 else ("ok", "")
            processes[index - first] += CLIENTS * (kind == "info")
            end = index + CLIENTS
            ends.append(
                form.line % (end, 1_000 * end, process, kind, action, spell(key, held.get(key, form.nil)), error)
            )
        yield from ends
        if first % 5_000 == 0:
            yield form.nemesis + "\n"


def seconds(path: Path) -> float:
    """The processor time of reading it."""
    began = time.process_time()
    read_history(path)
    return time.process_time() - began


def main() -> None:
    """Print a line for each file, with the better of two times."""
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--events", type=int, default=1_000_000)
    parser.add_argument("--keys", type=int, default=200_000)
    parser.add_argument("forms", nargs="*", default=FORMS, metavar="FORM", help=", ".join(FORMS))
    asked = parser.parse_args()
    with tempfile.TemporaryDirectory() as folder:
        path = Path(folder, "history")
        for name in asked.forms:
            for keys in (asked.keys,) if name == "kv-log" else (1, asked.keys):
                with path.open("w") as file:
                    file.writelines(lines(FORMS[name], asked.events, keys))
                size, taken = path.stat().st_size / 1e6, min(seconds(path), seconds(path))
                print(f"{name:17}{keys:10,} keys{size:6.0f} MB{taken:7.2f} s{size / taken:6.0f} MB/s", flush=True)


if __name__ == "__main__":
    main()
