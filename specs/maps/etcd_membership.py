"""The steps of `EtcdCluster` that change a node's configuration: membership changes and snapshots.

A trace shows the voters after a change, but neither the learners nor the index of the change. The application may also
cancel a change (it applies it with node ID 0) or skip it. So a node keeps every position in its log that fits the voters.
"""

from __future__ import annotations

from collections.abc import Iterator
from typing import NamedTuple

from ..protocols.protocol import action, replace
from .etcd_log import Change, ChangeKind, Config
from .etcd_state import LOGGED, Due, Message, Node, Outcome, Peer, State


class Application(NamedTuple):
    """A reading of an applied change: the changes from `first` were skipped, and the one at `position` had `outcome`."""

    first: int
    position: int
    outcome: Outcome


class Membership:
    """One node is added, removed, promoted or demoted at a time. A change takes effect when it is applied."""

    @action(LOGGED, LOGGED, LOGGED)
    def take_change(self, state: State, name: int, kind: ChangeKind, subject: int) -> State | None:
        """A leader accepts a membership change once it has handed all earlier ones to the application."""
        node = state.node(name)
        if node.has_unfinished_handler:
            return None
        if not node.is_leader or node.peer(name) is None:
            return None
        has_pending_change = node.log.count_changes(node.released) < len(node.log.changes)
        if has_pending_change:
            return None
        return state.with_node(replace(node.begin(), change=Change(0, kind, subject)))

    @action(LOGGED, LOGGED, LOGGED)
    def apply(self, state: State, name: int, voters: tuple[int, ...], forgot: bool) -> State | None:  # noqa: FBT001  # a choice
        """A node applies the next committed membership change, which results in `voters`.

        If a leader adds a former learner again, `forgot` says whether the removal had erased its match index.
        """
        node = state.node(name)
        if node.has_unfinished_handler:
            return None
        changes_with_this_result = list(_applications(state, node, voters))
        if not changes_with_this_result:
            return None
        positions = {each.position + 1 for each in changes_with_this_result}
        changes, is_certain = node.log.changes, len(positions) == 1
        if is_certain:
            first, position, outcome = changes_with_this_result[0]
            skipped: list[tuple[int, Outcome]] = [(each.index, "skipped") for each in changes[first:position]]
            state = replace(state, outcomes=state.outcomes | {*skipped, (changes[position].index, outcome)})
        applied = frozenset(positions | {max(each, node.installed) for each in positions})
        node = replace(node.begin(), voters=voters, previous_voters=node.voters, applied=applied)
        for _, position, outcome in changes_with_this_result if node.is_leader else ():
            if outcome == "applied" and changes[position].node:
                node = _with_peers_after(node, changes[position], is_certain=is_certain, forgot=forgot)
        may_have_new_quorum = node.is_leader and name in voters
        return state.with_node(node.begin(Due("commit")) if may_have_new_quorum else node)

    @action(LOGGED, LOGGED)
    def install(self, state: State, name: int, voters: tuple[int, ...]) -> State | None:
        """A follower replaces its log and its configuration with a snapshot that has entries which it lacks."""
        node = state.node(name)
        snapshot = _snapshot_to_answer(node)
        if snapshot is None:
            return None
        log = state.log_of(snapshot.term).prefix(snapshot.entries)
        if node.log.agrees(log, log.last):
            return None
        configs_of_snapshot = state.configs(log, log.last)[-1]
        if not any(each.voters == voters and name in each.voters + each.learners for each in configs_of_snapshot):
            return None
        installed, released = len(log.changes), node.log.count_changes(min(node.released, node.commit))
        applied = frozenset({installed, *(each for each in node.applied if each < released)})
        node = replace(node, log=log, commit=log.last, voters=voters, previous_voters=())
        return state.with_node(replace(node, applied=applied, installed=installed))

    @action(LOGGED)
    def ignore_snapshot(self, state: State, name: int) -> State | None:
        """A follower ignores a snapshot that was taken while it was not a member, and replies with its commit index."""
        node = state.node(name)
        snapshot = _snapshot_to_answer(node)
        if snapshot is None:
            return None
        if all(name in each.voters for each in state.configs(state.log_of(snapshot.term), snapshot.entries)[-1]):
            return None
        reply = Message("MsgAppResp", node.term, name, snapshot.sender, node.commit)
        return state.with_node(replace(node.proceed().sending(reply), has_leader=True))

    @action(LOGGED, LOGGED)
    def reveal_learner(self, state: State, name: int, learner: int) -> State | None:
        """The first leader shows that the initial snapshot has a learner, by sending to it."""
        node, origin = state.node(name), state.origin
        if origin is None or not origin.may_hide_learners or not node.is_leader or node.peer(learner) is not None:
            return None
        origin = replace(origin, config=origin.config.after(Change(0, "AddLearner", learner)))
        peer = Peer(learner, 0, frozenset({origin.log.last}))
        return replace(state.with_node(node.with_peer(peer)), origin=origin)


def _snapshot_to_answer(node: Node) -> Message | None:
    """Return the snapshot that `node` is handling, unless it has committed all of it."""
    request = node.request
    if request is None or request.type != "MsgSnap" or not node.is_due("answer"):
        return None
    return request if request.entries > node.commit else None


def _applications(state: State, node: Node, voters: tuple[int, ...]) -> Iterator[Application]:
    """Yield the readings under which the next change results in `voters`, the one without replays or skips first."""
    released = node.log.count_changes(min(node.released, node.commit))
    for first in sorted(node.applied, reverse=True):
        for position in range(first, released):
            change = node.log.changes[position]
            known = state.outcome(change)
            if known in {None, "applied"} and Config(node.voters).after(change).voters == voters:
                yield Application(first, position, "applied")
            elif known in {None, "cancelled"} and node.voters == voters:
                yield Application(first, position, "cancelled")
            if known not in {None, "skipped"}:
                break


def _with_peers_after(node: Node, change: Change, *, is_certain: bool, forgot: bool) -> Node:
    """Return the leader with its members updated for `change`, which it has certainly or possibly applied."""
    peer = node.peer(change.node)
    if change.kind == "RemoveServer":
        if peer is not None and not (is_certain and peer.name in node.previous_voters):
            return node.with_peer(replace(peer, may_be_removed=True))
        return replace(node, peers=tuple(each for each in node.peers if each is not peer))
    if peer is None or (forgot and peer.may_be_removed and peer.match):
        peer = Peer(change.node, 0, frozenset(), may_be_removed=not is_certain)
    if not peer.match:
        peer = replace(peer, resumes=peer.resumes | {max(node.log.last, 1) - 1})
    return node.with_peer(replace(peer, may_be_removed=peer.may_be_removed and peer.name not in node.voters))
