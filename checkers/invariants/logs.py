"""Logs with offsets, such as Kafka's: what is sent stays where it was put, and consumers see all of it in order."""

from __future__ import annotations

from collections import Counter
from collections.abc import Collection, Iterator, Mapping, Sequence
from dataclasses import dataclass, field
from typing import ClassVar, Final

from ...histories.errors import UsageError
from ...histories.event import Kind, Operation, Process
from ...histories.history import History
from ...histories.values import identity, to_json
from ..verdict import Anomaly
from .invariant import Invariant, Look
from .log_records import Breach, LogTransaction, Polled, Produced, TopicLog, logs_of, transactions

KINDS: Final[Mapping[str, str]] = {
    "inconsistent-offsets": "one offset holds two values",
    "aborted-read": "a poll shows what only a failed operation had sent",
    "thin-air-read": "a poll shows what nobody had sent",
    "precommitted-read": "a transaction polls what it sends itself",
    "lost-write": "what was sent is below what was polled, and was never polled",
    "duplicate": "a value is at more offsets than it was sent to",
    "int-poll-skip": "the polls of one transaction leave out an offset",
    "int-nonmonotonic-poll": "the polls of one transaction go back",
    "int-nonmonotonic-send": "what one transaction sends comes to lie in another order",
    "poll-skip": "a process polls, and its next poll leaves out an offset",
    "nonmonotonic-poll": "a process polls, and its next poll goes back",
    "nonmonotonic-send": "a process sends, and what it sends next comes to lie before it",
    "unseen": "what was sent was never polled by the end",
}
"""The anomalies of logs, in the order in which a verdict picks one."""


@dataclass(frozen=True, kw_only=True)
class Logs(Invariant):
    """None of the anomalies of Jepsen's Kafka workload, as KINDS has them in words. O(n log n) for values sent and polled.

    Offsets need not follow each other: what is skipped is an offset that is known to hold a value. Between two polls of one
    process, `assign`, `subscribe`, a poll that failed and a rebalance (a field `rebalance-log`) excuse what follows. Of a
    pending transaction all sends count as acknowledged once one of them was polled; none of its offsets is known.

    Attributes:
        allowed: kinds that are no breach: `unseen` by default, since a consumer may not have come so far yet.
    """

    allowed: Collection[str] = frozenset({"unseen"})

    name: ClassVar[str] = "logs"
    rule: ClassVar[str] = (
        "A value that was sent is at one offset for good, and consumers are shown all offsets in their order."
    )
    judges: ClassVar[str] = "value that was polled"
    needs_real_time = False
    """What a process did in turn is all that it asks."""

    def __post_init__(self) -> None:
        unknown = sorted(set(self.allowed) - set(KINDS))
        if unknown:
            raise UsageError(f"there is no anomaly {unknown[0]!r} of logs; there are {', '.join(KINDS)}")

    def look(self, history: History) -> Look:
        """What one pass over the history finds."""
        told = list(transactions(history))
        found, counts = self._found(history, told)
        forbidden = [kind for kind in KINDS if kind in found and kind not in self.allowed]
        judged = sum(len(transaction.polled) for transaction in told)
        sent = sum(len(transaction.sent) for transaction in told)
        evidence = {"sent": sent, **{kind: counts[kind] for kind in KINDS if counts[kind]}}
        return Look(anomaly=found[forbidden[0]] if forbidden else None, judged=judged, evidence=evidence)

    def shows(self, history: History, kind: str) -> bool:
        """Whether the history has an anomaly of that kind, be there others or not."""
        return kind in self._found(history, list(transactions(history)))[0]

    def _found(self, history: History, told: Sequence[LogTransaction]) -> tuple[dict[str, Anomaly], Counter[str]]:
        """The first anomaly of each kind, and how many there are."""
        logs = logs_of(told)
        found: dict[str, Anomaly] = {}
        counts: Counter[str] = Counter()
        kinds = (
            _of_offsets(logs),
            _of_values(told, logs),
            _of_losses(told, logs),
            breaches_of_order(history, told, logs),
        )
        for breaches in kinds:
            for kind, headline, operations in breaches:
                counts[kind] += 1
                if kind not in found:
                    unique = {each.invocation: each for each in operations}
                    found[kind] = self.breach(kind, headline, *(unique[number] for number in sorted(unique)))
        return found, counts


def _of_offsets(logs: Mapping[str, TopicLog]) -> Iterator[Breach]:
    """Offsets with two values, values with too many offsets."""
    for log in logs.values():
        for offset, values in log.at.items():
            if len(values) > 1:
                one, other = list(values.values())[:2]
                headline = f"Offset {offset} of {log.key} holds {to_json(one.value)} and {to_json(other.value)}:"
                yield Breach("inconsistent-offsets", headline, (one.by, other.by))
        for name, offsets in log.offsets.items():
            sent = log.attempts.get(name, ())
            if len(offsets) > max(1, len(sent)):
                shown = list(offsets.values())
                places = ", ".join(map(str, sorted(offsets)))
                headline = f"{to_json(shown[0].value)} of {log.key} is at the offsets {places}:"
                yield Breach("duplicate", headline, [each.by for each in (*sent, *shown)])


