"""Atomic commitment, judged from what nodes note: `enlisted`, `prepared` and `concluded`.

The properties AC1 to AC4 of Bernstein, Hadzilacos and Goodman, "Concurrency Control and Recovery in Database Systems" (1987),
7.3. The fifth one, that everybody decides in the end, is `blocking.DecidesInTheEnd`.
"""

from __future__ import annotations

from ....checkers.runs.monitor import SafetyProperty
from ....checkers.runs.notes import milliseconds, tell
from ....checkers.verdict import Anomaly
from ....histories.trace import Note
from ....histories.values import Value


class DecidesAlike(SafetyProperty):
    """AC1: all nodes that reach a decision on a transaction reach the same one."""

    name = "decides-alike"
    looks_at = ("concluded",)
    heeds = frozenset(looks_at)

    def _begin(self) -> None:
        self._first: dict[Value, Note] = {}

    def observe(self, note: Note, /) -> Anomaly | None:
        """Hold a decision against the first one of another node."""
        if note.kind != "concluded":
            return None
        transaction, decision = note.facts
        first = self._first.setdefault(transaction, note)
        self.judged += first.node != note.node
        if first.node == note.node or first.fact("decision") == decision:
            return None
        headline = f"{first.node} and {note.node} decide differently on {transaction}:"
        return tell(
            "split-decision", headline, first, note, because="A transaction is committed everywhere or nowhere."
        )


class DecidesForGood(SafetyProperty):
    """AC2: a node does not reverse its decision on a transaction, whatever crash comes between."""

    name = "decides-for-good"
    looks_at = ("concluded",)
    heeds = frozenset(looks_at)

    def _begin(self) -> None:
        self._first: dict[tuple[str, Value], Note] = {}

    def observe(self, note: Note, /) -> Anomaly | None:
        """Hold a decision against what the same node has decided before."""
        if note.kind != "concluded":
            return None
        self.judged += 1
        transaction, decision = note.facts
        first = self._first.setdefault((note.node, transaction), note)
        if first.fact("decision") == decision:
            return None
        headline = f"{note.node} reverses its decision on {transaction}:"
        return tell("reversed-decision", headline, first, note, because="Who has decided cannot change its mind.")


class CommitsUnanimously(SafetyProperty):
    """AC3: a transaction is committed only when all participants have voted yes.

    A vote that is never noted refutes nothing; one that is no, or comes after the commit, does.
    """

    name = "commits-unanimously"
    looks_at = ("concluded",)
    heeds = frozenset({"prepared", "concluded"})

    def _begin(self) -> None:
        self._refused: dict[Value, Note] = {}
        self._committed: dict[Value, Note] = {}

    def observe(self, note: Note, /) -> Anomaly | None:
        """Hold commits against votes, in whatever order they come."""
        if note.kind not in self.heeds:
            return None
        transaction, said = note.facts
        if note.kind == "prepared":
            vote: Note | None = note
            commit = self._committed.get(transaction)
            if said == "no":
                self._refused.setdefault(transaction, note)
        elif said == "commit":
            self.judged += 1
            vote, commit = self._refused.get(transaction), self._committed.setdefault(transaction, note)
        else:
            return None
        if vote is None or commit is None:
            return None
        headline = f"{commit.node} commits {transaction} without the vote of {vote.node}:"
        return tell(
            "commits-without-vote", headline, vote, commit, because="One vote that is missing, or no, forbids it."
        )


class CommitsIfAllAgree(SafetyProperty):
    """AC4: when all participants vote yes, nobody crashes and no time is up, the decision is to commit.

    No time can be up as long as less has passed since the participants were asked than a coordinator waits for them.

    Args:
        patience_ns: how long that is.
        nodes: the nodes of the cluster.
    """

    name = "commits-if-all-agree"
    looks_at = ("enlisted", "prepared", "concluded")
    heeds = frozenset({*looks_at, "crash"})

    def __init__(self, *, patience_ns: int) -> None:
        self._patience_ns = patience_ns
        super().__init__()

    def _begin(self) -> None:
        self._asked: dict[Value, Note] = {}
        self._agreed: dict[Value, dict[str, Note]] = {}

    def observe(self, note: Note, /) -> Anomaly | None:
        """Hold decisions against votes; a crash excuses all that was under way."""
        match note.kind, note.facts:
            case "crash", _:
                self._asked.clear()
            case "enlisted", (transaction, _):
                self._asked[transaction] = note
            case "prepared", (transaction, "yes"):
                self._agreed.setdefault(transaction, {})[note.node] = note
            case "concluded", (transaction, decision):
                return self._judge(transaction, decision, note)
        return None

    def _judge(self, transaction: Value, decision: Value, note: Note) -> Anomaly | None:
        asked = self._asked.pop(transaction, None)
        votes = self._agreed.pop(transaction, {})
        if asked is None or note.time - asked.time >= self._patience_ns:
            return None
        participants = asked.fact("participants")
        if not isinstance(participants, tuple) or any(each not in votes for each in participants):
            return None
        self.judged += 1
        if decision == "commit":
            return None
        headline = f"All participants of {transaction} vote yes, and {note.node} aborts it:"
        rule = f"Nobody has crashed, and a coordinator waits for votes for {milliseconds(self._patience_ns)}."
        return tell("aborts-anyway", headline, asked, *votes.values(), note, because=rule)
