"""Traces of upheld's own Multi-Paxos, held against Paxos for a sequence of commands."""

from __future__ import annotations

from collections.abc import Iterable, Iterator, Mapping, Sequence
from typing import Any, Final

from ...histories.values import freeze
from ..protocols.multi_paxos import PaxosLog, State
from ..protocols.rules import SpecStep, step
from .notes import THREE, Noted, nodes_of

KINDS: Final = frozenset({"promised", "accepted", "decided", "applied", "acknowledged", "installed", "restored"})


class PaxosNotes:
    """Reads what nodes note about promises, votes and decisions.

    Args:
        nodes: their names.
        slots: how many there are.
    """

    def __init__(self, nodes: Sequence[str] = THREE, slots: int = 2) -> None:
        self.nodes = list(nodes)
        self.protocol = PaxosLog(nodes=len(nodes), slots=slots)

    def starting(self, event: Noted) -> PaxosNotes:
        """The map for the trace with this header."""
        return PaxosNotes(nodes_of(event))

    def knowing(self, events: Sequence[Noted]) -> PaxosNotes:
        """The map with as many slots as this trace has, and the next one."""
        return PaxosNotes(self.nodes, 1 + max((event.get("slot") or 0 for event in events), default=0))

    def read(self, events: Iterable[Noted]) -> Iterator[Noted]:
        """The notes that count. A node that restarts notes the votes on its disk again: their slots are those that it `kept`."""
        kept: dict[str, list[int]] = {node: [] for node in self.nodes}
        for event in events:
            kind = event.get("kind")
            if kind == "accepted":
                kept[event["node"]].append(event["slot"])
            if kind == "restart":
                kept[event["node"]] = []
                yield event
            elif kind == "restored":
                yield {**event, "kept": tuple(kept[event["node"]])}
            elif kind in KINDS:
                yield event

    def steps(self, event: Noted, state: State) -> Iterator[SpecStep | Sequence[SpecStep]]:
        """What a note stands for."""
        node = self.nodes.index(event["node"])
        match event["kind"]:
            case "accepted":
                yield list(self.voted(node, event, state))
            case "decided":
                yield step("decide", event["slot"], freeze(event["value"]))
            case "applied" if event["command"]:
                yield step("apply", node, freeze((event["client"], event["msg_id"], *event["command"])))
            case "applied":  # a command that comes again is applied as none
                yield step("apply", node, dict(state.decided).get(event["index"]))
            case "promised":
                yield step("promise", node, tuple(event["ballot"]))
            case "installed" | "restart":
                yield step("load", node, event.get("index", 0))
            case "restored":  # the last promise may not have been noted
                ballot = (event["term"], event["voted"] or "") if event["term"] else ()
                promise = [step("promise", node, ballot)] if ballot > state.promised[node] else []
                yield [*promise, step("load", node, event["snapshot_index"])]
            case _:
                yield []

    def voted(self, node: int, event: Noted, state: State) -> Iterator[SpecStep]:
        """The first vote for a command shows that it was proposed; the last vote of a node may be noted again."""
        number, ballot, command = event["slot"], tuple(event["ballot"]), freeze(event["value"])
        slot = state.slots[number - 1]
        if (ballot, command) not in slot.proposals:
            yield step("propose", number, ballot, command)
        if slot.last_vote(node) != ballot:
            yield step("accept", node, number, ballot)

    def shown(self, event: Noted, state: State) -> Mapping[str, Any]:
        """How far a node has applied; after a restart, its promise and where it has voted above its snapshot."""
        node = self.nodes.index(event["node"])
        applied = state.applied[node]
        if event["kind"] != "restored":
            return {"index": applied}
        number, proposer = state.promised[node] or (0, "")
        kept = tuple(at for at, slot in enumerate(state.slots, 1) if at > applied and slot.last_vote(node))
        return {"term": number, "voted": proposer or None, "kept": kept}


MAP: Final = PaxosNotes()
