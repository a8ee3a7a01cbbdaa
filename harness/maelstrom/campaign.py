"""Tests a Maelstrom program: chooses a time mode, runs seeds until one fails, and shrinks the failure."""

from __future__ import annotations

import dataclasses
import os
import tempfile
from collections import Counter
from collections.abc import Callable, Generator, Mapping, Sequence
from contextlib import ExitStack, closing, suppress
from dataclasses import dataclass
from hashlib import blake2b
from pathlib import Path
from typing import Any, Final, Literal

from msgspec.structs import replace

from ...checkers.verdict import Refuted, Undecided, Upheld, Verdict, finding_fields, is_vacuous
from ...histories.errors import NondeterministicRun, UsageError
from ...usercode.stopping import RunControl, controlling
from ..campaigns.executors import available_cores
from ..campaigns.lookahead import Lookahead
from ..campaigns.store import Store, clear_running
from ..plan import Plan, Program, Timing, write_plan
from ..programs.command import is_go_binary
from ..programs.go.build import forget_builds
from ..programs.time_control import UncontrolledTime, time_mode_name
from ..shrinking.failure import Failure, Preconditions, allowed_sizes, anomaly_time_ns, recovery_ns
from ..shrinking.shrink import CHEAP_STRATEGIES, shrink
from ..stopped_runs import check_after_stop, stopped_verdict
from ..transactions import FRONTIER, with_levels
from .plans import Setup, read_settings
from .runs import ProgramRun
from .workloads import workload_named
from .world import MaelstromResult, MaelstromWorld

GO_BINARY_ADVICE: Final = "to run Go in virtual time, pass the package instead of a binary, as in --bin ./cmd/node"


def run_campaign(
    setup: Setup,
    modes: Sequence[Timing],
    store: Store,
    *,
    is_forced: bool = False,
    seeds: range = range(1),
    starts_max: int,
    progress: Callable[[str], None] = lambda _: None,
    trace: Literal["notes", "full"] = "notes",
    control: RunControl | None = None,
    jobs: int | None = 1,
    keep_going: bool = False,
    accepts_undecided: bool = False,
) -> MaelstromResult | None:
    """Run the plan of each seed until one fails, using the first time mode that works. Every run is saved.

    Unless `is_forced` is set, the program may request another time mode. If `jobs` is None, runs in virtual time use
    all cores. Return None if `control` stopped it before there was anything to check.

    Raises:
        UsageError: The setup is invalid, the program does not start, or no time mode works.
    """
    forget_builds()
    result, outcomes = None, Counter[type[Verdict]]()
    with ExitStack() as stack:
        control = stack.enter_context(controlling(control))
        chooser = _TimeModeChooser(list(modes), is_forced, store, progress, trace, control)
        runs = stack.enter_context(closing(_run_seeds(setup, seeds, chooser, jobs)))
        with control.stoppable():
            for checked in runs:
                outcomes[type(checked.verdict)] += 1
                if result is None or _replaces(
                    checked.verdict, result.checked.verdict, accepts_undecided=accepts_undecided
                ):
                    result = MaelstromResult(checked, None)
                folder = _save(checked, store, control)
                if result.checked is checked:
                    result = dataclasses.replace(result, folder=folder)
                if checked.anomaly:
                    break
        if not keep_going:
            runs.close()  # ends the workers
        if chooser.stopped and (prefix := _check_stopped_run(chooser.stopped[0], store, control)):
            outcomes.update([Refuted] if prefix.checked.anomaly else [])
            result = prefix if prefix.checked.anomaly or result is None else result
        if result is None:
            return None
        if result.checked.anomaly and result.checked.program.time != "real" and not control.stopped_by:
            result = _Shrinker(result, starts_max, progress, control).shrink(outcomes.total())
        if result.checked.anomaly:
            if keep_going:
                with control.after_failure():
                    for checked in runs:
                        outcomes[type(checked.verdict)] += 1
                        _save(checked, store, control)
            result = dataclasses.replace(result, folder=_save(result.checked, store, control))  # it becomes `latest`
        elif control.stopped_by or control.store_error:
            done = f"after {outcomes.total():,} of {len(seeds):,} runs, none of which failed"
            reason = f"{control.reason} {done}" if control.stopped_by else "no run failed, but a run could not be saved"
            verdict = Undecided(reason, **finding_fields(result.checked.verdict))
            result = dataclasses.replace(result, checked=dataclasses.replace(result.checked, verdict=verdict))
        return dataclasses.replace(
            result,
            runs=outcomes.total(),
            failed_runs=outcomes[Refuted],
            undecided_runs=outcomes[Undecided],
            rejected_modes=tuple(chooser.rejected_modes),
        )


