"""Measure the CPU time and peak memory of `upheld check` as a whole command, at two sizes ten times apart.

    python benchmarks/check_costs.py [--operations 300000] [--repeat 3] [--against PYTHON] [--directory DIR] [PART ...]

small         A history of 20 operations. Nearly all of its time is start-up. With --against, the ratio to the upheld
              of another Python environment, which should have the same other packages and compiled bytecode.
json          An isolation check with and without --json, at the smaller size and a third of the larger one.
refuted       A refuted history against the upheld one that differs in a single result, early or late.
causal        --consistency causal, with fixed processes and with a new process after each timeout, as in Jepsen.
keys          Ten times the keys, with 10 or 300 operations on each. A tail lacks the first half of its history, so that
              many keys are refuted unless an option allows for that.
clients       Ten times the clients, with 3,000 operations each, on 1,000 keys.
against       With --against, the ratio on kv with 1,000 keys, and on a --directory that has a refuted history.
follow        --follow on a pipe, for objects whose state grows with the history.
unrecognized  The refusal of a file that is no history.

Each figure is the least of the repeated runs. Growth is the larger size's figure divided by the smaller one's, so a
linear cost gives at most 10.
"""

from __future__ import annotations

import argparse
import json
import os
import random
import subprocess
import sys
import tempfile
from collections.abc import Callable, Iterator, Sequence
from pathlib import Path
from typing import Any, NamedTuple

UPHELD = (sys.executable, "-m", "upheld")
CLIENTS = 10

WORKLOADS = {
    "register": ("--model", "register"),
    "cas-register": ("--model", "cas-register"),
    "kv": ("--model", "kv", "--keys", "1000"),
    "queue": ("--model", "queue"),
    "set": ("--model", "set"),
}
"""The options of `upheld generate` for each model."""

SCALED = {
    "kv": {"whole": 0, "tail": 1, "tail --initial unknown": None, "tail --excerpt": 0},
    "register": {"whole": 0, "tail": 1, "whole --consistency causal": 0, "whole --consistency session": 0},
    "queue": {"whole": 0},
    "set": {"whole": 0},
}
"""For each model, the checks whose keys and clients are scaled: a file and options, with the expected exit status.

None allows both verdicts: a tail also lacks the writes that were under way at its start.
"""

POSITIONS = {"early": 0.05, "late": 0.95}
"""The fraction of a history that precedes its wrong result."""

Call = tuple[str, Any, Any, Any]
"""An operation's action, key, argument and result."""

