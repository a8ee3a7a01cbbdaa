"""Raft with single-server membership changes (Ongaro, Consensus: Bridging Theory and Practice, 2014, section 4.1).

A node receives a message in one step and replies in another, as implementations log it. As in etcd, a membership change takes
effect when it is applied. Messages stay in the network forever; a lost message is one that is never received.
"""

from __future__ import annotations

from typing import Final

from .mutations import without, without_update
from .protocol import action, invariant, replace
from .raft_members_starts import STARTS
from .raft_members_state import Entry, Log, Message, Node, Reign, State, stored_by, term_at, with_match
from .specification import Specification


class RaftMembers:
    """The founders start with a log that adds them to the cluster. Nodes that join later receive it from a leader."""

    def __init__(
        self, founders: int = 1, joiners: int = 1, terms: int = 2, entries: int = 1, messages: int = 4
    ) -> None:
        self.founders, self.terms, self.entries = tuple(range(1, founders + 1)), range(terms + 1), entries
        self.nodes = range(1, founders + joiners + 1)
        self.nobody_or_node = range(founders + joiners + 1)
        self.first_logs = (self.founders,)
        self.counts = range(founders + entries + 1)
        self.answers, self.messages = (True, False), messages

    def initial(self) -> State:
        return State()

    def within(self, state: State) -> bool:
        """Bound the terms, the log lengths and the number of messages."""
        if len(state.messages) > self.messages:
            return False
        length_max = len(self.founders) + self.entries
        return all(node.term in self.terms and len(node.log) + len(node.taken) <= length_max for node in state.nodes)

    @action("nodes", "first_logs")
    def found(self, state: State, name: int, founders: tuple[int, ...]) -> State | None:
        """A founder applies the addition of the next founder; these entries are committed from term 1."""
        node, log = state.node(name), tuple(Entry(1, joins=founder) for founder in founders)
        if node.term != 1 or node.log not in {(), log} or node.applied:
            return None
        if name not in founders or len(node.members) == len(founders):
            return None
        members = tuple(sorted(founders[: len(node.members) + 1]))
        return state.with_node(replace(node, log=log, commit=len(log), members=members))

    @action("nodes", "terms")
    def follow(self, state: State, name: int, term: int) -> State | None:
        """A node becomes a follower in its term, in a later one that it just heard of, or in term 1 if it has no log."""
        node = state.node(name)
        if not self.may_follow(node, term):
            return None
        if term == node.term:
            return state.with_node(replace(node, role="follower"))
        has_heard = node.message is not None and node.message.term == term
        if not has_heard and (term != 1 or node.log):
            return None
        return state.with_node(replace(node, term=term, vote=0, role="follower"))

    def may_follow(self, node: Node, term: int) -> bool:
        return term >= node.term

    @action("nodes")
    def time_out(self, state: State, name: int) -> State | None:
        """A member that has applied all committed changes becomes a candidate in the next term, and votes for itself."""
        node = state.node(name)
        if node.role == "leader" or name not in node.members:
            return None
        if not self.has_applied_changes(node):
            return None
        return state.with_node(replace(node, term=node.term + 1, vote=name, role="candidate", votes=frozenset()))

    def has_applied_changes(self, node: Node) -> bool:
        return not any(each.joins or each.leaves for each in node.log[node.applied : node.commit])

    @action("nodes", "nodes")
    def ask(self, state: State, name: int, voter: int) -> State | None:
        """A candidate requests a member's vote, or votes for itself."""
        node = state.node(name)
        if node.role != "candidate" or voter not in node.members:
            return None
        if voter == name:
            return state.with_sent(node, Message("vote", node.term, name, name))
        last = len(node.log)
        return state.with_sent(node, Message("ask", node.term, name, voter, last, term_at(node.log, last)))

    @action("nodes", "answers")
    def vote(self, state: State, name: int, grants: bool) -> State | None:  # noqa: FBT001  # chosen like any other value
        """A node grants one vote per term, to a candidate whose log is up to date; it may refuse any request."""
        node = state.node(name)
        request = node.message
        if request is None or request.kind != "ask" or request.term != node.term:
            return None
        if grants and not (self.is_free_for(node, request.sender) and self.is_up_to_date(request, node.log)):
            return None
        voter = replace(node, vote=request.sender) if grants else node
        return state.with_sent(voter, Message("vote", node.term, name, request.sender, refuses=not grants))

    def is_free_for(self, node: Node, candidate: int) -> bool:
        return node.vote in {0, candidate}

    def is_up_to_date(self, request: Message, log: Log) -> bool:
        return (request.index_term, request.index) >= (term_at(log, len(log)), len(log))

    @action("nodes", Message)
    def hear(self, state: State, name: int, message: Message) -> State | None:
        """A node receives a message, and immediately counts a vote or an acknowledgement."""
        node = state.node(name)
        if not self.is_receiver(name, message) or message not in state.messages:
            return None
        node = replace(node, message=message)
        if self.is_of_term(node, message) and message.sender in node.members and self.is_granted(message):
            if message.kind == "vote" and node.role == "candidate":
                node = replace(node, votes=node.votes | {message.sender})
            if message.kind == "appended" and node.role == "leader":
                node = with_match(node, message.sender, message.index)
        return state.with_node(node)

    def is_receiver(self, name: int, message: Message) -> bool:
        return message.to == name

    def is_of_term(self, node: Node, message: Message) -> bool:
        return message.term == node.term

    def is_granted(self, message: Message) -> bool:
        return not message.refuses

    @action("nodes")
    def lead(self, state: State, name: int) -> State | None:
        """A candidate with a majority of votes becomes leader."""
        node = state.node(name)
        if not self.is_candidate(node) or not self.is_elected(node):
            return None
        leader = replace(node, role="leader", stored=((name, len(node.log)),), taken=())
        return replace(state.with_node(leader), reigns=(*state.reigns, Reign(node.term, node.log)))

    def is_candidate(self, node: Node) -> bool:
        return node.role == "candidate"

    def is_elected(self, node: Node) -> bool:
        return 2 * len(node.votes) > len(node.members)

    @action("nodes", "nobody_or_node", "nobody_or_node")
    def take(self, state: State, name: int, joins: int, leaves: int) -> State | None:
        """A leader accepts a command or a membership change; only one change may be in progress."""
        node = state.node(name)
        if node.role != "leader" or (joins and leaves):
            return None
        if (joins or leaves) and not self.may_change(node):
            return None
        return state.with_node(replace(node, taken=(*node.taken, Entry(node.term, joins, leaves))))

    def may_change(self, leader: Node) -> bool:
        return not any(each.joins or each.leaves for each in (*leader.log[leader.applied :], *leader.taken))

    @action("nodes")
    def store(self, state: State, name: int) -> State | None:
        """A leader appends the accepted entries to its log and acknowledges them to itself."""
        node = state.node(name)
        if node.role != "leader" or not node.taken:
            return None
        log = node.log + node.taken
        reigns = tuple(Reign(node.term, log) if each.term == node.term else each for each in state.reigns)
        acknowledgement = Message("appended", node.term, name, name, len(log))
        return replace(state.with_sent(replace(node, log=log, taken=()), acknowledgement), reigns=reigns)

    @action("nodes", "nodes", "counts", "counts")
    def send(self, state: State, name: int, to: int, index: int, entries: int) -> State | None:
        """A leader sends a member the entries after an index, which is at least the member's match index."""
        node = state.node(name)
        if node.role != "leader" or to == name or to not in node.members:
            return None
        if index < stored_by(node, to) or index + entries > len(node.log):
            return None
        before = term_at(node.log, index)
        return state.with_sent(node, Message("append", node.term, name, to, index, before, entries, node.commit))

    @action("nodes", "nodes")
    def beat(self, state: State, name: int, to: int) -> State | None:
        """A leader sends a heartbeat with the commit index, capped at the member's match index."""
        node = state.node(name)
        if node.role != "leader" or to == name or to not in node.members:
            return None
        return state.with_sent(node, Message("beat", node.term, name, to, commit=self.commit_for(node, to)))

    def commit_for(self, leader: Node, member: int) -> int:
        return min(leader.commit, stored_by(leader, member))

    @action("nodes")
    def answer(self, state: State, name: int) -> State | None:
        """A follower handles its leader's message and replies with its progress."""
        node = state.node(name)
        request = node.message
        if request is None or request.kind not in {"append", "beat"}:
            return None
        if not self.is_current(node, request):
            return state.with_sent(node, Message("appended", node.term, name, request.sender))
        if request.term > node.term or node.role != "follower":
            return None
        if request.kind == "append":
            return self.append(state, node, request)
        if request.commit > len(node.log):
            return None
        node = replace(node, commit=max(node.commit, request.commit))
        return state.with_sent(node, Message("alive", node.term, name, request.sender))

    def is_current(self, node: Node, request: Message) -> bool:
        return request.term >= node.term

    def append(self, state: State, node: Node, request: Message) -> State | None:
        """Append the entries if the preceding entry matches. Committed entries are never replaced."""
        if request.index < node.commit:
            return state.with_sent(node, Message("appended", node.term, node.name, request.sender, node.commit))
        if request.index > len(node.log) or not self.matches(node.log, request):
            hint = min(request.index, len(node.log))
            while term_at(node.log, hint) > request.index_term:
                hint -= 1
            rejection = Message(
                "appended",
                node.term,
                node.name,
                request.sender,
                request.index,
                term_at(node.log, hint),
                refuses=True,
                hint=hint,
            )
            return state.with_sent(node, rejection)
        last = request.index + request.entries
        new = state.log_of(request.term)[request.index : last]
        if self.lacks(node.log, request.index, new):
            node = replace(node, log=node.log[: request.index] + new)
        node = replace(node, commit=max(node.commit, min(request.commit, last)))
        return state.with_sent(node, Message("appended", node.term, node.name, request.sender, last))

    def matches(self, log: Log, request: Message) -> bool:
        return term_at(log, request.index) == request.index_term

    def lacks(self, log: Log, index: int, entries: Log) -> bool:
        return log[index : index + len(entries)] != entries

    @action("nodes")
    def commit(self, state: State, name: int) -> State | None:
        """A leader commits up to the highest index that a majority has stored, if that entry is of its term."""
        node = state.node(name)
        if node.role != "leader":
            return None
        quorum_index = self.quorum_index(node)
        is_committed = quorum_index > node.commit and self.is_own_entry(node, quorum_index)
        return state.with_node(replace(node, commit=quorum_index)) if is_committed else state

    def quorum_index(self, leader: Node) -> int:
        stored = sorted((stored_by(leader, member) for member in leader.members), reverse=True)
        return stored[len(stored) // 2] if stored else 0

    def is_own_entry(self, leader: Node, index: int) -> bool:
        return term_at(leader.log, index) == leader.term

    @action("nodes")
    def apply(self, state: State, name: int) -> State | None:
        """A node applies the next committed membership change."""
        node = state.node(name)
        ahead = range(node.applied, node.commit)
        index = next((each for each in ahead if node.log[each].joins or node.log[each].leaves), None)
        if index is None:
            return None
        change = node.log[index]
        members = tuple(sorted({*node.members, change.joins} - {0, change.leaves}))
        stored = tuple(each for each in node.stored if each[0] != change.leaves)
        return state.with_node(replace(node, applied=index + 1, members=members, stored=stored))

    @invariant
    def one_leader_in_a_term(self, state: State) -> bool:
        """Each term has at most one leader."""
        return len({reign.term for reign in state.reigns}) == len(state.reigns)

    @invariant
    def committed_entries_agree(self, state: State) -> bool:
        """Any two nodes agree on the entries that both know to be committed."""
        longest = max(state.nodes, key=lambda node: node.commit, default=Node(0))
        return all(node.log[: node.commit] == longest.log[: node.commit] for node in state.nodes)

    @invariant
    def leaders_are_complete(self, state: State) -> bool:
        """The leader of the latest term has every committed entry."""
        log = max(state.reigns, key=lambda reign: reign.term).log if state.reigns else None
        return log is None or all(node.log[: node.commit] == log[: node.commit] for node in state.nodes)


class LeadsUnelected(RaftMembers):
    """A candidate becomes leader without waiting for votes; this needs two founders to fail."""

    def is_elected(self, node: Node) -> bool:  # noqa: ARG002
        return True


class CommitsWhatItLacks(RaftMembers):
    """A follower adopts its leader's commit index even if it lacks those entries."""

    def append(self, state: State, node: Node, request: Message) -> State | None:
        return super().append(state, replace(node, commit=max(node.commit, request.commit)), request)


class IgnoresLastTerm(RaftMembers):
    """A voter compares only the lengths of the logs."""

    def is_up_to_date(self, request: Message, log: Log) -> bool:
        return request.index >= len(log)


class IgnoresLogLength(RaftMembers):
    """A voter compares only the terms of the last entries."""

    def is_up_to_date(self, request: Message, log: Log) -> bool:
        return request.index_term >= term_at(log, len(log))


class CommitsAlone(RaftMembers):
    """A leader commits before a majority has the entry."""

    def quorum_index(self, leader: Node) -> int:
        return len(leader.log)


class BeatsFullCommit(RaftMembers):
    """A heartbeat has the leader's commit index, even if the follower's log may differ."""

    def commit_for(self, leader: Node, member: int) -> int:  # noqa: ARG002
        return leader.commit


class AppliesUncommitted(RaftMembers):
    """A node applies a membership change before it is committed, and so may begin the next one."""

    def apply(self, state: State, name: int) -> State | None:
        node = state.node(name)
        after = super().apply(state.with_node(replace(node, commit=len(node.log))), name)
        return after and after.with_node(replace(after.node(name), commit=node.commit))


SPEC: Final = Specification(
    name="raft-members",
    protocol=RaftMembers,
    broken={
        "leads-unelected": LeadsUnelected,
        "commits-what-it-lacks": CommitsWhatItLacks,
        "ignores-last-term": IgnoresLastTerm,
        "ignores-log-length": IgnoresLogLength,
        "commits-alone": CommitsAlone,
        "beats-full-commit": BeatsFullCommit,
        "commits-old-terms": without(RaftMembers, "is_own_entry", "A leader commits an entry of an earlier term."),
        "returns-to-old-terms": without(RaftMembers, "may_follow", "A node adopts any term, and votes in it again."),
        "votes-for-all": without(RaftMembers, "is_free_for", "A node votes for every candidate of a term."),
        "counts-old-votes": without(RaftMembers, "is_of_term", "A node counts replies from earlier terms."),
        "counts-refusals": without(RaftMembers, "is_granted", "A node counts rejections."),
        "follows-old-leaders": without(RaftMembers, "is_current", "A node accepts an earlier term's leader."),
        "ignores-previous-entry": without(RaftMembers, "matches", "A follower does not check the preceding entry."),
        "deletes-what-agrees": without(RaftMembers, "lacks", "A late message shortens a follower's log."),
        "overlaps-changes": without(RaftMembers, "may_change", "A leader begins a second membership change."),
        "stands-too-soon": without(RaftMembers, "has_applied_changes", "A candidate has not applied all changes."),
        "forgets-own-vote": without_update(RaftMembers, "time_out", "vote", "A candidate can also vote for another."),
        "forgets-vote": without_update(RaftMembers, "vote", "vote", "A node does not record its vote."),
        "keeps-old-votes": without_update(RaftMembers, "time_out", "votes", "A candidate keeps earlier terms' votes."),
        "stays-leader": without_update(RaftMembers, "follow", "role", "A leader stays leader in a later term."),
        "counts-others-votes": without(RaftMembers, "is_receiver", "A node takes messages that are for another."),
        "leads-again": without(RaftMembers, "is_candidate", "A node that is no candidate becomes leader."),
        "applies-uncommitted": AppliesUncommitted,
    },
    starts=STARTS,
    minimums={"founders": 1, "terms": 1},
)
