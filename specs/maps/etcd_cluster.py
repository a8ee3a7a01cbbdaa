"""Raft as etcd's library implements it, with one step for each event that the library logs.

It extends the rules of `RaftMembers` with pre-vote, crashes, snapshots and learners, and has the same invariants. It is
meant for trace validation only. The library handles each input without interruption and logs several events meanwhile,
so the step for an input lists the steps that are then due (`Node.due`), and the node can take no others.
"""

from __future__ import annotations

from ..protocols.protocol import action, invariant, replace
from .etcd_elections import Elections, count_vote
from .etcd_membership import Membership
from .etcd_replication import Replication, note_progress
from .etcd_state import LOGGED, Due, Message, Node, State
from .etcd_storage import Storage, after_sync


class EtcdCluster(Storage, Elections, Replication, Membership):
    """A cluster of nodes that run etcd's Raft library.

    Args:
        repeated: The responses that a node sends both before and after a crash. The receipt of one does not show
            that the first was synced. Exempting them lets the logs of different nodes be merged without backtracking.
    """

    logged = ()

    def __init__(self, repeated: frozenset[Message] = frozenset()) -> None:
        self.repeated = repeated

    def initial(self) -> State:
        return State()

    @action(LOGGED, LOGGED)
    def hear(self, state: State, name: int, message: Message) -> State | None:
        """A node receives a message. The sender of a vote or an acknowledgement must have synced it."""
        if state.node(name).has_unfinished_handler:
            return None
        sender = state.node(message.sender)
        if message not in state.messages and message in sender.outbox and sender.name != name:
            state = state.with_release(sender)  # `raft.Node` logs a Ready only after it has handed it over
        if message.to != name or message not in state.messages:
            return None
        if message.type in {"MsgVoteResp", "MsgAppResp"} and message not in self.repeated:
            sender_has_kept_its_promise = after_sync(state, message)
            if not sender_has_kept_its_promise:
                return None
            state = sender_has_kept_its_promise
        node = replace(state.node(name).begin(), request=message, message=message)
        return state.with_node(_handle(state, node, message))

    @invariant
    def one_leader_in_a_term(self, state: State) -> bool:
        """Each term has at most one leader."""
        return all(len(state.reigns_in(node.term)) == 1 for node in state.nodes if node.is_leader)

    @invariant
    def committed_entries_agree(self, state: State) -> bool:
        """Any two nodes agree on the entries that both have known to be committed."""
        return all(node.log.agrees(state.committed, node.commit) for node in state.nodes)

    @invariant
    def leaders_are_complete(self, state: State) -> bool:
        """The leader of the latest term has every committed entry."""
        return not state.reigns or state.reigns[-1].log.agrees(state.committed, state.committed.last)


def _handle(state: State, node: Node, message: Message) -> Node:
    """Return the node with the steps that `message` makes due."""
    is_from_leader = message.type in {"MsgApp", "MsgHeartbeat", "MsgSnap"}
    if message.term < node.term:  # it is answered only with PreVote or CheckQuorum
        return node.begin(Due("answer"), is_optional=True) if message.type in {"MsgApp", "MsgHeartbeat"} else node
    reply = [Due("answer")] if is_from_leader else [Due("vote")] if message.type == "MsgVote" else []
    if message.term > node.term or (is_from_leader and node.role != "StateFollower"):
        may_hold_lease = message.type == "MsgVote" and node.has_leader
        return node.begin(Due("follow", message.term), *reply, is_optional=may_hold_lease)
    if message.type == "MsgVoteResp" and node.role == "StateCandidate":
        return count_vote(node, message)
    if message.type == "MsgAppResp" and (peer := node.peer(message.sender)) is not None:
        return note_progress(state, node, peer, message)
    return node.begin(*reply)
