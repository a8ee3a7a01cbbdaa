"""All claims at a glance: a line for each claim and variant, then what was refuted and what nobody knows."""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from itertools import groupby
from typing import Final

from rich.console import Console, ConsoleOptions, RenderableType
from rich.table import Table
from rich.text import Text

from ..claims.results import ClaimResult
from .exhaustive import with_bounds
from .tables import claims_table, summary
from .words import SIGNS, STYLES, indented, listed, to_type, whole_ms

STORIES_MAX: Final = 12
"""So many rows are told with their stories; of more there is a table, and each story comes with its replay."""

WIDE: Final = 130
"""From this width on there is room for what the runs were made of."""


def overview(results: Sequence[ClaimResult]) -> RenderableType:
    """The results of a verification, in full or at a glance."""
    return claims_table(results) if len(results) <= STORIES_MAX else Overview(results)


LEGEND: Final = (
    "fails: the share of runs that is ruled out, with 95 % confidence; kills: mutants that the claim refutes;\n"
    "minimal: operations and faults of the smallest plan that shows it"
)


class Overview:
    """Many results, as wide as there is room."""

    def __init__(self, results: Sequence[ClaimResult]) -> None:
        self.results = results

    def __rich_console__(self, console: Console, options: ConsoleOptions) -> Iterator[RenderableType]:
        """A table for each chapter, the refuted rows with the lines that replay them, the undecided ones with reasons."""
        width = max(len(row.id) for row in self.results)
        for chapter, rows in groupby(sorted(self.results, key=self._chapter), key=lambda row: row.chapter):
            yield _table(chapter, list(rows), width, is_wide=options.max_width >= WIDE)
            yield Text()
        measured = [row for row in self.results if "took_ns" in row.evidence and row.verdict == "upheld"]
        if measured:
            yield _times(measured, width)
            yield Text()
        if searched := [f"{row.id} {row.variant}: {line}" for row in self.results for line in with_bounds(row)]:
            yield from (Text("in all schedules of a scope", style="bold underline"), indented(searched), Text())
        for verdict, heading in (("refuted", "refuted, and replayed by"), ("undecided", "undecided, because")):
            found = [row for row in self.results if row.verdict == verdict]
            if found:
                yield Text(heading, style="bold underline")
                yield from (part for row in found for part in _reason(row))
                yield Text()
        yield Text(LEGEND, style="dim")
        yield summary(self.results)

    def _chapter(self, row: ClaimResult) -> int:
        """Where the chapter of a row comes: in the order in which they are first mentioned."""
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
        table.add_column("operations, and faults that fired", overflow="fold")
    for row in rows:
        table.add_row(*_cells(row), *([_made_of(row)] if is_wide else []))
    return table


def _cells(row: ClaimResult) -> tuple[Text | str, ...]:
    """Verdict and claim, variant, judged runs, the bound on failures, mutants killed, operations and faults of the plan."""
    is_minimal = row.plan_operations is not None and row.plan_faults is not None
    return (
        Text.assemble((SIGNS[row.verdict], STYLES[row.verdict]), " ", row.id),
        row.variant,
        f"{row.runs:,}" if row.runs else "",
        "" if row.failure_rate_below is None else f"< {100 * row.failure_rate_below:.2g}%",
        "" if row.mutants_killed is None else str(len(row.mutants_killed) or "untested"),
        f"{row.plan_operations}+{row.plan_faults}" if is_minimal else "",
    )


def _times(rows: Sequence[ClaimResult], width: int) -> Table:
    """How long what was promised took: in the run in the middle, in all but one of a hundred, and in the slowest."""
    table = Table(box=None, pad_edge=False, padding=(0, 2, 0, 0), header_style="bold")
    table.add_column("time that it took after the heal", no_wrap=True, min_width=width + 2)
    for heading in ("median", "99 %", "longest"):
        table.add_column(heading, no_wrap=True, justify="right")
    for row in rows:
        took = row.evidence["took_ns"]
        table.add_row(f"  {row.id}", *(whole_ms(took[share]) for share in ("p50", "p99", "max")))
    return table


def _made_of(row: ClaimResult) -> str:
    if row.verdict == "upheld" and not row.runs:
        return row.reason
    return "; ".join(filter(None, (f"{row.operations:,}" if row.operations else "", listed(row.faults))))


def _reason(row: ClaimResult) -> Iterator[RenderableType]:
    """Why a row is not upheld, in a line; and the line that replays it."""
    why = row.reason if row.verdict == "undecided" else row.anomaly or row.reason
    yield Text.assemble((SIGNS[row.verdict], STYLES[row.verdict]), f" {row.id} {row.variant}: {why}")
    if row.replay:
        yield to_type(row.replay)
