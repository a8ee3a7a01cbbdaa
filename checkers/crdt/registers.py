"""The specifications of the last-writer-wins register and the multi-value register.

Source: Shapiro et al., "A comprehensive study of convergent and commutative replicated data types" (2011), section 3.2.
"""

from __future__ import annotations

from collections import Counter
from collections.abc import Collection, Hashable, Iterator, Mapping, Sequence
from dataclasses import dataclass
from itertools import islice, product
from typing import Any, Final

from ...histories.values import Value, identity, same, to_json
from ..verdict import Anomaly, CheckResult
from .execution import CrdtExecution, LocalOperation
from .specification import CrdtSpecification, elements_of, not_a_collection_reason

CHOICES_MAX: Final = 1_000
"""The maximum number of assignments of returned values to writes to try before a read is undecided."""


@dataclass(frozen=True, kw_only=True)
class LastWriterWins(CrdtSpecification):
    """LWW register: a read returns the visible write with the largest timestamp, or the initial value if there is none.

    A write's timestamp must exceed those of all writes visible to it (section 3.2.1: timestamps are consistent with
    causality). Otherwise it could lose to a write that it should replace. A remove writes the initial value.

    Cost: O(n) per read.
    """

    write: str = "write"
    remove: str = "remove"
    initial: Value = None
    name = "last-writer-wins"

    def inapplicable_reason(self, execution: CrdtExecution) -> str:
        """Return a reason if timestamps are missing, incomparable or not unique."""
        by_timestamp: dict[Any, LocalOperation] = {}
        first: LocalOperation | None = None
        for write in self._writes(execution):
            first = first or write
            if _timestamp_type(write.timestamp) is None:
                return f"not applicable: {write} has no comparable timestamp"
            if _timestamp_type(write.timestamp) != _timestamp_type(first.timestamp):
                return f"not applicable: {first} and {write} have timestamps of different types"
            other = by_timestamp.setdefault(_timestamp(write), write)
            if other is not write:
                return f"not applicable: {other} and {write} have the same timestamp {to_json(write.timestamp)}"
        return ""

    def check_updates(self, execution: CrdtExecution) -> Anomaly | None:
        """Check that each write's timestamp exceeds those of the writes visible to it."""
        types = {_timestamp_type(write.timestamp) for write in self._writes(execution)}
        if None in types or len(types) > 1:
            return None  # the timestamps are incomparable
        for write in self._writes(execution):
            superseding = None if write.is_pending else self._superseding_write(write, execution)
            if superseding is not None:
                return Anomaly(
                    kind="timestamp-of-the-past",
                    explanation=(
                        f"{write} has the timestamp {to_json(write.timestamp)}",
                        f"Its replica had seen {superseding}, with the timestamp {to_json(superseding.timestamp)}",
                        "A new timestamp must exceed all visible ones, or the write loses to a value that it should replace",
                    ),
                )
        return None

    def check_read(self, execution: CrdtExecution, read: LocalOperation) -> CheckResult:
        """Check that the read returned the latest visible write, or a later pending one."""
        writes = execution.seen_by(read, self.write, self.remove)
        last = max((write for write in writes if not write.is_pending), key=_timestamp, default=None)
        if same(self._value(last), read.result):
            return None
        later = [
            write for write in writes if write.is_pending and (last is None or _timestamp(write) > _timestamp(last))
        ]
        if any(same(self._value(each), read.result) and not self._superseding_write(each, execution) for each in later):
            return None
        why = f"The last write that it saw is {last}, at {to_json(last.timestamp)}" if last else "It saw no write"
        others = ", or the value of one of those" if later else ""
        return Anomaly(
            kind="not-the-last-write",
            explanation=(
                f"{read}",
                why,
                *([f"{len(later)} later writes that it saw are pending and may or may not count"] if later else []),
                f"So it must return {to_json(self._value(last))}{others}",
            ),
        )

    def _writes(self, execution: CrdtExecution) -> tuple[LocalOperation, ...]:
        return execution.updates(self.write, self.remove)

    def _value(self, write: LocalOperation | None) -> Value:
        return self.initial if write is None or write.action == self.remove else write.argument

    def _superseding_write(self, write: LocalOperation, execution: CrdtExecution) -> LocalOperation | None:
        """Return the latest write visible to `write` if its timestamp is not smaller than that of `write`."""
        seen = (each for each in execution.seen_by(write, self.write, self.remove) if not each.is_pending)
        last = max(seen, key=_timestamp, default=None)
        return last if last is not None and _timestamp(last) >= _timestamp(write) else None


def _timestamp(write: LocalOperation) -> Any:
    return write.timestamp


def _timestamp_type(timestamp: Value) -> Any:
    """Return the timestamp's comparison type: number, string, or a tuple such as (time, node). None if it has none."""
    match timestamp:
        case bool() | None:
            return None
        case int() | float():
            return float
        case str():
            return str
        case tuple():
            types = tuple(map(_timestamp_type, timestamp))
            return None if None in types else types
    return None


