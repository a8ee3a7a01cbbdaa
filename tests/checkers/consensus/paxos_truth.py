"""The properties of Paxos, decided from the hidden state of the nodes in `paxos_model`. It never reads a note."""

from __future__ import annotations

from collections import defaultdict

from model_truth import Truth, is_majority

ALL_SLOTS = "all"
FIRST_BALLOT = (0, "")


class PaxosTruth(Truth):
    """Observes each vote, decision and restart, after the node has changed its disk."""

    def __init__(self, options):
        super().__init__(options)
        self.nodes = {}
        self.promises = defaultdict(set)  # the slots and ballots of each node
        self.bounds = defaultdict(set)  # the same, with the acceptances that count as promises
        self.votes = defaultdict(lambda: defaultdict(set))  # the nodes of each slot, and ballot and value
        self.ballots = defaultdict(set)  # by slot
        self.unprepared = set()  # the slots and ballots that were accepted without enough promises
        self.proposals = set()
        self.decisions = {}
        self.acknowledgements = set()
        self.evident = {}  # the values that were on a majority at the first acknowledgement of each slot

    def check_promises(self, node, ballot, slot, *, is_visible=True):
        for at, bound in self.bounds[node.name]:
            if at == slot or ALL_SLOTS in (at, slot):
                self.require("promises_kept", ballot >= bound, is_visible=is_visible)
        self.ballots[slot].add(ballot)
        # A ballot that has no lower one in its slot may be the lowest that the protocol uses there.
        is_visible = any(each > min(self.ballots[at] | self.ballots[ALL_SLOTS]) for at, each in self.unprepared)
        self.require("promised_by_quorum", not self.unprepared, is_visible=is_visible)

    def promised(self, node, ballot, slot):
        self.check_promises(node, ballot, slot)
        self.promises[node.name].add((slot, ballot))
        self.bounds[node.name].add((slot, ballot))

    def accepted(self, node, slot, ballot, value):
        promisers = {name for name in self.nodes if self.promises[name] & {(slot, ballot), (ALL_SLOTS, ballot)}}
        if ballot != FIRST_BALLOT and not is_majority(promisers, self.nodes):
            self.unprepared.add((slot, ballot))
        votes = self.votes[slot]
        # A node notes its acceptances again when it starts, so a repeated one proves nothing.
        self.check_promises(node, ballot, slot, is_visible=node.name not in votes[ballot, value])
        if self.options.acceptance_promises:
            self.bounds[node.name].add((slot, ballot))
        votes[ballot, value].add(node.name)
        self.require("one_value_per_ballot", len(votes) == len({each for each, _ in votes}))
        for chosen_ballot, chosen in self.chosen(slot):
            self.require("chosen_stays", all(other == chosen for each, other in votes if each > chosen_ballot))
        self.check_disks()

    def chosen(self, slot):
        return [vote for vote, voters in self.votes[slot].items() if is_majority(voters, self.nodes)]

    def decided(self, slot, value):
        self.require("validity", value in self.proposals)
        self.require("agreement", self.decisions.setdefault(slot, value) == value)
        self.require("chosen_by_quorum", any(chosen == value for _, chosen in self.chosen(slot)))

    def acknowledged(self, slot, value):
        self.acknowledgements.add((slot, value))
        # The note of an acknowledgement has no value, so only the disks can show which one it was.
        self.evident.setdefault(
            slot, [each for each in ("any other", *self.values(slot)) if self.is_durable(slot, each)]
        )
        self.check_disks()

    def values(self, slot):
        return {node.accepted[slot][1] for node in self.nodes.values() if slot in node.accepted}

    def is_durable(self, slot, value):
        covered = {name for name, node in self.nodes.items() if slot in node.snapshot}
        accepted = {name: node.accepted[slot][1] for name, node in self.nodes.items() if slot in node.accepted}
        return is_majority(covered | {name for name in accepted if accepted[name] == value}, self.nodes)

    def check_disks(self):
        for slot, value in self.acknowledgements:
            if not self.is_durable(slot, value):
                has_other = any(self.is_durable(slot, other) for other in self.values(slot))
                self.require("durable", False, is_visible=self.evident[slot] == [value] or not has_other)

    def restarted(self, node):
        for slot, ballot in self.promises[node.name]:
            accepted = [vote[0] for at, vote in node.accepted.items() if slot in (at, ALL_SLOTS) or at is None]
            if slot not in node.snapshot:  # an acceptance of a ballot can stand for its promise
                self.require("acceptors_durable", max([node.promise_for(slot), *accepted]) >= ballot)
        for slot, ballot in self.bounds[node.name]:
            if slot in (ALL_SLOTS, None):  # the only slot of a single decree stands for all
                self.require("promises_kept", node.promised.get(ALL_SLOTS, FIRST_BALLOT) >= ballot)
        self.bounds[node.name].add((ALL_SLOTS, node.promised.get(ALL_SLOTS, FIRST_BALLOT)))
        for slot, votes in self.votes.items():
            ballots = [ballot for (ballot, _), voters in votes.items() if node.name in voters]
            if ballots and slot not in node.snapshot:
                self.require("acceptors_durable", slot in node.accepted and node.accepted[slot][0] >= max(ballots))
        self.check_disks()
