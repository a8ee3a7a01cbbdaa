"""Raft whose members join and leave one at a time (Ongaro, Consensus: Bridging Theory and Practice, 2014, section 4.1).

A node hears a message in one step and answers it in another, as programs log them. A change of the members counts once it is applied,
as in etcd. No message is ever taken off the network: one that is lost is one that nobody hears.
"""

from __future__ import annotations

from typing import Final

from .protocol import action, invariant, replace
from .raft_members_state import Entry, Message, Node, Reign, State, stored_by, term_at, with_match
from .specification import Specification


class RaftMembers:
    """The founders begin with a log in which they join; whoever comes later gets it from a leader."""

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
        """Nobody has done anything."""
        return State()

    def within(self, state: State) -> bool:
        """No node is in a later term, or has more entries, and no more messages were sent."""
        if len(state.messages) > self.messages:
            return False
        most = len(self.founders) + self.entries
        return all(node.term in self.terms and len(node.log) + len(node.taken) <= most for node in state.nodes)

    @action("nodes", "first_logs")
    def found(self, state: State, name: int, founders: tuple[int, ...]) -> State | None:
        """A founder takes note of one more founder; the log in which all of them join is committed from the first term on."""
        node, log = state.node(name), tuple(Entry(1, joins=founder) for founder in founders)
        if node.term != 1 or node.log not in {(), log} or node.applied:
            return None
        if name not in founders or len(node.members) == len(founders):
            return None
        members = tuple(sorted(founders[: len(node.members) + 1]))
        return state.having(replace(node, log=log, commit=len(log), members=members))

    @action("nodes", "terms")
    def follow(self, state: State, name: int, term: int) -> State | None:
        """A node follows in its own term, in a later one that it has just heard of, or, before it has a log, in the first."""
        node = state.node(name)
        if term < node.term:
            return None
        if term == node.term:
            return state.having(replace(node, role="follower"))
        has_heard = node.message is not None and node.message.term == term
        if not has_heard and (term != 1 or node.log):
            return None
        return state.having(replace(node, term=term, vote=0, role="follower"))

    @action("nodes")
    def time_out(self, state: State, name: int) -> State | None:
        """A member that has applied all committed changes becomes a candidate in the next term, and votes for itself."""
        node = state.node(name)
        if node.role == "leader" or name not in node.members:
            return None
        if any(each.joins or each.leaves for each in node.log[node.applied : node.commit]):
            return None
        return state.having(replace(node, term=node.term + 1, vote=name, role="candidate", votes=frozenset()))

    @action("nodes", "nodes")
    def ask(self, state: State, name: int, voter: int) -> State | None:
        """A candidate asks a member for its vote, and says how long its log is; its own vote needs no question."""
        node = state.node(name)
        if node.role != "candidate" or voter not in node.members:
            return None
        if voter == name:
            return state.saying(node, Message("vote", node.term, name, name))
        last = len(node.log)
        return state.saying(node, Message("ask", node.term, name, voter, last, term_at(node.log, last)))

    @action("nodes", "answers")
    def vote(self, state: State, name: int, grants: bool) -> State | None:  # noqa: FBT001  # chosen like any other value
        """A node votes for one candidate a term, and only if that has all that may be committed; it may say no to anybody."""
        node = state.node(name)
        asked = node.message
        if asked is None or asked.kind != "ask" or asked.term != node.term:
            return None
        if grants and node.vote not in {0, asked.sender}:
            return None
        if grants and (asked.index_term, asked.index) < (term_at(node.log, len(node.log)), len(node.log)):
            return None
        voter = replace(node, vote=asked.sender) if grants else node
        return state.saying(voter, Message("vote", node.term, name, asked.sender, refuses=not grants))

    @action("nodes", Message)
    def hear(self, state: State, name: int, message: Message) -> State | None:
        """A message arrives; votes are counted at once, and so is what members have stored."""
        node = state.node(name)
        if message.to != name or message not in state.messages:
            return None
        node = replace(node, message=message)
        if message.term == node.term and message.sender in node.members and not message.refuses:
            if message.kind == "vote" and node.role == "candidate":
                node = replace(node, votes=node.votes | {message.sender})
            if message.kind == "appended" and node.role == "leader":
                node = with_match(node, message.sender, message.index)
        return state.having(node)

    @action("nodes")
    def lead(self, state: State, name: int) -> State | None:
        """A candidate with the votes of a majority leads."""
        node = state.node(name)
        if node.role != "candidate" or not self.is_elected(node):
            return None
        leader = replace(node, role="leader", stored=((name, len(node.log)),), taken=())
        return replace(state.having(leader), reigns=(*state.reigns, Reign(node.term, node.log)))

    def is_elected(self, node: Node) -> bool:
        """Whether a majority has voted for it."""
        return 2 * len(node.votes) > len(node.members)

    @action("nodes", "nobody_or_node", "nobody_or_node")
    def take(self, state: State, name: int, joins: int, leaves: int) -> State | None:
        """A leader is asked for a command, or to let one node join or leave; only one such change is under way at a time."""
        node = state.node(name)
        if node.role != "leader" or (joins and leaves):
            return None
        if (joins or leaves) and any(each.joins or each.leaves for each in (*node.log[node.applied :], *node.taken)):
            return None
        return state.having(replace(node, taken=(*node.taken, Entry(node.term, joins, leaves))))

    @action("nodes")
    def store(self, state: State, name: int) -> State | None:
        """A leader puts into its log what it was asked for, and tells itself so."""
        node = state.node(name)
        if node.role != "leader" or not node.taken:
            return None
        log = node.log + node.taken
        reigns = tuple(Reign(node.term, log) if each.term == node.term else each for each in state.reigns)
        said = Message("appended", node.term, name, name, len(log))
        return replace(state.saying(replace(node, log=log, taken=()), said), reigns=reigns)

    @action("nodes", "nodes", "counts", "counts")
    def send(self, state: State, name: int, to: int, index: int, entries: int) -> State | None:
        """A leader sends a member some entries after that index, from what the member is known to have on."""
        node = state.node(name)
        if node.role != "leader" or to == name or to not in node.members:
            return None
        if index < stored_by(node, to) or index + entries > len(node.log):
            return None
        before = term_at(node.log, index)
        return state.saying(node, Message("append", node.term, name, to, index, before, entries, node.commit))

    @action("nodes", "nodes")
    def beat(self, state: State, name: int, to: int) -> State | None:
        """A leader says that it lives, and how much of what the member has is committed."""
        node = state.node(name)
        if node.role != "leader" or to == name or to not in node.members:
            return None
        return state.saying(node, Message("beat", node.term, name, to, commit=min(node.commit, stored_by(node, to))))

    @action("nodes")
    def answer(self, state: State, name: int) -> State | None:
        """A follower does what the message of its leader says, and tells how far it has come."""
        node = state.node(name)
        heard = node.message
        if heard is None or heard.kind not in {"append", "beat"}:
            return None
        if heard.term < node.term:
            return state.saying(node, Message("appended", node.term, name, heard.sender))
        if heard.term > node.term or node.role != "follower":
            return None
        if heard.kind == "append":
            return self.append(state, node, heard)
        if heard.commit > len(node.log):
            return None
        node = replace(node, commit=max(node.commit, heard.commit))
        return state.saying(node, Message("alive", node.term, name, heard.sender))

    def append(self, state: State, node: Node, heard: Message) -> State | None:
        """Entries go into the log where the one before them is the same; what is committed stays."""
        if heard.index < node.commit:
            return state.saying(node, Message("appended", node.term, node.name, heard.sender, node.commit))
        if heard.index > len(node.log) or term_at(node.log, heard.index) != heard.index_term:
            hint = min(heard.index, len(node.log))
            while term_at(node.log, hint) > heard.index_term:
                hint -= 1
            no = Message(
                "appended",
                node.term,
                node.name,
                heard.sender,
                heard.index,
                term_at(node.log, hint),
                refuses=True,
                hint=hint,
            )
            return state.saying(node, no)
        last = heard.index + heard.entries
        new = state.log_of(heard.term)[heard.index : last]
        if node.log[heard.index : last] != new:
            node = replace(node, log=node.log[: heard.index] + new)
        node = replace(node, commit=max(node.commit, min(heard.commit, last)))
        return state.saying(node, Message("appended", node.term, node.name, heard.sender, last))

    @action("nodes")
    def commit(self, state: State, name: int) -> State | None:
        """A leader finds out what a majority has stored; it is committed if the last of it is of the leader's own term."""
        node = state.node(name)
        if node.role != "leader":
            return None
        stored = sorted((stored_by(node, member) for member in node.members), reverse=True)
        most = stored[len(stored) // 2] if stored else 0
        is_committed = most > node.commit and term_at(node.log, most) == node.term
        return state.having(replace(node, commit=most)) if is_committed else state

    @action("nodes")
    def apply(self, state: State, name: int) -> State | None:
        """The next committed change of the members counts from now on."""
        node = state.node(name)
        ahead = range(node.applied, node.commit)
        index = next((each for each in ahead if node.log[each].joins or node.log[each].leaves), None)
        if index is None:
            return None
        change = node.log[index]
        members = tuple(sorted({*node.members, change.joins} - {0, change.leaves}))
        stored = tuple(each for each in node.stored if each[0] != change.leaves)
        return state.having(replace(node, applied=index + 1, members=members, stored=stored))

    @invariant
    def one_leader_in_a_term(self, state: State) -> bool:
        """A term has one leader at most."""
        return len({reign.term for reign in state.reigns}) == len(state.reigns)

    @invariant
    def committed_entries_agree(self, state: State) -> bool:
        """What two nodes know to be committed is the same, as far as both know it."""
        longest = max(state.nodes, key=lambda node: node.commit, default=Node(0))
        return all(node.log[: node.commit] == longest.log[: node.commit] for node in state.nodes)

    @invariant
    def leaders_are_complete(self, state: State) -> bool:
        """The leader of the last term has all that is committed."""
        log = max(state.reigns, key=lambda reign: reign.term).log if state.reigns else None
        return log is None or all(node.log[: node.commit] == log[: node.commit] for node in state.nodes)


class LeadsUnelected(RaftMembers):
    """A candidate leads without waiting for votes; it takes two founders to show."""

    def is_elected(self, node: Node) -> bool:  # noqa: ARG002
        """Always."""
        return True


class CommitsWhatItLacks(RaftMembers):
    """A follower takes over how much its leader has committed, however little of that it has."""

    def append(self, state: State, node: Node, heard: Message) -> State | None:
        """Before it looks at the entries."""
        return super().append(state, replace(node, commit=max(node.commit, heard.commit)), heard)


SPEC: Final = Specification(
    name="raft-members",
    protocol=RaftMembers,
    broken={"leads-unelected": LeadsUnelected, "commits-what-it-lacks": CommitsWhatItLacks},
)
