"""A Raft leader's volatile state: replication progress and pending reads."""

from __future__ import annotations

from collections import deque
from typing import NamedTuple

from ...node import NodeId, Value


class FollowerProgress:
    """The replication state of one follower (figure 2, "volatile state on leaders"; thesis, 10.2).

    Until the leader knows where the logs diverge, it *probes* with one message at a time. After the first success it
    pipelines entries, assuming that earlier messages will arrive.

    Attributes:
        next_index: The index of the next entry to send.
        match_index: The last index at which the logs are known to match.
        round: The latest leadership confirmation round (see `AppendEntries`) that the follower has acknowledged.
        is_probing: Whether only one message may be in flight.
        is_awaiting_reply: Whether a message is in flight whose reply will carry new information.
        in_flight: The last index of each pipelined message that is not yet acknowledged.
        missed_heartbeats: The number of heartbeats since the follower's last reply.
    """

    __slots__ = (
        "in_flight",
        "is_awaiting_reply",
        "is_probing",
        "match_index",
        "missed_heartbeats",
        "next_index",
        "round",
    )

    def __init__(self, next_index: int) -> None:
        self.next_index = next_index
        self.match_index = 0
        self.round = 0
        self.is_probing = True
        self.is_awaiting_reply = False
        self.in_flight: deque[int] = deque()
        self.missed_heartbeats = 0


class PendingRead(NamedTuple):
    """A read that waits until round `round` has confirmed the leader, and entry `log_index` has been applied."""

    round: int
    log_index: int
    client: NodeId
    msg_id: int
    key: Value
