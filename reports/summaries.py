"""The default output of `upheld run`, `verify` and `replay`: the verdict, the main failures and the next command."""

from __future__ import annotations

import shlex
from collections.abc import Iterable, Iterator, Sequence
from pathlib import Path
from typing import Final

from rich.console import Group, RenderableType
from rich.table import Table
from rich.text import Text

from ..checkers.verdict import Refuted, worst
from ..claims.results import ClaimResult, FailureResult, SystemResult
from ..claims.verification import ReplayResult
from ..harness.modules import display_path
from ..harness.system import AS_STATED
from .findings import (
    GUIDE_NOTE,
    Finding,
    by_reason,
    failure_rank,
    failures,
    is_of_the_guide,
    leading_findings,
    other_code,
    reproduce_command,
    short_counterexample,
    undecided_references,
)
from .partitions import CAPTION, NOTE, partition_rows
from .stored import stored_searches
from .text import (
    SIGNS,
    STYLES,
    WORD_WIDTH,
    Headed,
    command_line,
    counted,
    indented,
    plain,
    subject,
    tally,
    verdict_word,
)
from .timeline import HistoryTimeline

EXPLANATION_LINES_MAX: Final = 10
"""Maximum number of lines shown of an explanation. The saved run has all of them."""

REASONS_MAX: Final = 4
REFERENCES_NAMED: Final = 3
"""Maximum number of reasons shown for undecided claims about references, and of claims named per reason."""

NAMED_MAX: Final = 12
"""Maximum number of further refuted or undecided claims that are named."""

NEXT_STEPS: Final = Text("next: `upheld show latest` draws the run; --details lists every claim", style="dim")


def render_run(result: SystemResult) -> RenderableType:
    """Render the result of `upheld run`."""
    refuted = sorted((row for row in result.claims if row.verdict == "refuted"), key=failure_rank)
    undecided = [row for row in result.claims if row.verdict == "undecided"]
    if refuted:
        first, *others = refuted
        claimed = indented([f"Claim: {first.statement}"])
        return Group(
            _head(first, result), claimed, *_explanation(first), *_failure_kinds(first), *_more(others), NEXT_STEPS
        )
    runs = f"{counted(sum(group.runs for group in result.groups), 'run')}"
    if undecided:
        text = f"{len(undecided)} of {counted(len(result.claims), 'claim')} about {_subject(result)} after {runs}"
        return Group(Text.assemble(verdict_word("undecided"), "  ", text), *_reasons(undecided))
    text = f"{counted(len(result.claims), 'claim')} about {_subject(result)}, in {runs}"
    return Text.assemble(verdict_word("upheld"), "  ", text)


def render_verify(results: Sequence[ClaimResult]) -> RenderableType:
    """Render the result of `upheld verify`. References come first, because they determine the exit status."""
    return Group(
        *_summary(results),
        *_failed(failures(results)),
        *_undecided(undecided_references(results)),
        *_findings(results),
        *_partition_table(results),
        *stored_searches(results),
    )


def render_replay(replayed: ReplayResult) -> RenderableType:
    """Render a replay: the explanation and timeline if the failure recurs, or else where the run diverges."""
    plan, history = replayed.run.plan, replayed.run.evidence.history
    about = f"about {subject(plan.system, plan.variant, plan.mutants)}"
    parts: list[RenderableType] = []
    for row in sorted(replayed.results, key=lambda row: row.verdict != "refuted"):
        parts.append(Headed(_named_verdict(row), about))
        if row.verdict == "refuted":
            parts += [indented([f"Claim: {row.statement}"]), *_explanation(row)]
        elif row.id in plan.expect.anomaly:
            parts.append(indented([f"This failure no longer occurs{_since(replayed)}."]))
        if row.verdict == "undecided" and row.reason:
            parts.append(indented([row.reason]))
    anomalies = [verdict.anomaly for verdict in replayed.verdicts.values() if isinstance(verdict, Refuted)]
    marked = {operation.invocation for anomaly in anomalies for operation in anomaly.operations}
    facts = [note for anomaly in anomalies for note in anomaly.facts]
    if anomalies:
        parts += [Text(), HistoryTimeline(history, marked=marked, facts=facts)]
    return Group(*parts)


def _since(replayed: ReplayResult) -> str:
    at = replayed.differs_at
    return "" if at is None else f": the history differs from event {at} on"


def short_replay(run: Path) -> str:
    """Return the shortest command that replays a run. A run in the default store is named without its path."""
    in_store = run.absolute().parents[1] == Path.cwd() / "runs"
    return shlex.join(["upheld", "replay", f"{run.parent.name}/{run.name}" if in_store else display_path(run)])


def _replay_command(result: ClaimResult | FailureResult) -> str:
    return short_replay(Path(result.plan).parent) if result.replay and result.plan else ""


# --- parts of the output


def _subject(found: SystemResult) -> str:
    group = found.groups[0]
    return subject(group.system, group.variant, group.mutants)


def _named_verdict(row: ClaimResult) -> Text:
    return Text.assemble(verdict_word(row.verdict), "  ", (row.id, "bold"))


def _head(row: ClaimResult, found: SystemResult) -> Headed:
    """Return a line such as `✗ refuted    raft.durable  about raft-kv with log-not-persisted, in run 3 of 8`."""
    runs = row.evidence.get("seeds", 0)
    times = sum(failure.runs for failure in row.failures)
    where = f"in {times:,} of {counted(runs, 'run')}" if times > 1 else ""
    if not where and "failed_in_run" in row.evidence:
        where = f"in run {row.evidence['failed_in_run']:,} of {runs:,}" if runs > 1 else "in the first run"
    return Headed(_named_verdict(row), ", ".join(filter(None, (f"about {_subject(found)}", where))))


