"""Measure the seeds and CPU seconds that the claims need to kill each mutant.

    python benchmarks/zoo.py [--jobs 2] [--seeds-max 400] [SYSTEM ...]
    python benchmarks/zoo.py --matrix [SYSTEM ...]
    python benchmarks/zoo.py --keep [SYSTEM ...]

Each mutant gets five searches from distant seeds. CPU time covers running and checking, but not shrinking. The last
lines give the medians over all mutants and the hardest one. Exits with 1 if any search misses its mutant.

First, every claim checks every mutant of its system, and the kill matrix is written to `claims/kills/` for
`upheld verify` and `upheld list mutants --matrix`. `--matrix` stops after this step, and exits with 1 if a claim misses
a mutant that it must kill, or kills none. To compare with the stored matrix instead, use `benchmarks/stored.py`.

`--keep` regenerates the corpus instead: the shrunk failure of each mutant and of each variant other than the reference.
The same code writes the same bytes.

A search ends at the first refutation or after `--seeds-max` seeds. If claims list the mutant in `must_kill`, only those
are used, and otherwise all claims of the system. The table shows the successful searches, the median seeds and CPU
seconds, the size of the shrunk failure, and the claims that detected it. A masked mutant also runs without its masks
for 200 seeds from each start, to report how often it goes undetected. The matrix uses the first seeds of `upheld
verify`, and more for a claim that must kill the mutant. Each system's file, such as `claims/kills/chat.json`, has the
number of seeds that each claim needed.
"""

from __future__ import annotations

import argparse
import sys
from collections.abc import Iterator, Sequence
from pathlib import Path
from statistics import median
from typing import Final

from rich.console import Console
from rich.table import Table

from upheld.claims.groups import CORPUS
from upheld.claims.registry import Registry, open_registry
from upheld.claims.stored_kills import KILLS
from upheld.harness.campaigns.executors import Executor, Local
from upheld.histories.errors import UsageError
from upheld.histories.text import counted

sys.path.append(str(Path(__file__).resolve().parent / "lib"))
from stored_results.corpus import write_corpus
from stored_results.matrix import measure, store_kills, weaknesses, with_provenance
from stored_results.mutant_search import SEEDS_MAX, Calibration, calibrate

MATRIX: Final = Path(__file__).parents[1] / "claims" / KILLS.name
"""The folder in the repository, even if another copy of upheld is installed."""

HANG_S: Final = 3_600.0
"""Job timeout. A search for a hard mutant takes minutes."""

HEADINGS: Final = ("system", "mutant", "found", "seeds", "CPU s", "minimal", "refuted by")


def report(done: str) -> None:
    """Print the name of a finished job to standard error."""
    print(done, file=sys.stderr)


def row(found: Calibration) -> tuple[str, ...]:
    """Return the table row of a mutant."""
    killed_by = ", ".join(found.claims)
    if found.alone:
        tried = sum(each.tried for each in found.alone)
        hits = sum(each.seed is not None for each in found.alone)
        alone = f"found in {hits} of {len(found.alone)}" if hits else f"not found in {tried:,} seeds"
        killed_by = "; ".join(filter(None, (killed_by, f"{found.mutation.mutant} alone: {alone}")))
    return (
        found.system,
        "+".join(found.mutation.names),
        f"{found.found} of {found.searches}",
        "-" if found.seeds is None else f"{found.seeds:g}",
        f"{found.cpu_s:.2f}",
        "-" if found.operations is None else size(found.operations, found.faults or 0),
        killed_by,
    )


def size(operations: int, faults: int) -> str:
    """Format the size of a plan."""
    return f"{counted(operations, 'operation')}, {counted(faults, 'fault')}"


def summary(found: Sequence[Calibration]) -> Iterator[str]:
    """Yield the medians over all mutants, and the hardest mutant."""
    hits = [each for each in found if each.seeds is not None and each.operations is not None]
    missed = [f"{each.system} {'+'.join(each.mutation.names)}" for each in found if each.found < each.searches]
    yield f"{len(found) - len(missed)} of {len(found)} mutants found in every search" + (
        f"; not: {', '.join(missed)}" if missed else ""
    )
    if hits:
        hardest = max(hits, key=lambda each: (each.seeds or 0, each.cpu_s))
        yield (
            f"median: seeds {median(each.seeds or 0 for each in hits):g}, "
            f"CPU s {median(each.cpu_s for each in found):.2f}, "
            f"operations {median(each.operations or 0 for each in hits):g}, "
            f"faults {median(each.faults or 0 for each in hits):g}"
        )
        yield (
            f"worst: {hardest.system} {'+'.join(hardest.mutation.names)}, "
            f"seeds {hardest.seeds:g}, CPU s {hardest.cpu_s:.2f}"
        )


def show(found: Sequence[Calibration]) -> None:
    """Print the table and the summary."""
    table = Table(*HEADINGS)
    for each in found:
        table.add_row(*row(each))
    console = Console(width=180)
    console.print(table)
    for line in summary(found):
        console.print(line, highlight=False, soft_wrap=True)


def keep_all(registry: Registry, systems: Sequence[str], engine: Executor, seeds_max: int) -> int:
    """Regenerate the corpus, and list the entries that were not found again."""
    written, left = write_corpus(registry, systems, CORPUS, engine=engine, seeds_max=seeds_max, report=report)
    for path in written:
        print(f"written: {path.relative_to(CORPUS)}")
    for path in left:
        print(f"not found again: {path.relative_to(CORPUS)}")
    return 1 if left else 0


def write_matrix(registry: Registry, systems: Sequence[str], engine: Executor) -> int:
    """Compute the kill matrices and print their weaknesses. Only those of built-in systems are written."""
    problems = []
    for system, kills in measure(registry, systems, engine=engine, report=report).items():
        if not registry.command_line_origin(system):
            store_kills(with_provenance(kills, system, registry), MATRIX / f"{system}.json")
        problems += [f"{system}: {problem}" for problem in weaknesses(registry, system, kills)]
    print(*problems, sep="\n", end="\n" if problems else "")
    return int(bool(problems))


def main() -> int:
    """Run the command line, and return the exit status."""
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("systems", nargs="*", metavar="SYSTEM", help="system names or modules (default: all)")
    parser.add_argument("--jobs", type=int, default=2, help="processes")
    parser.add_argument("--seeds-max", type=int, default=SEEDS_MAX, help="seed limit of each search")
    parser.add_argument("--keep", action="store_true", help="regenerate the corpus of shrunk failures")
    parser.add_argument("--matrix", action="store_true", help="only write the kill matrix")
    options = parser.parse_args()
    try:
        registry = open_registry(options.systems)
        systems = [registry.system(name).name for name in options.systems] or list(registry.systems)
    except UsageError as error:
        parser.error(str(error))
    engine = Local(options.jobs, hang_s=HANG_S)
    try:
        if options.keep:
            return keep_all(registry, systems, engine, options.seeds_max)
        status = write_matrix(registry, systems, engine)
        if options.matrix:
            return status
        found = calibrate(registry, systems, engine=engine, seeds_max=options.seeds_max, report=report)
    finally:
        engine.cancel()
    show(found)
    return status or int(any(each.found < each.searches for each in found))


if __name__ == "__main__":
    sys.exit(main())
