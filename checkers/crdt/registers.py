"""Registers with concurrent writes: the last one by timestamp, or all that nobody has overwritten knowingly.

Both are those of Shapiro and others, A comprehensive study of convergent and commutative replicated data types, 2011,
section 3.2.
"""

from __future__ import annotations

from collections.abc import Collection, Hashable, Iterator, Mapping, Sequence
from dataclasses import dataclass
from itertools import islice, product
from typing import Any, Final

from ...histories.values import Value, identity, same, to_json
from ..verdict import Anomaly, Objection
from .execution import CrdtExecution, LocalOperation
from .judging import OfReads, elements_of, no_collection

CHOICES_MAX: Final = 1_000
"""How many ways are tried to explain equal values by pending writes; beyond, nobody knows."""


@dataclass(frozen=True, kw_only=True)
class LastWriterWins(OfReads):
    """Reads return the write with the largest timestamp that they saw; the initial value where they saw none. O(n) each.

    A new timestamp is larger than those of all writes that its replica had seen (section 3.2.1: timestamps are consistent
    with causality). Otherwise it may lose to a write that it was to replace. A remove writes the initial value.
    """

    write: str = "write"
    remove: str = "remove"
    initial: Value = None
    name = "last-writer-wins"

    def doubt(self, execution: CrdtExecution) -> str:
        """Timestamps have to be there, of one kind, and different."""
        stamps: dict[Any, LocalOperation] = {}
        first: LocalOperation | None = None
        for write in self._writes(execution):
            first = first or write
            if _kind(write.timestamp) is None:
                return f"not applicable: {write} has no timestamp that can be put in order"
            if _kind(write.timestamp) != _kind(first.timestamp):
                return f"not applicable: {first} and {write} have timestamps of two kinds"
            other = stamps.setdefault(_order(write), write)
            if other is not write:
                return f"not applicable: {other} and {write} have the timestamp {to_json(write.timestamp)}"
        return ""

    def look_at_updates(self, execution: CrdtExecution) -> Anomaly | None:
        """A timestamp that is no larger than one that its replica had seen."""
        kinds = {_kind(write.timestamp) for write in self._writes(execution)}
        if None in kinds or len(kinds) > 1:
            return None  # nobody knows which is larger
        for write in self._writes(execution):
            seen = None if write.is_pending else self._not_before(write, execution)
            if seen is not None:
                return Anomaly(
                    kind="timestamp-of-the-past",
                    story=(
                        f"{write} has the timestamp {to_json(write.timestamp)}",
                        f"Its replica had seen {seen}, with the timestamp {to_json(seen.timestamp)}",
                        "A new timestamp has to be larger than all that were seen: this write loses to what it replaces",
                    ),
                )
        return None

    def look(self, execution: CrdtExecution, read: LocalOperation) -> Objection:
        """What there is to say against a read."""
        writes = execution.seen_by(read, self.write, self.remove)
        last = max((write for write in writes if not write.is_pending), key=_order, default=None)
        if same(self._value(last), read.result):
            return None
        later = [write for write in writes if write.is_pending and (last is None or _order(write) > _order(last))]
        if any(same(self._value(each), read.result) and not self._not_before(each, execution) for each in later):
            return None
        why = f"The last write that it saw is {last}, at {to_json(last.timestamp)}" if last else "It saw no write"
        others = ", or what one of those wrote" if later else ""
        return Anomaly(
            kind="not-the-last-write",
            story=(
                f"{read}",
                why,
                *([f"{len(later)} later ones that it saw are pending, and may count or not"] if later else []),
                f"So it has to return {to_json(self._value(last))}{others}",
            ),
        )

    def _writes(self, execution: CrdtExecution) -> tuple[LocalOperation, ...]:
        return execution.updates(self.write, self.remove)

    def _value(self, write: LocalOperation | None) -> Value:
        return self.initial if write is None or write.action == self.remove else write.argument

    def _not_before(self, write: LocalOperation, execution: CrdtExecution) -> LocalOperation | None:
        """The last write that its replica had seen, where the timestamp of this one is no larger."""
        seen = (each for each in execution.seen_by(write, self.write, self.remove) if not each.is_pending)
        last = max(seen, key=_order, default=None)
        return last if last is not None and _order(last) >= _order(write) else None


def _order(write: LocalOperation) -> Any:
    return write.timestamp


