"""Upheld and Porcupine check the same histories in turn: who says what, in how much processor time and memory.

    python benchmarks/porcupine/race.py FOLDER [--models register queue] [--operations 1000 10000] [--clients 4 16 64]
                                        [--pending 0 0.05 0.2] [--sample 6] [--timeout 60] [--enough 15] [--data RECORDED]

Histories are made to order and kept in the folder, right ones and wrong ones. It needs Go, which fetches the Porcupine that `go.mod`
names. Both read the file and give the verdict alone; neither explains it. `all` is the processor time for both, without the start
of the process, and `check` that for the verdict. A line ends with how many times as long Porcupine took for all; `>` where it gave
up. It ends with 1 where a verdict is not the one that the history was made for.
"""

from __future__ import annotations

import argparse
import gc
import json
import os
import resource
import signal
import subprocess
from collections.abc import Callable, Iterator, Sequence
from functools import partial
from itertools import product
from math import ceil, inf
from pathlib import Path
from random import Random
from statistics import median
from typing import NamedTuple

from upheld import check_linearizability, read_history, write_history
from upheld.checkers.linearizability import Linearizable
from upheld.checkers.verdict import word
from upheld.specs.generation import Order, generate
from upheld.specs.generation.planting import SCENES

HERE = Path(__file__).parent
SIZES = {"bounded-queue": 4, "blocking-queue": 4, "relaxed-queue": 3, "semaphore": 3, "lru-cache": 4}
KEYS = {"lru-cache": 8}
DECIDED = {"upheld", "refuted"}
MEMORY = 8 << 30
NOISE = 0.02
"""Two runs of one process differ by about so many processor seconds."""


class Entry(NamedTuple):
    """A history, its model, its verdict, and whether somebody recorded it."""

    path: Path
    model: str
    verdict: str
    is_recorded: bool = False


class Run(NamedTuple):
    """What a checker said, the processor seconds for the verdict and for all, and its memory in MB."""

    verdict: str
    check: float
    whole: float
    memory: float


def main() -> None:
    """Do what the command line says."""
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("folder", type=Path, help="where histories are kept")
    parser.add_argument("--models", nargs="+", default=[*SCENES], choices=[*SCENES])
    parser.add_argument("--operations", nargs="+", type=int, default=[1_000, 10_000, 100_000, 1_000_000])
    parser.add_argument("--clients", nargs="+", type=int, default=[4, 16, 64])
    parser.add_argument("--pending", nargs="+", type=float, default=[0.0, 0.05, 0.2])
    parser.add_argument("--sample", type=int, help="so many of each model, drawn by lot; all of them take a day")
    parser.add_argument("--timeout", type=int, default=60, help="processor seconds after which either gives up")
    parser.add_argument("--enough", type=float, default=inf, help="Porcupine is stopped at this ratio, too")
    parser.add_argument("--data", type=Path, help="recorded ones, too: */linearizable/* and */not-linearizable/*")
    options = parser.parse_args()
    options.folder.mkdir(parents=True, exist_ok=True)
    program = options.folder.resolve() / "porcupine"
    subprocess.run(["go", "build", "-o", program, "."], cwd=HERE, check=True)
    judged(generated(options.folder, "kv", 300, 4, 0, "refuted"))  # all that it needs is loaded
    gc.freeze()
    columns = f"{'check s':>9}{'all s':>9}{'MB':>6}"
    print(f"{'':40}{'upheld':>11}{columns}{'porcupine':>11}{columns}{'ratio':>9}", flush=True)
    results = []
    for entry in entries(options):
        ours = run(lambda entry=entry: print(judged(entry), flush=True), options.timeout)
        patience = ceil(min(options.timeout, options.enough * ours.whole if ours.verdict in DECIDED else inf))
        theirs = run(partial(os.execl, program, program, entry.model, entry.path), patience)
        told = "".join(
            f"{each.verdict:>11}{each.check:9.4f}{each.whole:9.4f}{each.memory:6.0f}" for each in (ours, theirs)
        )
        ratio = f"{'' if theirs.verdict in DECIDED else '>'}{theirs.whole / ours.whole:.1f}"
        print(f"{entry.path.stem:40}{told}{ratio:>9}", flush=True)
        results.append((entry, ours, theirs))
    raise SystemExit(summed_up(results))


