"""The verdict of a run on real servers: checks the history, then accounts for faults and reads that did not happen."""

from __future__ import annotations

from collections import Counter
from collections.abc import Iterator, Mapping
from dataclasses import replace
from typing import Any, Final

import msgspec

from ...checkers.assess import assess
from ...checkers.assessment import Question
from ...checkers.coverage import add_entries
from ...checkers.verdict import Refuted, Undecided, Upheld, Verdict, describe, finding_fields
from ...histories.coverage import CoverageEntry
from ...histories.event import Kind
from ...histories.files import read_history
from ...histories.formats import trace
from ...histories.history import History
from ...histories.trace import Trace
from ...histories.values import identity
from ...specs.model import Call, Model, acknowledgements, is_pure, model_name
from ...specs.objects import MultiRegister
from ...specs.objects.cell import present
from ...specs.workloads import WORKLOADS, declared_workload, workload_for
from ..campaigns.store import write_atomically
from ..modules import display_path
from ..threads.clients.client_verdicts import (
    FINAL_READS,
    contention_entry,
    final_reads_entry,
    qualify_verdict,
    unsuccessful_actions,
)
from ..threads.clients.update_results import set_aside_optional_results
from ..transactions import (
    asking_for_levels,
    is_about_isolation,
    uncommitted_kinds,
    unobserved_writes,
    with_client_hints,
    with_levels,
    with_transaction_counts,
)
from .explain import explain_with_faults, format_fault
from .generation import FAULTS_BY_NAME, fault_names
from .run import LiveRun

TRIES_MIN: Final = 10
"""The number of tries from which an action that never succeeded is unchecked. Faults can explain fewer."""


def check_run(run: LiveRun, question: Question, model: Model[Any], left_out: Mapping[str, str]) -> Verdict:
    """Check a finished run, and write the verdict next to its history.

    Args:
        run: The finished run.
        question: The properties to check.
        model: The model in `question`.
        left_out: For each kind of fault that could not be injected, the reason.
    """
    history, entries = set_aside_optional_results(read_history(run.path), model, run.omitted)
    folder = run.path.parent
    reads = any(each.action not in acknowledgements(model) for each in run.plan.operations)
    entries += [*unsuccessful_actions(history, tries_min=TRIES_MIN), _final_reads_entry(run, history, model)]
    assessment = assess(history, asking_for_levels(question))
    verdict = assessment.verdict
    if isinstance(model, MultiRegister) and is_about_isolation(question):
        verdict = with_transaction_counts(verdict, history, "raise `rate` or `clients`")
        verdict = with_client_hints(verdict, history)
        entries += [*uncommitted_kinds(history), *unobserved_writes(history), *_contention_entries(run)]
    verdict = add_entries(verdict, entries, accept=question.accept)
    verdict = _with_faults(qualify_verdict(verdict, history, run.results, reads=reads), run, left_out)
    notes = run.targets.network.bypasses[:1]
    if notes:
        verdict = _make_undecided(verdict, "some traffic bypassed the proxy")
    if run.targets.leaderless:
        notes.append(
            f"no server claimed to be leader, so n1 was the target of {', '.join(dict.fromkeys(run.targets.leaderless))}"
        )
    for node in run.targets.nodes.values():
        node.is_running()
        notes += node.deaths[:1]
    notes.append("this run used real time: the same plan may give another result")
    if not isinstance(verdict, Upheld):
        notes.append(f"plan, history and logs are in {display_path(folder)}")
    verdict = replace(verdict, notes=(*verdict.notes, *notes))
    verdict = with_levels(verdict, assessment.to_json()["frontier"])
    verdicts = [{"claim": question.consistency or model_name(model), **describe(verdict)}]
    write_atomically(folder / "trace.jsonl", b"".join(trace.write(Trace())))
    write_atomically(folder / "verdicts.json", msgspec.json.format(msgspec.json.encode(verdicts)) + b"\n")
    return verdict


def _contention_entries(run: LiveRun) -> Iterator[CoverageEntry]:
    if len({each.client for each in run.plan.operations if each.at_ns < run.plan.phases.final_ns}) == 1:
        yield contention_entry("set `clients` to 2 or more")


