"""Attaching coverage to a verdict, and the rule by which unchecked input makes a verdict undecided."""

from __future__ import annotations

from collections.abc import Collection, Iterable, Sequence
from dataclasses import replace
from typing import Final, Literal

import numpy as np
from msgspec import structs

from ..histories.columnar.columns import ABSENT, CODES, KINDS
from ..histories.coverage import ACCEPT_ALL, Coverage, CoverageEntry, OutcomeCounts
from ..histories.event import Kind
from ..histories.history import History
from ..histories.text import counted
from .parts import Part
from .verdict import Anomaly, Checker, Refuted, Undecided, Upheld, Verdict, finding_fields
lazy from ..histories.fields import IGNORED_SO_FAR, account_for_fields
lazy from .advice import Advice
lazy from .evidence import waive_evidence

FINAL_READS: Final = "final-reads"
"""The name of the coverage entry for the acknowledged writes."""

WEAKER_READING: Final = "weaker-reading"
"""The name of the coverage entry for a pass that a stronger reading refutes."""

NAMED_ENTRIES_MAX: Final = 5
"""The number of unchecked entries that the reason of an undecided verdict describes."""


def coverage_of(history: History, *, checks_failures: bool = False) -> Coverage:
    """Return the coverage of a history before interpretation: its operations, extra fields and reader's entries."""
    return Coverage(operations=count_operations(history)).with_entries(
        (*account_for_fields(history, checks_failures=checks_failures), *history.coverage)
    )


def count_operations(history: History) -> dict[str, OutcomeCounts]:
    """Return the numbers of client operations by action and outcome."""
    columns, pairing = history.columns, history.pairing
    outcomes = np.where(pairing.completion == ABSENT, CODES[Kind.INFO], columns.kind[pairing.completion])
    cells = columns.action[pairing.invocation].astype(np.int64) * len(KINDS) + outcomes
    table = np.bincount(cells, minlength=len(columns.actions) * len(KINDS)).reshape(-1, len(KINDS)).tolist()
    return {
        action: OutcomeCounts(row[CODES[Kind.OK]], row[CODES[Kind.FAIL]], row[CODES[Kind.INFO]])
        for action, row in sorted(zip(columns.actions, table, strict=True))
        if any(row)
    }


def with_coverage(verdict: Verdict, coverage: Coverage, *, accept: Collection[str] = ()) -> Verdict:
    """Return the verdict with `coverage`, updated by the verdict's own entries.

    An upheld verdict becomes undecided if anything is unchecked. A refuted one becomes undecided only if an unchecked
    part could change the meaning of an operation in its counterexample.

    Args:
        verdict: A checker's verdict.
        coverage: The treatment of the input before it reached the checker.
        accept: The names of the unchecked entries that the user accepts.
    """
    coverage = coverage.with_entries(verdict.coverage)
    if isinstance(verdict, Refuted):  # a part that cannot hide a violation may still explain one
        excuses = _ambiguous_in(verdict.anomaly, [each for each in coverage if each.code == IGNORED_SO_FAR])
        reason = "may change what these operations promise"
        coverage = coverage.with_entries(
            structs.replace(each, treatment="unchecked", reason=each.reason if each.kind == "line" else reason)
            for each in excuses
        )
    coverage = coverage.accepting(accept)
    match waive_evidence(verdict):  # unchecked input may be why the evidence is missing
        case Upheld() if coverage.unchecked:
            return undecided_by_gaps(replace(verdict, coverage=coverage))
        case Refuted(anomaly) if entries := _ambiguous_in(anomaly, coverage.unchecked):
            opening = "\n".join(
                (
                    f"unchecked input ({_names(entries)}) may explain this violation:",
                    *anomaly.explanation,
                    "Not checked:",
                )
            )
            return _undecided(replace(verdict, coverage=coverage), opening, entries)
    return replace(verdict, coverage=coverage)


def account_for_input(verdict: Verdict, history: History, *, accept: Collection[str] = ()) -> Verdict:
    """Return the verdict of a checker that was called directly, with the coverage of the history."""
    return with_coverage(verdict, coverage_of(history), accept=accept)


