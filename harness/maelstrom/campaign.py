"""Tests a Maelstrom program: chooses a time mode, runs seeds until one fails, and shrinks the failure."""

from __future__ import annotations

import dataclasses
import sys
import tempfile
from collections import Counter
from collections.abc import Callable, Iterator, Mapping, Sequence
from contextlib import ExitStack, suppress
from dataclasses import dataclass
from functools import partial
from hashlib import blake2b
from itertools import chain
from math import inf
from pathlib import Path
from typing import Any, Final, Literal

from msgspec.structs import replace

from ...checkers.verdict import Refuted, Undecided, Upheld, Verdict, finding_fields, is_vacuous
from ...histories.errors import NondeterministicRun, UsageError
from ...usercode.stopping import NOTHING_TO_SHRINK, RunControl, controlling
from ..campaigns.executors import available_cores
from ..campaigns.lookahead import Lookahead
from ..campaigns.seed_loop import SeedLoop
from ..campaigns.stop_file import interrupting_at
from ..campaigns.store import Store, clear_running
from ..clients.evidence import ClientEvidence
from ..plan import Expectation, Plan, Program, Timing, read_plan, write_plan
from ..programs.command import check_platform, is_go_binary
from ..programs.go.build import forget_builds
from ..programs.time_control import UncontrolledTime, time_mode_name
from ..shrinking.budget import MAELSTROM_NODES, WORK_MAX, WorkBudget
from ..shrinking.failure import Failure, Preconditions, allowed_sizes, anomaly_time_ns, recovery_ns
from ..shrinking.shrink import CHEAP_STRATEGIES, shrink
from ..simulator.triggers import Observer
from ..stopped_runs import check_after_stop, stopped_verdict
from ..timing import UNIT_NS
from ..transactions import FRONTIER, with_levels
from ..world import ReplayOptions
from .coverage import kinds_begun, with_search_gaps
from .evidence import is_harmless, measure_evidence, require_evidence
from .plans import MAX_START_NS, Setup, read_settings
from .runs import ProgramRun
from .search import Search, calibrate
from .stalls import find_unrepeated_stall, may_have_stalled, stall_preconditions, with_calm_period
from .workloads import workload_named
from .world import MaelstromResult, MaelstromWorld

GO_BINARY_ADVICE: Final = "to run Go in virtual time, pass the package instead of a binary, as in --bin ./cmd/node"
VIRTUAL_TIME_NEEDS_LINUX: Final = "virtual time needs Linux, unless the program itself uses cooperative time"


def run_campaign(
    setup: Setup,
    modes: Sequence[Timing],
    store: Store,
    *,
    is_forced: bool = False,
    seeds: range = range(1),
    starts_max: int | None,
    progress: Callable[[str], None] = lambda _: None,
    trace: Literal["notes", "full"] = "notes",
    control: RunControl | None = None,
    jobs: int | None = 1,
    keep_going: bool = False,
    accepts_undecided: bool = False,
) -> MaelstromResult | None:
    """Run the plan of each seed until one fails, using the first time mode that works.

    Every run is saved, except that a search saves only its failures and the run that decides it.
    Unless `is_forced` is set, the program may request another time mode. If `jobs` is None, runs in virtual time use
    all cores. Return None if `control` stopped it before there was anything to check.
    Shrinking ends after `starts_max` process starts, or if that is None, at the usual limit on work.

    Raises:
        UsageError: The setup is invalid, the program does not start, or no time mode works.
    """
    check_platform(replace(setup.program, time=modes[0]))
    forget_builds()
    with ExitStack() as stack:
        control = stack.enter_context(controlling(control))
        lookahead = stack.enter_context(Lookahead(jobs or available_cores(), seeds, control.notify))
        chooser = _TimeModeChooser(list(modes), is_forced, store, progress, trace, control)
        if sys.platform != "linux" and not is_forced:
            chooser.rejected_modes.append(VIRTUAL_TIME_NEEDS_LINUX)
        runner = _SeedRunner(setup, chooser, lookahead, delegates_real_time=bool(jobs))
        tally = _Tally(setup, store, control, accepts_undecided)

        def shrink_failure() -> None:
            if not keep_going:
                lookahead.close()
            if tally.result is not None and tally.result.checked.program.time != "real":
                tally.result = _Shrinker(tally.result, starts_max, progress, control).shrink(tally.outcomes.total())

        loop = SeedLoop(seeds, tally.add, control, keep_going)
        loop.run(chain(runner.calibrate(), map(runner.run, loop.remaining_seeds())), shrink_failure)
        for checked in runner.check_stopped_runs() if control.stopped_by else ():
            tally.add_stopped(checked)
        return tally.conclude(len(seeds), tuple(chooser.rejected_modes))


