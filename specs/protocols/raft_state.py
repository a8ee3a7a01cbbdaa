"""The states and messages of `Raft`."""

from __future__ import annotations

from typing import Literal, TypeAlias

from .protocol import Immutable
from .raft_election import Vote

Log: TypeAlias = tuple[int, ...]


class RequestVote(Immutable):
    """A candidate's request for votes, sent to all nodes."""

    term: int
    candidate: int
    log: Log


class Append(Immutable):
    """A leader's message with its whole log."""

    term: int
    log: Log


class Appended(Immutable):
    """A node's acknowledgement of an `Append`."""

    node: int
    message: Append


class Node(Immutable):
    """The state of a node. Everything except its role is durable."""

    term: int = 0
    voted_for: int | None = None
    log: Log = ()
    role: Literal["follower", "candidate", "leader"] = "follower"


class State(Immutable):
    """The nodes and all messages sent."""

    nodes: tuple[Node, ...]
    messages: frozenset[RequestVote | Vote | Append | Appended] = frozenset()
