"""The reference implementation of the guide's "Directory-based" sharding.

Every node is a shard and may also be a replica of the directory, a state machine replicated with Raft. The directory
does not decide ownership. Shards migrate keys among themselves (`handover`), which increases the key's epoch, and the
new owner reports to the directory until the report is committed. The highest epoch is therefore correct, in whatever
order the reports arrive.
"""

from __future__ import annotations

from collections.abc import Mapping
from typing import ClassVar

from msgspec.structs import replace

from ...consensus import messages as log
from ...consensus.machine import LastCommand, StateMachine
from ...consensus.raft.progress import PendingRead
from ...consensus.raft.reference import Raft
from ...node import Context, Error, NodeId, Outbox, Reply, Value
from ..handover import ShardNode
from ..messages import Answer, Ask, Take, Taken


class Directory(StateMachine):
    """The directory's state machine: the owner and epoch of each key that has moved."""

    def is_valid(self, action: str, argument: Value) -> bool:
        match argument:
            case (str(), int()):
                return action == "place"
        return False

    def get(self, key: Value) -> Value:
        """Return the owner and epoch, or None if the key has never moved."""
        return self.data.get(key)

    def execute(self, command: log.Command) -> Value:
        """Record a placement unless a later one is known, and return the reported key and placement."""
        match command.argument, self.get(command.key):
            case (_, int(epoch)), (_, int(stored_epoch)) if epoch <= stored_epoch:
                pass
            case placement, _:
                self.data[command.key] = placement
        return command.key, command.argument

    def is_expired(self, session: LastCommand | None, command: log.Command) -> bool:  # noqa: ARG002  # an override
        """Return False: placements are idempotent, so they need no sessions."""
        return False

    def is_duplicate(self, session: LastCommand, command: log.Command) -> bool:  # noqa: ARG002  # an override
        """Return False: placements are idempotent, so they need no deduplication."""
        return False


class ValueShard(ShardNode):
    """A shard that stores, with each value, the number of every client's last write, to detect duplicates."""

    def serve(self, request: Ask, out: Outbox) -> Reply:
        """Serve a get, or a put whose argument is (value, client, the client's write number)."""
        match request.action, request.argument:
            case "get", None:
                return Answer(request.msg_id, self.data.get(request.key, (None,))[0])
            case "put", (_, str(), int()):
                if not self.is_applied(request):
                    self.commit(request, out)
                return Answer(request.msg_id)
        return Error(request.msg_id, Error.NOT_SUPPORTED, f"there is no {request.action} of {request.argument}")

    def writes(self, key: int) -> Mapping[str, int]:
        """Return the number of each client's last write to `key`."""
        last_writes: Mapping[str, int] = self.data[key][1] if key in self.data else {}
        return last_writes

    def execute(self, request: Ask) -> None:
        match request.argument:
            case (value, str(client), int(number)):
                self.data[request.key] = (value, {**self.writes(request.key), client: number})

    def is_applied(self, request: Ask) -> bool:
        """Return whether the request is a write that was already applied, here or by a former owner."""
        match request.argument:
            case (_, str(client), int(number)):
                return number <= self.writes(request.key).get(client, 0)
        return False


class DirectoryNode(Raft):
    """A shard that is also a directory replica if it is among the first `copies` nodes (all if None).

    Settings: `copies`, and those of Raft and `ShardNode`. Each node starts with one key.

    Attributes:
        initial_placements: The initial placement of each key.
        confirmed: The placements that the directory has acknowledged, by key.
    """

    machine: ClassVar[type[StateMachine]] = Directory
    shard_class: ClassVar[type[ValueShard]] = ValueShard

    def __init__(self, context: Context) -> None:
        super().__init__(replace(context, peers=self.directory_nodes(context)))
        self.retry_ns: int = context.settings["retry_ns"]
        self.shard = self.shard_class(context)
        self.initial_placements: dict[Value, Value] = {
            span.first: (span.owner, span.epoch) for span in self.shard.initial_spans()
        }
        self.confirmed: dict[Value, Value] = {}
        self.handlers |= {Ask: self.shard.on_message, Take: self.on_take, Taken: self.shard.on_message}
        self.handlers |= {log.Answer: self.on_confirmed, log.NotLeader: self.on_refusal}
        self.timers |= {"hand-over": self.shard.hand_over, "news": self.report_placements}

    def directory_nodes(self, context: Context) -> tuple[NodeId, ...]:
        """Return the nodes that replicate the directory."""
        return context.peers[: context.settings["copies"]]

    def on_start(self, out: Outbox) -> None:
        super().on_start(out)
        self.shard.on_start(out)
        self.report_placements(out)

    def look_up(self, read: PendingRead) -> Value:
        """Return the key's owner and epoch, or None if the key does not exist."""
        return self.store.get(read.key) or self.initial_placements.get(read.key)

    # --- reporting to the directory

    def on_take(self, source: NodeId, offer: Take, out: Outbox) -> None:
        self.shard.on_take(source, offer, out)
        self.report_placements(out)

    def report_placements(self, out: Outbox) -> None:
        """Report the keys that have moved here to the directory, and retry until it acknowledges them."""
        placements = {span.first: (span.owner, span.epoch) for span in self.shard.map.spans if span.owner == self.id}
        unconfirmed = {
            key: placement
            for key, placement in placements.items()
            if placement not in {self.initial_placements[key], self.confirmed.get(key)}
        }
        for key, placement in unconfirmed.items():
            out.send(self.leader or self.rng.choice(self.initial_members), log.Write(0, "place", key, placement))
        if unconfirmed:
            out.set_timer("news", self.retry_ns)

    def on_confirmed(self, sender: NodeId, message: log.Answer, out: Outbox) -> None:  # noqa: ARG002  # the signature of all handlers
        match message.result:
            case (key, placement):
                self.confirmed[key] = placement

    def on_refusal(self, sender: NodeId, message: log.NotLeader, out: Outbox) -> None:
        """Ignore a redirect. The next retry may reach the leader."""