@dataclass
class _Tally:
    """Saves and counts the runs of a campaign, and keeps the result of the one that decides it."""

    setup: Setup
    store: Store
    control: RunControl
    accepts_undecided: bool
    result: MaelstromResult | None = None
    outcomes: Counter[type[Verdict]] = dataclasses.field(default_factory=Counter)
    tried: set[str] = dataclasses.field(default_factory=set)
    evidence: ClientEvidence = dataclasses.field(default_factory=ClientEvidence)

    def add(self, checked: ProgramRun) -> bool:
        self.outcomes[type(checked.verdict)] += 1
        self.tried |= kinds_begun(checked.run)
        if not checked.anomaly:
            self.evidence.add(measure_evidence(checked))
        saves = bool(checked.anomaly) or not isinstance(self.setup, Search)
        earlier = self.result.checked.verdict if self.result is not None else None
        if earlier is None or _replaces(checked.verdict, earlier, accepts_undecided=self.accepts_undecided):
            self.result = MaelstromResult(checked, None)  # kept even if saving is interrupted
            self.result = MaelstromResult(checked, self._save(checked) if saves else None)
        elif saves:
            self._save(checked)
        return bool(checked.anomaly)

    def add_stopped(self, checked: ProgramRun) -> None:
        """Add a run that was checked after the campaign had stopped. It is counted only if it failed."""
        if checked.anomaly:
            self.add(checked)
            if self.result is not None and self.result.checked is checked:
                self.result = dataclasses.replace(self.result, stop_reason=self.control.reason)
            return
        checked = dataclasses.replace(checked, verdict=stopped_verdict(checked.verdict, self.control))
        folder = self._save(checked)
        if self.result is None:
            self.result = MaelstromResult(checked, folder)

    def conclude(self, planned: int, rejected_modes: tuple[str, ...]) -> MaelstromResult | None:
        result, control, outcomes = self.result, self.control, self.outcomes
        if result is None:
            return None
        checked = require_evidence(result.checked, self.evidence)
        if isinstance(checked.verdict, Undecided) and isinstance(result.checked.verdict, Upheld):
            outcomes[Undecided] += outcomes.pop(Upheld, 0)  # no run had what all of them together lack
        result = dataclasses.replace(result, checked=checked)
        if isinstance(self.setup, Search) and not result.checked.anomaly:
            verdict = with_search_gaps(result.checked.verdict, self.setup.kinds, self.tried, self.setup.settings.accept)
            checked = dataclasses.replace(result.checked, verdict=verdict)
            result = MaelstromResult(checked, self._save(checked))
        if result.checked.anomaly:
            result = dataclasses.replace(result, folder=self._save(result.checked))  # it becomes `latest`
        elif control.stopped_by or control.store_error:
            done = f"after {outcomes.total():,} of {planned:,} runs, none of which failed"
            reason = f"{control.reason} {done}" if control.stopped_by else "no run failed, but a run could not be saved"
            verdict = Undecided(reason, **finding_fields(result.checked.verdict))
            result = dataclasses.replace(result, checked=dataclasses.replace(result.checked, verdict=verdict))
        return dataclasses.replace(
            result,
            runs=outcomes.total(),
            failed_runs=outcomes[Refuted],
            undecided_runs=outcomes[Undecided],
            rejected_modes=rejected_modes,
        )

    def _save(self, checked: ProgramRun) -> Path | None:
        """Save a run and return its folder, or None if the store cannot be written."""
        checked = require_evidence(checked, self.evidence)
        with self.control.saving(self.store.root):
            return MaelstromWorld.save(checked, self.store.root, _name(checked))
        return None


