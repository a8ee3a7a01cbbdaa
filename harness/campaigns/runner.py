"""The runner, which executes campaigns and auxiliary jobs, such as shrinking, on one executor."""

from __future__ import annotations

from collections.abc import Callable, Collection, Iterable, Iterator, Sequence
from contextlib import contextmanager, suppress
from dataclasses import replace
from functools import partial
from itertools import count
from math import ceil
from typing import Any, Final, TypeAlias
from uuid import uuid4

import msgspec

from ...histories.errors import NondeterministicRun, PlanError, UpheldError, UsageError
from ...platforms import shell
from ...usercode.digests import source_digest
from ...usercode.ownership import display_path
from ...usercode.sources import IMPORTED
from ...usercode.stopping import RunControl, controlling
from ...usercode.time_limits import Stop, TimeUp, repeat_caught_limit
from ..modules import names_built_in, names_service, split_origin
from ..plan import Plan, parse_plan, write_plan
from ..simulator.run import Simulator
from ..styles import style_of
from ..styles.calibration import Calibration, known_calibrations
from ..system import AS_STATED
from ..world import PLAN_FILE
from . import hash_seeds
from .campaign import ROUND_MIN, Campaign, HandlerFailed
from .determinism import check_digests
from .executors import Job, NoWorkers, SeedResult
from .failures import ShrinkProgress, is_known_finding, reproduce_failure, rerun_unrefuted, shrink_slice
from .options import CampaignProgress, Options
from .results_file import Line, ResultsFile
from .run_group import RunGroup, RunResult
from .source import load_user_code
from .store import EncodedRun, Store, clear_running

GROUPS_PER_CHECK: Final = 24
"""Number of groups per determinism check. Each check starts a process, which costs more than one group's runs."""

CHECK_TIMEOUT_FACTOR: Final = 6
"""Timeout for checking one group alone, as a multiple of the timeout of one run. It makes four runs and starts a process."""

SHRINK_TIMEOUT_FACTOR: Final = 30
"""Timeout for shrinking, as a multiple of the timeout of one run: an hour. Shrinking takes thousands of runs."""

SHRUNK_MAX: Final = 5
"""Maximum number of failures that `--keep-going` shrinks. It takes the first of each claim and anomaly kind."""

ANNOUNCED_MAX: Final = 3
"""Maximum number of systems for which a failure is announced, apart from those of the variant under test."""

UNDIGESTED: Final = (
    "{} is found only during a run, so --results would not notice an edit to it; import it at the top of a module"
)

GOING_ON: Final = "`upheld replay {}` shows it now. Testing the other claims before shrinking; Ctrl-C ends early"

FailureKey: TypeAlias = tuple[Campaign, str, str]
"""A campaign, a claim and an anomaly kind."""

SelectFailures: TypeAlias = Callable[[Collection[str]], Iterable[str]]
"""A function from the ids of the refuted claims to those whose failures are worth shrinking."""


@contextmanager
def running(options: Options) -> Iterator[Runner]:
    """Yield a runner. An interrupt or the time limit only ends the block, so that the caller can report partial results.

    Failures that were found are then still saved, without further shrinking. At the end, the executor is stopped and
    the files of unfinished runs are removed.
    """
    with controlling(options.control) as control:
        runner = Runner(replace(options, control=control))
        try:
            with control.stoppable():
                yield runner
            with control.after_failure(enforces_limit=False):
                runner.save_remaining_failures()
            runner.suggest_shrinking()
        except HandlerFailed as error:
            runner.save_handler_error(error)
            raise
        except PlanError as error:
            runner.save_plan_error(error)
            raise
        except NondeterministicRun as error:
            if error.can_simulate:  # only the commands that run campaigns have this option
                error.args = (f"{error} (or simulate the call with --determinism virtual)",)
            raise
        finally:
            options.engine.cancel()
            if options.store is not None:
                with suppress(OSError):
                    clear_running(options.store)


