"""The runner, which executes campaigns and auxiliary jobs, such as shrinking, on one executor."""

from __future__ import annotations

import shlex
import time
from collections.abc import Callable, Collection, Iterable, Iterator, Mapping, Sequence
from contextlib import suppress
from dataclasses import replace
from functools import partial
from pathlib import Path
from types import TracebackType
from typing import Any, Final, Self, TypeAlias

import msgspec

from ...histories.errors import UpheldError, UsageError
from ...usercode.ownership import display_path
from ..modules import names_service, split_origin
from . import hash_seeds
from .campaign import Campaign, HandlerFailed
from .determinism import check_digests
from .executors import Job, NoWorkers, SeedResult
from .failures import ShrunkFailure, reproduce_failure, save_handler_error, save_undecided, shrink_failure
from .options import CampaignProgress, Options
from .results_file import ResultsFile
from .run_group import RunGroup, RunResult
from .store import Store, clear_running

GROUPS_PER_CHECK: Final = 24
"""Number of groups per determinism check. Each check starts a process, which costs more than one group's runs."""

SHRINK_TIMEOUT_FACTOR: Final = 30
"""Timeout for shrinking, as a multiple of the timeout of one run: an hour. Shrinking takes thousands of runs."""

SHRUNK_MAX: Final = 5
"""Maximum number of failures that `--keep-going` shrinks. It takes the first of each claim and anomaly kind."""


ANNOUNCED_MAX: Final = 3
"""Maximum number of systems for which a failure is announced before the end."""

TIME_IS_UP: Final = "the time limit was reached"

SelectFailures: TypeAlias = Callable[[Collection[str]], Iterable[str]]
"""A function from the ids of the refuted claims to those whose failures are worth shrinking."""