def _kind(timestamp: Value) -> Any:
    """What timestamps must have in common to be compared: numbers, texts, or arrays of these, such as (time, node)."""
    match timestamp:
        case bool() | None:
            return None
        case int() | float():
            return float
        case str():
            return str
        case tuple():
            kinds = tuple(map(_kind, timestamp))
            return None if None in kinds else kinds
    return None


@dataclass(frozen=True, kw_only=True)
class MultiValue(OfReads):
    """Reads return the values of all writes that they saw and that no other write that they saw had seen.

    Each value once or as often as it was written, in any order. A remove overwrites what it had seen, and has no value.
    Before the first write there is nothing, or null alone (specification 10 begins with that).
    O(n + what the writes seen had seen) for each read.
    """

    write: str = "write"
    remove: str = "remove"
    name = "multi-value-register"

    def look(self, execution: CrdtExecution, read: LocalOperation) -> Objection:
        """What there is to say against a read."""
        result = elements_of(read)
        if result is None:
            return no_collection(read)
        writes = execution.seen_by(read, self.write, self.remove)
        settled = [write for write in writes if not write.is_pending]
        shown = {identity(value): value for value in result}
        if not settled and result == (None,):
            return None
        current = self._current(settled)
        missing = next((write for value, write in current.items() if value not in shown), None)
        extra = [value for value in shown if value not in current]
        if missing is None and not extra:
            return None
        pending = len(writes) - len(settled)
        explained = self._is_explained(shown, writes) if pending else False
        if explained is None:
            return f"{read}: too many equal values of pending writes to tell whether some of them explain it"
        if explained:
            return None
        told = [f"{pending} more that it saw are pending, and no choice of them explains it"] if pending else []
        if missing is not None:
            why = "No other write that it saw had seen that one" + (", but for pending ones" if pending else "")
            return Anomaly(kind="missing-sibling", story=(f"{read}", f"It saw {missing}", why, *told))
        return Anomaly(kind="stale-sibling", story=(f"{read}", *self._why_not(extra[0], writes), *told))

    def _current(self, writes: Sequence[LocalOperation]) -> Mapping[Hashable, LocalOperation]:
        """By value, a write that none of the others had seen."""
        overwritten = _seen(writes)
        return {
            identity(write.argument): write
            for write in writes
            if write.id not in overwritten and write.action == self.write
        }

    def _is_explained(self, shown: Collection[Hashable], writes: Sequence[LocalOperation]) -> bool | None:
        """Whether some of the pending writes, with all others, leave just these values. None: too many ways to try.

        For each value one write has to stand that nothing overwrites. With these chosen, every pending write that
        overwrites none of them does no harm, unless it shows a value that is not there; so all others are taken.
        """
        overwritten = _seen([write for write in writes if not write.is_pending])
        standing: dict[Hashable, list[LocalOperation]] = {value: [] for value in shown}
        for write in writes:
            value = identity(write.argument)
            if write.action == self.write and value in standing and write.id not in overwritten:
                standing[value].append(write)
        ways: Iterator[tuple[LocalOperation, ...]] = product(*standing.values())
        if any(self._suffices(chosen, shown, writes) for chosen in islice(ways, CHOICES_MAX)):
            return True
        return None if next(ways, None) else False

    def _suffices(
        self, chosen: Sequence[LocalOperation], shown: Collection[Hashable], writes: Sequence[LocalOperation]
    ) -> bool:
        needed = {write.id for write in chosen}
        taken = [write for write in writes if write.id in needed or not write.is_pending or not needed & write.visible]
        while True:
            overwritten = _seen(taken)
            extra = {
                write.id: write
                for write in taken
                if write.action == self.write and write.id not in overwritten and identity(write.argument) not in shown
            }
            if not extra:
                return not needed & overwritten
            if not all(write.is_pending for write in extra.values()):
                return False
            taken = [write for write in taken if write.id not in extra]

    def _why_not(self, value: Any, writes: list[LocalOperation]) -> tuple[str, ...]:
        mine = next((each for each in writes if each.action == self.write and identity(each.argument) == value), None)
        if mine is None:
            return ("It saw no write of one of its values",)
        later = next((write for write in writes if mine.id in write.visible and not write.is_pending), None)
        if later is None:
            return (f"One of its values was written by {mine}",)
        return (f"It saw {later}", f"That write had seen, and so has overwritten, {mine}")


def _seen(writes: Sequence[LocalOperation]) -> frozenset[Hashable]:
    return frozenset[Hashable]().union(*(write.visible for write in writes))