@dataclass(frozen=True, kw_only=True)
class MultiValue(CrdtSpecification):
    """Multi-value register: a read returns the values of the visible writes that no other visible write had seen.

    The values may be in any order, and each may appear once or as often as it was written. A remove overwrites the
    writes visible to it and has no value. Before the first write, the result is empty or a single null (the initial
    value in specification 10).

    Cost: O(n + total size of the visible writes' `visible` sets) per read.
    """

    write: str = "write"
    remove: str = "remove"
    name = "multi-value-register"

    def check_read(self, execution: CrdtExecution, read: LocalOperation) -> CheckResult:
        """Check that the read returned exactly the values that have not been overwritten."""
        result = elements_of(read)
        if result is None:
            return not_a_collection_reason(read)
        writes = execution.seen_by(read, self.write, self.remove)
        completed = [write for write in writes if not write.is_pending]
        returned = {identity(value): value for value in result}
        if not completed and result == (None,):
            return None
        written = Counter(identity(write.argument) for write in writes if write.action == self.write)
        if any(count > max(1, written[value]) for value, count in Counter(map(identity, result)).items()):
            return Anomaly("repeated-sibling", (f"{read}", "It returns a value more often than it was written"))
        current = self._surviving_writes(completed)
        missing = next((write for value, write in current.items() if value not in returned), None)
        extra = [value for value in returned if value not in current]
        if missing is None and not extra:
            return None
        pending = len(writes) - len(completed)
        explained = self._is_explained(returned, writes) if pending else False
        if explained is None:
            return (
                f"{read}: too many pending writes with equal values to determine whether a subset explains the result"
            )
        if explained:
            return None
        pending_lines = (
            [f"{pending} more writes that it saw are pending, and no subset of them explains the result"]
            if pending
            else []
        )
        if missing is not None:
            why = "No other write that it saw overwrites that one" + (", except pending ones" if pending else "")
            return Anomaly(kind="missing-sibling", explanation=(f"{read}", f"It saw {missing}", why, *pending_lines))
        return Anomaly(
            kind="stale-sibling", explanation=(f"{read}", *self._explain_stale(extra[0], writes), *pending_lines)
        )

    def _surviving_writes(self, writes: Sequence[LocalOperation]) -> Mapping[Hashable, LocalOperation]:
        """Return, for each value, a write of it that none of the other writes had seen."""
        overwritten = _overwritten_ids(writes)
        return {
            identity(write.argument): write
            for write in writes
            if write.id not in overwritten and write.action == self.write
        }

    def _is_explained(self, returned: Collection[Hashable], writes: Sequence[LocalOperation]) -> bool | None:
        """Return whether some subset of the pending writes leaves exactly the values `returned`, or None at the limit.

        Each value needs one surviving write. Once these are chosen, a pending write that overwrites none of them is
        harmless unless it contributes a value that was not returned, so all other pending writes are included.
        """
        overwritten = _overwritten_ids([write for write in writes if not write.is_pending])
        survivors: dict[Hashable, list[LocalOperation]] = {value: [] for value in returned}
        for write in writes:
            value = identity(write.argument)
            if write.action == self.write and value in survivors and write.id not in overwritten:
                survivors[value].append(write)
        assignments: Iterator[tuple[LocalOperation, ...]] = product(*survivors.values())
        if any(self._can_survive(chosen, returned, writes) for chosen in islice(assignments, CHOICES_MAX)):
            return True
        return None if next(assignments, None) else False

    def _can_survive(
        self, chosen: Sequence[LocalOperation], returned: Collection[Hashable], writes: Sequence[LocalOperation]
    ) -> bool:
        """Return whether some subset of the pending writes lets all `chosen` writes survive, with no extra value."""
        needed = {write.id for write in chosen}
        included = [
            write for write in writes if write.id in needed or not write.is_pending or not needed & write.visible
        ]
        while True:
            overwritten = _overwritten_ids(included)
            extra = {
                write.id: write
                for write in included
                if write.action == self.write
                and write.id not in overwritten
                and identity(write.argument) not in returned
            }
            if not extra:
                return not needed & overwritten
            if not all(write.is_pending for write in extra.values()):
                return False
            included = [write for write in included if write.id not in extra]

    def _explain_stale(self, value: Any, writes: list[LocalOperation]) -> tuple[str, ...]:
        source = next((each for each in writes if each.action == self.write and identity(each.argument) == value), None)
        if source is None:
            return ("It returns a value that no visible write wrote",)
        later = next((write for write in writes if source.id in write.visible and not write.is_pending), None)
        if later is None:
            return (f"One of its values was written by {source}",)
        return (f"It saw {later}", f"That write saw, and therefore overwrote, {source}")


def _overwritten_ids(writes: Sequence[LocalOperation]) -> frozenset[Hashable]:
    return frozenset[Hashable]().union(*(write.visible for write in writes))
