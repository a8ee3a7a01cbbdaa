"""Which operation wrote a value and which ones saw it, for the built-in models whose reads return written values.

This shows how many acknowledged writes were lost, and whether data went around a partition.
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Iterator, Sequence
from typing import Any, Final, TypeAlias

from ...histories.event import Kind, Operation
from ...histories.values import identity
from ...specs.model import Model
from ...specs.objects.cell import present

Item: TypeAlias = tuple[Any, Any]
"""A key and a value, both as identities."""

_OVERWRITING: Final = frozenset({"cells", "cache", "transactions"})
_REMOVING: Final = frozenset({"container", "priority-queue", "blocking-queue"})
_WORKLOADS: Final = _OVERWRITING | _REMOVING | {"isolation", "log", "set"}
_WRITES: Final = frozenset({"write", "put", "set", "add", "append", "enqueue", "push", "push_back", "push_front"})
_READS: Final = frozenset({"read", "get", "peek", "dequeue", "pop", "pop_back", "pop_front"})
_NOTHING: Final = identity(None)


class DataFlow:
    """The flow of values in a history. Values that were written to a key more than once are ignored.

    Attributes:
        writers: The operation that wrote each item, unless it failed.
    """

    def __init__(self, operations: Sequence[Operation], model: Model[Any]) -> None:
        self._workload = getattr(model, "workload", "")
        self._appends = getattr(model, "write_kind", "w") != "w"
        self._operations = operations if self._workload in _WORKLOADS else ()
        by_item: defaultdict[Item, list[Operation]] = defaultdict(list)
        for operation in self._operations:
            for item in _written(operation) if operation.outcome is not Kind.FAIL else ():
                by_item[item].append(operation)
        self.writers = {item: each[0] for item, each in by_item.items() if len(each) == 1 and item[1] != _NOTHING}

    def seen_by(self, operation: Operation) -> Iterator[Item]:
        """Yield the items in the result of an operation."""
        if operation.outcome is not Kind.OK or not self._operations:
            return
        key, result = operation.key, present(operation.result)
        if operation.action == "txn":
            for kind, step_key, value in _steps(result):
                if kind == "r":
                    values = value if self._appends and isinstance(value, tuple) else (value,)
                    yield from (_item(step_key, each) for each in values or (None,))
        elif operation.action == "contains":
            yield from [_item(key, operation.argument)] if result else ()
        elif operation.action in _READS:
            values = result if self._workload == "set" and isinstance(result, tuple) else (result,)
            yield from (_item(key, each) for each in values)

    def lost_writes(self, final_ns: int) -> list[Operation]:
        """Return the acknowledged writes that no final read shows, and that nothing could have replaced or removed."""
        return [] if self.indeterminate_removals else self.missing_writes(final_ns)

    @property
    def acknowledged_writes(self) -> int:
        """The number of successful operations that wrote a value."""
        return sum(each.outcome is Kind.OK and any(_written(each)) for each in self._operations)

    def disagreeing_reads(self, final_ns: int) -> list[Operation]:
        """Return one final read for each call that returned different values on different nodes."""
        first: dict[Any, frozenset[Item]] = {}
        disagreeing: dict[Any, Operation] = {}
        for read in self._final_reads(final_ns) if self._workload not in _REMOVING else ():
            call, seen = identity((read.action, read.key, present(read.argument))), frozenset(self.seen_by(read))
            if first.setdefault(call, seen) != seen:
                disagreeing[call] = read
        return list(disagreeing.values())

    def _final_reads(self, final_ns: int) -> list[Operation]:
        return [each for each in self._operations if each.outcome is Kind.OK and (each.invoked_ns or 0) >= final_ns]

    @property
    def indeterminate_removals(self) -> int:
        """The number of removals from a queue or stack that may have taken an element without returning it."""
        removals = (each for each in self._operations if each.action in _READS - {"peek"})
        return sum(each.outcome is Kind.INFO for each in removals) if self._workload in _REMOVING else 0

    def missing_writes(self, final_ns: int) -> list[Operation]:
        """Return the lost writes, together with those that an indeterminate removal may have taken."""
        finals = self._final_reads(final_ns)
        reads = self._operations if self._workload in _REMOVING else finals
        shown = {item for each in reads if each.action != "peek" for item in self.seen_by(each)}
        missing = {item: each for item, each in self.writers.items() if each.outcome is Kind.OK and item not in shown}
        if self._workload in _OVERWRITING or (self._workload == "isolation" and not self._appends):
            lost = self._not_overwritten(missing, shown) if self._workload != "cache" else []
        elif self._workload in _REMOVING:
            is_drained = any(each.action != "peek" and present(each.result) is None for each in finals)
            lost = list(missing.values()) if is_drained else []
        else:
            removed = {_item(each.key, each.argument) for each in self._operations if each.action == "remove"}
            lost = [write for item, write in missing.items() if item not in removed]
        return list({each.invocation: each for each in lost}.values()) if finals else []

    def _not_overwritten(self, missing: dict[Item, Operation], shown: set[Item]) -> list[Operation]:
        """Return the writes that began after the final value of their key had been written."""
        deletes: defaultdict[Any, list[Operation | None]] = defaultdict(list)
        for each in self._operations:
            if each.action == "delete" and each.outcome is not Kind.FAIL:
                deletes[identity(each.key)].append(each)
        latest: dict[Any, float] = {}
        for key, value in shown:
            for source in deletes[key] if value == _NOTHING else [self.writers.get((key, value))]:
                end_ns = (source.completed_ns or 0) if source and source.outcome is Kind.OK else float("inf")
                latest[key] = max(latest.get(key, 0), end_ns)
            latest.setdefault(key, 0)
        return [write for (key, _), write in missing.items() if latest.get(key, float("inf")) < (write.invoked_ns or 0)]


def _written(operation: Operation) -> Iterator[Item]:
    argument = present(operation.argument)
    if operation.action == "txn":
        yield from (_item(key, value) for kind, key, value in _steps(argument) if kind != "r")
    elif operation.action == "cas" and isinstance(argument, tuple) and operation.result is True:
        yield _item(operation.key, argument[-1])
    elif operation.action in _WRITES and operation.result is not False:
        yield _item(operation.key, argument)


def _steps(value: Any) -> list[tuple[Any, ...]]:
    return [step for step in value if isinstance(step, tuple) and len(step) == 3] if isinstance(value, tuple) else []


def _item(key: Any, value: Any) -> Item:
    return identity(key), identity(present(value))
