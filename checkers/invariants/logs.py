"""Invariants of Kafka-style logs: a sent value keeps its offset, and consumers see every value in order."""

from __future__ import annotations

from collections import Counter
from collections.abc import Collection, Iterable, Iterator, Mapping, Sequence
from dataclasses import dataclass, field
from typing import ClassVar, Final

from ...histories.errors import UsageError
from ...histories.event import Kind, Operation, Process
from ...histories.history import History
from ...histories.values import identity, to_json
from ..verdict import Anomaly
from .invariant import Invariant, ScanResult
from .log_records import LogTransaction, LogViolation, Polled, Produced, TopicLog, logs_of, transactions

KINDS: Final[Mapping[str, str]] = {
    "inconsistent-offsets": "one offset holds two values",
    "aborted-read": "a poll returns a value that only a failed operation sent",
    "thin-air-read": "a poll returns a value that was never sent",
    "precommitted-read": "a transaction polls a value that it sends itself",
    "lost-write": "a sent value was never polled, although a higher offset was",
    "duplicate": "a value is at more offsets than the number of times it was sent",
    "int-poll-skip": "the polls of one transaction skip an offset",
    "int-nonmonotonic-poll": "the polls of one transaction go backward",
    "int-nonmonotonic-send": "the sends of one transaction get offsets in another order",
    "poll-skip": "consecutive polls of one process skip an offset",
    "nonmonotonic-poll": "consecutive polls of one process go backward",
    "nonmonotonic-send": "consecutive sends of one process get offsets in another order",
    "unseen": "a sent value was not polled by the end of the history",
}
"""The kinds of log anomalies with their descriptions, in order of reporting priority."""


@dataclass(frozen=True, kw_only=True)
class Logs(Invariant):
    """Checks for the anomalies of Jepsen's Kafka workload (see `KINDS`). O(n log n) in values sent and polled.

    Offsets need not be consecutive: only an offset that is known to hold a value can be skipped. A process's position
    may jump after `assign`, `subscribe`, a failed poll or a rebalance (the field `rebalance-log`). The offsets of a
    pending transaction are unknown, and all of its sends count as acknowledged once one of them is polled.

    Attributes:
        allowed: The anomaly kinds that are not violations. The default is `unseen`, since a consumer may still be
            behind.
    """

    allowed: Collection[str] = frozenset({"unseen"})

    name: ClassVar[str] = "logs"
    rule: ClassVar[str] = "A sent value must keep one offset, and consumers must see all offsets in order."
    requires: ClassVar[str] = "polled value"
    needs_real_time = False
    """The rules depend only on the order within each process."""

    def __post_init__(self) -> None:
        unknown = sorted(set(self.allowed) - set(KINDS))
        if unknown:
            raise UsageError(f"unknown log anomaly {unknown[0]!r}; use one of {', '.join(KINDS)}")

    def scan(self, history: History) -> ScanResult:
        txns = list(transactions(history))
        anomalies, counts = self._find_anomalies(history, txns)
        forbidden = [kind for kind in KINDS if kind in anomalies and kind not in self.allowed]
        checked = sum(len(transaction.polled) for transaction in txns)
        sent = sum(len(transaction.sent) for transaction in txns)
        evidence = {"sent": sent, **{kind: counts[kind] for kind in KINDS if counts[kind]}}
        return ScanResult(anomaly=anomalies[forbidden[0]] if forbidden else None, checked=checked, evidence=evidence)

    def shows(self, history: History, kind: str) -> bool:
        """Return whether `history` has an anomaly of the given kind, even if it also has others."""
        return kind in self._find_anomalies(history, list(transactions(history)))[0]

    def sources(self, history: History, operations: Sequence[Operation]) -> Iterable[Operation]:
        """Return the sends of the values that `operations` polled."""
        txns, invocations = list(transactions(history)), {each.invocation for each in operations}
        polls = (each for each in txns if each.operation.invocation in invocations)
        polled = {(value.key, identity(value.value)) for each in polls for value in each.polled}
        return [
            each.operation for each in txns if any((sent.key, identity(sent.value)) in polled for sent in each.sent)
        ]

    def extent(self, history: History, anomaly: Anomaly) -> str:  # noqa: ARG002
        """Count the violations of each kind."""
        _, counts = self._find_anomalies(history, list(transactions(history)))
        found = (f"{counts[kind]:,} {kind}" for kind in KINDS if counts[kind] and kind not in self.allowed)
        return f"Violations in the whole history: {', '.join(found)}."

    def _find_anomalies(
        self, history: History, txns: Sequence[LogTransaction]
    ) -> tuple[dict[str, Anomaly], Counter[str]]:
        """Return the first anomaly of each kind, and the count of each kind."""
        logs = logs_of(txns)
        anomalies: dict[str, Anomaly] = {}
        counts: Counter[str] = Counter()
        groups = (
            _offset_violations(logs),
            _value_violations(txns, logs),
            _loss_violations(txns, logs),
            order_violations(history, txns, logs),
        )
        for violations in groups:
            for kind, headline, operations in violations:
                counts[kind] += 1
                if kind not in anomalies:
                    unique = {each.invocation: each for each in operations}
                    anomalies[kind] = self.violation(kind, headline, *(unique[number] for number in sorted(unique)))
        return anomalies, counts


