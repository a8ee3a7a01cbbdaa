"""The reference chat, with causal and eventual delivery of every message to every node.

Causal delivery follows Birman, Schiper and Stephenson, "Lightweight causal and atomic group multicast" (1991), section
5.1: a vector clock counts the messages of each node, and a message is buffered until all its causal predecessors are
delivered. Lost messages are recovered by anti-entropy (Demers et al., "Epidemic algorithms for replicated database
maintenance", 1987, section 1.3): each node sends its clock to its peers in turn and receives the messages that it is
missing.

A message is synced before it is acknowledged or shown, so a crash never loses one that a client has seen.
"""

from __future__ import annotations

from collections.abc import Sequence

from ...node import Context, Message, NodeId, Outbox
from .messages import ChatMessage, Clock, GetMessages, Messages, Replicate, Send, Sent, Summary, to_wire


class Entry(Message, frozen=True):
    """A log entry: a message and, if it was posted at this node, its request.

    They share one record, so that a crash cannot persist one without the other.
    """

    message: ChatMessage
    client: NodeId = ""
    msg_id: int = 0


class ChatNode:
    """A chat node.

    Settings: `anti_entropy_ns` (the period), `waiting_max` (the size of the causal buffer; further messages are dropped
    and recovered by anti-entropy) and `batch_max` (the maximum number of messages per reply to a summary).
    """

    def __init__(self, context: Context) -> None:
        self.context = context
        self.id = context.id
        self.others = tuple(peer for peer in context.peers if peer != context.id)
        self.period_ns: int = context.settings["anti_entropy_ns"]
        self.waiting_max: int = context.settings["waiting_max"]
        self.batch_max: int = context.settings["batch_max"]
        self.round = 0
        self.clock: dict[NodeId, int] = {}
        self.delivered: list[ChatMessage] = []
        self.ids: set[str] = set()
        self.waiting: dict[str, ChatMessage] = {}
        self.last_posts: dict[NodeId, tuple[int, str]] = {}
        """For each client, the IDs of its last posting request and of that message. Clients are sequential."""

    # --- the Node interface

    def on_start(self, out: Outbox) -> None:
        """Recover the log from disk, and start anti-entropy at a random offset."""
        while isinstance(entry := self.context.stored.get(("log", len(self.delivered))), Entry):
            self.add(entry)
            self.note_delivery(entry.message, out)
        out.set_timer("anti-entropy", 1 + self.context.rng.below(self.period_ns))

    def on_message(self, sender: NodeId, message: Message, out: Outbox) -> None:
        match message:
            case Send():
                self.on_send(sender, message, out)
            case GetMessages():
                out.send(sender, Messages(message.msg_id, tuple(self.delivered)))
            case Replicate():
                self.on_replicate(sender, message.messages, out)
            case Summary():
                self.on_summary(sender, message.clock, out)

    def on_timer(self, name: str, out: Outbox) -> None:  # noqa: ARG002  # there is only one timer
        out.set_timer("anti-entropy", self.period_ns)
        self.run_anti_entropy(out)

    # --- posting

    def on_send(self, client: NodeId, request: Send, out: Outbox) -> None:
        """Post a message once per request. It is replicated and acknowledged only after it is durable."""
        last_msg_id, posted_id = self.last_posts.get(client, (0, ""))
        if request.msg_id > last_msg_id:
            message = self.post(client, request, out)
            for peer in self.others:
                out.send(peer, Replicate((message,)))
            posted_id = message.id
        if request.msg_id >= last_msg_id:
            out.send(client, Sent(request.msg_id, posted_id))

    def post(self, client: NodeId, request: Send, out: Outbox) -> ChatMessage:
        """Create and persist a message whose clock covers itself and everything delivered here."""
        number = self.clock.get(self.id, 0) + 1
        message = ChatMessage(
            id=f"{self.id}/{number}",
            text=request.text,
            sender=self.id,
            timestamp_ns=self.context.clock.wall_ns(),
            clock=to_wire({**self.clock, self.id: number}),
            reply_to=request.reply_to,
        )
        self.append(Entry(message, client, request.msg_id), out)
        out.sync()
        self.note_delivery(message, out)
        return message

    # --- causal delivery

    def on_replicate(self, sender: NodeId, messages: Sequence[ChatMessage], out: Outbox) -> None:
        """Deliver new messages and those that they unblock. After a full batch, ask for more."""
        delivered: list[ChatMessage] = []
        for message in messages:
            out.note("arrived", message.id)
            self.buffer(message)
            delivered += self.deliver_ready(out)
        if delivered:
            out.sync()
        for message in delivered:
            self.note_delivery(message, out)
        if len(delivered) >= self.batch_max:
            out.send(sender, Summary(to_wire(self.clock)))

    def buffer(self, message: ChatMessage) -> None:
        """Buffer a message, unless it is already delivered or the buffer is full."""
        if not self.is_duplicate(message) and (len(self.waiting) < self.waiting_max or self.is_ready(message)):
            self.waiting[message.id] = message

    def deliver_ready(self, out: Outbox) -> list[ChatMessage]:
        """Deliver and return the buffered messages that are ready, in causal order."""
        delivered: list[ChatMessage] = []
        while message := next((message for message in self.waiting.values() if self.is_ready(message)), None):
            del self.waiting[message.id]
            self.append(Entry(message), out)
            delivered.append(message)
        return delivered

    def is_duplicate(self, message: ChatMessage) -> bool:
        return message.id in self.ids

    def is_ready(self, message: ChatMessage) -> bool:
        """Return whether all causal predecessors of the message are delivered (section 5.1, step 2)."""
        return all(
            count <= self.clock.get(node, 0) + (1 if node == message.sender else 0) for node, count in message.clock
        )

    def merge(self, message: ChatMessage) -> None:
        """Merge the message's clock, so that later posts causally follow it (section 5.1, step 3)."""
        for node, count in message.clock:
            self.clock[node] = max(count, self.clock.get(node, 0))

    # --- the log

    def append(self, entry: Entry, out: Outbox) -> None:
        """Append an entry to the log. The caller must sync before the message becomes visible."""
        out.store(("log", len(self.delivered)), entry)
        self.add(entry)

    def add(self, entry: Entry) -> None:
        """Add an entry to the in-memory state."""
        message = entry.message
        self.delivered.append(message)
        self.ids.add(message.id)
        self.merge(message)
        if entry.client:
            self.last_posts[entry.client] = (entry.msg_id, message.id)

    def note_delivery(self, message: ChatMessage, out: Outbox) -> None:
        """Record the delivery in the trace. Each restart repeats this, because a crash may precede the note."""
        if message.sender == self.id:
            out.note("posted", message.id, message.clock, message.reply_to, message.text)
        else:
            out.note("delivered", message.id)
        out.note("shown", message.id)

    # --- anti-entropy

    def run_anti_entropy(self, out: Outbox) -> None:
        """Run one anti-entropy round with the next peer."""
        if self.others:
            out.send(self.others[self.round % len(self.others)], Summary(to_wire(self.clock)))
            self.round += 1

    def on_summary(self, sender: NodeId, clock: Clock, out: Outbox) -> None:
        """Send a batch of the missing messages. They are in delivery order, so any prefix is deliverable."""
        peer_clock = dict(clock)
        missing = [
            message
            for message in self.delivered
            if dict(message.clock)[message.sender] > peer_clock.get(message.sender, 0)
        ]
        if missing:
            out.send(sender, Replicate(tuple(missing[: self.batch_max])))
