"""Raft logs and configurations, as far as a trace of etcd's Raft library reveals them.

A log is stored as the index at which each term begins, so its size does not depend on the number of entries. It is
never compacted here: a node's snapshot stands for the prefix that it covers.
"""

from __future__ import annotations

from bisect import bisect_right
from operator import attrgetter, itemgetter
from typing import Literal, TypeAlias

from ..protocols.protocol import Immutable

ChangeKind: TypeAlias = Literal["AddNewServer", "AddLearner", "RemoveServer", "UpdateNode"]


class Change(Immutable):
    """A log entry that changes the membership of `node`, or of no node if that is 0."""

    index: int
    kind: ChangeKind
    node: int = 0


class Config(Immutable):
    """The voters of a cluster and the nodes that may be learners, each sorted.

    A trace does not show whether the application cancelled the removal of a learner, so a removed learner stays here.
    """

    voters: tuple[int, ...] = ()
    learners: tuple[int, ...] = ()

    def after(self, change: Change) -> Config:
        """Return the configuration after `change`."""
        if not change.node or (change.kind == "RemoveServer" and change.node not in self.voters):
            return self
        voters, learners = set(self.voters) - {change.node}, set(self.learners) - {change.node}
        if change.kind != "RemoveServer":
            (voters if change.kind == "AddNewServer" else learners).add(change.node)
        return Config(tuple(sorted(voters)), tuple(sorted(learners)))


class Log(Immutable):
    """A log.

    Attributes:
        last: The index of the last entry.
        terms: The first index and the term of each leader's entries. Entries before these are the initial log.
        changes: The membership changes among the entries.
    """

    last: int = 0
    terms: tuple[tuple[int, int], ...] = ()
    changes: tuple[Change, ...] = ()

    def term_at(self, index: int) -> int:
        """Return the term of the leader that created the entry at `index`, or 0 in the initial log."""
        count = bisect_right(self.terms, index, key=itemgetter(0))
        return self.terms[count - 1][1] if count else 0

    def count_changes(self, index: int) -> int:
        """Return the number of membership changes up to `index`."""
        return bisect_right(self.changes, index, key=attrgetter("index"))

    def prefix(self, last: int) -> Log:
        terms = self.terms[: bisect_right(self.terms, last, key=itemgetter(0))]
        return Log(last, terms, self.changes[: self.count_changes(last)])

    def agrees(self, other: Log, index: int) -> bool:
        """Return whether both logs have the same entries up to `index`. By log matching, the last one decides."""
        return index <= self.last and index <= other.last and self.term_at(index) == other.term_at(index)

    def extended(self, term: int, count: int, changes: tuple[Change, ...]) -> Log:
        """Return the log with `count` more entries of `term`, among which are `changes`."""
        terms = self.terms if self.term_at(self.last) == term else (*self.terms, (self.last + 1, term))
        return Log(self.last + count, terms, self.changes + changes)