@dataclass
class _SeedRunner:
    """Runs seeds in this process or in workers."""

    setup: Setup
    chooser: _TimeModeChooser
    lookahead: Lookahead
    delegates_real_time: bool

    def calibrate(self) -> Iterator[ProgramRun]:
        """Make the runs that a search needs before it can draw plans.

        Yield the first that violates the protocol under the requested faults. The runs are too short for other checks.
        """
        search, failures = self.setup, list[ProgramRun]()
        if not isinstance(search, Search):
            return

        def run(plan: Plan, observers: Mapping[str, Observer]) -> ProgramRun:
            checked = self._run_here(plan, observers, "measuring the timeouts")
            if (
                checked.anomaly
                and checked.verdict.checker == "protocol"
                and kinds_begun(checked.run) <= {*search.kinds}
            ):
                failures.append(checked)
            return checked

        self.setup = calibrate(search, run)
        yield from failures[:1]

    def run(self, seed: int) -> ProgramRun:
        """Run the plan of a seed. Repeat it with more time if the nodes start slowly or may have stalled."""
        setup = self.setup
        checked = self._run_first(seed)
        if not isinstance(setup, Search) and (start_ns := _slow_start_ns(checked)):
            setup = dataclasses.replace(setup, start_ns=start_ns)
            checked = self._run_here(replace(setup.plan(seed), expect=setup.expectation(seed)))
        could_get_worse = is_harmless(checked.verdict) or (setup.settings.needs_majority and not checked.anomaly)
        if could_get_worse and may_have_stalled(checked.run):
            longer = self._run_here(replace(with_calm_period(setup, seed), expect=setup.expectation(seed)))
            if not is_harmless(longer.verdict):
                return longer
            if (stall := find_unrepeated_stall(checked.run, longer.run, setup.stall_ns)) is not None:
                return dataclasses.replace(checked, verdict=stall)
        return checked

    def _run_first(self, seed: int) -> ProgramRun:
        chooser, checked = self.chooser, None
        program = replace(self.setup.program, time=chooser.modes[0])
        plan = replace(self.setup.plan(seed), program=program, expect=self.setup.expectation(seed))
        if self.lookahead.is_worthwhile(seed) and (self.delegates_real_time or program.time != "real"):
            chooser.progress(f"seed {seed}")
            world = MaelstromWorld(trace=chooser.trace, prefers_cooperative=not chooser.is_forced)
            work = _Work(self.setup, program, plan.settings, world, self.lookahead.workers.stop_file)
            checked = self.lookahead.result(work, seed)
        if checked is None or checked.is_stopped:
            return self._run_here(plan)
        # msgspec recognizes defaults by identity, so an unpickled plan would be saved with other bytes
        return _require_start(dataclasses.replace(checked, run=dataclasses.replace(checked.run, plan=plan)))

    def _run_here(self, plan: Plan, observers: Mapping[str, Observer] | None = None, title: str = "") -> ProgramRun:
        return _require_start(self.chooser.run(plan, observers, title or f"seed {plan.seed}"))

    def check_stopped_runs(self) -> list[ProgramRun]:
        """Return the runs that were in progress in any process, and the failures of workers that were ahead."""
        runs: list[ProgramRun] = []
        checked = chain((check() for check in self.chooser.stopped), self.lookahead.drain())
        check_after_stop(partial(runs.extend, checked), self.chooser.control)
        if self.chooser.stopped and runs:  # otherwise the streamed history is the only record
            clear_running(self.chooser.store)
        wanted = (each for each in runs if each.is_stopped or (each.anomaly and not _never_started(each)))
        return sorted(wanted, key=lambda each: each.run.plan.seed)


@dataclass(frozen=True)
class _Work:
    """Runs one seed in a worker. The parent removes the folder of the stop file."""

    setup: Setup
    program: Program
    settings: Mapping[str, Any]
    world: MaelstromWorld
    stop: Path

    def __call__(self, seed: int) -> ProgramRun | None:
        """Return the checked run, or the part of it before the stop file appeared, if any."""
        tempfile.tempdir, checked = str(self.stop.parent), None
        stopped: list[Callable[[], ProgramRun]] = []
        with suppress(KeyboardInterrupt), interrupting_at(self.stop):
            if not self.stop.exists():
                plan = replace(self.setup.plan(seed), program=self.program, settings=self.settings)
                checked = dataclasses.replace(self.world, on_stop=stopped.append).run(plan)
        return stopped[0]() if stopped else checked


def _require_start(checked: ProgramRun) -> ProgramRun:
    if _never_started(checked):
        assert isinstance(checked.verdict, Refuted)
        raise UsageError("\n    ".join((f"the program does not start: {checked.verdict.anomaly}", *checked.log_tail)))
    return checked


def _slow_start_ns(checked: ProgramRun) -> int:
    """Return the time that the nodes need in order to start, or 0 if the run stands without waiting for them."""
    operations, checker = checked.run.evidence.history.operations, checked.verdict.checker
    plan = checked.run.plan
    lost_recovery = checked.started_ns is None or checked.started_ns > plan.phases.quiet_ns
    needs_time = checker == "availability" or (workload_named(plan.workload).converges and lost_recovery)
    if not operations or checker == "protocol" or (checked.anomaly and not needs_time):
        return 0
    if checked.started_ns is None:
        return MAX_START_NS
    return checked.started_ns if checked.started_ns - (operations[0].invoked_ns or 0) > UNIT_NS else 0


def _never_started(checked: ProgramRun) -> bool:
    return checked.anomaly == "not-started" and not checked.run.evidence.trace.of_kind("restart")