class Runner:
    """Runs campaigns and auxiliary jobs on one executor. Get one from `running`."""

    def __init__(self, options: Options) -> None:
        self.options, self.control = options, options.control or RunControl()
        self._executor, self._report = options.engine, options.progress
        self._callbacks: dict[str, Callable[[Any], None]] = {}
        self._required_jobs: set[str] = set()
        self._groups: dict[str, RunGroup] = {}  # the first one, by system
        self._lost: dict[str, str] = {}  # the reason, by job
        self._checks: dict[str, str] = {}  # the job that checks determinism, by group
        self._first_digests: dict[str, str] = {}
        self._progress = CampaignProgress(0, 0, "")
        self._announced: set[str] = set()
        self._activities: dict[str, str] = {}
        self._no_workers = ""
        self._shrunk: list[FailureKey] = []
        self._explained: dict[FailureKey, ShrinkProgress] = {}
        self._failures_to_shrink: Callable[[], Sequence[FailureKey]] = tuple

    @property
    def cut_short(self) -> str:
        """Why the campaigns stopped early, or "": the time limit, an interrupt or the loss of all workers."""
        return self.control.reason or self._no_workers

    def why_unchecked(self, group: RunGroup) -> str:
        """Return why the determinism check of a group did not finish, or "" if it did or the user accepts its loss."""
        if group.name not in self._checks or group.name in self._first_digests:
            return ""
        if lost := self._lost.get(self._checks[group.name]):
            return "" if self.options.accepts("killed") else f"{lost}; raise --run-timeout, or pass --accept killed"
        return self.cut_short

    def submit(
        self,
        key: str,
        work: Callable[[int], Any],
        number: int,
        on_result: Callable[[Any], None],
        *,
        timeout_factor: int = 1,
        is_needed: bool = True,
    ) -> None:
        """Submit an auxiliary job ahead of all others, in the current or next round. `on_result` receives its result.

        If the verdicts do not depend on the job, its loss is only announced.

        Raises (from the round):
            UsageError: The verdicts depend on this job, and it killed its worker or took `timeout_factor` times the
                timeout of a run.
            NoWorkers: No workers are left, and the verdicts depend on this job.
        """
        self._callbacks[key] = on_result
        self._required_jobs |= {key} if is_needed else set()
        self._executor.submit(Job(key, work, (number,), timeout_factor), first=True)

    def calibrate(self, groups: Sequence[RunGroup], *, needs_styles: bool = True) -> list[RunGroup]:
        """Calibrate the styles of each group in one worker, for all workers. Return the groups, with any loss recorded.

        If a run of the calibration showed a mistake in the user's code, its plan replaces that of the first seed.
        """
        self._groups = {group.system.name: group for group in reversed(groups)} | self._groups
        styled = {group.name: group for group in groups if group.has_styles}
        keys = {name: f"calibrating {_label(group)}" for name, group in styled.items()}
        seed = next(filter(style_of, count(self.options.seed))) if needs_styles else self.options.seed
        replaced: dict[str, dict[int, Plan]] = {}

        def remember(group: RunGroup, result: tuple[dict[str, Calibration], Plan | None]) -> None:
            calibrations, failing = result
            known_calibrations(group.system).update(calibrations)
            replaced[group.name] = {self.options.seed: failing} if failing else {}

        for name, group in styled.items():
            self._activities[keys[name]] = f"calibrating the fault schedules for {_subject(group)}"
            self.submit(keys[name], partial(_calibrate, group), seed, partial(remember, group), is_needed=False)
        if styled:
            self.finish()
        losses = {name: self._lost.get(key, "").removeprefix(f"seed {seed} ") for name, key in keys.items()}
        return [
            replace(group, calibration_loss=losses.get(group.name, ""), replaced=replaced.get(group.name, {}))
            for group in groups
        ]

    def check_determinism(self, groups: Sequence[RunGroup], timeout_factor: int = 1) -> None:
        """Submit jobs that check that the first seed of each group gives the same run every time."""
        for at in range(0, len(groups), GROUPS_PER_CHECK):
            batch = tuple(groups[at : at + GROUPS_PER_CHECK])
            key = f"checking the determinism of {_label(batch[0])}"
            self._activities[key] = "checking determinism"
            self._checks |= {group.name: key for group in batch}
            work = partial(_check_determinism, batch, hash_seeds.PINNED)
            self.submit(
                key, work, self.options.seed, self._first_digests.update, timeout_factor=timeout_factor, is_needed=False
            )

    def run(self, campaigns: Sequence[Campaign], select: SelectFailures | None = None) -> None:
        """Check determinism, and run until each campaign is over, shrinking each claim's first failure along the way.

        With `select`, the first failure is announced immediately, but shrinking waits until the end. It is limited to
        the claims that `select` returns when given the refuted ones.
        """

        def selected(select: SelectFailures) -> list[FailureKey]:
            refuted = {claim: campaign for campaign in campaigns for claim in campaign.refuted}
            return [
                (refuted[each], each, next(iter(refuted[each].tallies[each].failures)))
                for each in select(refuted.keys())
            ]

        self._begin(campaigns, partial(selected, select) if select else tuple)
        self.check_determinism(_one_per_built_in(each.group for each in campaigns if not each.group.saved_plans))
        while any(not campaign.is_over for campaign in campaigns) and not self._no_workers:
            self._run_round(campaigns, partial(self._announce_first, saves=True) if select else self._shrink)
        self._shrink_selected()

    def run_until_failure(self, campaigns: Sequence[Campaign]) -> None:
        """Run until each campaign is over or a claim fails, then save and shrink the most specific failure."""
        self._begin(campaigns, lambda: _failures(campaigns)[:1])
        self.check_determinism([campaign.group for campaign in campaigns])
        while any(not campaign.is_over for campaign in campaigns) and not (_failures(campaigns) or self._no_workers):
            self._run_round(campaigns)
        self._shrink_selected()
        if not _failures(campaigns) and self.options.store is not None:
            self._save_undecided(campaigns, self.options.store)
        self.finish_checks(campaigns)

    def run_to_end(self, campaigns: Sequence[Campaign], journal: ResultsFile | None = None) -> None:
        """Run every seed for all groups, then shrink the first failure of each kind.

        The journal, if any, is resumed and receives the result of each seed.

        Raises:
            UsageError: The journal was started with a system that behaved differently.
        """
        digested = load_user_code(each.group.origin for each in campaigns).sources if journal else {}
        known = frozenset(map(source_digest, {**IMPORTED, **digested}.values()))
        self._begin(campaigns, lambda: _failures(campaigns)[: SHRUNK_MAX if self.options.shrinks else 0])
        self.check_determinism([campaign.group for campaign in campaigns])
        self.finish()
        if journal is not None:
            self._resume(campaigns, journal)
        self._run_remaining_seeds(campaigns, journal, known)
        self._shrink_selected()
        self.finish_checks(campaigns)

    def finish(self) -> None:
        """Run all outstanding auxiliary jobs."""
        self._run_round(())

    def finish_checks(self, campaigns: Sequence[Campaign]) -> None:
        """Run all outstanding jobs. If a determinism check was killed, repeat it for each group whose seed was not."""
        self.finish()
        killed = {group for group, key in self._checks.items() if key in self._lost}
        for campaign in campaigns:
            if campaign.group.name in killed and (campaign.first_digest or not campaign.taken):
                self.check_determinism([campaign.group], CHECK_TIMEOUT_FACTOR)
        self.finish()

    def save_remaining_failures(self) -> None:
        """After an early stop, drop all other work, and save the failures that were to be shrunk but have no run yet."""
        if self.control.stopped_by is None:
            return
        for activity in dict.fromkeys(self._activity(key, ()) for key in self._callbacks):
            self.control.notify(f"stopped {activity}: {self.control.reason}")
        self._drop_jobs()
        self._save_failures()

    def suggest_shrinking(self) -> None:
        """Name the command that resumes shrinking for each saved failure whose shrinking was cut short."""
        for campaign, claim, kind in self._reported_failures():
            saved = campaign.minimal.get((claim, kind))
            is_unexpected = claim in campaign.refuted and not is_known_finding(campaign.group)
            if is_unexpected and saved and saved.folder and not saved.is_complete:
                self.control.suggest_shrinking(saved.folder)

    def _reported_failures(self) -> list[FailureKey]:
        return list(dict.fromkeys((*self._shrunk, *self._failures_to_shrink())))

    def _save_failures(self) -> None:
        """Save the failures that were to be shrunk, as small as they are by now."""
        for failure in self._reported_failures():
            self._reproduce(failure, partial(self._save, failure))
        self.finish()

    def save_handler_error(self, error: HandlerFailed) -> None:
        """Drop all other work, save the run that raised `error` and the failures before it, and add them to the message."""

        def add_replay(store: Store, run: EncodedRun) -> None:
            command = shell.join(["upheld", "replay", display_path(run.save(store))])
            error.args = (f"{error}\nTo repeat the run: {command}",)

        if (store := self.options.store) is not None:
            self._drop_jobs()
            work = partial(rerun_unrefuted, error.group, None, store)
            self.submit("saving the run", work, error.seed, partial(add_replay, store), is_needed=False)
            with self.control.stoppable(enforces_limit=False), suppress(OSError, UpheldError):  # `error` matters more
                self._save_failures()
        for campaign, claim, kind in self._reported_failures():
            if claim in campaign.refuted:
                saved = campaign.minimal.get((claim, kind))
                where = f"; see {display_path(saved.folder)}" if saved and saved.folder else ""
                error.args = (f"{error}\nBefore that, {claim} was refuted{where}",)

    def save_plan_error(self, error: PlanError) -> None:
        """Save the plan during which the error occurred, and add its replay command to the message."""
        plan, store = parse_plan(error.plan) if error.plan else None, self.options.store
        if plan is None or store is None or (group := self._groups.get(plan.system)) is None:
            return
        name = f"{plan.variant}-error-{plan.seed}"
        plan = store.with_module(msgspec.structs.replace(plan, claims=group.claims[:1]), name, group.origin)
        with suppress(OSError):  # `error` matters more
            folder = store.write(plan.system, name, {PLAN_FILE: write_plan(plan)}, world=Simulator.name)
            error.args = (f"{error}\nTo repeat the run: {shell.join(['upheld', 'replay', display_path(folder)])}",)

    def _begin(self, campaigns: Sequence[Campaign], failures_to_shrink: Callable[[], Sequence[FailureKey]]) -> None:
        """Note which failures to shrink when the campaigns end, and whether the store can hold their runs. Calibrate."""
        self._check_stop(campaigns)
        self._failures_to_shrink = failures_to_shrink
        if (store := self.options.store) is not None:
            with self.control.saving(store.root):
                store.require_writable(each.group.system.name for each in campaigns)
        styled = [each for each in campaigns if not each.is_over and any(map(style_of, each.seeds))]
        # The timing of a service is measured in any style, and those runs may fail too.
        active = styled or [each for each in campaigns if not each.is_over and names_service(each.group.origin)]
        groups = self.calibrate([each.group for each in active], needs_styles=bool(styled))
        for campaign, group in zip(active, groups, strict=True):
            campaign.group = group

    def _run_round(
        self, campaigns: Sequence[Campaign], on_failure: Callable[[FailureKey], None] = lambda _: None
    ) -> None:
        """Run one round of each unfinished campaign, and all auxiliary jobs."""
        self._check_stop(campaigns)
        active = {campaign.group.name: campaign for campaign in campaigns if not campaign.is_over}
        for campaign in active.values():
            self._executor.submit(campaign.next_round(ceil(ROUND_MIN / len(active))))
        if waiting := next(iter(self._callbacks or active), None):
            self._report_progress(campaigns, waiting)
        for seed_result in self._completed():
            if seed_result.key in active:
                campaign = active[seed_result.key]
                for claim, kind in campaign.take(seed_result):
                    on_failure((campaign, claim, kind))
                if campaign.is_over:
                    self._executor.cancel(seed_result.key)
            else:
                self._finish_job(seed_result)
            self._report_progress(campaigns, seed_result.key if active else next(iter(self._callbacks), ""))
            self._check_stop(campaigns)

    def _check_stop(self, campaigns: Sequence[Campaign]) -> None:
        """End the block of `running` if the test was stopped before it, or if a node has caught the interruption."""
        if not all(campaign.is_over for campaign in campaigns) and self.control.should_stop():
            raise TimeUp

    def _drop_jobs(self) -> None:
        self._executor.cancel()
        self._callbacks.clear()
        self._required_jobs.clear()

    def _completed(self) -> Iterator[SeedResult]:
        """Yield finished work until there is no work or no worker left.

        Raises:
            NoWorkers: No workers are left, and the verdicts depend on an outstanding job, or nothing has run yet.
        """
        was_interrupted = self.control.stopped_by == "interrupt"
        try:
            for seed_result in self._executor.completed():
                repeat_caught_limit()  # a node in this process may have caught a stop, which changes its run
                if self.control.stopped_by == "interrupt" and not was_interrupted:
                    raise KeyboardInterrupt
                yield seed_result
        except NoWorkers as error:
            if self._required_jobs or (len(self._first_digests) < len(self._checks) and not self._progress.done):
                raise
            if not self._no_workers:
                self.control.notify(f"{error}; stopping with partial results")
            self._no_workers = str(error)

    def _resume(self, campaigns: Sequence[Campaign], journal: ResultsFile) -> None:
        """Load the results in a journal, after checking that the systems still produce the same first runs."""
        for line in journal.read():
            _distribute(campaigns, line)
        for campaign in campaigns:
            if campaign.first_digest not in {"", self._first_digests.get(campaign.group.name, campaign.first_digest)}:
                raise UsageError(
                    f"{journal.path}: written for another system (the first run of {campaign.group.name} differs); "
                    "use another file, or remove this one"
                )
        resumed = sum(campaign.taken for campaign in campaigns)
        self._progress = msgspec.structs.replace(self._progress, resumed=resumed)

    def _run_remaining_seeds(
        self, campaigns: Sequence[Campaign], journal: ResultsFile | None, known: frozenset[str]
    ) -> None:
        """Run all remaining seeds, and record them in order so that the journal has no gaps.

        The journal ends before a seed that imports a file whose digest is not `known`. That is an error, unless there
        is a failure to report.
        """
        self._check_stop(campaigns)
        if self._no_workers:
            return
        first = campaigns[0]
        functions = [partial(each.group.result, each.open_claims) for each in campaigns]
        work = partial(_run_all, functions, known if journal else None)
        self._executor.submit(Job(first.group.name, work, first.seeds[first.taken :]))
        buffered: dict[int, SeedResult] = {}
        for seed_result in self._completed():
            if seed_result.key in self._callbacks:
                self._finish_job(seed_result)
                continue
            buffered[seed_result.seed] = seed_result
            while not first.is_over and (next_result := buffered.pop(first.seeds[first.taken], None)):
                runs, unknown_file = next_result.result or ((), "")
                line = Line(next_result.seed, runs, next_result.lost)
                if journal and not unknown_file:
                    journal.write(replace(next_result, result=runs))
                for failure in _distribute(campaigns, line):
                    self._announce_first(failure)
                if journal and unknown_file:
                    problem = UNDIGESTED.format(display_path(unknown_file))
                    if not _failures(campaigns):
                        raise UsageError(problem)
                    self.control.notify(f"stopped writing {journal.path}: {problem}")
                    journal = None
            self._report_progress(campaigns, seed_result.key)
            self._check_stop(campaigns)

    def _save_undecided(self, campaigns: Sequence[Campaign], store: Store) -> None:
        """Save the first undecided run of a service. It usually shows a hang, which the user needs to look at."""

        def save(run: EncodedRun) -> None:
            with self.control.saving(store.root):
                command = shell.join(["upheld", "show", display_path(run.save(store))])
                self.control.notify(f"saved an undecided run; to read it: {command}")

        for campaign in campaigns:
            for claim, tally in campaign.tallies.items():
                if tally.undecided.runs and names_service(campaign.group.origin) and not campaign.group.saved_plans:
                    work = partial(rerun_unrefuted, campaign.group, claim, store)
                    self.submit("saving an undecided run", work, tally.undecided.seed, save, is_needed=False)
                    return

    def _announce_first(self, failure: FailureKey, *, saves: bool = False) -> None:
        """Announce the first failure of campaigns that go on before any is shrunk. With `saves`, also save its run."""
        campaign, claim, kind = failure

        def announce(progress: ShrinkProgress) -> None:
            self._explained[failure] = progress
            summary = progress.failure.story[0].rstrip(":.") if progress.failure.story else kind
            self.control.notify(f"{_subject(campaign.group)} violates {claim}: {summary}")
            if saves and (store := self.options.store) is not None:
                with self.control.saving(store.root):
                    self.control.notify(GOING_ON.format(shell.quote(display_path(progress.run.save(store)))))

        if claim in campaign.refuted and not self._announced:
            self._announced.add(campaign.group.system.name)
            self._submit_for(failure, "explaining", reproduce_failure, announce)

    def _shrink_selected(self) -> None:
        for failure in self._failures_to_shrink():
            self._shrink(failure)

    def _shrink(self, failure: FailureKey) -> None:
        """Submit the jobs that save, announce and shrink the first failure of this kind."""
        campaign, claim, kind = failure
        group, search_id = campaign.group, uuid4().hex

        def submit_slice(replays: int) -> None:
            work = partial(shrink_slice, search_id=search_id, replays=replays)
            self._submit_for(failure, "shrinking", work, continue_after, SHRINK_TIMEOUT_FACTOR)

        def continue_after(progress: ShrinkProgress) -> None:
            self._save(failure, progress)
            if not progress.is_final:
                submit_slice(progress.failure.replays)

        def announce(progress: ShrinkProgress) -> None:
            self._save(failure, progress)
            original, number = campaign.minimal[claim, kind], 1 + campaign.seeds.index(_seed_of(failure))
            if group.saved_plans and not is_under_test:  # a known finding, which the summary shows
                self.control.notify(f"{_subject(group)} violates {claim}")
            else:
                subject = claim if is_under_test else f"{claim} ({group.variant})"
                self.control.announce_failure(subject, number, next(iter(original.story), kind), original.folder)
            submit_slice(0)

        self._shrunk.append(failure)
        is_under_test = group.variant == self.options.variant
        is_among_first = len(self._announced) < ANNOUNCED_MAX and group.system.name not in self._announced
        if claim in campaign.refuted and (is_under_test or is_among_first):
            self._announced.add(group.system.name)
            self._reproduce(failure, announce)
        else:
            submit_slice(0)

    def _reproduce(self, failure: FailureKey, on_result: Callable[[ShrinkProgress], None]) -> None:
        """Pass a run of a failure to `on_result`, unless the result already has one. Rerun it if necessary."""
        if failure[1:] in failure[0].minimal:
            return
        if failure in self._explained:
            on_result(self._explained[failure])
        else:
            self._submit_for(failure, "saving", reproduce_failure, on_result)

    def _submit_for(
        self,
        failure: FailureKey,
        verb: str,
        function: Callable[..., ShrinkProgress],
        on_result: Callable[[ShrinkProgress], None],
        timeout_factor: int = 1,
    ) -> None:
        campaign, claim, kind = failure
        key = f"{verb} {kind} of {claim} of {_label(campaign.group)}"
        self._activities[key] = f"{verb} a run of {_subject(campaign.group)}"
        work = partial(function, campaign.group, claim, kind, self.options.store)
        self.submit(key, work, _seed_of(failure), on_result, timeout_factor=timeout_factor, is_needed=False)

    def _save(self, failure: FailureKey, progress: ShrinkProgress) -> None:
        """Make this run the result for the failure, and save it if the store can be written."""
        campaign, claim, kind = failure
        campaign.minimal[claim, kind] = progress.failure
        if (store := self.options.store) is not None:
            with self.control.saving(store.root):
                try:
                    campaign.minimal[claim, kind] = progress.save(store)
                except (KeyboardInterrupt, Stop):  # do not leave the files of two runs in one folder
                    campaign.minimal[claim, kind] = progress.save(store)
                    raise

    def _finish_job(self, seed_result: SeedResult) -> None:
        key, on_result = seed_result.key, self._callbacks.pop(seed_result.key)
        if not seed_result.lost:
            self._required_jobs.discard(key)
            on_result(seed_result.result)
        elif key not in self._required_jobs:
            self._lost[key] = seed_result.lost
            self.control.notify(f"stopped {key}: {seed_result.lost}")
        else:
            raise UsageError(f"{key}: {seed_result.lost}. Check whether a node loops forever or exits the process")

    def _activity(self, key: str, campaigns: Sequence[Campaign]) -> str:
        """Describe the job with this key for the progress line."""
        running = (f"running {_subject(each.group)}" for each in campaigns if each.group.name == key)
        return next(running, self._activities.get(key, key))

    def _report_progress(self, campaigns: Sequence[Campaign], key: str) -> None:
        self._progress = msgspec.structs.replace(self._progress, doing=self._activity(key, campaigns))
        if campaigns:
            # Start from the previous report, so that refutations by corpus plans remain when the seeds begin.
            failures = {subject: dict(claims) for subject, claims in self._progress.failures.items()}
            for campaign in campaigns:
                for claim, tally in campaign.refuted.items():
                    failures.setdefault(_subject(campaign.group), {})[claim] = tally.refuted.total()
            taken = sum(campaign.taken for campaign in campaigns)
            planned = sum(campaign.planned for campaign in campaigns)
            self._progress = msgspec.structs.replace(self._progress, done=taken, planned=planned, failures=failures)
        self._report(self._progress)


