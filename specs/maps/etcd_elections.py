"""The steps of `EtcdCluster` that change a node's role or vote."""

from __future__ import annotations

from ..protocols.protocol import action, replace
from .etcd_state import LOGGED, Due, Message, Node, Peer, Reign, State


class Elections:
    """The library does not log pre-vote or transfer messages, so only their effects are checked."""

    @action(LOGGED, LOGGED)
    def follow(self, state: State, name: int, term: int) -> State | None:
        """A node becomes a follower because of the message that it is handling."""
        node = state.node(name)
        if not node.is_due("follow", term):
            return None
        return state.with_node(replace(_as_follower(node, term), due=node.due[1:]))

    @action(LOGGED, LOGGED)
    def step_down(self, state: State, name: int, term: int) -> State | None:
        """A node becomes a follower for a reason that is not logged.

        In its own term, it lost its quorum, its membership or a pre-vote. It learns of a later term from an unlogged
        message, so some node must have reached that term. `Bootstrap` moves a node without a log to term 1.
        """
        node = state.node(name)
        if node.has_unfinished_handler:
            return None
        is_bootstrap = term == 1 and node.term <= 1 and not node.log.last and not node.voters
        if not is_bootstrap and not node.term <= term <= state.term_max:
            return None
        if not is_bootstrap and term == node.term and node.role == "StateFollower" and not _may_campaign(node):
            return None
        return state.with_node(_as_follower(node.begin(), term))

    @action(LOGGED)
    def pre_campaign(self, state: State, name: int) -> State | None:
        """A voter asks for pre-votes, and keeps its term and its vote."""
        node = state.node(name)
        if node.has_unfinished_handler or not _may_campaign(node):
            return None
        return state.with_node(replace(node.begin(), role="StatePreCandidate", has_leader=False, votes=()))

    @action(LOGGED)
    def campaign(self, state: State, name: int) -> State | None:
        """A voter becomes a candidate in the next term, and votes for itself."""
        node = state.node(name)
        if node.has_unfinished_handler:
            return None
        if node.role != "StatePreCandidate" and not _may_campaign(node):
            return None
        node = node.begin(*(Due("ask", voter) for voter in node.voters))
        return state.with_node(
            replace(node, term=node.term + 1, vote=name, role="StateCandidate", has_leader=False, votes=())
        )

    @action(LOGGED, LOGGED)
    def ask(self, state: State, name: int, voter: int) -> State | None:
        """A candidate requests the vote of the next voter, or sends its own vote to itself."""
        node = state.node(name)
        if not node.is_due("ask", voter):
            return None
        last = node.log.last
        request = Message("MsgVote", node.term, name, voter, last, state.term_at(node.log, last))
        message = Message("MsgVoteResp", node.term, name, name) if voter == name else request
        return state.with_node(replace(node.proceed().sending(message), previous_vote=node.vote))

    @action(LOGGED, LOGGED)
    def vote(self, state: State, name: int, grants: bool) -> State | None:  # noqa: FBT001  # a value from the trace
        """A node grants one vote per term to a candidate whose log is up to date, unless it knows a leader."""
        node = state.node(name)
        request, last = node.request, node.log.last
        if request is None or not node.is_due("vote"):
            return None
        is_up_to_date = (request.index_term, request.index) >= (state.term_at(node.log, last), last)
        if grants and node.vote not in {0, request.sender}:
            return None
        if grants and not is_up_to_date:
            return None
        must_grant = is_up_to_date and (node.vote == request.sender or not (node.vote or node.has_leader))
        if must_grant and not grants:
            return None
        node = node.proceed().sending(Message("MsgVoteResp", node.term, name, request.sender, reject=not grants))
        return state.with_node(replace(node, vote=request.sender if grants else node.vote, previous_vote=node.vote))

    @action(LOGGED)
    def lead(self, state: State, name: int) -> State | None:
        """A candidate becomes leader as soon as a majority has voted for it."""
        node = state.node(name)
        has_just_won = node.is_due("lead")
        if not has_just_won:
            return None
        last, configs = node.log.last, state.configs(node.log, node.released)[min(node.applied) :]
        members = {*node.voters, *(learner for each in configs for config in each for learner in config.learners)}
        peers = tuple(Peer(each, last if each == name else 0, frozenset({last})) for each in sorted(members))
        leader = replace(node.begin(Due("take"), Due("store")), role="StateLeader", has_leader=True, peers=peers)
        position = state.reigns_in(node.term).stop
        reigns = (*state.reigns[:position], Reign(node.term, name, node.log), *state.reigns[position:])
        return replace(state.with_node(leader), reigns=reigns)


def count_vote(node: Node, response: Message) -> Node:
    """Return the candidate after it has counted `response`. It must act at once if that decides the election."""
    votes = {response.sender: not response.reject, **dict(node.votes)}
    node, quorum = replace(node, votes=tuple(sorted(votes.items()))), len(node.voters) // 2 + 1
    if sum(votes.get(voter, False) for voter in node.voters) >= quorum:
        return node.begin(Due("lead"))
    if sum(votes.get(voter, True) for voter in node.voters) < quorum:
        return node.begin(Due("follow", node.term))
    return node


def _as_follower(node: Node, term: int) -> Node:
    vote = node.vote if term == node.term else 0
    return replace(node, term=term, vote=vote, role="StateFollower", has_leader=False, votes=(), peers=())


def _may_campaign(node: Node) -> bool:
    """Return whether `node` is a voter that has handed every committed membership change to the application."""
    has_released_changes = node.log.count_changes(node.commit) <= node.log.count_changes(node.released)
    return not node.is_leader and node.name in node.voters and has_released_changes
