"""Checkers for Maelstrom's workloads, composed from the general checkers."""

from __future__ import annotations

from dataclasses import replace

from ..histories.event import Kind, Operation
from ..histories.evidence import Evidence
from ..histories.history import History
from ..specs.consistency.causal_name import required_models
from ..specs.model import Call
from .assess import assess
from .convergence.quiescence import Quiescence
from .invariants import SetFull
from .invariants.invariant import quote
from .isolation.levels import STRICT
from .verdict import Anomaly, Refuted, Verdict, undecided_on


def consistency_ids(names: str) -> str:
    """Convert comma-separated model names, either Elle's or ours, to comma-separated ids or `causal`.

    Raises:
        UsageError: A model does not exist.
    """
    return ",".join(required_models(names))


def check_registers(history: History, consistency: str | None) -> Verdict:
    """Check a history of `lin-kv`. For its single operations, strict serializability is linearizability."""
    requested = consistency and consistency.replace(STRICT, "linearizable")
    return assess(history, model="cas-register", consistency=requested).verdict


def check_delivery(add: str, history: History) -> Verdict:
    """Check that every added element eventually reached every node. An element missing from a final read is lost."""
    quiescence = Quiescence(history)
    adds, reads = ([each for each in history.operations if each.action == action] for action in (add, "read"))
    if reason := quiescence.why_not_quiescent(adds):
        return undecided_on(history, reason, checker=SetFull.name)
    verdict = SetFull(adds=(add,)).check(history)
    if not isinstance(verdict, Refuted) and (reason := quiescence.why_final_state_unknown(reads, adds)):
        return undecided_on(history, reason, checker=SetFull.name)
    return verdict


def find_protocol_violation(evidence: Evidence) -> Refuted | None:
    """Return a refutation for the first time that a program exited by itself or violated the protocol, if any."""
    for note in evidence.trace.of_kind("misbehaved"):
        kind, description = map(str, note.facts)
        return Refuted(Anomaly(kind, (description,), facts=(note,)), checker="protocol")
    return None


def category_of(operation: Operation | Call) -> str:
    """Return the action. Writing transactions count separately, because successful reads say nothing about them."""
    steps = operation.argument if operation.action == "txn" and isinstance(operation.argument, tuple) else ()
    return "txn that writes" if any(isinstance(step, tuple) and step[0] != "r" for step in steps) else operation.action


def with_availability(verdict: Verdict, history: History, share: float) -> Verdict:
    """Return `verdict`, or a refutation if less than `share` of the completed operations were ok."""
    if isinstance(verdict, Refuted):
        return verdict
    completed = [each for each in history.operations if each.completion is not None]
    unsuccessful = [each for each in completed if each.outcome is not Kind.OK]
    ok_count = len(completed) - len(unsuccessful)
    if unsuccessful and ok_count / len(completed) < share:
        explanation = (
            f"{ok_count:,} of {len(completed):,} operations succeeded; {share * 100:g}% must. The first that did not:",
            f"  {quote(unsuccessful[0])}",
        )
        return Refuted(
            Anomaly("unavailable", explanation, (unsuccessful[0],)), checker="availability", operations=len(completed)
        )
    return replace(verdict, evidence={**verdict.evidence, "ok": ok_count})
