"""What the nodes of a Raft whose members change know, and what they tell each other."""

from __future__ import annotations

from typing import Literal, TypeAlias

from .protocol import Immutable, replace


class Entry(Immutable):
    """A command, or that a node joins or leaves; 0 is no node."""

    term: int
    joins: int = 0
    leaves: int = 0


Log: TypeAlias = tuple[Entry, ...]
Kind: TypeAlias = Literal["ask", "vote", "append", "appended", "beat", "alive"]


class Message(Immutable):
    """What a node tells another one.

    Attributes:
        index: of the entry that it is about: the last one of a candidate, the one before those that are sent, or the last one stored.
        index_term: the term of that entry.
        entries: how many entries of the leader's log are sent after that one.
        commit: how many entries the leader says are committed.
        refuses: whether it is a no.
        hint: with a no, how far the logs may be the same.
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
    """What a node knows.

    Attributes:
        vote: whom it voted for in its term; 0: nobody.
        commit: how many entries it knows to be committed.
        applied: how many of them it has applied, as far as they change the members.
        members: who is one, after these.
        votes: who voted for it.
        stored: how many entries each member has, as far as a leader has heard.
        taken: what a leader was asked for and has not put into its log yet.
        message: what it has heard or said last.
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
    """All nodes that ever did anything, by name, all messages, and all terms that had a leader."""

    nodes: tuple[Node, ...] = ()
    messages: frozenset[Message] = frozenset()
    reigns: tuple[Reign, ...] = ()

    def node(self, name: int) -> Node:
        """The node of that name, which knows nothing at first."""
        return next((node for node in self.nodes if node.name == name), Node(name))

    def having(self, node: Node) -> State:
        """The same with this node in place of what it was."""
        before = self.node(node.name)
        if node == before:
            return self
        if before not in self.nodes:
            return replace(self, nodes=tuple(sorted((*self.nodes, node), key=lambda each: each.name)))
        return replace(self, nodes=tuple(node if each.name == node.name else each for each in self.nodes))

    def saying(self, node: Node, message: Message) -> State:
        """The same where this node has just sent a message."""
        return replace(self.having(replace(node, message=message)), messages=self.messages | {message})

    def log_of(self, term: int) -> Log:
        """What the leader of that term had in its log."""
        return next((reign.log for reign in self.reigns if reign.term == term), ())


def term_at(log: Log, index: int) -> int:
    """The term of the entry with that index, from 1 on; 0: there is none."""
    return log[index - 1].term if 0 < index <= len(log) else 0


def stored_by(node: Node, member: int) -> int:
    """How many entries a member has, as far as its leader has heard."""
    return next((count for name, count in node.stored if name == member), 0)


def with_match(node: Node, member: int, count: int) -> Node:
    """A leader that has heard how many entries a member has; older news changes nothing."""
    others = tuple(each for each in node.stored if each[0] != member)
    return replace(node, stored=tuple(sorted((*others, (member, max(count, stored_by(node, member)))))))
