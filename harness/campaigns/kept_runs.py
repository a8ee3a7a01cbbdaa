"""The record of a simulated run, and its contents as a kept file (`histories/kept_files.py`)."""

from __future__ import annotations

from collections.abc import Iterable, Sequence
from typing import NamedTuple

import msgspec

from ...checkers.verdict import Refuted, Upheld, Verdict, describe, is_vacuous
from ...histories import kept_files
from ...histories.formats.json.jsonl import decode_object
from ...histories.formats.json.notes import encode_note
from ...histories.kept import RecordedVerdict, RunRecord
from ..simulator.run import Run
from .properties import Property


class CheckedClaim(NamedTuple):
    """A verdict, the run or the extension of it that the verdict is on, and how often the claim was at risk."""

    prop: Property
    run: Run
    verdict: Verdict
    at_risk: int = 1


def record_run(run: Run, notes: int, claims: Iterable[RecordedVerdict] = ()) -> RunRecord:
    """Return the record of a run of which this number of notes is kept."""
    evidence = run.evidence
    # Of the built-in claims, only those of a suite can be about a service, whose checkers read these.
    is_suite = run.suite is not None
    return RunRecord(
        claims=tuple(claims),
        events=len(evidence.history),
        notes=notes,
        nodes=evidence.trace.nodes,
        cut_off=run.findings[-1] if run.is_cut_off else "",
        exceptions=evidence.exceptions,
        raised=evidence.raised if is_suite else (),
        diagnostics=tuple(decode_object(encode_note(each)) for each in evidence.diagnostics if is_suite),
        suite=run.suite,
    )


def encode_run(run: Run, claims: Iterable[RecordedVerdict]) -> bytes:
    """Return a run as a kept file. It has all notes except those that only a full trace has, which decide no claim."""
    notes = [note for note in run.evidence.trace if not note.is_transport]
    return kept_files.encode(run.evidence.history, notes, record_run(run, len(notes), claims))


def encode_checked_run(run: Run, checked: Sequence[CheckedClaim]) -> bytes:
    """Return the kept file of a run, or of the extension on which its most severe verdict was reached.

    A claim that passed only on another extension is left out, because the file could not show that.
    """
    if checked:
        first = run
        run = min(checked, key=lambda each: (_rank(each), each.run is not first)).run
    claims = []
    for each in checked:
        has_passed = isinstance(each.verdict, Upheld) or is_vacuous(each.verdict)
        if each.run is run or not has_passed:
            described = {**describe(each.verdict), "claim": each.prop.claim, "is_sometimes": each.prop.is_sometimes}
            claims.append(msgspec.convert(described, RecordedVerdict))
    return encode_run(run, claims)


def _rank(checked: CheckedClaim) -> int:
    """Return 0 for a violation, 1 for a witness, 2 for no verdict, 3 for a pass, and 4 if the run does not count."""
    if isinstance(checked.verdict, Refuted):
        return int(checked.prop.is_sometimes)
    if checked.prop.is_sometimes or is_vacuous(checked.verdict) or not checked.at_risk:
        return 4
    return 3 if isinstance(checked.verdict, Upheld) else 2
