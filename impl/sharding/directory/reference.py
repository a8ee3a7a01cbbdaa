"""Keys that may live anywhere, and a directory that says where (the guide's "Directory-based" sharding).

Every node is a shard, and may have a copy of the directory: a state machine on the log of Raft. The directory does not
decide who has a key. Shards hand keys over among themselves (`handover`), and each time a key gets a greater epoch; whoever
has got one tells the directory until that has written it down. So the greatest epoch is right, however late it is told.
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


class Places(StateMachine):
    """Where keys have come to: for each a node, and the epoch in which that has it."""

    def understands(self, action: str, argument: Value) -> bool:
        """Only that a key is in a new place."""
        match argument:
            case (str(), int()):
                return action == "place"
        return False

    def get(self, key: Value) -> Value:
        """The node and the epoch; None for a key that has never moved."""
        return self.data.get(key)

    def execute(self, command: log.Command) -> Value:
        """Learn a place, unless a later one is known; answer what has been learnt."""
        match command.argument, self.get(command.key):
            case (_, int(epoch)), (_, int(known)) if epoch <= known:
                pass
            case place, _:
                self.data[command.key] = place
        return command.key, command.argument

    def is_expired(self, session: LastCommand | None, command: log.Command) -> bool:  # noqa: ARG002  # whoever it is
        """To learn a place once more changes nothing, so nobody has to be remembered for it."""
        return False

    def is_duplicate(self, session: LastCommand, command: log.Command) -> bool:  # noqa: ARG002  # likewise
        """Nor has anything to be told apart from its repetition."""
        return False


class ValueShard(ShardNode):
    """The values of some keys, each with the number of the last write of every client: a repeated one is done already."""

    def answer(self, request: Ask, out: Outbox) -> Reply:
        """Get, or put (argument: the value, the client, and the number of this write among its own)."""
        match request.action, request.argument:
            case "get", None:
                return Answer(request.msg_id, self.held.get(request.key, (None,))[0])
            case "put", (_, str(), int()):
                if not self.is_done(request):
                    self.keep(request, out)
                return Answer(request.msg_id)
        return Error(request.msg_id, Error.NOT_SUPPORTED, f"there is no {request.action} of {request.argument}")

    def writes(self, key: int) -> Mapping[str, int]:
        """The number of the last write of each client."""
        known: Mapping[str, int] = self.held[key][1] if key in self.held else {}
        return known

    def execute(self, request: Ask) -> None:
        """Put a value."""
        match request.argument:
            case (value, str(client), int(number)):
                self.held[request.key] = (value, {**self.writes(request.key), client: number})

    def is_done(self, request: Ask) -> bool:
        """Whether it is a write that has been here, or in the place before."""
        match request.argument:
            case (_, str(client), int(number)):
                return number <= self.writes(request.key).get(client, 0)
        return False


class DirectoryNode(Raft):
    """A shard, and a node of the directory if it is among the first `copies` (None: all are).

    Settings: `copies`, and those of Raft and of `ShardNode`, which has one key at first.

    Attributes:
        first_places: where each key was when everything began.
        told: the places that the directory is known to have written down, by key.
    """

    machine: ClassVar[type[StateMachine]] = Places
    keys: ClassVar[type[ValueShard]] = ValueShard

    def __init__(self, context: Context) -> None:
        super().__init__(replace(context, peers=self.keepers(context)))
        self.retry_ns: int = context.settings["retry_ns"]
        self.shard = self.keys(context)
        self.first_places: dict[Value, Value] = {
            span.first: (span.owner, span.epoch) for span in self.shard.first_spans()
        }
        self.told: dict[Value, Value] = {}
        self.handlers |= {Ask: self.shard.on_message, Take: self.on_take, Taken: self.shard.on_message}
        self.handlers |= {log.Answer: self.on_told, log.NotLeader: self.on_refusal}
        self.timers |= {"hand-over": self.shard.hand_over, "news": self.tell}

    def keepers(self, context: Context) -> tuple[NodeId, ...]:
        """The nodes that have the directory."""
        return context.peers[: context.settings["copies"]]

    def on_start(self, out: Outbox) -> None:
        """Begin as both."""
        super().on_start(out)
        self.shard.on_start(out)
        self.tell(out)

    def look_up(self, read: PendingRead) -> Value:
        """Where a key is; None if there is no such key."""
        return self.store.get(read.key) or self.first_places.get(read.key)

    # --- news for the directory

    def on_take(self, giver: NodeId, offer: Take, out: Outbox) -> None:
        """A key has come here."""
        self.shard.on_take(giver, offer, out)
        self.tell(out)

    def tell(self, out: Outbox) -> None:
        """Tell the directory which keys have come here, and do so again until it has written that down."""
        places = {span.first: (span.owner, span.epoch) for span in self.shard.map.spans if span.owner == self.id}
        news = {
            key: place for key, place in places.items() if place not in {self.first_places[key], self.told.get(key)}
        }
        for key, place in news.items():
            out.send(self.leader or self.rng.choice(self.founders), log.Write(0, "place", key, place))
        if news:
            out.set_timer("news", self.retry_ns)

    def on_told(self, sender: NodeId, message: log.Answer, out: Outbox) -> None:  # noqa: ARG002  # whoever leads
        """The directory knows a place."""
        match message.result:
            case (key, place):
                self.told[key] = place

    def on_refusal(self, sender: NodeId, message: log.NotLeader, out: Outbox) -> None:
        """Somebody else leads: the next attempt may find it."""
