"""The verdict of a run on real servers: checks the history, then accounts for faults and reads that did not happen."""

from __future__ import annotations

from collections import Counter
from collections.abc import Iterator, Mapping, Sequence
from dataclasses import replace
from typing import Any

from ...checkers.assessment import Question, is_eventual
from ...checkers.coverage import FINAL_READS
from ...checkers.inference.optional_results import set_aside_optional_results
from ...checkers.runs.timeline import Timeline
from ...checkers.verdict import Refuted, Undecided, Upheld, Verdict, without_advice
from ...histories.coverage import CoverageEntry, describe_omitted
from ...histories.event import Kind, Operation
from ...histories.evidence import Evidence
from ...histories.files import read_history
from ...histories.formats import trace
from ...histories.history import History
from ...histories.io.sinks import write_atomically
from ...histories.trace import Trace
from ...histories.values import identity
from ...platforms import shell
from ...specs.model import Call, Model, acknowledgements, is_pure, model_name
from ...specs.objects import MultiRegister
from ...specs.objects.cell import present
from ...specs.workloads import WORKLOADS, declared_workload, workload_for
from ...specs.workloads.omitted import omitted_actions
from ...usercode.ownership import display_path
from ..campaigns.store import write_verdicts
from ..clients.client_verdicts import (
    assertion_entries,
    check_clients,
    contention_entry,
    final_reads_entry,
    format_seconds,
    with_lease_note,
)
from ..transactions import is_about_isolation, with_levels
from .data_flow import DataFlow
from .evidence import fault_entries, node_entries
from .explain import explain_with_faults, format_fault
from .fault_coverage import nodes_by_fault, omission_notes, schedule_entries
from .faults import reported_name, requested_name
from .generation import fault_names
from .nemesis import InjectedFault
from .notes import client_notes, disagreement_notes, fault_notes, indeterminacy_notes, lost_writes_note, server_notes
from .plans import settings_of
from .run import LiveRun


def check_run(
    run: LiveRun, question: Question, model: Model[Any], left_out: Mapping[str, str], entries: Sequence[CoverageEntry]
) -> Verdict:
    """Check a finished run, and write the verdict next to its history.

    Args:
        run: The finished run.
        question: The properties to check.
        model: The model in `question`.
        left_out: For each kind of fault that could not be injected, the reason.
        entries: The coverage entries from before the run.
    """
    recorded = read_history(run.path)
    history, set_aside = set_aside_optional_results(recorded, model, run.omitted)
    operations, folder = list(history.operations), run.path.parent
    flow, final_reads = DataFlow(operations, model), _final_reads_entry(run, history, model)
    entries = [
        *entries,
        *set_aside,
        *node_entries(run),
        *fault_entries(run, operations, flow, _required_faults(run, left_out)),
        *schedule_entries(run),
        *assertion_entries(run.failed_assertions),
        *_omitted_entries(run, model, operations),
        final_reads,
    ]
    entries += _workload_entries(run, is_isolation=isinstance(model, MultiRegister) and is_about_isolation(question))
    is_read = final_reads.treatment == "checked"
    verdict, frontier = check_clients(
        recorded,
        history,
        question,
        model,
        run.workload,
        entries=entries,
        more_load="raise `rate` or `clients`",
        has_recovered=is_read,
    )
    fired = Counter(each.fault.fault for each in run.faults if each.effect.fired)
    evidence = {
        **verdict.evidence,
        "faults": dict(fired),
        "nodes_hit": nodes_by_fault(run),
        "left_out": dict(left_out),
        "out_of_memory": [name for name, node in run.targets.nodes.items() if node.has_reached_limit],
        "injected": [_fault_json(each) for each in run.faults],
    }
    # The client function says what a missing value is, so there is no other reading of a null result.
    verdict = without_advice(verdict, "nil-read")
    verdict = with_lease_note(verdict, run.workload.long_hold_s if run.workload else 0)
    notes = list(verdict.notes)
    final_ns = Timeline(Evidence(history)).begin_ns("final") or 0
    if isinstance(verdict, Refuted):
        explanation = explain_with_faults(verdict.anomaly, run.faults, is_whole=verdict.checker == "isolation")
        verdict = replace(verdict, anomaly=replace(verdict.anomaly, explanation=explanation))
        if is_eventual(question):
            settle = format_seconds(run.plan.phases.final_ns - run.plan.phases.quiet_ns)
            notes.append(f"the replicas had {settle} to converge; if they need longer, raise `settle`")
    else:
        tried_once = [each for each in operations if not run.is_probe(each.process)]
        notes += [*disagreement_notes(flow, final_ns), *indeterminacy_notes(tried_once, flow, final_ns)]
    if is_read and (lost := flow.lost_writes(final_ns)):
        notes.insert(0, lost_writes_note(lost, flow.acknowledged_writes, is_allowed=isinstance(verdict, Upheld)))
        evidence["lost_writes"] = len(lost)
    if isinstance(verdict, Undecided) and any(each.option == "steps" for each in verdict.advice):
        options = ["--consistency", question.consistency] if question.consistency else []
        command = shell.join(["upheld", "check", display_path(run.path), *options])
        notes.insert(0, f"to search this history for longer: {command} --steps N")
    notes += [*client_notes(operations, verdict.coverage), *fault_notes(run, left_out), *server_notes(run)]
    if not isinstance(verdict, Refuted):
        notes += omission_notes(run, left_out)
        notes += describe_omitted(entries)
    notes.append("this run used real time: the same plan may give another result")
    if not isinstance(verdict, Upheld):
        notes.append(f"plan, history and logs are in {display_path(folder)}")
    verdict = replace(verdict, notes=tuple(notes), evidence=evidence, operations=len(operations))
    verdict = with_levels(verdict, frontier)
    write_atomically(folder / "trace.jsonl", b"".join(trace.write(Trace())))
    write_verdicts(folder, {question.consistency or model_name(model): verdict})
    return verdict


