"""Measure how often the step at which `upheld show` opens, or one of the next that it lists, ran the faulty code.

    python benchmarks/localization.py [SYSTEM ...] [--verbose]
    python benchmarks/localization.py --saved RUN=FUNCTION[,FUNCTION] ...

RUN is the folder of a saved failure, and FUNCTION a name such as `merge` or `Counter.merge`. Its plan is replayed, so it
may have been saved by an older release. *One random* is the share of the calls of the user's code that ran the function.

Each mutant's shrunk failure is taken from the regression corpus. A call *ran the mutated code* if it executed a line of
a function in the file of the mutant or of one that it extends, other than the methods of a mask. A mutant that only overrides a constant has no
such line, and counts as a miss. *Chance* is the exact probability that one of ten random calls of the run ran that code.

An override that runs in most calls is found by any selection, and a call that runs an override need not be the one in
which it misbehaves. The last rows therefore count only the failures in which chance is below one half.

Exits with 1 if the selected calls include the faulty code in fewer than 80% of the failures.
"""

from __future__ import annotations

import argparse
import inspect
import sys
from collections.abc import Iterator, Sequence
from math import comb
from pathlib import Path
from statistics import mean, median
from time import process_time
from typing import NamedTuple

import upheld
from upheld.claims.registry import Registry, open_registry
from upheld.claims.replay import replay
from upheld.claims.worlds import open_plan_registry
from upheld.harness.plan import read_plan
from upheld.harness.steps.selection import SELECTED_MAX
from upheld.harness.steps.simulated import record_steps
from upheld.harness.system import Variant, kebab
from upheld.harness.world import ReplayOptions
from upheld.histories.steps import StepRecord

CORPUS = Path(upheld.__file__).parent / "histories" / "corpus"
TARGET = 0.8


class LocalizationResult(NamedTuple):
    """The result for one mutant. `rank` is the position of the first selected call that ran its code, or None."""

    system: str
    mutant: str
    calls: int
    mutated_calls: int
    rank: int | None
    cpu_s: float

    @property
    def chance(self) -> float:
        drawn = min(SELECTED_MAX, self.calls)
        return 1 - comb(self.calls - self.mutated_calls, drawn) / comb(self.calls, drawn)


def mutated_functions(record: StepRecord, variant: Variant, names: Sequence[str]) -> set[int]:
    """Return the indices of the record's functions that belong to the named mutants."""
    bases = {base for each in variant.mutants if kebab(each.__name__) in names for base in each.__mro__}
    bases -= {base for factory in (variant.nodes, variant.client) for base in getattr(factory, "__mro__", ())}
    files = [Path(inspect.getfile(each)).as_posix() for each in bases]
    masks = tuple(f"{mask.__name__}." for mask in variant.masks)
    return {
        index
        for index, function in enumerate(record.functions)
        if any(file.endswith(function.file.removeprefix("upheld")) for file in files)
        and not function.name.startswith(masks)
    }


def measure(path: Path, registry: Registry, names: Sequence[str] = ()) -> LocalizationResult:
    """Replay a plan whose faulty functions have these names or, by default, are those of its mutants."""
    replayed = replay(path, registry)
    plan = replayed.run.plan
    system = registry.system(plan.system)
    started_s = process_time()
    record = record_steps(replayed.cited_run, system, replayed.verdicts)
    cpu_s = process_time() - started_s
    if record is None or not record.selections:
        sys.exit(f"{path}: no steps were selected. {record.limitation if record else ''}")
    if names:
        suffixes = tuple(f".{name}" for name in names)
        functions = {index for index, each in enumerate(record.functions) if f".{each.name}".endswith(suffixes)}
        if not functions:
            print(f"{path}: no function named {' or '.join(names)} ran; this counts as a miss", file=sys.stderr)
    else:
        functions = mutated_functions(record, system.variant(plan.variant), plan.mutants)
    own = {index for index, each in enumerate(record.functions) if not each.file.startswith("upheld/")}
    own = own | functions if own else set(range(len(record.functions)))
    calls = [step for step in record.steps if any(line.function in own for line in record.lines_of(step))]
    mutated = {step.number for step in calls if any(line.function in functions for line in record.lines_of(step))}
    selection = next(iter(record.selections.values()))
    rank = next((rank for rank, key in enumerate(selection.steps, 1) if key.step in mutated), None)
    return LocalizationResult(plan.system, "+".join(names or plan.mutants), len(calls), len(mutated), rank, cpu_s)


def measure_saved(argument: str) -> LocalizationResult:
    folder, _, names = argument.rpartition("=")
    path = Path(folder).resolve() / "plan.json"
    if not names or not path.is_file():
        sys.exit(f"{argument}: expected RUN=FUNCTION, where RUN is a folder with a plan.json")
    return measure(path, open_plan_registry(path, ReplayOptions(store=path.parent)), names.split(","))


def mutant_plans(systems: Sequence[str]) -> Iterator[Path]:
    for path in sorted(CORPUS.glob("*/refuted/*.plan.json")):
        plan = read_plan(path)
        if plan.mutants and (not systems or plan.system in systems):
            yield path


def format_row(name: str, results: Sequence[LocalizationResult]) -> str:
    if not results:
        return f"{name:<32}{0:>8}"
    found = mean(each.rank is not None for each in results)
    first = mean(each.rank is not None and each.rank <= 3 for each in results)
    chance, calls = mean(each.chance for each in results), median(each.calls for each in results)
    opening, share = mean(each.rank == 1 for each in results), mean(each.mutated_calls / each.calls for each in results)
    rates = "".join(f"{rate:>13.0%}" for rate in (opening, first, found, share, chance))
    return f"{name:<32}{len(results):>8}{calls:>14.0f}{rates}"


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("systems", nargs="*", metavar="SYSTEM")
    parser.add_argument("--verbose", action="store_true", help="print a line for each mutant")
    parser.add_argument("--saved", nargs="+", metavar="RUN=FUNCTION", help="measure these failures, not the corpus")
    arguments = parser.parse_args()
    if arguments.saved:
        results = [measure_saved(each) for each in arguments.saved]
    else:
        registry = open_registry()
        results = [measure(path, registry) for path in mutant_plans(arguments.systems)]
    if not results:
        parser.error("the corpus has no mutants of these systems")
    for each in results if arguments.verbose or arguments.saved else ():
        print(f"{each.system} {each.mutant}: rank {each.rank}, {each.mutated_calls} of {each.calls} calls")
    titles = "".join(f"{title:>13}" for title in ("opening", "first three", "selected", "one random", "ten random"))
    print(f"{'':<32}{'failures':>8}{'median calls':>14}{titles}")
    for system in dict.fromkeys(each.system for each in results):
        print(format_row(system, [each for each in results if each.system == system]))
    print(format_row("all", results))
    print(format_row("chance below 1/2", [each for each in results if each.chance < 0.5]))
    print(format_row("  and mutated code ran", [each for each in results if 0 < each.chance < 0.5]))
    times = [each.cpu_s for each in results]
    print(f"CPU time of recording: median {median(times):.3f} s, longest {max(times):.2f} s, total {sum(times):.1f} s")
    return int(mean(each.rank is not None for each in results) < TARGET)


if __name__ == "__main__":
    sys.exit(main())
