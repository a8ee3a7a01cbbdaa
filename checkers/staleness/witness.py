"""What shows that reads are no staler than said, and the checks of it. They share nothing with the checkers.

All of them re-read the operations of the history; none trusts who read from whom.
"""

from __future__ import annotations

from collections.abc import Iterable, Iterator, Mapping
from dataclasses import dataclass
from typing import Any, Final, NamedTuple, TypeAlias

import numpy as np
import numpy.typing as npt
from msgspec.structs import replace

from ...histories.event import Kind, Missing, Operation
from ...histories.history import History
from ...histories.values import Value, identity
from ..reads_from.traced import READS, WRITES
from .registers import END, START

Entries: TypeAlias = npt.NDArray[np.int64]
"""Indices of invocations. A number below 0 stands for a write outside of the history, which may have been at any time: -1 for
the last of those that the witness names."""


_IS_WRITE: Final = frozenset({"w", ":w"})


class Access(NamedTuple):
    """What an operation says of its one register: what it saw there of others, and what it left there (in a tuple)."""

    key: Value
    seen: tuple[Value, ...]
    left: tuple[Value, ...]


class Faulty(Exception):
    """A witness does not show what it should."""


@dataclass(frozen=True, eq=False)
class Orders:
    """An order of the operations on each register in which every read finds its value among the last `k` ones.

    Attributes:
        orders: of each register.
        k: 1 in a linearization.
        delta_ns: how far reads may be moved back, by the times of events; None where places tell the order.
        started: what registers held at first, where the history does not say it.
        outside: what was written outside of the history.
    """

    orders: tuple[tuple[Value, Entries], ...]
    k: int = 1
    delta_ns: int | None = None
    started: tuple[tuple[Value, Value], ...] = ()
    outside: tuple[Value, ...] = ()

    def recheck(self, history: History) -> None:
        """O(n k).

        Raises:
            Faulty: an operation is missing, or stands after one that began when it had ended, or reads what is too old.
        """
        found = _by_register(history)
        for key, order in self.orders:
            held = _held_at_first(history, key, self.started)
            mine = found.pop(identity(key), {})
            _check_complete(order, mine)
            self._check(order, mine, history, held)
        _nothing_left(found)

    def _check(self, order: Entries, mine: Mapping[int, Operation], history: History, held: Value) -> None:
        values, latest = [identity(held)], START
        for entry in order.tolist():
            if entry < 0:
                values.append(identity(self.outside[entry]))
                continue
            operation = mine[entry]
            told = tell(operation)
            began, ended = span(operation, history, self.delta_ns)
            if ended < latest:
                raise Faulty(f"{operation} had ended before another began that stands in front of it")
            latest = max(latest, began)
            for value in told.seen:
                if identity(value) not in values[-self.k :]:
                    raise Faulty(f"{operation} finds no such value among the last {self.k}")
            values += map(identity, told.left)


@dataclass(frozen=True, eq=False)
class Arbitration:
    """An order of the writes of each register, in real time, that suits all reads.

    A read sees every write that returned more than `bound_ns` before it began, and returns the last that it sees.

    Attributes:
        orders: of each register, writes alone.
        bound_ns: how long a write may go unseen.
        started: what registers held at first, where the history does not say it.
        outside: what was written outside of the history.
    """

    orders: tuple[tuple[Value, Entries], ...]
    bound_ns: int
    started: tuple[tuple[Value, Value], ...] = ()
    outside: tuple[Value, ...] = ()

    def recheck(self, history: History) -> None:
        """O(n).

        Raises:
            Faulty: a write is missing, or out of order; a read returns what is arbitrated before a write that it must see, or what was
                written more than the bound after it.
        """
        found = _by_register(history)
        for key, order in self.orders:
            mine = found.pop(identity(key), {})
            _check_complete(order, {index: each for index, each in mine.items() if tell(each).left})
            held = _held_at_first(history, key, self.started)
            self._check(order, mine, history, held)
        _nothing_left({key: mine for key, mine in found.items() if any(tell(each).seen for each in mine.values())})

    def _check(self, order: Entries, mine: Mapping[int, Operation], history: History, held: Value) -> None:
        written: dict[Any, tuple[int, int]] = {}
        earliest = END
        for entry in order[::-1].tolist():
            value, began, ended = self._write(entry, mine, history)
            if earliest < began:
                raise Faulty("a write stands after one that began when it had ended")
            written[identity(value)] = began, earliest
            earliest = min(earliest, ended)
        written.setdefault(identity(held), (START, earliest))
        for operation in filter(_counts, mine.values()):
            for value in tell(operation).seen:
                began, ended = span(operation, history, 0)
                write_began, later_ended = written[identity(value)]
                if later_ended + self.bound_ns < began:
                    raise Faulty(f"{operation} does not see a write that is arbitrated after what it returned")
                if ended + self.bound_ns < write_began:
                    raise Faulty(f"{operation} returned what was written later, and that write must see it")

    def _write(self, entry: int, mine: Mapping[int, Operation], history: History) -> tuple[Value, int, int]:
        if entry < 0:
            return self.outside[entry], START, END
        return (tell(mine[entry]).left[0], *span(mine[entry], history, 0))


