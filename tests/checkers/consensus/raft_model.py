"""A small Raft with planted bugs, which records complete notes and sparse notes at the same time.

Source: Ongaro and Ousterhout, "In Search of an Understandable Consensus Algorithm", figures 2 and 13, and chapter 4 of
Ongaro's thesis. A request and its reply take two consecutive steps. One node at a time may be cut off, so leaders get stale.
A log keeps the entries below its snapshot, because `RaftTruth` needs them.
"""

from __future__ import annotations

from contextlib import suppress
from dataclasses import dataclass
from random import Random

from model_truth import Recorder
from raft_truth import Entry, RaftTruth

from upheld.histories.trace import Trace
from upheld.impl.conformance.raft import RaftNotes

CLIENT = "c1"


@dataclass(frozen=True, kw_only=True)
class Options:
    """What happens in a run, and which of the optional sparse notes the nodes record.

    Attributes:
        loses_notes: Whether a node may crash between a sync and its note.
    """

    seed: int = 0
    bug: str = ""
    size: int = 3
    compacts: bool = False
    changes_members: bool = False
    loses_notes: bool = False
    notes_truncations: bool = False
    notes_acknowledgements: bool = False


class CrashError(Exception):
    """Ends the step of a node that has crashed."""


class Server:
    """The state of figure 2, and the operations that change it and note the change."""

    def __init__(self, cluster, name):
        self.name = name
        self.cluster, self.truth, self.options = cluster, cluster.truth, cluster.options
        self.full = Recorder(self.truth, name, cluster.full_notes)
        self.lifecycle = (self.full, Recorder(self.truth, name, cluster.sparse_notes))
        self.sparse = RaftNotes(self.lifecycle[1])
        self.term = 0
        self.vote = None
        self.log = []
        self.snapshot = 0
        self.start("start")

    def note(self, kind, *facts):
        self.full.note(kind, *facts)
        getattr(self.sparse, kind)(*facts)

    def term_at(self, index):
        return self.log[index - 1].term if 0 < index <= len(self.log) else 0

    def configuration(self, last_index=None):
        """Return the index and the members of the last configuration in the log, up to `last_index`."""
        if self.options.changes_members:
            for index, entry in reversed(list(enumerate(self.log[:last_index], 1))):
                if entry.members:
                    return index, entry.members
        return 0, self.truth.initial_members

    @property
    def members(self):
        return self.configuration()[1]

    @property
    def has_data(self):
        return bool(self.term or self.log)

    # --- crashes

    def start(self, kind):
        self.is_leader = False
        self.match = {}
        self.waiting = set()
        self.commit_index = self.last_applied = self.snapshot
        self.sessions = {entry.command for entry in self.log[: self.snapshot]}
        self.noted_configuration = None
        for recorder in self.lifecycle:
            recorder.note(kind)
        terms = tuple(entry.term for entry in self.log[self.snapshot :])
        self.sparse.restored(self.term, self.vote, terms, self.snapshot)
        if self.has_data:
            self.full.note("restored", self.term, self.vote, len(self.log), self.snapshot)
        self.full.note("log_terms", self.snapshot + 1, terms)
        self.full.note("term", self.term)
        self.note_configuration()

    def restart(self):
        for recorder in self.lifecycle:
            recorder.note("crash", "fault")
        self.truth.tick()
        if self.cluster.has_bug("forgets-vote"):
            self.vote = None
        if self.cluster.has_bug("forgets-term") and self.term:
            self.term -= 1
            self.vote = None
        if self.cluster.has_bug("forgets-entry") and len(self.log) > self.snapshot:
            self.log.pop()
        if self.cluster.has_bug("forgets-disk"):
            self.term, self.vote, self.log, self.snapshot = 0, None, [], 0
        self.start("restart")
        self.truth.restarted(self)

    def sync(self):
        if self.options.loses_notes and self.cluster.chance(0.06):
            self.restart()
            raise CrashError

    # --- durable state

    def enter(self, term):
        if term > self.term:
            self.term, self.vote, self.is_leader = term, None, False
            self.truth.entered(self)
            self.sync()
            self.full.note("term", term)

    def vote_for(self, candidate):
        self.vote = candidate
        self.truth.voted(self)
        self.sync()
        self.note("voted", self.term, candidate)
        self.full.note("acted_in_term", self.term)

    def append(self, entry):
        self.log.append(entry)
        self.truth.appended(self)
        self.sync()
        self.note("appended", len(self.log), entry.term, entry.command)
        self.note_configuration()

    def truncate(self, first):
        del self.log[first - 1 :]
        self.truth.truncated(self, first)
        self.sync()
        self.full.note("truncated", first)
        if self.options.notes_truncations:
            self.sparse.truncated(first)
        self.note_configuration()

    def compact(self):
        index = min(self.last_applied, len(self.log))
        if index > self.snapshot:
            self.snapshot = index
            self.sync()
            self.full.note("compacted", index, self.term_at(index))

    def install(self, covered):
        index, term = len(covered), covered[-1].term
        is_matching = self.term_at(index) == term
        is_misplaced = not is_matching and self.cluster.has_bug("keeps-suffix")
        if not is_matching:
            self.log = covered + (self.log[index:] if is_misplaced else [])
        self.truth.installed(self, index)
        self.snapshot = max(self.snapshot, index)
        self.commit_index = self.last_applied = index
        self.sessions = set() if self.cluster.has_bug("drops-sessions") else {entry.command for entry in covered}
        self.sync()
        self.note("installed", index, term)
        if is_misplaced:  # the log interface notes again each entry that a node reports after its snapshot
            for later, entry in enumerate(self.log[index:], index + 1):
                self.note("appended", later, entry.term, entry.command)
        self.note_configuration()

    def note_configuration(self):
        if self.options.changes_members and self.configuration() != self.noted_configuration:
            self.noted_configuration = self.configuration()
            self.note("configured", *self.noted_configuration)

    # --- the state machine

    def commit(self, index):
        self.truth.committed(self, index)
        self.commit_index = index
        self.note("committed", index, self.term_at(index))
        if self.cluster.has_bug("applies-twice", 0.3) and self.last_applied > self.snapshot:
            self.last_applied -= 1
        while self.last_applied < index:
            self.last_applied += 1
            if self.is_leader or not self.cluster.has_bug("skips-entry", 0.3):
                self.apply(self.last_applied)

    def apply(self, index):
        term, command, _, request = self.log[index - 1]
        if request and self.cluster.has_bug("garbles-command", 0.2):
            command = "garbage"
        has_effect = bool(request) and (command not in self.sessions or self.cluster.has_bug("executes-duplicates"))
        if self.cluster.has_bug("drops-command") and request % 3 == 1:
            has_effect = False
        self.sessions.add(command)
        self.truth.applied(self, index, Entry(term, command, None, request), has_effect=has_effect)
        sender = (CLIENT, request) if has_effect else (None, None)
        self.full.note("applied", index, term, command if has_effect else None, *sender)
        self.sparse.applied(index, term, command, *sender)
        if request and ((index, term) in self.waiting or self.cluster.has_bug("follower-answers", 0.3)):
            self.acknowledge(index)

    def acknowledge(self, index):
        entry = self.log[index - 1]
        self.waiting.discard((index, entry.term))
        self.truth.acknowledged(self, index)
        self.full.note("acknowledged", index, entry.term, CLIENT, entry.request)
        if self.options.notes_acknowledgements:
            self.sparse.acknowledged(index, entry.term, CLIENT, entry.request)


