"""Detection of long forks: two reads that observe two writes in opposite orders."""

from __future__ import annotations

from collections import Counter
from collections.abc import Collection, Hashable, Iterator, Mapping, Sequence
from dataclasses import dataclass
from itertools import combinations
from typing import ClassVar, NamedTuple

from ...histories.event import Kind, Operation
from ...histories.history import History
from ...histories.values import Value, identity, to_json
from ..effects import ActionEffects, Effects
from .invariant import Invariant, ScanResult, malformed, quote, result_of

# --- transactions as Jepsen records them: arrays of `["r", key, value]` and `["w", key, value]`


class TransactionStep(NamedTuple):
    """A read (`r` or `read`) or write (`w` or `write`) in a transaction. A read's value is its result."""

    action: str
    key: Value
    value: Value


def transactions(history: History) -> Iterator[tuple[Operation, Sequence[TransactionStep]]]:
    """Yield each transaction with its steps, taken from its result if it completed and otherwise from its argument.

    Raises:
        MalformedHistory: A step is malformed.
    """
    for operation in history.operations:
        if not isinstance(operation.argument, tuple):
            continue
        is_ok = operation.outcome is Kind.OK
        steps = result_of(operation, history, "results for its steps") if is_ok else operation.argument
        yield operation, [_step(each, operation, history) for each in (steps if isinstance(steps, tuple) else (None,))]


def _step(step: Value, operation: Operation, history: History) -> TransactionStep:
    match step:
        case ("r" | "read", key, value):
            return TransactionStep("r", key, value)
        case ("w" | "write", key, value):
            return TransactionStep("w", key, value)
    hint = 'A transaction is an array of steps such as ["r","x",null] and ["w","x",1]'
    raise malformed(operation, history, "is not a transaction of reads and writes", hint=hint)


class _View(NamedTuple):
    """What one transaction observed.

    Attributes:
        read: The transaction.
        saw_write: For each key that it read and did not write itself, whether it saw the key's write.
        names: Each key's value, by its `identity`.
    """

    read: Operation
    saw_write: Mapping[Hashable, bool]
    names: Mapping[Hashable, Value]


@dataclass(frozen=True, kw_only=True)
class LongFork(Invariant):
    """Checks that no read sees the write of x but not of y while another sees the write of y but not of x.

    Each key must start as null and be written at most once; otherwise the checker does not apply. Reads that share two
    keys are compared. O(n + v k^2) for v distinct views of at most k keys. Parallel snapshot isolation allows long
    forks; snapshot isolation and prefix consistency forbid them.
    """

    name: ClassVar[str] = "long-fork"
    rule: ClassVar[str] = "All reads must observe any two writes in the same order."
    requires: ClassVar[str] = "pair of reads of the same two keys"
    needs_real_time = False
    """The rule depends only on the values read, not on their order."""

    def _effects(self) -> Effects:
        return ActionEffects()

    def scan(self, history: History) -> ScanResult:
        writers: dict[Hashable, Operation] = {}
        views: dict[Hashable, _View] = {}
        read_counts: Counter[frozenset[Hashable]] = Counter()
        for operation, steps in transactions(history):
            if operation.outcome is Kind.FAIL:
                continue
            written_keys = dict.fromkeys(identity(step.key) for step in steps if step.action == "w")
            for name in written_keys:
                writer = writers.setdefault(name, operation)
                if writer is not operation:
                    return ScanResult(
                        undecided_reason=f"not applicable: a key is written twice, by {quote(writer)}, and {quote(operation)}"
                    )
            if operation.outcome is not Kind.OK:
                continue
            saw_write = {
                identity(step.key): step.value is not None
                for step in steps
                if step.action == "r" and identity(step.key) not in written_keys
            }
            if len(saw_write) > 1:
                view = frozenset(saw_write.items())
                views.setdefault(view, _View(operation, saw_write, {identity(step.key): step.key for step in steps}))
                read_counts[frozenset(saw_write)] += 1
        return self._compare(tuple(views.values()), writers, _count_comparable(read_counts))

    def _compare(self, views: Collection[_View], writers: Mapping[Hashable, Operation], checked: int) -> ScanResult:
        """Find the first two views that order two writes oppositely."""
        order: dict[tuple[Hashable, Hashable], _View] = {}
        for view in views:
            seen = [key for key, saw_write in view.saw_write.items() if saw_write]
            missed = [key for key, saw_write in view.saw_write.items() if not saw_write]
            for first in seen:
                for second in missed:
                    order.setdefault((first, second), view)
                    other = order.get((second, first))
                    if other is not None:
                        x, y = to_json(other.names[second]), to_json(other.names[first])
                        headline = f"One read saw the write of {x} but not of {y}; the other saw the write of {y} but not of {x}:"
                        writes = [writers[key] for key in (second, first) if key in writers]
                        return ScanResult(
                            anomaly=self.violation("long-fork", headline, *writes, other.read, view.read),
                            checked=checked,
                        )
        return ScanResult(checked=checked, evidence={"views": len(views)})


def _count_comparable(read_counts: Counter[frozenset[Hashable]]) -> int:
    """Return the number of reads that share two keys with another read, given the read count of each key set."""
    pairs: Counter[frozenset[Hashable]] = Counter()
    for group, count in read_counts.items():
        for pair in combinations(group, 2):
            pairs[frozenset(pair)] += count
    return sum(
        count
        for group, count in read_counts.items()
        if any(pairs[frozenset(pair)] > 1 for pair in combinations(group, 2))
    )
