"""The states and messages of `EtcdCluster`."""

from __future__ import annotations

from bisect import bisect_left, bisect_right
from operator import attrgetter
from typing import Final, Literal, TypeAlias

from ..protocols.protocol import Immutable, put, replace
from .etcd_events import Role, Type
from .etcd_log import Change, Config, Log

LOGGED: Final = "logged"
"""The domain of every parameter of an action: its values come from a trace, so the protocol cannot be explored."""

Outcome: TypeAlias = Literal["applied", "cancelled", "skipped"]
"""What the application did with a committed membership change. It must do the same on every node."""


class Message(Immutable):
    """A message, with the library's meaning of each field. In a snapshot, `entries` is the last index that it covers."""

    type: Type
    term: int
    sender: int
    to: int
    index: int = 0
    index_term: int = 0
    entries: int = 0
    commit: int = 0
    reject: bool = False
    hint: int = 0


class Due(Immutable):
    """A step that a node must take before its current handler returns, and the term or node that it concerns."""

    action: str
    value: int = 0


class Disk(Immutable):
    """What a `Ready` asks the application to sync."""

    term: int = 0
    vote: int = 0
    log: Log = Log()


class Peer(Immutable):
    """What a leader knows of a member.

    Attributes:
        match: The highest index that the member acknowledged.
        resumes: The indexes other than `match` that the next append may follow. Flow control is not logged.
        may_be_removed: Whether it is a learner that may be no member, because the trace hides the outcome of a change.
    """

    name: int
    match: int
    resumes: frozenset[int]
    may_be_removed: bool = False


class Node(Immutable):
    """The state of a node.

    Attributes:
        voters: The voters of its configuration.
        applied: The possible numbers of membership changes in its log that the application has handled.
        installed: The number of membership changes in the last snapshot that it installed.
        has_leader: Whether it may know a leader of its term.
        votes: For a candidate, the first answer of each node.
        peers: For a leader, its members, including itself.
        commands: For a leader, the number of accepted commands that are not yet in its log.
        change: For a leader, the accepted membership change that is not yet in its log.
        request: The last message that it received.
        due: The remaining steps of its current handler.
        is_optional: Whether the handler may return without those steps, depending on something that is not logged.
        outbox: The messages that it has sent since its last `Ready`.
        disks: What its storage may hold, oldest first. The first is known to be synced. Empty before its first start.
        released: The highest commit index of any `Ready`. It survives a crash, as a bound for what was applied.
        message: The last message that it sent or received.
        previous_vote: Its vote before it last answered a vote request, which is what the library logs then.
        previous_voters: Likewise, its voters before it last switched to another configuration.
    """

    name: int
    term: int = 0
    vote: int = 0
    role: Role = "StateFollower"
    log: Log = Log()
    commit: int = 0
    voters: tuple[int, ...] = ()
    applied: frozenset[int] = frozenset({0})
    installed: int = 0
    has_leader: bool = False
    votes: tuple[tuple[int, bool], ...] = ()
    peers: tuple[Peer, ...] = ()
    commands: int = 0
    change: Change | None = None
    request: Message | None = None
    due: tuple[Due, ...] = ()
    is_optional: bool = False
    outbox: tuple[Message, ...] = ()
    disks: tuple[Disk, ...] = ()
    released: int = 0
    message: Message | None = None
    previous_vote: int = 0
    previous_voters: tuple[int, ...] = ()

    @property
    def has_unfinished_handler(self) -> bool:
        return bool(self.due) and not self.is_optional

    @property
    def is_leader(self) -> bool:
        return self.role == "StateLeader"

    def is_due(self, action: str, value: int = 0) -> bool:
        """Return whether this is the next step of the current handler."""
        return bool(self.due) and self.due[0].action == action and self.due[0].value == value

    def begin(self, *due: Due, is_optional: bool = False) -> Node:
        """Return the node at the start of a handler with the steps `due`. Accepted entries that it did not store are dropped."""
        return replace(self, due=due, is_optional=is_optional, commands=0, change=None)

    def proceed(self) -> Node:
        """Return the node after the next step of its handler."""
        return replace(self, due=self.due[1:], is_optional=False)

    def sending(self, message: Message) -> Node:
        return replace(self, message=message, outbox=(*self.outbox, message))

    def peer(self, name: int) -> Peer | None:
        return next((peer for peer in self.peers if peer.name == name), None)

    def with_peer(self, peer: Peer) -> Node:
        others = (each for each in self.peers if each.name != peer.name)
        return replace(self, peers=tuple(sorted((*others, peer), key=attrgetter("name"))))


