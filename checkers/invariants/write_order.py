"""Detection of Jepsen's causal reverse anomaly: a read sees a write but misses one that preceded it."""

from __future__ import annotations

from bisect import bisect_left
from collections.abc import Hashable, Sequence
from dataclasses import dataclass
from typing import ClassVar

from ...histories.event import Kind, Operation
from ...histories.history import History
from ...histories.values import identity, to_json
from ..convergence.final_reads import FinalReads
from .invariant import ScanResult, completion_position, key_suffix
from .sets import Set, SetInvariant


@dataclass(frozen=True, kw_only=True)
class WriteOrder(SetInvariant):
    """Checks that a read that returns a write also returns every write acknowledged before that write began.

    Each value is written once, and a read returns all values. Strict serializability forbids this anomaly, which Jepsen
    calls causal reverse; serializability allows it. O(n log n + e) for e values in all results. Reads that are
    marked final must also contain every write that was acknowledged or observed.
    """

    adds: tuple[str, ...] = ("write",)

    name: ClassVar[str] = "write-order"
    rule: ClassVar[str] = "A read that sees a write must see every write that was acknowledged before it began."
    requires: ClassVar[str] = "read of a write that began after another was acknowledged"

    def scan(self, history: History) -> ScanResult:
        checked, sets = 0, list(self._sets(history))
        for observed in sets:
            first_writes: dict[Hashable, Operation] = {}
            for write in observed.adds:
                first_writes.setdefault(identity(write.argument), write)
            acknowledged = _first_acknowledged(observed.adds)
            in_order = sorted(acknowledged.values(), key=completion_position)
            ends = [completion_position(write) for write in in_order]
            for read in observed.reads:
                writes = (first_writes[each] for each in read.shown if each in first_writes)
                latest = max(writes, key=lambda write: write.began, default=None)
                required_count = 0 if latest is None else bisect_left(ends, latest.began)
                if latest is None or not required_count:
                    continue
                checked += 1
                returned = [acknowledged[each] for each in read.shown if each in acknowledged]
                if sum(write.precedes(latest) for write in returned) < required_count:
                    missing = next(each for each in in_order if identity(each.argument) not in read.shown)
                    headline = (
                        f"This read{key_suffix(read.operation)} returned {to_json(latest.argument)} but not "
                        f"{to_json(missing.argument)}, which was acknowledged before that write began:"
                    )
                    return ScanResult(
                        anomaly=self.violation("write-reordered", headline, missing, latest, read.operation),
                        checked=checked,
                    )
            unexpected = self._find_unexpected(observed, history)
            if unexpected is not None:
                return ScanResult(anomaly=unexpected, checked=checked + 1)
        if FinalReads(history).has_marks:  # final reads must also be complete
            result = Set(adds=self.adds, read=self.read).scan(history)
            if result.anomaly is not None:
                return result
        return self._scan_initial(sets, history) or ScanResult(checked=checked)


def _first_acknowledged(writes: Sequence[Operation]) -> dict[Hashable, Operation]:
    """Return the first acknowledged write of each value."""
    first: dict[Hashable, Operation] = {}
    for write in sorted((each for each in writes if each.outcome is Kind.OK), key=completion_position):
        first.setdefault(identity(write.argument), write)
    return first
