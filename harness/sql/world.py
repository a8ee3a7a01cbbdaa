"""The SQL world: runs a plan on a database that is already running, checks the history, and saves the run."""

from __future__ import annotations

from collections.abc import Callable
from contextlib import ExitStack
from dataclasses import dataclass, replace
from functools import partial
from pathlib import Path
from tempfile import TemporaryDirectory
from typing import Any, Final

import msgspec

from ...checkers.assess import assess
from ...checkers.assessment import Question
from ...checkers.coverage import add_entries
from ...checkers.isolation.phenomena import Occurrence, find_phenomena
from ...checkers.verdict import Refuted, Upheld, Verdict, most_severe
from ...histories.coverage import CoverageEntry
from ...histories.errors import UsageError, no_such
from ...histories.files import read_history
from ...histories.history import History
from ...histories.io.sinks import mask_file
from ...histories.masking import current_masker
from ...histories.truth import require_upheld
from ...specs.objects import MultiRegister
from ...usercode.ownership import display_path
from ...usercode.stopping import RunControl, controlling
from ..campaigns.store import Store, encode_json
from ..clients.evidence import ClientEvidence, unless_vacuous
from ..clients.evidence_rules import rules_for
from ..stopped_runs import check_after_stop, stopped_verdict
from ..world import ReplayOptions, Requirements, SavedRun, StoredRun, World
from .activity import Activity, activity_entries, measure_activity, statement_entries
from .client import SESSIONS, WRITE_KINDS, SqlClient
from .mixed_client import MixedClient
from .plan import PLAN_FILE, SqlPlan, read_sql_plan
from .run import record_run
from .session import DatabaseInfo
from .sqlite import create_scratch_database
from .table import temporary_table
from .url import DatabaseUrl, parse_url
from .workload import MIXED

SYSTEM: Final = "sql"


@dataclass(frozen=True, kw_only=True)
class SqlResult:
    """A checked run.

    Attributes:
        verdicts: One for each level that must hold.
        frontier: The strongest levels upheld and the weakest refuted, as in `check --json`.
        anomalies: Whether each anomaly occurred. None if the run was stopped, or if writes were not durable.
        table, is_dropped: The name of the run's table, and whether it is gone.
    """

    plan: SqlPlan
    database: DatabaseInfo
    activity: Activity
    verdicts: list[Verdict]
    frontier: dict[str, Any] | None
    anomalies: dict[str, Occurrence] | None
    table: str
    is_dropped: bool
    folder: Path

    def __bool__(self) -> bool:
        __tracebackhide__ = True
        if not self.verdicts:
            return require_upheld("undecided", "no isolation level was checked")
        return bool(most_severe(self.verdicts, Upheld()))


