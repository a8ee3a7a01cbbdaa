"""Selects the results of a service's `always` and `eventually` that count for a check of a script.

Each `finish` calls these functions. A pass needs results that follow the script's last step, but an earlier failure
stands.
"""

from __future__ import annotations

from msgspec.structs import replace

from ...harness.campaigns.features import count_uses, select_features
from ...harness.services.machines.observer import read_results
from ...histories.evidence import Evidence
from ...histories.trace import PROPERTY, Trace
from ..services.properties import EVIDENCE_RULES


def without_outdated_results(evidence: Evidence) -> Evidence:
    """Return the evidence without the results after which the script went on."""
    last_ns = _last_step_ns(evidence)
    if all(note.time > last_ns for note, _ in read_results(evidence)):
        return evidence
    notes = [note for note in evidence.trace if note.kind != PROPERTY or note.time > last_ns]
    return replace(evidence, trace=Trace(notes, nodes=evidence.trace.nodes))


def find_failure_times(evidence: Evidence) -> list[int]:
    """Return the time of each failure after which the script went on."""
    last_ns = _last_step_ns(evidence)
    return [note.time for note, result in read_results(evidence) if result.outcome == "fails" and note.time <= last_ns]


def include_results(evidence: Evidence, end_ns: int) -> int:
    """Return `end_ns`, or the time of the last result that follows it before the script's next step."""
    later = [note.time for note, _ in read_results(evidence) if note.time > end_ns]
    if not later:
        return end_ns
    next_ns = next((event.time for event in evidence.history if (event.time or 0) > end_ns), None)
    return max((each for each in later if next_ns is None or each < next_ns), default=end_ns)


def why_properties_untested(evidence: Evidence) -> str:
    """Return why nothing was proven if a function missed one of the rules for a campaign's evidence, or ""."""
    unmet = select_features(EVIDENCE_RULES, count_uses(EVIDENCE_RULES, evidence))
    return "\n".join(f"{each.reason}; {each.remedy}" for each in unmet)


def _last_step_ns(evidence: Evidence) -> int:
    return evidence.history[-1].time or 0
