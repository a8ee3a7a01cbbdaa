"""What `upheld run` and `upheld verify` say first: the answer, the most telling failure, and what to type next."""

from __future__ import annotations

import shlex
from collections.abc import Iterable, Iterator, Sequence
from pathlib import Path
from typing import Final

from rich.console import Group, RenderableType
from rich.table import Table
from rich.text import Text

from ..checkers.verdict import Refuted
from ..claims.results import ClaimResult, FailureResult, SystemResult
from ..claims.verification import Replayed
from ..harness.modules import as_typed
from .exhaustive import searched_claims
from .findings import by_reason, by_telling, doubts, failures, other_code, telling, words_of_claim, words_of_finding
from .timeline import DrawnHistory
from .words import SIGNS, STYLES, Headed, counted, indented, plain, subject, tally, to_type, verdict_word

STORY_LINES: Final = 10
"""So much of a story is told; all of it stands in the run that was kept."""

REASONS_MAX: Final = 4
REFERENCES_NAMED: Final = 3
"""So many reasons are told why nobody knows what references do, each with so many claims."""

NAMED_MAX: Final = 12
"""So many more failures, or claims that nobody can decide, are named."""

MORE: Final = Text("see more: `upheld show latest` draws it; --details tells of every claim", style="dim")


def run_answer(found: SystemResult) -> RenderableType:
    """What came of running one system."""
    refuted = sorted((row for row in found.claims if row.verdict == "refuted"), key=by_telling)
    undecided = [row for row in found.claims if row.verdict == "undecided"]
    if refuted:
        first, *others = refuted
        claimed = indented([f"Claimed: {first.statement}"])
        return Group(_head(first, found), claimed, *_story(first), *_ways(first), *_more(others), MORE)
    runs = f"{counted(sum(group.runs for group in found.groups), 'run')}"
    if undecided:
        told = f"{len(undecided)} of {counted(len(found.claims), 'claim')} about {_subject(found)} after {runs}"
        return Group(Text.assemble(verdict_word("undecided"), "  ", told), *_reasons(undecided))
    told = f"{counted(len(found.claims), 'claim')} about {_subject(found)}, in {runs}"
    return Text.assemble(verdict_word("upheld"), "  ", told)


def verify_answer(results: Sequence[ClaimResult]) -> RenderableType:
    """What came of putting many claims to the test: references first, since the exit status speaks of them."""
    references = [row for row in results if row.variant == "reference"]
    parts: list[RenderableType] = [
        _summary(references, results),
        *_failed(failures(results)),
        *_doubtful(doubts(results)),
        *searched_claims(results),
        Text(),
        _chapters(results),
    ]
    if others := telling(results):
        parts += [Text(), Text(f"Most telling about {other_code(results)}:", style="bold")]
        parts += [part for row in others for part in _finding(row)]
    return Group(*parts)


def replay_answer(replayed: Replayed) -> RenderableType:
    """Whether a failure still occurs, as a story and a picture; or since when the system answers otherwise."""
    plan, history = replayed.run.plan, replayed.run.evidence.history
    about = f"about {subject(plan.system, plan.variant, plan.mutants)}"
    parts: list[RenderableType] = []
    for row in sorted(replayed.results, key=lambda row: row.verdict != "refuted"):
        parts.append(Headed(_named_verdict(row), about))
        if row.verdict == "refuted":
            parts += [indented([f"Claimed: {row.statement}"]), *_story(row)]
        elif row.id in plan.expect.anomaly:
            parts.append(indented([f"This failure no longer occurs{_since(replayed)}."]))
        if row.verdict == "undecided" and row.reason:
            parts.append(indented([row.reason]))
    anomalies = [verdict.anomaly for verdict in replayed.verdicts.values() if isinstance(verdict, Refuted)]
    marked = {operation.invocation for anomaly in anomalies for operation in anomaly.operations}
    facts = [note for anomaly in anomalies for note in anomaly.facts]
    if anomalies:
        parts += [Text(), DrawnHistory(history, marked=marked, facts=facts)]
    return Group(*parts)


def _since(replayed: Replayed) -> str:
    at = replayed.differs_at
    return "" if at is None else f": the system answers otherwise since event {at}"


def short_replay(run: Path) -> str:
    """The command that replays a run, as short as it can be typed here: one of the store by its name."""
    in_store = run.absolute().parents[1] == Path.cwd() / "runs"
    return shlex.join(["upheld", "replay", f"{run.parent.name}/{run.name}" if in_store else as_typed(run)])


def _replayed(told: ClaimResult | FailureResult) -> str:
    """The command that replays a failure; "" where there is none."""
    return short_replay(Path(told.plan).parent) if told.replay and told.plan else ""


# --- the parts of an answer


def _subject(found: SystemResult) -> str:
    group = found.groups[0]
    return subject(group.system, group.variant, group.mutants)


def _named_verdict(row: ClaimResult) -> Text:
    return Text.assemble(verdict_word(row.verdict), "  ", (row.id, "bold"))


