"""Compare `upheld check` with Porcupine as whole commands, on the same history files.

    python benchmarks/porcupine/race.py [FOLDER] [--models register queue] [--operations 1000 100000] [--clients 4 64]
                                        [--pending 0 0.05] [--sample 4] [--timeout 10] [--recordings] [--in-process]

Each checker runs as a new process. Its wall-clock time includes start-up, reading and checking, and for upheld also the
explanation of a refutation. The ratio is Porcupine's time divided by upheld's, so upheld is faster if it is above 1.
`>` marks a lower bound (Porcupine did not finish), and `<` an upper bound (upheld did not decide).

Needs Go, which fetches the Porcupine version in `go.mod`. Exits with 1 if a verdict is wrong or the checkers disagree.
"""

from __future__ import annotations

import argparse
import json
import resource
import subprocess
import sys
from collections.abc import Callable, Iterator, Sequence
from itertools import product
from pathlib import Path
from random import Random
from statistics import median
from tempfile import TemporaryDirectory
from threading import Timer
from time import perf_counter, process_time
from typing import NamedTuple

from upheld import check_linearizability, read_history, write_history
from upheld.checkers.linearizability import LinearizabilityCheck
from upheld.specs.generation import GenerationOptions, generate
from upheld.specs.generation.planting import SCENES

HERE = Path(__file__).parent
SIZES = {"bounded-queue": 4, "blocking-queue": 4, "relaxed-queue": 3, "semaphore": 3, "lru-cache": 4}
KEYS = {"lru-cache": 8}
VERDICTS = {0: "upheld", 1: "refuted"}
"""The decided verdicts, by upheld's exit status."""
MEMORY_MAX = 8 << 30


class Case(NamedTuple):
    """A history file, its model, its group in the summary, and its expected verdict (None for a recording)."""

    path: Path
    model: str
    group: str
    expected: str | None


class Measurement(NamedTuple):
    """One command's verdict and wall-clock seconds."""

    verdict: str
    seconds: float

    @property
    def is_decided(self) -> bool:
        return self.verdict in VERDICTS.values()


class Result(NamedTuple):
    """Both checkers' measurements on one history."""

    case: Case
    upheld: Measurement
    porcupine: Measurement

    @property
    def ratio(self) -> float:
        return self.porcupine.seconds / self.upheld.seconds

    @property
    def is_wrong(self) -> bool:
        verdicts = {each.verdict for each in (self.upheld, self.porcupine) if each.is_decided}
        return len((verdicts | {self.case.expected}) - {None}) > 1


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("folder", type=Path, nargs="?", help="directory for the histories; default: a temporary one")
    parser.add_argument("--models", nargs="*", default=["register", "kv", "queue"], choices=[*SCENES])
    parser.add_argument("--operations", nargs="+", type=int, default=[1_000, 100_000])
    parser.add_argument("--clients", nargs="+", type=int, default=[4, 64])
    parser.add_argument("--pending", nargs="+", type=float, default=[0.0, 0.05], help="share of timed-out operations")
    parser.add_argument("--sample", type=int, help="use only this many random histories of each model")
    parser.add_argument("--timeout", type=float, default=10, help="seconds after which a command is stopped")
    parser.add_argument("--recordings", action="store_true", help="also use the histories in Porcupine's test suite")
    parser.add_argument("--in-process", action="store_true", help="only time the verdicts on its etcd histories")
    options = parser.parse_args()
    with TemporaryDirectory() as temporary:
        folder = (options.folder or Path(temporary)).resolve()
        folder.mkdir(parents=True, exist_ok=True)
        porcupine = folder / "porcupine"
        subprocess.run(["go", "build", "-o", porcupine, "."], cwd=HERE, check=True)
        recorded = list(recorded_cases(folder)) if options.recordings or options.in_process else []
        etcd = [case for case in recorded if case.path.stem.startswith("etcd")]
        if options.in_process:
            print_in_process(etcd, porcupine)
            return 0
        columns = f"{'s':>8}"
        print(f"{'':36}{'upheld':>10}{columns}{'Porcupine':>11}{columns}{'ratio':>9}", flush=True)
        results = [race(case, porcupine, options.timeout) for case in (*generated_cases(folder, options), *recorded)]
        print_summary(results)
        if recorded:
            print_in_process(etcd, porcupine)
    wrong = [result.case.path.stem for result in results if result.is_wrong]
    print(f"Wrong verdicts or disagreements: {len(wrong)}", *wrong)
    return int(bool(wrong))


def generated_cases(folder: Path, options: argparse.Namespace) -> Iterator[Case]:
    """Yield a linearizable and a non-linearizable history for each point of the grid, or a sample of them."""
    grid = [*product(options.operations, options.clients, options.pending, VERDICTS.values())]
    for model in options.models:
        for point in grid if options.sample is None else sorted(Random(model).sample(grid, options.sample)):
            yield generate_case(folder, model, *point)


