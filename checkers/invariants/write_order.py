"""Writes that are read all at once: whoever sees one sees what had been acknowledged before it began."""

from __future__ import annotations

from bisect import bisect_left
from collections.abc import Hashable, Sequence
from dataclasses import dataclass
from typing import ClassVar

from ...histories.event import Kind, Operation
from ...histories.history import History
from ...histories.values import identity, to_json
from .invariant import Look, ended, place_of
from .sets import OfSets


@dataclass(frozen=True, kw_only=True)
class WriteOrder(OfSets):
    """No read shows a write, and lacks one that was acknowledged before that one began. O(n log n + e).

    Every value is written once, and a read shows all of them; e is the number of values in all answers. Strict
    serializability forbids what this refutes, serializability does not; Jepsen calls it causal reverse.
    """

    adds: tuple[str, ...] = ("write",)

    name: ClassVar[str] = "write-order"
    rule: ClassVar[str] = "Who sees a write sees every write that was acknowledged before it began."
    judges: ClassVar[str] = "read that shows a write which began after another was acknowledged"

    def look(self, history: History) -> Look:
        """What one pass over the history finds."""
        judged = 0
        for mine in self._sets(history):
            began: dict[Hashable, Operation] = {}
            for write in mine.adds:
                began.setdefault(identity(write.argument), write)
            acknowledged = _acknowledged(mine.adds)
            in_order = sorted(acknowledged.values(), key=ended)
            ends = [ended(write) for write in in_order]
            for read in mine.reads:
                writes = (began[each] for each in read.shown if each in began)
                latest = max(writes, key=lambda write: write.began, default=None)
                due = 0 if latest is None else bisect_left(ends, latest.began)
                if latest is None or not due:
                    continue
                judged += 1
                shown = [acknowledged[each] for each in read.shown if each in acknowledged]
                if sum(write.precedes(latest) for write in shown) < due:
                    lacking = next(each for each in in_order if identity(each.argument) not in read.shown)
                    headline = (
                        f"This read{place_of(read.operation)} shows {to_json(latest.argument)}, and lacks "
                        f"{to_json(lacking.argument)}, which was acknowledged before that was written:"
                    )
                    return Look(
                        anomaly=self.breach("write-reordered", headline, lacking, latest, read.operation), judged=judged
                    )
            strange = self._strange(mine, history)
            if strange is not None:
                return Look(anomaly=strange, judged=judged + 1)
        return Look(judged=judged)


def _acknowledged(writes: Sequence[Operation]) -> dict[Hashable, Operation]:
    """Of each value the write that was acknowledged first."""
    first: dict[Hashable, Operation] = {}
    for write in sorted((each for each in writes if each.outcome is Kind.OK), key=ended):
        first.setdefault(identity(write.argument), write)
    return first
