"""What a run of real clients covers, and whether it proves anything.

A server that is down contradicts no model, and neither does a write that nobody reads.
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Collection, Iterator, Sequence
from dataclasses import replace
from typing import Any, Final

from ...checkers.coverage import FINAL_READS, unread_writes_entry
from ...checkers.verdict import Refuted, Undecided, Verdict, finding_fields
from ...histories.coverage import CoverageEntry
from ...histories.event import PHASES, Event, Kind, Operation
from ...histories.history import History
from ...histories.values import freeze, to_json
from ...specs.workloads.base import FILLED_SIZE_MAX

SLICES: Final = 10
"""The number of equal time slices in which successful operations are counted."""


def format_result(result: Any) -> str:
    """Return a canonical string for a result, so that equal results compare equal."""
    try:
        return to_json(freeze(result))
    except Exception:  # noqa: BLE001  # an acknowledgment may be any object
        return repr(result)


def qualify_verdict(
    verdict: Verdict, history: History, results: Collection[str], *, reads: bool, has_recovered: bool = False
) -> Verdict:
    """Add success statistics to a verdict, and make it undecided if the run proves nothing. A refutation stays one.

    Args:
        verdict: The checker's verdict on `history`.
        history: The client history, with times.
        results: The raw result of each successful operation, even if the history omits it.
        reads: Whether some operations return more than an acknowledgment.
        has_recovered: Whether one node served all final reads. It then does not matter that others refused them later.
    """
    completions = [
        event for event in history if event.kind is not Kind.INVOKE and event.process not in {"nemesis", PHASES}
    ]

    reason = _why_vacuous(results, completions, reads=reads)
    if reason and isinstance(verdict, Refuted):
        verdict = replace(verdict, notes=(*verdict.notes, reason))
    elif reason:
        fields = finding_fields(verdict, consistency="", evidence={}, notes=())
        verdict = Undecided(f"nothing was proven: {reason}", is_vacuous=True, **fields)
    if isinstance(verdict, Undecided) and verdict.is_vacuous:
        error = next((event.error for event in completions if event.error is not None), None)
        verdict = replace(verdict, reason=verdict.reason + (f"; the first error: {error}" if error else ""))
    while has_recovered and results and completions[-1].kind is not Kind.OK:
        completions.pop()
    return _with_successes(verdict, history[0].time or 0, completions)


def _why_vacuous(results: Collection[str], completions: Sequence[Event], *, reads: bool) -> str:
    """Return the reason why the results prove nothing under any model, or ""."""
    if not results:
        return f"none of {len(completions)} operations succeeded"
    if reads and len(set(results)) == 1:
        return (
            f"every operation returned {next(iter(results))}, {len(results)} times; "
            "either the system kept nothing, or the function does not return its response"
        )
    return ""


def _with_successes(verdict: Verdict, begin_ns: int, completions: Sequence[Event]) -> Verdict:
    """Add the times of successful operations. A system that stopped responding was only tested until then."""
    times = [event.time or 0 for event in completions if event.kind is Kind.OK]
    end_ns, last_ns = (completions[-1].time or 0) if completions else begin_ns, max(times, default=begin_ns)
    slice_ns, silent_ns = (end_ns - begin_ns) // SLICES + 1, end_ns - last_ns
    counts = [0] * SLICES
    for time_ns in times:
        counts[(time_ns - begin_ns) // slice_ns] += 1
    over_time = f"operations that succeeded in each tenth of the run: {' '.join(map(str, counts))}"
    notes = [over_time + (f"; none in the last {format_seconds(silent_ns)}" if silent_ns > slice_ns else "")]
    unsuccessful = [event for event in completions if (event.time or 0) > last_ns]
    if len(unsuccessful) > 1:
        notes.append(
            f"nothing succeeded in the last {format_seconds(silent_ns)}, in which {len(unsuccessful)} operations were tried: "
            f"the verdict covers what came before; the first error after that: {unsuccessful[0].error}"
        )
    evidence = {**verdict.evidence, "successes": counts, "slice_ns": slice_ns, "silent_ns": silent_ns}
    return replace(verdict, evidence=evidence, notes=(*verdict.notes, *(notes if times else ())))


def with_lease_note(verdict: Verdict, long_hold_s: float) -> Verdict:
    """Add to a refutation that locks were held for a long time, if they were."""
    if not (long_hold_s and isinstance(verdict, Refuted)):
        return verdict
    note = f"some locks were held for {long_hold_s:g} s, so a lease may have expired; the model has no expiry"
    return replace(verdict, notes=(*verdict.notes, note))


def format_seconds(time_ns: int) -> str:
    """Format a duration, as in `1.250 s`."""
    return f"{time_ns / 1_000_000_000:.3f} s"


def final_reads_entry(uncovered: int, *, have_failed: bool, remedy: str) -> CoverageEntry:
    """Return the coverage entry for the acknowledged writes of a run.

    Args:
        uncovered: The number of acknowledged writes that the final reads do not cover.
        have_failed: Whether final reads failed. Otherwise none could be made for these writes.
        remedy: What to do about failed final reads.
    """
    if not uncovered:
        return CoverageEntry(kind="run", name=FINAL_READS, treatment="checked", reason="cover every acknowledged write")
    if have_failed:
        return unread_writes_entry(uncovered, "final reads failed", remedy)
    return unread_writes_entry(
        uncovered, "none of the actions reads them all back", "add a read or a removal to `actions`"
    )


def assertion_entries(failed: Sequence[str]) -> Iterator[CoverageEntry]:
    """Yield an entry if assertions failed in the client function, or in code that it calls."""
    if failed:
        yield CoverageEntry(
            kind="run",
            name="assertions",
            treatment="unchecked",
            reason=f"an assertion failed at {failed[0]}",
            count=len(failed),
            remedy="fix the code, or raise another exception for an error that is expected",
        )


def contention_entry(remedy: str) -> CoverageEntry:
    """Return the coverage entry for a run with too few clients to show a violation."""
    reason = "was not tested, because there were too few clients"
    return CoverageEntry(kind="run", name="contention", treatment="unchecked", reason=reason, remedy=remedy)


def capacity_entries(size: int) -> Iterator[CoverageEntry]:
    """Yield an entry if the object is too large for its workload to fill."""
    if size > FILLED_SIZE_MAX:
        yield CoverageEntry(
            kind="run",
            name="capacity",
            treatment="unchecked",
            reason=f"the size of {size:,} was not tested",
            remedy=f"configure the system with a size of at most {FILLED_SIZE_MAX:,}",
        )


def unsuccessful_actions(history: History) -> Iterator[CoverageEntry]:
    """Yield an entry for each action that was tried and never succeeded."""
    by_action: defaultdict[str, list[Operation]] = defaultdict(list)
    for operation in history.operations:
        by_action[operation.action].append(operation)
    for action, operations in sorted(by_action.items()):
        if any(operation.outcome is Kind.OK for operation in operations):
            continue
        yield CoverageEntry(
            kind="action",
            name=action,
            treatment="unchecked",
            reason=f"never succeeded; the first error: {operations[0].error or 'no response'}",
            count=len(operations),
            remedy="fix the client function, or leave the action out of `actions`",
        )
