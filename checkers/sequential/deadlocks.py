"""Why there is no order that keeps sessions, in words: each way to order the writes leads in a circle."""

from __future__ import annotations

from collections.abc import Iterator, Sequence

from ..reads_from.reading import Naming, operations_of
from ..reads_from.traced import ReadsFrom
from ..verdict import Anomaly
from .scheduling import Deadlock, Dependency


def involved(deadlock: Deadlock) -> list[int]:
    """The transactions that show it by themselves; of many that follow each other in a session, the first and the last."""
    waits = [item for each in deadlock.proof() for item in each.waits.items() if item[1].why != "session"]
    return sorted({row for waiting, wait in waits for row in (waiting, *wait.others, *wait.supposed)})


def tell(traced: ReadsFrom, deadlock: Deadlock) -> Anomaly:
    """The anomaly. Its story names operations by the number of the event that began them."""
    proof, teller = deadlock.proof(), _Teller(traced)
    rows = sorted({row for each in proof for row in (*each.waits, *each.early)})
    opening = "No order of these operations keeps the order of each session and explains what was read."
    story = (opening, *teller.introduction(rows), *(line for each in proof for line in teller.circle(each)))
    return Anomaly("no-single-order", story, operations_of(traced, rows))


class _Teller(Naming):
    def circle(self, deadlock: Deadlock) -> Iterator[str]:
        if deadlock.early:
            early, late = self.names(deadlock.early, "and"), self.names(deadlock.late, "and")
            yield f"With {early} before {late}, none of these could be the first:"
        else:
            yield "None of these can be the first:"
        for waiting, wait in deadlock.waits.items():
            yield f"  {self.name(waiting)} comes after {self.names(wait.others, 'or')}{self.reason(waiting, wait)}"

    def reason(self, waiting: int, wait: Dependency) -> str:
        match wait.why:
            case "session":
                return f" in session {self.session(waiting)}"
            case "read":
                return ", whose value it read"
            case "overwrite":
                value = f"the value of {self.name(wait.supposed[0])}" if wait.supposed else "the initial value"
                return f", which read {value} that {self.name(waiting)} overwrites"
        return ", as shown above"

    def names(self, rows: Sequence[int], joint: str) -> str:
        return f" {joint} ".join(map(self.name, rows))
