"""Parsing of the sends and polls in a history of Jepsen's Kafka workload.

    ["send", key, value]                            invocation
    ["send", key, [offset, value]]                  completion; the offset may be null
    ["poll"]                                        invocation
    ["poll", {key: [[offset, value], ...], ...}]    completion

An operation is an array of such steps. Log keys are strings, and a numeric key is converted to its text.
"""

from __future__ import annotations

from collections.abc import Hashable, Iterator, Sequence
from dataclasses import dataclass, field
from typing import NamedTuple

from ...histories.errors import MalformedHistory
from ...histories.event import Kind, Missing, Operation
from ...histories.history import History
from ...histories.values import Map, Value, identity, same, to_json
from .invariant import malformed


class Produced(NamedTuple):
    """A value sent to a log. The offset is None if it is unknown."""

    key: str
    value: Value
    offset: int | None
    by: Operation


class Polled(NamedTuple):
    """A value polled from a log."""

    key: str
    value: Value
    offset: int
    by: Operation


class LogTransaction(NamedTuple):
    """An operation with its sent and polled values, in order."""

    operation: Operation
    sent: Sequence[Produced]
    polled: Sequence[Polled]


@dataclass(slots=True)
class TopicLog:
    """Everything that the history reveals about one log.

    Attributes:
        key: The log's name.
        at: For each offset, the values observed there and the first observation of each.
        offsets: For each value, the offsets at which it was observed and the first observation of each.
        attempts: For each value, the sends that may have taken effect.
        aborted: For each value, the first failed send.
        polled: For each value, the first poll that returned it.
        rank: Each known offset's position among the known offsets; set by `rank_offsets`.
        in_order: The known offsets, sorted.
        highest: The polled value with the highest offset.
    """

    key: str
    at: dict[int, dict[Hashable, Produced | Polled]] = field(default_factory=dict)
    offsets: dict[Hashable, dict[int, Produced | Polled]] = field(default_factory=dict)
    attempts: dict[Hashable, list[Produced]] = field(default_factory=dict)
    aborted: dict[Hashable, Produced] = field(default_factory=dict)
    polled: dict[Hashable, Polled] = field(default_factory=dict)
    rank: dict[int, int] = field(default_factory=dict)
    in_order: Sequence[int] = ()
    highest: Polled | None = None

    def add(self, observation: Produced | Polled) -> None:
        """Record an observation, if its offset is known."""
        if observation.offset is not None:
            name = identity(observation.value)
            self.at.setdefault(observation.offset, {}).setdefault(name, observation)
            self.offsets.setdefault(name, {}).setdefault(observation.offset, observation)

    def rank_offsets(self) -> None:
        """Rank the known offsets. An offset that was never observed holds nothing that a client could see."""
        self.in_order = sorted(self.at)
        self.rank = {offset: number for number, offset in enumerate(self.in_order)}


class LogViolation(NamedTuple):
    """A log anomaly: its kind, the first line of its explanation, and the operations involved."""

    kind: str
    headline: str
    operations: Sequence[Operation]


def transactions(history: History) -> Iterator[LogTransaction]:
    """Yield each operation that sends or polls.

    Raises:
        MalformedHistory: A step is malformed.
    """
    for operation in history.operations:
        argument = operation.argument
        if isinstance(argument, tuple) and all(
            isinstance(step, tuple) and step[:1] in {("send",), ("poll",)} for step in argument
        ):
            yield _transaction(operation, history)


def _transaction(operation: Operation, history: History) -> LogTransaction:
    requests = operation.argument if isinstance(operation.argument, tuple) else ()
    responses = operation.result if operation.outcome is Kind.OK else requests
    if isinstance(responses, Missing):
        responses = requests
    if not isinstance(responses, tuple) or len(responses) != len(requests):
        raise _malformed_step(operation, history)
    sent: list[Produced] = []
    polled: list[Polled] = []
    for request, response in zip(requests, responses, strict=True):
        match request, response:
            case ("send", key, value), ("send", returned_key, returned) if same(key, returned_key):
                sent.append(Produced(name_of(key), value, _offset(value, returned, operation, history), operation))
            case ("poll", *_), ("poll",):
                pass
            case ("poll", *_), ("poll", Map() as logs):
                polled += [
                    _polled(key, pair, operation, history)
                    for key, pairs in logs.items()
                    for pair in _array(pairs, operation, history)
                ]
            case _:
                raise _malformed_step(operation, history)
    return LogTransaction(operation, sent, polled)


def name_of(key: Value) -> str:
    """Return a log's name as a string, because a numeric key becomes a string when used as a JSON object key."""
    return key if isinstance(key, str) else to_json(key)


def _offset(value: Value, returned: Value, operation: Operation, history: History) -> int | None:
    """Return the offset in a send's response, or None if it has none."""
    if same(value, returned):
        return None
    match returned:
        case (int() as offset, same_value) if same(value, same_value):
            return offset
        case (None, same_value) if same(value, same_value):
            return None
    raise _malformed_step(operation, history)


def _array(pairs: Value, operation: Operation, history: History) -> Sequence[Value]:
    if not isinstance(pairs, tuple):
        raise _malformed_step(operation, history)
    return pairs


def _polled(key: str, pair: Value, operation: Operation, history: History) -> Polled:
    match pair:
        case (int() as offset, value) if type(offset) is int:
            return Polled(key, value, offset, operation)
    raise _malformed_step(operation, history)


def _malformed_step(operation: Operation, history: History) -> MalformedHistory:
    hint = '["send",key,value] must return ["send",key,[offset,value]], and ["poll"] must return ["poll",{key:[[offset,value],...]}]'
    return malformed(operation, history, "has a malformed send or poll result", hint=hint)


def logs_of(txns: Sequence[LogTransaction]) -> dict[str, TopicLog]:
    """Return the observations of the transactions `txns`, by log."""
    logs: dict[str, TopicLog] = {}
    for transaction in txns:
        failed = transaction.operation.outcome is Kind.FAIL
        for sent in transaction.sent:
            log, name = logs.setdefault(sent.key, TopicLog(sent.key)), identity(sent.value)
            if failed:
                log.aborted.setdefault(name, sent)
            else:
                log.attempts.setdefault(name, []).append(sent)
                log.add(sent)
        for polled in transaction.polled:
            log = logs.setdefault(polled.key, TopicLog(polled.key))
            log.polled.setdefault(identity(polled.value), polled)
            if log.highest is None or polled.offset > log.highest.offset:
                log.highest = polled
            log.add(polled)
    for log in logs.values():
        log.rank_offsets()
    return logs
