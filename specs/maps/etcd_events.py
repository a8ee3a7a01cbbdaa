"""Parsing of the trace events that etcd's raft library writes (`state_trace.go`)."""

from __future__ import annotations

from collections.abc import Mapping
from typing import Annotated, Any, Literal, TypeAlias

import msgspec

from ...histories.errors import UsageError

Count: TypeAlias = Annotated[int, msgspec.Meta(ge=0)]
Role: TypeAlias = Literal["StateFollower", "StatePreCandidate", "StateCandidate", "StateLeader"]
Type: TypeAlias = Literal[
    "MsgVote", "MsgVoteResp", "MsgApp", "MsgAppResp", "MsgHeartbeat", "MsgHeartbeatResp", "MsgSnap"
]
Name: TypeAlias = Literal[
    "InitState",
    "Ready",
    "BecomeFollower",
    "BecomeCandidate",
    "BecomeLeader",
    "Replicate",
    "ChangeConf",
    "Commit",
    "ApplyConfChange",
    "SendRequestVoteRequest",
    "SendRequestVoteResponse",
    "SendAppendEntriesRequest",
    "SendAppendEntriesResponse",
    "ReceiveRequestVoteRequest",
    "ReceiveRequestVoteResponse",
    "ReceiveAppendEntriesRequest",
    "ReceiveAppendEntriesResponse",
]


class HardState(msgspec.Struct):
    """The durable state of a node."""

    term: Count
    vote: int
    commit: Count


class EtcdMessage(msgspec.Struct, rename="camel"):
    """A message that a node sent or received."""

    type: Type
    term: Count
    from_: int = msgspec.field(name="from")
    to: int
    index: Count
    log_term: Count
    entries: Count
    commit: Count
    vote: int
    reject: bool
    reject_hint: Count


class MemberChange(msgspec.Struct):
    """A change of one member."""

    nid: int
    action: Literal["AddNewServer", "AddLearner", "RemoveServer"]


class ConfChange(msgspec.Struct):
    """A proposed membership change, or the members after an applied one."""

    changes: list[MemberChange] = []
    newconf: list[int] = []


class Properties(msgspec.Struct):
    """The fields that only some events have."""

    match: int | None = None
    next: int | None = None
    cc: ConfChange | None = None


class TraceEvent(msgspec.Struct):
    """A trace event. The second list in `conf` is nonempty only during joint consensus, which is not supported."""

    name: Name
    nid: int
    state: HardState
    role: Role
    log: Count
    conf: tuple[list[int], list[int]]
    msg: EtcdMessage | None = None
    prop: Properties = msgspec.field(default_factory=Properties)


def flatten_event(number: int, record: Any) -> Mapping[str, Any]:
    """Flatten an event so that its fields can be compared individually, and convert node IDs to integers.

    Args:
        number: The position of the event, from 1.
        record: The event as logged.

    Raises:
        UsageError: The event is malformed, or uses a feature that the protocol does not model.
    """
    try:
        event = msgspec.convert(record, TraceEvent, strict=False)  # the library writes node IDs as strings
    except msgspec.ValidationError as problem:
        raise _parse_error(number, str(problem)) from problem
    if event.conf[1] or (event.prop.cc is not None and len(event.prop.cc.changes) > 1):
        raise _parse_error(number, "Joint consensus is not supported; record a run that changes one member at a time")
    if event.name.startswith(("Send", "Receive")) != (event.msg is not None):
        raise _parse_error(number, "Its message is missing or unexpected")
    fields: dict[str, Any] = {"name": event.name, "nid": event.nid, **msgspec.structs.asdict(event.state)}
    fields |= {"log": event.log, "role": event.role, "conf": event.conf[0]}
    if event.msg is not None:
        fields |= _message_fields(event.msg)
    if event.prop.match is not None:
        fields["match"] = event.prop.match
    if event.prop.next is not None:
        fields["next"] = event.prop.next
    return {**fields, **_membership_fields(number, event)}


def _message_fields(message: EtcdMessage) -> Mapping[str, Any]:
    return {
        "type": message.type,
        "message term": message.term,
        "from": message.from_,
        "to": message.to,
        "index": message.index,
        "index term": message.log_term,
        "entries": message.entries,
        "message commit": message.commit,
        "message vote": message.vote,
        "reject": message.reject,
        "hint": message.reject_hint,
    }


def _membership_fields(number: int, event: TraceEvent) -> Mapping[str, Any]:
    """Return the proposed change, or the new voters."""
    if event.name not in {"ChangeConf", "ApplyConfChange"}:
        return {}
    if event.prop.cc is None or (event.name == "ChangeConf") != bool(event.prop.cc.changes):
        raise _parse_error(number, "The membership change is missing")
    if event.name == "ApplyConfChange":
        return {"newconf": event.prop.cc.newconf}
    change = event.prop.cc.changes[0]
    return {"change": change.action, "member": change.nid}


def _parse_error(number: int, problem: str) -> UsageError:
    return UsageError(f"the mapping for etcd's raft library cannot read event {number:,}: {problem}")