def _final_reads_entry(run: LiveRun, history: History, model: Model[Any]) -> CoverageEntry:
    """Return the entry for the acknowledged writes. Those to a key count as covered once any node has served its reads.

    A removal may fail once the object is empty, so one that succeeds is enough.
    """
    workload = declared_workload(model)
    write_actions = getattr(workload, "write_actions", None) or acknowledgements(model)
    if workload is WORKLOADS["lock"]:
        return CoverageEntry(kind="run", name=FINAL_READS, treatment="ignored", reason="a lock holds no data to read")
    read = {identity(each.key) for each in run.read}
    succeeded = {identity((each.action, each.key, each.argument)) for each in run.read}
    failed = {
        identity(each.key) for each in run.unread if identity((each.action, each.key, each.argument)) not in succeeded
    }
    reads_of = workload_for(model).reads_of if workload is WORKLOADS["isolation"] else None

    def is_covered(write: Call) -> bool:
        if reads_of is not None:  # the keys of a transaction are in its argument
            return all(identity((each.action, each.key, each.argument)) in succeeded for each in reads_of(write))
        return identity(write.key) in read and identity(write.key) not in failed

    uncovered = sum(
        each.outcome is Kind.OK
        and each.action in write_actions
        and not is_covered(call := Call(each.action, each.key, each.argument))
        and not is_pure(model, call, present(each.result))
        for each in history.operations
    )
    return final_reads_entry(uncovered, have_failed=bool(failed), remedy="raise `recovery` to wait longer")


def _with_faults(verdict: Verdict, run: LiveRun, left_out: Mapping[str, str]) -> Verdict:
    """Add the fault notes. Upheld requires that each requested kind of fault had an effect."""
    explicit = [
        FAULTS_BY_NAME[name].fault for name, is_explicit in fault_names(run.plan.profile).items() if is_explicit
    ]
    required = dict.fromkeys([*explicit, *(fault.fault for fault in run.plan.faults)])
    fired = Counter(injected.fault.fault for injected in run.faults if injected.fired)
    notes = [f"faults: {', '.join(f'{count} {kind}' for kind, count in fired.items()) or 'none'}"]
    for reason in dict.fromkeys(left_out.values()):
        kinds = ", ".join(kind for kind in left_out if left_out[kind] == reason)
        notes.append(f"skipped: {kinds} ({reason})")
    missing = [kind for kind in required if kind not in fired]
    notes += [f"{kind} had no effect: {_why_no_effect(kind)}" for kind in missing if kind not in left_out]
    if ineffective := [
        format_fault(injected.fault) for injected in run.faults if not injected.fired and injected.fault.fault in fired
    ]:
        notes.append(f"without effect: {'; '.join(dict.fromkeys(ineffective))}")
    if unread_nodes := sorted({read.node for read in run.unread}):
        notes.append(f"final reads did not succeed on {', '.join(unread_nodes)}")
    evidence = {**verdict.evidence, "faults": dict(fired), "left_out": dict(left_out)}
    verdict = replace(verdict, notes=(*verdict.notes, *notes), evidence=evidence)
    if isinstance(verdict, Refuted):
        explanation = explain_with_faults(verdict.anomaly, run.faults, is_whole=verdict.checker == "isolation")
        return replace(verdict, anomaly=replace(verdict.anomaly, explanation=explanation))
    if missing or (left_out and not fired):
        return _make_undecided(verdict, f"the servers were never affected by {', '.join(missing or left_out)}")
    return verdict


def _make_undecided(verdict: Verdict, reason: str) -> Verdict:
    """Turn an upheld verdict into an undecided one."""
    if not isinstance(verdict, Upheld):
        return verdict
    return Undecided(f"no anomaly was found, but {reason}", **finding_fields(verdict))


def _why_no_effect(kind: str) -> str:
    if kind.startswith("clock"):
        return "no server read the time through libfaketime; statically linked and Go programs never do"
    return "no server was running" if kind in {"pause", "crash", "restart", "power-loss"} else "no traffic was affected"