def _subject(group: RunGroup) -> str:
    """Name the code under test. A conformance suite calls the user's implementation `reference`, so that is omitted."""
    variant = () if split_origin(group.origin)[1] else (group.variant,)
    return f"{group.system.name} {'+'.join((*variant, *group.mutants))}".rstrip()


def _label(group: RunGroup) -> str:
    """Return the name of a group for messages."""
    return group.name.replace(f"{group.system.name} {'+'.join((group.variant, *group.mutants))}", _subject(group), 1)


def _calibrate(group: RunGroup, seed: int) -> tuple[dict[str, Calibration], Plan | None]:
    """Draw the plan of a seed that needs the calibration. Return the system's calibrations, and any plan that failed."""
    failing = group.find_failing_calibration(group.plan(seed))
    return known_calibrations(group.system), failing


def _one_per_built_in(groups: Iterable[RunGroup]) -> list[RunGroup]:
    """Return every group of a user's system, and the first group of each built-in implementation."""
    chosen: dict[object, RunGroup] = {}
    for group in groups:
        variant = "reference" if group.variant == AS_STATED else group.variant
        chosen.setdefault((group.origin, variant) if names_built_in(group.origin) else group.name, group)
    return list(chosen.values())


def _check_determinism(groups: Sequence[RunGroup], hash_seed: str | None, seed: int) -> dict[str, str]:
    """Return the digest of this seed's run by group name, after repeating the run here and in a fresh process.

    Raises:
        NondeterministicRun: The repetitions differ.
    """
    cases = [(group.plan(seed), f"{group.origin}:SYSTEM") for group in groups]
    return dict(zip((group.name for group in groups), check_digests(cases, hash_seed), strict=True))


