"""Patterns of causality in sentences that a reader can check against the history, and as graphs."""

from __future__ import annotations

from typing import Final

from ..reads_from.reading import Hop, Naming, rows_of
from ..reads_from.traced import INITIAL, ReadsFrom
from ..verdict import Anomaly
from .patterns import Pattern

_ENDS: Final = {
    "cyclic-causality": "So each of these comes before itself: something was read that was written because of the read",
    "cyclic-past": "So no order of what is in its past explains all that it read",
    "cyclic-arbitration": "So no one order of the writes suits all of these reads",
    "cyclic-time": "So no one order that keeps real time suits all of these reads",
}


def involved(traced: ReadsFrom, pattern: Pattern) -> list[int]:
    """The transactions that show a pattern by themselves."""
    return rows_of(traced, pattern.steps, pattern.read)


def tell(traced: ReadsFrom, pattern: Pattern) -> Anomaly:
    """The anomaly that a pattern is. Its story names operations by the number of the event that began them."""
    teller = _Teller(traced)
    hops = [(hop, teller.step(hop)) for hop in dict.fromkeys(pattern.steps)]
    end = _ENDS[pattern.kind] if pattern.read < 0 else teller.overwritten(pattern)
    lines = [*dict.fromkeys(reason for _, reason in hops), end]
    if pattern.read >= 0:
        hops.append((Hop(int(traced.reads[pattern.read, 0]), pattern.seen[0].before, "rw"), end.removeprefix("So ")))
    return teller.anomaly(pattern.kind, involved(traced, pattern), lines, hops)


class _Teller(Naming):
    def step(self, step: Hop) -> str:
        before, after = self.name(step.before), self.name(step.after)
        match step.why:
            case "so":
                return self.follows(step.before, step.after)
            case "wr":
                return self.returned(step.before, step.after, step.read)
            case "rb":
                return f"{before} had returned before {after} began"
            case _:
                reader = self.name(int(self.traced.reads[step.read, 0]))
                return (
                    f"{reader} read the value{self.key(step.read)} that {after} wrote, and not that of {before}, "
                    f"which is in its past: so {after} comes after {before}"
                )

    def overwritten(self, pattern: Pattern) -> str:
        reader, _, source = self.traced.reads[pattern.read].tolist()
        over = self.name(pattern.seen[0].before)
        key = self.key(pattern.read)
        if source == INITIAL:
            what = f"what was there at first{key}, before any write"
        else:
            what = f"the value{key} that {self.name(source)} wrote and {over} overwrote"
        return f"So {over} is in the past of {self.name(reader)}, which read {what}"