@dataclass(frozen=True, eq=False)
class ReadSources:
    """Which write every read returned: reads, and the source of each, START for what was there at first.

    Reads that nothing is demanded of are not in it.
    """

    reads: Entries
    sources: Entries
    started: tuple[tuple[Value, Value], ...] = ()
    outside: tuple[Value, ...] = ()

    def recheck(self, history: History) -> None:
        """O(n log n): along real time, with the latest beginning of a write that has ended.

        Raises:
            Faulty: a read does not return what its write wrote, or had ended before, or something came in between.
        """
        begun_at = {operation.invocation: operation for operation in _operations(history)}
        latest = _latest_before(history, self.reads.tolist())
        for reader, source in zip(self.reads.tolist(), self.sources.tolist(), strict=True):
            read = begun_at[reader]
            told = tell(read)
            seen = {identity(value) for value in told.seen}
            if source == START:
                value, ended = _held_at_first(history, told.key, self.started), START
            elif source < 0:
                value, ended = self.outside[source], END
            else:
                value, ended = tell(begun_at[source]).left[0], _or_end(begun_at[source].ended)
                if read.precedes(begun_at[source]):
                    raise Faulty(f"{read} had ended before {begun_at[source]} began")
            if seen != {identity(value)}:
                raise Faulty(f"{read} does not return what its source wrote")
            if ended < latest[reader]:
                raise Faulty(f"{read} returned what had been overwritten before it began")


def _latest_before(history: History, readers: Iterable[int]) -> dict[int, int]:
    """For each of these reads, the latest beginning of a write of its register that had ended when it began."""
    wanted, latest, found = set(readers), dict[Any, int](), dict[int, int]()
    operations = tuple(_operations(history))
    moments = [(each.began, each) for each in operations if each.invocation in wanted]
    moments += [(each.ended, each) for each in operations if each.ended is not None and _counts(each)]
    for place, operation in sorted(moments, key=lambda moment: moment[0]):
        told = tell(operation)
        if place == operation.began:
            found[operation.invocation] = latest.get(identity(told.key), START)
        elif told.left:
            latest[identity(told.key)] = max(latest.get(identity(told.key), START), operation.began)
    return found


def observed(operation: Operation, history: History) -> Operation:
    """The operation without the reads of null in a transaction, where these observe nothing."""
    if operation.action != "txn" or operation.outcome is not Kind.OK or history.header.nil_read != "unknown":
        return operation
    steps: Any = operation.argument if isinstance(operation.result, Missing) else operation.result
    return replace(operation, result=tuple(step for step in steps if step[0] in _IS_WRITE or step[2] is not None))


def tell(operation: Operation) -> Access:
    """What an operation says of its register; a pending read says nothing of what it saw."""
    is_ok = operation.outcome is Kind.OK and not isinstance(operation.result, Missing)
    if operation.action in READS:
        return Access(operation.key, (operation.result,) if is_ok else (), ())  # type: ignore[arg-type]
    if operation.action in WRITES:
        return Access(operation.key, (), (operation.argument,))
    if operation.action == "delete":
        return Access(operation.key, (), (None,))
    if operation.action == "cas":
        pair: Any = operation.argument
        return Access(operation.key, (pair[0],), (pair[1],))
    return _tell_steps(operation.result if is_ok else operation.argument, is_ok=is_ok)


def _tell_steps(steps: Any, *, is_ok: bool) -> Access:
    """All steps that say something have one key; what it read after it had written was its own."""
    register, seen, left = None, list[Value](), tuple[Value, ...]()
    for kind, key, value in steps:
        if kind in _IS_WRITE:
            register, left = key, (value,)
        elif is_ok:
            register = key
            seen += () if left else (value,)
    return Access(register, tuple(seen), left)


def span(operation: Operation, history: History, delta_ns: int | None) -> tuple[int, int]:
    """When it was open: places, or with a bound times in ns, with its reads moved back by the bound."""
    if delta_ns is None:
        return operation.began, _or_end(operation.ended)
    assert operation.invoked_ns is not None, "bounds are measured where events have times"
    error = history.header.clock_error_ns or 0
    began = operation.invoked_ns - error - (delta_ns if tell(operation).seen else 0)
    if operation.is_pending or operation.completed_ns is None:
        return began, END
    return began, operation.completed_ns + error


def _operations(history: History) -> Iterator[Operation]:
    return (observed(operation, history) for operation in history.operations)


def _or_end(place: int | None) -> int:
    return END if place is None else place


def _counts(operation: Operation) -> bool:
    """Whether it took effect for certain."""
    return operation.outcome is Kind.OK


def _by_register(history: History) -> dict[Any, dict[int, Operation]]:
    """The operations that may have taken effect, by register; not those that say nothing."""
    found: dict[Any, dict[int, Operation]] = {}
    tells_null = history.header.nil_read != "unknown"
    for operation in _operations(history):
        told = tell(operation)
        says_something = told.left or any(value is not None or tells_null for value in told.seen)
        if operation.outcome is not Kind.FAIL and says_something:
            found.setdefault(identity(told.key), {})[operation.invocation] = operation
    return found


def _held_at_first(history: History, key: Value, started: Iterable[tuple[Value, Value]]) -> Value:
    for register, value in started:
        if identity(register) == identity(key):
            return value
    return None if isinstance(history.header.initial, Missing) else history.header.initial


def _check_complete(order: Entries, operations: Mapping[int, Operation]) -> None:
    placed = order[order >= 0].tolist()
    if len(set(placed)) < len(placed):
        raise Faulty("an operation is in it twice")
    for index in placed:
        if index not in operations:
            raise Faulty(f"event {index} begins no operation of this register")
    known = set(placed)
    for index, operation in operations.items():
        if _counts(operation) and index not in known:
            raise Faulty(f"it leaves out {operation}")


def _nothing_left(operations: Mapping[Any, Mapping[int, Operation]]) -> None:
    for mine in operations.values():
        for operation in mine.values():
            if _counts(operation):
                raise Faulty(f"it leaves out {operation}")
