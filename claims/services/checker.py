"""The verdict on one run of a service: its history must be consistent, and its nodes must recover."""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from dataclasses import dataclass
from typing import Any, Final

from ...checkers.assess import assess
from ...checkers.assessment import Question
from ...checkers.coverage import add_entries
from ...checkers.runs.timeline import Timeline
from ...checkers.runs.unread import describe_unread, find_unread
from ...checkers.verdict import Anomaly, Refuted, Undecided, Upheld, Verdict, finding_fields, is_vacuous
from ...harness.clients.update_results import set_aside_optional_results
from ...harness.services.folders import KEPT_WHOLE
from ...histories.coverage import CoverageEntry
from ...histories.event import Kind, Operation
from ...histories.evidence import Evidence
from ...histories.history import History
from ...specs.workloads import Workload
from ...specs.workloads.containers import ContainerWorkload
from ...specs.workloads.locks import LockWorkload
from .recovery import find_crash_loop, later_deadline_ns, why_silent

FAILED_WRITES_MIN: Final = 3

RECOVERY_ADVICE: Final = "If the service needs longer to recover, raise its `time_scale`"
POWER_LOSS_ADVICE: Final = "Test this service with `crash` in place of `power-loss` and `torn`"


@dataclass(frozen=True)
class ServiceChecker:
    """Implements `RunChecker`."""

    question: Question
    workload: Workload

    def __call__(self, evidence: Evidence, /) -> Verdict:
        if not evidence.history.operations:
            if anomaly := find_crash_loop(evidence):
                return _refute_at_deadline(anomaly, evidence)
            return Undecided("the run has no operations", is_vacuous=True)
        history, entries = set_aside_optional_results(evidence.history, self.workload.model, {})
        final = _split_at(evidence.history, "final")[1]
        entries += [
            *_error_entries(evidence.history),
            *_caveats(evidence, final),
            *self._failed_writes(evidence.history),
        ]
        verdict = add_entries(assess(history, self.question).verdict, entries)
        if not isinstance(verdict, Refuted) and (anomaly := find_crash_loop(evidence)):
            return _refute_at_deadline(anomaly, evidence, **finding_fields(verdict))
        if not (isinstance(verdict, Upheld) or is_vacuous(verdict)):
            return verdict
        if problem := self._why_unread(history, final) or why_silent(final):
            reason = f"after all faults had ended, {problem}. {RECOVERY_ADVICE}"
            return Undecided(reason, until_ns=later_deadline_ns(evidence), **finding_fields(verdict))
        return _unless_kept_whole(verdict, evidence)

    def count_at_risk(self, evidence: Evidence) -> int:
        """Return the number of writes that succeeded before the faults ended."""
        writes = self.workload.write_actions or self.workload.actions
        early = _split_at(evidence.history, "heal")[0]
        has_failed = any(each.outcome is not Kind.OK for each in _split_at(evidence.history, "final")[1])
        count = sum(each.outcome is Kind.OK and each.action in writes for each in early)
        return count or int(has_failed)  # a service that stays down must not count as vacuous

    def _failed_writes(self, history: History) -> Iterator[CoverageEntry]:
        """Yield a caveat if the service may have become read-only. Writes end too early in the recovery to decide."""
        late = [each for each in _split_at(history, "heal")[1] if each.action in self.workload.write_actions]
        if len(late) >= FAILED_WRITES_MIN and all(each.outcome is not Kind.OK for each in late):
            name = "no write succeeded after the faults had ended"
            yield CoverageEntry(kind="caveat", name=name, treatment="interpreted", count=1)

    def _why_unread(self, history: History, final: Sequence[Operation]) -> str:
        """Return why the final reads could have missed a lost write, or "". A shrunk plan may have none."""
        succeeded = [each for each in final if each.outcome is Kind.OK]
        unread = find_unread(final)
        if isinstance(self.workload, LockWorkload) and succeeded:
            unread = []
        elif isinstance(self.workload, ContainerWorkload):
            is_empty = any(each.result is None for each in succeeded) or self._is_drained(history)
            unread = [] if is_empty else [each for each in final if each.outcome is not Kind.OK]
        return describe_unread(unread) if unread else ""

    def _is_drained(self, history: History) -> bool:
        succeeded = [each for each in history.operations if each.outcome is Kind.OK]
        added = {each.argument for each in succeeded if each.action in self.workload.write_actions}
        return added <= {each.result for each in succeeded}


def with_service_coverage(verdict: Verdict, evidence: Evidence) -> Verdict:
    """Return the verdict of another checker with the errors and the approximations of a service's run."""
    verdict = add_entries(verdict, [*_error_entries(evidence.history), *_caveats(evidence, ())])
    return _unless_kept_whole(verdict, evidence) if isinstance(verdict, Upheld) else verdict


def _unless_kept_whole(verdict: Verdict, evidence: Evidence) -> Verdict:
    """Return the verdict, or Undecided if a power loss could not affect some file."""
    if any(note.facts[0] == KEPT_WHOLE for note in evidence.trace.of_kind("approximated")):
        return Undecided(f"{KEPT_WHOLE}, whose syncs are invisible. {POWER_LOSS_ADVICE}", **finding_fields(verdict))
    return verdict


def _refute_at_deadline(crash_loop: Anomaly, evidence: Evidence, /, **fields: Any) -> Verdict:
    """Refute the run, or ask for a longer one if the node still has time to stop crashing."""
    if until_ns := later_deadline_ns(evidence):
        return Undecided("a node keeps crashing, but the run ended before the deadline", until_ns=until_ns, **fields)
    return Refuted(crash_loop, **fields)


def _split_at(history: History, phase: str) -> tuple[list[Operation], list[Operation]]:
    """Return the operations that were invoked before a phase began, and the others."""
    began_ns = Timeline(Evidence(history)).begin_ns(phase)
    parts: tuple[list[Operation], list[Operation]] = [], []
    for each in history.operations:
        parts[began_ns is not None and (each.invoked_ns or 0) >= began_ns].append(each)
    return parts


def _error_entries(history: History) -> Iterator[CoverageEntry]:
    """Yield an entry for each type and line of an exception in `perform`, with its first message."""
    messages: dict[str, list[str]] = {}
    for each in history.operations:
        if each.error is not None:
            site, _, message = str(each.error).partition(": ")
            messages.setdefault(site, []).append(message)
    for site, found in messages.items():
        yield CoverageEntry(kind="error", name=site, treatment="interpreted", count=len(found), reason=found[0])


def _caveats(evidence: Evidence, final: Sequence[Operation]) -> Iterator[CoverageEntry]:
    texts = {f"approximated: {note.facts[0]}" for note in evidence.trace.of_kind("approximated")}
    silent = {each.node for each in final} - {each.node for each in final if each.outcome is Kind.OK}
    texts |= {f"not read: {node} served no final read" for node in silent}
    return (CoverageEntry(kind="caveat", name=text, treatment="interpreted", count=1) for text in sorted(texts))
