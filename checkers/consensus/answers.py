"""Agreement, validity and termination of single-decree consensus, checked on the client history alone."""

from __future__ import annotations

from dataclasses import replace
from typing import ClassVar

from ...histories.event import Kind, Operation
from ...histories.evidence import Evidence
from ...histories.history import History
from ...histories.values import identity, same, to_json
from ..runs.notes import milliseconds
from ..runs.progress import Progress, requests_after_heal
from ..runs.timeline import Timeline
from ..verdict import Anomaly, Refuted, Undecided, Verdict, conclude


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
    """Checks that each returned value was proposed before it was returned, and that no proposal returns null."""

    def check(self, history: History, /) -> Verdict:
        """Return the verdict. It is vacuous without an answer."""
        answers, anomaly = _answers(history), None
        first = {identity(each.argument): each for each in reversed(history.operations) if each.action == "propose"}
        empty = [each for each in history.operations if each.action == "propose" and each.result is None]
        for answer in (*answers, *(each for each in empty if each.outcome is Kind.OK)):
            proposal = first.get(identity(answer.result))
            if proposal is None or answer.precedes(proposal):
                headline = f"A client learned {to_json(answer.result)}, which had not been proposed."
                anomaly = Anomaly("not-proposed", (headline, _format(answer)), operations=(answer,))
                break
        vacuous = "" if answers else "nothing to check: no operation returned a value"
        return conclude(anomaly, vacuous=vacuous, checker="answers-proposed", operations=len(answers))


class OneAnswer:
    """Checks that all clients learn the same value, and that it was proposed first."""

    def check(self, history: History, /) -> Verdict:
        """Return the verdict. It is vacuous without an answer."""
        agreed = AnswersAgree().check(history)
        verdict = agreed if isinstance(agreed, Refuted) else AnswersProposed().check(history)
        return replace(verdict, checker="one-answer")


def _is_given_up(proposal: Operation) -> bool:
    if proposal.outcome is Kind.OK:
        return proposal.result is None
    return proposal.completion is not None and proposal.error != "timeout"


class ProposalsReturn(Progress):
    """Checks the progress of proposals, with a client that may be the user's."""

    name: ClassVar[str] = "proposals-return"

    def __call__(self, evidence: Evidence, /) -> Verdict:
        """Check the run. It is undecided if a client completed a proposal without a value before its timeout."""
        requests = [each for each in requests_after_heal(Timeline(evidence)) if self.counts(each, evidence)]
        if any(map(_is_given_up, requests)):
            reason = "a client gave up on a proposal after the heal; let it retry until it gets the chosen value"
            return Undecided(reason, checker=self.name)
        return super().__call__(evidence)
