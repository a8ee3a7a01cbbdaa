"""The trace mapping from upheld's single-decree Paxos to `Paxos`."""

from __future__ import annotations

from collections.abc import Iterable, Iterator, Mapping, Sequence
from typing import Any, Final

from ...histories.values import freeze
from ..protocols.paxos import NEVER, Paxos, Prepare, Propose, State
from ..protocols.rules import SpecStep, step
from .notes import DEFAULT_NODES, NoteEvent, nodes_of

__all__ = ["MAP", "DecreeNotes"]

KINDS: Final = frozenset({"promised", "accepted", "decided", "restored"})


class DecreeNotes:
    """A mapping of the notes about promises, votes and the decision.

    Args:
        nodes: The node names.
        notes: The whole trace, whose ballots and values are numbered for the protocol.
    """

    def __init__(self, nodes: Sequence[str] = DEFAULT_NODES, notes: Iterable[NoteEvent] = ()) -> None:
        self.nodes = list(nodes)
        events = list(self.read(notes))
        self.ballots = [(), *sorted({event["ballot"] for event in events if "ballot" in event})]
        self.values = list(dict.fromkeys(freeze(event["value"]) for event in events if "value" in event))
        self.protocol = Paxos(len(nodes), values=len(self.values) or 1, ballots=len(self.ballots))

    def starting(self, event: NoteEvent) -> DecreeNotes:
        return DecreeNotes(nodes_of(event))

    def for_events(self, events: Sequence[NoteEvent]) -> DecreeNotes:
        return DecreeNotes(self.nodes, events)

    def read(self, events: Iterable[NoteEvent]) -> Iterator[NoteEvent]:
        """Yield the relevant notes. The promise of a restarted node becomes the field `ballot`."""
        for event in (each for each in events if each.get("kind") in KINDS):
            if event["kind"] == "restored":
                yield {**event, "ballot": (event["term"], event["voted"] or "")}
            else:
                yield {**event, "ballot": tuple(event["ballot"])} if "ballot" in event else event

    def steps(self, event: NoteEvent, state: State) -> Iterator[Sequence[SpecStep]]:
        """Yield the steps of a note. The first promise or vote of a ballot implies the proposer's request.

        A restarted node repeats its last vote and its promise, either of which a crash may have kept from being noted.
        """
        node = self.nodes.index(event["node"])
        ballot = self.ballots.index(event.get("ballot", ()))
        if event["kind"] == "accepted":
            proposal = Propose(ballot, self.protocol.values[self.values.index(freeze(event["value"]))])
            request = [] if proposal in state.messages else [step("propose", proposal)]
            is_repeated = state.votes[node] == (ballot, proposal.value)
            yield [] if is_repeated else [*request, step("accept", node, proposal)]
        elif event["kind"] == "promised" or ballot > state.promised[node]:
            request = [] if Prepare(ballot) in state.messages else [step("prepare", ballot)]
            yield [*request, step("promise", node, ballot)]
        else:
            yield []

    def expected_fields(self, event: NoteEvent, state: State) -> Mapping[str, Any]:
        """Return the chosen value for a decision, and the node's promise and whether it has voted for a restart."""
        node = self.nodes.index(event["node"])
        if event["kind"] == "restored":
            return {"ballot": self.ballots[state.promised[node]], "last_index": int(state.votes[node] != NEVER)}
        if event["kind"] != "decided":
            return {}
        chosen = [self.values[self.protocol.values.index(value)] for value in self.protocol.chosen(state)]
        return {"value": chosen[0] if chosen else "no value is chosen"}


MAP: Final = DecreeNotes()