def _replaces(verdict: Verdict, earlier: Verdict, *, accepts_undecided: bool = False) -> bool:
    """Return whether a run decides the campaign instead of an earlier one. Vacuous runs only leave the count."""
    if isinstance(verdict, Refuted) or isinstance(earlier, Refuted):
        return not isinstance(earlier, Refuted)
    if accepts_undecided:
        return isinstance(verdict, Upheld)
    return not is_vacuous(verdict) and (isinstance(earlier, Upheld) or is_vacuous(earlier))


def _name(checked: ProgramRun) -> str:
    """Return a folder name that is unique to this run of this program."""
    plan = replace(checked.run.plan, program=replace(checked.program, home="."), expect=Expectation())
    content = write_plan(plan) + checked.run.digest.encode()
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

    def run(self, plan: Plan, observers: Mapping[str, Observer] | None, name: str) -> ProgramRun:
        assert plan.program is not None
        mode = self.modes[0]
        self.progress(title := f"{name}, in {'real' if mode == 'real' else 'virtual'} time")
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
                    observers=observers,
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
            return self.run(plan, observers, name)
        clear_running(self.store)
        return checked


def shrink_saved_run(path: Path, options: ReplayOptions, progress: Callable[[str], None]) -> MaelstromResult:
    """Shrink a saved failure with no limit on work, and save the result. If it passes, only replay it.

    Raises:
        UsageError: The plan is invalid, or runs in real time.
    """
    if (program := read_plan(path).program) and program.time == "real":
        raise UsageError(f"{path}: a run in real time cannot be shrunk, because it does not replay exactly")
    result, control = MaelstromWorld.replay(path, options), options.control or RunControl()
    if not result.checked.anomaly:
        control.notify(NOTHING_TO_SHRINK)
        return result
    result = _Shrinker(result, inf, progress, control).shrink(1)
    with options.saving():
        folder = MaelstromWorld.save(result.checked, options.store, f"shrunk-{result.checked.run.digest[:12]}")
        return dataclasses.replace(result, folder=folder)
    return dataclasses.replace(result, folder=None)


class _Shrinker:
    """Shrinks a failure within a limit on process starts, or if that is None, within the usual limit on work."""

    def __init__(
        self, result: MaelstromResult, starts_max: float | None, progress: Callable[[str], None], control: RunControl
    ) -> None:
        plan = result.checked.run.plan
        self._result, self._progress, self._control = result, progress, control
        self._starts = 0
        self._starts_max = inf if starts_max is None else starts_max
        self._work = WorkBudget(MAELSTROM_NODES, WORK_MAX if starts_max is None else inf)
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
        settings, is_unavailable = read_settings(plan), result.checked.anomaly == "unavailable"
        if is_unavailable and settings.stall_ns:
            self._preconditions = stall_preconditions(plan, self._preconditions.sizes)
        self._depends_on_ratio = is_unavailable and 0 < settings.availability < 1

    def shrink(self, run: int) -> MaelstromResult:
        """Return the result with the shrunk failure, which is run once more to check that it is reproducible."""
        original = final = self._result.checked
        assert isinstance(original.verdict, Refuted)
        summary = original.verdict.anomaly.explanation[0]
        self._control.announce_failure(original.run.plan.workload, run, summary, self._result.folder)
        shrinks, repeats = self._starts_max > 0 and not self._depends_on_ratio, False
        has_hit_limit = False
        with self._control.stoppable(), suppress(NondeterministicRun, UncontrolledTime, MemoryError):
            if shrinks:
                shrunk = shrink(
                    self._failure(original),
                    self._reproduce,
                    is_out_of_budget=lambda: self._starts >= self._starts_max,
                    strategies=CHEAP_STRATEGIES,
                    work=self._work,
                )
                has_hit_limit = not shrunk.is_complete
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
            hit_start_limit=has_hit_limit,
        )

    def _reproduce(self, plan: Plan) -> Failure | None:
        limit = "" if self._starts_max == inf else f" of {self._starts_max}"
        stage = f"{self._starts}{limit} starts" if self._starts < self._starts_max else "confirming"
        self._progress(f"shrinking: {self._latest.run.plan.size[0]} operations, {stage}")
        self._starts += plan.nodes  # counted even if the run raises
        checked = MaelstromWorld().run(plan)
        self._starts += checked.starts - plan.nodes
        self._work.charge(checked.run)
        if checked.anomaly != self._result.checked.anomaly:
            return None
        self._latest = checked
        return self._failure(checked)

    def _failure(self, checked: ProgramRun) -> Failure:
        assert isinstance(checked.verdict, Refuted)
        return Failure(checked.run, anomaly_time_ns(checked.verdict, checked.run), preconditions=self._preconditions)
