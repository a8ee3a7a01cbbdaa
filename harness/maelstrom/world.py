"""The Maelstrom world: programs that speak Maelstrom's protocol, run as nodes of the simulator."""

from __future__ import annotations

import dataclasses
from collections.abc import Callable, Collection, Mapping
from dataclasses import dataclass
from functools import partial
from itertools import chain
from pathlib import Path
from typing import Final, Literal

from msgspec.structs import replace

from ...checkers.verdict import Refuted, Undecided, Upheld, Verdict, verdict_name
from ...histories.errors import UsageError
from ...histories.event import TRANSFER, Kind
from ...histories.history import History, HistoryBuilder
from ...histories.masking import require_secrets
from ...histories.truth import require_upheld
from ...platforms import shell
from ..campaigns.nearby import (
    NOT_AT_RISK,
    PROCESS_BUDGET,
    Attempt,
    NearbyResult,
    explain_nearby,
    let_clients_finish,
    name_nearby_run,
    name_replay,
    overall_verdict,
    search_nearby,
    stretched,
    variations,
)
from ..campaigns.outdated import Outdated, explain_if_outdated, explain_outdated
from ..campaigns.source import digest_own_program
from ..campaigns.store import Store
from ..campaigns.toolchain import explain_toolchain_changes, find_toolchain_changes
from ..faults import FAULTS, disks
from ..plan import Phases, Plan, read_plan
from ..programs.command import check_platform
from ..programs.go.build import forget_builds
from ..programs.memory import find_out_of_memory
from ..programs.protocol import VIOLATIONS
from ..programs.time_control import UncontrolledTime, time_mode_name
from ..shrinking.failure import recovery_ns
from ..simulator.run import Run
from ..simulator.triggers import Observer
from ..world import ReplayOptions, Requirements, SavedRun, World
from .command_line import search_command
from .evidence import lacks_successes, measure_evidence, require_evidence, require_successes
from .operations import final_read
from .plans import Setup, draw_original, plan_final_operations, read_settings
from .runs import ProgramRun, run_program, save_run
from .search import Search
from .workloads import workload_named

SERVICE_ANOMALIES: Final = frozenset({*VIOLATIONS, "unavailable"})
"""The violations of the protocol and of availability, which no workload's checker is needed for."""


@dataclass(frozen=True)
class MaelstromResult:
    """The result of testing a Maelstrom program.

    Attributes:
        checked: The run that decides the verdict: the shrunk failure, else the first run that is undecided and not
            vacuous, else the last upheld run, else the first run.
        folder: The folder in which that run is saved, or None if the store cannot be written.
        runs: The number of seeds tried.
        failed_runs, undecided_runs: How many of them were refuted, and how many were undecided.
        repeats: Whether running its plan again gave the same digest, or None if that was not tried.
        rejected_modes: The reason why each preferred time mode did not work.
        starts: The number of processes started while shrinking.
        hit_start_limit: Whether shrinking stopped at its limit on work or on process starts.
        stop_reason: Why else shrinking stopped early, or "".
        original_folder: The folder of the failure before shrinking, or None if it was not shrunk.
        nearby: In a replay, the result of the search near a saved failure that now passes, if there was one.
        outdated: In a replay, why the absence of the saved failure is no pass, or None.
    """

    checked: ProgramRun
    folder: Path | None
    runs: int = 1
    failed_runs: int = 0
    undecided_runs: int = 0
    repeats: bool | None = None
    rejected_modes: tuple[str, ...] = ()
    starts: int = 0
    hit_start_limit: bool = False
    stop_reason: str = ""
    original_folder: Path | None = None
    nearby: NearbyResult | None = None
    outdated: Outdated | None = None

    def __bool__(self) -> bool:
        __tracebackhide__ = True
        if self.verdict == verdict_name(self.checked.verdict):
            return bool(self.checked)
        return require_upheld(self.verdict, *explain_nearby(self.nearby), *explain_outdated(self.outdated))

    @property
    def verdict(self) -> str:
        """The overall verdict of the run and of the nearby search."""
        if self.outdated:
            return "undecided"
        if self.nearby is None:
            return verdict_name(self.checked.verdict)
        if _may_need_more_time(self.checked):  # the search began with a longer run of the same plan
            return self.nearby.verdict
        exact = _check_saved_failure(self.checked, self.checked.run.plan)
        return overall_verdict([exact], verdict_name(exact), self.nearby)


