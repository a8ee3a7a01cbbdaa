"""Safety properties of atomic commitment, checked from the `enlisted`, `prepared` and `concluded` notes.

These are AC1 to AC4 of Bernstein, Hadzilacos and Goodman, "Concurrency Control and Recovery in Database Systems"
(1987), 7.3. AC5 (termination) is `blocking.CommitTermination`.
"""

from __future__ import annotations

from ....checkers.runs.monitor import SafetyProperty
from ....checkers.runs.notes import anomaly_from_notes, milliseconds
from ....checkers.verdict import Anomaly
from ....histories.trace import Note
from ....histories.values import Value


class CommitAgreement(SafetyProperty):
    """AC1: all nodes that reach a decision on a transaction reach the same one."""

    name = "decides-alike"
    required_notes = ("concluded",)
    observed_notes = frozenset(required_notes)

    def _begin(self) -> None:
        self._first: dict[Value, Note] = {}

    def observe(self, note: Note, /) -> Anomaly | None:
        """Compare a decision with the first decision on the same transaction, if another node made that one."""
        if note.kind != "concluded":
            return None
        transaction, decision = note.facts
        first = self._first.setdefault(transaction, note)
        self.checked += first.node != note.node
        if first.node == note.node or first.fact("decision") == decision:
            return None
        headline = f"{first.node} and {note.node} decide differently on transaction {transaction}:"
        return anomaly_from_notes(
            "split-decision", headline, first, note, because="A transaction must commit at all participants or at none."
        )


class IrrevocableDecision(SafetyProperty):
    """AC2: a node never reverses its decision on a transaction, even after a crash."""

    name = "decides-for-good"
    required_notes = ("concluded",)
    observed_notes = frozenset(required_notes)

    def _begin(self) -> None:
        self._first: dict[tuple[str, Value], Note] = {}

    def observe(self, note: Note, /) -> Anomaly | None:
        """Compare a decision with the same node's first decision on the transaction."""
        if note.kind != "concluded":
            return None
        self.checked += 1
        transaction, decision = note.facts
        first = self._first.setdefault((note.node, transaction), note)
        if first.fact("decision") == decision:
            return None
        headline = f"{note.node} reverses its decision on transaction {transaction}:"
        return anomaly_from_notes("reversed-decision", headline, first, note, because="A decision must be irrevocable.")


class CommitsUnanimously(SafetyProperty):
    """AC3: a transaction commits only if all participants voted yes.

    A no vote, or a vote after the commit, is a violation. A vote that is never noted is not.
    """

    name = "commits-unanimously"
    required_notes = ("concluded",)
    observed_notes = frozenset({"prepared", "concluded"})

    def _begin(self) -> None:
        self._first_votes: dict[tuple[str, Value], Note] = {}
        self._no_votes: dict[Value, Note] = {}
        self._committed: dict[Value, Note] = {}

    def observe(self, note: Note, /) -> Anomaly | None:
        """Compare commits with votes, in either order of arrival."""
        if note.kind not in self.observed_notes:
            return None
        transaction, value = note.facts
        if note.kind == "prepared":
            self._first_votes.setdefault((note.node, transaction), note)
            vote: Note | None = note
            commit = self._committed.get(transaction)
            if value == "no":
                self._no_votes.setdefault(transaction, note)
        elif value == "commit":
            self.checked += 1
            vote, commit = self._no_votes.get(transaction), self._committed.setdefault(transaction, note)
        else:
            return None
        if vote is None or commit is None:
            return None
        first = self._first_votes[vote.node, transaction]
        if first is not vote and first.fact("vote") == "yes":
            headline = (
                f"Participant {vote.node} votes yes on transaction {transaction}, which commits, "
                f"and later votes {vote.fact('vote')}:"
            )
            rule = "A participant votes once. It must recognize a duplicate request, also after the decision."
            return anomaly_from_notes("commits-without-vote", headline, first, vote, commit, because=rule)
        headline = (
            f"Coordinator {commit.node} commits transaction {transaction} without a prior yes vote from participant "
            f"{vote.node}:"
        )
        return anomaly_from_notes(
            "commits-without-vote",
            headline,
            vote,
            commit,
            because="A commit requires a yes vote from every participant.",
        )


class CommitsIfAllAgree(SafetyProperty):
    """AC4: if all participants vote yes and there is no crash or timeout, the decision is commit.

    A timeout is ruled out if the decision comes less than `timeout_ns` after the vote request.

    Args:
        timeout_ns: How long a coordinator waits for votes.
    """

    name = "commits-if-all-agree"
    required_notes = ("enlisted", "prepared", "concluded")
    observed_notes = frozenset({*required_notes, "crash"})

    def __init__(self, *, timeout_ns: int) -> None:
        self._timeout_ns = timeout_ns
        super().__init__()

    def _begin(self) -> None:
        self._vote_requests: dict[Value, Note] = {}
        self._yes_votes: dict[Value, dict[str, Note]] = {}

    def observe(self, note: Note, /) -> Anomaly | None:
        """Compare decisions with votes. A crash exempts all transactions in progress."""
        match note.kind, note.facts:
            case "crash", _:
                self._vote_requests.clear()
            case "enlisted", (transaction, _):
                self._vote_requests[transaction] = note
            case "prepared", (transaction, "yes"):
                self._yes_votes.setdefault(transaction, {})[note.node] = note
            case "concluded", (transaction, decision):
                return self._check_decision(transaction, decision, note)
        return None

    def _check_decision(self, transaction: Value, decision: Value, note: Note) -> Anomaly | None:
        request = self._vote_requests.pop(transaction, None)
        votes = self._yes_votes.pop(transaction, {})
        if request is None or note.time - request.time >= self._timeout_ns:
            return None
        participants = request.fact("participants")
        if not isinstance(participants, tuple) or any(each not in votes for each in participants):
            return None
        self.checked += 1
        if decision == "commit":
            return None
        headline = f"All participants of transaction {transaction} vote yes, but {note.node} aborts it:"
        rule = f"No node crashed, and the vote timeout of {milliseconds(self._timeout_ns)} had not expired."
        return anomaly_from_notes("aborts-anyway", headline, request, *votes.values(), note, because=rule)
