"""Moving a shard between owners while clients use it.

The owner stops serving the shard, sends it with a new epoch, and deletes it once the new owner has it. The shard's data
is the set of writes applied to it. Nodes keep their state on disk, so a restart changes nothing. Messages stay in the
network forever; a lost message is one that is never received.
"""

from __future__ import annotations

from collections.abc import Hashable
from typing import Final, TypeAlias

from .mutations import without
from .protocol import Immutable, action, invariant, put, replace
from .specification import Specification

Data: TypeAlias = frozenset[Hashable]


class Handover(Immutable):
    """The message that carries the shard to its new owner."""

    source: int
    target: int
    epoch: int
    data: Data


class Node(Immutable):
    """The latest epoch that a node knows, whether it serves the shard, and its copy of the data."""

    epoch: int = 0
    is_owner: bool = False
    data: Data = frozenset()


class State(Immutable):
    """The nodes, the acknowledged writes, and all messages sent."""

    nodes: tuple[Node, ...]
    written: Data = frozenset()
    messages: frozenset[Handover] = frozenset()


class ShardMove:
    """One shard, which starts at node 0."""

    def __init__(self, nodes: int = 3, writes: int = 2, moves: int = 3) -> None:
        self.nodes, self.writes, self.moves = range(nodes), range(1, writes + 1), moves

    def initial(self) -> State:
        return State(nodes=tuple(Node(is_owner=number == 0) for number in self.nodes))

    def outline(self, state: State) -> object:
        """Return which nodes serve the shard or have data, and whether it is on its way."""
        roles = {(node.is_owner, bool(node.data)) for node in state.nodes}
        return tuple(sorted(roles)), not all(self.is_taken(state, each) for each in state.messages)

    @action("nodes", "writes")
    def write(self, state: State, number: int, write: Hashable) -> State | None:
        """The owner applies a write and acknowledges it."""
        node = state.nodes[number]
        if write in state.written or not self.may_write(node):
            return None
        nodes = put(state.nodes, number, replace(node, data=node.data | {write}))
        return replace(state, nodes=nodes, written=state.written | {write})

    def may_write(self, node: Node) -> bool:
        return node.is_owner

    @action("nodes")
    def read(self, state: State, number: int) -> State | None:
        """The owner returns its data."""
        return state if state.nodes[number].is_owner else None

    @action("nodes", "nodes")
    def begin_move(self, state: State, source: int, target: int) -> State | None:
        """The owner stops serving the shard, and sends it to another node."""
        node = state.nodes[source]
        if not node.is_owner or source == target or len(state.messages) == self.moves:
            return None
        handover = Handover(source, target, node.epoch + 1, node.data)
        nodes = put(state.nodes, source, self.fence(replace(node, epoch=handover.epoch)))
        return replace(state, nodes=nodes, messages=state.messages | {handover})

    def fence(self, node: Node) -> Node:
        return replace(node, is_owner=False)

    @action(Handover)
    def take(self, state: State, handover: Handover) -> State | None:
        """The target becomes the owner, unless the message is a duplicate."""
        if self.is_duplicate(state, handover):
            return None
        owner = Node(handover.epoch, is_owner=True, data=handover.data)
        return replace(state, nodes=put(state.nodes, handover.target, owner))

    def is_duplicate(self, state: State, handover: Handover) -> bool:
        return self.is_taken(state, handover)

    def is_taken(self, state: State, handover: Handover) -> bool:
        return state.nodes[handover.target].epoch >= handover.epoch

    @action(Handover)
    def end_move(self, state: State, handover: Handover) -> State | None:
        """The source learns that the target has the shard, and deletes its copy unless the shard has come back."""
        if not self.may_end(state, handover):
            return None
        node = state.nodes[handover.source]
        if self.has_come_back(node, handover):
            return state
        return replace(state, nodes=put(state.nodes, handover.source, replace(node, data=frozenset())))

    def may_end(self, state: State, handover: Handover) -> bool:
        return self.is_taken(state, handover)

    def has_come_back(self, node: Node, handover: Handover) -> bool:
        return node.epoch > handover.epoch

    @invariant
    def one_owner(self, state: State) -> bool:
        """At most one node serves the shard."""
        return sum(node.is_owner for node in state.nodes) <= 1

    @invariant
    def no_write_is_lost(self, state: State) -> bool:
        """Some node has all acknowledged writes, and so does the owner if there is one."""
        is_stored = any(node.data == state.written for node in state.nodes)
        return is_stored and all(node.data == state.written for node in state.nodes if node.is_owner)


class NoFence(ShardMove):
    """The source keeps serving the shard after it has sent it."""

    def fence(self, node: Node) -> Node:
        return node


class TakesDuplicates(ShardMove):
    """The target takes the shard again when a duplicate of the message arrives."""

    def is_duplicate(self, state: State, handover: Handover) -> bool:  # noqa: ARG002
        return False


class DeletesReturned(ShardMove):
    """A late acknowledgement makes the source delete a shard that has come back."""

    def has_come_back(self, node: Node, handover: Handover) -> bool:  # noqa: ARG002
        return False


SPEC: Final = Specification(
    name="shard-move",
    protocol=ShardMove,
    broken={
        "no-fence": NoFence,
        "any-node-writes": without(ShardMove, "may_write", "A node applies a write although it is not the owner."),
        "takes-duplicates": TakesDuplicates,
        "deletes-early": without(ShardMove, "may_end", "The source deletes its copy before the target has the shard."),
        "deletes-returned": DeletesReturned,
    },
    minimums={"nodes": 1},
)
