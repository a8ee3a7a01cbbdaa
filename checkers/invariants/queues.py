"""Queue invariants: each dequeued element was enqueued, is dequeued at most as often, and is not lost."""

from __future__ import annotations

from bisect import bisect_right
from collections import Counter
from collections.abc import Hashable, Iterable, Iterator, Sequence
from dataclasses import dataclass
from typing import ClassVar, NamedTuple

from ...histories.event import Kind, Operation
from ...histories.history import History
from ...histories.values import Value, identity, to_json
from ..effects import ActionEffects, Effects
from ..grouping import by_key, by_session, element_of
from ..verdict import Anomaly
from .invariant import (
    QUOTED_MAX,
    Invariant,
    ScanResult,
    completion_position,
    endpoints,
    failed_attempts,
    format_share,
    key_suffix,
    malformed,
    result_of,
)


class _Dequeued(NamedTuple):
    """A dequeued element and the operation that returned it."""

    element: Value
    by: Operation


@dataclass(frozen=True, kw_only=True)
class _QueueInvariant(Invariant):
    """The base class of queue checkers.

    Attributes:
        enqueue: The action that adds its argument to the queue.
        dequeue: The action that removes and returns an element, or returns null if the queue is empty.
        drain: The action that removes all elements and returns them as an array.
    """

    enqueue: str = "enqueue"
    dequeue: str = "dequeue"
    drain: str = "drain"

    requires: ClassVar[str] = "dequeued element"

    def _effects(self) -> Effects:
        return ActionEffects((self.enqueue,), (self.dequeue, self.drain))

    def _queues(self, history: History) -> Iterator[tuple[list[Operation], list[_Dequeued], list[Operation]]]:
        """Yield for each queue the enqueues that did not fail, the dequeued elements, and all dequeues and drains."""
        for group in by_key(history.operations).values():
            enqueues = [each for each in group if each.action == self.enqueue and each.outcome is not Kind.FAIL]
            dequeues = [each for each in group if each.action in {self.dequeue, self.drain}]
            dequeued = [_Dequeued(element, each) for each in dequeues for element in self._elements(each, history)]
            if enqueues or dequeues:
                yield enqueues, dequeued, dequeues

    def sources(self, history: History, operations: Sequence[Operation]) -> Iterable[Operation]:
        """Return the enqueues of the elements that `operations` dequeued."""
        dequeues = [each for each in operations if each.action in {self.dequeue, self.drain}]
        dequeued = {
            (identity(each.key), identity(element)) for each in dequeues for element in self._elements(each, history)
        }
        return [each for each in history.operations if each.action == self.enqueue and element_of(each) in dequeued]

    def extent(self, history: History, anomaly: Anomaly) -> str:
        """Count the dequeued elements that were never enqueued, or those that are duplicates."""
        total = unexpected = duplicates = 0
        for enqueues, dequeued, _ in self._queues(history):
            attempts = Counter(identity(each.argument) for each in enqueues)
            excess = Counter(identity(each.element) for each in dequeued) - attempts
            total += len(dequeued)
            unexpected += sum(count for name, count in excess.items() if name not in attempts)
            duplicates += sum(count for name, count in excess.items() if name in attempts)
        if anomaly.kind == "unexpected-element":
            return format_share(unexpected, total, "dequeued element", "was never enqueued", "were never enqueued")
        is_twice = anomaly.kind == "dequeued-twice"
        return format_share(duplicates * is_twice, total, "dequeued element", "is a duplicate", "are duplicates")

    def _elements(self, operation: Operation, history: History) -> Sequence[Value]:
        if operation.outcome is not Kind.OK:
            return ()
        result = result_of(operation, history, "result")
        if operation.action == self.dequeue:
            return () if result is None else (result,)
        if not isinstance(result, tuple):
            raise malformed(operation, history, "did not return an array of elements")
        return result


