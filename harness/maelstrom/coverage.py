"""What a run of a Maelstrom program leaves untested. None of it changes the verdict."""

from __future__ import annotations

from dataclasses import replace

from ...checkers.invariants.log_records import transactions
from ...checkers.verdict import Refuted, Verdict
from ...histories.coverage import CoverageEntry
from ...histories.event import Kind
from ...histories.values import identity, to_json
from ..simulator.run import Run
from .plans import LOCAL_LINK, NEMESES


def with_gaps(verdict: Verdict, run: Run) -> Verdict:
    """Return the verdict with the faults that were not tried and the sends that were not polled, unless it refutes."""
    if isinstance(verdict, Refuted):
        return verdict
    entries = (
        CoverageEntry(kind="fault", name=name, treatment="ignored", reason="not tried", code="untried")
        for name in _untried(run)
    )
    verdict = replace(verdict, coverage=verdict.coverage.with_entries(entries))
    return _with_unpolled_sends(verdict, run) if run.plan.workload == "kafka" else verdict


def _untried(run: Run) -> list[str]:
    began = {run.plan.faults[index].fault for index in run.began_ns}
    has_latency = "delay" in began or any(link.delay != LOCAL_LINK.delay for link in run.plan.links.values())
    return [name for name, kind in NEMESES.items() if kind not in began] + ([] if has_latency else ["latency"])


def _with_unpolled_sends(verdict: Verdict, run: Run) -> Verdict:
    """Count the acknowledged sends that no final poll returned, even if an earlier poll did."""
    txns = [each for each in transactions(run.evidence.history) if each.operation.outcome is Kind.OK]
    finals = (each for each in txns if (each.operation.invoked_ns or 0) >= run.plan.phases.final_ns)
    polled = {(value.key, identity(value.value)) for each in finals for value in each.polled}
    sends = [sent for each in txns for sent in each.sent]
    missing = [sent for sent in sends if (sent.key, identity(sent.value)) not in polled]
    verdict = replace(verdict, evidence={**verdict.evidence, "missing_from_final_polls": len(missing)})
    if not missing:
        return verdict
    note = (
        f"the final polls missed {len(missing):,} of {len(sends):,} acknowledged sends, which may be lost or delayed "
        f"(first: {to_json(missing[0].value)} at offset {missing[0].offset} of log {missing[0].key})"
    )
    operations, final_ns = run.evidence.history.operations, run.plan.phases.final_ns
    if any(each.outcome is Kind.INFO and (each.invoked_ns or 0) >= final_ns for each in operations):
        note += "; a final poll got no answer, after which its client polls no log, so raise --client-timeout"
    return replace(verdict, notes=(*verdict.notes, note))
