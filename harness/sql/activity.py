"""Whether a run tested isolation at all. A database that aborts everything, or has one client, violates no level."""

from __future__ import annotations

from collections import Counter, defaultdict
from collections.abc import Collection, Iterator, Sequence
from typing import Any, Final

import msgspec

from ...histories.coverage import CoverageEntry
from ...histories.event import Kind, Operation
from ...histories.history import History
from ...histories.queries import single_key_steps
from ...histories.values import Value
from .rows import change_of

COMMITTED_WRITERS_MIN: Final = 20
COMMITTED_WRITERS_PERCENT_MIN: Final = 5
CONTENDED_MIN: Final = 10


class Activity(msgspec.Struct, frozen=True, kw_only=True):
    """The numbers of transactions in a run.

    Attributes:
        ok, fail, info: By outcome.
        writers: Those with a write.
        committed_writers: Those with a write that are ok.
        contended: Those that are ok and overlap another ok one, with a common key that at least one of the two writes.
        rolled_back: Those that failed because the workload rolled them back.
        errors: The others by error message, the most frequent first.
    """

    ok: int
    fail: int
    info: int
    writers: int
    committed_writers: int
    contended: int
    rolled_back: int
    errors: list[tuple[str, int]]


def measure_activity(history: History, rolled_back: Collection[Value] = ()) -> Activity:
    operations = list(history.operations)
    committed = [each for each in operations if each.outcome is Kind.OK]
    failed = sum(each.outcome is Kind.FAIL for each in operations)
    return Activity(
        ok=len(committed),
        fail=failed,
        info=len(operations) - len(committed) - failed,
        writers=sum(bool(_keys(each)[1]) for each in operations),
        committed_writers=sum(bool(_keys(each)[1]) for each in committed),
        contended=_count_contended(committed),
        rolled_back=sum(each.outcome is Kind.FAIL and each.argument in rolled_back for each in operations),
        errors=Counter(
            str(each.error) for each in operations if each.error and each.argument not in rolled_back
        ).most_common(),
    )


def activity_entries(activity: Activity) -> Iterator[CoverageEntry]:
    """Yield an unchecked entry for each way in which the run did too little."""
    if activity.committed_writers < max(COMMITTED_WRITERS_MIN, activity.writers * COMMITTED_WRITERS_PERCENT_MIN / 100):
        error = f"; the most frequent error: {activity.errors[0][0]}" if activity.errors else ""
        yield CoverageEntry(
            kind="run",
            name="commits",
            treatment="unchecked",
            reason=f"only {activity.committed_writers:,} of {activity.writers:,} writing transactions committed{error}",
            remedy="raise --transactions, or lower --clients",
        )
    if activity.contended < CONTENDED_MIN:
        yield CoverageEntry(
            kind="run",
            name="contention",
            treatment="unchecked",
            reason=f"only {activity.contended} committed transactions overlapped a conflicting one",
            remedy="raise --clients or --transactions",
        )


def statement_entries(history: History, rollbacks: Collection[Value]) -> Iterator[CoverageEntry]:
    """Yield an unchecked entry for each kind of statement of the mixed workload that was tried, but never committed."""
    committed, errors = set[str](), defaultdict[str, Counter[str]](Counter)
    for operation in history.operations:
        steps: Any = () if operation.argument in rollbacks else operation.argument
        for kind in (change_of(key) if name == "w" else name for name, key, _ in steps):
            if operation.outcome is Kind.OK:
                committed.add(kind)
            else:
                errors[kind][str(operation.error or "no response")] += 1
    for kind in sorted(errors.keys() - committed):
        yield CoverageEntry(
            kind="run",
            name="statements",
            treatment="unchecked",
            reason=f"no {kind} was committed; the most frequent error: {errors[kind].most_common(1)[0][0]}",
            remedy="check the user's privileges, or pass -w list-append",
        )


def _keys(operation: Operation) -> tuple[set[int], set[int]]:
    """Return the keys that a transaction uses, and those that it writes."""
    steps = single_key_steps(operation.argument)
    return {key for _, key, _ in steps}, {key for kind, key, _ in steps if kind != "r"}


def _count_contended(committed: Sequence[Operation]) -> int:
    contended: set[int] = set()
    running: list[tuple[Operation, set[int], set[int]]] = []
    for operation in committed:
        used, written = _keys(operation)
        running = [each for each in running if (each[0].completion or 0) > operation.invocation]
        for other, other_used, other_written in running:
            if written & other_used or used & other_written:
                contended |= {operation.invocation, other.invocation}
        running.append((operation, used, written))
    return len(contended)
