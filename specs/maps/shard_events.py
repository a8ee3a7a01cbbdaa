"""The log of each key of a sharded store, made from the notes about moves and from the clients' operations.

An operation takes effect at an unknown time between its invocation and its completion. It is placed as late as its node
can have owned the key: at the completion, or else just before the node's last move of the key in that interval.
"""

from __future__ import annotations

from collections import Counter, defaultdict
from collections.abc import Iterator, Sequence
from math import inf
from typing import Any, Final, TypeAlias

from ...histories.event import Kind, Operation
from ...histories.evidence import Evidence
from ...histories.trace import Note, Trace
from .notes import NoteEvent

WRITES: Final = frozenset({"create", "put"})
READS: Final = frozenset({"list", "get"})

Position: TypeAlias = tuple[int, float]
"""A time, and a rank among the events at that time."""


def shard_events(evidence: Evidence) -> Iterator[NoteEvent]:
    """Yield the events of each key that has a shard, after a header whose first node is the key's initial owner."""
    extra: Any = evidence.history.header.extra
    nodes, notes = evidence.trace.nodes, list(_without_repeats(evidence.trace))
    span_size = extra["settings"]["span_size"]
    by_key: dict[Any, list[Operation]] = defaultdict(list)
    for operation in evidence.history.operations:
        has_shard = isinstance(operation.key, int) and 0 < operation.key <= len(nodes) * span_size
        if has_shard and operation.action in WRITES | READS:
            by_key[operation.key].append(operation)
    for key, operations in by_key.items():
        owner = nodes[(key - 1) // span_size]
        yield {"kind": "header", "key": key, "nodes": list(dict.fromkeys((owner, *nodes)))}
        moves = list(_moves_of(key, notes))
        events = [*moves, *_operation_events(operations, [each for each in moves if each[1]["kind"] == "moving"])]
        for (time, _), event in sorted(events, key=lambda each: each[0]):
            yield {"time": time, "key": key, **event}


def _without_repeats(trace: Trace) -> Iterator[Note]:
    """Yield the notes `moving` and `moved`, except those that a starting node repeats for its unfinished moves."""
    unfinished: dict[str, Counter[Any]] = defaultdict(Counter)
    to_repeat: dict[str, Counter[Any]] = defaultdict(Counter)
    started_ns: dict[str, int] = {}
    for note in trace.of_kind("restart", "configured", "moving", "moved"):
        node = note.node
        if note.kind == "restart":
            to_repeat[node] = unfinished[node].copy()
        if note.kind in {"restart", "configured"}:  # with Raft, the shard starts after `configured`
            started_ns[node] = note.time
            continue
        if note.time != started_ns.get(node):
            unfinished[node] -= to_repeat.pop(node, Counter())  # these had ended, and the crash lost the note
        if note.kind == "moving" and to_repeat[node][note.facts]:
            to_repeat[node][note.facts] -= 1
        else:
            unfinished[node][note.facts] += 1 if note.kind == "moving" else -1
            yield note


def _moves_of(key: int, notes: Sequence[Note]) -> Iterator[tuple[Position, NoteEvent]]:
    """Yield the beginnings and ends of the moves of a key. An end has the epoch of its move, if that has begun."""
    epochs: dict[Any, list[int]] = defaultdict(list)
    epoch = 0
    for rank, note in enumerate(notes):
        facts: Any = note.facts
        first, last, target = facts
        if not first <= key <= last:
            continue
        unfinished = epochs[note.node, target]
        event = {"kind": note.kind, "node": note.node, "to": target}
        if note.kind == "moving":
            epoch += 1
            unfinished.append(epoch)
        else:
            event["epoch"] = unfinished.pop(0) if unfinished else None
        yield (note.time, rank), event


def _operation_events(
    operations: Sequence[Operation], moves: Sequence[tuple[Position, NoteEvent]]
) -> Iterator[tuple[Position, NoteEvent]]:
    """Yield the events of the successful operations.

    A read that shows all writes also has an event at its invocation, at which it must lack none of those applied so far.
    """
    invoked_ns = {each.argument: each.invoked_ns or 0 for each in reversed(operations) if each.action in WRITES}
    for operation in (each for each in operations if each.outcome is Kind.OK):
        position = _position_of(operation, moves)
        if operation.action in WRITES:
            yield position, {"kind": "write", "node": operation.node, "writes": [operation.argument]}
            continue
        shown, is_complete = _shown_writes(operation)
        if is_complete:
            yield (operation.invoked_ns or 0, -inf), {"kind": "invoke", "shows": shown, "missing": ()}
        writes = [write for write in shown if invoked_ns.get(write, inf) <= position[0]]
        yield position, {"kind": "read", "node": operation.node, "writes": writes, "shows": shown, "unknown": ()}


def _position_of(operation: Operation, moves: Sequence[tuple[Position, NoteEvent]]) -> Position:
    invoked_ns, completed_ns = operation.invoked_ns or 0, operation.completed_ns or 0
    during = [each for each in moves if invoked_ns <= each[0][0] <= completed_ns]
    own = [position for position, move in during if move["node"] == operation.node]
    if own and during[-1][1]["to"] != operation.node:
        time, rank = own[-1]
        return time, rank - 0.5
    return completed_ns, inf


def _shown_writes(read: Operation) -> tuple[Sequence[Any], bool]:
    """Return the arguments of the writes that a read shows, and whether it claims that there are no others."""
    result: Any = read.result
    if read.action == "list":
        return result, True
    if result is None:
        return (), read.argument is None
    return (result if read.argument is None else (read.argument, result),), False