class Runner:
    """Runs campaigns and auxiliary jobs on one executor, within a time limit.

    Use it as a context manager. On exit it stops the executor and removes the files of unfinished runs. It also
    suppresses a keyboard interrupt, so that the caller can report the partial results.

    Attributes:
        cut_short: Why the campaigns stopped early, or "" if they did not: the time limit, the
            loss of all workers, or an interrupt.
        is_interrupted: Whether the user interrupted the run.
    """

    def __init__(self, options: Options) -> None:
        self.options, self.cut_short, self.is_interrupted = options, "", False
        self._executor, self._report = options.engine, options.progress
        self._deadline = options.deadline(time.time())
        self._callbacks: dict[str, Callable[[Any], None]] = {}
        self._required_jobs: set[str] = set()
        self._expendable_jobs: set[str] = set()
        self._progress = CampaignProgress(0, 0, "")
        self._announced: set[str] = set()
        self._activities: dict[str, str] = {}
        self._check_time_limit()

    def __enter__(self) -> Self:
        return self

    def __exit__(
        self, kind: type[BaseException] | None, error: BaseException | None, trace: TracebackType | None
    ) -> bool:
        try:
            if isinstance(error, HandlerFailed) and self.options.store is not None:
                self._save_handler_error(error, self.options.store)
        finally:
            self._executor.cancel()
            if self.options.store is not None:
                clear_running(self.options.store)
        self.is_interrupted = isinstance(error, KeyboardInterrupt)
        if self.is_interrupted:
            self.cut_short = "interrupted by the user"
        return self.is_interrupted

    def submit(
        self,
        key: str,
        work: Callable[[int], Any],
        number: int,
        on_result: Callable[[Any], None],
        *,
        timeout_factor: int = 1,
        is_needed: bool = True,
        may_be_lost: bool = False,
        outlasts_limit: bool = False,
    ) -> None:
        """Submit an auxiliary job ahead of all others, in the current or next round. `on_result` receives its result.

        If the verdicts do not depend on the job, or if it `may_be_lost`, its loss is only announced. The time limit
        ends the job without a result, unless it `outlasts_limit`.

        Raises (from the round):
            UsageError: The verdicts depend on this job, and it killed its worker or took `timeout_factor` times the
                timeout of a run.
            NoWorkers: No workers are left, and the verdicts depend on this job.
        """
        if self.cut_short == TIME_IS_UP and not outlasts_limit:
            return
        self._callbacks[key] = on_result
        self._required_jobs |= {key} if is_needed else set()
        self._expendable_jobs |= {key} if may_be_lost or not is_needed else set()
        until = None if outlasts_limit else self._deadline
        self._executor.submit(Job(key, work, (number,), timeout_factor, until), first=True)

    def check_determinism(self, groups: Sequence[RunGroup]) -> dict[str, str]:
        """Submit jobs that check that the first seed of each group gives the same run every time.

        Returns:
            A dictionary that receives the digests of these runs by group name when the jobs finish. A run that is killed
            has none; its campaign counts that run.
        """
        digests: dict[str, str] = {}
        for at in range(0, len(groups), GROUPS_PER_CHECK):
            batch = tuple(groups[at : at + GROUPS_PER_CHECK])
            key = f"checking the determinism of {_label(batch[0])}"
            self._activities[key] = "checking determinism"
            work = partial(_check_determinism, batch, hash_seeds.PINNED)
            self.submit(key, work, self.options.seed, digests.update, may_be_lost=True)
        return digests

    def run(self, campaigns: Sequence[Campaign], select: SelectFailures | None = None) -> None:
        """Run until each campaign is over, shrinking the first failure of each claim along the way.

        The first failures of the first few systems are announced immediately. With `select`, shrinking waits until the
        end, and is limited to the claims that it returns when given the refuted ones. After the time limit, only the
        first of them is saved.
        """

        def on_failure(campaign: Campaign, claim: str, kind: str) -> None:
            system = campaign.group.system.name
            if claim in campaign.refuted and len(self._announced) < ANNOUNCED_MAX and system not in self._announced:
                self._announced.add(system)
                self._announce(campaign, claim, kind)
            if select is None:
                self._shrink(campaign, claim, kind)

        while any(not campaign.is_over for campaign in campaigns) and not self.cut_short:
            self._run_round(campaigns, on_failure)
        if select is not None:
            refuted = {claim: campaign for campaign in campaigns for claim in campaign.refuted}
            for claim in list(select(refuted.keys()))[: 1 if self.cut_short == TIME_IS_UP else None]:
                self._shrink(refuted[claim], claim, next(iter(refuted[claim].tallies[claim].failures)))

    def run_until_failure(self, campaigns: Sequence[Campaign]) -> None:
        """Run until each campaign is over or a claim fails, then save and shrink the most specific failure."""
        self.check_determinism([campaign.group for campaign in campaigns])
        while any(not campaign.is_over for campaign in campaigns) and not (_failures(campaigns) or self.cut_short):
            self._run_round(campaigns)
        for failure in _failures(campaigns)[:1]:
            self._save_original(*failure)
            self._shrink(*failure)
        if not _failures(campaigns) and self.options.store is not None:
            self._save_undecided(campaigns, self.options.store)
        self.finish()

    def run_to_end(self, campaigns: Sequence[Campaign], journal: ResultsFile | None = None) -> None:
        """Run every seed for all groups, then shrink the first failure of each kind.

        The journal, if any, is resumed and receives the result of each seed.

        Raises:
            UsageError: The journal was started with a system that behaved differently.
        """
        digests = self.check_determinism([campaign.group for campaign in campaigns])
        self.finish()
        if journal is not None:
            self._resume(campaigns, journal, digests)
        self._run_remaining_seeds(campaigns, journal)
        for failure in _failures(campaigns)[:SHRUNK_MAX] if self.options.shrinks else ():
            self._shrink(*failure)
        self.finish()

    def finish(self) -> None:
        """Run all outstanding auxiliary jobs."""
        self._run_round(())

    def _run_round(
        self, campaigns: Sequence[Campaign], on_failure: Callable[[Campaign, str, str], None] = lambda *_: None
    ) -> None:
        """Run one round of each unfinished campaign, and all auxiliary jobs."""
        active = {campaign.group.name: campaign for campaign in campaigns if not campaign.is_over}
        for campaign in active.values():
            self._executor.submit(replace(campaign.next_round(), until=self._deadline))
        if self._callbacks and not active:
            self._report(msgspec.structs.replace(self._progress, doing=self._activity(next(iter(self._callbacks)), ())))
        for seed_result in self._completed():
            if seed_result.key in active:
                campaign = active[seed_result.key]
                for claim, kind in campaign.take(seed_result):
                    on_failure(campaign, claim, kind)
                if campaign.is_over:
                    self._executor.cancel(seed_result.key)
            else:
                self._finish_job(seed_result)
            self._check_time_limit(active)
            self._report_progress(campaigns, seed_result)
        self._check_time_limit()
        if self.cut_short == TIME_IS_UP:
            self._drop_unfinished_jobs()

    def _drop_unfinished_jobs(self) -> None:
        """Announce and forget the auxiliary jobs that the time limit ended."""
        for activity in dict.fromkeys(self._activity(key, ()) for key in self._callbacks):
            self._report(msgspec.structs.replace(self._progress, news=f"stopped {activity}: {TIME_IS_UP}"))
        self._callbacks.clear()
        self._required_jobs.clear()

    def _completed(self) -> Iterator[SeedResult]:
        """Yield finished work until there is no work or no worker left.

        Raises:
            NoWorkers: No workers are left, and the verdicts depend on an outstanding job.
        """
        try:
            yield from self._executor.completed()
        except NoWorkers as error:
            if self._required_jobs:
                raise
            if self.cut_short != str(error):
                news = f"{error}; stopping with partial results"
                self._report(msgspec.structs.replace(self._progress, news=news))
            self.cut_short = str(error)

    def _resume(self, campaigns: Sequence[Campaign], journal: ResultsFile, digests: Mapping[str, str]) -> None:
        """Load the results in a journal, after checking that the systems still produce the same first runs."""
        for line in journal.read():
            _distribute(campaigns, line.seed, line.runs, line.lost)
        for campaign in campaigns:
            if campaign.first_digest not in {"", digests.get(campaign.group.name, campaign.first_digest)}:
                raise UsageError(
                    f"{journal.path}: written for another system (the first run of {campaign.group.name} differs); "
                    "use another file, or remove this one"
                )
        resumed = sum(campaign.taken for campaign in campaigns)
        self._progress = msgspec.structs.replace(self._progress, resumed=resumed)

    def _run_remaining_seeds(self, campaigns: Sequence[Campaign], journal: ResultsFile | None) -> None:
        """Run all remaining seeds, and record them in order so that the journal has no gaps."""
        if self.cut_short:
            return
        first = campaigns[0]
        work = partial(_run_all, [partial(each.group.result, each.open_claims) for each in campaigns])
        self._executor.submit(Job(first.group.name, work, first.seeds[first.taken :], until=self._deadline))
        buffered: dict[int, SeedResult] = {}
        for seed_result in self._completed():
            buffered[seed_result.seed] = seed_result
            while not first.is_over and (next_result := buffered.pop(first.seeds[first.taken], None)):
                if journal:
                    journal.write(next_result)
                _distribute(campaigns, next_result.seed, next_result.result, next_result.lost)
            self._check_time_limit([first.group.name])
            self._report_progress(campaigns, seed_result)
        self._check_time_limit()

    def _save_original(self, campaign: Campaign, claim: str, kind: str) -> None:
        """Save and announce the first failure of this kind before shrinking it, which may take long."""
        seed = campaign.tallies[claim].failures[kind]

        def announce(failure: ShrunkFailure) -> None:
            campaign.minimal[claim, kind] = failure
            summary = failure.story[0].rstrip(":.") if failure.story else kind
            where = f"; the original run is saved in {display_path(failure.folder)}" if failure.folder else ""
            news = f"{claim} was refuted in run {1 + campaign.seeds.index(seed):,}: {summary}. Shrinking{where}"
            self._report(msgspec.structs.replace(self._progress, news=news))

        group = replace(campaign.group, store=None)
        work = partial(reproduce_failure, group, claim, kind, self.options.store)
        key = f"saving {kind} of {claim} of {_label(group)}"
        self._activities[key] = f"saving a failure of {_subject(group)}"
        self.submit(key, work, seed, announce, is_needed=False, outlasts_limit=True)
        self.finish()

    def _save_undecided(self, campaigns: Sequence[Campaign], store: Store) -> None:
        """Save the first undecided run of a service. It usually shows a hang, which the user needs to look at."""

        def announce(folder: Path) -> None:
            command = shlex.join(["upheld", "show", display_path(folder)])
            self._report(msgspec.structs.replace(self._progress, news=f"saved an undecided run; to read it: {command}"))

        for campaign in campaigns:
            for claim, tally in campaign.tallies.items():
                if tally.undecided.runs and names_service(campaign.group.origin) and not campaign.group.saved_plans:
                    work = partial(save_undecided, replace(campaign.group, store=None), claim, store)
                    self.submit("saving an undecided run", work, tally.undecided.seed, announce, is_needed=False)
                    return

    def _save_handler_error(self, error: HandlerFailed, store: Store) -> None:
        """Drop all other work, save the run that raised `error`, and add its replay command to the message."""

        def add_replay(folder: Path) -> None:
            command = shlex.join(["upheld", "replay", display_path(folder)])
            error.args = (f"{error}\nTo repeat the run: {command}",)

        self._executor.cancel()
        self._callbacks.clear()
        self._required_jobs.clear()
        work = partial(save_handler_error, replace(error.group, store=None), store)
        self.submit("saving the run", work, error.seed, add_replay, is_needed=False, outlasts_limit=True)
        with suppress(OSError, UpheldError):  # the handler's error matters more
            self.finish()

    def _announce(self, campaign: Campaign, claim: str, kind: str) -> None:
        """Announce the first sentence of a failure's explanation as soon as it is available."""
        group = replace(campaign.group, store=None)

        def announce(failure: ShrunkFailure) -> None:
            summary = failure.story[0].rstrip(":.") if failure.story else kind
            self._report(msgspec.structs.replace(self._progress, news=f"{_subject(group)} violates {claim}: {summary}"))

        work = partial(reproduce_failure, group, claim, kind, None)
        key = f"explaining {kind} of {claim} of {_label(group)}"
        self._activities[key] = f"explaining a failure of {_subject(group)}"
        self.submit(key, work, campaign.tallies[claim].failures[kind], announce, is_needed=False)

    def _shrink(self, campaign: Campaign, claim: str, kind: str) -> None:
        """Submit a job that shrinks the first failure of this kind."""
        group = replace(campaign.group, store=None)  # only the last of the many runs is saved
        work = partial(shrink_failure, group, claim, kind, self.options.store, until=self._deadline)
        key = f"shrinking {kind} of {claim} of {_label(group)}"
        self._activities[key] = f"shrinking a run of {_subject(group)}"
        seed = campaign.tallies[claim].failures[kind]
        on_result = partial(campaign.minimal.__setitem__, (claim, kind))
        self.submit(
            key, work, seed, on_result, timeout_factor=SHRINK_TIMEOUT_FACTOR, is_needed=False, outlasts_limit=True
        )

    def _finish_job(self, seed_result: SeedResult) -> None:
        key, on_result = seed_result.key, self._callbacks.pop(seed_result.key)
        self._required_jobs.discard(key)
        if not seed_result.lost:
            on_result(seed_result.result)
        elif key in self._expendable_jobs:
            self._report(msgspec.structs.replace(self._progress, news=f"stopped {key}: {seed_result.lost}"))
        else:
            raise UsageError(f"{key}: {seed_result.lost}. Check whether a node loops forever or exits the process")

    def _check_time_limit(self, active: Iterable[str] = ()) -> None:
        if self._deadline is not None and time.time() >= self._deadline and not self.cut_short:
            self.cut_short = TIME_IS_UP
            for key in active:
                self._executor.cancel(key)

    def _activity(self, key: str, campaigns: Sequence[Campaign]) -> str:
        """Describe the job with this key for the progress line."""
        running = (f"running {_subject(each.group)}" for each in campaigns if each.group.name == key)
        return next(running, self._activities.get(key, key))

    def _report_progress(self, campaigns: Sequence[Campaign], seed_result: SeedResult) -> None:
        self._progress = msgspec.structs.replace(self._progress, doing=self._activity(seed_result.key, campaigns))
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


