"""Replicated state machines that execute each client command at most once, and a key-value store."""

from __future__ import annotations

from abc import ABC, abstractmethod
from typing import Any, Final, NamedTuple

from ..node import NodeId, Value
from .messages import Command, StoreImage


class Outcome(NamedTuple):
    """The result of applying a command. `executed` is False for a duplicate or a rejected command."""

    result: Value = None
    executed: bool = True
    refused: bool = False


class LastCommand(NamedTuple):
    """A client's session: the ID, log index and result of its last command."""

    msg_id: int
    log_index: int
    result: Value


REFUSED: Final = Outcome(executed=False, refused=True)


class StateMachine(ABC):
    """A state machine with client sessions (Raft paper, §8; Ongaro's thesis, 6.3). It depends only on the log.

    A client has one outstanding command, so a retry needs only the last result. The session table is bounded, and
    evicts the least recently used session in log order.

    Clients do not register through the log. Instead each command carries `since`, a commit index that the client
    learned before its first command. All its commands come later in the log, so if no session used after `since` has
    been evicted, a client without a session must be new.
    """

    def __init__(self, sessions_max: int) -> None:
        self.data: dict[Value, Any] = {}
        self.sessions: dict[NodeId, LastCommand] = {}  # least recently used first
        self.sessions_max = sessions_max
        self.evicted_index = 0

    @abstractmethod
    def is_valid(self, action: str, argument: Value) -> bool:
        """Return whether the command is valid. Only valid commands may enter the log."""

    @abstractmethod
    def get(self, key: Value) -> Value:
        """Return the result of reading `key`."""

    @abstractmethod
    def execute(self, command: Command) -> Value:
        """Execute the command and return its result."""

    def image(self) -> StoreImage:
        """Return a snapshot of the data, the sessions and the eviction index (§7; thesis, 6.3)."""
        sessions = tuple((client, *session) for client, session in self.sessions.items())
        return StoreImage(tuple(self.data.items()), sessions, self.evicted_index)

    def load(self, image: StoreImage) -> None:
        """Restore the state from a snapshot (§7)."""
        self.data = dict(image.data)
        self.sessions = {
            client: LastCommand(msg_id, log_index, result) for client, msg_id, log_index, result in image.sessions
        }
        self.evicted_index = image.forgotten_index

    def apply(self, index: int, command: Command) -> Outcome:
        """Apply the command at a log index, unless it is a duplicate or its session has expired."""
        session = self.sessions.pop(command.client, None)
        if self.is_expired(session, command):
            return REFUSED
        if session is not None and self.is_duplicate(session, command):
            self.sessions[command.client] = session._replace(log_index=index)
            return Outcome(session.result, executed=False)
        result = self.execute(command)
        self.sessions[command.client] = LastCommand(command.msg_id, index, result)
        self.evict_sessions()
        return Outcome(result)

    def is_expired(self, session: LastCommand | None, command: Command) -> bool:
        """Return whether the command has no session and its client may not be new (thesis, 6.3)."""
        return session is None and command.since < self.evicted_index

    def is_duplicate(self, session: LastCommand, command: Command) -> bool:
        """Return whether the command's serial number was already executed (§8)."""
        return command.msg_id <= session.msg_id

    def evict_sessions(self) -> None:
        """Evict sessions in log order, so that all nodes agree on when each one expires (thesis, 6.3)."""
        while len(self.sessions) > self.sessions_max:
            session = self.sessions.pop(next(iter(self.sessions)))
            self.evicted_index = max(self.evicted_index, session.log_index)


class KeyValueStore(StateMachine):
    """A key-value store with put, delete and compare-and-set."""

    def is_valid(self, action: str, argument: Value) -> bool:
        return action in {"put", "delete"} or (action == "cas" and isinstance(argument, tuple) and len(argument) == 2)

    def get(self, key: Value) -> Value:
        return self.data.get(key)

    def execute(self, command: Command) -> Value:
        """Execute the command. A cas returns whether it matched (None matches an absent key); the others return None."""
        match command.action:
            case "put":
                self.data[command.key] = command.argument
            case "delete":
                self.data.pop(command.key, None)
            case "cas":
                return self.compare_and_set(command.key, command.argument)
        return None

    def compare_and_set(self, key: Value, argument: Value) -> bool:
        """Set the key to the second value if it holds the first. As in JSON, values of different types are unequal."""
        assert isinstance(argument, tuple)
        expected, new = argument
        current = self.data.get(key)
        if type(current) is not type(expected) or current != expected:
            return False
        self.data[key] = new
        return True
