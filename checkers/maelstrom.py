"""What Maelstrom's workloads promise, put together from the checkers that decide it."""

from __future__ import annotations

from dataclasses import replace
from typing import Final

from ..histories.event import Kind, Operation
from ..histories.evidence import Evidence
from ..histories.history import History
from ..specs.consistency.lattice import family
from ..specs.consistency.models import MODELS
from .assess import assess
from .convergence.quiescence import Quiescence
from .invariants import Set, SetFull
from .invariants.invariant import quote
from .verdict import Anomaly, Refuted, Undecided, Upheld, Verdict, undecided_on

STRICT: Final = "isolation.serializable.strict"
ELLE: Final = {
    "strict-serializable": STRICT,
    "strong-serializable": STRICT,
    "strong-session-serializable": "isolation.serializable.strong-session",
    "snapshot-isolation": "isolation.snapshot",
    "strong-snapshot-isolation": "isolation.snapshot.strong",
    "strong-session-snapshot-isolation": "isolation.snapshot.strong-session",
    "parallel-snapshot-isolation": "isolation.snapshot.parallel",
    "monotonic-atomic-view": "isolation.read-committed.monotonic",
    "causal-cerone": "isolation.causal",
}
"""Elle's names of consistency models, where ours is not the same after `isolation.`."""


def consistency_ids(names: str) -> str:
    """Our ids of the models that are named, by Elle's names or ours; both are joined by commas.

    Raises:
        UsageError: there is no such model.
    """
    ours = {name.removeprefix("isolation."): name for name in MODELS if name != "isolation.causal"} | ELLE
    return ",".join(each for name in map(str.strip, names.split(",")) for each in family(ours.get(name, name)))


def consistent(model: str | None, default: str | None, history: History, consistency: str | None) -> Verdict:
    """Whether the history of such an object keeps the consistency models that are asked for.

    Transactions are strictly serializable when they are linearizable as operations on one object.
    """
    asked = consistency or default
    if asked and model:
        asked = asked.replace(STRICT, "linearizable")
    return assess(history, model=model, consistency=asked).verdict


def spread(add: str, history: History) -> Verdict:
    """Whether every element has reached every node in the end. After the final reads nothing is merely late."""
    quiescence = Quiescence(history)
    adds, reads = ([each for each in history.operations if each.action == action] for action in (add, "read"))
    if doubt := quiescence.restless(adds) or quiescence.unread(reads, adds):
        return undecided_on(history, doubt, checker=SetFull.name)
    verdict = SetFull(adds=(add,)).check(history)
    if isinstance(verdict, Undecided) and isinstance(last := Set(adds=(add,)).check(history), Refuted):
        return last
    if isinstance(verdict, Upheld) and not adds:
        return undecided_on(history, "no element was added", checker=SetFull.name, is_vacuous=True)
    return verdict


def misbehaviour(evidence: Evidence) -> Refuted | None:
    """The first time that a program ended by itself, or broke the protocol."""
    for note in evidence.trace.of_kind("misbehaved"):
        how, what = map(str, note.facts)
        return Refuted(Anomaly(how, (what,), facts=(note,)), checker="protocol")
    return None


def _sort(operation: Operation) -> str:
    """Its action; that transactions can read says nothing of those that write."""
    steps = operation.argument if operation.action == "txn" and isinstance(operation.argument, tuple) else ()
    return "txn that writes" if any(isinstance(step, tuple) and step[0] != "r" for step in steps) else operation.action


def with_availability(verdict: Verdict, history: History, share: float) -> Verdict:
    """The verdict, if this share of the operations that ended were ok; nothing is upheld of an action that never was."""
    if isinstance(verdict, Refuted):
        return verdict
    ended = [each for each in history.operations if each.completion is not None]
    denied = [each for each in ended if each.outcome is not Kind.OK]
    served = len(ended) - len(denied)
    if denied and served / len(ended) < share:
        story = (
            f"{served:,} of {len(ended):,} operations ended ok, and {share * 100:g}% have to. The first that did not:",
            f"  {quote(denied[0])}",
        )
        return Refuted(Anomaly("unavailable", story, (denied[0],)), checker="availability", operations=len(ended))
    worked = {_sort(each) for each in ended if each.outcome is Kind.OK}
    never = next((each for each in denied if _sort(each) not in worked), None)
    if never is not None and (isinstance(verdict, Upheld) or verdict.is_vacuous):
        return undecided_on(
            history, f"no {_sort(never)} ever ended ok; the first: {quote(never)}", checker=verdict.checker
        )
    return replace(verdict, evidence={**verdict.evidence, "ok": served})