def explanation_lines(story: Sequence[str]) -> list[str]:
    """Return the lines of an explanation, shortened to `EXPLANATION_LINES_MAX`."""
    lines = [line for piece in story for line in piece.split("\n")]
    if len(lines) > EXPLANATION_LINES_MAX:
        lines = [
            *lines[: EXPLANATION_LINES_MAX - 2],
            f"  ... and {len(lines) - EXPLANATION_LINES_MAX + 1} more lines",
            lines[-1],
        ]
    return lines


def _explanation(row: ClaimResult | FailureResult) -> Iterator[RenderableType]:
    if lines := explanation_lines(row.story):
        yield indented(lines)
    if replay := _replay_command(row):
        sizes = ((row.plan_operations, "operation"), (row.plan_faults, "fault"))
        size = ", ".join(counted(number, word) for number, word in sizes if number)
        yield Text(f"replay ({size}):" if size else "replay:")
        yield command_line(replay)


def _failure_kinds(row: ClaimResult) -> Iterator[RenderableType]:
    """Yield each kind of failure with its count, if `--keep-going` found more than one failing run."""
    if sum(failure.runs for failure in row.failures) > 1:
        for failure in row.failures:
            seed = "" if failure.seed is None else f", first with seed {failure.seed}"
            again = "" if failure.replay in {None, row.replay} else f": {_replay_command(failure)}"
            yield Text(f"{failure.anomaly}: {counted(failure.runs, 'run')}{seed}{again}")


def _more(rows: Sequence[ClaimResult]) -> Iterator[RenderableType]:
    if rows:
        yield Text(f"{counted(len(rows), 'more claim')} refuted: {some_names(map(_with_times, rows))}")


def _with_times(row: ClaimResult) -> str:
    times = sum(failure.runs for failure in row.failures)
    return f"{row.id} ({counted(times, 'run')})" if times > 1 else row.id


def some_names(names: Iterable[str], most: int = NAMED_MAX) -> str:
    """Join the first `most` distinct names, and count the rest."""
    every = list(dict.fromkeys(names))
    left = len(every) - most
    return ", ".join(every[:most]) + (f", and {left} more" if left > 0 else "")


def _reasons(rows: Sequence[ClaimResult]) -> Iterator[RenderableType]:
    for reason, some in list(by_reason(rows).items())[:NAMED_MAX]:
        yield indented([f"{some_names(row.id for row in some)}: {reason}"])


def _summary(results: Sequence[ClaimResult]) -> Iterator[Text]:
    """Yield a line of verdict counts for the references, for the other code, and for the literal readings."""
    references = [row.verdict for row in results if row.variant == "reference"]
    if references:
        yield verdict_word(worst(references)).append(f"  references: {tally(references)}", "default")
    indent = " " * (WORD_WIDTH + 2) if references else ""
    for title, verdicts in (
        (other_code(results), [row.verdict for row in results if row.variant not in {"reference", AS_STATED}]),
        ("literal readings (as-stated)", [row.verdict for row in results if row.variant == AS_STATED]),
    ):
        if verdicts:
            yield Text(f"{indent}{title}: {tally(verdicts)}")
    if not results:
        yield Text("no claim was tested; see `upheld list claims` for the variants that each applies to")


def _failed(rows: Sequence[ClaimResult]) -> Iterator[RenderableType]:
    for row in rows:
        yield Text.assemble((SIGNS[row.verdict], STYLES[row.verdict]), f" {row.id}: {row.statement}")
        yield from _explanation(row) if row.story else [indented([row.reason])]


def _undecided(reasons: Sequence[tuple[str, Sequence[ClaimResult]]]) -> Iterator[RenderableType]:
    for reason, rows in reasons[:REASONS_MAX]:
        sign = (SIGNS["undecided"], STYLES["undecided"])
        yield Text.assemble(sign, f" {some_names((row.id for row in rows), REFERENCES_NAMED)}: {plain(reason)}")
    if left := sum(len(rows) for _, rows in reasons[REASONS_MAX:]):
        yield Text(f"  {counted(left, 'more claim')} undecided for other reasons; --details lists them", style="dim")


def _findings(results: Sequence[ClaimResult]) -> Iterator[RenderableType]:
    findings = leading_findings(results)
    if is_of_the_guide(results) and any(each.row and each.row.variant == "as-written" for each in findings):
        yield Text(GUIDE_NOTE, style="dim")
    if findings:
        yield Text()
    for finding in findings:
        yield from _finding(finding)


def _finding(finding: Finding) -> Iterator[RenderableType]:
    yield Text.assemble((SIGNS[finding.verdict], STYLES[finding.verdict]), " ", (plain(finding.headline), "bold"))
    if row := finding.row:
        yield indented([f"Claim: {row.statement}"], "dim")
        yield indented(short_counterexample(row))
        if command := _replay_command(row) or reproduce_command(row):
            yield command_line(command)


def _partition_table(results: Sequence[ClaimResult]) -> Iterator[RenderableType]:
    rows = partition_rows(results)
    if not rows:
        return
    table = Table(box=None, pad_edge=False, padding=(0, 2, 0, 0), header_style="")
    table.add_column("consistency", no_wrap=True)
    table.add_column("availability", no_wrap=True)
    table.add_column("systems")
    for row in rows:
        systems = (f"{variant}: {', '.join(names)}" for variant, names in row.systems.items())
        table.add_row(row.consistency, row.availability, Text("\n".join(map(plain, systems))))
    yield from (Text(), Text(f"{CAPTION}:", style="bold"), table, Text(NOTE, style="dim"))
