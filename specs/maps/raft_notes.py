"""Preprocessing of the notes of upheld's Raft, so that each event is one action of a node.

A crash or pause can separate an action from its note. Later notes reveal what happened, so the trace is processed
backward.
"""

from __future__ import annotations

from collections.abc import Iterable
from typing import Any, Final

from .notes import NoteEvent

STEP_KINDS: Final = frozenset(
    {"term", "voted", "leads", "appended", "truncated", "committed", "installed", "applied", "acknowledged", "restored"}
)
CONTEXT_KINDS: Final = frozenset({"configured", "crash", "restart"})
KINDS: Final = STEP_KINDS | CONTEXT_KINDS

EMPTY_DISK: Final = {"kind": "restored", "term": 0, "voted": None, "last_index": 0, "snapshot_index": 0}
"""The note that a node omits when it restarts with an empty disk."""


def merge_notes(notes: Iterable[NoteEvent]) -> list[NoteEvent]:
    """Merge the notes of a trace into events.

    - A new term followed by the node's vote for itself becomes `stands`.
    - An event that changes the membership gets `members`, and the index of their entry as `since`.
    - `leads` gets `unnoted`: the voters that note their vote later, or that crash and note nothing more.
    - A term that is a node's last note gets `is_last`, because the node may have been a candidate in it.
    """
    events = _with_members(notes)
    last_kinds = {event["node"]: event["kind"] for event in events}
    crashed = {node for node, kind in last_kinds.items() if kind in {"crash", "restart"}}
    following: dict[str, NoteEvent] = {}
    for event in reversed(events):
        node = event["node"]
        next_event = following.get(node, {})
        match event["kind"]:
            case kind if kind in CONTEXT_KINDS:
                continue
            case "term" if _has_voted(next_event, event["term"], node):
                event["kind"] = "stands"
            case "term" if not next_event:
                event["is_last"] = True
            case "leads":
                late = [voter for voter, later in following.items() if _has_voted(later, event["term"], node)]
                event["unnoted"] = sorted({*late, *crashed.difference(following)} - {node})
            case "appended" if next_event.get("kind") == "restored" and next_event.get("since") == event["index"]:
                event.update({"since": next_event["since"], "members": next_event["members"], **event})
        following[node] = event
    return [event for event in events if event["kind"] not in CONTEXT_KINDS]


def _with_members(notes: Iterable[NoteEvent]) -> list[dict[str, Any]]:
    """Return the relevant notes with their members, which are noted after a change but before an installed snapshot."""
    events: list[dict[str, Any]] = []
    last: dict[str, dict[str, Any]] = {}
    for event in (dict(note) for note in notes if note.get("kind") in KINDS):
        previous = last.get(event["node"], {})
        match previous.get("kind"), event["kind"]:
            case "restart", "configured":
                previous.update(EMPTY_DISK)
            case "restored" | "truncated", "configured":
                previous.update(_members(event))
            case "appended", "configured" if previous["index"] == event["index"]:
                previous.update(_members(event))
            case "configured", "installed":
                event.update(_members(previous))
        last[event["node"]] = event
        events.append(event)
    return events


def _members(configured: NoteEvent) -> NoteEvent:
    """Return the membership fields. The initial members are omitted, because no log entry records them."""
    return {"since": configured["index"], **({"members": sorted(configured["members"])} if configured["index"] else {})}


def _has_voted(event: NoteEvent, term: int, candidate: str) -> bool:
    return event.get("term") == term and candidate in {event.get("candidate"), event.get("voted")}