def entries(options: argparse.Namespace) -> Iterator[Entry]:
    """The histories that were asked for."""
    grid = [*product(options.operations, options.clients, options.pending, sorted(DECIDED))]
    for model in options.models:
        for asked in grid if options.sample is None else sorted(Random(model).sample(grid, options.sample)):
            yield generated(options.folder, model, *asked)
    for path in sorted(options.data.glob("*/*linearizable/*")) if options.data else ():
        history, target = read_history(path), options.folder / f"{path.stem}.jsonl"
        write_history(history, target)
        verdict = "refuted" if "not" in path.parent.name else "upheld"
        yield Entry(target, check_linearizability(history).model, verdict, is_recorded=True)


def generated(folder: Path, model: str, operations: int, clients: int, pending: float, verdict: str) -> Entry:
    """A history made to order."""
    scenes = (each for each in ("stale-read", "out-of-order", *SCENES[model]) if each in SCENES[model])
    if model == "relaxed-queue":  # it may well be out of order
        scenes = iter(SCENES[model])
    anomaly = next(scenes) if verdict == "refuted" else ""
    path = folder / f"{model}-{operations}-{clients}-{pending:g}{'-wrong' if anomaly else ''}.jsonl"
    if not path.exists():
        asked = {"operations": operations, "processes": clients, "pending": pending, "size": SIZES.get(model)}
        with (folder / "part").open("wb") as file:
            file.writelines(generate(Order(model=model, anomaly=anomaly, keys=KEYS.get(model), **asked)))
        (folder / "part").rename(path)
    return Entry(path, model, verdict)


def seconds() -> float:
    """The processor time so far; under a limit, `time.process_time` counts in ticks."""
    return sum(resource.getrusage(resource.RUSAGE_SELF)[:2])


def judged(entry: Entry) -> str:
    """What `main.go` prints, by upheld."""
    began = seconds()
    history = read_history(entry.path)
    read = seconds()
    verdict = word(Linearizable(entry.model, explains=False).check(history))
    return json.dumps({"verdict": verdict, "check_s": seconds() - read, "all_s": seconds() - began})


def run(check: Callable[[], object], timeout: int) -> Run:
    """One checker on one history, in a process of its own."""
    reading, writing = os.pipe()
    if not (child := os.fork()):
        try:
            os.dup2(writing, 1)
            os.dup2(os.open(os.devnull, os.O_WRONLY), 2)
            resource.setrlimit(resource.RLIMIT_DATA, (MEMORY, MEMORY))
            resource.setrlimit(resource.RLIMIT_CPU, (timeout, timeout))
            check()
        finally:
            os._exit(0)
    os.close(writing)
    with os.fdopen(reading) as output:
        told = output.read()
    _, status, used = os.wait4(child, 0)
    took, end = used.ru_utime + used.ru_stime, "gave up" if status == signal.SIGKILL else "no answer"
    said = json.loads(told) if told else {"verdict": end, "check_s": took, "all_s": took}
    return Run(said["verdict"], said["check_s"], said["all_s"], used.ru_maxrss / 1024)


def summed_up(results: Sequence[tuple[Entry, Run, Run]]) -> bool:
    """Print what it comes to; answers whether some verdict is wrong."""

    def named(what: str, is_so: Callable[[Entry, Run, Run], object]) -> bool:
        names = [each[0].path.stem for each in results if is_so(*each)]
        print(f"{what}: {len(names)}", *names)
        return bool(names)

    whole = median(theirs.whole / ours.whole for _, ours, theirs in results)
    check = median(theirs.check / max(ours.check, 1e-4) for _, ours, theirs in results)
    print(f"{len(results)} histories; median ratio {whole:.1f}, of the verdicts alone {check:.1f}")
    for kind, is_recorded in (("generated", False), ("recorded", True)):
        if some := [theirs.whole / ours.whole for entry, ours, theirs in results if entry.is_recorded == is_recorded]:
            print(f"{len(some)} {kind}: median ratio {median(some):.1f}")
    print(f"left open by Porcupine: {sum(theirs.verdict not in DECIDED for _, _, theirs in results)}")
    named("left open by upheld", lambda _, ours, __: ours.verdict not in DECIDED)
    named("slower", lambda _, ours, theirs: theirs.verdict in DECIDED and ours.whole > theirs.whole + NOISE)
    return named("wrong", lambda entry, *runs: {each.verdict for each in runs} & DECIDED - {entry.verdict})


if __name__ == "__main__":
    main()