GROWING: dict[str, Callable[[int], Call]] = {
    "log": lambda n: ("read", None, n // 2, f"e{n // 2}") if n % 2 else ("append", None, f"e{n // 2}", n // 2),
    "queue": lambda n: ("dequeue", None, None, n // 3) if n % 3 == 2 else ("enqueue", None, n - n // 3, None),
    "stack": lambda n: ("pop", None, None, n - 1) if n % 3 == 2 else ("push", None, n, None),
    "set": lambda n: ("contains", None, n - 1, True) if n % 2 else ("add", None, n, True),
    "kv": lambda n: ("get", "other", None, None) if n % 2 else ("append", "text", f"{n},", None),
}
"""The nth operation of a sequential history in which the state keeps growing, for each model."""


class Cost(NamedTuple):
    """The CPU time and peak memory of a command."""

    seconds: float
    megabytes: float

    def __str__(self) -> str:
        return f"{self.seconds:7.2f} s{self.megabytes:6.0f} MB"

    def ratio_to(self, other: Cost) -> str:
        """Format how many times larger this cost is than the other."""
        return f"{self.seconds / other.seconds:6.1f}x time{self.megabytes / other.megabytes:6.1f}x memory"


class Bench(NamedTuple):
    """The folder for the input files, the two numbers of operations, the runs of each command, and what to compare."""

    folder: Path
    sizes: tuple[int, int]
    repeat: int
    against: str | None = None
    directory: Path | None = None

    def generate(self, operations: int, *options: str, clients: int = CLIENTS) -> Path:
        """Return a file with a generated history that has no header and no peeks, so that its model is inferred."""
        path = self.folder / "upheld.jsonl"
        command = [*UPHELD, "generate", "-", "--operations", str(operations), "--processes", str(clients), *options]
        with subprocess.Popen(command, stdout=subprocess.PIPE) as process, path.open("wb") as file:
            assert process.stdout is not None
            process.stdout.readline()
            file.writelines(line for line in process.stdout if b'"peek"' not in line)
        return path

    def check(self, path: Path, *options: str, status: int | None) -> Cost:
        """Return the cost of checking a file. With `--follow`, the file is passed as standard input."""
        command = [*UPHELD, "check", "-" if "--follow" in options else str(path), *options]
        return measure(command, path, status=status, repeat=self.repeat)

    def compare(self, path: Path, *, status: int) -> str:
        """Format the cost of a check, beside that of the other installation. Their runs alternate, to share the noise."""
        pythons = [sys.executable, *filter(None, [self.against])]
        commands = [(python, "-P", *UPHELD[1:], "check", str(path)) for python in pythons]
        rounds = [
            [measure(each, Path(os.devnull), status=status, repeat=1) for each in commands] for _ in range(self.repeat)
        ]
        own, *others = map(min, zip(*rounds, strict=True))
        comparison = "".join(f"  other{each}  {own.seconds / each.seconds:6.2f}x time" for each in others)
        return f"{own.seconds:7.3f} s{own.megabytes:6.0f} MB{comparison}"


def measure(command: Sequence[str], path: Path, *, status: int | None, repeat: int) -> Cost:
    """Return the least cost of several runs of a command, which has `path` as its input and must exit with `status`."""
    costs = []
    for _ in range(repeat):
        with path.open("rb") as file:
            process = subprocess.Popen(command, stdin=file, stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL)
            _, result, usage = os.wait4(process.pid, 0)
        process.returncode = os.waitstatus_to_exitcode(result)
        if process.returncode not in ({0, 1} if status is None else {status}):
            sys.exit(f"{' '.join(command)} exited with {process.returncode}, not {status}")
        units_per_megabyte = 2**20 if sys.platform == "darwin" else 2**10
        costs.append(Cost(usage.ru_utime + usage.ru_stime, usage.ru_maxrss / units_per_megabyte))
    return Cost(*map(min, zip(*costs, strict=True)))


def with_wrong_result(path: Path, position: float) -> Path:
    """Return a copy of a history in which one result, after this fraction of the file, is impossible.

    A read or dequeue repeats a result from long ago. For a set, one more client sees an element that nobody added.
    """
    copy, start, old_results = path.with_name("refuted.jsonl"), path.stat().st_size * position, dict[Any, Any]()
    with path.open() as source, copy.open("w") as target:
        for line in source:
            event, start = json.loads(line), start - len(line)
            is_due, key, result = start < 0, event.get("key"), event.get("value")
            if event["type"] == "ok" and event["f"] == "contains" and is_due:
                target.write(line + format_operation(CLIENTS, ("contains", key, -1, True)))
                break
            if event["type"] == "ok" and event["f"] in {"read", "get", "dequeue"} and result is not None:
                if is_due and old_results.get(key, result) != result:
                    target.write(json.dumps({**event, "value": old_results[key]}) + "\n")
                    break
                old_results.setdefault(key, result)
            target.write(line)
        target.writelines(source)
    return copy


def format_operation(process: int, call: Call) -> str:
    """Return the two lines of a completed operation."""
    action, key, argument, result = call
    fields = {"process": process, "f": action} | ({} if key is None else {"key": key})
    events = ({**fields, "type": "invoke", "value": argument}, {**fields, "type": "ok", "value": result})
    return "".join(json.dumps(event) + "\n" for event in events)


def growth(name: str, bench: Bench, costs: Sequence[Cost]) -> str:
    """Format the costs at both sizes, and their ratio."""
    figures = "".join(f"{size:11,}:{cost}" for size, cost in zip(bench.sizes, costs, strict=True))
    return f"{name:26}{figures}  {costs[1].ratio_to(costs[0])}"


def measure_small(bench: Bench) -> Iterator[str]:
    """Yield the cost of small upheld and refuted files."""
    for verdict, status, options in (("upheld", 0, ()), ("refuted", 1, ("--anomaly", "stale-read"))):
        source = bench.generate(20, *options)
        for suffix in ("jsonl", "edn", "csv"):
            path = bench.folder / f"small.{suffix}"
            subprocess.run([*UPHELD, "convert", source, path], check=True, capture_output=True)
            yield f"{verdict:13}{suffix:13}{bench.compare(path, status=status)}"


def snapshot_events(transactions: int) -> Iterator[dict[str, Any]]:
    """Yield the events of a store with snapshot isolation, in which the first committer wins, on 100 registers."""
    rng, store, running, started = random.Random(1), dict[int, int](), dict[int, Any](), 0
    while started < transactions or running:
        client = rng.randrange(CLIENTS)
        if client in running:
            request, result, snapshot, writes = running.pop(client)
            commits = all(store.get(key) == snapshot.get(key) for key in writes)
            store.update(writes if commits else {})
            kind, value = ("ok", result) if commits else ("fail", request)
            yield {"process": client, "type": kind, "f": "txn", "value": value}
        elif started < transactions:
            started, keys = started + 1, rng.sample(range(100), rng.randint(1, 4))
            writes = {key: started for key in keys if rng.random() < 0.5}
            request = [["w", key, started] if key in writes else ["r", key, None] for key in keys]
            result = [[action, key, value or store.get(key)] for action, key, value in request]
            running[client] = request, result, dict(store), writes
            yield {"process": client, "type": "invoke", "f": "txn", "value": request}


def measure_json(bench: Bench) -> Iterator[str]:
    """Yield the cost of `--json` for a history that has snapshot isolation, and for one that also has a wrong read."""
    path = bench.folder / "snapshots.jsonl"
    for size in (bench.sizes[0], bench.sizes[1] // 3):
        with path.open("w") as file:
            file.writelines(json.dumps(event) + "\n" for event in snapshot_events(size))
        for verdict, status in (("upheld", 0), ("refuted", 1)):
            if status:
                with path.open("a") as file:  # a fractured read
                    for steps in ([["w", 100, 1], ["w", 101, 1]], [["r", 100, 1], ["r", 101, None]]):
                        file.write(format_operation(CLIENTS, ("txn", None, steps, steps)))
            options = ("--consistency", "snapshot-isolation")
            plain, cost = (bench.check(path, *options, *more, status=status) for more in ((), ("--json",)))
            yield f"{verdict:13}{size:13,}  plain{plain}  --json{cost}  {cost.ratio_to(plain)}"


def measure_refuted(bench: Bench) -> Iterator[str]:
    """Yield the costs of upheld and refuted histories, with an inferred and with a named model."""
    for model, workload in WORKLOADS.items():
        for size in bench.sizes:
            path = bench.generate(size, *workload)
            upheld = {options: bench.check(path, *options, status=0) for options in ((), ("--model", model))}
            for where, position in POSITIONS.items():
                wrong = with_wrong_result(path, position)
                for options, base in upheld.items():
                    cost, how = bench.check(wrong, *options, status=1), "named" if options else "inferred"
                    yield f"{model:13}{how:9}{where:6}{size:10,}  upheld{base}  refuted{cost}  {cost.ratio_to(base)}"


def measure_causal(bench: Bench) -> Iterator[str]:
    """Yield the growth of the cost of checking all causal models."""
    for name, pending in (("fixed processes", "0"), ("new processes (1%)", "0.01")):
        paths = (bench.generate(size, "--keys", "10", "--pending", pending) for size in bench.sizes)
        yield growth(name, bench, [bench.check(path, "--consistency", "causal", status=0) for path in paths])


def without_first_half(path: Path) -> Path:
    """Return a copy of a history with only the operations that are invoked in its second half."""
    copy, start, started = path.with_name("tail.jsonl"), path.stat().st_size // 2, set[int]()
    with path.open("rb") as source, copy.open("wb") as target:
        source.seek(start)
        source.readline()
        for line in source:
            event = json.loads(line)
            if event["type"] == "invoke":
                started.add(event["process"])
            if event["process"] in started:
                target.write(line)
    return copy


def measure_shapes(bench: Bench, label: str, shapes: Sequence[tuple[int, int]]) -> Iterator[str]:
    """Yield the growth of each check in `SCALED`, given the numbers of keys and clients at both sizes."""
    for model, checks in SCALED.items():
        costs: dict[str, list[Cost]] = {name: [] for name in checks}
        for size, (keys, clients) in zip(bench.sizes, shapes, strict=True):
            whole = bench.generate(size, "--model", model, "--keys", str(keys), clients=clients)
            files = {"whole": whole, "tail": without_first_half(whole)}
            for name, status in checks.items():
                file, *options = name.split()
                costs[name].append(bench.check(files[file], *options, status=status))
        for name, pair in costs.items():
            yield growth(f"{label}{model:9}{name:31}", bench, pair)


def measure_keys(bench: Bench) -> Iterator[str]:
    """Yield the growth of costs with the keys. Short keys go to the search first, and long ones to order repair."""
    for length in (10, 300):
        shapes = [(max(size // length, 1), CLIENTS) for size in bench.sizes]
        yield from measure_shapes(bench, f"{length:3} each  ", shapes)


def measure_clients(bench: Bench) -> Iterator[str]:
    """Yield the growth of costs with the clients."""
    return measure_shapes(bench, "", [(1000, max(size // 3000, 1)) for size in bench.sizes])


def measure_against(bench: Bench) -> Iterator[str]:
    """Yield the costs of a history with many keys and of a directory, beside those of the other installation."""
    if bench.against:
        yield f"{'kv':26}{bench.compare(bench.generate(bench.sizes[1], *WORKLOADS['kv']), status=0)}"
    if bench.directory:
        yield f"{'directory':26}{bench.compare(bench.directory, status=1)}"


def measure_follow(bench: Bench) -> Iterator[str]:
    """Yield the growth of the cost of following each model whose state grows."""
    path = bench.folder / "growing.jsonl"
    for model, call in GROWING.items():
        costs = []
        for size in bench.sizes:
            with path.open("w") as file:
                file.writelines(format_operation(number % CLIENTS, call(number)) for number in range(size))
            costs.append(bench.check(path, "--follow", "--model", model, status=0))
        yield growth(model, bench, costs)


def measure_unrecognized(bench: Bench) -> Iterator[str]:
    """Yield the growth of the cost of refusing a text file with two lines for each operation."""
    path, costs = bench.folder / "unrecognized.txt", []
    for size in bench.sizes:
        with path.open("w") as file:
            file.writelines(f"The sentence on line {line} says nothing about any system.\n" for line in range(2 * size))
        costs.append(bench.check(path, status=2))
    yield growth("text", bench, costs)


PARTS = {
    "small": measure_small,
    "json": measure_json,
    "refuted": measure_refuted,
    "causal": measure_causal,
    "keys": measure_keys,
    "clients": measure_clients,
    "against": measure_against,
    "follow": measure_follow,
    "unrecognized": measure_unrecognized,
}


def main() -> None:
    """Print the lines of each part."""
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--operations", type=int, default=300_000, help="the larger size")
    parser.add_argument("--repeat", type=int, default=3, help="the number of runs of each command")
    parser.add_argument("--against", metavar="PYTHON", help="the Python of another installation")
    parser.add_argument("--directory", type=Path, metavar="DIR", help="recorded histories, for `against`")
    parser.add_argument("parts", nargs="*", default=PARTS, metavar="PART", help=", ".join(PARTS))
    options = parser.parse_args()
    if unknown := [part for part in options.parts if part not in PARTS]:
        parser.error(f"there is no part {unknown[0]!r}; choose from {', '.join(PARTS)}")
    with tempfile.TemporaryDirectory() as folder:
        sizes = options.operations // 10, options.operations
        bench = Bench(Path(folder), sizes, options.repeat, options.against, options.directory)
        for part in options.parts:
            for line in PARTS[part](bench):
                print(f"{part:14}{line}", flush=True)


if __name__ == "__main__":
    main()
