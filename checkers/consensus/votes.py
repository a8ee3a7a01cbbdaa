"""Raft's rules for votes: they are durable, and a leader has a majority of them (Ongaro and Ousterhout, figure 2)."""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Iterator, Sequence
from typing import Final

from ...histories.evidence import Evidence
from ...histories.trace import Note, Trace
from ...histories.values import Value
from ..runs.delays import delays_of
from ..runs.notes import anomaly_from_notes, number
from ..runs.timeline import ActiveFault, Timeline
from ..runs.unknown_faults import check_with_possible_pauses
from ..verdict import Anomaly, Verdict
from .raft_property import RaftProperty

SYNCS_PER_STEP_MAX: Final = 4
"""How many syncs a handler is assumed to make after a note, at most."""


def durable_votes(evidence: Evidence, faults: Sequence[ActiveFault]) -> Trace:
    """Return the `voted` and `restored` notes, without the votes whose step may have been cut short by a crash.

    A node that notes a vote just before it syncs is correct, although a crash can make it forget the vote.
    """
    timeline, step_ns = Timeline(evidence), SYNCS_PER_STEP_MAX * delays_of(evidence).sync_ns
    stalls = [fault for fault in faults if fault.traits.node in {"paused", "slow-disk"}]

    def is_durable(note: Note) -> bool:
        end_ns = note.time + step_ns
        if any(fault.target == note.node and fault.time.overlaps(note.time, end_ns) for fault in stalls):
            return False
        return not any(note.time <= down.begin_ns <= end_ns for down in timeline.down[note.node])

    notes = evidence.trace.of_kind("voted", "restored")
    return Trace((note for note in notes if note.kind != "voted" or is_durable(note)), nodes=evidence.trace.nodes)


class VoteProperty(RaftProperty):
    """A property of a node's votes across restarts. With sparse notes, only its durable votes count."""

    def __call__(self, evidence: Evidence, /) -> Verdict:
        if self.sparse:
            return check_with_possible_pauses(self._check_durable, evidence)
        return self.check(evidence.trace)

    def _check_durable(self, evidence: Evidence, faults: Sequence[ActiveFault]) -> Verdict:
        return self.check(durable_votes(evidence, faults))


class RemembersVotes(VoteProperty):
    """Checks that a node restarts with its last vote, or in a later term."""

    name = "remembers-votes"
    required_notes = ("voted", "restored")
    observed_notes = frozenset(required_notes)

    def _begin(self) -> None:
        self._votes: dict[str, Note] = {}

    def observe(self, note: Note, /) -> Anomaly | None:
        if note.kind == "voted":
            self._votes[note.node] = note
        vote = self._votes.get(note.node)
        if note.kind != "restored" or vote is None:
            return None
        self.checked += 1
        term, voted_term = number(note, "term"), number(vote, "term")
        rule = "A node must sync its term and its vote before it sends the vote."
        if term < voted_term:
            headline = f"{note.node} restarts in term {term} after it voted in term {voted_term}:"
            return anomaly_from_notes("term-went-back", headline, vote, note, because=rule)
        if term == voted_term and note.fact("voted") != vote.fact("candidate"):
            headline = f"{note.node} restarts without its vote for {vote.fact('candidate')} in term {term}:"
            return anomaly_from_notes("vote-forgotten", headline, vote, note, because=rule)
        return None


class ElectedByMajority(RaftProperty):
    """Checks that a majority voted for each leader in its term. The leader's own vote need not be noted.

    It assumes a fixed membership. A vote may be noted after the election, or only as part of `restored`.
    """

    name = "elected-by-majority"
    required_notes = ("voted", "leads")
    observed_notes = frozenset({*required_notes, "restored"})

    def _begin(self) -> None:
        self._votes: dict[tuple[Value, Value], dict[str, Note]] = defaultdict(dict)
        self._elections: list[Note] = []

    def observe(self, note: Note, /) -> Anomaly | None:
        if note.kind == "leads":
            self.checked += 1
            self._elections.append(note)
        elif note.kind in self.observed_notes:
            self._votes[note.facts[0], note.facts[1]].setdefault(note.node, note)
        return None

    def conclude(self) -> Anomaly | None:
        """Return an anomaly for the first leader with too few votes."""
        return next(self._anomalies(), None)

    def _anomalies(self) -> Iterator[Anomaly]:
        for leads in self._elections:
            term = number(leads, "term")
            votes = self._votes[term, leads.node]
            voters = sorted({leads.node, *votes})
            if 2 * len(voters) <= len(self.nodes):
                headline = (
                    f"{leads.node} leads in term {term} with the votes of only {len(voters)} of {len(self.nodes)} "
                    f"nodes ({', '.join(voters)}):"
                )
                rule = (
                    "A candidate needs the votes of a majority. A repeated vote or one of another term does not count."
                )
                yield anomaly_from_notes("too-few-votes", headline, *votes.values(), leads, because=rule)
