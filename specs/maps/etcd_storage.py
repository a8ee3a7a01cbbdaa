"""The steps of `EtcdCluster` that concern storage: `Ready`, starts and restarts, and bootstrapping.

A trace shows when the library asks for a write, but not when the write is done. So a node has a list of states that its
storage may hold. Once another node receives its vote or acknowledgement, the states that lack it are ruled out.
"""

from __future__ import annotations

from itertools import pairwise

from ..protocols.protocol import action, replace
from .etcd_log import Change, Config, Log
from .etcd_state import LOGGED, Disk, Due, Message, Node, Origin, State


class Storage:
    """A node starts in three steps, which load its log, its configuration and its hard state."""

    @action(LOGGED)
    def ready(self, state: State, name: int) -> State | None:
        """A node hands its messages and its state to the application."""
        node = state.node(name)
        if node.has_unfinished_handler:
            return None
        if node.is_leader and state.origin is not None and state.origin.may_hide_learners:
            state = replace(state, origin=replace(state.origin, may_hide_learners=False))
        return state.with_release(node.begin())

    @action(LOGGED, LOGGED, LOGGED)
    def start(self, state: State, name: int, log: Log, compacted: int) -> State | None:
        """A node starts with a log from its storage, which is compacted only as far as it was committed."""
        node = state.node(name)
        if log not in stored_logs(state, node, log.last):
            return None
        released = node.released if node.disks else log.last
        if compacted > min(released, log.last):
            return None
        due = (Due("load_config"), Due("load_state"))
        return state.with_node(Node(name, log=log, commit=compacted, due=due, disks=node.disks, released=released))

    @action(LOGGED, LOGGED)
    def load_config(self, state: State, name: int, voters: tuple[int, ...]) -> State | None:
        """A starting node loads a committed configuration. The application may then apply earlier changes again."""
        node = state.node(name)
        if not node.is_due("load_config"):
            return None
        if state.origin is None and not node.disks and voters:
            origin = Origin(node.log, Config(tuple(sorted(set(voters)))), may_hide_learners=True)
            state = replace(state, origin=origin)
        configs, first = state.configs(node.log, node.released), node.log.count_changes(node.commit)
        if not node.commit:
            configs[0].add(Config())
        committed_with_voters = [n for n in range(first, len(configs)) if any(c.voters == voters for c in configs[n])]
        if not committed_with_voters:
            return None
        applied = frozenset(range(first, committed_with_voters[-1] + 1))
        return state.with_node(replace(node.proceed(), voters=voters, applied=applied))

    @action(LOGGED, LOGGED, LOGGED, LOGGED)
    def load_state(self, state: State, name: int, term: int, vote: int, commit: int) -> State | None:
        """A starting node loads a term and a vote that it stored. The commit index need not have been synced."""
        node = state.node(name)
        if not node.is_due("load_state"):
            return None
        on_disk = {(disk.term, disk.vote) for disk in node.disks} or {(term, vote) if node.voters else (0, 0)}
        if (term, vote) not in on_disk:
            return None
        if not node.commit <= commit <= min(node.released, node.log.last):
            return None
        disks = (Disk(term, vote, node.log),)
        return state.with_node(replace(node.proceed(), term=term, vote=vote, commit=commit, disks=disks))

    @action(LOGGED, LOGGED, LOGGED)
    def found(self, state: State, name: int, founder: int, count: int) -> State | None:
        """`Bootstrap` commits an entry for each of `count` founders, and adds the next. All nodes get the same list."""
        node = state.node(name)
        if not node.is_due("found") and (node.has_unfinished_handler or node.term != 1 or node.log.last):
            return None
        origin, added = state.origin or Origin(Log(count), term=1), len(node.log.changes)
        log = Log(count, (), (*node.log.changes, Change(added + 1, "AddNewServer", founder)))
        if count != origin.log.last or added >= count or not founder or origin.config.voters:
            return None
        if origin.log.changes[added : added + 1] not in {(), log.changes[added:]}:
            return None
        if len(origin.log.changes) == added:
            state = replace(state, origin=replace(origin, log=log))
        voters = Config(node.voters).after(log.changes[-1]).voters
        node = node.begin(Due("found")) if added + 1 < count else node.begin()
        return state.with_node(replace(node, log=log, commit=count, voters=voters, previous_voters=node.voters))

    @action(LOGGED)
    def reveal_initial_term(self, state: State, term: int) -> State | None:
        """A message shows the term of the initial snapshot for the first time."""
        if state.origin is None or state.origin.term is not None:
            return None
        return replace(state, origin=replace(state.origin, term=term))


def stored_logs(state: State, node: Node, last: int) -> list[Log]:
    """Return the logs of length `last` that the storage of `node` may hold. A crash may cut a write short."""
    if not node.disks:
        if state.origin is None or not last:
            return [Log(last)]
        return [state.committed.prefix(last)] if state.origin.log.last <= last <= state.committed.last else []
    logs = [node.disks[0].log] if node.disks[0].log.last == last else []
    for old, new in pairwise(disk.log for disk in node.disks):
        is_within_write = last == new.last or (last < new.last and not old.agrees(new, last + 1))
        if is_within_write:
            logs.append(new.prefix(last))
    return list(dict.fromkeys(logs))


def after_sync(state: State, response: Message) -> State | None:
    """Return the state in which the sender of `response` has synced what it promises, or None if it has lost that."""
    sender = state.node(response.sender)
    for position, disk in enumerate(sender.disks):
        if _holds(state, disk, response):
            return state.with_node(replace(sender, disks=sender.disks[position:])) if position else state
    return None


def _holds(state: State, disk: Disk, response: Message) -> bool:
    """Return whether `disk` holds what `response` promises, or something from a later term."""
    if disk.term > response.term or disk.log.term_at(disk.log.last) > response.term:
        return True
    if disk.term < response.term or response.reject:
        return disk.term == response.term
    if response.type == "MsgVoteResp":
        return disk.vote == response.to
    return disk.log.agrees(state.log_of(response.term), response.index)
