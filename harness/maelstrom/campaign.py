"""Tests a Maelstrom program: chooses a time mode, runs seeds until one fails, and shrinks the failure."""

from __future__ import annotations

import dataclasses
from collections.abc import Callable, Sequence
from contextlib import suppress
from dataclasses import dataclass
from hashlib import blake2b
from typing import Final, Literal

from msgspec.structs import replace

from ...checkers.verdict import Refuted, Upheld, Verdict, is_vacuous
from ...histories.errors import NondeterministicRun, UsageError
from ..campaigns.store import Store, clear_running
from ..plan import Plan, Timing, write_plan
from ..programs.command import is_go_binary
from ..programs.go.build import forget_builds
from ..programs.time_control import UncontrolledTime, time_mode_name
from ..shrinking.failure import Failure, Preconditions, allowed_sizes, anomaly_time_ns, recovery_ns
from ..shrinking.shrink import CHEAP_STRATEGIES, shrink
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
) -> MaelstromResult:
    """Run the plan of each seed until one fails, using the first time mode that works. Every run is saved.

    Unless `is_forced` is set, the program may request another time mode.

    Raises:
        UsageError: The setup is invalid, the program does not start, or no time mode works.
    """
    forget_builds()
    chooser = _TimeModeChooser(list(modes), is_forced, store, progress, trace)
    result = None
    for runs, seed in enumerate(seeds, 1):
        checked = chooser.run(setup.plan(seed))
        if checked.anomaly == "not-started" and not checked.run.evidence.trace.of_kind("restart"):
            assert isinstance(checked.verdict, Refuted)
            raise UsageError(
                "\n    ".join((f"the program does not start: {checked.verdict.anomaly}", *checked.log_tail))
            )
        folder = MaelstromWorld.save(checked, store.root, _name(checked))
        if result is None or _replaces(checked.verdict, result.checked.verdict):
            result = MaelstromResult(checked, folder)
        result = dataclasses.replace(result, runs=runs, rejected_modes=tuple(chooser.rejected_modes))
        if checked.anomaly:
            return result if checked.program.time == "real" else _Shrinker(result, starts_max, progress).shrink(store)
    assert result is not None, "seeds must not be empty"
    return result


def _replaces(verdict: Verdict, earlier: Verdict) -> bool:
    """Return whether a run decides the campaign instead of an earlier one. Vacuous runs only leave the count."""
    if isinstance(verdict, Refuted):
        return True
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
    rejected_modes: list[str] = dataclasses.field(default_factory=list)

    def run(self, plan: Plan) -> ProgramRun:
        assert plan.program is not None
        mode = self.modes[0]
        self.progress(title := f"seed {plan.seed}, in {'real' if mode == 'real' else 'virtual'} time")
        program = replace(plan.program, time=mode)
        plan = replace(plan, program=program)
        try:
            with self.store.stream(plan) as history:
                world = MaelstromWorld(
                    trace=self.trace,
                    prefers_cooperative=not self.is_forced,
                    history=history,
                    progress=lambda text: self.progress(f"{title}: {text}"),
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

    def __init__(self, result: MaelstromResult, starts_max: int, progress: Callable[[str], None]) -> None:
        plan = result.checked.run.plan
        self._result, self._progress = result, progress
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

    def shrink(self, store: Store) -> MaelstromResult:
        """Return the result with the shrunk failure, which is run once more to check that it is reproducible."""
        original = final = self._result.checked
        depends_on_ratio = original.anomaly == "unavailable" and read_settings(original.run.plan).availability < 1
        shrinks, repeats = self._starts_max > 0 and not depends_on_ratio, False
        with suppress(NondeterministicRun, UncontrolledTime):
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
            folder=MaelstromWorld.save(final, store.root, _name(final)),
            repeats=repeats,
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
