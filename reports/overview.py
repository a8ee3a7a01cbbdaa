"""The `--details` output for many claims: a line per claim and variant, then the refuted and undecided ones."""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from itertools import groupby
from typing import Final

from rich.console import Console, ConsoleOptions, RenderableType
from rich.table import Table
from rich.text import Text

from ..claims.results import ClaimResult
from .findings import guide_finding
from .run_coverage import exception_lines, untaken_action_lines
from .stored import kills_notes, stored_search_lines
from .summaries import replay_command
from .tables import claims_table, summary
from .text import SIGNS, STYLES, command_line, format_counts, indented, whole_ms

EXPLAINED_MAX: Final = 12
"""Maximum number of results shown with explanations. More are shown as a table with replay commands."""

WIDE_COLUMNS_MIN: Final = 130
"""Minimum terminal width for the column of operations and faults."""


def overview(results: Sequence[ClaimResult]) -> RenderableType:
    """Render results in full, or as a table if there are many."""
    return claims_table(results) if len(results) <= EXPLAINED_MAX else Overview(results)


LEGEND: Final = (
    "fails: upper bound on the failure rate (95% confidence)\n"
    "       under upheld's plans, not in production\n"
    "kills: mutants that the claim refutes (stored result)\n"
    "minimal: operations + faults of the shrunk plan"
)


class Overview:
    """A table of results that adapts to the terminal width."""

    def __init__(self, results: Sequence[ClaimResult]) -> None:
        self.results = results

    def __rich_console__(self, console: Console, options: ConsoleOptions) -> Iterator[RenderableType]:
        """Yield a table per chapter, then the refuted claims with replay commands and the undecided ones with reasons."""
        width = max(len(row.id) for row in self.results)
        for chapter, rows in groupby(sorted(self.results, key=self._chapter), key=lambda row: row.chapter):
            yield _table(chapter, list(rows), width, is_wide=options.max_width >= WIDE_COLUMNS_MIN)
            yield Text()
        measured = [row for row in self.results if "took_ns" in row.evidence and row.verdict == "upheld"]
        if measured:
            yield _recovery_table(measured, width)
            yield Text()
        if searched := [f"{row.id} {row.variant}: {line}" for row in self.results for line in stored_search_lines(row)]:
            yield from (Text("model checking", style="bold underline"), indented(searched), Text())
        upheld = [row for row in self.results if row.verdict == "upheld"]
        if notes := [*dict.fromkeys(untaken_action_lines(upheld)), *exception_lines(self.results, names_systems=True)]:
            yield from (Text("coverage", style="bold underline"), indented(notes), Text())
        for verdict, heading in (("refuted", "refuted claims"), ("undecided", "undecided claims")):
            matching = [row for row in self.results if row.verdict == verdict]
            if matching:
                yield Text(heading, style="bold underline")
                yield from (part for row in matching for part in _reason(row))
                yield Text()
        yield Text("\n".join([LEGEND, *kills_notes(self.results)]), style="dim")
        yield summary(self.results)

    def _chapter(self, row: ClaimResult) -> int:
        """Return the position of a row's chapter, in order of first appearance."""
        return list(dict.fromkeys(each.chapter for each in self.results)).index(row.chapter)


def _table(chapter: str, rows: Sequence[ClaimResult], width: int, *, is_wide: bool) -> Table:
    table = Table(box=None, pad_edge=False, padding=(0, 2, 0, 0), header_style="bold")
    table.add_column(chapter, no_wrap=True, min_width=width + 2)
    table.add_column("", no_wrap=True, min_width=len("as-written"))
    for heading in ("runs", "fails", "kills", "minimal"):
        table.add_column(
            heading, no_wrap=True, justify="right", min_width=len("< 4.9%") if heading == "fails" else None
        )
    if is_wide:
        table.add_column("operations; faults fired", overflow="fold")
    for row in rows:
        table.add_row(*_cells(row), *([_format_operations_and_faults(row)] if is_wide else []))
    return table


def _cells(row: ClaimResult) -> tuple[Text | str, ...]:
    """Return the verdict and claim, variant, conclusive runs, failure rate bound, killed mutants and plan size."""
    is_minimal = row.plan_operations is not None and row.plan_faults is not None
    return (
        Text.assemble((SIGNS[row.verdict], STYLES[row.verdict]), " ", row.id),
        row.variant,
        f"{row.runs:,}" if row.runs else "",
        "" if row.failure_rate_below is None else f"< {100 * row.failure_rate_below:.2g}%",
        "" if row.mutants_killed is None else str(len(row.mutants_killed) or "untested"),
        f"{row.plan_operations}+{row.plan_faults}" if is_minimal else "",
    )


def _recovery_table(rows: Sequence[ClaimResult], width: int) -> Table:
    """Return a table of recovery times for liveness claims: median, 99th percentile and maximum."""
    table = Table(box=None, pad_edge=False, padding=(0, 2, 0, 0), header_style="bold")
    table.add_column("recovery time after the heal", no_wrap=True, min_width=width + 2)
    for heading in ("median", "p99", "max"):
        table.add_column(heading, no_wrap=True, justify="right")
    for row in rows:
        recovery_ns = row.evidence["took_ns"]
        table.add_row(f"  {row.id}", *(whole_ms(recovery_ns[percentile]) for percentile in ("p50", "p99", "max")))
    return table


def _format_operations_and_faults(row: ClaimResult) -> str:
    if row.verdict == "upheld" and not row.runs:
        return row.reason
    faults = format_counts(row.faults_injected or row.faults)
    return "; ".join(filter(None, (f"{row.operations:,}" if row.operations else "", faults)))


def _reason(row: ClaimResult) -> Iterator[RenderableType]:
    """Yield the reason why a claim is not upheld, and its replay command."""
    if row.verdict == "refuted":
        reason = guide_finding(row) or row.anomaly or row.reason
    elif row.variant == "reference":
        reason = row.reason
    else:  # the other lines advise how to get a verdict, which this variant does not need
        reason = row.reason.partition("\n")[0]
    yield Text.assemble((SIGNS[row.verdict], STYLES[row.verdict]), f" {row.id} {row.variant}: {reason}")
    if row.replay:
        yield command_line(replay_command(row) or row.replay)