@dataclass(frozen=True, kw_only=True)
class MaelstromWorld(World[Plan, ProgramRun, ProgramRun]):
    """Runs the program that a plan names, with the options of `run_program`. A replay is exact in virtual time."""

    name = "maelstrom"
    faults = frozenset(FAULTS).difference(
        ("rollback", TRANSFER, "delivery-after-restart", "service-partition"),
        (kind.name for kind in disks.KINDS),
    )

    trace: Literal["notes", "full"] = "notes"
    prefers_cooperative: bool = False
    history: HistoryBuilder | None = None
    progress: Callable[[str], None] | None = None
    on_stop: Callable[[Callable[[], ProgramRun]], None] | None = None
    observers: Mapping[str, Observer] | None = None

    def why_unsupported(self, fault: str, /) -> str:
        if fault == "delivery-after-restart":
            return "the messages to a Maelstrom node are lost when it is killed"
        if fault == "service-partition":
            return "Maelstrom's services are always reachable"
        if fault in FAULTS and fault not in self.faults:
            return "a program's disk is a folder, and wipe is the only fault that can change it"
        return super().why_unsupported(fault)

    def run(self, plan: Plan, /) -> ProgramRun:
        # The simulator reports unknown kinds, with suggestions.
        self.check_faults(sorted(fault.fault for fault in plan.faults if fault.fault in FAULTS))
        checked = run_program(
            plan,
            trace=self.trace,
            prefers_cooperative=self.prefers_cooperative,
            history=self.history,
            progress=self.progress,
            on_stop=self.on_stop,
            observers=self.observers,
        )
        if line := find_out_of_memory(checked.log_tail):
            verdict = Undecided(f"a node ran out of memory: {line}", checker="protocol")
            return dataclasses.replace(checked, verdict=verdict)
        return checked

    @classmethod
    def save(cls, checked: ProgramRun, store: Path, name: str, /) -> Path:
        return save_run(checked, Store(store), name, world=cls.name)

    @classmethod
    def replay(cls, path: Path, options: ReplayOptions, /) -> MaelstromResult:
        """Run the plan again and save the new run. If it no longer fails in virtual time, search nearby plans."""
        plan = read_plan(path)
        require_secrets(path)
        if plan.program is None:
            raise UsageError(f"{path}: the plan has no `program`; use a plan saved by `upheld maelstrom`")
        program = replace(plan.program, home=str((path.parent / plan.program.home).resolve()))
        check_platform(program)
        options.announce(command=f"`{shell.join(program.command)}` from {program.home}")
        forget_builds()
        try:
            checked = cls(trace="notes" if program.time == "real" else "full").run(replace(plan, program=program))
        except UncontrolledTime as error:
            mode = time_mode_name(program.time)
            raise UsageError(f"{path}: time mode {mode!r} does not work for this program: {error}") from error
        if plan.expect.anomaly:
            checked = require_successes(checked)
        else:
            checked = require_evidence(checked, measure_evidence(checked))
        repeats = checked.run.digest == plan.expect.digest if plan.expect.digest else None
        if changes := find_toolchain_changes(plan.expect.toolchain, program):
            options.warn(explain_toolchain_changes(changes, is_different=not repeats))
            repeats = repeats or None  # A difference says nothing about the program.
        outdated = _find_outdated(checked, options.accept, has_other_platform=bool(changes))
        folder = path.parent
        if options.saves_copy and not outdated:  # the copy would be listed as a pass
            with options.saving():
                folder = cls.save(checked, options.store, name_replay(checked.run.digest))
        failed, undecided = int(bool(checked.anomaly)), int(isinstance(checked.verdict, Undecided))
        result = MaelstromResult(checked, folder, failed_runs=failed, undecided_runs=undecided, repeats=repeats)
        if options.exact or failed or not plan.expect.anomaly or program.time == "real":
            return dataclasses.replace(result, outdated=outdated)
        nearby = cls._search_nearby(checked, name_nearby_run(path), options)
        return dataclasses.replace(result, nearby=nearby, outdated=None if nearby.verdict == "refuted" else outdated)

    @classmethod
    def _search_nearby(cls, exact: ProgramRun, name: str, options: ReplayOptions) -> NearbyResult:
        plan = exact.run.plan
        original = draw_original(plan, Search if read_settings(plan).is_search else Setup)

        def attempt(varied: Plan) -> Attempt[Plan]:
            checked, verdict = check_nearby_run(cls().run(let_clients_finish(varied)), plan, original)
            return Attempt(checked.run.plan, verdict, checked.run.event_count)

        keeps_times = "unavailable" in plan.expect.anomaly.values()  # a correct program may not outlast longer faults
        unfinished = [plan] if _may_need_more_time(exact) else []
        families = [chain(unfinished, variations(plan, keeps_times=keeps_times))]
        if not keeps_times and (slower := stretched(plan, original)):
            families.append(chain(slower, variations(slower[-1])))
        if original:
            families.append(chain([original], variations(original, keeps_times=keeps_times)))
        result, found = search_nearby(families, attempt, PROCESS_BUDGET)
        if found is None:
            return result
        found = replace(found, expect=plan.expect)
        return result.saved_by(partial(cls.save, cls(trace="full").run(found), options.store, name), options)

    @classmethod
    def requirements(cls, run: SavedRun, history: History, /) -> Requirements:
        plan = read_plan(run.plan_file)
        settings, workload = read_settings(plan), workload_named(plan.workload)
        check = workload.check
        return Requirements(
            history=history,
            model=workload.model,
            consistency=settings.consistency,
            accept=settings.accept,
            checkers={} if check is None else {plan.workload: lambda each: check(each, settings.consistency)},
            is_exact=False,  # the run also checked the protocol, and may have been cut off
        )


