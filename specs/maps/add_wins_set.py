"""The trace mapping from upheld's OR-set to `AddWinsSet`, with one run per element."""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Iterator, Mapping, Sequence
from sys import maxsize
from typing import Any, Final

from ...histories.evidence import Evidence
from ..protocols.add_wins_set import Add, AddWinsSet, Remove, State
from ..protocols.rules import SpecStep, step
from .notes import DEFAULT_NODES, NoteEvent, nodes_of

__all__ = ["MAP", "SetNotes"]


class SetNotes:
    """A mapping of the updates of one element, and of the tags that each replica's state has for it.

    Args:
        nodes: The node names.
        events: The whole run. The protocol numbers its adds in order.
    """

    def __init__(self, nodes: Sequence[str] = DEFAULT_NODES, events: Sequence[NoteEvent] = ()) -> None:
        self.nodes = list(nodes)
        updates = (update for event in events for update in event.get("updates", ()))
        self.adds = list(dict.fromkeys(update["id"] for update in updates if update["action"] == "add"))
        self.protocol = AddWinsSet(replicas=len(nodes), adds=maxsize, removes=maxsize)

    def from_evidence(self, evidence: Evidence) -> Iterator[NoteEvent]:
        """Yield an event for each element of each noted state, with the `updates` that are new to the replica.

        An update is noted before it is durable, so it counts only once a state includes it. It has the `tags` that
        its replica had for the element. A run of another data type has no events.
        """
        extra: Any = evidence.history.header.extra
        if extra["settings"]["type"] != "or-set":
            return
        updates: dict[str, NoteEvent] = {}
        elements: dict[str, None] = {}
        applied: dict[str, set[str]] = defaultdict(set)
        merged: dict[str, Sequence[str]] = {}
        tags: dict[tuple[str, str], list[str]] = defaultdict(list)
        for note in evidence.trace.of_kind("updated", "merged", "state"):
            facts: Any = note.facts
            if note.kind == "updated":
                name, action, _, element, _ = facts
                updates[name] = {"id": name, "action": action, "element": element, "tags": tags[note.node, element]}
                if element not in elements:
                    elements[element] = None
                    yield {"kind": "header", "element": element, "nodes": evidence.trace.nodes}
            elif note.kind == "merged":
                merged[note.node] = facts[0]
            else:
                new = [updates[name] for name in merged[note.node] if name not in applied[note.node]]
                applied[note.node].update(merged[note.node])
                for element in elements:
                    present = [f"{node}/{number}" for (node, number), (each, _) in facts[0][0] if each == element]
                    own = [update for update in new if update["element"] == element]
                    if own or present != tags[note.node, element]:
                        tags[note.node, element] = present
                        place = {"time": note.time, "node": note.node, "element": element}
                        yield {"kind": "state", **place, "updates": own, "tags": present}

    def run_of(self, event: NoteEvent) -> str:
        return f"of element {event['element']!r}"

    def for_events(self, events: Sequence[NoteEvent]) -> SetNotes:
        return SetNotes(nodes_of(events[0]), events)

    def steps(self, event: NoteEvent, state: State) -> Iterator[Sequence[SpecStep]]:
        """Yield the steps of the updates. Removes of the same tags are one update of the protocol."""
        if event["kind"] == "header":
            yield []
            return
        number = self.nodes.index(event["node"])
        steps, seen = [], set(state.replicas[number].seen)
        for update in event["updates"]:
            for action, message in self.messages_of(update):
                if update["id"].startswith(f"{event['node']}/"):
                    steps.append(step(action, number))
                elif message not in seen:
                    steps.append(step("receive", number, message))
                seen.add(message)
        yield steps

    def messages_of(self, update: NoteEvent) -> Iterator[tuple[str, Add | Remove]]:
        """Yield the protocol's updates for one of the OR-set, whose add also removes the tags that it has observed."""
        if update["tags"]:
            yield "remove", Remove(frozenset(self.adds.index(name) + 1 for name in update["tags"]))
        if update["action"] == "add":
            yield "add", Add(self.adds.index(update["id"]) + 1)

    def expected_fields(self, event: NoteEvent, state: State) -> Mapping[str, Any]:
        if event["kind"] == "header":
            return {}
        return {
            "tags": frozenset(self.adds[tag - 1] for tag in state.replicas[self.nodes.index(event["node"])].present)
        }


MAP: Final = SetNotes()