def decide_operations(checker: Checker, history: History) -> Verdict:
    """Return a built-in checker's verdict on the operations alone, for a caller that accounts for the other input."""
    verdict: Verdict = getattr(checker, "decide", checker.check)(history)
    return verdict


def add_entries(verdict: Verdict, entries: Iterable[CoverageEntry], *, accept: Collection[str] = ()) -> Verdict:
    """Return the verdict with more coverage entries, under the rule of `with_coverage`."""
    coverage = verdict.coverage.with_entries(entries)
    return with_coverage(replace(verdict, coverage=coverage), coverage, accept=accept)


def undecided_by_gaps(verdict: Verdict) -> Undecided:
    """Return an undecided verdict whose reason lists the unchecked entries of a verdict that found no violation."""
    gaps = verdict.coverage.unchecked
    if is_weaker_reading(verdict):  # its remedy settles the question, so there is no advice to accept it
        entry = Part(str(gaps[0]), "entry", gaps[0])
        return Undecided("", **finding_fields(verdict)).with_reason("only the weaker of two readings holds:\n  ", entry)
    return _undecided(verdict, f"no violation was found, but unchecked input could hide one ({_names(gaps)}):", gaps)


def weaker_reading_entry(stronger: str, violation: str, allow: Advice, forbid: Advice | None = None) -> CoverageEntry:
    """Return the entry for a pass under the weaker of two usual readings, between which the user has not chosen.

    Args:
        stronger: The stronger reading, as the opening of a sentence, such as `as a FIFO queue`.
        violation: The sentence that refutes it.
        allow: The option that selects the weaker reading.
        forbid: The option that selects the stronger one, if there is one.
    """

    def remedy(style: Literal["cli", "python"]) -> str:
        allowing = f"{allow.render(style)} to allow that"
        return allowing if forbid is None else f"{allowing}, or {forbid.render(style)} to forbid it"

    return CoverageEntry(
        kind="model",
        name=WEAKER_READING,
        treatment="unchecked",
        reason=f"{stronger}, the history is refuted: {violation.rstrip(':.')}",
        remedy=remedy("cli"),
        keyword_remedy=remedy("python"),
    )


def is_weaker_reading(verdict: Verdict) -> bool:
    """Return whether the entry of `weaker_reading_entry` is all that the verdict leaves unchecked."""
    return [(each.kind, each.name) for each in verdict.coverage.unchecked] == [("model", WEAKER_READING)]


def unread_writes_entry(count: int, cause: str, remedy: str) -> CoverageEntry:
    """Return the entry for acknowledged writes that no final read covers."""
    reason = f"{counted(count, 'acknowledged write')} may be lost, because {cause}"
    return CoverageEntry(kind="run", name=FINAL_READS, treatment="unchecked", reason=reason, remedy=remedy)


def _ambiguous_in(anomaly: Anomaly, entries: Sequence[CoverageEntry]) -> list[CoverageEntry]:
    events = {index for each in anomaly.operations for index in (each.invocation, each.completion)}
    return [entry for entry in entries if not events.isdisjoint(entry.ambiguous_events)]


def _names(entries: Sequence[CoverageEntry]) -> str:
    more = ", ..." if len(entries) > NAMED_ENTRIES_MAX else ""
    return ", ".join(entry.label for entry in entries[:NAMED_ENTRIES_MAX]) + more


def _undecided(verdict: Verdict, opening: str, entries: Sequence[CoverageEntry]) -> Undecided:
    named, omitted = entries[:NAMED_ENTRIES_MAX], len(entries) - NAMED_ENTRIES_MAX
    parts = [opening, *(part for entry in named for part in ("\n  ", Part(str(entry), "entry", entry)))]
    parts += [f"\n  and {omitted} more; see --details"] if omitted > 0 else []
    text = f"\nTo decide without {'it' if len(entries) == 1 else 'them'}, pass"
    advice = Advice(text, "accept", (ACCEPT_ALL,) if omitted > 0 else tuple(entry.name for entry in named))
    parts.append(Part(advice.render(), "advice", advice))
    return Undecided("", **finding_fields(verdict, advice=(*verdict.advice, advice))).with_reason(*parts)
