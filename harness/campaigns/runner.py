"""The runner, which executes campaigns and auxiliary jobs, such as shrinking, on one executor."""

from __future__ import annotations

from collections import deque
from collections.abc import Callable, Iterable, Iterator, Mapping, Sequence
from contextlib import contextmanager, suppress
from dataclasses import replace
from functools import partial
from math import ceil
from typing import Final, TypeAlias

import msgspec

from ...histories.errors import NondeterministicRun, PlanError, UpheldError, UsageError
from ...histories.text import escape
from ...platforms import shell
from ...usercode.digests import source_digest
from ...usercode.ownership import display_path
from ...usercode.sources import IMPORTED
from ...usercode.stopping import RunControl, controlling
from ...usercode.time_limits import TimeUp, repeat_caught_limit
from ..modules import names_built_in, names_service
from ..plan import Plan, parse_plan, write_plan
from ..simulator.run import Simulator
from ..styles import style_of
from ..styles.calibration import Calibration, known_calibrations
from ..system import AS_STATED
from ..world import PLAN_FILE
from . import hash_seeds
from .campaign import NOTE_WAIT, ROUND_MIN, Campaign, HandlerFailed
from .determinism import check_digests
from .distinct import DistinctFailure
from .executors import Job, NoWorkers, SeedResult
from .explainer import Explainer
from .failures import FailingRun, rerun_unrefuted
from .jobs import Jobs
from .options import CampaignProgress, Options
from .results_file import Line, ResultsFile
from .run_group import RunGroup, RunResult
from .saved_plans import find_saved_plans, try_saved_plan
from .source import load_user_code
from .store import EncodedRun, Store, clear_running
from .timed_search import take_turns

GROUPS_PER_CHECK: Final = 24
"""Number of groups per determinism check. Each check starts a process, which costs more than one group's runs."""

CHECK_TIMEOUT_FACTOR: Final = 6
"""Timeout for checking one group alone, as a multiple of the timeout of one run. It makes four runs and starts a process."""

CAMPAIGNS_PER_ROUND: Final = 12
"""Number of campaigns beyond which a round takes no further system, so that systems finish one after another."""

SHRUNK_MAX: Final = 5
"""Maximum number of distinct failures that a command shrinks. The others are saved as they were found."""

EXITED_FIRST: Final = "the test stopped at its first failure"

NO_SUCCESS: Final = (
    "no request to {subject} has succeeded in {runs} runs, so claims about requests cannot pass yet; "
    "--claim selects others"
)

OnFailure: TypeAlias = Callable[[Campaign, FailingRun], None]
"""Called with the first failing run of each claim and anomaly kind."""

OnRound: TypeAlias = Callable[[Sequence[Campaign]], None]
"""Called before each round of seeds, with its campaigns."""