@dataclass(frozen=True, kw_only=True)
class Queue(_QueueInvariant):
    """Checks that each dequeued element was enqueued earlier, and at least as often as it is dequeued. O(n log n).

    Attributes:
        fifo: Also check FIFO order per session: an element's dequeue must not complete before the dequeue of an element
            that the session enqueued earlier is invoked. Elements enqueued more than once are ignored.
    """

    fifo: bool = False

    name: ClassVar[str] = "queue"
    rule: ClassVar[str] = "An element must be enqueued before it is dequeued, and is dequeued at most once."

    def scan(self, history: History) -> ScanResult:
        checked = compared = 0
        for enqueues, dequeued, _ in self._queues(history):
            checked += len(dequeued)
            sessions = list(_session_pairs(enqueues, dequeued)) if self.fifo else []
            compared += sum(len(pairs) for pairs in sessions)
            anomaly = next((violation for pairs in sessions if (violation := self._find_fifo_violation(pairs))), None)
            anomaly = anomaly or next(self._find_excess_dequeues(enqueues, dequeued, history), None)
            if anomaly is not None:
                return ScanResult(anomaly=anomaly, checked=checked)
        return ScanResult(checked=checked, evidence={"ordered": compared} if self.fifo else {})

    def shows(self, history: History, kind: str) -> bool:
        """Return whether `history` has an anomaly of the given kind. One drain may cause several kinds."""
        kinds = (
            each.kind
            for enqueues, dequeued, _ in self._queues(history)
            for each in self._find_excess_dequeues(enqueues, dequeued, history)
        )
        return super().shows(history, kind) or kind in kinds

    def _find_excess_dequeues(
        self, enqueues: Sequence[Operation], dequeued: Sequence[_Dequeued], history: History
    ) -> Iterator[Anomaly]:
        """Yield an anomaly whenever an element has been dequeued more often than its enqueue has been invoked."""
        invoked_enqueues: Counter[Hashable] = Counter()
        dequeues_by_element: dict[Hashable, list[Operation]] = {}
        elements: dict[int, list[Value]] = {}
        for element, by in dequeued:
            elements.setdefault(by.invocation, []).append(element)
        dequeues = {by.invocation: by for _, by in dequeued}
        for is_invocation, operation in endpoints([*enqueues, *dequeues.values()]):
            if operation.action == self.enqueue:
                invoked_enqueues[identity(operation.argument)] += is_invocation
                continue
            for element in () if is_invocation else elements[operation.invocation]:
                name = identity(element)
                so_far = dequeues_by_element.setdefault(name, [])
                so_far.append(operation)
                if len(so_far) > invoked_enqueues[name]:
                    yield self._explain_excess(element, enqueues, so_far, history)

    def _explain_excess(
        self, element: Value, enqueues: Sequence[Operation], dequeues: Sequence[Operation], history: History
    ) -> Anomaly:
        sources = [each for each in enqueues if identity(each.argument) == identity(element)]
        where = _from_queue(dequeues[-1])
        invocations = tuple(dict.fromkeys(each.invocation for each in dequeues))
        distinct = [next(each for each in dequeues if each.invocation == number) for number in invocations]
        if not sources:
            headline = f"{to_json(element)} was dequeued{where}, but never enqueued:"
            beside = failed_attempts(history, (self.enqueue,), distinct[-1], element)
            return self.violation("unexpected-element", headline, distinct[-1], beside=beside)
        late_enqueues = [each for each in sources if dequeues[-1].precedes(each)]
        if len(sources) >= len(dequeues):
            headline = f"{to_json(element)} was dequeued{where} before it was enqueued:"
            return self.violation("dequeued-before-enqueue", headline, *distinct, *late_enqueues)
        times = f"{len(dequeues)} times" if len(dequeues) > 2 else "twice"
        headline = f"{to_json(element)} was dequeued{where} {times}, but enqueued {_format_times(len(sources))}:"
        return self.violation("dequeued-twice", headline, *sources, *distinct)

    def _find_fifo_violation(self, pairs: Sequence[tuple[Operation, Operation]]) -> Anomaly | None:
        """Return an anomaly if an element was dequeued before one that the same session enqueued earlier."""
        earliest: list[tuple[Operation, Operation]] = []
        for pair in reversed(pairs):
            earliest.append(min([pair, *earliest[-1:]], key=lambda each: completion_position(each[1])))
        earliest.reverse()
        invocations = [enqueue.began for enqueue, _ in pairs]
        for enqueue, dequeue in pairs:
            later = len(pairs) if enqueue.ended is None else bisect_right(invocations, enqueue.ended)
            if later < len(pairs) and earliest[later][1].precedes(dequeue):
                other, other_dequeue = earliest[later]
                headline = (
                    f"{to_json(other.argument)} was enqueued after {to_json(enqueue.argument)}, but dequeued before it:"
                )
                return self.violation("out-of-order", headline, enqueue, other, other_dequeue, dequeue)
        return None


