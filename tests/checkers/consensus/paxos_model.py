"""A small Paxos with planted bugs, which records complete notes and sparse notes at the same time.

Source: Lamport, "Paxos Made Simple", sections 2 and 3. A request and its reply take one step. A proposer does not notice
that it was preempted, so its later requests stand for delayed messages. Single-decree Paxos has the one slot None.
"""

from __future__ import annotations

from collections import defaultdict
from dataclasses import dataclass
from random import Random

from model_truth import Recorder
from paxos_truth import ALL_SLOTS, FIRST_BALLOT, PaxosTruth

from upheld.histories.trace import Trace
from upheld.impl.conformance.paxos import MultiPaxosNotes, PaxosNotes


@dataclass(frozen=True, kw_only=True)
class Options:
    """The variant of the protocol, and what happens in a run.

    Attributes:
        skips_first_prepare: Whether n1 starts as the owner of the lowest ballot, which needs no promises.
        loses_notes: Whether a node may crash between a vote's note, its sync and its reply, in any order of these.
    """

    seed: int = 0
    bug: str = ""
    size: int = 3
    slots: tuple = (None,)
    promises_per_slot: bool = False
    acceptance_promises: bool = False
    skips_first_prepare: bool = False
    compacts: bool = False
    restarts: bool = False
    loses_notes: bool = False


class Node:
    """A proposer, an acceptor and a learner."""

    def __init__(self, cluster, name):
        self.name = name
        self.cluster, self.truth, self.options = cluster, cluster.truth, cluster.options
        self.full = Recorder(self.truth, name, cluster.full_notes)
        self.lifecycle = (self.full, Recorder(self.truth, name, cluster.sparse_notes))
        self.is_single = self.options.slots == (None,)
        self.sparse = (PaxosNotes if self.is_single else MultiPaxosNotes)(self.lifecycle[1])
        self.round = 0
        self.promised = {}  # by slot, or for ALL_SLOTS
        self.accepted = {}  # the ballot and the value of each slot
        self.snapshot = {}  # the values of a prefix of the slots
        self.start("start")

    def start(self, kind):
        self.ballot = None
        self.prepared = []
        self.proposals = {}
        self.voters = defaultdict(set)
        self.decided = dict(self.snapshot)
        for recorder in self.lifecycle:
            recorder.note(kind)
        ballots = {slot: ballot for slot, (ballot, _) in self.accepted.items()}
        promised = self.promised.get(ALL_SLOTS)
        if self.is_single:
            self.sparse.acceptor_started(promised, ballots.get(None))
        else:
            promises = self.promised if self.options.promises_per_slot else promised
            self.sparse.acceptor_started(promises, ballots, compacted=len(self.snapshot) or None)
        for slot, (ballot, value) in self.accepted.items():
            self.full.note("accepted", slot, ballot, value)
        if kind == "restart":
            number, owner = promised or FIRST_BALLOT
            self.full.note("restored", number, owner or None, 0, len(self.snapshot))

    def restart(self):
        for recorder in self.lifecycle:
            recorder.note("crash", "fault")
        self.truth.tick()
        if self.cluster.has_bug("forgets-promise"):
            self.promised = {}
        if self.cluster.has_bug("forgets-acceptance") and self.accepted:
            self.accepted.popitem()
        if self.cluster.has_bug("forgets-snapshot"):
            self.snapshot = {}
        self.start("restart")
        self.truth.restarted(self)

    def promise_for(self, slot):
        return self.promised.get(slot if self.options.promises_per_slot else ALL_SLOTS, FIRST_BALLOT)

    def vote(self, store, note_full, note_sparse):
        """Store and note a vote, and return whether the reply was sent. A crash may leave out some of these."""
        parts = ("store", "full", "sparse", "reply")
        if self.options.loses_notes and self.cluster.chance(0.1):
            parts = self.cluster.rng.choice([("sparse",), ("store",), ("store", "full", "reply")])
        for part, action in (("store", store), ("full", note_full), ("sparse", note_sparse)):
            if part in parts:
                action()
        if len(parts) < 4:
            self.restart()
        return "reply" in parts

    def on_prepare(self, ballot, slot):
        if ballot < self.promise_for(slot) and not self.cluster.has_bug("promises-backwards"):
            return False

        def store():
            self.promised[slot] = ballot
            self.truth.promised(self, ballot, slot)

        facts = (ballot,) if slot == ALL_SLOTS else (ballot, slot)
        return self.vote(store, lambda: self.full.note("promised", *facts), lambda: self.sparse.promised(*facts))

    def on_accept(self, slot, ballot, value):
        if slot in self.snapshot:
            return False
        is_current = ballot == self.accepted.get(slot, (None,))[0] and self.cluster.has_bug("changes-proposal")
        if ballot < self.promise_for(slot) and not (is_current or self.cluster.has_bug("accepts-below-promise")):
            return False

        def store():
            if ballot >= self.accepted.get(slot, (ballot,))[0] or self.cluster.has_bug("keeps-last-acceptance"):
                self.accepted[slot] = ballot, value
            if self.options.acceptance_promises:
                self.promised[slot if self.options.promises_per_slot else ALL_SLOTS] = max(
                    ballot, self.promise_for(slot)
                )
            self.truth.accepted(self, slot, ballot, value)

        facts = (slot, ballot, value)
        return self.vote(
            store, lambda: self.full.note("accepted", *facts), lambda: self.sparse.accepted(*facts[self.is_single :])
        )

    def decide(self, slot, value):
        if self.cluster.has_bug("garbles-decision", 0.3):
            value = "garbage"
        self.decided[slot] = value
        self.truth.decided(slot, value)
        self.full.note("decided", slot, value)
        self.sparse.decided(*(slot, value)[self.is_single :])

    def take_snapshot(self, source):
        """Replace the acceptances with the first decisions of `source`, which is this node or a peer."""
        last = next(slot for slot in range(len(self.options.slots) + 1) if slot + 1 not in source.decided)
        if last > len(self.snapshot):
            self.snapshot = {slot: source.decided[slot] for slot in range(1, last + 1)}
            self.decided |= self.snapshot
            self.accepted = {slot: vote for slot, vote in self.accepted.items() if slot > last}
            self.full.note("compacted" if source is self else "installed", last, 0)