def _check_stopped_run(check: Callable[[], ProgramRun], store: Store, control: RunControl) -> MaelstromResult | None:
    """Check and save the run that was in progress when `control` stopped, or return None if that takes too long."""
    if (checked := check_after_stop(check, control)) is None:
        return None
    checked = dataclasses.replace(checked, verdict=stopped_verdict(checked.verdict, control))
    clear_running(store)
    return MaelstromResult(checked, _save(checked, store, control), stop_reason=control.reason * bool(checked.anomaly))


def _run_seeds(setup: Setup, seeds: range, chooser: _TimeModeChooser, jobs: int | None) -> Generator[ProgramRun]:
    """Yield the run of each seed, in order."""
    control = chooser.control
    with (
        tempfile.TemporaryDirectory(prefix="upheld-", ignore_cleanup_errors=True) as temporary,
        Lookahead(jobs or available_cores(), seeds, control.notify) as lookahead,
    ):
        for seed in seeds:
            if control.should_stop():
                return
            program = replace(setup.program, time=chooser.modes[0])
            checked, plan = None, replace(setup.plan(seed), program=program)
            if lookahead.is_worthwhile(seed) and (jobs or program.time != "real"):
                chooser.progress(f"seed {seed}")
                world = MaelstromWorld(trace=chooser.trace, prefers_cooperative=not chooser.is_forced)
                checked = lookahead.result(_Work(setup, program, plan.settings, world, {**os.environ}, temporary), seed)
            if checked is None:
                checked = chooser.run(plan)
            else:  # msgspec recognizes defaults by identity, so an unpickled plan would be saved with other bytes
                checked = dataclasses.replace(checked, run=dataclasses.replace(checked.run, plan=plan))
            if checked.anomaly == "not-started" and not checked.run.evidence.trace.of_kind("restart"):
                assert isinstance(checked.verdict, Refuted)
                raise UsageError(
                    "\n    ".join((f"the program does not start: {checked.verdict.anomaly}", *checked.log_tail))
                )
            yield checked


@dataclass(frozen=True)
class _Work:
    """Runs one seed in a worker. The nodes get the parent's environment, and the parent removes the temporary folder."""

    setup: Setup
    program: Program
    settings: Mapping[str, Any]
    world: MaelstromWorld
    environment: dict[str, str]
    temporary: str

    def __call__(self, seed: int) -> ProgramRun:
        os.environ.clear()
        os.environ.update(self.environment)
        tempfile.tempdir = self.temporary
        return self.world.run(replace(self.setup.plan(seed), program=self.program, settings=self.settings))


def _save(checked: ProgramRun, store: Store, control: RunControl) -> Path | None:
    """Save a run and return its folder, or None if the store cannot be written."""
    with control.saving(store.root):
        return MaelstromWorld.save(checked, store.root, _name(checked))
    return None


def _replaces(verdict: Verdict, earlier: Verdict, *, accepts_undecided: bool = False) -> bool:
    """Return whether a run decides the campaign instead of an earlier one. Vacuous runs only leave the count."""
    if isinstance(verdict, Refuted):
        return True
    if accepts_undecided:
        return isinstance(verdict, Upheld)
    return not is_vacuous(verdict) and (isinstance(earlier, Upheld) or is_vacuous(earlier))


def _name(checked: ProgramRun) -> str:
    """Return a folder name that is unique to this run of this program."""
    plan = checked.run.plan
    content = write_plan(replace(plan, program=replace(checked.program, home="."))) + checked.run.digest.encode()
    return f"{plan.workload}-{plan.seed}-{blake2b(content, digest_size=4).hexdigest()}"