@dataclass(frozen=True, kw_only=True)
class TotalQueue(_QueueInvariant):
    """Checks that every enqueued element is dequeued, and no other. Duplicates are allowed. O(n log n).

    A queue is drained if, after every enqueue that is not pending has completed, a drain completes or a dequeue finds
    it empty. Only then can an element be lost. A pending dequeue may have removed one element, and a pending drain any
    number.
    """

    name: ClassVar[str] = "total-queue"
    rule: ClassVar[str] = "Every acknowledged element must be dequeued by the time the queue is drained."

    def scan(self, history: History) -> ScanResult:
        evidence: Counter[str] = Counter()
        checked, undrained = 0, ""
        for enqueues, dequeued, dequeues in self._queues(history):
            checked += len(dequeued)
            attempts = Counter(identity(each.argument) for each in enqueues)
            missing = _unmatched_enqueues(enqueues, dequeued)
            evidence += _count_elements(enqueues, dequeued, attempts, len(missing))
            drained = self._find_drain(enqueues, dequeues, history)
            if drained is not None:
                checked += sum(each.outcome is Kind.OK for each in enqueues)
                lost = self._find_lost(missing, dequeues, drained)
                if lost is not None:
                    return ScanResult(anomaly=lost, checked=checked, evidence=dict(evidence))
                evidence["perhaps_taken"] += len(missing)
            elif enqueues and not undrained:
                undrained = (
                    f"the queue{key_suffix(enqueues[0])} was never drained, so its remaining elements are unknown"
                )
            unexpected = next((each for each in dequeued if identity(each.element) not in attempts), None)
            if unexpected is not None:
                element, where = to_json(unexpected.element), _from_queue(unexpected.by)
                headline = f"{element} was dequeued{where}, but never enqueued:"
                beside = failed_attempts(history, (self.enqueue,), unexpected.by, unexpected.element)
                anomaly = self.violation("unexpected-element", headline, unexpected.by, beside=beside)
                return ScanResult(anomaly=anomaly, checked=checked)
        return ScanResult(checked=checked, undecided_reason=undrained, evidence=dict(evidence))

    def extent(self, history: History, anomaly: Anomaly) -> str:
        """Count the acknowledged elements that are lost. Each pending dequeue may have taken one of the missing ones."""
        if anomaly.kind != "lost-element":
            return super().extent(history, anomaly)
        acknowledged = missing = lost = 0
        for enqueues, dequeued, dequeues in self._queues(history):
            acknowledged += sum(each.outcome is Kind.OK for each in enqueues)
            if self._find_drain(enqueues, dequeues, history) is not None:
                count, pending = len(_unmatched_enqueues(enqueues, dequeued)), [e for e in dequeues if e.is_pending]
                missing += count
                lost += 0 if any(each.action == self.drain for each in pending) else max(count - len(pending), 0)
        sentence = format_share(lost, acknowledged, "acknowledged element", "is lost", "are lost")
        return sentence if lost == missing else f"At least {sentence}"

    def _find_drain(
        self, enqueues: Sequence[Operation], dequeues: Sequence[Operation], history: History
    ) -> Operation | None:
        """Return the operation that drained the queue or found it empty, or None."""
        last = max((each.ended for each in enqueues if each.ended is not None), default=-1)
        for each in dequeues:
            if (
                each.outcome is Kind.OK
                and each.began > last
                and (each.action == self.drain or not self._elements(each, history))
            ):
                return each
        return None

    def _find_lost(
        self, missing: Sequence[Operation], dequeues: Sequence[Operation], drained: Operation
    ) -> Anomaly | None:
        """Return an anomaly if more elements are missing than the pending dequeues can have removed."""
        pending = [each for each in dequeues if each.outcome is Kind.INFO]
        listed = missing[: len(pending) + 1]
        if len(listed) <= len(pending) or any(each.action == self.drain for each in pending):
            return None
        names = ", ".join(to_json(each.argument) for each in listed[:QUOTED_MAX])
        names += f" and {len(listed) - QUOTED_MAX:,} more" if len(listed) > QUOTED_MAX else ""
        suffix = f", and pending dequeues account for only {len(pending)} of them" if pending else ""
        headline = f"The queue{key_suffix(drained)} was drained without returning {names}{suffix}:"
        return self.violation("lost-element", headline, *listed, *pending, drained)


def _from_queue(operation: Operation) -> str:
    return "" if operation.key is None else f" from {to_json(operation.key)}"


def _format_times(count: int) -> str:
    return "once" if count == 1 else f"{count} times"


def _unmatched_enqueues(enqueues: Sequence[Operation], dequeued: Sequence[_Dequeued]) -> list[Operation]:
    """Return the acknowledged enqueues that no dequeue matches. For a repeated element, these are the latest ones.

    Pending enqueues are matched last: each explains one dequeue beyond the acknowledged enqueues.
    """
    unmatched = Counter(identity(each.element) for each in dequeued)
    missing = []
    for operation in enqueues:
        if operation.outcome is Kind.OK:
            unmatched[identity(operation.argument)] -= 1
            if unmatched[identity(operation.argument)] < 0:
                missing.append(operation)
    return missing


def _count_elements(
    enqueues: Sequence[Operation], dequeued: Sequence[_Dequeued], attempts: Counter[Hashable], missing: int
) -> Counter[str]:
    """Count the elements that were acknowledged, dequeued, duplicated, recovered from pending enqueues, and lost."""
    acknowledged = Counter(identity(each.argument) for each in enqueues if each.outcome is Kind.OK)
    counts = Counter(identity(each.element) for each in dequeued)
    return Counter(
        acknowledged=acknowledged.total(),
        taken=counts.total(),
        duplicated=(counts - attempts).total(),
        recovered=((counts & attempts) - acknowledged).total(),
        lost=missing,
    )


def _session_pairs(
    enqueues: Sequence[Operation], dequeued: Sequence[_Dequeued]
) -> Iterator[list[tuple[Operation, Operation]]]:
    """Yield for each session the (enqueue, dequeue) pairs of the elements that were enqueued and dequeued once."""
    enqueued = Counter(identity(each.argument) for each in enqueues)
    counts = Counter(identity(element) for element, _ in dequeued)
    dequeue_of = {identity(element): operation for element, operation in dequeued if counts[identity(element)] == 1}
    for group in by_session(enqueues):
        names = [(each, identity(each.argument)) for each in group]
        yield [(each, dequeue_of[name]) for each, name in names if enqueued[name] == 1 and name in dequeue_of]
