"""The steps of `EtcdCluster` that replicate and commit entries."""

from __future__ import annotations

from ..protocols.protocol import action, replace
from .etcd_log import Change
from .etcd_state import LOGGED, Due, Message, Node, Peer, State


class Replication:
    """A leader may send at any time, but what it sends and every reply are determined."""

    @action(LOGGED)
    def take(self, state: State, name: int) -> State | None:
        """A leader that is still a member accepts a command."""
        node = state.node(name)
        if not node.is_leader or node.peer(name) is None:
            return None
        if node.has_unfinished_handler and not node.is_due("take") and not node.is_due("store"):
            return None
        return state.with_node(replace(node, commands=node.commands + 1, due=(Due("store"),), is_optional=False))

    @action(LOGGED, LOGGED)
    def store(self, state: State, name: int, position: int | None) -> State | None:
        """A leader appends the accepted commands, and acknowledges them to itself.

        The accepted membership change goes to `position` among them; if that is None, it exceeded a size limit and
        was dropped. The library does not log the acceptance of `ConfChangeUpdateNode`.
        """
        node = state.node(name)
        if not node.is_leader or node.peer(name) is None:
            return None
        if node.has_unfinished_handler and not node.is_due("store"):
            return None
        changes: tuple[Change, ...] = ()
        if position is not None:
            if node.commands and node.change is None:
                return None
            changes = (replace(node.change or Change(0, "UpdateNode"), index=node.log.last + 1 + position),)
        if not (changes or node.commands):
            return None
        log = node.log.extended(node.term, node.commands + len(changes), changes)
        acknowledgement = Message("MsgAppResp", node.term, name, name, log.last)
        return state.with_leader(replace(node.begin().sending(acknowledgement), log=log))

    @action(LOGGED, LOGGED, LOGGED, LOGGED)
    def send(self, state: State, name: int, to: int, index: int, entries: int) -> State | None:
        """A leader sends a member the entries after an index, where an earlier message or its reply left off."""
        node = state.node(name)
        member = node.peer(to)
        if node.has_unfinished_handler:
            return None
        if not node.is_leader:
            return None
        if member is None or to == name:
            return None
        if index != member.match and index not in member.resumes:
            return None
        if index + entries > node.log.last:
            return None
        message = Message("MsgApp", node.term, name, to, index, state.term_at(node.log, index), entries, node.commit)
        member = replace(member, resumes=frozenset({index, index + entries}))
        return state.with_node(node.begin().with_peer(member).sending(message))

    @action(LOGGED, LOGGED, LOGGED)
    def send_snapshot(self, state: State, name: int, to: int, index: int) -> State | None:
        """A leader sends a snapshot of committed entries to a member that lacks some of them."""
        node = state.node(name)
        member = node.peer(to)
        if node.has_unfinished_handler:
            return None
        if not node.is_leader:
            return None
        if member is None or to == name:
            return None
        if not member.match < index <= min(node.released, node.log.last):
            return None
        node = node.begin().with_peer(replace(member, resumes=frozenset({index})))
        return state.with_node(node.sending(Message("MsgSnap", node.term, name, to, entries=index)))

    @action(LOGGED, LOGGED)
    def beat(self, state: State, name: int, to: int) -> State | None:
        """A leader sends each member in turn a heartbeat with the commit index, capped at the member's match index."""
        node = state.node(name)
        member = node.peer(to)
        if not node.is_leader:
            return None
        if member is None or to == name:
            return None
        if not node.has_unfinished_handler:
            node = node.begin(*(Due("beat", voter) for voter in node.voters if voter != name and to in node.voters))
        if to in node.voters and not node.is_due("beat", to):
            return None
        if node.due and (node.due[0].action != "beat" or node.due[0].value < to):
            return None
        node = node.proceed() if to in node.voters else node
        message = Message("MsgHeartbeat", node.term, name, to, commit=min(node.commit, member.match))
        return state.with_node(node.sending(message))

    @action(LOGGED)
    def answer(self, state: State, name: int) -> State | None:
        """A node handles the append, heartbeat or snapshot that it has just received, and replies."""
        node = state.node(name)
        request = node.request
        if request is None or not node.is_due("answer"):
            return None
        reply = Message("MsgAppResp", node.term, name, request.sender)
        if request.term < node.term:
            return state.with_node(node.proceed().sending(reply))
        node = replace(node.proceed(), has_leader=True)
        if request.type == "MsgApp":
            return state.with_node(_append(state, node, request, reply))
        if request.type == "MsgHeartbeat":
            if request.commit > node.log.last:
                return None
            node = replace(node, commit=max(node.commit, request.commit))
            return state.with_node(node.sending(replace(reply, type="MsgHeartbeatResp")))
        if request.entries > node.commit:
            must_install_snapshot = not node.log.agrees(state.log_of(request.term), request.entries)
            if must_install_snapshot:
                return None
            node = replace(node, commit=request.entries)
        return state.with_node(node.sending(replace(reply, index=node.commit)))

    @action(LOGGED)
    def commit(self, state: State, name: int) -> State | None:
        """A leader commits up to the highest index that a majority has stored, if that entry is of its term."""
        node = state.node(name)
        if not node.is_due("commit"):
            return None
        stored = sorted((peer.match for peer in node.peers if peer.name in node.voters), reverse=True)
        index = stored[len(stored) // 2]
        is_committed = index > node.commit and state.term_at(node.log, index) == node.term
        return state.with_node(replace(node.proceed(), commit=index if is_committed else node.commit))


def note_progress(state: State, node: Node, peer: Peer, response: Message) -> Node:
    """Return the leader after it has received the reply to an append. Progress makes it try to commit."""
    if response.reject:
        probe = response.hint
        if response.index_term:
            probe = state.last_possible_match(node.log, probe, response.index_term)
        resume = max(min(response.index - 1, probe), peer.match)
        return node.with_peer(replace(peer, resumes=peer.resumes | {resume}))
    if response.index <= peer.match:
        return node.begin(Due("commit"), is_optional=True) if response.index == peer.match else node
    resumes = frozenset(max(each, response.index) for each in peer.resumes)
    node = node.with_peer(replace(peer, match=response.index, resumes=resumes))
    return node.begin(Due("commit"), is_optional=peer.may_be_removed)


def _append(state: State, node: Node, request: Message, reply: Message) -> Node:
    """Append the entries if the preceding entry matches. Committed entries are never replaced."""
    if request.index < node.commit:
        return node.sending(replace(reply, index=node.commit))
    leader_log, last = state.log_of(request.term), request.index + request.entries
    if not node.log.agrees(leader_log, request.index):
        hint = state.last_possible_match(node.log, request.index, request.index_term)
        hint_term = state.term_at(node.log, hint)
        return node.sending(replace(reply, index=request.index, index_term=hint_term, reject=True, hint=hint))
    log = node.log if node.log.agrees(leader_log, last) else leader_log.prefix(last)
    node = replace(node, log=log, commit=max(node.commit, min(request.commit, last)))
    return node.sending(replace(reply, index=last))