class Cluster:
    """The protocol of the proposers, and a random schedule for it."""

    def __init__(self, options: Options) -> None:
        self.options = options
        self.rng = Random(options.seed)
        self.full_notes, self.sparse_notes = [], []
        names = tuple(f"n{number}" for number in range(1, options.size + 1))
        self.truth = PaxosTruth(options)
        self.nodes = self.truth.nodes = {name: Node(self, name) for name in names}
        self.values = 0
        if options.skips_first_prepare:
            self.nodes["n1"].ballot, self.nodes["n1"].prepared = FIRST_BALLOT, list(options.slots)

    def trace(self, *, sparse):
        return Trace(self.sparse_notes if sparse else self.full_notes, nodes=tuple(self.nodes))

    def chance(self, probability):
        return self.rng.random() < probability

    def has_bug(self, bug, probability=1.0):
        return self.options.bug == bug and self.chance(probability)

    def run(self, steps):
        for _ in range(steps):
            self.truth.tick()
            self.step()

    def step(self):
        node, other = self.rng.choices(list(self.nodes.values()), k=2)
        proposers = [each for each in self.nodes.values() if each.prepared]
        weights = (6, 6, 2 * self.options.restarts, 2 * self.options.compacts)
        action = self.rng.choices(("prepare", "propose", "restart", "compact"), weights)[0]
        if action == "restart":
            node.restart()
        elif action == "compact":
            node.take_snapshot(other)
        elif action == "prepare" or not proposers:
            self.prepare(node)
        else:
            newest = max(proposers, key=lambda each: each.ballot)
            self.propose_some(self.rng.choice([newest, self.rng.choice(proposers)]))

    def reachable(self, *surpluses):
        """Yield the nodes that get a request, each in a step of its own: a bare majority, plus one of `surpluses`."""
        count = len(self.nodes) // 2 + 1 + self.rng.choice(surpluses)
        for node in self.rng.sample(list(self.nodes.values()), count):
            self.truth.tick()
            yield node

    def quorum(self, bug):
        return len(self.nodes) // 2 + 1 - self.has_bug(bug, 0.5)

    def prepare(self, proposer):
        if not proposer.round or not self.has_bug("reuses-ballot", 0.7):
            proposer.round = 1 + max(proposer.round, self.rng.choice(list(self.nodes.values())).round)
        ballot = proposer.ballot = (proposer.round, proposer.name)
        proposer.prepared = []
        if not self.has_bug("counts-across-ballots"):
            proposer.voters.clear()
        slot = self.rng.choice(self.options.slots) if self.options.promises_per_slot else ALL_SLOTS
        replies = [node for node in self.reachable(-1, 0, 0, 0, 0, 1) if node.on_prepare(ballot, slot)]
        if len(replies) < self.quorum("minority-promises") or proposer.ballot is None:
            return
        votes = [(*vote, at) for node in replies for at, vote in node.accepted.items()]
        votes.sort(key=lambda vote: vote[0], reverse=self.has_bug("adopts-lowest-ballot"))
        proposer.proposals = {} if self.has_bug("ignores-accepted-value") else {at: value for _, value, at in votes}
        slots = self.options.slots if slot == ALL_SLOTS else (slot,)
        proposer.prepared = [at for at in slots if not any(at in node.snapshot for node in replies)]

    def propose_some(self, proposer):
        for slot in proposer.prepared:
            if proposer.prepared and self.chance(0.7):
                self.propose(proposer, slot)

    def propose(self, proposer, slot):
        self.truth.tick()
        ballot = proposer.ballot
        if slot not in proposer.proposals or self.has_bug("changes-proposal", 0.5):
            self.values += 1
            proposer.proposals[slot] = None if slot and self.chance(0.2) else f"v{self.values}"  # None is a no-op
        value = proposer.proposals[slot]
        self.truth.proposals.add(value)
        proposer.full.note("proposed", value)
        if slot:
            proposer.sparse.proposed(value)
        voters = proposer.voters[slot]
        voters.update([node.name for node in self.reachable(-1, -1, 0, 0, 1) if node.on_accept(slot, ballot, value)])
        if proposer.ballot is None:  # it has crashed
            return
        self.truth.tick()
        is_chosen = len(voters) >= self.quorum("minority-decides")
        if is_chosen:
            proposer.decide(slot, value)
        if slot and (is_chosen or self.has_bug("answers-early")):
            self.truth.acknowledged(slot, value)
            proposer.full.note("acknowledged", slot, 0, "c1", slot)
        if is_chosen:
            for learner in self.reachable(-2, -1):
                learner.decide(slot, value)
