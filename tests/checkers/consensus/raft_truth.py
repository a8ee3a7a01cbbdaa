"""The properties of Raft, decided from the hidden state of the servers in `raft_model`. It never reads a note."""

from __future__ import annotations

from collections import defaultdict
from typing import NamedTuple

from model_truth import Truth, is_majority


class Entry(NamedTuple):
    """A log entry: a no-op, a configuration with its `members`, or the command of the client's `request`."""

    term: int
    command: str | None
    members: tuple[str, ...] | None = None
    request: int = 0


ABOUT_KEPT_ENTRIES = {"leader_completeness", "keeps_acknowledged", "durable", "committed_on_majority"}


class RaftTruth(Truth):
    """Observes each change of a server. A method is called after a change of the disk, and before any other change."""

    def __init__(self, options, initial_members):
        super().__init__(options)
        self.initial_members = initial_members
        self.servers = {}
        self.terms = defaultdict(int)
        self.last_votes = {}
        self.ballots = defaultdict(set)  # the candidates of each voter and term
        self.leaders = defaultdict(set)
        self.led = defaultdict(set)  # the terms of each server since its start
        self.crashed_terms = set()
        self.elections = []
        self.electorates = {}
        self.prefixes = {}
        self.longest = defaultdict(int)
        self.created = set()
        self.commits = {}  # the lowest term in which each index and entry was committed
        self.latest_terms = {}  # the highest term with a leader at the first commit of each
        self.commit_configurations = {}  # that of the first server to commit each
        self.acknowledgements = {}
        self.committed_configuration = (0, initial_members)
        self.promises = {"durable": {}, "committed_on_majority": {}}
        self.highest_commit = defaultdict(int)  # of each server since its start
        self.reported_commit = set()  # the servers that have moved their commit index since their start
        self.applications = defaultdict(set)
        self.positions = defaultdict(int)
        self.unplaced = set()  # the servers that have restarted without a note on their state machine
        self.skipped = set()
        self.effects = defaultdict(set)  # the indices at which each request took effect
        self.executed = defaultdict(set)  # the requests of each server since its start

    def require(self, rule, condition, *, is_visible=True):
        # A snapshot shows only its last index and term. Without log matching, they do not determine the entries.
        may_be_hidden = rule in ABOUT_KEPT_ENTRIES and self.options.compacts and "log_matching" in self.violated
        super().require(rule, condition, is_visible=is_visible and not may_be_hidden)

    # --- terms and elections

    def entered(self, server):
        self.terms[server.name] = max(self.terms[server.name], server.term)

    def voted(self, server):
        self.last_votes[server.name] = server.term, server.vote
        self.ballots[server.name, server.term].add(server.vote)
        self.require("votes_once", len(self.ballots[server.name, server.term]) == 1)

    def restarted(self, server):
        name = server.name
        term, vote = self.last_votes.get(name, (0, server.vote))
        self.require("term_monotone", server.term >= self.terms[name])
        self.require("term_grows", server.term >= term)
        remembers = server.term > term or (server.term, server.vote) == (term, vote)
        self.require("remembers_votes", remembers, is_visible=server.has_data)  # otherwise it notes no `restored`
        self.reported_commit.discard(name)
        self.unplaced.discard(name)
        if not server.has_data:
            self.unplaced.add(name)
        self.crashed_terms |= self.led.pop(name, set())
        self.executed[name] = set()
        self.positions[name] = self.highest_commit[name] = server.snapshot
        self.check_disks()

    def elected(self, server):
        self.leaders[server.term].add(server.name)
        self.led[server.name].add(server.term)
        self.require("election_safety", len(self.leaders[server.term]) == 1)
        self.elections.append((server.name, server.term, tuple(server.log)))
        self.electorates[server.name, server.term] = server.members
        self.check_leaders("leader_completeness", self.commits, self.elections[-1:])
        self.check_leaders("complete_since_commit", self.latest_terms, self.elections[-1:])
        self.check_leaders("keeps_acknowledged", self.acknowledgements, self.elections[-1:])
        self.check_answers()

    def check_leaders(self, rule, entries, elections):
        for _, leader_term, log in elections:
            for (index, entry), term in entries.items():
                self.require(rule, leader_term <= term or holds(log, index, entry))

    # --- logs

    def appended(self, server):
        if server.is_leader:
            self.created.add((len(server.log), server.log[-1]))
        self.check_prefix(server, len(server.log))

    def check_prefix(self, server, index):
        prefix = server.log[:index]
        self.require("log_matching", self.prefixes.setdefault((index, prefix[-1].term), prefix) == prefix)
        self.longest[server.name] = max(self.longest[server.name], index)

    def truncated(self, server, first):
        self.require("leader_append_only", not server.is_leader)
        self.require("committed_stays", first > self.highest_commit[server.name])
        self.check_disks()

    def installed(self, server, index):
        self.move_commit_index(server, index)
        self.require("apply_in_order", index >= self.positions[server.name])
        self.positions[server.name] = index
        self.unplaced.discard(server.name)
        for later in range(index, len(server.log) + 1):
            self.check_prefix(server, later)
        self.check_disks()

    def matched(self, follower, index):
        self.require("match_is_held", index <= self.longest[follower.name])

    # --- commits

    def holders(self, index, entry):
        """Return the servers that have the entry. As in the paper, its index and term identify it."""
        return {name for name, server in self.servers.items() if server.term_at(index) == entry.term}

    def move_commit_index(self, server, index):
        self.require("commit_grows", index >= server.commit_index, is_visible=server.name in self.reported_commit)
        self.reported_commit.add(server.name)
        self.highest_commit[server.name] = max(self.highest_commit[server.name], index)

    def committed(self, server, index):
        entry = server.log[index - 1]
        is_first = all(index > earlier for earlier, _ in self.commits)
        self.move_commit_index(server, index)
        if server.is_leader:
            self.require("commits_in_own_term", entry.term == server.term or not is_first)
        new = {key: server.term for key in enumerate(server.log[:index], 1) if server.term < self.commits.get(key, 1e9)}
        self.commits |= new
        for key in new:
            self.commit_configurations.setdefault(key, server.configuration())
            self.latest_terms.setdefault(key, max(term for _, term, _ in self.elections))
        self.check_leaders("leader_completeness", new, self.elections)
        self.require("agreement", is_function({(at, each.command) for at, each in self.commits}))
        self.committed_configuration = max(self.committed_configuration, server.configuration(index))
        if server.is_leader or is_first:  # log matching covers the earlier entries, and agreement the followers
            self.require("commit_by_quorum", is_majority(self.holders(index, entry), server.members))
            self.promises["committed_on_majority"].setdefault((index, entry), server.configuration())
        elif not self.options.changes_members:  # sparse notes do not show that a leader has become a follower
            for rule in ("commit_by_quorum", "committed_on_majority"):
                self.require(rule, is_majority(self.holders(index, entry), server.members), is_visible=False)
        self.check_disks()

    def acknowledged(self, server, index):
        entry = server.log[index - 1]
        self.acknowledgements.setdefault((index, entry), entry.term)
        self.require("leader_only_writes", entry.term in self.led[server.name])
        self.check_answers()
        configuration = server.configuration()
        newest = max(configuration, self.commit_configurations.get((index, entry), configuration))
        self.promises["durable"].setdefault((index, entry), newest)
        self.check_disks()

    def check_answers(self):
        self.require("leader_only_writes", all(len(self.leaders[term]) == 1 for term in self.acknowledgements.values()))

    def check_disks(self):
        """Require a majority of the committed members for each promise, or of the newer ones that made it."""
        committed = self.committed_configuration
        for rule, promises in self.promises.items():
            for (index, entry), configuration in promises.items():
                holders = self.holders(index, entry)
                quorums = (committed, max(committed, configuration))
                self.require(rule, any(is_majority(holders, members) for _, members in quorums))

    # --- state machines

    def applied(self, server, index, entry, *, has_effect):
        name = server.name
        for other, had_effect in self.applications[index]:
            # Within a term, a note without a command may be that of a skipped duplicate.
            is_visible = other.term != entry.term or (has_effect and had_effect)
            self.require("state_machine_safety", other == entry, is_visible=is_visible)
            self.require("state_machine_safety", has_effect == had_effect, is_visible=False)
            has_same_result = has_effect == had_effect and other.command == entry.command
            self.require("agreement", has_same_result, is_visible=is_visible and (has_effect or had_effect))
        self.applications[index].add((entry, has_effect))
        if entry.request:  # a leader that crashes may have appended an entry without noting it
            is_visible = has_effect and entry.term not in self.crashed_terms
            self.require("validity", (index, entry) in self.created, is_visible=is_visible)
        self.require("apply_in_order", index > self.positions[name])
        self.require("apply_in_order", index == self.positions[name] + 1, is_visible=False)
        if name not in self.unplaced:
            self.skipped.update(range(self.positions[name] + 1, index))
        self.unplaced.discard(name)
        self.positions[name] = index
        if has_effect:
            self.effects[entry.request].add(index)
            self.require("at_most_once", len(self.effects[entry.request]) == 1)
            self.require("at_most_once", entry.request not in self.executed[name])
            self.executed[name].add(entry.request)
        self.require("apply_in_order", not any(self.skipped & indices for indices in self.effects.values()))

    def finish(self):
        """Check what only the end of the run decides."""
        for (name, term), members in self.electorates.items():
            voters = {voter for voter in self.servers if name in self.ballots[voter, term]}
            self.require("elected_by_majority", is_majority(voters, members))
        last_indices = {entry.request: index for index, entry in sorted(self.acknowledgements, key=lambda key: key[0])}
        for request, index in last_indices.items():
            self.require("at_most_once", self.effects[request] or index > max(self.applications, default=0))


def holds(log, index, entry):
    return index <= len(log) and log[index - 1] == entry


def is_function(pairs):
    return len(pairs) == len(dict(pairs))