def _of_values(told: Sequence[LogTransaction], logs: Mapping[str, TopicLog]) -> Iterator[Breach]:
    """Values that were polled, and not sent, or not yet."""
    for log in logs.values():
        for name, polled in log.polled.items():
            if name in log.attempts:
                continue
            value, aborted = to_json(polled.value), log.aborted.get(name)
            if aborted is None:
                yield Breach("thin-air-read", f"{value} is polled from {log.key}, and nobody sent it:", (polled.by,))
            else:
                headline = f"{value} is polled from {log.key}, and the operation that sent it failed:"
                yield Breach("aborted-read", headline, (aborted.by, polled.by))
    for transaction in told:
        mine = {(sent.key, identity(sent.value)) for sent in transaction.sent}
        for polled in transaction.polled if mine else ():
            if (polled.key, identity(polled.value)) in mine:
                headline = f"{to_json(polled.value)} is polled from {polled.key} by the transaction that sends it:"
                yield Breach("precommitted-read", headline, (polled.by,))


def _of_losses(told: Sequence[LogTransaction], logs: Mapping[str, TopicLog]) -> Iterator[Breach]:
    """What was sent and never polled: lost, where something that lies above it was polled."""
    for transaction in told:
        if transaction.operation.outcome is Kind.FAIL:
            continue
        above: dict[str, Polled] = {}
        for sent in reversed(transaction.sent):
            polled = logs[sent.key].polled.get(identity(sent.value))
            if polled is not None:
                above[sent.key] = polled
                continue
            top = logs[sent.key].highest
            is_below = sent.offset is not None and top is not None and sent.offset < top.offset
            beyond = top if is_below else above.get(sent.key)
            if beyond is not None:
                headline = (
                    f"{to_json(sent.value)} was sent to {sent.key} and never polled, though offset {beyond.offset}, "
                    "which lies above it, was:"
                )
                yield Breach("lost-write", headline, (sent.by, beyond.by))
            elif transaction.operation.outcome is Kind.OK:
                yield Breach("unseen", f"{to_json(sent.value)} was sent to {sent.key}, and never polled:", (sent.by,))


# --- whether each process sends and polls in the order of offsets, leaving out none

MOVES: Final = frozenset({"assign", "subscribe", "crash"})
"""Actions after which a consumer may stand anywhere."""


@dataclass(slots=True)
class _Client:
    """What a process last sent to each log, and last polled from it."""

    sent: dict[str, Produced] = field(default_factory=dict)
    polled: dict[str, Polled] = field(default_factory=dict)


def breaches_of_order(
    history: History, told: Sequence[LogTransaction], logs: Mapping[str, TopicLog]
) -> Iterator[Breach]:
    """Polls that skip or go back, and sends that go back, within a transaction (`int-`) and from one to the next."""
    transactions = {transaction.operation.invocation: transaction for transaction in told}
    clients: dict[Process, _Client] = {}
    for operation in history.operations:
        client = clients.setdefault(operation.process, _Client())
        transaction = transactions.get(operation.invocation)
        if transaction is None:
            if operation.action in MOVES:
                client.polled.clear()
            continue
        was_moved = _was_rebalanced(history, operation)
        if was_moved:
            client.polled.clear()
        yield from _of_sends(transaction, client)
        yield from _of_polls(transaction, client, logs)
        if was_moved or (operation.outcome is not Kind.OK and operation.action != "send"):
            client.polled.clear()


def _of_sends(transaction: LogTransaction, client: _Client) -> Iterator[Breach]:
    for sent in transaction.sent:
        if sent.offset is None:
            continue
        before = client.sent.get(sent.key)
        client.sent[sent.key] = sent
        if before is not None and before.offset is not None and sent.offset <= before.offset:
            kind = "int-nonmonotonic-send" if before.by is sent.by else "nonmonotonic-send"
            headline = f"What is sent to {sent.key} comes to lie at offset {before.offset}, and what is sent next at {sent.offset}:"
            yield Breach(kind, headline, (before.by, sent.by))


def _of_polls(transaction: LogTransaction, client: _Client, logs: Mapping[str, TopicLog]) -> Iterator[Breach]:
    for polled in transaction.polled:
        before = client.polled.get(polled.key)
        client.polled[polled.key] = polled
        if before is None:
            continue
        log = logs[polled.key]
        steps = log.rank[polled.offset] - log.rank[before.offset]
        prefix = "int-" if before.by is polled.by else ""
        where = f"Of {polled.key}, offset {before.offset} is polled, and next {polled.offset}"
        if steps < 1:
            yield Breach(f"{prefix}nonmonotonic-poll", f"{where}:", (before.by, polled.by))
        elif steps > 1:
            between = log.in_order[log.rank[before.offset] + 1]
            witness = next(iter(log.at[between].values())).by
            headline = f"{where}, though offset {between} holds a value:"
            yield Breach(f"{prefix}poll-skip", headline, (before.by, polled.by, witness))


def _was_rebalanced(history: History, operation: Operation) -> bool:
    """Whether a consumer was given other logs during an operation: Jepsen notes it beside its answer."""
    told = None if operation.completion is None else history.columns.extras.get(operation.completion)
    return told is not None and bool(told.get("rebalance-log"))
