"""The trace mapping from upheld's order store and directory to `ShardMove`, with one run per key."""

from __future__ import annotations

from collections.abc import Iterator, Mapping, Sequence
from sys import maxsize
from typing import Any, Final

from ...histories.evidence import Evidence
from ..protocols.rules import SpecStep, step
from ..protocols.shard_move import ShardMove, State
from .notes import DEFAULT_NODES, NoteEvent, nodes_of
from .shard_events import shard_events

__all__ = ["MAP", "KeyMoves"]


class KeyMoves:
    """A mapping of the moves, writes and reads of one key.

    Args:
        nodes: The node names, beginning with the initial owner.
        moves: The bound on moves.
    """

    def __init__(self, nodes: Sequence[str] = DEFAULT_NODES, moves: int = 3) -> None:
        self.nodes = list(nodes)
        self.protocol = ShardMove(nodes=len(nodes), moves=moves)

    def from_evidence(self, evidence: Evidence) -> Iterator[NoteEvent]:
        return shard_events(evidence)

    def run_of(self, event: NoteEvent) -> str:
        return f"of key {event['key']}"

    def starting(self, event: NoteEvent) -> KeyMoves:
        return KeyMoves(nodes_of(event), moves=maxsize)

    def steps(self, event: NoteEvent, state: State) -> Iterator[Sequence[SpecStep]]:
        """Yield the steps of an event. A write is applied when it is acknowledged or first read."""
        if event["kind"] in {"header", "invoke"}:
            yield []
            return
        node = self.nodes.index(event["node"])
        if event["kind"] == "moving":
            yield [*self.take_steps(node, state), step("begin_move", node, self.nodes.index(event["to"]))]
        elif event["kind"] == "moved":
            for handover in (each for each in state.messages if each.epoch == event["epoch"]):
                take = [] if self.protocol.is_taken(state, handover) else [step("take", handover)]
                yield [*take, step("end_move", handover)]
        else:
            writes = [step("write", node, write) for write in event["writes"] if write not in state.written]
            read = [step("read", node)] if event["kind"] == "read" else []
            yield [*self.take_steps(node, state), *writes, *read]

    def take_steps(self, node: int, state: State) -> list[SpecStep]:
        """Return the step in which a node takes the key that is on its way to it. Nodes do not note this step."""
        arriving = (each for each in state.messages if each.target == node and not self.protocol.is_taken(state, each))
        return [step("take", handover) for handover in arriving]

    def expected_fields(self, event: NoteEvent, state: State) -> Mapping[str, Any]:
        """Return the applied writes that a read lacks, or those in its result that its node does not have."""
        if event["kind"] == "invoke":
            return {"missing": state.written.difference(event["shows"])}
        if event["kind"] == "read":
            return {"unknown": frozenset(event["shows"]) - state.nodes[self.nodes.index(event["node"])].data}
        return {}


MAP: Final = KeyMoves()