UNDIGESTED: Final = (
    "{} is found only during a run, so --results would not notice an edit to it; import it at the top of a module"
)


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
            runner.conclude()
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
        self.jobs = Jobs(options.engine, self.control)
        self._explainer = Explainer(options, self.control, self.jobs)
        self._groups: dict[str, RunGroup] = {}  # the first one, by system
        self._unchecked: list[Campaign] = []  # those whose determinism check has not been submitted
        self._checks: dict[str, str] = {}  # the job that checks determinism, by group
        self._after_checks: list[Callable[[], None]] = []
        self._first_digests: dict[str, str] = {}
        self._calibrated: set[str] = set()
        self._distinct: list[FailingRun] = []  # the first run of each distinct failure that is not known
        self._unserving: set[str] = set()
        self._progress = CampaignProgress(0, 0, "")
        self._stop_reason = ""

    @property
    def cut_short(self) -> str:
        """Why the campaigns stopped early, or "": the time limit, an interrupt, `exits_first` or a lack of workers."""
        return self._stop_reason or self.control.reason

    def why_unchecked(self, group: RunGroup) -> str:
        """Return why the determinism check of a group did not finish, or "" if it did or the user accepts its loss."""
        if any(each.group.name == group.name for each in self._unchecked):
            return self.cut_short or "it was not started"
        if group.name not in self._checks or group.name in self._first_digests:
            return ""
        if lost := self.jobs.lost.get(self._checks[group.name]):
            return "" if self.options.accepts("killed") else f"{lost}; raise --run-timeout, or pass --accept killed"
        return self.cut_short

    def calibrate(self, campaigns: Sequence[Campaign], seeds_of: Callable[[Campaign], Sequence[int]]) -> None:
        """Calibrate each campaign whose next seeds are the first to need it, in one worker for all workers."""

        def remember(campaign: Campaign, result: tuple[dict[str, Calibration], list[Plan]]) -> None:
            calibrations, failing = result
            known_calibrations(campaign.group.system).update(calibrations)
            for plan in failing:
                campaign.add_extra_plan(plan)

        submitted = []
        for campaign in campaigns:
            group, seed = campaign.group, next(filter(style_of, seeds_of(campaign)), None)
            if seed is None and names_service(group.origin) and len(campaign.seeds) == 1:
                seed = campaign.seeds[0]  # the timing of a service is measured in any style, and those runs may fail
            if seed is not None and group.has_styles and group.name not in self._calibrated:
                key, activity = f"calibrating {group.label}", f"calibrating the fault schedules for {group.subject}"
                work = partial(group.calibrate, campaign.open_claims)
                self.jobs.submit(key, work, seed, partial(remember, campaign), activity=activity)
                self._calibrated.add(group.name)
                submitted.append((campaign, key, seed))
        if submitted:
            self.finish()
        for campaign, key, seed in submitted:
            loss = self.jobs.lost.get(key, "").removeprefix(f"seed {seed} ")
            campaign.group = replace(campaign.group, calibration_loss=loss)

    def check_determinism(self, groups: Sequence[RunGroup], timeout_factor: int = 1) -> None:
        """Submit jobs that check that the first seed of each group gives the same run every time."""
        submit = partial(self.jobs.submit, activity="checking determinism", timeout_factor=timeout_factor)
        for at in range(0, len(groups), GROUPS_PER_CHECK):
            batch = tuple(groups[at : at + GROUPS_PER_CHECK])
            key = f"checking the determinism of {batch[0].label}"
            self._checks |= {group.name: key for group in batch}
            work = partial(_check_determinism, batch, hash_seeds.PINNED)
            submit(key, work, self.options.seed, self._first_digests.update)

    def run(
        self, campaigns: Sequence[Campaign], *, saves_each_claim: bool = True, on_round: OnRound = lambda _: None
    ) -> None:
        """Run until each campaign is over. Shrink the distinct failures, or else each claim's first failure.

        With `saves_each_claim`, witnesses are shrunk too, and a claim that fails only as a consequence gets a saved run.
        """

        def on_failure(campaign: Campaign, failing: FailingRun) -> None:
            if saves_each_claim if failing.is_witness else campaign.distinct is None:
                self._shrink(failing)

        self._begin(campaigns, _one_per_built_in(each for each in campaigns if not each.group.saved_plans))
        self._run_rounds(campaigns, on_failure, on_round=on_round)
        self._shrink_later_failures()
        for failing in _failures(campaigns) if saves_each_claim and self._distinct and not self._stop_reason else ():
            if all(each.claim != failing.claim for each in self._explainer.reported):
                self._explainer.report_distinct(failing)

    def run_until_failure(self, campaigns: Sequence[Campaign]) -> None:
        """Run until each campaign is over or a claim fails, then save and shrink the most specific failure."""

        def on_failure(_campaign: Campaign, _failing: FailingRun) -> None:
            self._explainer.reported = _failures(campaigns)[:1]

        self._begin(campaigns, campaigns)
        self._run_rounds(campaigns, on_failure, should_end=lambda: bool(self._explainer.reported))
        for failing in self._explainer.reported:
            self._when_checked(partial(self._explainer.announce_and_shrink, failing))
        if not self._explainer.reported and self.options.store is not None:
            self._save_undecided(campaigns, self.options.store)
        self.finish_checks(campaigns)

    def run_to_end(self, campaigns: Sequence[Campaign], journal: ResultsFile | None = None) -> None:
        """Run every seed for all groups, and shrink the distinct failures.

        The journal, if any, is resumed and receives the result of each seed.

        Raises:
            UsageError: The journal was started with a system that behaved differently.
        """
        digested = load_user_code(each.group.origin for each in campaigns).sources if journal else {}
        known, seeds = frozenset(map(source_digest, {**IMPORTED, **digested}.values())), campaigns[0].seeds
        self._begin(campaigns, campaigns)
        self.calibrate(campaigns, lambda _: seeds)
        if journal is not None:
            self._start_checks()
            self.finish()
            self._resume(campaigns, journal)
        # The lines of the journal must not depend on where it was resumed, so the checked claims change only once.
        journal = self._run_seeds(campaigns, seeds[campaigns[0].taken : NOTE_WAIT], journal, known)
        self._run_extra_plans(campaigns, RunGroup.result)
        self._run_seeds(campaigns, seeds[campaigns[0].taken :], journal, known)
        self._run_rounds(campaigns)
        self._shrink_later_failures()
        self.finish_checks(campaigns)

    def finish(self) -> None:
        """Run all outstanding auxiliary jobs."""
        self._run_round((), {})

    def finish_checks(self, campaigns: Sequence[Campaign]) -> None:
        """Run all outstanding jobs. If a determinism check was killed, repeat it for each group whose seed was not."""
        if not self._stop_reason:
            self._start_checks()
        self.finish()
        killed = {group for group, key in self._checks.items() if key in self.jobs.lost}
        for campaign in campaigns:
            if campaign.group.name in killed and (campaign.first_digest or not campaign.taken):
                self.check_determinism([campaign.group], CHECK_TIMEOUT_FACTOR)
        self.finish()

    def save_remaining_failures(self) -> None:
        """Save the failures that have no run yet. After an early stop, first drop all other work."""
        if self.control.stopped_by:
            for activity in dict.fromkeys(job.activity for job in self.jobs.pending.values()):
                self.control.notify(f"stopped {activity}: {self.control.reason}")
            self.jobs.drop()
        self._save_failures()

    def conclude(self) -> None:
        """Point `latest` at the first distinct failure, and name the failures that could be shrunk further."""
        first, store = self._distinct[0].shrunk if self._distinct else None, self.options.store
        if first and first.folder and store:
            with self.control.saving(store.root):
                store.link_latest(first.folder)
        self._explainer.suggest_shrinking()

    def _save_failures(self) -> None:
        self._after_checks.clear()
        self._explainer.save_unsaved()
        if self.jobs.pending:
            self.finish()

    def save_handler_error(self, error: HandlerFailed) -> None:
        """Drop all other work, save the run that raised `error` and the failures before it, and add them to the message."""

        def add_replay(store: Store, run: EncodedRun) -> None:
            command = shell.join(["upheld", "replay", display_path(run.save(store))])
            error.args = (f"{error}\nTo repeat the run: {command}",)

        if (store := self.options.store) is not None:
            self.jobs.drop()
            work = partial(rerun_unrefuted, error.group, None, store)
            self.jobs.submit("saving the run", work, error.seed, partial(add_replay, store))
            with self.control.stoppable(enforces_limit=False), suppress(OSError, UpheldError):  # `error` matters more
                self._save_failures()
        for failing in self._explainer.reported:
            if not failing.is_witness:
                claim, saved = failing.claim, failing.shrunk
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

    def _begin(self, campaigns: Sequence[Campaign], to_check: Sequence[Campaign]) -> None:
        """Note whose determinism to check, and whether the store can hold their runs. Try the saved failures."""
        self._check_stop(campaigns)
        self._unchecked = list(to_check)
        self._groups = {each.group.system.name: each.group for each in reversed(campaigns)} | self._groups
        if (store := self.options.store) is None:
            return
        with self.control.saving(store.root):
            store.require_writable(each.group.system.name for each in campaigns)
        for campaign in campaigns if self.options.tries_saved else ():
            for folder, plan in find_saved_plans(store, campaign.group):
                campaign.add_extra_plan(plan, folder.name)
                self._explainer.taken_names.add(folder.name)
        self._run_extra_plans(campaigns, try_saved_plan)

    def _run_extra_plans(
        self,
        campaigns: Sequence[Campaign],
        work: Callable[[RunGroup, Sequence[str], int], RunResult],
        on_failure: OnFailure = lambda *_: None,
    ) -> None:
        jobs = {
            each: Job(each.group.name, partial(work, each.group, each.open_claims), tuple(each.untried))
            for each in campaigns
            if each.untried
        }
        if jobs:
            self._run_round(campaigns, jobs, on_failure)

    def _run_rounds(
        self,
        campaigns: Sequence[Campaign],
        on_failure: OnFailure = lambda *_: None,
        should_end: Callable[[], bool] = lambda: False,
        on_round: OnRound = lambda _: None,
    ) -> None:
        """Run rounds of seeds until all campaigns are over. The plans that failed in a calibration follow its round."""
        rounds = self._choose_rounds(campaigns)
        while not (self._stop_reason or should_end()):
            if any(each.untried for each in campaigns):
                self._run_extra_plans(campaigns, RunGroup.result, on_failure)
            elif active := next(rounds, None):
                on_round(active)
                share = ceil(ROUND_MIN / len(active))
                self.calibrate(active, partial(Campaign.next_seeds, share=share))
                self._run_round(campaigns, {each: each.next_round(share) for each in active}, on_failure)
            else:
                return

    def _choose_rounds(self, campaigns: Sequence[Campaign]) -> Iterator[list[Campaign]]:
        """Yield the campaigns of each round: those of the next systems, or one at a time in a timed search."""
        duration_s, seed = self.options.search_s, self.options.seed
        if duration_s is not None and any(each.is_timed for each in campaigns):
            repeat = f"to try the same seeds again, pass --seed {seed} (in pytest, seed={seed})"
            self.control.notify(f"searching for {duration_s:g} s; {repeat}")
            self.calibrate([each for each in campaigns if not each.is_over], lambda each: each.seeds)
            self._start_checks()
            self.finish()  # before the clock starts, so that the time goes to seeds
            yield from ([each] for each in take_turns(campaigns, duration_s))
            return
        while active := _choose_next_systems(campaigns):
            yield active

    def _run_round(
        self, campaigns: Sequence[Campaign], jobs: Mapping[Campaign, Job], on_failure: OnFailure = lambda *_: None
    ) -> None:
        """Run these jobs and all auxiliary ones.

        Campaigns share their notes and failures, so they get their results in the order of submission.
        """
        self._check_stop(campaigns)
        for job in jobs.values():
            self._executor.submit(job)
        expected = deque((campaign, seed) for campaign, job in jobs.items() for seed in job.seeds)
        arrived: dict[tuple[str, int], SeedResult] = {}
        self._report_progress(campaigns, next(iter(jobs), None))
        for result in self._completed():
            if result.key in self.jobs.pending:
                self._finish_job(result)
            else:
                arrived[result.key, result.seed] = result
            while expected:
                campaign, seed = expected[0]
                if self._stop_reason or (campaign.is_over and seed not in campaign.untried):
                    self._executor.cancel(campaign.group.name)
                elif (campaign.group.name, seed) in arrived:
                    self._take(campaign, arrived.pop((campaign.group.name, seed)), on_failure)
                else:
                    break
                expected.popleft()
            self._report_progress(campaigns, expected[0][0] if expected else None)
            self._check_stop(campaigns)

    def _take(self, campaign: Campaign, result: SeedResult, on_failure: OnFailure = lambda *_: None) -> None:
        """Pass a result to its campaign, and act on what it shows."""
        for key in campaign.take(result):
            on_failure(campaign, campaign.failing[key])
        for failure in campaign.distinct.new[len(self._distinct) :] if campaign.distinct else ():
            self._report_distinct(failure)
        group = campaign.group
        if result.seed in campaign.saved_names and result.result and result.result.lacking:
            self.control.notify(
                f"skipped the saved failure {campaign.saved_names[result.seed]}: {result.result.lacking}"
            )
        if campaign.serves_nothing and not names_built_in(group.origin) and group.subject not in self._unserving:
            self._unserving.add(group.subject)
            self.control.notify(NO_SUCCESS.format(subject=group.subject, runs=campaign.taken))
        if campaign.taken >= min(campaign.needed, ROUND_MIN):  # a pass at the time limit needs the check too
            self._start_checks()

    def _report_distinct(self, failure: DistinctFailure) -> None:
        """Announce a new failure. Shrink it now if it is the first one."""
        failing, is_first, options = failure.first, not self._distinct, self.options
        self._distinct.append(failing)
        if options.shrinks:
            self._explainer.report_distinct(failing)
        if options.exits_first:
            self._stop_reason = EXITED_FIRST
        explains_now, goes_on = is_first and options.shrinks, not options.exits_first
        if explains_now and not failing.is_minimal:
            self._when_checked(partial(self._explainer.announce_and_shrink, failing, prints_result=goes_on))
            return
        if len(self._distinct) <= SHRUNK_MAX:
            headline = escape(failure.violation.headline.rstrip(":."))
            self.control.notify(f"found {failure.violation.failure} in {failing.found_in}: {headline}")
        if explains_now:
            self._explainer.shrink(failing, prints_result=goes_on)

    def _shrink_later_failures(self) -> None:
        unshrunk = [each for each in self._distinct[1:] if self.options.shrinks and not each.is_minimal]
        for failing in reversed(unshrunk[: SHRUNK_MAX - 1]):  # each job goes ahead of the earlier ones
            self._when_checked(partial(self._explainer.shrink, failing))

    def _shrink(self, failing: FailingRun) -> None:
        self._explainer.reported.append(failing)
        self._when_checked(partial(self._explainer.announce_and_shrink, failing))

    def _start_checks(self) -> None:
        if self._unchecked:
            self.check_determinism([each.group for each in self._unchecked])
            self._unchecked = []

    def _when_checked(self, action: Callable[[], None]) -> None:
        """Call `action` after the determinism check, which explains a nondeterministic run better than shrinking does."""
        self._start_checks()
        self._after_checks.append(action)
        self._continue_after_checks()

    def _continue_after_checks(self) -> None:
        while self._after_checks and self.jobs.pending.keys().isdisjoint(self._checks.values()):
            self._after_checks.pop(0)()

    def _finish_job(self, result: SeedResult) -> None:
        self.jobs.finish(result)
        self._continue_after_checks()

    def _check_stop(self, campaigns: Sequence[Campaign]) -> None:
        """End the block of `running` if the test was stopped before it, or if a node has caught the interruption."""
        if not all(campaign.is_over for campaign in campaigns) and self.control.should_stop():
            raise TimeUp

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
            is_unchecked = self._unchecked or len(self._first_digests) < len(self._checks)
            if any(job.is_needed for job in self.jobs.pending.values()) or (is_unchecked and not self._progress.done):
                raise
            if not self._stop_reason:
                self.control.notify(f"{error}; stopping with partial results")
            self._stop_reason = str(error)

    def _resume(self, campaigns: Sequence[Campaign], journal: ResultsFile) -> None:
        """Load the results in a journal, after checking that the systems still produce the same first runs."""
        for line in journal.read():
            self._distribute(campaigns, line)
            if campaigns[0].taken == NOTE_WAIT:  # as in an uninterrupted campaign
                self._run_extra_plans(campaigns, RunGroup.result)
        for campaign in campaigns:
            if campaign.first_digest not in {"", self._first_digests.get(campaign.group.name, campaign.first_digest)}:
                raise UsageError(
                    f"{journal.path}: written for another system (the first run of {campaign.group.name} differs); "
                    "use another file, or remove this one"
                )
        resumed = sum(campaign.taken for campaign in campaigns)
        self._progress = msgspec.structs.replace(self._progress, resumed=resumed)

    def _distribute(self, campaigns: Sequence[Campaign], line: Line) -> None:
        """Pass each campaign its part of a seed's results."""
        for number, campaign in enumerate(campaigns):
            result = None if line.lost else line.runs[number]
            self._take(campaign, SeedResult(campaign.group.name, line.seed, result, line.lost))

    def _run_seeds(
        self, campaigns: Sequence[Campaign], seeds: Sequence[int], journal: ResultsFile | None, known: frozenset[str]
    ) -> ResultsFile | None:
        """Run seeds for all groups, and record them in order. Return the journal, unless it has ended.

        The journal ends before a seed that imports a file whose digest is not `known`. That is an error, unless there
        is a failure to report.
        """
        self._check_stop(campaigns)
        if self._stop_reason or not seeds:
            return journal
        first, expected = campaigns[0], deque(seeds)
        functions = [
            partial(each.group.result, each.group.claims if first.taken < NOTE_WAIT else each.open_claims)
            for each in campaigns
        ]
        self._executor.submit(Job(first.group.name, partial(_run_all, functions, known if journal else None), seeds))
        buffered: dict[int, SeedResult] = {}
        for seed_result in self._completed():
            if seed_result.key in self.jobs.pending:
                self._finish_job(seed_result)
                continue
            buffered[seed_result.seed] = seed_result
            while expected and expected[0] in buffered:
                next_result = buffered.pop(expected.popleft())
                runs, unknown_file = next_result.result or ((), "")
                line = Line(next_result.seed, runs, next_result.lost)
                if journal and not unknown_file:
                    journal.write(replace(next_result, result=runs))
                self._distribute(campaigns, line)
                if journal and unknown_file:
                    problem = UNDIGESTED.format(display_path(unknown_file))
                    if not _failures(campaigns):
                        raise UsageError(problem)
                    self.control.notify(f"stopped writing {journal.path}: {problem}")
                    journal = None
            self._report_progress(campaigns, first)
            self._check_stop(campaigns)
        return journal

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
                    self.jobs.submit("saving an undecided run", work, tally.undecided.seed, save)
                    return

    def _report_progress(self, campaigns: Sequence[Campaign], current: Campaign | None) -> None:
        doing = f"running {current.group.subject}" if current else ""
        doing = next((job.activity for job in self.jobs.pending.values()), doing)
        self._progress = msgspec.structs.replace(self._progress, doing=doing)
        if campaigns:
            # Start from the previous report, so that refutations by corpus plans remain when the seeds begin.
            failures = {subject: dict(claims) for subject, claims in self._progress.failures.items()}
            for campaign in campaigns:
                for claim, tally in campaign.refuted.items():
                    failures.setdefault(campaign.group.subject, {})[claim] = max(1, tally.refuted.total())
            taken = sum(campaign.taken for campaign in campaigns)
            planned = sum(campaign.planned for campaign in campaigns)
            self._progress = msgspec.structs.replace(self._progress, done=taken, planned=planned, failures=failures)
        self._report(self._progress)


def _choose_next_systems(campaigns: Sequence[Campaign]) -> list[Campaign]:
    """Return the unfinished campaigns of the first systems that have any."""
    chosen: list[Campaign] = []
    for system in dict.fromkeys(each.group.system.name for each in campaigns):
        if len(chosen) < CAMPAIGNS_PER_ROUND:
            chosen += [each for each in campaigns if each.group.system.name == system and not each.is_over]
    return chosen


def _one_per_built_in(campaigns: Iterable[Campaign]) -> list[Campaign]:
    """Return every campaign of a user's system, and the first campaign of each built-in implementation."""
    chosen: dict[object, Campaign] = {}
    for campaign in campaigns:
        group = campaign.group
        variant = "reference" if group.variant == AS_STATED else group.variant
        chosen.setdefault((group.origin, variant) if names_built_in(group.origin) else group.name, campaign)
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


def _failures(campaigns: Sequence[Campaign]) -> list[FailingRun]:
    """Return the first run of each claim and anomaly kind: the most specific claim first, then the lowest seed."""
    failures = [each for campaign in campaigns for each in campaign.failing.values() if not each.is_witness]
    return sorted(failures, key=lambda each: (each.prop.is_composite, each.prop.vagueness, each.seed))