def _run_all(
    functions: Sequence[Callable[[int], RunResult]], known: frozenset[str] | None, seed: int
) -> tuple[tuple[RunResult, ...], str]:
    """Run a seed for all groups. Return the results, and an imported file whose digest is not `known`, or ""."""
    results = tuple(work(seed) for work in functions)
    if known is None:  # there is no results file
        return results, ""
    unknown = (file for file, source in IMPORTED.items() if source_digest(source) not in known)
    return results, min(unknown, default="")


def _distribute(campaigns: Sequence[Campaign], line: Line) -> list[FailureKey]:
    """Pass each campaign its part of a seed's results, and return the failures of new kinds."""
    return [
        (campaign, *failure)
        for number, campaign in enumerate(campaigns)
        for failure in campaign.take(
            SeedResult(campaign.group.name, line.seed, None if line.lost else line.runs[number], line.lost)
        )
    ]


def _seed_of(failure: FailureKey) -> int:
    campaign, claim, kind = failure
    return campaign.tallies[claim].failures[kind]


def _failures(campaigns: Sequence[Campaign]) -> list[FailureKey]:
    """Return (campaign, claim, anomaly kind) for each failure: the most specific claim first, then the lowest seed."""
    ranked = [
        (each.vagueness, seed, campaign, each.claim, kind)
        for campaign in campaigns
        for each in campaign.group.properties
        if each.claim in campaign.refuted
        for kind, seed in campaign.tallies[each.claim].failures.items()
    ]
    return [failure[2:] for failure in sorted(ranked, key=lambda failure: failure[:2])]
