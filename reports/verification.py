"""The terminal output of `upheld verify`: the table of systems, the CAP table, the findings, and any errors."""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from itertools import groupby
from typing import Final

from msgspec.structs import replace
from rich.console import Group, RenderableType
from rich.table import Table
from rich.text import Text

from ..checkers.verdict import most_severe_name
from ..claims.guide import CHAPTERS
from ..claims.results import ClaimResult, SystemResult
from ..harness.system import AS_STATED
from ..histories.coverage import Coverage
from ..histories.text import counted, escape
from .diagnosis import render_diagnosis
from .findings import (
    HEADINGS,
    Finding,
    cites_guide,
    failures,
    findings_by_kind,
    other_variants_label,
    reproduce_command,
    short_counterexample,
    undecided_references,
    unsimulated_bugs,
    violation,
)
from .partitions import CAPTION, NOTE, partition_rows
from .run_coverage import first_screen_lines
from .stored import stored_searches
from .summaries import failure_kinds, format_names, render_failure, replay_command
from .systems import SystemTable, build_table
from .text import SIGNS, STYLES, WORD_WIDTH, cell_text, command_line, indented, quote_claim, tally, verdict_word

REASONS_MAX: Final = 4
CLAIMS_PER_REASON_MAX: Final = 3
"""Maximum number of reasons shown for undecided claims about references, and of claims named per reason."""

TONES: Final = {**STYLES, "finding": "magenta", "": ""}
OUTCOME_STYLES: Final = {"preserved": STYLES["upheld"], "undecided": STYLES["undecided"], "not tested": "dim"}


def render_verify(
    results: Sequence[ClaimResult],
    table: SystemTable | None = None,
    *,
    has_details: bool = False,
    verified: SystemResult | None = None,
) -> RenderableType:
    """Render the result of `upheld verify`. For several systems, it is brief unless `has_details` is set.

    Errors come last, followed by the verdict if the output is long, because a short terminal shows only the end.
    `verified` supplies what belongs to no claim, such as exceptions.
    """
    table = table or build_table(results)
    has_several = len(table.rows) > 1
    is_brief = has_several and not has_details
    references = [row for row in results if row.variant == "reference"]
    summary = list(_summary(references if is_brief and references else results, table.own_code or "references"))
    caveats = first_screen_lines([_without_details(row) for row in results])
    problems = [*_render_failures(failures(results)), *_render_undecided(undecided_references(results))]
    if verified is not None:
        problems += render_diagnosis(_without_guide_exceptions(verified), has_details=has_details, names_systems=True)
    return Group(
        *([] if has_several else summary),
        *_system_table(table, is_first=has_several),
        *_partition_table(results, is_brief=is_brief),
        *_findings(results, is_brief=is_brief),
        *stored_searches([row for row in results if not is_brief or _has_stored_error(row)]),
        *([Text()] if caveats or problems or has_several else []),
        *([indented(caveats, "yellow")] if caveats else []),
        *problems,
        *(summary if has_several else []),
    )


def format_finished_system(results: Sequence[ClaimResult]) -> str:
    """Return the progress line of a system, such as `✓ bank: 10 upheld`. It counts only the reference, if tested."""
    system = escape(results[0].system)
    references = [row.verdict for row in results if row.variant == "reference"]
    if not references:
        return f"{system}: {tally(row.verdict for row in results)}"
    return f"{SIGNS[most_severe_name(references)]} {system}: {tally(references)}"


def _has_stored_error(row: ClaimResult) -> bool:
    return row.variant == "reference" and row.evidence.get("exhaustive", {}).get("verdict") == "refuted"


def _without_details(row: ClaimResult) -> ClaimResult:
    """Leave to `--details` what a claim of the guide did not reach in a specification."""
    if row.chapter not in CHAPTERS:
        return row
    omitted = {"action", "field"}
    return replace(row, coverage=Coverage(tuple(each for each in row.coverage if each.kind not in omitted)))


def _without_guide_exceptions(result: SystemResult) -> SystemResult:
    """Leave the exceptions in the guide's code to the overview of `--details`."""
    systems = {row.system for row in result.claims if row.chapter in CHAPTERS}
    kept = [each for each in result.exceptions if each.variant == "reference" or each.system not in systems]
    return replace(result, exceptions=kept)


def _summary(results: Sequence[ClaimResult], name: str) -> Iterator[Text]:
    """Yield a line of verdict counts for the references, for the other code, and for the literal readings."""
    references = [row.verdict for row in results if row.variant == "reference"]
    if references:
        yield verdict_word(most_severe_name(references)).append(f"  {escape(name)}: {tally(references)}", "default")
    statements = "the guide's statements, taken literally" if cites_guide(results) else "literal readings (as-stated)"
    indent = " " * (WORD_WIDTH + 2) if references else ""
    for title, verdicts in (
        (
            other_variants_label(results),
            [row.verdict for row in results if row.variant not in {"reference", AS_STATED}],
        ),
        (statements, [row.verdict for row in results if row.variant == AS_STATED]),
    ):
        if verdicts:
            yield Text(f"{indent}{title}: {tally(verdicts)}")
    if not results:
        yield Text("no claim was tested; see `upheld list claims` for the variants that each applies to")