def _offset_violations(logs: Mapping[str, TopicLog]) -> Iterator[LogViolation]:
    """Yield the offsets with two values, and the values with too many offsets."""
    for log in logs.values():
        for offset, values in log.at.items():
            if len(values) > 1:
                one, other = list(values.values())[:2]
                headline = f"Offset {offset} of {log.key} holds {to_json(one.value)} and {to_json(other.value)}:"
                yield LogViolation("inconsistent-offsets", headline, (one.by, other.by))
        for name, offsets in log.offsets.items():
            sent = log.attempts.get(name, ())
            if len(offsets) > max(1, len(sent)):
                observations = list(offsets.values())
                offset_list = ", ".join(map(str, sorted(offsets)))
                headline = f"{to_json(observations[0].value)} of {log.key} is at offsets {offset_list}:"
                yield LogViolation("duplicate", headline, [each.by for each in (*sent, *observations)])


def _value_violations(txns: Sequence[LogTransaction], logs: Mapping[str, TopicLog]) -> Iterator[LogViolation]:
    """Yield the polled values that were never sent, or not committed yet."""
    for log in logs.values():
        for name, polled in log.polled.items():
            if name in log.attempts:
                continue
            value, aborted = to_json(polled.value), log.aborted.get(name)
            if aborted is None:
                yield LogViolation("thin-air-read", f"{value} was polled from {log.key}, but never sent:", (polled.by,))
            else:
                headline = f"{value} was polled from {log.key}, but the operation that sent it failed:"
                yield LogViolation("aborted-read", headline, (aborted.by, polled.by))
    for transaction in txns:
        own_sends = {(sent.key, identity(sent.value)) for sent in transaction.sent}
        for polled in transaction.polled if own_sends else ():
            if (polled.key, identity(polled.value)) in own_sends:
                headline = f"{to_json(polled.value)} was polled from {polled.key} by the transaction that sent it:"
                yield LogViolation("precommitted-read", headline, (polled.by,))


