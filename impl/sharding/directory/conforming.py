"""The reference directory with the notes of the suite for sharded stores, and its mutants."""

from __future__ import annotations

from typing import Final

from ...conformance.sharding import ShardNotes
from ...mutants import mutants_in
from ...node import Context, Message, NodeId, Outbox, Outcome, Reply, Value
from ..messages import Ask, Moving, Take, Taken
from . import mutants
from .client import DirectoryClient
from .reference import DirectoryNode


class MovingClient(DirectoryClient):
    """A client whose move succeeds only if the key goes to its target, and not if another move is in progress."""

    def outcome_of(self, reply: Reply) -> tuple[Outcome, Value]:
        if (
            self.invocation.action == "move"
            and isinstance(reply, Moving)
            and reply.span.owner != self.invocation.argument
        ):
            return "info", "another move is in progress"
        return super().outcome_of(reply)


class NotingDirectoryNode(DirectoryNode):
    """A node that records which shards it serves. Each shard has one key."""

    def __init__(self, context: Context) -> None:
        super().__init__(context)
        self.served: set[int] = set()

    def on_start(self, out: Outbox) -> None:
        super().on_start(out)
        self.note_served(out)

    def on_message(self, sender: NodeId, message: Message, out: Outbox) -> None:
        super().on_message(sender, message, out)
        if isinstance(message, Ask | Take | Taken):
            self.note_served(out)

    def note_served(self, out: Outbox) -> None:
        """Record the changes in the set of shards whose reads this node would serve."""
        spans = [
            span
            for span in self.shard.map.spans
            if self.shard.may_serve(Ask(0, "get", span.first, None, span.epoch), span)
        ]
        served = {span.first - 1 for span in spans}
        for shard in sorted(self.served - served):
            ShardNotes(out).releases(shard)
        for shard in sorted(served - self.served):
            ShardNotes(out).serves(shard)
        self.served = served


class SingleCopy(mutants.SingleCopy, NotingDirectoryNode):
    """Stores the directory on a single node."""


class MovesWithoutFence(mutants.MovesWithoutFence, NotingDirectoryNode):
    """Keeps serving a key at its old owner during a migration."""


class ForgetsTooEarly(mutants.ForgetsTooEarly, NotingDirectoryNode):
    """Deletes a migrating value before the new owner has acknowledged it."""


class HandsOverOnce(mutants.HandsOverOnce, NotingDirectoryNode):
    """Never retransmits a migrating key."""


MUTANTS: Final = mutants_in(globals(), NotingDirectoryNode, exclude=(NotingDirectoryNode,))