def _render_failures(rows: Sequence[ClaimResult]) -> Iterator[RenderableType]:
    for row in rows:
        yield Text.assemble((SIGNS[row.verdict], STYLES[row.verdict]), f" {escape(violation(row))}")
        yield indented([quote_claim(row.statement)])
        yield from render_failure(row) if row.story else [indented([row.reason])]
        yield from failure_kinds(row)


def _render_undecided(reasons: Sequence[tuple[str, Sequence[ClaimResult]]]) -> Iterator[RenderableType]:
    for reason, rows in reasons[:REASONS_MAX]:
        sign = (SIGNS["undecided"], STYLES["undecided"])
        first, *rest = reason.split("\n")
        yield Text.assemble(sign, f" {format_names((row.id for row in rows), CLAIMS_PER_REASON_MAX)}: {escape(first)}")
        yield from [indented(rest)] if rest else ()
    if omitted := sum(len(rows) for _, rows in reasons[REASONS_MAX:]):
        yield Text(f"  {counted(omitted, 'more claim')} undecided for other reasons; --details lists them", style="dim")


def _system_table(table: SystemTable, *, is_first: bool) -> Iterator[RenderableType]:
    if not any(row.results[0].system for row in table.rows):
        return
    grid = Table(box=None, pad_edge=False, padding=(0, 2, 0, 0), header_style="bold")
    grid.add_column("chapter", overflow="fold")
    grid.add_column("system", overflow="fold")
    for column in table.columns:
        grid.add_column(column.heading, justify="right" if column.is_figure else "left", overflow="fold")
    for chapter, rows in groupby(table.rows, key=lambda row: row.chapter):
        for position, row in enumerate(rows):
            cells = (Text(cell_text(cell.text), TONES[cell.tone]) for cell in row.cells)
            grid.add_row(Text("" if position else cell_text(chapter)), Text(cell_text(row.name)), *cells)
    if not is_first:
        yield Text()
    yield grid
    for column in table.columns:
        if column.meaning:
            yield Text(f"{' '.join(column.heading.split())}: {column.meaning}", "dim")


def _findings(results: Sequence[ClaimResult], *, is_brief: bool) -> Iterator[RenderableType]:
    """Yield the findings by kind. Beside the guide's bugs, the other known causes are only named, or left out."""
    by_kind = findings_by_kind(results)
    bugs = by_kind.pop("bug", [])
    others = by_kind.pop("other", [])
    if bugs:
        yield from _finding_list("bug", bugs, has_explanations=not is_brief)

    if bugs and is_brief:
        yield Text("--details and the report have the counterexamples and the other results.", "dim")
    else:
        if unsimulated := unsimulated_bugs(bugs):
            yield Text(f"The report lists {len(unsimulated)} more that the simulation does not show.", "dim")
        for kind, findings in by_kind.items():
            yield from _finding_list(kind, findings, has_explanations=not is_brief and not bugs)

    if others:
        yield from _finding_list("other", others, has_explanations=not is_brief)
        refuted = sum(len(each.rows) for each in others)
        if is_brief or len(others) < refuted:
            advice = "the report and --details have all, with replay commands"
            yield Text(f"Showing {len(others)} of {refuted}; {advice}.", "dim")


def _finding_list(kind: str, findings: Sequence[Finding], *, has_explanations: bool) -> Iterator[RenderableType]:
    yield from (Text(), Text(f"{HEADINGS[kind]}:", "bold"))
    for finding in findings:
        yield Text.assemble(("- ", TONES["finding"]), escape(violation(finding.rows[0])))
        if has_explanations:
            yield from _explain(finding)


def _explain(finding: Finding) -> Iterator[RenderableType]:
    row = finding.rows[0]
    if finding.cause:
        yield indented([finding.cause.explanation])
    name = f" ({row.id})" if finding.cause else ""  # any other headline has the id
    yield indented([quote_claim(row.statement) + name], "dim")
    yield indented(short_counterexample(row))
    if command := replay_command(row) or reproduce_command(row):
        yield command_line(command)


def _partition_table(results: Sequence[ClaimResult], *, is_brief: bool) -> Iterator[RenderableType]:
    """Yield the CAP table. The brief one has only the references, if they were tested."""
    references = partition_rows([row for row in results if row.variant == "reference"]) if is_brief else []
    rows = references or partition_rows(results)
    if not rows:
        return
    table = Table(box=None, pad_edge=False, padding=(0, 2, 0, 0), header_style="")
    table.add_column("consistency", no_wrap=True)
    table.add_column("availability", no_wrap=True)
    table.add_column("systems")
    for row in rows:
        lines = [
            ("" if variant == "reference" else f"{variant}: ") + ", ".join(names)
            for variant, names in row.systems.items()
        ]
        outcomes = (Text(each, OUTCOME_STYLES.get(each, "")) for each in (row.consistency, row.availability))
        table.add_row(*outcomes, Text("\n".join(map(escape, lines))))
    yield from (Text(), Text(f"{CAPTION}:", style="bold"), table, Text(NOTE, style="dim"))
