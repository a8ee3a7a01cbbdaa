"""User profiles with several primaries: every node takes changes, and all of them agree in the end.

A change is acknowledged when it is on the disk of the node that took it, and then sent to the others; what gets lost is
repaired by anti-entropy (Demers and others, "Epidemic algorithms for replicated database maintenance", 1987, section 1.3).
Stamps are hybrid clocks (Kulkarni and others, "Logical physical clocks", 2014, section 3): the node's own wall clock, but
later than every stamp that it has seen of that user, so that a change that has seen another one always wins over it. Between
changes that have not seen each other, the clocks decide, right or wrong.
"""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from typing import ClassVar, Final

from ...node import MS, Context, Message, NodeId, Outbox
from .messages import Done, Field, Found, Get, Profile, Profiles, Put, Stamp, Summary
from .resolvers import RESOLVERS, Resolver, changed_last

REQUESTS_MAX: Final = 32
"""So many clients that changed a profile last are known by their last request; a client has one request at a time."""


class Entry(Message, frozen=True):
    """A profile on the disk, with the requests that changed it here last: one record, since a crash may part two."""

    profile: Profile
    requests: tuple[tuple[NodeId, int], ...] = ()


class ProfileNode:
    """One primary.

    Settings: `resolver`, one of `resolvers.RESOLVERS`; `anti_entropy_ns`, the period; `batch_max`, how many users one
    summary is about.
    """

    resolvers: ClassVar[Mapping[str, Resolver]] = RESOLVERS

    def __init__(self, context: Context) -> None:
        self.context = context
        self.id = context.id
        self.others = tuple(peer for peer in context.peers if peer != context.id)
        self.period_ns: int = context.settings["anti_entropy_ns"]
        self.batch_max: int = context.settings["batch_max"]
        self.resolve = self.resolvers[context.settings["resolver"]]
        self.entries: dict[str, Entry] = {
            entry.profile.user: entry for entry in context.stored.values() if isinstance(entry, Entry)
        }
        self.turn = 0

    # --- the contract of a node

    def on_start(self, out: Outbox) -> None:
        """Tell what came back from the disk, and begin with anti-entropy at a moment of its own."""
        for entry in self.entries.values():
            self.tell(entry.profile, out)
        out.set_timer("anti-entropy", 1 + self.context.rng.below(self.period_ns))

    def on_message(self, sender: NodeId, message: Message, out: Outbox) -> None:
        """Answer a client, or come to terms with another primary."""
        match message:
            case Put():
                self.on_put(sender, message, out)
            case Get():
                field = self.profile(message.user).field(message.name)
                out.send(sender, Found(message.msg_id, None if field is None else field.value))
            case Profiles():
                self.on_profiles(sender, message, out)
            case Summary():
                self.on_summary(sender, message.users, out)

    def on_timer(self, name: str, out: Outbox) -> None:  # noqa: ARG002  # there is only one
        """A period of anti-entropy is over: ask the next primary in turn."""
        out.set_timer("anti-entropy", self.period_ns)
        self.repair(out)

    # --- changes

    def on_put(self, client: NodeId, request: Put, out: Outbox) -> None:
        """Make the change, once for each request; it is acknowledged and sent on when it is on the disk."""
        if not self.is_repeated(client, request):
            profile = self.changed(self.profile(request.user), request)
            self.keep(profile, out, request=(client, request.msg_id))
            out.sync()
            self.tell(profile, out)
            for other in self.others:
                out.send(other, Profiles((profile,)))
        out.send(client, Done(request.msg_id))

    def is_repeated(self, client: NodeId, request: Put) -> bool:
        """Whether that request, or a later one of that client, has been heeded."""
        entry = self.entries.get(request.user)
        return entry is not None and dict(entry.requests).get(client, 0) >= request.msg_id

    def changed(self, profile: Profile, request: Put) -> Profile:
        """The profile with that field."""
        fields = {field.name: field for field in profile.fields}
        fields[request.name] = Field(request.name, request.value, self.stamp(profile))
        return Profile(profile.user, tuple(fields[name] for name in sorted(fields)))

    def stamp(self, profile: Profile) -> Stamp:
        """Now, but later than anything that was seen of that user."""
        return max(self.context.clock.wall_ns() // MS, changed_last(profile)[0] + 1), self.id

    # --- coming to terms

    def on_profiles(self, sender: NodeId, message: Profiles, out: Outbox) -> None:
        """Take in what is new, and tell the sender what it lacks."""
        lacking = []
        news = []
        for theirs in message.profiles:
            mine = self.profile(theirs.user)
            resolved = self.resolve(theirs, mine)
            if resolved != mine:
                self.keep(resolved, out)
                news.append(resolved)
            if resolved != theirs:
                lacking.append(resolved)
        if news:
            out.sync()
        for profile in news:
            self.tell(profile, out)
        if lacking and not message.is_answer:
            out.send(sender, Profiles(tuple(lacking), is_answer=True))

    def repair(self, out: Outbox) -> None:
        """Tell the next primary in turn what this one has, some users at a time."""
        if not self.others:
            return
        users = sorted(self.entries)
        rounds = max(1, -(-len(users) // self.batch_max))
        begin = self.turn // len(self.others) % rounds * self.batch_max
        batch = users[begin : begin + self.batch_max]
        out.send(
            self.others[self.turn % len(self.others)],
            Summary(tuple((user, self.profile(user).stamps) for user in batch)),
        )
        self.turn += 1

    def on_summary(self, sender: NodeId, users: Sequence[tuple[str, tuple[Stamp, ...]]], out: Outbox) -> None:
        """Send those of these profiles that are different here; the answer brings what this node lacks."""
        different = tuple(self.profile(user) for user, stamps in users if self.profile(user).stamps != stamps)
        if different:
            out.send(sender, Profiles(different))

    # --- what is kept

    def profile(self, user: str) -> Profile:
        """What is known of a user; nothing, where nobody has written."""
        entry = self.entries.get(user)
        return Profile(user) if entry is None else entry.profile

    def keep(self, profile: Profile, out: Outbox, *, request: tuple[NodeId, int] | None = None) -> None:
        """Write it to the disk; the caller syncs before anybody can see that."""
        known = self.entries.get(profile.user)
        requests: Mapping[NodeId, int] = dict(known.requests) if known else {}
        if request is not None:
            others = [each for each in requests.items() if each[0] != request[0]]
            requests = dict([*others, request][-REQUESTS_MAX:])
        entry = self.entries[profile.user] = Entry(profile, tuple(requests.items()))
        out.store(profile.user, entry)

    def tell(self, profile: Profile, out: Outbox) -> None:
        """Note the profile as it is on the disk now, and which writes it stands for."""
        out.note("merged", tuple((profile.user, *stamp) for stamp in profile.stamps))
        out.note("state", profile.parts, {})