class Origin(Immutable):
    """What the cluster starts from: the entries that `Bootstrap` writes, or a snapshot.

    Attributes:
        config: The configuration before the first membership change of the log.
        term: The term of the initial log, or None until a message reveals it.
        may_hide_learners: Whether `config` may have more learners. The first leader reveals them by sending to them.
    """

    log: Log
    config: Config = Config()
    term: int | None = None
    may_hide_learners: bool = False


class Reign(Immutable):
    """A term that has a leader, and the log of that leader."""

    term: int
    leader: int
    log: Log


class State(Immutable):
    """The state of a cluster.

    Attributes:
        nodes: The nodes that have started.
        messages: Every message that a `Ready` has released. A lost message is one that is never received.
        reigns: The terms that had a leader, in ascending order.
        committed: The longest log that any node has known to be committed.
        term_max: The highest term that any node has had.
        outcomes: The known outcomes of membership changes, with their indexes.
    """

    nodes: tuple[Node, ...] = ()
    messages: frozenset[Message] = frozenset()
    origin: Origin | None = None
    reigns: tuple[Reign, ...] = ()
    committed: Log = Log()
    term_max: int = 0
    outcomes: frozenset[tuple[int, Outcome]] = frozenset()

    def node(self, name: int) -> Node:
        """Return the node `name`. If it has not started, it can do nothing but start."""
        for node in self.nodes:
            if node.name == name:
                return node
        return Node(name, due=(Due("start"),))

    def with_node(self, node: Node) -> State:
        """Return the state with `node` replacing the node of the same name."""
        nodes = tuple(node if each.name == node.name else each for each in self.nodes)
        if not any(each is node for each in nodes):
            nodes = tuple(sorted((*nodes, node), key=attrgetter("name")))
        committed = self.committed
        if node.commit > committed.last and node.log.agrees(committed, committed.last):
            committed = node.log.prefix(node.commit)
        return replace(self, nodes=nodes, committed=committed, term_max=max(self.term_max, node.term))

    def with_release(self, node: Node) -> State:
        """Return the state after `node` hands its messages and its state to the application."""
        disk = Disk(node.term, node.vote, node.log)
        disks = node.disks if node.disks[-1] == disk else (*node.disks, disk)
        state = self.with_node(replace(node, outbox=(), disks=disks, released=max(node.released, node.commit)))
        return replace(state, messages=self.messages | set(node.outbox))

    def reigns_in(self, term: int) -> range:
        """Return the positions in `reigns` of the leaders of `term`."""
        key = attrgetter("term")
        return range(bisect_left(self.reigns, term, key=key), bisect_right(self.reigns, term, key=key))

    def log_of(self, term: int) -> Log:
        """Return the log of the leader of `term`."""
        return next((self.reigns[position].log for position in self.reigns_in(term)), Log())

    def with_leader(self, node: Node) -> State:
        """Return the state after the leader `node` has extended its log."""
        reigns = put(self.reigns, self.reigns_in(node.term).start, Reign(node.term, node.name, node.log))
        return replace(self.with_node(node), reigns=reigns)

    def term_at(self, log: Log, index: int) -> int:
        """Return the term of the entry at `index`, or 0 if there is none."""
        if not 0 < index <= log.last:
            return 0
        return log.term_at(index) or (self.origin and self.origin.term) or 0

    def last_possible_match(self, log: Log, index: int, term: int) -> int:
        """Return the highest index up to `index` whose entry has at most the term `term`."""
        return bisect_right(range(1, min(index, log.last) + 1), term, key=lambda each: self.term_at(log, each))

    def outcome(self, change: Change) -> Outcome | None:
        outcomes: tuple[Outcome, ...] = ("applied", "cancelled", "skipped")
        return next((each for each in outcomes if (change.index, each) in self.outcomes), None)

    def configs(self, log: Log, index: int) -> list[set[Config]]:
        """Return the possible configurations after 0, 1, ... of the membership changes up to `index`."""
        origin = self.origin or Origin(Log())
        configs = [{origin.config}]
        for change in log.changes[: log.count_changes(index)]:
            outcome = "applied" if change.index <= origin.log.last else self.outcome(change)
            changed = {config.after(change) for config in configs[-1]} if outcome in {"applied", None} else set()
            configs.append(changed if outcome == "applied" else changed | configs[-1])
        return configs
