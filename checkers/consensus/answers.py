"""Agreement, validity and termination of single-decree consensus, checked on the client history alone."""

from __future__ import annotations

from dataclasses import dataclass
from typing import ClassVar

from ...histories.event import Kind, Operation
from ...histories.evidence import Evidence
from ...histories.history import History
from ...histories.values import identity, same, to_json
from ..runs.deadline import Bound, nanoseconds
from ..runs.notes import milliseconds
from ..runs.timeline import Timeline
from ..verdict import Anomaly, Verdict, conclude


def _answers(history: History) -> list[Operation]:
    """Return the operations that returned a value, in the order of their completions."""
    found = [each for each in history.operations if each.outcome is Kind.OK and each.result is not None]
    return sorted(found, key=lambda answer: answer.ended or 0)


def _format(answer: Operation) -> str:
    return f"  {answer}, answered by {answer.node} at {milliseconds(answer.completed_ns or 0)}"


class AnswersAgree:
    """Checks that all operations that return a value return the same one."""

    def check(self, history: History, /) -> Verdict:
        """Return the verdict. It is vacuous with fewer than two answers."""
        answers, anomaly = _answers(history), None
        if other := next((each for each in answers if not same(each.result, answers[0].result)), None):
            headline = f"One client learned {to_json(answers[0].result)}, and another learned {to_json(other.result)}."
            pair = (answers[0], other)
            anomaly = Anomaly("two-answers", (headline, *map(_format, pair)), operations=pair)
        vacuous = "" if len(answers) > 1 else "nothing to check: fewer than two operations returned a value"
        return conclude(anomaly, vacuous=vacuous, checker="answers-agree", operations=len(answers))


class AnswersProposed:
    """Checks that each returned value was proposed before it was returned."""

    def check(self, history: History, /) -> Verdict:
        """Return the verdict. It is vacuous without an answer."""
        answers, anomaly = _answers(history), None
        first = {identity(each.argument): each for each in reversed(history.operations) if each.action == "propose"}
        for answer in answers:
            proposal = first.get(identity(answer.result))
            if proposal is None or answer.precedes(proposal):
                headline = f"A client learned {to_json(answer.result)}, which had not been proposed."
                anomaly = Anomaly("not-proposed", (headline, _format(answer)), operations=(answer,))
                break
        vacuous = "" if answers else "nothing to check: no operation returned a value"
        return conclude(anomaly, vacuous=vacuous, checker="answers-proposed", operations=len(answers))


@dataclass(frozen=True, kw_only=True)
class ProposalsReturn:
    """Checks that each proposal that is invoked after the heal, at a node that is up, returns a value within a bound.

    Attributes:
        bound: The time for which a client keeps trying.
    """

    name: ClassVar[str] = "proposals-return"

    bound: Bound

    def __call__(self, evidence: Evidence, /) -> Verdict:
        """Check the run. It is undecided if a client gave up before the bound."""
        timeline, bound_ns = Timeline(evidence), nanoseconds(self.bound, evidence)
        heal_ns = timeline.heal_ns
        proposals = [
            each
            for each in evidence.history.operations
            if each.action == "propose" and each.completion is not None and not timeline.is_dead(each.node or "")
            if heal_ns is not None and (each.invoked_ns or 0) >= heal_ns
        ]
        unanswered = [each for each in proposals if each.outcome is not Kind.OK or each.result is None]
        stuck = next((each for each in unanswered if _duration_ns(each) >= bound_ns), None)
        gave_up = "a client gave up on a proposal after the heal; let it retry until it gets the chosen value"
        return conclude(
            None if stuck is None else _explain(stuck, timeline),
            undecided_reason=gave_up if unanswered else "",
            vacuous="" if proposals else "nothing to check: no proposal was made after the heal",
            checker=self.name,
            operations=len(proposals),
            evidence={"bound_ns": bound_ns, "took_ns": max(map(_duration_ns, proposals), default=0)},
        )


def _duration_ns(operation: Operation) -> int:
    return (operation.completed_ns or 0) - (operation.invoked_ns or 0)


def _explain(proposal: Operation, timeline: Timeline) -> Anomaly:
    dead = ", ".join(node for node in timeline.evidence.trace.nodes if timeline.is_dead(node))
    explanation = (
        f"A proposal got no result in {milliseconds(_duration_ns(proposal))}, although a majority was up and connected.",
        f"  {proposal}, invoked at {milliseconds(proposal.invoked_ns or 0)} at {proposal.node or 'each node in turn'}",
        f"The faults ended at {milliseconds(timeline.heal_ns or 0)}" + (f"; {dead} stayed down." if dead else "."),
    )
    return Anomaly("stuck", explanation, operations=(proposal,))
