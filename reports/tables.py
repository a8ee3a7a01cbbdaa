"""Tables of claims with their verdicts and evidence, of run groups, and of saved runs."""

from __future__ import annotations

import math
from collections.abc import Mapping, Sequence
from itertools import groupby
from typing import Final

from msgspec.structs import replace
from rich.console import Group, RenderableType
from rich.table import Table
from rich.text import Text

from ..claims.failure_rate import RATE_SCOPE
from ..claims.results import ClaimResult, FailureResult, GroupResult
from ..harness.plan import label_system, label_variant
from ..harness.world import StoredRun
from ..histories.text import counted, escape
from ..usercode.ownership import display_path
from .rows import Rows
from .run_coverage import count_runs, describe_faults, detail_lines
from .saved_account import render_saved_brief
from .stored import kills_label, kills_notes, stored_search_lines
from .summaries import replay_command
from .text import command_line, format_counts, indented, tally, verdict_word, whole_ms

REASONS_SHOWN: Final = 5
"""Maximum number of reasons listed, most frequent first. `--json` has all of them."""


def claims_table(
    results: Sequence[ClaimResult], mutants: Sequence[str] = (), *, explained: ClaimResult | None = None
) -> RenderableType:
    """Render results by chapter, with the explanation and replay command below each refuted claim.

    Args:
        results: The rows of the table.
        mutants: Names to add to the variant names.
        explained: A result whose failure was already printed, and is not repeated.
    """
    has_several_variants = len({row.variant for row in results}) > 1
    results = [
        replace(
            replace(row, story=(), replay=None, failures=()) if row is explained else _with_short_commands(row),
            variant=row.variant if has_several_variants else label_variant(row.variant, mutants),
        )
        for row in results
    ]
    widths = (
        max(map(len, (row.id for row in results)), default=0),
        max(map(len, (r.variant for r in results)), default=0),
    )
    parts: list[RenderableType] = []
    for chapter, rows in groupby(results, key=lambda row: row.chapter):
        heading = "Your claims" if chapter == "yours" else f"Claims in chapter {chapter}"
        parts += [Text(heading, style="bold underline"), *(claim_row(row, widths) for row in rows), Text()]
    parts += [Text(escape(note), style="dim") for note in kills_notes(results)]
    return Group(*parts, summary(results) if results else Text("no claim was tested"))


def _with_short_commands(row: ClaimResult) -> ClaimResult:
    failures = tuple(replace(each, replay=replay_command(each) or each.replay) for each in row.failures)
    return replace(row, replay=replay_command(row) or row.replay, failures=failures)


def claim_row(row: ClaimResult, widths: tuple[int, int] = (0, 0)) -> RenderableType:
    """Render one result. `widths` are the minimum widths of the id and the variant."""
    line = Table.grid(padding=(0, 2))
    line.add_column(no_wrap=True)
    line.add_column(no_wrap=True, min_width=widths[0])
    line.add_column(no_wrap=True, min_width=widths[1])
    line.add_column(overflow="fold")
    line.add_row(verdict_word(row.verdict), Text(row.id, style="bold"), row.variant, evidence(row))
    return Group(line, *_render_below_row(row))


def _render_below_row(row: ClaimResult) -> list[RenderableType]:
    parts: list[RenderableType] = []
    if searched := stored_search_lines(row):
        parts.append(indented(searched))
    if row.story:
        parts.append(indented(row.story))
    if row.reason and row.verdict == "undecided":
        parts.append(indented([row.reason], style="dim"))
    if lines := detail_lines(row):
        parts.append(indented(lines, style="dim"))
    if row.replay:
        parts += [*render_saved_brief(row.plan), command_line(row.replay)]
    if sum(failure.runs for failure in row.failures) > 1:
        parts += [part for failure in row.failures for part in _failure(failure, is_shown=failure.replay == row.replay)]
    return parts


def _failure(failure: FailureResult, *, is_shown: bool) -> list[RenderableType]:
    """Render the count of one kind of failure, and its replay command unless that is already shown."""
    seed = "" if failure.seed is None else f", first with seed {failure.seed}"
    parts: list[RenderableType] = [indented([f"{failure.anomaly}: {counted(failure.runs, 'run')}{seed}"])]
    if failure.replay and not is_shown:
        parts.append(command_line(failure.replay))
    return parts


