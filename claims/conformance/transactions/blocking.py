"""Liveness checkers for atomic commitment, based on the times of the `prepared` and `concluded` notes."""

from __future__ import annotations

from collections.abc import Iterator
from typing import ClassVar, NamedTuple

from ....checkers.runs.deadline import METHOD, Bound, BoundedLiveness, nanoseconds
from ....checkers.runs.notes import milliseconds, quote
from ....checkers.runs.timeline import FOREVER, Timeline
from ....checkers.verdict import Anomaly, Refuted, Undecided, Upheld, Verdict
from ....histories.evidence import Evidence
from ....histories.trace import Note, Trace
from ....histories.values import Value


class UncertaintyPeriod(NamedTuple):
    """A participant's uncertainty period: from its yes vote until it learns the decision (None if it never does)."""

    vote: Note
    decision: Note | None

    @property
    def end_ns(self) -> int:
        """The time at which the participant learns the decision, or `FOREVER` if it never does."""
        return self.decision.time if self.decision else FOREVER


def uncertainty_periods(trace: Trace) -> list[UncertaintyPeriod]:
    """Return all uncertainty periods, ordered by the time of the vote."""
    open_votes: dict[tuple[str, Value], Note] = {}
    periods: list[UncertaintyPeriod] = []
    for note in trace.of_kind("prepared", "concluded"):
        vote_key = note.node, note.fact("transaction")
        if note.kind == "concluded" and vote_key in open_votes:
            periods.append(UncertaintyPeriod(open_votes.pop(vote_key), note))
        elif note.kind == "prepared" and note.fact("vote") == "yes":
            open_votes.setdefault(vote_key, note)
    periods += [UncertaintyPeriod(vote, None) for vote in open_votes.values()]
    return sorted(periods, key=lambda period: period.vote.time)


class CommitTermination(BoundedLiveness):
    """AC5: once all failures are repaired, every participant that voted yes learns the decision.

    Attributes:
        bound: The time allowed, from the vote or the heal, whichever is later.
        period: See `checkers.runs.deadline`.
    """

    name: ClassVar[str] = "decides-in-the-end"

    def __call__(self, evidence: Evidence, /) -> Verdict:
        """Check the participant that was in doubt the longest after the heal. The run may end during a final read."""
        timeline = Timeline(evidence)
        heal_ns, final_ns = timeline.heal_ns, timeline.begin_ns("final")
        if heal_ns is None:
            return Undecided("nothing to check: the history has no heal phase", checker=self.name, method=METHOD)
        open_periods = [period for period in uncertainty_periods(evidence.trace) if period.end_ns > heal_ns]
        open_periods = [period for period in open_periods if final_ns is None or period.vote.time <= final_ns]
        if not open_periods:
            reason = "nothing to check: no participant was in doubt after the heal"
            return Undecided(reason, is_vacuous=True, checker=self.name, method=METHOD)
        longest = max(open_periods, key=lambda period: period.end_ns - max(heal_ns, period.vote.time))
        since_ns = max(heal_ns, longest.vote.time)
        deadline = self.deadline(evidence, since_ns)
        expectation = f"a decision on {longest.vote.fact('transaction')} at {longest.vote.node}"
        return deadline.noted(expectation, longest.decision, longest.vote)


class NonBlocking:
    """Non-blocking commitment: participants that voted yes learn the decision even while the coordinator is down.

    A protocol without this property is blocking (Bernstein, Hadzilacos and Goodman, 7.3). Participants that are down
    themselves are exempt.

    Attributes:
        bound: The time allowed, from the coordinator's crash.
    """

    name: ClassVar[str] = "decides-without-coordinator"

    def __init__(self, *, bound: Bound) -> None:
        self.bound = bound

    def __call__(self, evidence: Evidence, /) -> Verdict:
        """Return Refuted if a participant stays in doubt throughout a coordinator outage longer than the bound."""
        bound_ns = nanoseconds(self.bound, evidence)
        checked = 0
        for period, crash, outage_end_ns in _coordinator_outages(evidence):
            if outage_end_ns - crash.time <= bound_ns:
                continue
            checked += 1
            if period.end_ns > outage_end_ns:
                anomaly = _explain_blocking(period.vote, crash, outage_end_ns, bound_ns)
                return Refuted(anomaly, checker=self.name, method=METHOD, evidence={"bound_ns": bound_ns})
        if not checked:
            reason = (
                "nothing to check: no coordinator was down for longer than the bound while a participant was in doubt"
            )
            return Undecided(reason, is_vacuous=True, checker=self.name, method=METHOD)
        return Upheld(checker=self.name, method=METHOD, evidence={"bound_ns": bound_ns, "judged": checked})


def _coordinator_outages(evidence: Evidence) -> Iterator[tuple[UncertaintyPeriod, Note, int]]:
    """Yield (uncertainty period, coordinator crash, end of outage) for participants that stay up through the outage."""
    trace, timeline = evidence.trace, Timeline(evidence)
    coordinators = {note.fact("transaction"): note.node for note in trace.of_kind("enlisted")}
    crashes, down = trace.of_kind("crash"), timeline.down
    for period in uncertainty_periods(trace):
        begin_ns, coordinator = period.vote.time, coordinators.get(period.vote.fact("transaction"))
        crash = next(
            (each for each in crashes if each.node == coordinator and begin_ns < each.time < period.end_ns), None
        )
        if crash is None:
            continue
        outage_end_ns = min(timeline.ended_ns, *(end for begin, end in down[crash.node] if begin == crash.time))
        if not any(interval.overlaps(begin_ns, outage_end_ns) for interval in down[period.vote.node]):
            yield period, crash, outage_end_ns


def _explain_blocking(vote: Note, crash: Note, outage_end_ns: int, bound_ns: int) -> Anomaly:
    explanation = (
        f"{vote.node} votes yes on {vote.fact('transaction')}, and then the coordinator crashes:",
        quote(vote),
        quote(crash),
        f"{crash.node} is down until {milliseconds(outage_end_ns)}, and {vote.node} stays in doubt for that whole time.",
        f"Querying the other participants takes at most {milliseconds(bound_ns)}.",
    )
    return Anomaly("blocked", explanation, facts=(vote, crash))