class SqlWorld(World[SqlPlan, SqlResult, SqlResult]):
    """A SQL database. A replay runs the workload again with the same options, and its result may differ."""

    name = SYSTEM

    def __init__(self, url: DatabaseUrl, store: Path, warn: Callable[[str], None]) -> None:
        self._url, self._store, self._warn = url, store, warn

    def run(self, plan: SqlPlan, /, control: RunControl | None = None) -> SqlResult:
        with controlling(control) as active:
            result = self.run_until_stopped(plan, active)
        if result is None:
            raise KeyboardInterrupt
        return result

    def run_each_level(self, plan: SqlPlan, seed: int, control: RunControl) -> dict[str, SqlResult | None]:
        """Make a separate run at each level that the database can be set to. After a stop, the results are None."""
        results: dict[str, SqlResult | None] = dict.fromkeys(SESSIONS[self._url.scheme].levels)

        def has_failed() -> bool:
            finished = [result for result in results.values() if result is not None]
            return any(isinstance(each, Refuted) for result in finished for each in result.verdicts)

        with control.after_failure(has_failed, enforces_limit=False):
            for level in results:
                if not control.should_stop():
                    at_level = msgspec.structs.replace(plan, isolation=level, seed=seed)
                    results[level] = self.run_until_stopped(at_level, control)
        return results

    def run_until_stopped(self, plan: SqlPlan, control: RunControl) -> SqlResult | None:
        """Run, check and save the plan. If it is stopped, check the history so far, or return None if that fails.

        Raises:
            UsageError: The plan is invalid, or the database cannot be used.
        """
        for level in Question(consistency=plan.consistency).ids if plan.consistency is not None else ():
            if not level.startswith("isolation."):
                raise UsageError(
                    f"--consistency: {level} is not an isolation level; use one such as isolation.snapshot"
                )
        folder, result, entries = None, None, list[CoverageEntry]()
        with control.stoppable(enforces_limit=False), ExitStack() as stack:
            url, settings = self._url, plan.settings
            if url.scheme == "sqlite" and not url.database:
                scratch = stack.enter_context(TemporaryDirectory(prefix="upheld-", ignore_cleanup_errors=True))
                url, settings = create_scratch_database(Path(scratch)), {"synchronous": "OFF", **settings}
            client = _client_for(plan, url, settings)
            with control.stoppable():  # the time limit must not interrupt the dropping of the table
                database = stack.enter_context(temporary_table(client, plan.timeout_s, self._warn))
                name = f"{database.vendor.lower()}-{client.table.removeprefix('upheld_')}"
                files = {PLAN_FILE: encode_json(plan)}
                folder = Store(self._store).write(SYSTEM, name, files, world=self.name, plan_file=PLAN_FILE)
                entries = record_run(client, plan, database, folder / "history.jsonl")
        if folder is None or not (folder / "history.jsonl").exists():
            return None
        check = partial(_check, plan, database, client, folder, entries)
        if not control.stopped_by:
            with control.stoppable():
                result = check(frontier=True)
        if control.stopped_by:
            self._warn(f"{control.reason}; the partial run is saved in {display_path(folder)}")
            if result is None:
                result = check_after_stop(partial(check, frontier=False), control)
            if result is not None:
                result = replace(result, verdicts=[stopped_verdict(each, control) for each in result.verdicts])
        if result is not None:
            with control.saving(self._store):
                self.save(result, self._store, name)
        return result

    @classmethod
    def save(cls, checked: SqlResult, store: Path, name: str, /) -> Path:
        """Add the verdicts. The plan and the history were written during the run."""
        mask_file(Store(store).run_folder(SYSTEM, name) / "history.jsonl", current_masker().mask)
        verdicts = {verdict.consistency: verdict for verdict in checked.verdicts}
        return Store(store).write(SYSTEM, name, {}, world=cls.name, plan_file=PLAN_FILE, verdicts=verdicts)

    @classmethod
    def replay(cls, path: Path, options: ReplayOptions, /) -> SqlResult:
        """Run the plan on the same database. The driver must find the password, if one is needed."""
        plan = read_sql_plan(path)
        url = parse_url(plan.url)
        options.announce(command=f"transactions on {url}")
        return cls(url, options.store, options.warn).run(msgspec.structs.replace(plan, url=str(url)), options.control)

    @classmethod
    def summarize(cls, run: SavedRun, /) -> StoredRun:
        plan, summary = read_sql_plan(run.plan_file), super().summarize(run)
        variant = f"{plan.workload} at {plan.isolation}" if plan.isolation else plan.workload
        return msgspec.structs.replace(
            summary, variant=variant, seed=plan.seed, operations=plan.transactions, is_running=not summary.verdicts
        )

    @classmethod
    def requirements(cls, run: SavedRun, history: History, /) -> Requirements | None:
        """Return the levels in the plan. Only the verdicts name the level that the database documents."""
        plan = read_sql_plan(run.plan_file)
        levels = plan.consistency or ",".join(super().summarize(run).verdicts)
        return Requirements(history=history, consistency=levels, accept=plan.accept) if levels else None


def _client_for(plan: SqlPlan, url: DatabaseUrl, settings: dict[str, str]) -> SqlClient:
    if plan.workload == MIXED:
        return MixedClient(url, plan.transactions, isolation=plan.isolation, settings=settings)
    if plan.workload not in WRITE_KINDS:
        raise no_such("SQL workload", plan.workload, [MIXED, *WRITE_KINDS])
    return SqlClient(url, plan.workload, isolation=plan.isolation, settings=settings)


def _check(
    plan: SqlPlan,
    database: DatabaseInfo,
    client: SqlClient,
    folder: Path,
    entries: list[CoverageEntry],
    *,
    frontier: bool,
) -> SqlResult:
    history = read_history(folder / "history.jsonl")
    activity = measure_activity(history, client.rolled_back if isinstance(client, MixedClient) else ())
    rules = list(rules_for(MultiRegister()))
    evidence = ClientEvidence.of(list(history.operations), rules)
    shortfalls = [*evidence.entries(rules), *activity_entries(activity)]  # the stricter entry for `commits` wins
    if isinstance(client, MixedClient):
        shortfalls += statement_entries(history, client.workload.rollbacks)
    assessment = assess(
        history, consistency=plan.consistency or database.documented, frontier=frontier, accept=plan.accept
    )
    verdicts = [add_entries(verdict, [*entries, *shortfalls], accept=plan.accept) for verdict in assessment.verdicts]
    reason = evidence.why_vacuous(rules)
    verdicts = [unless_vacuous(each, reason) if isinstance(each, Upheld) else each for each in verdicts]
    levels = assessment.to_json()["frontier"] if frontier else None
    if levels and verdicts[0].coverage.unchecked:
        levels["upheld"] = []
    check, anomalies = assessment.models.isolation, None
    if frontier and check is not None and not check.durability_anomaly:
        anomalies = find_phenomena(check.encoding)
        if shortfalls or verdicts[0].coverage.unchecked:  # accepting a shortfall does not test an anomaly
            anomalies = {
                name: each if each.operations else Occurrence("not-tested") for name, each in anomalies.items()
            }
    return SqlResult(
        plan=plan,
        database=database,
        activity=activity,
        verdicts=verdicts,
        frontier=levels,
        anomalies=anomalies,
        table=client.table,
        is_dropped=not client.may_have_table,
        folder=folder,
    )
