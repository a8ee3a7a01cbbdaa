"""The output of `upheld sql`."""

from __future__ import annotations

from collections.abc import Iterator, Mapping, Sequence
from typing import Any, Final

from ..checkers.isolation.phenomena import PHENOMENA
from ..checkers.operation_table import align
from ..checkers.verdict import Refuted, Upheld, describe
from ..harness.sql.session import normalize_level
from ..harness.sql.world import SqlResult
from ..histories.text import counted, escape
from ..platforms import shell
from ..specs.consistency.lattice import weaker
from ..usercode.ownership import display_path
from .text import Passage, Prose, indented, unwrapped
from .verdicts import render_frontier, render_verdict

_CELLS: Final = {"seen": "seen", "seen-in-updates": "seen*", "not-seen": "-", "not-tested": "?"}
_LEGEND: Final = {"-": "not seen", "seen*": "only by transactions that write or lock", "?": "not tested"}


def render_sql_result(result: SqlResult, subject: str) -> Prose:
    """Render what was run, which level was required and why, the verdicts, and the levels that the database gave."""
    return Passage(
        *_render_run(result, subject),
        *(_render_anomalies([result]) if result.anomalies else ()),
        *(unwrapped(line, "dim") for line in _next_steps(result)),
    )


def render_sql_levels(by_level: Mapping[str, SqlResult | None], stop_reason: str, subject: str) -> Prose:
    """Render a run at each of a database's levels, and one table of their anomalies."""
    parts: list[Prose] = []
    results = [each for each in by_level.values() if each is not None]
    for result in results:
        parts += _render_run(result, subject)
        parts.append(unwrapped(f"the run is saved in {display_path(result.folder)}", "dim"))
    parts += _render_anomalies(results)
    if missing := [level for level, result in by_level.items() if result is None]:
        parts.append(
            unwrapped(f"undecided at {', '.join(missing)}: {stop_reason or 'an error ended the test'}", "bold")
        )
    return Passage(*parts)


def _render_run(result: SqlResult, subject: str) -> Iterator[Prose]:
    database = result.database
    settings = "".join(f", {name}={value}" for name, value in result.plan.settings.items())
    yield unwrapped(escape(f"{database.vendor} {database.version} at {database.isolation}{settings}"), "bold")
    yield indented(list(_describe_run(result)))
    yield from _render_verdicts(result, subject)
    if result.frontier and (lines := render_frontier(result.frontier, ())):
        yield lines


def _render_anomalies(results: Sequence[SqlResult]) -> Iterator[Prose]:
    """Render a row for each anomaly, and a column for each run."""
    levels = [each.database.isolation for each in results]
    headings = [("anomaly", "", *levels)]
    if len(levels) > 1:  # four levels fit in 80 columns if their names take two lines
        first, _, second = zip(*(level.partition("-") for level in levels), strict=True)
        headings = [("anomaly", "", *first), ("", "", *second)]
    rows = [*headings]
    for name, description in PHENOMENA.items():
        cells = (_CELLS[each.anomalies[name].status if each.anomalies else "not-tested"] for each in results)
        rows.append((name, description, *cells))
    for number, line in enumerate(align(rows)):
        yield unwrapped(line, "bold" if number < len(headings) else "")
    used = {cell for row in rows for cell in row}
    yield unwrapped("  " + "; ".join(f"{cell} {meaning}" for cell, meaning in _LEGEND.items() if cell in used), "dim")


def _describe_run(result: SqlResult) -> Iterator[str]:
    plan, database, activity = result.plan, result.database, result.activity
    if plan.isolation and normalize_level(plan.isolation) != database.isolation:
        yield f"--isolation {plan.isolation} has no effect on this database"
    on_purpose = f" ({activity.rolled_back:,} on purpose)" if activity.rolled_back else ""
    yield (
        f"{plan.workload} with {counted(plan.clients, 'client')}: {activity.ok:,} committed "
        f"({activity.contended:,} under contention), {activity.fail:,} aborted{on_purpose}, {activity.info:,} unknown"
    )
    if plan.consistency is None:
        yield f"required: {database.documented}, because {database.reason}"
    else:
        yield f"required: {plan.consistency}, by --consistency; {database.reason}"


def _render_verdicts(result: SqlResult, subject: str) -> Iterator[Prose]:
    """Render each verdict, and an anomaly that refutes several levels only once."""
    first_levels: dict[tuple[str, ...], str] = {}
    for verdict in result.verdicts:
        fields: dict[str, Any] = describe(verdict)
        if anomaly := fields["anomaly"]:
            first = first_levels.setdefault(tuple(anomaly["story"]), verdict.consistency)
            if first != verdict.consistency:
                fields["anomaly"] = {**anomaly, "story": [f"same anomaly as for {first}"]}
        yield render_verdict(subject, fields)


def _next_steps(result: SqlResult) -> Iterator[str]:
    database = result.database
    promised = {database.documented, *weaker(database.documented)}
    refuted = {verdict.consistency for verdict in result.verdicts if isinstance(verdict, Refuted)}
    if refuted - promised and database.isolation != "serializable":
        yield (
            f"{database.vendor} promises only {database.documented} at {database.isolation}; "
            "--consistency does not change the database's level, so set a stronger one with --isolation"
        )
    if all(isinstance(verdict, Upheld) for verdict in result.verdicts):
        yield f"rare anomalies need longer runs, such as --transactions {10 * result.plan.transactions}"
    history = display_path(result.folder / "history.jsonl")
    yield f"the history is saved in {history}"
    required = {verdict.consistency for verdict in result.verdicts}
    others = [level for level in (result.frontier or {}).get("refuted", ()) if level not in required]
    if others and result.anomalies:  # a violation of durability is the same at every level
        command = shell.join(["upheld", "check", history, "--consistency", ",".join(others)])
        yield f"to see the weakest violations, run `{command}`"
