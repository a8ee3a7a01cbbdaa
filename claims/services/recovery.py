"""Decides whether the nodes of a service recovered after the faults had ended.

The recovery phase of a plan is short. If it was not enough, the run is repeated with its final phase at the deadline.
If the service must recover, a call that still fails is then repeated until the failures rule out a broken connection.
"""

from __future__ import annotations

from collections import Counter
from collections.abc import Collection, Iterable, Sequence
from dataclasses import replace
from itertools import takewhile
from typing import Any, Final

import msgspec

from ...checkers.runs.deadline import Deadline
from ...checkers.runs.recovery import Recovery, find_unserved
from ...checkers.runs.timeline import Timeline
from ...checkers.verdict import Anomaly, Refuted, Undecided, Verdict, finding_fields
from ...harness.faults import FAULTS
from ...harness.services.deadline import compute_recovery
from ...harness.services.description.definition import Service, kills_clients, must_finish
from ...harness.services.diagnostics import (
    NO_ANSWER,
    client_state,
    count_pooled,
    describe_waiting,
    is_unanswered,
    machine_of,
)
from ...harness.services.machines.startup import NOT_READY
from ...harness.services.processes.debugging import format_time
from ...histories.event import PHASES, Kind, Operation
from ...histories.evidence import Evidence
from ...histories.history import History
from ...histories.trace import EARLY_DEADLINE, LIFECYCLE, Note
from ...specs.workloads.cell_calls import OVERWRITES, READS
from .damage import damaged_nodes
from .lost_elements import is_lost_element, may_be_lag

CRASHES_MIN: Final = 3
"""The number of consecutive crashes with one exception after which a node counts as unable to run."""

ATTEMPTS_MIN: Final = 5
"""How often a call must fail on a node after the deadline, at least. Each attempt may use up a connection that a fault broke."""

LAG_ANOMALIES: Final = frozenset({"missing-update", "divergent-finals"})
"""The violations of eventual consistency that a lagging replica can cause. No wait excuses another, such as a phantom."""

RECOVERY_ADVICE: Final = "If the service needs longer to recover, raise its `time_scale`"


def recovery_deadline(evidence: Evidence, checker: str = "") -> Deadline | None:
    """Return the deadline for the recovery, or None if the run has no recovery phase."""
    timeline = Timeline(evidence)
    heal_ns, quiet_ns = timeline.heal_ns, timeline.begin_ns("quiet")
    if heal_ns is None or quiet_ns is None or quiet_ns <= heal_ns:
        return None
    settings: Any = evidence.history.header.extra.get("settings", {})
    period_ns, bound_ns = compute_recovery(quiet_ns - heal_ns, settings)
    if any(each.kind == EARLY_DEADLINE for each in evidence.diagnostics):
        bound_ns = quiet_ns - heal_ns
    return Deadline(checker, heal_ns, bound_ns, period_ns, timeline)


def later_deadline_ns(evidence: Evidence) -> int:
    """Return the deadline for the recovery if the final phase began before it, and otherwise 0."""
    deadline, final_ns = recovery_deadline(evidence), Timeline(evidence).begin_ns("final")
    return deadline.at_ns if deadline and final_ns is not None and final_ns < deadline.at_ns else 0


def wait_for_convergence(verdict: Refuted, evidence: Evidence) -> Verdict:
    """Return the refutation, unless it is about convergence and the replicas had less time than the deadline allows."""
    is_unconverged = (verdict.consistency or "").startswith("eventual.") and verdict.anomaly.kind in LAG_ANOMALIES
    if not is_unconverged and not is_lost_element(verdict):
        return verdict
    if until_ns := later_deadline_ns(evidence):
        reason = "the replicas had not converged, but the final reads came before the deadline"
        return Undecided(reason, until_ns=until_ns, **finding_fields(verdict))
    timeline = Timeline(evidence)
    if timeline.heal_ns is None or timeline.heal_ns >= timeline.ended_ns or may_be_lag(verdict, evidence.history):
        return Undecided(
            "the run ended before the replicas had to converge", is_vacuous=True, **finding_fields(verdict)
        )
    explanation = (*verdict.anomaly.parts, "If the replicas need longer to converge, raise `time_scale`.")
    return replace(verdict, anomaly=replace(verdict.anomaly, explanation=explanation))


def unless_unsent(verdict: Verdict, evidence: Evidence) -> Verdict:
    """Return the verdict, or Undecided if it blames the service for calls that were held back until it was ready."""
    if isinstance(verdict, Refuted):
        for each in verdict.anomaly.operations or evidence.history.operations:
            if str(each.error).startswith(NOT_READY):
                return Undecided(str(each.error))
    return verdict


