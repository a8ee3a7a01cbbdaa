"""Primary-backup replication (Budhiraja, Marzullo, Schneider and Toueg, The Primary-Backup Approach, 1993).

Crashes are permanent and are detected immediately. The first live replica is the primary. A log is a tuple of writes, numbered
in the order in which clients send them. Messages stay in the network forever; a lost message is one that is never received.
"""

from __future__ import annotations

from typing import Final, TypeAlias

from .mutations import without, without_update
from .protocol import Immutable, action, invariant, put, replace
from .specification import Specification

Log: TypeAlias = tuple[int, ...]


class Copy(Immutable):
    """A primary's message with its whole log."""

    primary: int
    log: Log


class Copied(Immutable):
    """A backup's acknowledgement of a `Copy`."""

    backup: int
    message: Copy


class State(Immutable):
    """The replicas' logs, the live replicas, the number of writes, the acknowledged writes, and all messages sent."""

    logs: tuple[Log, ...]
    up: frozenset[int]
    writes: int = 0
    answered: frozenset[int] = frozenset()
    messages: frozenset[Copy | Copied] = frozenset()


class PrimaryBackup:
    """The primary acknowledges a write once every live backup has it."""

    def __init__(self, replicas: int = 3, writes: int = 2) -> None:
        self.replicas, self.writes = range(replicas), range(1, writes + 1)

    def initial(self) -> State:
        return State(logs=((),) * len(self.replicas), up=frozenset(self.replicas))

    def outline(self, state: State) -> object:
        """Return whether there is a backup, whether the logs differ, and whether a write is unacknowledged."""
        logs = {state.logs[replica] for replica in state.up}
        return len(state.up) > 1, len(logs) > 1, len(state.answered) < state.writes

    @action("writes")
    def write(self, state: State, number: int) -> State | None:
        """The primary appends the next write and sends its log to the backups."""
        if number != state.writes + 1:
            return None
        primary = min(state.up)
        log = (*state.logs[primary], number)
        messages = state.messages | {Copy(primary, log)}
        return replace(state, logs=put(state.logs, primary, log), writes=number, messages=messages)

    @action("replicas", Copy)
    def copy(self, state: State, replica: int, message: Copy) -> State | None:
        """A backup adopts the primary's log, unless it already has it."""
        if replica not in state.up or replica == message.primary or not self.is_from_primary(state, message):
            return None
        logs = put(state.logs, replica, message.log) if self.lacks(state.logs[replica], message) else state.logs
        return replace(state, logs=logs, messages=state.messages | {Copied(replica, message)})

    def is_from_primary(self, state: State, message: Copy) -> bool:
        return message.primary == min(state.up)

    def lacks(self, log: Log, message: Copy) -> bool:
        return log[: len(message.log)] != message.log

    @action(Copy)
    def answer(self, state: State, message: Copy) -> State | None:
        """The primary acknowledges a write to the client."""
        if not self.may_answer(state, message.primary) or not self.is_safe(state, message):
            return None
        return replace(state, answered=state.answered | {message.log[-1]})

    def may_answer(self, state: State, replica: int) -> bool:
        return replica == min(state.up)

    def is_safe(self, state: State, message: Copy) -> bool:
        return all(Copied(backup, message) in state.messages for backup in state.up - {message.primary})

    @action("replicas")
    def crash(self, state: State, replica: int) -> State | None:
        """A replica crashes, unless it is the last one."""
        return replace(state, up=state.up - {replica}) if replica in state.up and len(state.up) > 1 else None

    @invariant
    def no_answer_is_lost(self, state: State) -> bool:
        """The primary has every acknowledged write."""
        return state.answered.issubset(state.logs[min(state.up)])


class AnswersEarly(PrimaryBackup):
    """The primary acknowledges a write before its backups have it."""

    def is_safe(self, state: State, message: Copy) -> bool:  # noqa: ARG002
        return True


class HearsTheDead(PrimaryBackup):
    """A backup accepts messages from a crashed primary."""

    def is_from_primary(self, state: State, message: Copy) -> bool:  # noqa: ARG002
        return True


class WaitsForOneBackup(PrimaryBackup):
    """The primary acknowledges a write once any backup has it."""

    def is_safe(self, state: State, message: Copy) -> bool:
        return any(Copied(backup, message) in state.messages for backup in state.up)


SPEC: Final = Specification(
    name="primary-backup",
    protocol=PrimaryBackup,
    broken={
        "answers-early": AnswersEarly,
        "hears-the-dead": HearsTheDead,
        "waits-for-one-backup": WaitsForOneBackup,
        "adopts-old-copies": without(PrimaryBackup, "lacks", "A late message shortens a backup's log."),
        "answers-after-failover": without(PrimaryBackup, "may_answer", "A former primary acknowledges a write."),
        "forgets-writes": without_update(PrimaryBackup, "write", "logs", "The primary does not store a write."),
    },
    minimums={"replicas": 1},
)