@dataclass
class _TimeModeChooser:
    """The remaining time modes. If one turns out not to work, the run is discarded and restarted with the next."""

    modes: list[Timing]
    is_forced: bool
    store: Store
    progress: Callable[[str], None]
    trace: Literal["notes", "full"]
    control: RunControl
    rejected_modes: list[str] = dataclasses.field(default_factory=list)
    stopped: list[Callable[[], ProgramRun]] = dataclasses.field(default_factory=list)

    def run(self, plan: Plan) -> ProgramRun:
        assert plan.program is not None
        mode = self.modes[0]
        self.progress(title := f"seed {plan.seed}, in {'real' if mode == 'real' else 'virtual'} time")
        program = replace(plan.program, time=mode)
        plan = replace(plan, program=program)
        try:
            with ExitStack() as stack:
                history = None
                with self.control.saving(self.store.root):
                    history = stack.enter_context(self.store.stream(plan))
                world = MaelstromWorld(
                    trace=self.trace,
                    prefers_cooperative=not self.is_forced,
                    history=history,
                    progress=lambda text: self.progress(f"{title}: {text}"),
                    on_stop=self.stopped.append,
                )
                checked = world.run(plan)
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
            if self.modes[0] == "real" and is_go_binary(program):
                self.rejected_modes.append(GO_BINARY_ADVICE)
            return self.run(plan)
        clear_running(self.store)
        return checked


class _Shrinker:
    """Shrinks a failure within a limit on process starts."""

    def __init__(
        self, result: MaelstromResult, starts_max: int, progress: Callable[[str], None], control: RunControl
    ) -> None:
        plan = result.checked.run.plan
        self._result, self._progress, self._control = result, progress, control
        self._starts, self._starts_max = 0, starts_max
        self._latest = result.checked
        needs_final_reads = workload_named(plan.workload).converges and result.checked.verdict.checker not in {
            "protocol",
            "availability",
        }
        self._preconditions = Preconditions(
            sizes=allowed_sizes(tuple(range(plan.nodes)), plan),
            recovery_ns=recovery_ns(plan) if needs_final_reads else (0, 0),
            reads_all=needs_final_reads,
        )

    def shrink(self, run: int) -> MaelstromResult:
        """Return the result with the shrunk failure, which is run once more to check that it is reproducible."""
        original = final = self._result.checked
        assert isinstance(original.verdict, Refuted)
        summary = original.verdict.anomaly.explanation[0]
        self._control.announce_failure(original.run.plan.workload, run, summary, self._result.folder)
        depends_on_ratio = original.anomaly == "unavailable" and read_settings(original.run.plan).availability < 1
        shrinks, repeats = self._starts_max > 0 and not depends_on_ratio, False
        with self._control.stoppable(), suppress(NondeterministicRun, UncontrolledTime, MemoryError):
            if shrinks:
                shrink(
                    self._failure(original),
                    self._reproduce,
                    is_out_of_budget=lambda: self._starts >= self._starts_max,
                    strategies=CHEAP_STRATEGIES,
                )
            final = MaelstromWorld(trace="full").run(self._latest.run.plan)
            repeats = final.run.digest == self._latest.run.digest
        final = final if repeats else self._latest
        if self._latest is not original:  # a few transactions satisfy levels that the program does not
            verdict = with_levels(final.verdict, original.verdict.evidence.get(FRONTIER), "before shrinking")
            final = dataclasses.replace(final, verdict=verdict)
        return dataclasses.replace(
            self._result,
            checked=final,
            repeats=None if self._control.stopped_by else repeats,
            stop_reason=self._control.reason,
            original_folder=None if self._latest is original else self._result.folder,
            starts=self._starts,
            hit_start_limit=shrinks and self._starts >= self._starts_max,
        )

    def _reproduce(self, plan: Plan) -> Failure | None:
        self._progress(
            f"shrinking: {self._latest.run.plan.size[0]} operations, {self._starts} of {self._starts_max} starts"
        )
        self._starts += plan.nodes  # counted even if the run raises
        checked = MaelstromWorld().run(plan)
        self._starts += checked.starts - plan.nodes
        if checked.anomaly != self._result.checked.anomaly:
            return None
        self._latest = checked
        return self._failure(checked)

    def _failure(self, checked: ProgramRun) -> Failure:
        assert isinstance(checked.verdict, Refuted)
        return Failure(checked.run, anomaly_time_ns(checked.verdict, checked.run), preconditions=self._preconditions)
