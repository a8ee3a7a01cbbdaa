"""Traces of etcd's raft library, held against Raft whose members change.

Its nodes log most events as they were before them, but for what they send: that is logged when it is done. So a message is heard in one line,
and answered in a later one.
"""

from __future__ import annotations

from collections.abc import Iterable, Iterator, Mapping, Sequence
from itertools import chain, starmap
from typing import Any, Final

from ...histories.errors import UsageError
from ..protocols.raft_members import RaftMembers
from ..protocols.raft_members_state import Kind, Message, Node, State, stored_by
from ..protocols.rules import SpecStep, step
from .etcd_events import Role, Type, flat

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
"""The event of a node that hands over what it wants to have stored and sent."""


class EtcdRaft:
    """Reads the events that etcd's raft library traces when it is built with the tag `with_tla`."""

    protocol = RaftMembers()

    def starting(self, event: Mapping[str, Any]) -> EtcdRaft:
        """The same map, if it can read such a log.

        Raises:
            UsageError: it cannot.
        """
        if "event" not in event:
            raise UsageError("this map reads what etcd's raft library traces: lines with an event")
        return self

    def read(self, lines: Iterable[Mapping[str, Any]]) -> Iterator[Mapping[str, Any]]:
        """The events, each as one flat record. Who founded the cluster is known once a node is ready."""
        told = (line["event"] for line in lines if "event" in line)
        events, first = starmap(flat, enumerate(told, 1)), list[Mapping[str, Any]]()
        for event in events:
            first.append(event)
            if event["name"] == NO_STEP:
                break
        joined = [event.get("newconf", ()) for event in first if event["nid"] == first[-1]["nid"]]
        founders = tuple(dict.fromkeys(chain.from_iterable(joined)))
        for event in chain(first, events):
            yield {**event, "founders": founders} if event.get("newconf") else event

    def steps(self, event: Mapping[str, Any], _state: State) -> Iterable[SpecStep | Sequence[SpecStep]]:
        """What an event stands for."""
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
        """What a node has heard or said."""
        if event["name"].startswith("Receive"):
            return step("hear", name, heard(event))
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

    def shown(self, event: Mapping[str, Any], state: State) -> Mapping[str, Any]:
        """What the node knows, and what it has just heard or said."""
        node = state.node(event["nid"])
        members = "newconf" if event["name"] == "ApplyConfChange" else "conf"
        known = {
            "term": node.term,
            "role": ROLES[node.role],
            "log": len(node.log),
            "commit": node.commit,
            members: list(node.members),
        }
        if event["name"] != "SendRequestVoteResponse" or node.role == "candidate":  # a vote is noted after it is given
            known["vote"] = node.vote
        return {**known, **said(node)} if "type" in event else known


def heard(event: Mapping[str, Any]) -> Message:
    """The message that an event is about."""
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


def said(node: Node) -> Mapping[str, Any]:
    """The same of the message that a node has just heard or said."""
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
