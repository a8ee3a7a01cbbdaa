"""The events that etcd's raft library traces, as its file `state_trace.go` writes them."""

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
    """What a node has to have on its disk."""

    term: int
    vote: int
    commit: int


class EtcdMessage(msgspec.Struct, rename="camel"):
    """What a node has heard or sent."""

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
    """One member that joins or leaves."""

    nid: int
    action: Literal["AddNewServer", "RemoveServer"]


class ConfChange(msgspec.Struct):
    """A change that was asked for, or the members after one that was applied."""

    changes: Annotated[list[MemberChange], msgspec.Meta(max_length=1)] = []
    newconf: list[int] = []


class Properties(msgspec.Struct):
    """What only some events tell."""

    match: int | None = None
    cc: ConfChange | None = None


class Traced(msgspec.Struct):
    """An event; of the two lists of members, the second has some only while several change at once."""

    name: Name
    nid: int
    state: HardState
    role: Role
    log: int
    conf: tuple[list[int], Annotated[list[int], msgspec.Meta(max_length=0)]]
    msg: EtcdMessage | None = None
    prop: Properties = msgspec.field(default_factory=Properties)


def flat(number: int, told: Any) -> Mapping[str, Any]:
    """An event with all that it tells by name, so that each can be compared, and nodes as numbers.

    Args:
        number: of the event, from 1 on.
        told: as it was logged.

    Raises:
        UsageError: it is about something that the protocol does not speak of, or no such event.
    """
    try:
        event = msgspec.convert(told, Traced, strict=False)  # the library writes the numbers of nodes as text
    except msgspec.ValidationError as problem:
        raise _unread(number, str(problem)) from problem
    if event.name == "InitState" and (event.state.term or event.log):
        raise _unread(number, "A node restarts")
    if event.name.startswith(("Send", "Receive")) != (event.msg is not None):
        raise _unread(number, "A message is missing, or one too many")
    found: dict[str, Any] = {"name": event.name, "nid": event.nid, **msgspec.structs.asdict(event.state)}
    found |= {"log": event.log, "role": event.role, "conf": event.conf[0]}
    if event.msg is not None:
        found |= _message(event.msg)
    if event.prop.match is not None:
        found["match"] = event.prop.match
    return {**found, **_change(number, event)}


def _message(message: EtcdMessage) -> Mapping[str, Any]:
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


def _change(number: int, event: Traced) -> Mapping[str, Any]:
    """The node that joins or leaves, or the members from now on."""
    if event.name not in {"ChangeConf", "ApplyConfChange"}:
        return {}
    if event.prop.cc is None or (event.name == "ChangeConf") != bool(event.prop.cc.changes):
        raise _unread(number, "It does not say what changes")
    if event.name == "ApplyConfChange":
        return {"newconf": event.prop.cc.newconf}
    change = event.prop.cc.changes[0]
    joins = change.action == "AddNewServer"
    return {"joins": change.nid if joins else 0, "leaves": 0 if joins else change.nid}


def _unread(number: int, problem: str) -> UsageError:
    return UsageError(f"this map of etcd's raft library cannot read event {number:,}: {problem}")
