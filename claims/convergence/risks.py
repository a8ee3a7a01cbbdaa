"""Antecedents for claims about message delivery and CRDTs."""

from __future__ import annotations

from collections.abc import Hashable

from ...checkers.convergence.states import UpdateTracker
from ...checkers.runs.happens_before import HappensBefore
from ...checkers.runs.timeline import Timeline
from ...histories.evidence import Evidence
from ...histories.values import identity


def dependent_messages(evidence: Evidence) -> int:
    """Count the messages that causally depend on a message from another node."""
    order = HappensBefore(evidence.trace)
    return sum(sum(post.past) > post.past[post.node] for post in order.posts)


def out_of_order_arrivals(evidence: Evidence) -> int:
    """Count the messages that arrived at a node before one of their causal predecessors."""
    order = HappensBefore(evidence.trace)
    arrived: dict[str, set[Hashable]] = {}
    count = 0
    for note in evidence.trace.of_kind("posted", "arrived"):
        arrived_here = arrived.setdefault(note.node, set())
        post = order.post_of(note)
        if note.kind == "arrived" and post is not None and identity(post.message) not in arrived_here:
            predecessors = (earlier for earlier in order.posts if earlier.precedes(post))
            count += any(identity(earlier.message) not in arrived_here for earlier in predecessors)
        arrived_here.add(identity(note.fact("message")))
    return count


def duplicates(evidence: Evidence) -> int:
    """Count duplicate message arrivals and client retries."""
    arrived: set[tuple[str, Hashable]] = set()
    count = sum(event.process == "retries" for event in evidence.history.nemesis())
    for note in evidence.trace.of_kind("posted", "arrived"):
        arrival = (note.node, identity(note.fact("message")))
        count += note.kind == "arrived" and arrival in arrived
        arrived.add(arrival)
    return count


def concurrent_updates(evidence: Evidence) -> int:
    """Count the updates issued at a replica that had not yet delivered some earlier update."""
    tracker, issued, count = UpdateTracker(), set[Hashable](), 0
    for note in evidence.trace:
        if note.kind == "updated":
            count += len(tracker.at(note.node).updates) < len(issued)
        tracker.observe(note)
        issued |= tracker.at(note.node).updates.keys()
    return count


def updates_missing_at_heal(evidence: Evidence) -> int:
    """Count the (update, replica) pairs that were still undelivered at the heal."""
    heal_ns = Timeline(evidence).heal_ns or 0
    tracker = UpdateTracker()
    for note in evidence.trace:
        if note.time <= heal_ns:
            tracker.observe(note)
    delivered = [tracker.at(node).updates.keys() for node in evidence.trace.nodes]
    issued = set[Hashable]().union(*delivered)
    return sum(len(issued) - len(updates) for updates in delivered)