def generate_case(folder: Path, model: str, operations: int, clients: int, pending: float, verdict: str) -> Case:
    preferred = () if model == "relaxed-queue" else ("stale-read", "out-of-order")  # a relaxed queue may reorder
    anomalies = (each for each in (*preferred, *SCENES[model]) if each in SCENES[model])
    anomaly = next(anomalies) if verdict == "refuted" else ""
    path = folder / f"{model}-{operations}-{clients}-{pending:g}{'-invalid' if anomaly else ''}.jsonl"
    if not path.exists():
        shape = {"operations": operations, "processes": clients, "pending": pending, "size": SIZES.get(model)}
        with (folder / "part").open("wb") as file:
            file.writelines(generate(GenerationOptions(model=model, anomaly=anomaly, keys=KEYS.get(model), **shape)))
        (folder / "part").rename(path)
    return Case(path, model, f"{model}, {operations:,} operations, {clients} clients", verdict)


def recorded_cases(folder: Path) -> Iterator[Case]:
    """Yield the non-empty histories in Porcupine's test suite, converted to the JSON Lines that `main.go` reads."""
    locate = ["go", "list", "-m", "-f", "{{.Dir}}", "github.com/anishathalye/porcupine"]
    module = Path(subprocess.run(locate, cwd=HERE, check=True, capture_output=True, text=True).stdout.strip())
    for path in sorted([*module.glob("test_data/jepsen/*.log"), *module.glob("test_data/kv/*.txt")]):
        if path.stat().st_size:
            history, target = read_history(path), folder / f"{path.stem}.jsonl"
            write_history(history, target)
            yield Case(target, check_linearizability(history).model, "Porcupine's recordings", None)


def race(case: Case, porcupine: Path, timeout: float) -> Result:
    """Run both commands on one history and print a line of the table."""
    command = [sys.executable, "-m", "upheld", "check", case.path, "--model", case.model]
    ours = measure(command, timeout, lambda status, _: VERDICTS.get(status, "undecided"))
    theirs = measure(
        [porcupine, case.model, case.path],
        timeout,
        lambda status, out: "failed" if status else json.loads(out)["verdict"],
    )
    result = Result(case, ours, theirs)
    bound = ("" if ours.is_decided else "<") + ("" if theirs.is_decided else ">")
    cells = " ".join(f"{each.verdict:>10}{each.seconds:8.3f}" for each in (ours, theirs))
    print(f"{case.path.stem:36}{cells}{f'{bound}{result.ratio:.2f}':>9}", flush=True)
    return result


def measure(command: Sequence[str | Path], timeout: float, read_verdict: Callable[[int, bytes], str]) -> Measurement:
    """Run a command. `read_verdict` maps its exit status and output to a verdict."""
    start = perf_counter()
    with subprocess.Popen(command, stdout=subprocess.PIPE, stderr=subprocess.DEVNULL) as process:
        resource.prlimit(process.pid, resource.RLIMIT_DATA, (MEMORY_MAX, MEMORY_MAX))
        timer = Timer(timeout, process.kill)
        timer.start()
        output, _ = process.communicate()
        timer.cancel()
    seconds = perf_counter() - start
    verdict = "timeout" if seconds >= timeout else read_verdict(process.returncode, output)
    return Measurement(verdict, seconds)


def print_in_process(cases: Sequence[Case], porcupine: Path) -> None:
    """Print the CPU time of the verdict alone: a call on a freshly read history against Porcupine's own figure."""
    ours, theirs = [], []
    for case in cases:
        history = read_history(case.path)
        start = process_time()
        LinearizabilityCheck(case.model, explains=False).check(history)
        ours.append(process_time() - start)
    for case in cases:
        output = subprocess.run([porcupine, case.model, case.path], capture_output=True, check=True).stdout
        theirs.append(json.loads(output)["check_s"])
    print(f"\nVerdicts on {len(cases)} etcd histories, without start-up, reading and explanations:")
    for name, times, others in (("upheld", ours, theirs), ("Porcupine", theirs, ours)):
        wins = sum(own < other for own, other in zip(times, others, strict=True))
        print(f"{name:10} median {1000 * median(times):.2f} ms, total {sum(times):.2f} s, faster on {wins}")


def print_summary(results: Sequence[Result]) -> None:
    """Print, for each group, the median times and ratio, and how many histories each checker decided."""
    print(f"\n{'':44}{'files':>6}{'upheld s':>10}{'decided':>8}{'Porcupine s':>13}{'decided':>8}{'ratio':>8}")
    for name in dict.fromkeys(result.case.group for result in results):
        group = [result for result in results if result.case.group == name]
        cells = "   ".join(
            f"{median(each.seconds for each in side):10.3f}{sum(each.is_decided for each in side):8}"
            for side in ([result.upheld for result in group], [result.porcupine for result in group])
        )
        print(f"{name:44}{len(group):6}{cells}{median(result.ratio for result in group):8.2f}")


if __name__ == "__main__":
    sys.exit(main())
