"""Events (one line of a history) and operations (an invocation paired with its completion)."""

from __future__ import annotations

from enum import StrEnum
from typing import Any, Final, TypeAlias

import msgspec

from .values import Map, Value, same, to_json

Process: TypeAlias = int | str


class Kind(StrEnum):
    """The type of an event, as in Jepsen."""

    INVOKE = "invoke"
    OK = "ok"  # the operation took effect and returned this result
    FAIL = "fail"  # it definitely had no effect, and reveals nothing about the state
    INFO = "info"  # indeterminate: it may take effect at any later time, or never


class Missing(msgspec.Struct, frozen=True):
    """The type of `MISSING`, which marks an absent value as distinct from `null`."""

    def __repr__(self) -> str:
        return "MISSING"

    def __reduce__(self) -> str:
        return "MISSING"  # unpickles to the singleton


MISSING: Final = Missing()
NOTHING: Final = Map()


PHASES: Final = "phases"
"""The process name under which the simulator records the phases of a run (heal, rest, end)."""
RETRIES: Final = "retries"
"""The pseudo-process that records retries. The value of each event is the process that retried."""
NON_CLIENTS: Final = frozenset({"nemesis", PHASES, RETRIES})
"""Process names that are never clients: the nemesis and the simulator's own annotations."""
OPERATOR: Final = "operator"
MEMBERSHIP: Final = frozenset({"join", "leave"})
"""The membership changes requested by the operator of a simulated cluster. They are not client operations."""
BALANCER: Final = "balancer"
TRANSFER: Final = "leadership-transfer"
"""The process that asks a simulated cluster to change its leader, and that action. It is no client operation either."""
GIVEN_UP: Final = "given up"
"""The error of the last attempt at a transfer that the balancer no longer wants."""
RESERVED: Final = NON_CLIENTS | {OPERATOR, BALANCER}


def may_be_client(process: Process, action: str) -> bool:
    """Return whether `process` can be a client, given that it performs `action`."""
    is_administration = (process == OPERATOR and action in MEMBERSHIP) or (process == BALANCER and action == TRANSFER)
    return process not in NON_CLIENTS and not is_administration


class Event(msgspec.Struct, frozen=True, kw_only=True):
    """One line of a history.

    Attributes:
        index: The 0-based position in the recorded history. Slices preserve it.
        process: A client's number or name, or a non-client such as the nemesis, whose events are not paired.
        kind: The event type: invoke, ok, fail or info.
        action: The name of the operation (`f` in files).
        key: The object operated on, or None if there is only one.
        value: The argument of an invocation or the result of a completion; MISSING if the line has none.
        time: Nanoseconds since the start of the run, or None.
        session: The session. By default each process is its own session.
        node: The node that received the request, or that responded.
        error: The reason given by a `fail` or `info` event.
        extra: Any other fields of the line. They are preserved when the history is written.
    """

    index: int = -1
    process: Process
    kind: Kind
    action: str
    key: Value = None
    value: Value | Missing = MISSING
    time: int | None = None
    session: Process | None = None
    node: str | None = None
    error: Value = None
    extra: Map = NOTHING

    @property
    def is_client(self) -> bool:
        """Whether this event alone looks like a client's. `History.clients` is authoritative.

        An `info` event of a named process is ambiguous: it may be a fault, or a client's request that timed out.
        """
        return may_be_client(self.process, self.action) and (type(self.process) is int or self.kind is not Kind.INFO)


def fields_of(event: Event) -> dict[str, Any]:
    """Return all fields of `event` except `index`, by name."""
    fields = msgspec.structs.asdict(event)
    del fields["index"]
    return fields


class Operation(msgspec.Struct, frozen=True, kw_only=True):
    """A client request, from its invocation to its completion.

    Attributes:
        process: The client that invoked the operation.
        action: The name of the operation.
        key: The object operated on, or None if there is only one.
        session: The client's session. By default each process is its own session.
        node: The node that responded or, if that is unknown, the node that received the request.
        argument: The value of the invocation, or None if it had none.
        result: The value of an ok completion; MISSING if it had none or the outcome is not OK.
        outcome: OK, FAIL or INFO. An operation without a completion is INFO.
        invocation: The index of the invocation event.
        completion: The index of the completion event, which may be an `info`; None if there is none.
        began: The invocation's position in real-time order. It equals `invocation` unless the header orders by time.
        ended: The completion's position in real-time order; None if pending, since it may take effect at any later
            time.
        invoked_ns: The time of the invocation, or None if it was not recorded.
        completed_ns: The time of the completion, or None if it was not recorded.
        error: The reason given by a `fail` or `info` completion.
        spelling: The name of the action in the file, if interpretation has renamed it.
    """

    process: Process
    action: str
    key: Value = None
    argument: Value = None
    result: Value | Missing = MISSING
    outcome: Kind
    invocation: int
    completion: int | None = None
    began: int
    ended: int | None = None
    session: Process
    node: str | None = None
    invoked_ns: int | None = None
    completed_ns: int | None = None
    error: Value = None
    spelling: str | None = None

    @property
    def recorded_action(self) -> str:
        """The name of the action for messages."""
        return self.spelling or self.action

    @property
    def is_pending(self) -> bool:
        """Whether the outcome is indeterminate: the operation may take effect at any later time, or never."""
        return self.outcome is Kind.INFO

    def precedes(self, other: Operation) -> bool:
        """Return whether this operation completed before `other` was invoked."""
        return self.ended is not None and self.ended < other.began

    def __str__(self) -> str:
        """Format as `process 3: cas(x, [1,2]) -> true`, with `-> ?` if pending and `-> fail` if failed."""
        arguments = [to_json(part) for part in (self.key, self.argument) if part is not None]
        match self.outcome:
            case Kind.OK:
                suffix = "" if isinstance(self.result, Missing) else f" -> {to_json(self.result)}"
            case Kind.FAIL:
                suffix = " -> fail"
            case _:
                suffix = " -> ?"
        return f"process {self.process}: {self.action}({', '.join(arguments)}){suffix}"


def echoes_argument(operation: Operation) -> bool:
    """Return whether the result carries no information: it is missing, or equals the argument."""
    return isinstance(operation.result, Missing) or same(operation.result, operation.argument)
