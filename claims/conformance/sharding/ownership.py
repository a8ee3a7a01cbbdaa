"""The owners of shards, as the history and as the notes show them."""

from __future__ import annotations

from ....checkers.runs.monitor import SafetyProperty
from ....checkers.runs.notes import anomaly_from_notes
from ....checkers.runs.timeline import FOREVER, Timeline
from ....checkers.verdict import Anomaly, Verdict, conclude
from ....histories.event import Kind, Operation
from ....histories.evidence import Evidence
from ....histories.trace import Note
from ....histories.values import Value, identity
from ....impl.conformance.sharding import shard_of
from ...cited_operations import anomaly_from_operations
from ...parameters import setting
from ..recovery import recovery_bound_ns
from ..stores.operations import successful


def _shard(operation: Operation, evidence: Evidence) -> int:
    return shard_of(int(str(operation.key)), setting(evidence, "span_size"))


def is_valid(operation: Operation, evidence: Evidence) -> bool:
    """Return whether the shard of an operation and the target of a move exist. Shrinking may have removed them."""
    nodes = evidence.trace.nodes
    return _shard(operation, evidence) < len(nodes) and (operation.action != "move" or operation.argument in nodes)


def _moves_before(request: Operation, evidence: Evidence) -> list[Operation]:
    """Return the moves of the request's shard that may have taken effect before it completed."""
    moves = (each for each in evidence.history.operations if each.action == "move" and each.outcome is not Kind.FAIL)
    return [
        each for each in moves if _shard(each, evidence) == _shard(request, evidence) and not request.precedes(each)
    ]


def _completion_deadline_ns(move: Operation, timeline: Timeline) -> int:
    """Return when an acknowledged move must be complete: `recovery_ns` later, or after the heal if a fault intervenes."""
    bound_ns, acknowledged_ns = recovery_bound_ns(timeline.evidence), move.completed_ns or FOREVER
    if any(fault.time.begin_ns < acknowledged_ns + bound_ns for fault in timeline.faults):
        return max(acknowledged_ns, timeline.heal_ns or FOREVER) + bound_ns
    return acknowledged_ns + bound_ns


def settled_owner(request: Operation, timeline: Timeline) -> str | None:
    """Return the owner of a get's or a put's shard, or None if the moves leave it open.

    It is known if the last move began after all others were acknowledged, and has had time to complete.
    """
    evidence = timeline.evidence
    if request.action == "move" or not is_valid(request, evidence):
        return None
    moves = _moves_before(request, evidence)
    if not moves:
        return evidence.trace.nodes[_shard(request, evidence)]
    is_last = all(each.outcome is Kind.OK for each in moves) and all(each.precedes(moves[-1]) for each in moves[:-1])
    settled_ns = _completion_deadline_ns(moves[-1], timeline)
    return str(moves[-1].argument) if is_last and settled_ns <= (request.invoked_ns or 0) else None


def check_moves_take_effect(evidence: Evidence) -> Verdict:
    """Check that only the owner of a shard serves it, unless that node has crashed. A run counts if a shard moved."""
    timeline, after_moves = Timeline(evidence), 0
    for request in successful(evidence.history, {"get", "put"}):
        owner = settled_owner(request, timeline)
        if owner is None or timeline.down[owner]:
            continue
        moves = _moves_before(request, evidence)
        after_moves += bool(moves)
        if request.node != owner:
            headline = (
                f"{request.node} served key {request.key}, whose shard belongs to {owner}. Only the owner may reply."
            )
            anomaly = anomaly_from_operations("wrong-owner", headline, [*moves[-1:], request])
            return conclude(anomaly, checker="moves-take-effect")
    vacuous = "" if after_moves else "no shard was used after an acknowledged move"
    return conclude(vacuous=vacuous, checker="moves-take-effect", operations=after_moves)


def migrated_values(evidence: Evidence) -> int:
    """Count the gets that returned a value from another node than the one that acknowledged its put."""
    writers = {identity(put.argument): put.node for put in successful(evidence.history, {"put"})}
    return sum(writers.get(identity(get.result), get.node) != get.node for get in successful(evidence.history, {"get"}))


class OneOwner(SafetyProperty):
    """No two running nodes serve a shard at the same time. Only a change of the owner puts this at risk."""

    name = "one-owner"
    required_notes = ("serves", "releases")
    observed_notes = frozenset({*required_notes, "crash"})

    def _begin(self) -> None:
        self._serving: dict[Value, Note] = {}
        self._last_owners: dict[Value, str] = {}

    def observe(self, note: Note, /) -> Anomaly | None:
        """Compare a new owner with the current one."""
        if note.kind != "serves":
            released = self._serving if note.kind == "crash" else {note.fact("shard")}
            self._serving = {
                shard: each for shard, each in self._serving.items() if each.node != note.node or shard not in released
            }
            return None
        shard = note.fact("shard")
        self.checked += self._last_owners.get(shard, note.node) != note.node
        self._last_owners[shard] = note.node
        current = self._serving.setdefault(shard, note)
        if current.node == note.node:
            return None
        headline = f"{current.node} and {note.node} both serve shard {shard}:"
        return anomaly_from_notes("two-owners", headline, current, note, because="The old owner must stop first.")
