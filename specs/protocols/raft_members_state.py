"""The states and messages of `RaftMembers`."""

from __future__ import annotations

from typing import Literal, TypeAlias

from .protocol import Immutable, replace


class Entry(Immutable):
    """A log entry: a command, or the addition or removal of a node. 0 means no node."""

    term: int
    joins: int = 0
    leaves: int = 0


Log: TypeAlias = tuple[Entry, ...]
Kind: TypeAlias = Literal["ask", "vote", "append", "appended", "beat", "alive"]


class Message(Immutable):
    """A message between two nodes.

    Attributes:
        index: The index of a candidate's last entry, of the entry before those sent, or of the last entry stored.
        index_term: The term of that entry.
        entries: The number of the leader's entries sent after that one.
        commit: The leader's commit index.
        refuses: Whether the message is a rejection.
        hint: In a rejection, the highest index at which the logs may match.
    """

    kind: Kind
    term: int
    sender: int
    to: int
    index: int = 0
    index_term: int = 0
    entries: int = 0
    commit: int = 0
    refuses: bool = False
    hint: int = 0


class Node(Immutable):
    """The state of a node.

    Attributes:
        vote: The node that it voted for in its term, or 0.
        commit: Its commit index.
        applied: The index of the last membership change that it applied.
        members: The members after that change.
        votes: The nodes that voted for it.
        stored: For a leader, the match index of each member.
        taken: For a leader, the accepted entries that are not yet in its log.
        message: The last message that it received or sent.
    """

    name: int
    term: int = 0
    vote: int = 0
    role: Literal["follower", "candidate", "leader"] = "follower"
    log: Log = ()
    commit: int = 0
    applied: int = 0
    members: tuple[int, ...] = ()
    votes: frozenset[int] = frozenset()
    stored: tuple[tuple[int, int], ...] = ()
    taken: Log = ()
    message: Message | None = None


class Reign(Immutable):
    """A term that has a leader, and the log of that leader."""

    term: int
    log: Log


class State(Immutable):
    """The nodes that have taken a step, sorted by name, all messages sent, and the terms that had a leader."""

    nodes: tuple[Node, ...] = ()
    messages: frozenset[Message] = frozenset()
    reigns: tuple[Reign, ...] = ()

    def node(self, name: int) -> Node:
        """Return the node `name`, in its initial state if it has not taken a step."""
        return next((node for node in self.nodes if node.name == name), Node(name))

    def with_node(self, node: Node) -> State:
        """Return the state with `node` replacing the node of the same name."""
        before = self.node(node.name)
        if node == before:
            return self
        if before not in self.nodes:
            return replace(self, nodes=tuple(sorted((*self.nodes, node), key=lambda each: each.name)))
        return replace(self, nodes=tuple(node if each.name == node.name else each for each in self.nodes))

    def with_sent(self, node: Node, message: Message) -> State:
        """Return the state after `node` sends `message`."""
        return replace(self.with_node(replace(node, message=message)), messages=self.messages | {message})

    def log_of(self, term: int) -> Log:
        return next((reign.log for reign in self.reigns if reign.term == term), ())


def term_at(log: Log, index: int) -> int:
    """Return the term of the entry at `index` (from 1), or 0 if there is none."""
    return log[index - 1].term if 0 < index <= len(log) else 0


def stored_by(node: Node, member: int) -> int:
    """Return the leader's match index for `member`."""
    return next((count for name, count in node.stored if name == member), 0)


def with_match(node: Node, member: int, count: int) -> Node:
    """Return the leader with its match index for `member` raised to at least `count`."""
    others = tuple(each for each in node.stored if each[0] != member)
    return replace(node, stored=tuple(sorted((*others, (member, max(count, stored_by(node, member)))))))
