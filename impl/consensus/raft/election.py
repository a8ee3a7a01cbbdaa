"""Raft leader election: terms and votes (Raft paper, §5.1, §5.2, §5.4.1), and pre-vote (Ongaro's thesis, 9.6)."""

from __future__ import annotations

from collections.abc import Callable
from typing import Any, Final

from ...node import Context, Message, NodeId, Outbox
from .messages import PreVote, RequestPreVote, RequestVote, Vote
from .stable import Stable

FOLLOWER: Final = "follower"
PRE_CANDIDATE: Final = "pre-candidate"
CANDIDATE: Final = "candidate"
LEADER: Final = "leader"


class Voter(Stable):
    """The election logic of a Raft node.

    Settings: `election_min_ns` and `election_max_ns` (the range of election timeouts), `heartbeat_ns` (the
    retransmission interval), `pre_vote` (default on: poll the peers before incrementing the term) and `check_quorum`
    (default on: a leader without a majority steps down, and nodes with a live leader ignore candidates).
    """

    def __init__(self, context: Context) -> None:
        super().__init__(context)
        settings = context.settings
        self.rng = context.rng
        self.timeout_ns: int = settings["election_min_ns"]
        self.timeout_spread: int = settings["election_max_ns"] - self.timeout_ns + 1
        self.heartbeat_ns: int = settings["heartbeat_ns"]
        self.pre_vote: bool = settings.get("pre_vote", True)
        self.check_quorum: bool = settings.get("check_quorum", True)
        self.role = FOLLOWER
        self.leader: NodeId | None = None
        self.election_timeout_ns = self.timeout_ns
        self.commit_index = self.snapshot.index
        self.pre_votes: set[NodeId] = set()
        self.votes: set[NodeId] = set()
        self.replied: set[NodeId] = set()
        self.handlers: dict[type[Message], Callable[[NodeId, Any, Outbox], None]] = {
            RequestPreVote: self.on_request_pre_vote,
            PreVote: self.on_pre_vote,
            RequestVote: self.on_request_vote,
            Vote: self.on_vote,
        }
        self.timers: dict[str, Callable[[Outbox], None]] = {
            "silence": self.on_leader_timeout,
            "election": self.on_election_timeout,
            "votes": self.send_vote_requests,
        }

    # --- the Node interface

    def on_start(self, out: Outbox) -> None:
        """Start as a follower (§5.2)."""
        super().on_start(out)
        self.randomize_election_timeout(out)

    def on_message(self, sender: NodeId, message: Message, out: Outbox) -> None:
        self.handlers[type(message)](sender, message, out)

    def on_timer(self, name: str, out: Outbox) -> None:
        self.timers[name](out)

    # --- terms

    def adopt_term(self, term: int, out: Outbox) -> None:
        """Adopt a higher term and become a follower (§5.1)."""
        self.term, self.voted = term, None
        self.persist_ballot(out)
        out.note("term", term)
        self.step_down(out)

    def step_down(self, out: Outbox) -> None:
        """Become a follower (§5.1)."""
        if self.role == LEADER:
            self.randomize_election_timeout(out)
        self.role = FOLLOWER
        self.leader = None
        self.pre_votes.clear()
        self.votes.clear()

    # --- election timeouts

    def randomize_election_timeout(self, out: Outbox) -> None:
        """Draw a new random election timeout, which makes split votes rare (§5.2)."""
        self.election_timeout_ns = self.timeout_ns + self.rng.below(self.timeout_spread)
        self.reset_election_timer(out)

    def reset_election_timer(self, out: Outbox) -> None:
        """Restart the election timer (§5.2)."""
        out.cancel_timer("silence")
        out.set_timer("election", self.election_timeout_ns)

    def on_leader_timeout(self, out: Outbox) -> None:
        """Forget the leader after the minimum election timeout, then wait out the random remainder (thesis, 4.2.3)."""
        self.leader = None
        out.set_timer("election", self.election_timeout_ns - self.timeout_ns)

    def has_live_leader(self) -> bool:
        """Return whether there is a live leader (thesis, 4.2.3). A leader counts itself only with `check_quorum`."""
        return self.leader is not None and (self.role != LEADER or self.check_quorum)

    # --- candidates

    def on_election_timeout(self, out: Outbox) -> None:
        """Start an election (§5.2), or first a pre-vote (thesis, 9.6)."""
        if not self.may_campaign():
            return
        if self.pre_vote:
            self.start_pre_vote(out)
        else:
            self.start_election(out)

    def may_campaign(self) -> bool:
        """Allow members to be candidates, and removed members until their removal is committed (thesis, 4.2.2)."""
        if self.is_member:
            return True
        was_member = any(self.id in each.members for each in self.configurations)
        return was_member and self.configurations[-1].log_index > self.commit_index

    def start_pre_vote(self, out: Outbox) -> None:
        """Start a pre-vote (thesis, 9.6). Earlier pre-votes stay valid, and earlier votes may still win the election."""
        self.role = PRE_CANDIDATE
        self.pre_votes.add(self.id)
        self.request_votes(out)
        self.count_pre_votes(out)

    def start_election(self, out: Outbox) -> None:
        """Increment the term, vote for this node and request votes (§5.2)."""
        self.role = CANDIDATE
        self.term += 1
        self.vote_for(self.id, out)
        out.note("term", self.term)
        out.note("voted", self.term, self.id)
        self.pre_votes.clear()
        self.votes = {self.id}
        self.request_votes(out)
        self.count_votes(out)

    def request_votes(self, out: Outbox) -> None:
        """Request votes or pre-votes from all peers, and restart the election timer (§5.2)."""
        self.leader = None
        self.replied = {self.id}
        self.randomize_election_timeout(out)
        self.send_vote_requests(out)

    def send_vote_requests(self, out: Outbox) -> None:
        """Send the request to the peers that have not replied, while this node is a candidate (§5.2, §5.5)."""
        if self.role not in {PRE_CANDIDATE, CANDIDATE}:
            return
        request_type = self.vote_request_type() if self.role == CANDIDATE else RequestPreVote
        request = request_type(self.campaign_term, self.log.last_index, self.log.last_term)
        for peer in self.others:
            if peer not in self.replied:
                out.send(peer, request)
        out.set_timer("votes", self.heartbeat_ns)

    def vote_request_type(self) -> type[RequestVote]:
        """Return the message with which this candidate asks for votes."""
        return RequestVote

    @property
    def campaign_term(self) -> int:
        """The term to request votes for: the current one for a candidate, and the next for a pre-candidate."""
        return self.term if self.role == CANDIDATE else self.term + 1

    def count_pre_votes(self, out: Outbox) -> None:
        """Start an election if a majority has granted pre-votes (thesis, 9.6)."""
        if self.are_majority(self.pre_votes):
            self.start_election(out)

    def count_votes(self, out: Outbox) -> None:
        """Become the leader if a majority has voted for this node (§5.2)."""
        if self.are_majority(self.votes):
            self.become_leader(out)

    def are_majority(self, nodes: set[NodeId]) -> bool:
        """Return whether `nodes` include a majority of the current configuration (§5.2)."""
        return len(nodes.intersection(self.members)) >= self.majority

    def become_leader(self, out: Outbox) -> None:
        self.role = LEADER
        self.leader = self.id
        self.pre_votes.clear()
        self.votes.clear()
        out.cancel_timer("election")
        out.note("leads", self.term)

    # --- pre-votes

    def on_request_pre_vote(self, sender: NodeId, message: RequestPreVote, out: Outbox) -> None:
        """Reply whether this node would grant its vote, without changing any state (thesis, 9.6)."""
        granted = message.term > self.term and self.is_up_to_date(message) and not self.has_live_leader()
        out.send(sender, PreVote(self.term, message.term, granted))

    def on_pre_vote(self, sender: NodeId, message: PreVote, out: Outbox) -> None:
        """Collect pre-votes for the next term, or adopt the sender's higher term (thesis, 9.6)."""
        if message.term > self.term:
            self.adopt_term(message.term, out)
        elif self.role == PRE_CANDIDATE and message.asked == self.term + 1:
            self.replied.add(sender)
            if message.granted:
                self.pre_votes.add(sender)
                self.count_pre_votes(out)
            else:
                self.pre_votes.discard(sender)

    # --- votes

    def vote_for(self, candidate: NodeId, out: Outbox) -> None:
        """Persist a vote before it is sent (§5.2, figure 2)."""
        self.voted = candidate
        self.persist_ballot(out)

    def on_request_vote(self, sender: NodeId, message: RequestVote, out: Outbox) -> None:
        """Handle the RequestVote RPC (figure 2)."""
        if self.is_disruptive(message):
            return
        if message.term > self.term:
            self.adopt_term(message.term, out)
        granted = message.term == self.term and self.can_vote_for(sender) and self.is_up_to_date(message)
        if granted:
            self.vote_for(sender, out)
            self.reset_election_timer(out)
        out.send(sender, Vote(self.term, granted))
        if granted:
            out.note("voted", self.term, sender)

    def is_disruptive(self, message: RequestVote) -> bool:
        """Return whether to ignore a candidate, such as a removed node, because a leader is live (thesis, 4.2.3)."""
        return self.check_quorum and message.term > self.term and self.has_live_leader()

    def can_vote_for(self, candidate: NodeId) -> bool:
        """Allow one vote per term, first come, first served (§5.2)."""
        return self.voted is None or self.voted == candidate

    def is_up_to_date(self, message: RequestVote | RequestPreVote) -> bool:
        """Return whether the candidate's log is at least as up-to-date as this node's (§5.4.1)."""
        return (message.last_log_term, message.last_log_index) >= (self.log.last_term, self.log.last_index)

    def on_vote(self, sender: NodeId, message: Vote, out: Outbox) -> None:
        """Collect the votes of the current term (§5.2)."""
        if message.term > self.term:
            self.adopt_term(message.term, out)
        elif self.votes and self.is_current(message):
            if self.role == CANDIDATE:
                self.replied.add(sender)
            if message.granted:
                self.votes.add(sender)
                self.count_votes(out)

    def is_current(self, message: Vote) -> bool:
        """Return whether the reply is from the current term (§5.1)."""
        return message.term == self.term