def _check_determinism(groups: Sequence[RunGroup], hash_seed: str | None, seed: int) -> dict[str, str]:
    """Return the digest of this seed's run by group name, after repeating the run here and in a fresh process.

    Raises:
        NondeterministicRun: The repetitions differ.
    """
    cases = [(group.plan(seed), f"{group.origin}:SYSTEM") for group in groups]
    return dict(zip((group.name for group in groups), check_digests(cases, hash_seed), strict=True))


def _run_all(functions: Sequence[Callable[[int], RunResult]], seed: int) -> tuple[RunResult, ...]:
    return tuple(work(seed) for work in functions)


def _distribute(campaigns: Sequence[Campaign], seed: int, results: Sequence[RunResult] | None, lost: str) -> None:
    """Pass each campaign its part of a seed's results."""
    for number, campaign in enumerate(campaigns):
        for _ in campaign.take(
            SeedResult(campaign.group.name, seed, None if lost or results is None else results[number], lost)
        ):
            pass


def _failures(campaigns: Sequence[Campaign]) -> list[tuple[Campaign, str, str]]:
    """Return (campaign, claim, anomaly kind) for each failure: the most specific claim first, then the lowest seed."""
    ranked = [
        (each.vagueness, seed, campaign, each.claim, kind)
        for campaign in campaigns
        for each in campaign.group.properties
        if each.claim in campaign.refuted
        for kind, seed in campaign.tallies[each.claim].failures.items()
    ]
    return [failure[2:] for failure in sorted(ranked, key=lambda failure: failure[:2])]