def _omitted_entries(run: LiveRun, model: Model[Any], operations: Sequence[Operation]) -> list[CoverageEntry]:
    if run.plan.operations:
        return omitted_actions(model, {each.action for each in operations}, "extend `draw`")
    return omitted_actions(model, settings_of(run.plan).actions, "extend `actions` (--actions)")


def _fault_json(injected: InjectedFault) -> dict[str, Any]:
    effect = injected.effect
    return {
        "fault": format_fault(injected.fault),
        "begin_ns": injected.begin_ns,
        "end_ns": injected.end_ns,
        "in_force_ns": injected.in_force_ns,
        "name": injected.name,
        "follows_write": injected.follows_write,
        "log_sizes": injected.log_sizes,
        "fired": effect.fired,
        "detail": effect.detail,
        "is_contradicted": effect.is_contradicted,
        "was_all_synced": effect.was_all_synced,
        "lost_files": effect.lost_files,
        "kept_files": effect.kept_files,
    }


def _required_faults(run: LiveRun, left_out: Mapping[str, str]) -> dict[str, str]:
    """Return the kinds of fault that must take effect. Those that a profile implies may be skipped, but not all."""
    names = fault_names(run.plan.profile, run.targets.custom)
    explicit = ("crash" if name == "kill" else name for name, is_explicit in names.items() if is_explicit)
    required = {name: run.targets.lookup(name) for name in explicit}
    required |= {reported_name(fault): fault for fault in run.plan.faults}
    return {name: left_out.get(requested_name(fault), "") for name, fault in required.items()} or dict(left_out)


def _workload_entries(run: LiveRun, *, is_isolation: bool) -> Iterator[CoverageEntry]:
    """Yield the entries for what the run was too small to test."""
    planned = {each.client for each in run.plan.operations if each.at_ns < run.plan.phases.final_ns}
    needs_two = is_isolation or (run.workload is not None and run.workload.clients_min > 1)
    if needs_two and (len(planned) or settings_of(run.plan).clients) == 1:
        yield contention_entry("set `clients` to 2 or more")
    if run.opening is not None and run.opening.is_cut_off:
        reason = "was cut off, because the clients' turns before the faults took too long"
        yield CoverageEntry(kind="run", name="opening", treatment="ignored", reason=reason)


def _final_reads_entry(run: LiveRun, history: History, model: Model[Any]) -> CoverageEntry:
    if run.workload is None and declared_workload(model) is WORKLOADS["lock"]:
        return CoverageEntry(kind="run", name=FINAL_READS, treatment="ignored", reason="a lock holds no data to read")
    uncovered = run.uncovered if run.workload is not None else _count_uncovered(run, history, model)
    return final_reads_entry(uncovered, have_failed=run.reader.has_given_up, remedy="raise `recovery` to wait longer")


def _count_uncovered(run: LiveRun, history: History, model: Model[Any]) -> int:
    """Count the acknowledged writes that the plan's final reads miss. A key is covered once all its reads succeeded.

    A removal may fail once the object is empty, so one that succeeds is enough.
    """
    workload = declared_workload(model)
    write_actions = getattr(workload, "write_actions", None) or acknowledgements(model)
    succeeded = {each.call for each in run.reader.attempts if each.is_ok}
    read = {identity(each.key) for each in succeeded}
    failed = {identity(each.key) for each in run.planned_final_reads if each not in succeeded}
    reads_of = workload_for(model).reads_of if workload in {WORKLOADS["isolation"], WORKLOADS["transactions"]} else None

    def is_covered(write: Call) -> bool:
        if reads_of is not None:  # the keys of a transaction are in its argument
            return succeeded.issuperset(reads_of(write))
        return identity(write.key) in read and identity(write.key) not in failed

    return sum(
        each.outcome is Kind.OK
        and each.action in write_actions
        and not is_covered(call := Call(each.action, each.key, each.argument))
        and not is_pure(model, call, present(each.result))
        for each in history.operations
    )
