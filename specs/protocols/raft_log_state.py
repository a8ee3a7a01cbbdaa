"""What the nodes of a Raft know that copies its log entry by entry; no part of it takes longer to copy as logs grow."""

from __future__ import annotations

from bisect import bisect
from collections.abc import Hashable
from typing import Literal, Self

from .protocol import Immutable, put, replace
from .raft_election import Vote


class Entries(Immutable):
    """A log without its commands, which index and term stand for.

    Attributes:
        begins: the index of the first entry of each term, with that term.
        changes: the index of each entry that changes the members, with these; the founders stand at 0.
    """

    length: int = 0
    begins: tuple[tuple[int, int], ...] = ((0, 0),)
    changes: tuple[tuple[int, frozenset[int]], ...] = ()

    @property
    def last(self) -> tuple[int, int]:
        """Term and index of the last entry: the greater they are, the more up-to-date is the log."""
        return self.begins[-1][1], self.length

    @property
    def members(self) -> frozenset[int]:
        """Those of the last change, committed or not."""
        return self.changes[-1][1]

    def term_at(self, index: int) -> int | None:
        """The term of that entry, from 1 on; None: the log is shorter."""
        return self.begins[bisect(self.begins, (index + 1,)) - 1][1] if index <= self.length else None

    def agrees(self, other: Entries, index: int) -> bool:
        """Whether both have the same entry there, and so the same ones before it (section 5.3)."""
        if index > self.length or index > other.length:
            return False
        return self.begins is other.begins or self.term_at(index) == other.term_at(index)

    def up_to(self, index: int) -> Entries:
        """Its first entries."""
        if index == self.length:
            return self
        end = (index + 1,)
        return Entries(index, self.begins[: bisect(self.begins, end)], self.changes[: bisect(self.changes, end)])

    def longer(self, term: int, members: frozenset[int]) -> Entries:
        """The log with one more entry, after which these are the members."""
        index = self.length + 1
        begins = self.begins if term == self.begins[-1][1] else (*self.begins, (index, term))
        return Entries(index, begins, self.changes if members == self.members else (*self.changes, (index, members)))


class LogEntry(Immutable):
    """The leader of a term tells what it has put at an index; None is no command."""

    index: int
    term: int
    command: Hashable = None


class HasStored(Immutable):
    """A node tells the leader of a term that it has an entry of that term on its disk."""

    node: int
    index: int
    term: int


class Term(Immutable):
    """Who stood in a term, each with the last entry that it had; and the log of its leader, if it had one."""

    candidates: frozenset[tuple[int, tuple[int, int]]] = frozenset()
    log: Entries | None = None


class Node(Immutable):
    """What a node knows; log, term and vote are on its disk."""

    log: Entries
    term: int = 0
    voted_for: int | None = None
    role: Literal["follower", "candidate", "leader"] = "follower"
    commit: int = 0
    applied: int = 0


class State(Immutable):
    """All nodes, the longest log that a leader has found committed, all terms from 0 on, and all messages."""

    nodes: tuple[Node, ...]
    committed: Entries
    terms: tuple[Term, ...] = (Term(),)
    messages: frozenset[Vote | LogEntry | HasStored] = frozenset()

    def having(self, number: int, node: Node, *said: Vote | LogEntry | HasStored) -> Self:
        """The same where a node has become so, and has said this."""
        messages = self.messages | {*said} if said else self.messages
        return replace(self, nodes=put(self.nodes, number, node), messages=messages)

    def led(self, term: int, log: Entries) -> Self:
        """The same where the leader of that term has this log."""
        return replace(self, terms=put(self.terms, term, Term(self.terms[term].candidates, log)))
