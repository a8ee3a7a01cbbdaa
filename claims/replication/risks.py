"""Antecedents for claims about primaries and replicas."""

from __future__ import annotations

from ...checkers.runs.timeline import Timeline
from ...histories.evidence import Evidence
from ...histories.trace import LIFECYCLE
from ...histories.values import Value, identity
from .checkers.primary import Primaries, last_states


def lagging_states(evidence: Evidence) -> int:
    """Count the state changes that leave a replica in a state other than the primary's current one."""
    primaries, count, latest = Primaries(), 0, None
    for note in evidence.trace:
        primaries.observe(note)
        if note.kind == "state":
            state = identity(note.fact("digest"))
            if note.node == primaries.latest:
                latest = state
            count += state != latest
    return count


def behind_primary_at_heal(evidence: Evidence) -> int:
    """Count the nodes that were down or differed from the primary at the heal."""
    heal_ns = Timeline(evidence).heal_ns
    if heal_ns is None:
        return 0
    primary, states = last_states(evidence.trace, heal_ns)
    primary_state = states.get(primary or "")
    up_to_date = [
        each
        for each in states.values()
        if primary_state and each.note.fact("digest") == primary_state.note.fact("digest")
    ]
    return len(evidence.trace.nodes) - len(up_to_date)


def unseen_writes(evidence: Evidence) -> int:
    """Count the writes issued at a node that had not received an earlier write to the same object.

    A `merged` note identifies each update by a tuple whose first item is the object.
    """
    merged_by_node: dict[str, set[Value]] = {}
    issued: dict[Value, set[Value]] = {}
    count = 0
    for note in evidence.trace.of_kind("merged", *LIFECYCLE):
        merged_here = merged_by_node.setdefault(note.node, set())
        if note.kind in LIFECYCLE:
            merged_here.clear()
            continue
        updates = note.fact("updates")
        for update in updates if isinstance(updates, tuple) else ():
            assert isinstance(update, tuple)
            earlier_writes = issued.setdefault(update[0], set())
            count += update not in earlier_writes and not earlier_writes <= merged_here
            earlier_writes.add(update)
        merged_here.update(updates if isinstance(updates, tuple) else ())
    return count
