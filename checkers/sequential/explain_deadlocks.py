"""Explanations for violations of sequential consistency: every order of the writes leads to a cycle."""

from __future__ import annotations

from collections.abc import Iterator, Sequence

from ..reads_from.explain import Explainer
from ..reads_from.relation import ReadsFrom
from ..verdict import Anomaly
from .scheduling import Deadlock, Dependency


def involved_rows(deadlock: Deadlock) -> list[int]:
    """Return the transactions that suffice to exhibit the deadlock, omitting the interior of session-order paths."""
    waits = [item for each in deadlock.proof() for item in each.waits.items() if item[1].why != "session"]
    return sorted({row for waiting, wait in waits for row in (waiting, *wait.others, *wait.assumed)})


def explain_deadlock(relation: ReadsFrom, deadlock: Deadlock) -> Anomaly:
    """Return the anomaly for a deadlock."""
    proof = deadlock.proof()
    waits = (row for each in proof for wait in each.waits.values() for row in (*wait.others, *wait.assumed))
    rows = sorted({*waits, *(row for each in proof for row in (*each.waits, *each.early, *each.late))})
    explainer = _Explainer(relation, rows)
    summary = "No order of these operations respects session order and explains all reads."
    return explainer.anomaly(
        "no-single-order", summary, [line for each in proof for line in explainer.cycle(each)], None
    )


class _Explainer(Explainer):
    def cycle(self, deadlock: Deadlock) -> Iterator[str]:
        if deadlock.early:
            early, late = self.names(deadlock.early, "and"), self.names(deadlock.late, "and")
            yield f"With {early} before {late}, none of these can come first:"
        else:
            yield "None of these can come first:"
        for waiting, wait in deadlock.waits.items():
            yield f"  {self.name(waiting)} comes after {self.names(wait.others, 'or')}{self.reason(waiting, wait)}"

    def reason(self, waiting: int, wait: Dependency) -> str:
        match wait.why:
            case "session":
                return f" in session {self.session(waiting)}"
            case "read":
                return ", whose value it read"
            case "overwrite":
                value = f"the value of {self.name(wait.assumed[0])}" if wait.assumed else "the initial value"
                return f", which read {value} that {self.name(waiting)} overwrites"
        return ", as shown above"

    def names(self, rows: Sequence[int], conjunction: str) -> str:
        return f" {conjunction} ".join(map(self.name, rows))
