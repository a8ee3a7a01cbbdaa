"""Explanations and dependency graphs for the bad patterns of causal consistency."""

from __future__ import annotations

from typing import Final

from ..reads_from.explain import Explainer, Hop, rows_of
from ..reads_from.relation import INITIAL, ReadsFrom
from ..verdict import Anomaly
from .patterns import BadPattern

_CONCLUSIONS: Final = {
    "cyclic-causality": "So the causal order has a cycle: a read returned a write that depends on that read",
    "cyclic-past": "So no order of its causal past explains all of its reads",
    "cyclic-arbitration": "So no single order of the writes explains all of these reads",
    "cyclic-time": "So no order that respects real time explains all of these reads",
}

_WHY_LATER: Final = {
    "cyclic-past": "its other reads order later",
    "cyclic-arbitration": "other reads order later",
    "cyclic-time": "is ordered later if real time is respected",
}


def involved_rows(relation: ReadsFrom, pattern: BadPattern) -> list[int]:
    """Return the transactions that suffice to exhibit the pattern."""
    return rows_of(relation, pattern.steps, pattern.read)


def explain_pattern(relation: ReadsFrom, pattern: BadPattern) -> Anomaly:
    """Return the anomaly for a bad pattern."""
    explainer = _Explainer(relation, involved_rows(relation, pattern))
    hops = [(hop, explainer.step(hop)) for hop in dict.fromkeys(pattern.steps)]
    conclusion = _CONCLUSIONS[pattern.kind] if pattern.read < 0 else explainer.overwritten(pattern)
    lines = [*dict.fromkeys(reason for _, reason in hops), conclusion]
    if pattern.read >= 0:
        hops.append(
            (Hop(int(relation.reads[pattern.read, 0]), pattern.seen[0].before, "rw"), conclusion.removeprefix("So "))
        )
    return explainer.anomaly(pattern.kind, explainer.summary(pattern), lines, hops)


class _Explainer(Explainer):
    def summary(self, pattern: BadPattern) -> str:
        if pattern.read < 0:
            if (hop := self.last_with_read(pattern.cycle, {"conflict"})) is not None:
                return (
                    f"{self.outcome(hop.read)}, although its causal past has {self.request(hop.before)}, "
                    f"which {_WHY_LATER[pattern.kind]}."
                )
            hop = self.last_with_read(pattern.cycle, {"wr"})
            if hop is None:
                return "The order of a session's operations contradicts real time."
            why = (
                "comes after that read in real time"
                if pattern.kind == "cyclic-time"
                else "causally depends on that read"
            )
            return f"{self.outcome(hop.read)}, which {why}."
        reader, _, source = self.relation.reads[pattern.read].tolist()
        value = "the initial value" if source == INITIAL else "an overwritten value"
        return (
            f"{self.request(reader)} returned {value}{self.key(pattern.read)}, "
            f"although {self.request(pattern.seen[0].before)} is in its causal past."
        )

    def step(self, step: Hop) -> str:
        before, after = self.name(step.before), self.name(step.after)
        match step.kind:
            case "so":
                return self.follows(step.before, step.after)
            case "wr":
                return self.returned(step.before, step.after, step.read)
            case "rb":
                return f"{before} completed before {after} was invoked"
            case _:
                reader = self.name(int(self.relation.reads[step.read, 0]))
                return (
                    f"{reader} read the value{self.key(step.read)} that {after} wrote, although {before} is in its "
                    f"causal past: so {after} is ordered after {before}"
                )

    def overwritten(self, pattern: BadPattern) -> str:
        reader, _, source = self.relation.reads[pattern.read].tolist()
        overwriter = self.name(pattern.seen[0].before)
        key = self.key(pattern.read)
        if source == INITIAL:
            what = f"the initial value{key}"
        else:
            what = f"the value{key} that {self.name(source)} wrote and {overwriter} overwrote"
        return f"So {overwriter} is in the causal past of {self.name(reader)}, which read {what}"
