"""The corpus of minimal failures: which there should be, and how they are found, made minimal and written.

Of each mutant of a reference one failure is kept, the first that seeds show; of each other variant, one for each of its
claims. What shows a *sometimes* claim is kept of all variants, as if it were a failure. Each is two files: the plan, and the
history of its run.
"""

from __future__ import annotations

import tempfile
from collections.abc import Iterator, Sequence
from dataclasses import dataclass
from pathlib import Path
from typing import Final

import msgspec
from msgspec.structs import replace

from ..harness.campaigns.engines import Engine, Job
from ..harness.campaigns.options import Options
from ..harness.campaigns.store import Store, write_atomically
from ..harness.plan import Plan, read_plan, write_plan
from ..harness.simulator.run import Run, run_plan
from ..histories.formats import jsonl
from ..histories.history import History
from .groups import run_groups
from .registry import Registry
from .zoo import SEEDS_MAX, STARTS, MutantSearch, Tell, groups_of, mutations_to_run, refutable, showable, work_off

OTHERS_MAX: Final = 200
"""How many seeds a claim may take that another variant refutes, or does not: nobody has said that it must."""


class Files(msgspec.Struct, frozen=True):
    """The two files of a failure, as bytes."""

    plan: bytes
    history: bytes


@dataclass(frozen=True)
class Keeping:
    """The work of finding a failure and making it minimal."""

    search: MutantSearch

    def __call__(self, begin: int) -> Files | None:
        """The files of the first failure from that seed on; None: there is none."""
        found = self.search(begin)
        if found.seed is None:
            return None
        group = self.search.groups[found.group]
        with tempfile.TemporaryDirectory() as folder:
            kept = self.search.minimising(found, Store(Path(folder)))(found.seed)
            assert kept.folder is not None, "a store keeps what it is given"
            plan = read_plan(kept.folder / "plan.json")
        plan = replace(
            plan, module="", expect=replace(plan.expect, source="")
        )  # it outlives the code that it failed with
        return Files(write_plan(plan), with_origin(run_plan(plan, group.system), found.seed))


def with_origin(run: Run, seed: int) -> bytes:
    """The history of a minimal failure, with a header that says where it came from."""
    history = run.evidence.history
    header = replace(history.header, note=_origin(run.plan, seed))
    return b"".join(jsonl.write(History(history.columns, header=header)))


def _origin(plan: Plan, seed: int) -> str:
    built = "+".join((plan.variant, *plan.mutants))
    ((claim, kind),) = plan.expect.anomaly.items()
    return f"the minimal failure of {claim} in {plan.system} {built} ({kind}), first shown by the plan of seed {seed}"


def expected(registry: Registry, system: str, seeds_max: int = SEEDS_MAX) -> Iterator[tuple[str, MutantSearch]]:
    """What should be kept of a system: its folder and name, and the search that finds it."""
    for variant in registry.system(system).variants:
        if variant == "reference":
            for mutation in mutations_to_run(registry, system):
                name = "+".join(mutation.names)
                yield f"refuted/{name}", MutantSearch(groups_of(registry, system, mutation.names), seeds_max)
        failing = () if variant == "reference" else refutable(registry, system, variant)
        for verdict, claims in (("refuted", failing), ("upheld", showable(registry, system, variant))):
            for claim in claims:
                groups = tuple(run_groups([claim], registry, Options(variant=variant)))
                yield f"{verdict}/{variant}-{claim.id}", MutantSearch(groups, min(seeds_max, OTHERS_MAX))


def keep(
    registry: Registry,
    systems: Sequence[str],
    corpus: Path,
    *,
    engine: Engine,
    seeds_max: int = SEEDS_MAX,
    report: Tell = lambda _: None,
) -> tuple[list[Path], list[Path]]:
    """Find the failures of these systems, and write them over those that the corpus has; the same ones every time.

    Args:
        registry: where systems and claims are found.
        systems: their names.
        corpus: the folder; the files go to `<system>/refuted/`, and to `<system>/upheld/` where they show a *sometimes*.
        engine: does the work.
        seeds_max: how many seeds a failure may take.
        report: is told what has been done.

    Returns:
        The plans that were written; and those that were in the corpus and were not found again, which are left there.

    Raises:
        RuntimeError: a search killed its worker, or hung.
    """
    jobs, paths = [], {}
    for system in systems:
        for name, search in expected(registry, system, seeds_max):
            key = f"{system} {name}"
            paths[key] = corpus / system / f"{name}.plan.json"
            jobs.append(Job(key, Keeping(search), STARTS[:1]))
    found = set()

    def write(key: str, files: Files | None) -> None:
        if files is not None:
            paths[key].parent.mkdir(parents=True, exist_ok=True)
            write_atomically(paths[key], files.plan)
            write_atomically(history_beside(paths[key]), files.history)
            found.add(key)

    work_off(engine, jobs, report, write)
    written = [path for key, path in paths.items() if key in found]
    before = {path for system in systems for path in (corpus / system).rglob("*.plan.json")}
    return written, sorted(before - set(written))


def history_beside(plan: Path) -> Path:
    """Where the history of a kept plan is."""
    return plan.with_name(plan.name.removesuffix(".plan.json") + ".jsonl")
