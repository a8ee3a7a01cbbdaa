"""The checkers of Raft against a model with planted bugs. The truth comes from its hidden state, and they see its notes."""

from __future__ import annotations

from collections import Counter
from dataclasses import replace
from random import Random

import pytest
from raft_model import Cluster, Options

from upheld.checkers.consensus.agreement import Agreement, Validity
from upheld.checkers.consensus.application import AppliesInOrder, StateMachineSafety
from upheld.checkers.consensus.commits import CommitByQuorum, CommitIndexMonotone, CommitsInOwnTerm
from upheld.checkers.consensus.duplication import AtMostOnce
from upheld.checkers.consensus.durability import CommittedOnMajority, Durable
from upheld.checkers.consensus.elections import AcknowledgedByLeader, ElectionSafety, TermMonotone, VotesOnce
from upheld.checkers.consensus.logs import KeepsAcknowledged, LeaderAppendOnly, LeaderCompleteness, LogMatching
from upheld.checkers.consensus.reported_state import CommittedStays, MatchIsHeld, TermGrows
from upheld.checkers.consensus.votes import ElectedByMajority, RemembersVotes
from upheld.checkers.verdict import Refuted, Upheld

STEPS = 40
SEARCH_RUNS_MAX = 20_000
"""A bound far above what any seed needs: the rarest violation is in about 1 run of 150."""

WITH_SNAPSHOTS = {"compacts": True}
BUGS = [
    # the bug, the rule that it violates, whether sparse notes show that, and the options that it needs
    ("votes-twice", "votes_once", True, {}),
    ("forgets-vote", "remembers_votes", True, {}),
    ("forgets-term", "term_monotone", True, {}),
    ("forgets-term", "term_grows", False, {}),
    ("forgets-disk", "election_safety", True, {}),
    ("minority-elects", "elected_by_majority", True, {"changes_members": False}),
    ("votes-for-stale-log", "leader_completeness", True, {}),
    ("votes-for-stale-log", "keeps_acknowledged", True, {"notes_acknowledgements": True}),
    ("votes-for-stale-log", "state_machine_safety", True, WITH_SNAPSHOTS),
    ("leader-truncates", "leader_append_only", True, {"notes_truncations": True}),
    ("skips-consistency-check", "log_matching", True, {}),
    ("keeps-suffix", "log_matching", True, {"compacts": True, "changes_members": False}),
    ("always-truncates", "committed_stays", False, {}),
    ("always-truncates", "committed_on_majority", True, {"notes_truncations": True, "changes_members": False}),
    ("forgets-entry", "durable", True, {"notes_acknowledgements": True}),
    ("answers-early", "durable", True, {"notes_acknowledgements": True}),
    ("minority-commits", "agreement", True, WITH_SNAPSHOTS),
    ("counts-old-members", "commit_by_quorum", True, {"changes_members": True}),
    ("overstates-match", "match_is_held", False, {}),
    ("commits-old-term", "commits_in_own_term", True, {"changes_members": False, "size": 5}),
    ("leader-recounts", "commit_grows", True, {}),
    ("follower-lowers-commit", "commit_grows", False, {}),
    ("installs-old-snapshot", "apply_in_order", True, WITH_SNAPSHOTS),
    ("applies-twice", "apply_in_order", True, {}),
    ("skips-entry", "apply_in_order", True, {}),
    ("garbles-command", "validity", True, {}),
    ("executes-duplicates", "at_most_once", True, {}),
    ("drops-sessions", "at_most_once", True, WITH_SNAPSHOTS),
    ("drops-command", "at_most_once", True, {"notes_acknowledgements": True}),
    ("follower-answers", "leader_only_writes", True, {"notes_acknowledgements": True}),
]

DECIDED_AT_THE_END = {"elected_by_majority", "at_most_once"}
ABOUT_MAJORITIES = {"commit_by_quorum", "committed_on_majority"}
DIVERGENCE = {"election_safety", "state_machine_safety", "agreement"}
FIGURE_3 = {*DIVERGENCE, "leader_append_only", "log_matching", "leader_completeness"}


def checkers(options, *, sparse):
    """Return the checker of each rule that applies to a run."""
    rules = {
        "election_safety": ElectionSafety(),
        "votes_once": VotesOnce(sparse=sparse),
        "remembers_votes": RemembersVotes(sparse=sparse),
        "term_monotone": TermMonotone(),
        "leader_append_only": LeaderAppendOnly(sparse=sparse),
        "log_matching": LogMatching(sparse=sparse),
        "leader_completeness": LeaderCompleteness(sparse=sparse),
        "keeps_acknowledged": KeepsAcknowledged(sparse=sparse),
        "commit_by_quorum": CommitByQuorum(sparse=sparse),
        "commit_grows": CommitIndexMonotone(sparse=sparse),
        "durable": Durable(sparse=sparse),
        "state_machine_safety": StateMachineSafety(),
        "apply_in_order": AppliesInOrder(sparse=sparse),
        "at_most_once": AtMostOnce(),
        "agreement": Agreement(sparse=sparse),
        "validity": Validity(sparse=sparse),
        "leader_only_writes": AcknowledgedByLeader(),
    }
    if not options.changes_members:
        rules["elected_by_majority"] = ElectedByMajority()
    if not (sparse and options.changes_members):
        rules["commits_in_own_term"] = CommitsInOwnTerm(sparse=sparse)
        rules["committed_on_majority"] = CommittedOnMajority(sparse=sparse)
    if not sparse:
        rules |= {"term_grows": TermGrows(), "match_is_held": MatchIsHeld(), "committed_stays": CommittedStays()}
    return rules


