"""Measure `upheld replay` as a regression test, on the saved failures of the shipped mutants.

    python benchmarks/replays.py [--edit NAME ...] [--store FOLDER] [--every N] [SYSTEM ...]

After each harmless edit to the nodes (`draw`, `message`, `timer`), the failure must still be refuted. After `fix`, which
removes the mutant, the replay must pass. The failures are those of the corpus, or those in a store. The exit status is 1
if a target is missed.
"""

from __future__ import annotations

import argparse
import dataclasses
import sys
import tempfile
import time
from collections import Counter
from collections.abc import Iterator, Sequence
from contextlib import contextmanager
from functools import cache
from pathlib import Path
from statistics import median
from typing import Any, Final
from unittest.mock import patch

from msgspec.structs import replace

from upheld import Context, Message, Outbox, System, Variant
from upheld.claims.groups import CORPUS
from upheld.claims.registry import open_registry
from upheld.claims.replay import ReplayResult
from upheld.claims.worlds import SimulatorWorld
from upheld.harness.plan import Plan, read_plan, write_plan
from upheld.harness.world import ReplayOptions
from upheld.impl.node import MS

EDITS: Final = ("draw", "message", "timer", "fix")
REFUTED_MIN: Final = 0.85
CPU_MAX_S: Final = 10.0
UNUSED_TIMER: Final = "unused"


class Unused(Message, frozen=True):
    """A message that its receiver ignores."""


@cache
def edit_class(node: type[Any], edit: str) -> type[Any]:
    """Return a node class with a harmless edit. At each start it draws a number, greets its peers or sets a timer."""

    class Edited(node):  # type: ignore[misc]  # the class is known only at run time
        def __init__(self, context: Context) -> None:
            if edit == "draw":
                context.rng.below(10)
            super().__init__(context)
            self.__greeted = [peer for peer in context.peers if peer != context.id and edit == "message"]

        def on_start(self, out: Outbox) -> None:
            if edit == "timer":
                out.set_timer(UNUSED_TIMER, MS)
            for peer in self.__greeted:
                out.send(peer, Unused())
            super().on_start(out)

        def on_message(self, sender: str, message: Message, out: Outbox) -> None:
            if not isinstance(message, Unused):
                super().on_message(sender, message, out)

        def on_timer(self, name: str, out: Outbox) -> None:
            if name != UNUSED_TIMER:
                super().on_timer(name, out)

    return Edited


@contextmanager
def edited(edit: str) -> Iterator[None]:
    """Apply a harmless edit to the nodes of every variant, after its mutants."""
    original = System.variant

    def variant(system: System, name: str, mutants: Sequence[str] = ()) -> Variant:
        plain = original(system, name, mutants)
        return dataclasses.replace(plain, nodes=edit_class(plain.nodes, edit))

    with patch.object(System, "variant", original if edit == "fix" else variant):
        yield


def replay_edited(plan: Plan, edit: str) -> tuple[ReplayResult, float]:
    """Return the result of a replay after the edit, and its CPU time in seconds."""
    plan = replace(plan, mutants=() if edit == "fix" else plan.mutants, expect=replace(plan.expect, source="edited"))
    with tempfile.TemporaryDirectory() as folder, edited(edit):
        path = Path(folder, "plan.json")
        path.write_bytes(write_plan(plan))
        started_s = time.process_time()
        result = SimulatorWorld.replay(path, ReplayOptions(store=Path(folder), saves_copy=False))
        return result, time.process_time() - started_s


def measure(plans: Sequence[Plan], edit: str) -> bool:
    """Print the replays that needed a search and the totals of one edit. Return whether the targets are met."""
    verdicts: Counter[str] = Counter()
    exact: Counter[str] = Counter()
    times_s = []
    for plan in plans:
        result, cpu_s = replay_edited(plan, edit)
        verdicts[result.verdict] += 1
        exact[result.results[0].verdict] += 1
        times_s.append(cpu_s)
        if (nearby := result.nearby) is not None:
            name = f"{plan.system} {'+'.join(plan.mutants)}"
            counts = f"{nearby.passed} of {nearby.runs} nearby passed"
            print(f"  {name:<58} {result.verdict:<9} {cpu_s:5.1f} s  {counts}  {nearby.reason[:100]}", flush=True)
    wanted = "upheld" if edit == "fix" else "refuted"
    share = verdicts[wanted] / len(plans)
    print(
        f"{edit}: {verdicts[wanted]} of {len(plans)} {wanted} ({share:.1%}), {exact[wanted]} by the exact replay alone, "
        f"{verdicts['undecided']} undecided; CPU s: median {median(times_s):.1f}, largest {max(times_s):.1f}",
        flush=True,
    )
    return share >= (1 if edit == "fix" else REFUTED_MIN) and max(times_s) <= CPU_MAX_S


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("systems", nargs="*", metavar="SYSTEM", help="all by default")
    parser.add_argument("--edit", action="append", choices=EDITS, help="all by default")
    parser.add_argument("--store", type=Path, help="replay the mutant failures in this store instead of the corpus")
    parser.add_argument("--every", type=int, default=1, metavar="N", help="take only every N-th failure")
    options = parser.parse_intermixed_args()
    paths = options.store.glob("*/*/plan.json") if options.store else CORPUS.glob("*/refuted/*.plan.json")
    plans = [plan for plan in map(read_plan, sorted(paths)) if plan.mutants and plan.expect.anomaly]
    plans = [plan for plan in plans if plan.system in (options.systems or [plan.system])][:: options.every]
    if not plans:
        parser.error("there is no saved failure of a mutant")
    open_registry()  # imports are not part of the first replay's time
    results = [measure(plans, edit) for edit in options.edit or EDITS]
    return int(not all(results))


if __name__ == "__main__":
    sys.exit(main())