def _loss_violations(txns: Sequence[LogTransaction], logs: Mapping[str, TopicLog]) -> Iterator[LogViolation]:
    """Yield the sent values that were never polled. Such a value is lost if a higher offset was polled."""
    for transaction in txns:
        if transaction.operation.outcome is Kind.FAIL:
            continue
        polled_later: dict[str, Polled] = {}
        for sent in reversed(transaction.sent):
            polled = logs[sent.key].polled.get(identity(sent.value))
            if polled is not None:
                polled_later[sent.key] = polled
                continue
            highest = logs[sent.key].highest
            is_below = sent.offset is not None and highest is not None and sent.offset < highest.offset
            higher = highest if is_below else polled_later.get(sent.key)
            if higher is not None:
                headline = (
                    f"{to_json(sent.value)} was sent to {sent.key} and never polled, although the higher offset "
                    f"{higher.offset} was:"
                )
                yield LogViolation("lost-write", headline, (sent.by, higher.by))
            elif transaction.operation.outcome is Kind.OK:
                yield LogViolation(
                    "unseen", f"{to_json(sent.value)} was sent to {sent.key} and never polled:", (sent.by,)
                )


# --- the order of each process's sends and polls

REPOSITIONING_ACTIONS: Final = frozenset({"assign", "subscribe", "crash"})
"""The actions after which a consumer may be at any offset."""


@dataclass(slots=True)
class _Client:
    """The last value that a process sent to each log, and the last that it polled from each."""

    sent: dict[str, Produced] = field(default_factory=dict)
    polled: dict[str, Polled] = field(default_factory=dict)


def order_violations(
    history: History, txns: Sequence[LogTransaction], logs: Mapping[str, TopicLog]
) -> Iterator[LogViolation]:
    """Yield polls that skip or go backward and sends that go backward, within (`int-`) and between transactions."""
    transactions = {transaction.operation.invocation: transaction for transaction in txns}
    clients: dict[Process, _Client] = {}
    for operation in history.operations:
        client = clients.setdefault(operation.process, _Client())
        transaction = transactions.get(operation.invocation)
        if transaction is None:
            if operation.action in REPOSITIONING_ACTIONS:
                client.polled.clear()
            continue
        was_rebalanced = _was_rebalanced(history, operation)
        if was_rebalanced:
            client.polled.clear()
        yield from _send_violations(transaction, client)
        yield from _poll_violations(transaction, client, logs)
        if was_rebalanced or (operation.outcome is not Kind.OK and operation.action != "send"):
            client.polled.clear()


def _send_violations(transaction: LogTransaction, client: _Client) -> Iterator[LogViolation]:
    for sent in transaction.sent:
        if sent.offset is None:
            continue
        previous = client.sent.get(sent.key)
        client.sent[sent.key] = sent
        if previous is not None and previous.offset is not None and sent.offset <= previous.offset:
            kind = "int-nonmonotonic-send" if previous.by is sent.by else "nonmonotonic-send"
            headline = f"A send to {sent.key} got offset {previous.offset}, and the next send got offset {sent.offset}:"
            yield LogViolation(kind, headline, (previous.by, sent.by))


def _poll_violations(
    transaction: LogTransaction, client: _Client, logs: Mapping[str, TopicLog]
) -> Iterator[LogViolation]:
    for polled in transaction.polled:
        previous = client.polled.get(polled.key)
        client.polled[polled.key] = polled
        if previous is None:
            continue
        log = logs[polled.key]
        distance = log.rank[polled.offset] - log.rank[previous.offset]
        prefix = "int-" if previous.by is polled.by else ""
        description = f"Polls of {polled.key} returned offset {previous.offset} and then {polled.offset}"
        if distance < 1:
            yield LogViolation(f"{prefix}nonmonotonic-poll", f"{description}:", (previous.by, polled.by))
        elif distance > 1:
            skipped = log.in_order[log.rank[previous.offset] + 1]
            witness = next(iter(log.at[skipped].values())).by
            headline = f"{description}, skipping the value at offset {skipped}:"
            yield LogViolation(f"{prefix}poll-skip", headline, (previous.by, polled.by, witness))


def _was_rebalanced(history: History, operation: Operation) -> bool:
    """Return whether the consumer was rebalanced during `operation`. Jepsen records that in the completion."""
    extra = None if operation.completion is None else history.columns.extras.get(operation.completion)
    return extra is not None and bool(extra.get("rebalance-log"))
