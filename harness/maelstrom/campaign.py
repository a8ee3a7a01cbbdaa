"""Tests a Maelstrom program: chooses a time mode, runs seeds until one fails, and shrinks the failure."""

from __future__ import annotations

import dataclasses
from collections.abc import Callable, Sequence
from contextlib import suppress
from dataclasses import dataclass
from hashlib import blake2b

from msgspec.structs import replace

from ...checkers.verdict import Refuted, Undecided
from ...histories.errors import NondeterministicRun, UsageError
from ..campaigns.store import Store, clear_running
from ..plan import Plan, Timing, write_plan
from ..programs.time_control import UncontrolledTime, time_mode_name
from ..shrinking.failure import Failure, Preconditions, allowed_sizes, anomaly_time_ns, recovery_ns
from ..shrinking.shrink import FRUGAL, shrink
from .plans import Setup, read_settings
from .runs import ProgramRun
from .workloads import workload_named
from .world import MaelstromResult, MaelstromWorld


def run_campaign(
    setup: Setup,
    modes: Sequence[Timing],
    store: Store,
    *,
    is_forced: bool = False,
    seeds: range = range(1),
    starts_max: int,
    progress: Callable[[str], None] = lambda _: None,
) -> MaelstromResult:
    """Run the plan of each seed until one fails, using the first time mode that works. Every run is saved.

    Unless `is_forced` is set, the program may request another time mode.

    Raises:
        UsageError: The setup is invalid, the program does not start, or no time mode works.
    """
    chooser = _TimeModeChooser(list(modes), is_forced, store, progress)
    result = None
    for runs, seed in enumerate(seeds, 1):
        made = chooser.run(setup.plan(seed))
        if made.anomaly == "not-started" and not made.run.evidence.trace.of_kind("restart"):
            assert isinstance(made.verdict, Refuted)
            raise UsageError("\n    ".join((f"the program does not start: {made.verdict.anomaly}", *made.log_tail)))
        folder = MaelstromWorld.save(made, store.root, _name(made))
        if result is None or made.anomaly or not isinstance(result.checked.verdict, Undecided):
            result = MaelstromResult(made, folder)
        result = dataclasses.replace(result, runs=runs, rejected_modes=tuple(chooser.rejected_modes))
        if made.anomaly:
            return result if made.program.time == "real" else _Shrinker(result, starts_max, progress).smallest(store)
    assert result is not None, "seeds must not be empty"
    return result


def _name(made: ProgramRun) -> str:
    """Return a folder name that is unique to this run of this program."""
    plan = made.run.plan
    content = write_plan(replace(plan, program=replace(made.program, home="."))) + made.run.digest.encode()
    return f"{plan.workload}-{plan.seed}-{blake2b(content, digest_size=4).hexdigest()}"


@dataclass
class _TimeModeChooser:
    """The remaining time modes. If one turns out not to work, the run is discarded and restarted with the next."""

    modes: list[Timing]
    is_forced: bool
    store: Store
    progress: Callable[[str], None]
    rejected_modes: list[str] = dataclasses.field(default_factory=list)

    def run(self, plan: Plan) -> ProgramRun:
        assert plan.program is not None
        mode = self.modes[0]
        self.progress(f"seed {plan.seed}, in {'real' if mode == 'real' else 'virtual'} time")
        plan = replace(plan, program=replace(plan.program, time=mode))
        try:
            with self.store.stream(plan) as history:
                made = MaelstromWorld(takes_offer=not self.is_forced, history=history).run(plan)
        except UsageError as error:
            clear_running(self.store)
            if not isinstance(error, UncontrolledTime):
                raise
            self.modes = [error.instead] if error.instead and not self.is_forced else self.modes[1:]
            if not self.modes:
                raise UsageError(
                    f"time mode {time_mode_name(mode)!r} does not work for this program: {error}. Try another --time"
                ) from error
            self.rejected_modes = [] if error.instead == "says" else [*self.rejected_modes, str(error)]
            return self.run(plan)
        clear_running(self.store)
        return made


class _Shrinker:
    """Shrinks a failure within a limit on process starts."""

    def __init__(self, trial: MaelstromResult, starts_max: int, progress: Callable[[str], None]) -> None:
        plan = trial.checked.run.plan
        self._trial, self._progress = trial, progress
        self._starts, self._starts_max = 0, starts_max
        self._latest = trial.checked
        is_about_end = workload_named(plan.workload).converges and trial.checked.verdict.checker not in {
            "protocol",
            "availability",
        }
        self._basis = Preconditions(
            sizes=allowed_sizes(tuple(range(plan.nodes)), plan),
            recovery_ns=recovery_ns(plan) if is_about_end else (0, 0),
            reads_all=is_about_end,
        )

    def smallest(self, store: Store) -> MaelstromResult:
        """Return the result with the shrunk failure, which is run once more to check that it is reproducible."""
        found = made = self._trial.checked
        is_of_share = found.anomaly == "unavailable" and read_settings(found.run.plan).availability < 1
        shrinks, repeats = self._starts_max > 0 and not is_of_share, False
        with suppress(NondeterministicRun, UncontrolledTime):
            if shrinks:
                shrink(
                    self._failure(found),
                    self._reproduce,
                    is_spent=lambda: self._starts >= self._starts_max,
                    strategies=FRUGAL,
                )
            made = MaelstromWorld(trace="full").run(self._latest.run.plan)
            repeats = made.run.digest == self._latest.run.digest
        made = made if repeats else self._latest
        return dataclasses.replace(
            self._trial,
            checked=made,
            folder=MaelstromWorld.save(made, store.root, _name(made)),
            repeats=repeats,
            starts=self._starts,
            hit_start_limit=shrinks and self._starts >= self._starts_max,
        )

    def _reproduce(self, plan: Plan) -> Failure | None:
        self._progress(
            f"shrinking: {self._latest.run.plan.size[0]} operations, {self._starts} of {self._starts_max} starts"
        )
        self._starts += plan.nodes  # counted even if the run raises
        made = MaelstromWorld().run(plan)
        self._starts += made.starts - plan.nodes
        if made.anomaly != self._trial.checked.anomaly:
            return None
        self._latest = made
        return self._failure(made)

    def _failure(self, made: ProgramRun) -> Failure:
        assert isinstance(made.verdict, Refuted)
        return Failure(made.run, anomaly_time_ns(made.verdict, made.run), preconditions=self._basis)