def evidence(row: ClaimResult) -> str:
    """Summarize the evidence for a verdict: runs, operations, failure rate bound, killed mutants and fired faults."""
    parts = [row.reason] if row.reason and not row.runs and row.verdict != "undecided" else []
    if row.runs:
        inconclusive = [f"{count:,} {label}" for count, label in _inconclusive_counts(row) if count]
        more = f" (plus {', '.join(inconclusive)})" if inconclusive else ""
        parts.append(f"{counted(row.runs, 'run')}{more}, {counted(row.operations, 'operation')}")
    if rechecked := count_runs(row, "rechecked"):
        parts.append(f"{counted(rechecked, 'run')} rechecked with a larger limit")
    if row.plan_operations is not None and row.plan_faults is not None:
        size = f"{counted(row.plan_operations, 'operation')}, {counted(row.plan_faults, 'fault')}"
        parts.append(f"shrunk to {size}")
    if row.failure_rate_below is not None:
        parts.append(f"failure rate below {100 * row.failure_rate_below:.2g}% {RATE_SCOPE}")
    if recovery_ns := row.evidence.get("took_ns"):
        parts.append(f"recovery: median {whole_ms(recovery_ns['p50'])}, max {whole_ms(recovery_ns['max'])}")
    if row.mutants_killed is not None:
        parts.append(f"kills {', '.join(row.mutants_killed) or 'no mutant: untested'} ({kills_label(row)})")
    if row.faults:
        parts.append(f"faults: {format_counts(row.faults_injected or row.faults)}")
    return "; ".join(parts)


def _inconclusive_counts(row: ClaimResult) -> tuple[tuple[int, str], ...]:
    killed = count_runs(row, "killed")
    return (row.runs_undecided - killed, "undecided"), (killed, "killed"), (row.runs_vacuous, "vacuous")


def summary(results: Sequence[ClaimResult]) -> Text:
    """Return the verdict counts of each variant. The reference comes first, because it determines the exit status."""
    variants = sorted(dict.fromkeys(row.variant for row in results), key=lambda variant: variant != "reference")
    if variants == [""]:
        return Text(tally(row.verdict for row in results))
    counts = (f"{name}: {tally(row.verdict for row in results if row.variant == name)}" for name in variants)
    return Text(escape("; ".join(counts)))


def groups_table(groups: Sequence[GroupResult]) -> RenderableType:
    """Render the statistics of each run group: completed runs, ignored runs with reasons, and fired faults."""
    return Group(*(part for group in groups for part in _group(group)))


def _group(group: GroupResult) -> list[RenderableType]:
    setup = [f"workload: {group.workload}", f"faults: {group.profile}"]
    setup += [f"{name}={value}" for name, value in group.settings.items()]
    name = f"Runs of {label_system(group.system, group.variant, group.mutants)} ({'; '.join(setup)})"
    share = f"{math.floor(1000 * group.completed / group.runs) / 10:g}%" if group.runs else "none"
    never = ", ".join(kind for kind, times in group.faults.items() if not times)
    # A pass of a service also counts the operations that succeeded within a fault, and there may be none.
    when = "that began during a fault or right after one" if group.faults_injected else "during faults"
    lines = [
        *(
            [f"stopped after {group.runs:,} of {counted(group.asked, 'run')}: {group.cut_short}"]
            if group.cut_short
            else []
        ),
        f"{group.completed:,} of {counted(group.runs, 'run')} ({share}) completed enough operations {when}",
        *(
            f"{counted(count, 'run was', 'runs were')} ignored: {reason}"
            for reason, count in _most_frequent(group.unproven)
        ),
        describe_faults(group) + (f"; never fired: {never}" if never else ""),
        *([f"skipped as outside the fault budget: {', '.join(group.spared)}"] if group.spared else []),
        *(
            f"{counted(count, 'exception')} in a handler: {finding}"
            for finding, count in _most_frequent(group.findings)
        ),
    ]
    return [Text(), Text(name, style="bold"), indented(lines)]


def _most_frequent(reasons: Mapping[str, int]) -> list[tuple[str, int]]:
    return sorted(reasons.items(), key=lambda item: (-item[1], item[0]))[:REASONS_SHOWN]


def runs_table(runs: Sequence[StoredRun]) -> RenderableType:
    """Render the runs in a store, one per row."""
    return Rows(
        ("run", "variant", "seed", "size", "verdicts"),
        [
            (
                f"{run.system}/{run.run}",
                display_path(run.variant) if ":" in run.variant else label_variant(run.variant, run.mutants),
                "" if run.seed is None else str(run.seed),
                f"{counted(run.operations, 'operation')}, {counted(run.faults, 'fault')}",
                "in progress, or killed" if run.is_running else _outcomes(run),
            )
            for run in runs
        ],
    )


def _outcomes(run: StoredRun) -> str:
    named: dict[str, list[str]] = {"refuted": [], "witness": []}
    for claim, outcome in run.claim_verdicts.items():
        word = "witness" if claim in run.sometimes and outcome == "upheld" else outcome
        if word in named:
            named[word].append(f"{claim} ({run.anomalies.get(claim, outcome)})")
    parts = [f"{word}: {', '.join(claims)}" for word, claims in named.items() if claims]
    return "; ".join(parts) or tally(run.claim_verdicts.values())


def facts_table(facts: Mapping[str, Sequence[str]]) -> RenderableType:
    """Render lists of lines, each with its heading on the left."""
    table = Table.grid(padding=(0, 2))
    table.add_column(no_wrap=True, style="bold")
    table.add_column(overflow="fold")
    for heading, lines in facts.items():
        for position, line in enumerate(lines):
            table.add_row(heading if position == 0 else "", Text(escape(line)))
    return table
