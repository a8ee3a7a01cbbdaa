"""The order of each process's sends and polls in Kafka-style logs.

A consumer continues each log after the last value that it polled. As in Jepsen's Kafka workload:

- `assign` keeps the position in each log that stays assigned, unless it seeks to the beginning;
- a failed operation does not move the position, because the client rolls it back, and a pending one may move it;
- a consumer that has subscribed may be at any offset when an operation begins; and
- a rebalance during an operation may move the position in the logs that it names.
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Container, Iterator, Mapping, Sequence
from dataclasses import dataclass, field

from ...histories.event import Kind, Operation, Process
from ...histories.history import History
from ...histories.values import Map
from .log_records import (
    REBALANCES,
    REPOSITIONING_ACTIONS,
    LogTransaction,
    LogViolation,
    Polled,
    TopicLog,
    assigned_logs,
    extra_field,
    is_seek,
    name_of,
)


@dataclass(slots=True)
class _Client:
    """The producer and the consumer of one process.

    Attributes:
        sent: For each log, the last send's offset, the send, and the operation that shows the offset.
        positions: For each log in which the position is known, the last value polled or the seek to the beginning.
        is_in_group: Whether the consumer may be rebalanced between operations.
    """

    sent: dict[str, tuple[int, Operation, Operation]] = field(default_factory=dict)
    positions: dict[str, Polled | Operation] = field(default_factory=dict)
    is_in_group: bool = False

    def reposition(self, operation: Operation, history: History) -> None:
        """Apply an `assign`, a `subscribe` or a `crash`."""
        if is_seek(operation, history):
            self.positions = dict.fromkeys(assigned_logs(operation), operation)
        elif operation.action == "assign" and operation.outcome is Kind.OK:
            self.positions = {key: self.positions[key] for key in assigned_logs(operation) if key in self.positions}
        else:
            self.positions = {}


def order_violations(
    history: History, txns: Sequence[LogTransaction], logs: Mapping[str, TopicLog], *, may_rebalance: bool
) -> Iterator[LogViolation]:
    """Yield polls that skip or go backward and sends that go backward, within (`int-`) and between transactions."""
    transactions = {transaction.operation.invocation: transaction for transaction in txns}
    clients = defaultdict[Process, _Client](_Client)
    for operation in history.operations:
        client = clients[operation.process]
        if operation.action in REPOSITIONING_ACTIONS and operation.outcome is not Kind.FAIL:
            client.reposition(operation, history)
            if operation.action == "subscribe":
                client.is_in_group = may_rebalance
            elif operation.action == "assign" and operation.outcome is Kind.OK:
                client.is_in_group = False
        if (transaction := transactions.get(operation.invocation)) is None:
            continue
        if operation.outcome is not Kind.FAIL:
            yield from _send_violations(transaction, client, logs)
        if rebalanced := _rebalanced_logs(operation, history, logs):
            client.positions = {key: each for key, each in client.positions.items() if key not in rebalanced}
        yield from _poll_violations(transaction, client, logs, rebalanced)
        may_have_polled = (operation.is_pending or not transaction.is_recorded) and operation.action != "send"
        if client.is_in_group or may_have_polled:
            client.positions.clear()


def _send_violations(
    transaction: LogTransaction, client: _Client, logs: Mapping[str, TopicLog]
) -> Iterator[LogViolation]:
    """Yield the sends that go backward. A pending send may take effect after those of later operations."""
    operation, latest = transaction.operation, dict[str, tuple[int, Operation, Operation]]()
    for sent in transaction.sent:
        is_acknowledged = sent.offset is not None and operation.outcome is Kind.OK
        observed = sent if is_acknowledged else logs[sent.key].poll_of(sent)
        if observed is None or observed.offset is None:
            continue
        previous = latest.get(sent.key) or client.sent.get(sent.key)
        latest[sent.key] = observed.offset, operation, observed.by
        if previous is None:
            continue
        offset, sender, witness = previous
        if observed.offset <= offset:
            kind = "int-nonmonotonic-send" if sender is operation else "nonmonotonic-send"
            headline = f"A send to {sent.key} got offset {offset}, and the next send got offset {observed.offset}:"
            yield LogViolation(kind, headline, (sender, witness, operation, observed.by))
    if operation.outcome is Kind.OK:
        client.sent |= latest


def _poll_violations(
    transaction: LogTransaction, client: _Client, logs: Mapping[str, TopicLog], rebalanced: Container[str]
) -> Iterator[LogViolation]:
    latest: dict[str, Polled | Operation] = {}
    for polled in transaction.polled:
        if polled.key in rebalanced:
            continue
        previous = latest.get(polled.key) or client.positions.get(polled.key)
        latest[polled.key] = polled
        if previous is not None and (violation := _compare(previous, polled, logs)) is not None:
            yield violation
    if transaction.operation.outcome is Kind.OK:
        client.positions |= latest


def _compare(previous: Polled | Operation, polled: Polled, logs: Mapping[str, TopicLog]) -> LogViolation | None:
    """Return the violation if `polled` is not the next value after an earlier value or after a seek."""
    log = logs[polled.key]
    expected = log.rank[previous.offset] + 1 if isinstance(previous, Polled) else 0
    if log.rank[polled.offset] == expected:
        return None
    if isinstance(previous, Polled):
        earlier = previous.by
        description = f"Polls of {polled.key} returned offset {previous.offset} and then {polled.offset}"
    else:
        earlier = previous
        description = f"A poll of {polled.key} from the beginning returned offset {polled.offset}"
    prefix = "int-" if earlier is polled.by else ""
    if log.rank[polled.offset] < expected:
        return LogViolation(f"{prefix}nonmonotonic-poll", f"{description}:", (earlier, polled.by))
    skipped = log.in_order[expected]
    headline = f"{description}, skipping the value at offset {skipped}:"
    witness = next(iter(log.at[skipped].values()))
    return LogViolation(f"{prefix}poll-skip", headline, (earlier, polled.by, *log.evidence([witness])))


def _rebalanced_logs(operation: Operation, history: History, all_logs: Container[str]) -> Container[str]:
    """Return the logs that were rebalanced during `operation`, or all logs if a rebalance does not name them."""
    rebalances, names = extra_field(operation, REBALANCES, history) or (), set[str]()
    for rebalance in rebalances if isinstance(rebalances, tuple) else (rebalances,):
        keys = rebalance.get("keys") if isinstance(rebalance, Map) else None
        if not isinstance(keys, tuple):
            return all_logs
        names.update(map(name_of, keys))
    return names
