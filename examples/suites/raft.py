"""A skeleton for the suite `raft`. Fill in the TODOs.

As it is, it works only as a cluster of one node. The notes are optional: they enable the white-box tier.
"""

from __future__ import annotations

from upheld import Context, Message, Outbox
from upheld.conformance import MS, Get, Implementation, Put, RaftNotes, Redirect, Result


class Entry(Message, frozen=True):
    """A log entry. Messages and stored values must be immutable."""

    term: int
    client: str
    request: Get | Put


class MyRaft:
    """A Raft node. A new instance is created at every start and restart."""

    def __init__(self, context: Context) -> None:
        self.context, stored = context, context.stored
        self.term: int = stored.get("term", 0)
        self.voted_for: str | None = stored.get("voted_for")
        self.log: tuple[Entry, ...] = stored.get("log", ())
        self.leader: str | None = None
        self.commit_index = 0
        self.data: dict[str, object] = {}

    def on_start(self, out: Outbox) -> None:
        """Start as a follower."""
        RaftNotes(out).restored(self.term, self.voted_for, [entry.term for entry in self.log])
        low, high = self.context.settings["election_min_ns"], self.context.settings["election_max_ns"]
        out.set_timer("election", low + self.context.rng.below(high - low + 1))

    def on_timer(self, name: str, out: Outbox) -> None:
        """Start an election. TODO: request and count votes, and send heartbeats."""
        if name == "election":
            self.term, self.voted_for = self.term + 1, self.context.id
            self.save(out)
            RaftNotes(out).voted(self.term, self.context.id)
            if len(self.context.peers) == 1:
                self.leader = self.context.id
                RaftNotes(out).leads(self.term)

    def on_message(self, sender: str, message: Message, out: Outbox) -> None:
        """Handle a request of a client. TODO: handle RequestVote, AppendEntries and their replies."""
        if not isinstance(message, Get | Put):
            return
        if self.leader != self.context.id:
            out.send(sender, Redirect(message.msg_id, self.leader))
            return
        entry = Entry(self.term, sender, message)
        self.log += (entry,)
        self.save(out)
        RaftNotes(out).appended(len(self.log), entry.term, entry)  # followers record this, too
        self.commit(len(self.log), out)  # TODO: only once a majority has the entry

    def save(self, out: Outbox) -> None:
        """Make the state durable. Later effects wait for the sync."""
        out.store("term", self.term)
        out.store("voted_for", self.voted_for)
        out.store("log", self.log)
        out.sync()

    def commit(self, last: int, out: Outbox) -> None:
        """Commit and apply the entries up to index `last`. Indices start at 1."""
        RaftNotes(out).committed(last, self.log[last - 1].term)
        for index, entry in enumerate(self.log[self.commit_index : last], self.commit_index + 1):
            RaftNotes(out).applied(index, entry.term, entry)
            if isinstance(entry.request, Put):
                self.data[entry.request.key] = entry.request.value
            if self.leader == self.context.id:
                out.send(entry.client, Result(entry.request.msg_id, self.data.get(entry.request.key)))
        self.commit_index = last
        # Optional: RaftNotes(out).truncated(first_index) after deleting entries. With the features "snapshots" and
        # "membership": RaftNotes(out).installed(index, term) and RaftNotes(out).configured(index, members).


IMPLEMENTATION = Implementation(
    MyRaft,
    settings={"election_min_ns": 150 * MS, "election_max_ns": 300 * MS, "heartbeat_ns": 50 * MS},
    features=[],  # "cas", "delete", "exactly-once", "snapshots", "membership"
)
