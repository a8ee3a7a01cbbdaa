"""The state of `RaftLog`, represented so that the cost of copying it does not grow with the number of entries."""

from __future__ import annotations

from bisect import bisect
from collections.abc import Hashable
from typing import Literal, Self

from .protocol import Immutable, put, replace
from .raft_election import Vote


class Entries(Immutable):
    """A run-length encoded log. Commands are omitted, because an index and a term identify an entry.

    Attributes:
        begins: The index of the first entry of each term, with that term.
        changes: The index of each membership change, with the new members. The initial members have index 0.
    """

    length: int = 0
    begins: tuple[tuple[int, int], ...] = ((0, 0),)
    changes: tuple[tuple[int, frozenset[int]], ...] = ()

    @property
    def last(self) -> tuple[int, int]:
        """The term and index of the last entry. A greater pair means a more up-to-date log."""
        return self.begins[-1][1], self.length

    @property
    def members(self) -> frozenset[int]:
        """The members after the last change, whether or not it is committed."""
        return self.changes[-1][1]

    def term_at(self, index: int) -> int | None:
        """Return the term of the entry at `index` (from 1), or None if the log is shorter."""
        return self.begins[bisect(self.begins, (index + 1,)) - 1][1] if index <= self.length else None

    def agrees(self, other: Entries, index: int) -> bool:
        """Return whether both logs have the same entry at `index`, and therefore the same prefix (section 5.3)."""
        if index > self.length or index > other.length:
            return False
        return self.begins is other.begins or self.term_at(index) == other.term_at(index)

    def up_to(self, index: int) -> Entries:
        if index == self.length:
            return self
        end = (index + 1,)
        return Entries(index, self.begins[: bisect(self.begins, end)], self.changes[: bisect(self.changes, end)])

    def with_entry(self, term: int, members: frozenset[int]) -> Entries:
        """Return the log with one more entry, after which the cluster has these `members`."""
        index = self.length + 1
        begins = self.begins if term == self.begins[-1][1] else (*self.begins, (index, term))
        return Entries(index, begins, self.changes if members == self.members else (*self.changes, (index, members)))


class LogEntry(Immutable):
    """A leader's message with one entry. A command of None is a no-op."""

    index: int
    term: int
    command: Hashable = None


class HasStored(Immutable):
    """A node's acknowledgement that it has stored an entry of the leader's term."""

    node: int
    index: int
    term: int


class Term(Immutable):
    """The candidates of a term with their last entries, and the log of its leader if it had one."""

    candidates: frozenset[tuple[int, tuple[int, int]]] = frozenset()
    log: Entries | None = None


class Node(Immutable):
    """The state of a node. Its log, term and vote are durable."""

    log: Entries
    term: int = 0
    voted_for: int | None = None
    role: Literal["follower", "candidate", "leader"] = "follower"
    commit: int = 0
    applied: int = 0


class State(Immutable):
    """The nodes, the longest committed log, the terms (from 0), all messages sent, and the term of the last commit."""

    nodes: tuple[Node, ...]
    committed: Entries
    terms: tuple[Term, ...] = (Term(),)
    messages: frozenset[Vote | LogEntry | HasStored] = frozenset()
    committed_in: int = 0

    def with_node(self, number: int, node: Node, *sent: Vote | LogEntry | HasStored) -> Self:
        """Return the state with node `number` replaced and the messages `sent` added."""
        messages = self.messages | {*sent} if sent else self.messages
        return replace(self, nodes=put(self.nodes, number, node), messages=messages)

    def with_leader_log(self, term: int, log: Entries) -> Self:
        """Return the state with `log` as the log of the leader of `term`."""
        return replace(self, terms=put(self.terms, term, Term(self.terms[term].candidates, log)))