class Cluster:
    """The protocol, and a random schedule for it."""

    def __init__(self, options: Options) -> None:
        self.options = options
        self.rng = Random(options.seed)
        self.full_notes, self.sparse_notes = [], []
        names = [f"n{number}" for number in range(1, options.size + 1 + options.changes_members)]
        self.truth = RaftTruth(options, tuple(names[: options.size]))
        self.servers = self.truth.servers = {name: Server(self, name) for name in names}
        self.cut_off = None
        self.requests = 0

    def trace(self, *, sparse):
        return Trace(self.sparse_notes if sparse else self.full_notes, nodes=self.truth.initial_members)

    def chance(self, probability):
        return self.rng.random() < probability

    def has_bug(self, bug, probability=1.0):
        return self.options.bug == bug and self.chance(probability)

    def run(self, steps):
        for _ in range(steps):
            self.truth.tick()
            with suppress(CrashError):
                self.step()
        self.truth.finish()

    def step(self):
        servers = list(self.servers.values())
        server = self.rng.choice(servers)
        leaders = [each for each in servers if each.is_leader]
        actions = ("elect", "write", "replicate", "restart", "cut", "compact", "change")
        weights = (3, 6, 6, 2, 2, 3 * self.options.compacts, 3 * self.options.changes_members)
        action = self.rng.choices(actions, weights)[0]
        if action == "restart":
            server.restart()
        elif action == "cut":
            self.cut_off = self.rng.choice([server, *leaders])
        elif action == "compact":
            self.rng.choice([server, *leaders]).compact()
        elif action == "elect" or not leaders:
            self.campaign(server)
        else:
            leader = self.rng.choice(leaders)
            if action == "write":
                for _ in range(4 if leader is self.cut_off else 1):  # a stale leader's log should be the longer one
                    self.write(leader)
            elif action == "change":
                self.change_members(leader, server.name)
            self.broadcast(leader)

    def reachable(self, sender):
        """Return the members that get the next request of `sender`."""
        peers = [self.servers[name] for name in sender.members if name != sender.name]
        return [peer for peer in peers if self.cut_off not in (sender, peer) and self.chance(0.8)]

    # --- elections

    def campaign(self, candidate):
        if candidate.is_leader or candidate.name not in candidate.members:
            return
        candidate.enter(candidate.term + 1)
        candidate.vote_for(candidate.name)
        votes = 1 + sum(self.request_vote(candidate, peer) for peer in self.reachable(candidate))
        needed = len(candidate.members) // 2 + 1 - self.has_bug("minority-elects", 0.5)
        if votes < needed:
            return
        self.truth.tick()
        candidate.is_leader, candidate.match = True, {}
        self.truth.elected(candidate)
        candidate.note("leads", candidate.term)
        if self.has_bug("leader-truncates") and len(candidate.log) > candidate.commit_index:
            candidate.truncate(len(candidate.log))
        if self.chance(0.5):
            candidate.append(Entry(candidate.term, None))
        if self.chance(0.5):
            self.broadcast(candidate)

    def request_vote(self, candidate, voter):
        self.truth.tick()
        voter.enter(candidate.term)
        is_free = voter.vote in (None, candidate.name) or (self.has_bug("votes-twice") and not voter.is_leader)
        offered, own = ((each.term_at(len(each.log)), len(each.log)) for each in (candidate, voter))
        if voter.term > candidate.term or not is_free or (offered < own and not self.has_bug("votes-for-stale-log")):
            return False
        voter.vote_for(candidate.name)
        return True

    # --- replication

    def write(self, leader):
        """Append a request, which may be a retry of the last one."""
        if not self.requests or self.chance(0.7):
            self.requests += 1
        leader.append(Entry(leader.term, f"put {self.requests}", None, self.requests))
        leader.waiting.add((len(leader.log), leader.term))
        if self.has_bug("answers-early", 0.5):
            leader.acknowledge(len(leader.log))

    def change_members(self, leader, name):
        is_ready = (
            leader.configuration()[0] <= leader.commit_index and leader.term_at(leader.commit_index) == leader.term
        )
        members = tuple(sorted({*leader.members} ^ {name}))
        if is_ready and len(members) > 1:
            leader.append(Entry(leader.term, " ".join(members), members))

    def broadcast(self, leader):
        for follower in self.reachable(leader):
            if leader.is_leader:
                self.replicate(leader, follower)
        if leader.is_leader:
            self.truth.tick()
            self.advance_commit_index(leader)

    def replicate(self, leader, follower):
        self.truth.tick()
        if follower.term > leader.term:
            leader.enter(follower.term)
            return
        follower.enter(leader.term)
        if follower.is_leader:  # only a bug elects two leaders in a term
            return
        match = self.find_match(leader, follower)
        if match < leader.snapshot or (leader.snapshot > follower.commit_index and self.chance(0.3)):
            match = leader.snapshot
            if match <= follower.commit_index:
                return
            follower.install(leader.log[:match])
        elif leader.snapshot and self.has_bug("installs-old-snapshot", 0.5):
            follower.install(leader.log[: leader.snapshot])
        else:
            match = self.append_entries(leader, follower, match)
        self.truth.tick()
        leader.match[follower.name] = min(match + self.has_bug("overstates-match", 0.5), len(leader.log))
        self.truth.matched(follower, leader.match[follower.name])
        leader.full.note("reported_match", follower.name, leader.match[follower.name])

    def find_match(self, leader, follower):
        """Return the index at which the consistency check passes. The follower trusts its own snapshot."""
        index = min(len(leader.log), len(follower.log))
        if self.has_bug("skips-consistency-check"):
            return min(index, max(len(leader.log) - 1, follower.snapshot))
        while index > follower.snapshot and leader.term_at(index) != follower.term_at(index):
            index -= 1
        return index

    def append_entries(self, leader, follower, previous):
        """Deliver some entries after `previous`, or an old request that has none, and return the match index."""
        last = min(len(leader.log), previous + self.rng.choice((1, 3, 9)))
        if self.chance(0.15):
            previous = last = self.rng.randint(min(follower.snapshot, previous), previous)
        for index, entry in enumerate(leader.log[previous:last], previous + 1):
            if follower.term_at(index) not in (0, entry.term):
                follower.truncate(index)
            if len(follower.log) < index:
                follower.append(entry)
        if len(follower.log) > last >= follower.snapshot and self.has_bug("always-truncates"):
            follower.truncate(last + 1)
        commit_index = min(leader.commit_index, last)
        if commit_index > follower.commit_index or (commit_index and self.has_bug("follower-lowers-commit")):
            follower.commit(commit_index)
        return last

    def advance_commit_index(self, leader):
        members = leader.members
        if self.has_bug("counts-old-members"):
            members = leader.configuration(leader.commit_index)[1]
        needed = len(members) // 2 + 1 - self.has_bug("minority-commits", 0.5)
        held = {**leader.match, leader.name: len(leader.log)}
        index = sorted((held.get(name, 0) for name in members), reverse=True)[needed - 1]
        is_countable = leader.term_at(index) == leader.term or self.has_bug("commits-old-term")
        if index and is_countable and (index > leader.commit_index or self.has_bug("leader-recounts")):
            leader.commit(index)
        if leader.name not in leader.configuration(leader.commit_index)[1] and leader.name not in leader.members:
            leader.is_leader = False
