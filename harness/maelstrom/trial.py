"""A program put to the test: find how its time can pass, run it until it fails, and make the failure small."""

from __future__ import annotations

import dataclasses
from collections.abc import Callable, Sequence
from contextlib import suppress
from dataclasses import dataclass
from hashlib import blake2b
from pathlib import Path

from msgspec.structs import replace

from ...checkers.verdict import Refuted, Undecided
from ...histories.errors import NondeterministicRun, UsageError
from ..campaigns.store import Store, clear_running
from ..plan import Plan, Timing, read_plan, write_plan
from ..programs.governor import Ungoverned
from ..shrinking.failure import Basis, Failure, recovery_ns, shown_at, sizes_kept
from ..shrinking.shrink import FRUGAL, shrink
from .plans import Setup, terms_of
from .runs import ProgramRun, keep, run_program
from .workloads import workload_named


@dataclass(frozen=True)
class Trial:
    """What came of it.

    Attributes:
        made: the run that decides: the one that fails, made small; else the first that is undecided; else the last.
        folder: where that is kept.
        runs: how many seeds were tried.
        repeats: whether its plan gave the same run again; None where nobody has tried.
        given_up: why each better way of letting time pass did not work.
        starts: how many processes shrinking took.
        is_spent: whether the budget for those ended it.
    """

    made: ProgramRun
    folder: Path
    runs: int = 1
    repeats: bool | None = None
    given_up: tuple[str, ...] = ()
    starts: int = 0
    is_spent: bool = False


def try_program(
    setup: Setup,
    ways: Sequence[Timing],
    store: Store,
    *,
    is_forced: bool = False,
    seeds: range = range(1),
    starts_max: int,
    progress: Callable[[str], None] = lambda _: None,
) -> Trial:
    """Run the plans of these seeds until one fails, in the first of these ways that works; every run is kept.

    Unless the way `is_forced`, a program may offer another.

    Raises:
        UsageError: the setup makes no sense, the program does not start, or none of the ways works.
    """
    chooser = _Chooser(list(ways), is_forced, store, progress)
    trial = None
    for runs, seed in enumerate(seeds, 1):
        made = chooser.run(setup.plan(seed))
        if made.anomaly == "not-started" and not made.run.evidence.trace.of_kind("restart"):
            assert isinstance(made.verdict, Refuted)
            raise UsageError("\n    ".join((f"the program does not start: {made.verdict.anomaly}", *made.last_words)))
        folder = keep(made, store, _name(made))
        if trial is None or made.anomaly or not isinstance(trial.made.verdict, Undecided):
            trial = Trial(made, folder)
        trial = dataclasses.replace(trial, runs=runs, given_up=tuple(chooser.given_up))
        if made.anomaly:
            return trial if made.program.time == "real" else _Shrinker(trial, starts_max, progress).smallest(store)
    assert trial is not None, "there is a seed"
    return trial


def replay_plan(path: Path, store: Store) -> Trial:
    """Run the plan in this file again.

    Raises:
        UsageError: it makes no sense, or its program cannot be run as it says.
    """
    plan = read_plan(path)
    assert plan.program is not None
    program = replace(plan.program, home=str((path.parent / plan.program.home).resolve()))
    try:
        made = run_program(replace(plan, program=program), trace="notes" if program.time == "real" else "full")
    except Ungoverned as error:
        raise UsageError(f"{path}: the time {program.time!r} does not work for its program: {error}") from error
    repeats = made.run.digest == plan.expect.digest if plan.expect.digest else None
    return Trial(made, keep(made, store, f"replay-{made.run.digest[:12]}"), repeats=repeats)


def _name(made: ProgramRun) -> str:
    """Only the same run of the same program has the same name."""
    plan = made.run.plan
    told = write_plan(replace(plan, program=replace(made.program, home="."))) + made.run.digest.encode()
    return f"{plan.workload}-{plan.seed}-{blake2b(told, digest_size=4).hexdigest()}"


@dataclass
class _Chooser:
    """The ways that are left. A run in which one turns out not to work counts for nothing, and begins again."""

    ways: list[Timing]
    is_forced: bool
    store: Store
    progress: Callable[[str], None]
    given_up: list[str] = dataclasses.field(default_factory=list)

    def run(self, plan: Plan) -> ProgramRun:
        assert plan.program is not None
        way = self.ways[0]
        self.progress(f"seed {plan.seed}, in {'real' if way == 'real' else 'virtual'} time")
        plan = replace(plan, program=replace(plan.program, time=way))
        try:
            with self.store.stream(plan) as history:
                made = run_program(plan, takes_offer=not self.is_forced, history=history)
        except UsageError as error:
            clear_running(self.store)
            if not isinstance(error, Ungoverned):
                raise
            self.ways = [error.instead] if error.instead and not self.is_forced else self.ways[1:]
            if not self.ways:
                raise UsageError(
                    f"the time {way!r} does not work for this program: {error}. Try another --time"
                ) from error
            self.given_up = [] if error.instead == "says" else [*self.given_up, str(error)]
            return self.run(plan)
        clear_running(self.store)
        return made


class _Shrinker:
    """Counts process starts while a failure is made small."""

    def __init__(self, trial: Trial, starts_max: int, progress: Callable[[str], None]) -> None:
        plan = trial.made.run.plan
        self._trial, self._progress = trial, progress
        self._starts, self._starts_max = 0, starts_max
        self._latest = trial.made
        is_about_end = workload_named(plan.workload).converges and trial.made.verdict.checker not in {
            "protocol",
            "availability",
        }
        self._basis = Basis(
            sizes=sizes_kept(tuple(range(plan.nodes)), plan),
            recovery_ns=recovery_ns(plan) if is_about_end else (0, 0),
            reads_all=is_about_end,
        )

    def smallest(self, store: Store) -> Trial:
        """The trial with its smallest failure, which has been run once more to see whether it repeats."""
        found = made = self._trial.made
        is_of_share = found.anomaly == "unavailable" and terms_of(found.run.plan).availability < 1
        shrinks, repeats = self._starts_max > 0 and not is_of_share, False
        with suppress(NondeterministicRun, Ungoverned):
            if shrinks:
                shrink(
                    self._failure(found),
                    self._reproduce,
                    is_spent=lambda: self._starts >= self._starts_max,
                    strategies=FRUGAL,
                )
            made = run_program(self._latest.run.plan, trace="full")
            repeats = made.run.digest == self._latest.run.digest
        made = made if repeats else self._latest
        return dataclasses.replace(
            self._trial,
            made=made,
            folder=keep(made, store, _name(made)),
            repeats=repeats,
            starts=self._starts,
            is_spent=shrinks and self._starts >= self._starts_max,
        )

    def _reproduce(self, plan: Plan) -> Failure | None:
        self._progress(
            f"shrinking: {self._latest.run.plan.size[0]} operations, {self._starts} of {self._starts_max} starts"
        )
        self._starts += plan.nodes  # also of a run that does not come to its end
        made = run_program(plan)
        self._starts += made.starts - plan.nodes
        if made.anomaly != self._trial.made.anomaly:
            return None
        self._latest = made
        return self._failure(made)

    def _failure(self, made: ProgramRun) -> Failure:
        assert isinstance(made.verdict, Refuted)
        return Failure(made.run, shown_at(made.verdict, made.run), basis=self._basis)
