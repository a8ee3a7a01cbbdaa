"""Parsing of the trace events that etcd's raft library writes (`state_trace.go`)."""

from __future__ import annotations

from collections.abc import Mapping
from typing import Annotated, Any, Literal, TypeAlias

import msgspec

from ...histories.errors import UsageError

Role: TypeAlias = Literal["StateFollower", "StateCandidate", "StateLeader"]
Type: TypeAlias = Literal["MsgVote", "MsgVoteResp", "MsgApp", "MsgAppResp", "MsgHeartbeat", "MsgHeartbeatResp"]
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

    term: int
    vote: int
    commit: int


class EtcdMessage(msgspec.Struct, rename="camel"):
    """A message that a node sent or received."""

    type: Type
    term: int
    from_: int = msgspec.field(name="from")
    to: int
    index: int
    log_term: int
    entries: int
    commit: int
    reject: bool
    reject_hint: int


class MemberChange(msgspec.Struct):
    """The addition or removal of one member."""

    nid: int
    action: Literal["AddNewServer", "RemoveServer"]


class ConfChange(msgspec.Struct):
    """A proposed membership change, or the members after an applied one."""

    changes: Annotated[list[MemberChange], msgspec.Meta(max_length=1)] = []
    newconf: list[int] = []


class Properties(msgspec.Struct):
    """The fields that only some events have."""

    match: int | None = None
    cc: ConfChange | None = None


class TraceEvent(msgspec.Struct):
    """A trace event. The second list in `conf` is nonempty only during joint consensus, which is not supported."""

    name: Name
    nid: int
    state: HardState
    role: Role
    log: int
    conf: tuple[list[int], Annotated[list[int], msgspec.Meta(max_length=0)]]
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
    if event.name == "InitState" and (event.state.term or event.log):
        raise _parse_error(number, "Restarts are not supported")
    if event.name.startswith(("Send", "Receive")) != (event.msg is not None):
        raise _parse_error(number, "Its message is missing or unexpected")
    fields: dict[str, Any] = {"name": event.name, "nid": event.nid, **msgspec.structs.asdict(event.state)}
    fields |= {"log": event.log, "role": event.role, "conf": event.conf[0]}
    if event.msg is not None:
        fields |= _message_fields(event.msg)
    if event.prop.match is not None:
        fields["match"] = event.prop.match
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
        "reject": message.reject,
        "hint": message.reject_hint,
    }


def _membership_fields(number: int, event: TraceEvent) -> Mapping[str, Any]:
    """Return the node that is added or removed, or the new members."""
    if event.name not in {"ChangeConf", "ApplyConfChange"}:
        return {}
    if event.prop.cc is None or (event.name == "ChangeConf") != bool(event.prop.cc.changes):
        raise _parse_error(number, "The membership change is missing")
    if event.name == "ApplyConfChange":
        return {"newconf": event.prop.cc.newconf}
    change = event.prop.cc.changes[0]
    joins = change.action == "AddNewServer"
    return {"joins": change.nid if joins else 0, "leaves": 0 if joins else change.nid}


def _parse_error(number: int, problem: str) -> UsageError:
    return UsageError(f"the mapping for etcd's raft library cannot read event {number:,}: {problem}")