def shown_by_sparse_notes(options):
    """Return the rules of which sparse notes show every violation that complete notes show."""
    rules = {
        "election_safety",
        "votes_once",
        "remembers_votes",
        "elected_by_majority",
        "state_machine_safety",
        "validity",
    }
    if options.notes_acknowledgements:
        rules |= {"at_most_once", "leader_only_writes"}
    if options.compacts:  # the entries below a snapshot are unknown after a restart
        return rules
    rules |= {"log_matching", "agreement"}
    if options.notes_truncations:
        rules.add("committed_on_majority")
        if options.notes_acknowledgements and not options.changes_members:
            rules |= {"durable", "keeps_acknowledged"}
    return rules


def simulate(seed, bug="", **required):
    rng = Random(f"{bug} {seed}")
    options = Options(
        seed=seed,
        bug=bug,
        size=rng.choice((3, 3, 3, 4, 5)),
        compacts=rng.random() < 0.5,
        changes_members=rng.random() < 0.3,
        loses_notes=not bug and rng.random() < 0.5,
        notes_truncations=rng.random() < 0.5,
        notes_acknowledgements=rng.random() < 0.5,
    )
    cluster = Cluster(replace(options, **required))
    cluster.run(STEPS)
    return cluster


def check(cluster, *, sparse):
    """Compare every checker with the truth, and return the verdicts."""
    options, truth, trace = cluster.options, cluster.truth, cluster.trace(sparse=sparse)
    verdicts = {rule: checker.check(trace) for rule, checker in checkers(options, sparse=sparse).items()}
    exact = shown_by_sparse_notes(options) if sparse else verdicts.keys()
    # The checkers identify a configuration by its index and term, which needs log matching.
    has_unclear_members = options.changes_members and "log_matching" in truth.violated
    for rule, verdict in verdicts.items():
        if has_unclear_members and rule in ABOUT_MAJORITIES and isinstance(verdict, Refuted):
            continue
        truth.compare(rule, verdict, is_exact=rule in exact, is_timed=rule not in DECIDED_AT_THE_END)
    refuted = {rule for rule, verdict in verdicts.items() if isinstance(verdict, Refuted)}
    assert refuted or not truth.violated.keys() & (DIVERGENCE if sparse else FIGURE_3), options
    if options.notes_truncations and not options.compacts and "complete_since_commit" in truth.violated:
        assert "leader_completeness" in refuted, options
    return verdicts


def test_no_rule_refutes_correct_raft(seeds) -> None:
    upheld = set()
    for seed in seeds(300):
        cluster = simulate(seed)
        assert not cluster.truth.violated, cluster.options
        for sparse in (False, True):
            verdicts = check(cluster, sparse=sparse)
            upheld |= {(rule, sparse) for rule, verdict in verdicts.items() if isinstance(verdict, Upheld)}
    assert upheld == {(rule, sparse) for sparse in (False, True) for rule in checkers(Options(), sparse=sparse)}


@pytest.mark.parametrize(
    ("bug", "rule", "is_in_sparse_notes", "required"), BUGS, ids=[f"{bug} violates {rule}" for bug, rule, *_ in BUGS]
)
def test_checkers_agree_with_the_hidden_state(bug, rule, is_in_sparse_notes, required, seeds, size) -> None:
    """Check the first runs, and then only those that violate the rule, until it has been refuted often enough."""
    first_seeds = seeds(40)
    missing = Counter({False: size(10), True: size(10) * is_in_sparse_notes})
    for seed in range(first_seeds.start, first_seeds.start + SEARCH_RUNS_MAX):
        if seed not in first_seeds and not +missing:
            return
        cluster = simulate(seed, bug, **required)
        if seed in first_seeds or rule in cluster.truth.visible:
            for sparse in (False, True):
                missing[sparse] -= isinstance(check(cluster, sparse=sparse).get(rule), Refuted)
    pytest.fail(f"too few runs refute {rule}")


def test_a_monitor_stops_a_run_in_the_step_of_the_violation(seeds) -> None:
    for seed in seeds(30):
        cluster = simulate(seed, "forgets-disk")
        trace = cluster.trace(sparse=False)
        for rule, checker in checkers(cluster.options, sparse=False).items():
            monitor = checker.monitor(trace.nodes)
            time = next((note.time for note in trace if monitor.observe(note)), None)
            verdict = checker.check(trace)
            if time is not None or rule not in {*DECIDED_AT_THE_END, "log_matching"}:
                expected = max(note.time for note in verdict.anomaly.facts) if isinstance(verdict, Refuted) else None
                assert time == expected, f"seed {seed}, {rule}"


def test_a_follower_may_answer_without_the_configuration_that_committed_the_entry() -> None:
    cluster = simulate(5000086, "follower-answers", notes_acknowledgements=True)
    assert not isinstance(check(cluster, sparse=False)["durable"], Refuted)
