"""The trace mapping from etcd's raft library to `RaftMembers`.

The library logs most events with the state before the event, but logs a send afterward. So one line records the receipt
of a message, and a later line records the reply.
"""

from __future__ import annotations

from collections.abc import Iterable, Iterator, Mapping, Sequence
from itertools import chain, starmap
from typing import Any, Final

from ...histories.errors import UsageError
from ..protocols.raft_members import RaftMembers
from ..protocols.raft_members_state import Kind, Message, Node, State, stored_by
from ..protocols.rules import SpecStep, step
from ..renamed import AliasedMapping
from .etcd_events import Role, Type, flatten_event

__all__ = ["MAP", "EtcdRaft"]

KINDS: Final[Mapping[Type, Kind]] = {
    "MsgVote": "ask",
    "MsgVoteResp": "vote",
    "MsgApp": "append",
    "MsgAppResp": "appended",
    "MsgHeartbeat": "beat",
    "MsgHeartbeatResp": "alive",
}
TYPES: Final = {kind: name for name, kind in KINDS.items()}
ROLES: Final[Mapping[str, Role]] = {"follower": "StateFollower", "candidate": "StateCandidate", "leader": "StateLeader"}

NO_STEP: Final = "Ready"
"""The event in which a node hands over the state to store and the messages to send. It is a stuttering step."""


class EtcdRaft(AliasedMapping):
    """A mapping of the events that etcd's raft library traces when built with the tag `with_tla`."""

    protocol = RaftMembers()

    def starting(self, event: Mapping[str, Any]) -> EtcdRaft:
        """Return this mapping, or raise `UsageError` if the log is not an etcd raft trace."""
        if "event" not in event:
            raise UsageError("this mapping needs a trace of etcd's raft library, whose lines have an 'event' field")
        return self

    def read(self, lines: Iterable[Mapping[str, Any]]) -> Iterator[Mapping[str, Any]]:
        """Yield the events as flat records. The founders are known after the first `Ready` event."""
        records = (line["event"] for line in lines if "event" in line)
        events, first = starmap(flatten_event, enumerate(records, 1)), list[Mapping[str, Any]]()
        for event in events:
            first.append(event)
            if event["name"] == NO_STEP:
                break
        joined = [event.get("newconf", ()) for event in first if event["nid"] == first[-1]["nid"]]
        founders = tuple(dict.fromkeys(chain.from_iterable(joined)))
        for event in chain(first, events):
            yield {**event, "founders": founders} if event.get("newconf") else event

    def steps(self, event: Mapping[str, Any], _state: State) -> Iterable[SpecStep | Sequence[SpecStep]]:
        name = event["nid"]
        match event["name"]:
            case "InitState" | "Ready":
                return [[]]
            case "BecomeFollower":
                return [step("follow", name, event["term"])]
            case "BecomeCandidate":
                return [step("time_out", name)]
            case "BecomeLeader":
                return [step("lead", name)]
            case "Replicate":
                return [step("take", name, 0, 0)]
            case "ChangeConf":
                return [step("take", name, event["joins"], event["leaves"])]
            case "Commit":
                return [step("commit", name)]
            case "ApplyConfChange":
                return [step("found", name, event["founders"]), step("apply", name)] if event["newconf"] else [[]]
        return [self.message_step(name, event)]

    def message_step(self, name: int, event: Mapping[str, Any]) -> SpecStep:
        if event["name"].startswith("Receive"):
            return step("hear", name, parse_message(event))
        match event["type"]:
            case "MsgVote":
                return step("ask", name, event["to"])
            case "MsgVoteResp":
                return step("ask", name, name) if event["to"] == name else step("vote", name, not event["reject"])
            case "MsgApp":
                return step("send", name, event["to"], event["index"], event["entries"])
            case "MsgHeartbeat":
                return step("beat", name, event["to"])
        return step("store" if event["to"] == name else "answer", name)

    def expected_fields(self, event: Mapping[str, Any], state: State) -> Mapping[str, Any]:
        """Return the node's state and the fields of the last message that it sent or received."""
        node = state.node(event["nid"])
        members = "newconf" if event["name"] == "ApplyConfChange" else "conf"
        fields = {
            "term": node.term,
            "role": ROLES[node.role],
            "log": len(node.log),
            "commit": node.commit,
            members: list(node.members),
        }
        if event["name"] != "SendRequestVoteResponse" or node.role == "candidate":  # a vote is logged after it is sent
            fields["vote"] = node.vote
        return {**fields, **last_message_fields(node)} if "type" in event else fields


def parse_message(event: Mapping[str, Any]) -> Message:
    return Message(
        KINDS[event["type"]],
        event["message term"],
        event["from"],
        event["to"],
        event["index"],
        event["index term"],
        event["entries"],
        event["message commit"],
        event["reject"],
        event["hint"],
    )


def last_message_fields(node: Node) -> Mapping[str, Any]:
    """Return the fields of the last message that `node` sent or received."""
    message = node.message
    if message is None:
        return {}
    return {
        "type": TYPES[message.kind],
        "message term": message.term,
        "from": message.sender,
        "to": message.to,
        "index": message.index,
        "index term": message.index_term,
        "entries": message.entries,
        "message commit": message.commit,
        "reject": message.refuses,
        "hint": message.hint,
        "match": stored_by(node, node.name),
    }


MAP: Final = EtcdRaft()