def _find_outdated(checked: ProgramRun, accept: Collection[str], *, has_other_platform: bool) -> Outdated | None:
    """Return why the exact replay of a saved failure must not pass, or None."""
    plan, program = checked.run.plan, checked.program
    if checked.anomaly or not plan.expect.anomaly or plan.expect.digest in {"", checked.run.digest}:
        return None
    own_code = digest_own_program(program)
    reason = explain_if_outdated(plan.expect, own_code, accept, has_other_platform=has_other_platform)
    return Outdated(reason, search_command(plan, program)) if reason else None


def _may_need_more_time(checked: ProgramRun) -> bool:
    """Return whether a longer run may decide a plan. A shrunk one ends at its failure, even during a request."""
    return isinstance(checked.verdict, Undecided) and not (checked.verdict.is_vacuous or checked.run.is_cut_off)


def check_nearby_run(checked: ProgramRun, saved: Plan, original: Plan | None) -> tuple[ProgramRun, Verdict]:
    """Return the run that decides a plan near a saved failure, and what it says about that failure.

    A violation of the protocol or of availability is shrunk without regard for the time that replicas need to converge.
    If the workload's checker objects to such a plan, it is run again with that time.
    """
    checked = require_successes(checked)
    plan, kinds = checked.run.plan, set(saved.expect.anomaly.values())
    objects = bool(checked.anomaly) or _may_need_more_time(checked)
    is_wrong = objects and checked.verdict.checker not in {"protocol", "availability"}
    has_recovery = original is not None and (plan.size, recovery_ns(plan)) == (original.size, recovery_ns(original))
    if is_wrong and workload_named(plan.workload).converges and kinds <= SERVICE_ANOMALIES and not has_recovery:
        checked = require_successes(MaelstromWorld().run(_with_recovery(plan, original)))
    return checked, _check_saved_failure(checked, saved, is_shrunk=not has_recovery)


def _with_recovery(plan: Plan, original: Plan | None) -> Plan:
    """Return the plan followed by the recovery time of the plan before shrinking, and by new final reads."""
    quiet_ns = plan.phases.end_ns
    final_ns = quiet_ns + (sum(recovery_ns(original)) if original else Setup.recovery_ns)
    reads = plan_final_operations(final_read(()), final_ns, plan.node_ids)
    phases = Phases(plan.phases.heal_ns, quiet_ns, final_ns, final_ns + 2 * plan.client_timeout_ns)
    return replace(plan, operations=(*plan.operations, *reads), phases=phases)


def _check_saved_failure(checked: ProgramRun, saved: Plan, *, is_shrunk: bool = True) -> Verdict:
    """Return what a run says about a saved failure, whose shrinking kept only the preconditions of its own anomaly.

    The objection of a checker stands, but a shrunk plan may have too few attempts for an action to succeed. A run in
    which the checker had nothing to check can still show that a violation of the protocol or of availability is gone.
    """
    verdict, kinds = checked.verdict, set(saved.expect.anomaly.values())
    if isinstance(verdict, Refuted) and checked.anomaly == "unavailable" and checked.anomaly not in kinds:
        found = " ".join(map(str.strip, verdict.anomaly.explanation))
        return Undecided(f"{found} (this plan may have too few operations outside of its faults)")
    if not isinstance(verdict, Undecided):
        return verdict
    if logged := [each for each in verdict.coverage.unchecked if each.name == "assertions"]:
        return Undecided(logged[0].reason)
    if lacks_successes(verdict.coverage):
        return NOT_AT_RISK if is_shrunk and (kinds <= SERVICE_ANOMALIES or _lost_an_action(checked.run)) else verdict
    if not verdict.is_vacuous or not kinds <= SERVICE_ANOMALIES:
        return verdict
    operations = checked.run.evidence.history.operations
    is_answered = any(each.outcome is Kind.OK for each in operations)
    return Upheld() if is_answered or not saved.operations else NOT_AT_RISK


def _lost_an_action(run: Run) -> bool:
    """Return whether some action was tried only before the heal and never succeeded, as when a crash hits the only write."""
    after_heal = {each.action for each in run.plan.operations if each.at_ns > run.plan.phases.heal_ns}
    succeeded = {each.action for each in run.evidence.history.operations if each.outcome is Kind.OK}
    return any(each.action not in after_heal | succeeded for each in run.plan.operations)