def check_calls_finish(service: Service, evidence: Evidence, *, may_block: bool) -> Verdict | None:
    """Refute the run if a call got no outcome within the bound after the heal, or after its start, although it had to.

    That is so if it must finish, or if the service must recover and the client had to be killed, unless calls
    `may_block` at a node. If the client waits for a timer of its own, ask for a run in which that expires.
    """
    if (deadline := recovery_deadline(evidence)) is None:
        return None
    for each in evidence.history.operations:
        own = replace(deadline, since_ns=max(deadline.since_ns, each.invoked_ns or 0))
        if each.error != "timeout" or (each.completed_ns or 0) <= own.at_ns:
            continue
        client = client_state(each, evidence)
        if must_finish(service, each.action):
            checker, kind = "calls-finish", "unfinished-call"
        elif service.must_recover and kills_clients(service) and not (may_block and client.has_heard):
            checker, kind = "recovers", "unavailable"
        else:
            continue
        call = f"a call of {each.action} from {format_time(each.invoked_ns or 0)}"
        if client.timer_ns and client.woken_ns <= own.at_ns:
            reason = f"{call} waits for a timer at {format_time(client.timer_ns)}. {RECOVERY_ADVICE}"
            timeout_ns = client.timer_ns - (each.invoked_ns or 0) + deadline.bound_ns
            return Undecided(reason, until_ns=deadline.timeline.ended_ns, timeout_ns=timeout_ns)
        headline = (
            f"The faults ended at {format_time(deadline.since_ns)}, but {call} had not finished by "
            f"{format_time(own.at_ns)}{', although its client has a timer pending' if client.timer_ns else ''}:"
        )
        explanation = _explain_operation(headline, each, evidence)
        return replace(own, checker=checker).refuted(kind, explanation, operations=[each])
    return None


def check_recovery(
    service: Service, groups: Iterable[Sequence[Operation]], nodes: Collection[str], evidence: Evidence
) -> Verdict | None:
    """Refute the run if a call keeps failing after the deadline, or ask for a run with more attempts at it.

    Args:
        service: The service.
        groups: For some clients, the final operations that show the problem, none of which succeeded.
        nodes: The nodes on all of which each of their actions must fail.
        evidence: The run.
    """
    deadline = recovery_deadline(evidence, "recovers")
    if deadline is None or later_deadline_ns(evidence):
        return None
    timeline, retries = deadline.timeline, list[Operation]()
    for unserved in groups:
        client = machine_of(unserved[0])
        needed = max(ATTEMPTS_MIN, 1 + count_pooled(client, evidence, before_ns=deadline.at_ns))
        recovery = Recovery(timeline, bound_ns=deadline.period_ns, attempts=needed)
        own = [each for each in unserved if machine_of(each) == client]
        missing = [each for sent in find_unserved(own).values() for each in recovery.check(sent, nodes).retries]
        if not missing:
            return _refute_recovery(recovery.check(own).failed, deadline, evidence)
        retries += missing
    reason = f"a final {retries[0].action} failed, but too few times to show that the service does not recover"
    timeout_ns = deadline.bound_ns + 1 if kills_clients(service) else 2 * deadline.period_ns
    return Undecided(reason, until_ns=timeline.ended_ns, retries=tuple(retries), timeout_ns=timeout_ns)


def find_unserved_writes(writes: Sequence[Operation], final: Sequence[Operation]) -> list[Operation]:
    """Return the final writes of the actions that neither succeeded nor may have been rejected because of the state."""
    unserved = find_unserved(writes).values()
    return [write for sent in unserved if not any(_may_be_rejection(each, final) for each in sent) for write in sent]


def split_probes(evidence: Evidence) -> tuple[Evidence, Sequence[Operation]]:
    """Return the run with its history up to the phase `probes`, and the operations of that phase.

    Probes would disturb the quiet that eventual consistency needs, and they must not count as evidence that earlier
    writes survived.
    """
    history = evidence.history
    for index in reversed(range(len(history))):
        event = history[index]
        if event.process == PHASES:
            if event.action != "probes":
                break
            probes = [each for each in history.operations if each.invocation > event.index]
            return msgspec.structs.replace(evidence, history=history[:index]), probes
    return evidence, ()


def find_unserved_probe(probes: Sequence[Operation]) -> list[Operation]:
    """Return the attempts at the probe that never succeeded, unless the state may have refused it. It is the last one."""
    failed = list(takewhile(lambda each: each.outcome is not Kind.OK, reversed(probes)))[::-1]
    written = [each.argument for each in probes if each.action in OVERWRITES and each.outcome is Kind.OK]
    expected = [each.argument[0] for each in failed if each.action == "cas" and isinstance(each.argument, tuple)]
    if expected and expected[-1:] != written[-1:]:  # the read before the `cas` was stale, which a weak model allows
        return []
    if any(each.action in {"cas", "delete"} and _may_be_rejection(each, probes) for each in failed):
        return []
    return failed


