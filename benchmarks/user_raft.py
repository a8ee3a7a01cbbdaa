"""A small Raft as a user would write it, for `edit_loop.py`. It stores its whole log at each write.

Log entries are plain tuples, reads go through the log, and there are no snapshots.
"""

from upheld import Message, Value
from upheld.conformance import Get, Put, RaftNotes, Redirect, Result

PERSISTS_LOG = True
"""`edit_loop.py` plants its bug by changing this line."""


class RequestVote(Message, frozen=True):
    term: int
    log_end: tuple[int, int]


class VoteGranted(Message, frozen=True):
    term: int


class AppendEntries(Message, frozen=True):
    term: int
    previous: tuple[int, int]
    entries: tuple[tuple[int, Value], ...]
    commit_index: int


class AppendReply(Message, frozen=True):
    term: int
    match_index: int


class Raft:
    requests = (Get, Put)

    def __init__(self, context):
        self.id, self.settings, self.rng = context.id, context.settings, context.rng
        self.peers = [node for node in context.peers if node != context.id]
        self.quorum = len(context.peers) // 2 + 1
        self.term, self.voted_for, entries = context.stored.get("state", (0, None, ()))
        self.log = list(entries)
        self.leader_id = None
        self.voters = set()
        self.next_index, self.match_index = {}, {}
        self.commit_index = 0
        self.table = {}

    def on_start(self, out):
        RaftNotes(out).restored(self.term, self.voted_for, [entry[0] for entry in self.log])
        self.reset_election_timer(out)

    def on_timer(self, name, out):
        if name == "election":
            self.reset_election_timer(out)
            if self.leader_id != self.id:
                self.start_election(out)
        elif self.leader_id == self.id:
            self.send_entries(out)

    def on_message(self, sender, message, out):
        if isinstance(message, self.requests):
            self.handle_request(sender, message, out)
            return
        if message.term < self.term:
            return
        if message.term > self.term:
            self.enter_term(message.term)
            self.write_state(out)
        match message:
            case RequestVote() if self.voted_for in {None, sender} and message.log_end >= self.position(len(self.log)):
                self.cast_vote(sender, out)
                out.send(sender, VoteGranted(self.term))
            case VoteGranted() if self.id in self.voters:
                self.count_vote(sender, out)
            case AppendEntries():
                self.follow(sender, message, out)
            case AppendReply() if self.leader_id == self.id:
                self.match_index[sender] = max(message.match_index, self.match_index[sender])
                self.next_index[sender] = self.match_index[sender] + 1
                self.commit_replicated(out)

    def position(self, index):
        """Return the term and the index of an entry."""
        return (self.log[index - 1][0], index) if index else (0, 0)

    def write_state(self, out):
        out.store("state", (self.term, self.voted_for, tuple(self.log) if PERSISTS_LOG else ()))
        out.sync()

    # --- elections

    def reset_election_timer(self, out):
        shortest = self.settings["election_min_ns"]
        out.set_timer("election", shortest + self.rng.below(self.settings["election_max_ns"] - shortest))

    def enter_term(self, term):
        self.term = term
        self.voted_for = self.leader_id = None
        self.voters.clear()

    def start_election(self, out):
        self.enter_term(self.term + 1)
        self.cast_vote(self.id, out)
        for node in self.peers:
            out.send(node, RequestVote(self.term, self.position(len(self.log))))
        self.count_vote(self.id, out)

    def cast_vote(self, node, out):
        self.voted_for = node
        self.write_state(out)
        RaftNotes(out).voted(self.term, node)
        self.reset_election_timer(out)

    def count_vote(self, voter, out):
        self.voters.add(voter)
        if len(self.voters) == self.quorum:
            self.voters.clear()
            self.leader_id = self.id
            for node in self.peers:
                self.next_index[node], self.match_index[node] = len(self.log) + 1, 0
            RaftNotes(out).leads(self.term)
            self.submit(None, out)

    # --- replication

    def handle_request(self, client, request, out):
        if self.leader_id != self.id:
            out.send(client, Redirect(request.msg_id, self.leader_id))
        elif isinstance(request, Put):
            self.submit((client, request.msg_id, "put", request.key, request.value), out)
        else:
            self.submit((client, request.msg_id, "get", request.key, None), out)

    def submit(self, command, out):
        self.replace_from(len(self.log) + 1, [(self.term, command)], out)
        self.send_entries(out)
        self.commit_replicated(out)

    def replace_from(self, first, entries, out):
        self.log[first - 1 :] = entries
        self.write_state(out)
        for index, (term, command) in enumerate(entries, first):
            RaftNotes(out).appended(index, term, command)

    def send_entries(self, out):
        for node, first in self.next_index.items():
            entries = tuple(self.log[first - 1 :])
            out.send(node, AppendEntries(self.term, self.position(first - 1), entries, self.commit_index))
        out.set_timer("heartbeat", self.settings["heartbeat_ns"])

    def contains(self, term, index):
        return index <= len(self.log) and self.position(index) == (term, index)

    def follow(self, leader, message, out):
        self.leader_id = leader
        self.reset_election_timer(out)
        matched = self.commit_index
        if self.contains(*message.previous):
            first = message.previous[1] + 1
            for offset, (term, _) in enumerate(message.entries):
                if not self.contains(term, first + offset):
                    self.replace_from(first + offset, message.entries[offset:], out)
                    break
            matched = first + len(message.entries) - 1
            self.apply_through(min(matched, message.commit_index), out)
        out.send(leader, AppendReply(self.term, matched))

    def commit_replicated(self, out):
        index = sorted([*self.match_index.values(), len(self.log)])[-self.quorum]
        if self.contains(self.term, index):
            self.apply_through(index, out)

    def apply_through(self, index, out):
        entries = self.log[self.commit_index : index]
        if entries:
            RaftNotes(out).committed(index, entries[-1][0])
        for term, command in entries:
            self.commit_index += 1
            RaftNotes(out).applied(self.commit_index, term, command)
            if command is not None:
                self.execute(command, out)

    def execute(self, command, out):
        client, msg_id, action, key, value = command
        if action == "put":
            self.table[key] = value
        if self.leader_id == self.id:
            out.send(client, Result(msg_id, self.table.get(key) if action == "get" else None))