def _head(row: ClaimResult, found: SystemResult) -> Headed:
    """`✗ refuted    raft.durable  about raft-kv with log-not-persisted, in run 3 of 8`."""
    runs = row.evidence.get("seeds", 0)
    times = sum(failure.runs for failure in row.failures)
    where = f"in {times:,} of {counted(runs, 'run')}" if times > 1 else ""
    if not where and "failed_in_run" in row.evidence:
        where = f"in run {row.evidence['failed_in_run']:,} of {runs:,}" if runs > 1 else "in the first run"
    return Headed(_named_verdict(row), ", ".join(filter(None, (f"about {_subject(found)}", where))))


def story_lines(story: Sequence[str]) -> list[str]:
    """As much of a story as is told."""
    lines = [line for piece in story for line in piece.split("\n")]
    if len(lines) > STORY_LINES:
        lines = [*lines[: STORY_LINES - 2], f"  ... and {len(lines) - STORY_LINES + 1} lines more", lines[-1]]
    return lines


def _story(row: ClaimResult | FailureResult) -> Iterator[RenderableType]:
    if lines := story_lines(row.story):
        yield indented(lines)
    if replay := _replayed(row):
        sizes = ((row.plan_operations, "operation"), (row.plan_faults, "fault"))
        size = ", ".join(counted(number, word) for number, word in sizes if number)
        yield Text(f"replay it ({size}):" if size else "replay it:")
        yield to_type(replay)


def _ways(row: ClaimResult) -> Iterator[RenderableType]:
    """In how many ways a claim failed, and how often, where a campaign went on."""
    if sum(failure.runs for failure in row.failures) > 1:
        for failure in row.failures:
            seed = "" if failure.seed is None else f", first by seed {failure.seed}"
            again = "" if failure.replay in {None, row.replay} else f": {_replayed(failure)}"
            yield Text(f"{failure.anomaly}: {counted(failure.runs, 'run')}{seed}{again}")


def _more(rows: Sequence[ClaimResult]) -> Iterator[RenderableType]:
    """The other claims that failed, by their names."""
    if rows:
        yield Text(f"{counted(len(rows), 'more claim')} refuted: {some_names(map(_with_times, rows))}")


def _with_times(row: ClaimResult) -> str:
    times = sum(failure.runs for failure in row.failures)
    return f"{row.id} ({counted(times, 'run')})" if times > 1 else row.id


def some_names(names: Iterable[str], most: int = NAMED_MAX) -> str:
    """The first of them, and how many more there are."""
    every = list(dict.fromkeys(names))
    left = len(every) - most
    return ", ".join(every[:most]) + (f", and {left} more" if left > 0 else "")


def _reasons(rows: Sequence[ClaimResult]) -> Iterator[RenderableType]:
    """Why nobody knows, each reason once."""
    for reason, some in list(by_reason(rows).items())[:NAMED_MAX]:
        yield indented([f"{some_names(row.id for row in some)}: {reason}"])


def _summary(references: Sequence[ClaimResult], results: Sequence[ClaimResult]) -> Text:
    """`162 claims hold of the references. Of the guide's code 31 are upheld, 64 refuted, 4 undecided`."""
    told = Text()
    if references:
        word = next(
            (word for word in ("refuted", "undecided") if any(row.verdict == word for row in references)), "upheld"
        )
        told.append_text(verdict_word(word)).append(f"  references: {tally(row.verdict for row in references)}")
    others = [row.verdict for row in results if row.variant != "reference"]
    if others:
        told.append("; " if told else "").append(f"{other_code(results)}: {tally(others)}")
    return told


def _failed(rows: Sequence[ClaimResult]) -> Iterator[RenderableType]:
    """What a reference must do and does not."""
    for row in rows:
        yield Text.assemble((SIGNS[row.verdict], STYLES[row.verdict]), f" {row.id}: {row.statement}")
        yield from _story(row) if row.story else [indented([row.reason])]


def _doubtful(reasons: Sequence[tuple[str, Sequence[ClaimResult]]]) -> Iterator[RenderableType]:
    """What nobody knows about references, and why."""
    for reason, rows in reasons[:REASONS_MAX]:
        sign = (SIGNS["undecided"], STYLES["undecided"])
        yield Text.assemble(sign, f" {some_names((row.id for row in rows), REFERENCES_NAMED)}: {plain(reason)}")
    if left := sum(len(rows) for _, rows in reasons[REASONS_MAX:]):
        yield Text(f"  {counted(left, 'more claim')} undecided for other reasons; --details names them", style="dim")


def _chapters(results: Sequence[ClaimResult]) -> Table:
    """How many claims of each chapter have which verdict."""
    parts = [
        [row for row in results if row.variant == "reference"],
        [row for row in results if row.variant != "reference"],
    ]
    table = Table(box=None, pad_edge=False, padding=(0, 2, 0, 0), header_style="bold")
    for heading, some in (("", results), ("references", parts[0]), (other_code(results), parts[1])):
        if some:
            table.add_column(heading, no_wrap=True)
    for chapter in dict.fromkeys(row.chapter for row in results):
        cells = [tally(row.verdict for row in some if row.chapter == chapter) for some in parts if some]
        table.add_row(chapter, *("" if cell == tally(()) else cell for cell in cells))
    return table


def _finding(row: ClaimResult) -> Iterator[RenderableType]:
    """What was claimed, and what was found."""
    yield Text.assemble(
        (SIGNS["refuted"], STYLES["refuted"]), f" {plain(words_of_claim(row))} Found: {plain(words_of_finding(row))}"
    )
    if replay := _replayed(row):
        yield to_type(replay)
