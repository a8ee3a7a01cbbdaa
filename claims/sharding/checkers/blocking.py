"""Whether those who have voted for a transaction come to know the decision: `prepared` and `concluded` again, by time."""

from __future__ import annotations

from collections.abc import Iterator
from typing import ClassVar, NamedTuple

from ....checkers.runs.deadline import METHOD, Bound, Timely, nanoseconds
from ....checkers.runs.notes import milliseconds, quote
from ....checkers.runs.timeline import FOR_EVER, Timeline
from ....checkers.verdict import Anomaly, Refuted, Undecided, Upheld, Verdict
from ....histories.evidence import Evidence
from ....histories.trace import Note, Trace
from ....histories.values import Value


class InDoubt(NamedTuple):
    """A participant that has voted yes, until it knows the decision; None: it never does."""

    vote: Note
    conclusion: Note | None

    @property
    def known_ns(self) -> int:
        """When it knows the decision; later than everything, if it never does."""
        return self.conclusion.time if self.conclusion else FOR_EVER


def in_doubt(trace: Trace) -> list[InDoubt]:
    """All of them, in the order of the votes."""
    open_votes: dict[tuple[str, Value], Note] = {}
    found: list[InDoubt] = []
    for note in trace.of_kind("prepared", "concluded"):
        place = note.node, note.fact("transaction")
        if note.kind == "concluded" and place in open_votes:
            found.append(InDoubt(open_votes.pop(place), note))
        elif note.kind == "prepared" and note.fact("vote") == "yes":
            open_votes.setdefault(place, note)
    found += [InDoubt(vote, None) for vote in open_votes.values()]
    return sorted(found, key=lambda wait: wait.vote.time)


class DecidesInTheEnd(Timely):
    """AC5: once all failures are repaired, whoever has voted for a transaction comes to know the decision.

    Attributes:
        bound: how long that may take, from the vote or from the heal on.
        period: see `checkers.runs.deadline`.
    """

    name: ClassVar[str] = "decides-in-the-end"

    def __call__(self, evidence: Evidence, /) -> Verdict:
        """The verdict on whoever waited for longest, of those who waited after the heal."""
        healed = Timeline(evidence).heal_ns
        if healed is None:
            return Undecided("nothing to judge: the history tells of no heal", checker=self.name, method=METHOD)
        late = [wait for wait in in_doubt(evidence.trace) if wait.known_ns > healed]
        if not late:
            reason = "nothing to judge: nobody waited for a decision after the heal"
            return Undecided(reason, is_vacuous=True, checker=self.name, method=METHOD)
        longest = max(late, key=lambda wait: wait.known_ns - max(healed, wait.vote.time))
        since_ns = max(healed, longest.vote.time)
        deadline = self.deadline(evidence, since_ns)
        what = f"a decision on {longest.vote.fact('transaction')} at {longest.vote.node}"
        return deadline.noted(what, longest.conclusion, longest.vote)


class DecidesWithoutCoordinator:
    """While the coordinator of a transaction is down, those who have voted for it come to know the decision nevertheless.

    A protocol for which this does not hold is called blocking (Bernstein, Hadzilacos and Goodman, 7.3). Who is down itself is
    not counted.

    Attributes:
        bound: how long they may take, from the crash of the coordinator on.
    """

    name: ClassVar[str] = "decides-without-coordinator"

    def __init__(self, *, bound: Bound) -> None:
        self.bound = bound

    def __call__(self, evidence: Evidence, /) -> Verdict:
        """Refuted by the first participant that waited for longer, and for as long as the coordinator was down."""
        bound_ns = nanoseconds(self.bound, evidence)
        judged = 0
        for wait, crash, back_ns in _abandoned(evidence):
            if back_ns - crash.time <= bound_ns:
                continue
            judged += 1
            if wait.known_ns > back_ns:
                anomaly = _blocked(wait.vote, crash, back_ns, bound_ns)
                return Refuted(anomaly, checker=self.name, method=METHOD, evidence={"bound_ns": bound_ns})
        if not judged:
            reason = "nothing to judge: no coordinator was down for long while somebody waited for its decision"
            return Undecided(reason, is_vacuous=True, checker=self.name, method=METHOD)
        return Upheld(checker=self.name, method=METHOD, evidence={"bound_ns": bound_ns, "judged": judged})


def _abandoned(evidence: Evidence) -> Iterator[tuple[InDoubt, Note, int]]:
    """Each wait in which the coordinator crashes, with the crash, and until when it is down. The voter is up until then."""
    trace, timeline = evidence.trace, Timeline(evidence)
    coordinators = {note.fact("transaction"): note.node for note in trace.of_kind("enlisted")}
    crashes, down = trace.of_kind("crash"), timeline.down
    for wait in in_doubt(trace):
        begin_ns, coordinator = wait.vote.time, coordinators.get(wait.vote.fact("transaction"))
        crash = next(
            (each for each in crashes if each.node == coordinator and begin_ns < each.time < wait.known_ns), None
        )
        if crash is None:
            continue
        back_ns = min(timeline.ended_ns, *(end for begin, end in down[crash.node] if begin == crash.time))
        if not any(time.meets(begin_ns, back_ns) for time in down[wait.vote.node]):
            yield wait, crash, back_ns


def _blocked(vote: Note, crash: Note, back_ns: int, bound_ns: int) -> Anomaly:
    story = (
        f"{vote.node} has voted for {vote.fact('transaction')}, and its coordinator crashes:",
        quote(vote),
        quote(crash),
        f"{crash.node} is down until {milliseconds(back_ns)}, and {vote.node} does not know the decision until then.",
        f"To ask others, and to be answered, takes {milliseconds(bound_ns)} at most.",
    )
    return Anomaly("blocked", story, facts=(vote, crash))
