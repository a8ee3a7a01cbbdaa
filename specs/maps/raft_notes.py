"""The notes of upheld's own Raft, joined so that each event is one thing that a node did.

A crash or a pause may come between what a node does and the note of it. Later notes tell what it was, so the trace is read backwards.
"""

from __future__ import annotations

from collections.abc import Iterable
from typing import Any, Final

from .notes import Noted

STEPS: Final = frozenset(
    {"term", "voted", "leads", "appended", "truncated", "committed", "installed", "applied", "acknowledged", "restored"}
)
BETWEEN: Final = frozenset({"configured", "crash", "restart"})
KINDS: Final = STEPS | BETWEEN

EMPTY_DISK: Final = {"kind": "restored", "term": 0, "voted": None, "last_index": 0, "snapshot_index": 0}
"""What a node that restarts does not note."""


def joined(notes: Iterable[Noted]) -> list[Noted]:
    """The events of a trace.

    Who notes a term and then its vote for itself `stands`. What changes the members has them as `members`, and the index of their entry
    as `since`. Who `leads` has as `unnoted` the voters that note their vote later, or crash and note nothing any more. A term
    that `is_last` of what a node notes may be one that it stood for.
    """
    events = _with_members(notes)
    ends = {event["node"]: event["kind"] for event in events}
    crashed = {node for node, kind in ends.items() if kind in {"crash", "restart"}}
    following: dict[str, Noted] = {}
    for event in reversed(events):
        node = event["node"]
        then = following.get(node, {})
        match event["kind"]:
            case kind if kind in BETWEEN:
                continue
            case "term" if _has_voted(then, event["term"], node):
                event["kind"] = "stands"
            case "term" if not then:
                event["is_last"] = True
            case "leads":
                late = [voter for voter, later in following.items() if _has_voted(later, event["term"], node)]
                event["unnoted"] = sorted({*late, *crashed.difference(following)} - {node})
            case "appended" if then.get("kind") == "restored" and then.get("since") == event["index"]:
                event.update({"since": then["since"], "members": then["members"], **event})
        following[node] = event
    return [event for event in events if event["kind"] not in BETWEEN]


def _with_members(notes: Iterable[Noted]) -> list[dict[str, Any]]:
    """The notes that count. Members are noted after what changed them, but before a snapshot that brought them."""
    events: list[dict[str, Any]] = []
    last: dict[str, dict[str, Any]] = {}
    for event in (dict(note) for note in notes if note.get("kind") in KINDS):
        before = last.get(event["node"], {})
        match before.get("kind"), event["kind"]:
            case "restart", "configured":
                before.update(EMPTY_DISK)
            case "restored" | "truncated", "configured":
                before.update(_members(event))
            case "appended", "configured" if before["index"] == event["index"]:
                before.update(_members(event))
            case "configured", "installed":
                event.update(_members(before))
        last[event["node"]] = event
        events.append(event)
    return events


def _members(configured: Noted) -> Noted:
    """Of the members that a node was set up with, the log says nothing."""
    return {"since": configured["index"], **({"members": sorted(configured["members"])} if configured["index"] else {})}


def _has_voted(event: Noted, term: int, candidate: str) -> bool:
    return event.get("term") == term and candidate in {event.get("candidate"), event.get("voted")}