def _may_be_rejection(write: Operation, final: Sequence[Operation]) -> bool:
    """Return whether a write may have failed correctly, as a `cas` that does not match or a `delete` of an absent key."""
    if write.action in {*OVERWRITES, "append"} or NO_ANSWER.search(str(write.error or "timeout")):
        return False
    earlier = [each for each in final if each.key == write.key and each.began < write.began and each.outcome is Kind.OK]
    if not earlier or earlier[-1].action not in READS:
        return True
    if write.action == "cas" and isinstance(write.argument, tuple):
        return earlier[-1].result != write.argument[0]
    return write.action != "delete" or earlier[-1].result is None


def _refute_recovery(failed: Sequence[Operation], deadline: Deadline, evidence: Evidence) -> Refuted:
    headline = (
        f"The faults ended at {format_time(deadline.since_ns)}, but {len(failed)} attempts "
        f"after the deadline of {format_time(deadline.at_ns)} all failed:"
    )
    shown = next((each for each in failed if each.error == "timeout"), failed[-1])  # a timeout has the blocked lines
    return deadline.refuted("unavailable", _explain_operation(headline, shown, evidence), operations=failed)


def find_crash_loop(evidence: Evidence) -> Anomaly | None:
    """Return an anomaly if a node crashed at every attempt to restart, until after the recovery period.

    A node whose files were damaged may refuse to start.
    """
    heal_ns, quiet_ns = map(Timeline(evidence).begin_ns, ("heal", "quiet"))
    if heal_ns is None or quiet_ns is None:
        return None
    damaged = damaged_nodes(evidence)
    for node in evidence.trace.nodes:
        if node in damaged:
            continue
        notes = [each for each in evidence.trace.of_kind(*LIFECYCLE) if each.node == node]
        crashes = [each for each in notes if each.kind == "crash"][-CRASHES_MIN:]
        if (
            len(crashes) == CRASHES_MIN
            and notes[-1] is crashes[-1]
            and all(_is_exception(each) and each.facts == crashes[0].facts for each in crashes)
            and crashes[-2].time >= heal_ns
            and crashes[-1].time >= quiet_ns
            and not _has_served(evidence.history, node, since_ns=crashes[0].time)
        ):
            return Anomaly(
                kind="keeps-crashing", explanation=_explain(evidence, crashes, heal_ns), facts=tuple(crashes)
            )
    return None


def find_silent(final: Sequence[Operation], diagnostics: Sequence[Note]) -> list[Operation]:
    """Return the final operations of a node that answered none of them, not even with an error."""
    for node in sorted({str(each.node) for each in final}):
        sent = [each for each in final if each.node == node]
        if sent and all(is_unanswered(each, diagnostics) for each in sent):
            return sent
    return []


def describe_silent(sent: Sequence[Operation]) -> str:
    """Return a phrase about the result of `find_silent`."""
    error = Counter(str(each.error or "timeout") for each in sent).most_common(1)[0][0]
    return f"{sent[0].node} answered no final read ({error})"


def _explain_operation(headline: str, operation: Operation, evidence: Evidence) -> tuple[str, ...]:
    outcome = f"{operation.action} of {machine_of(operation)} on {operation.node} ended with {operation.error}"
    lines = (outcome, *describe_waiting(operation, evidence))
    return headline, *(f"  {each}" for each in lines), f"{RECOVERY_ADVICE}."


def _is_exception(crash: Note) -> bool:
    return crash.facts[0] != "fault" and crash.facts[0] not in FAULTS


def _has_served(history: History, node: str, *, since_ns: int) -> bool:
    return any(
        each.node == node and each.outcome is Kind.OK and (each.invoked_ns or 0) > since_ns
        for each in history.operations
    )


def _explain(evidence: Evidence, crashes: Sequence[Note], heal_ns: int) -> tuple[str, ...]:
    last = crashes[-1]
    raised = [error for time_ns, error in evidence.raised if (time_ns, error.node) == (last.time, last.node)]
    return (
        f"After all faults have ended, {last.node} must run again; it keeps crashing with {last.facts[0]}.",
        *dict.fromkeys(f"  {each.type}: {each.message} ({each.location})" for each in raised),
        f"  The faults ended at {format_time(heal_ns)}.",
        f"  Its last crashes were at {', '.join(format_time(each.time) for each in crashes)}.",
    )
