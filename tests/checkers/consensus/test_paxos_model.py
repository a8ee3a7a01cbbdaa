"""The checkers of Paxos against a model with planted bugs. The truth comes from its hidden state, and they see its notes."""

from __future__ import annotations

from collections import Counter
from dataclasses import replace
from random import Random

import pytest
from paxos_model import Cluster, Options

from upheld.checkers.consensus.agreement import Agreement, Validity
from upheld.checkers.consensus.durability import SlotsDurable
from upheld.checkers.consensus.paxos import ChosenByQuorum, ChosenStays, OneValuePerBallot, PromisesKept
from upheld.checkers.consensus.paxos_notes import (
    OnPossibleVotes,
    OnSyncedNotes,
    PromisedByQuorum,
    check_acceptors_durable,
)
from upheld.checkers.verdict import Refuted, Upheld
from upheld.histories.evidence import Evidence
from upheld.histories.history import History

STEPS = 16
SEARCH_RUNS_MAX = 20_000
"""A bound far above what any seed needs: the rarest violation is in about 1 run of 150."""

SINGLE, MULTI = (None,), (1, 2, 3)
BUGS = [
    # the bug, the rule that it violates, and the options that it needs
    ("promises-backwards", "promises_kept", {}),
    ("accepts-below-promise", "promises_kept", {}),
    ("accepts-below-promise", "durable", {"slots": (1,)}),
    ("forgets-promise", "promises_kept", {"restarts": True}),
    ("forgets-promise", "acceptors_durable", {"restarts": True}),
    ("forgets-acceptance", "acceptors_durable", {"restarts": True}),
    ("forgets-acceptance", "durable", {"restarts": True, "slots": MULTI}),
    ("forgets-snapshot", "durable", {"restarts": True, "compacts": True, "slots": (1,)}),
    ("keeps-last-acceptance", "acceptors_durable", {"restarts": True, "acceptance_promises": False, "slots": SINGLE}),
    ("reuses-ballot", "one_value_per_ballot", {}),
    ("changes-proposal", "one_value_per_ballot", {}),
    ("minority-promises", "promised_by_quorum", {}),
    ("minority-decides", "chosen_by_quorum", {}),
    ("counts-across-ballots", "chosen_by_quorum", {}),
    ("adopts-lowest-ballot", "chosen_stays", {"slots": SINGLE, "size": 3}),
    ("ignores-accepted-value", "agreement", {}),
    ("ignores-accepted-value", "durable", {"slots": MULTI}),
    ("garbles-decision", "validity", {"slots": MULTI}),
    ("answers-early", "durable", {"slots": MULTI}),
]


def checkers(options, *, sparse):
    """Return the checker of each rule that applies to a run."""
    on_votes = {
        "promises_kept": PromisesKept(acceptance_promises=options.acceptance_promises),
        "one_value_per_ballot": OneValuePerBallot(),
        "chosen_stays": ChosenStays(),
        "agreement": Agreement(),
    }
    on_quorums = {"promised_by_quorum": PromisedByQuorum(), "chosen_by_quorum": ChosenByQuorum()}
    if sparse:
        rules = {rule: OnSyncedNotes(checker) for rule, checker in on_votes.items()}
        rules |= {rule: OnPossibleVotes(checker) for rule, checker in on_quorums.items()}
        rules["acceptors_durable"] = check_acceptors_durable
    else:
        rules = on_votes | on_quorums
    if options.slots != SINGLE or not sparse:
        rules["validity"] = Validity()
    if options.slots != SINGLE and not sparse:
        rules["durable"] = SlotsDurable()
    return rules


def hidden_rules(options, *, sparse):
    """Return the rules of which the notes may not show a violation."""
    if sparse and options.restarts:  # a crashed node may have voted, and `acceptors_durable` reports a lost promise
        return {"promised_by_quorum", "chosen_by_quorum", "promises_kept"}
    return {"durable"} if options.bug == "keeps-last-acceptance" else set()


def simulate(seed, bug="", **required):
    rng = Random(f"{bug} {seed}")
    slots = required.get("slots") or rng.choice((SINGLE, MULTI))
    options = Options(
        seed=seed,
        bug=bug,
        size=rng.choice((3, 3, 4, 5)),
        slots=slots,
        promises_per_slot=slots != SINGLE and rng.random() < 0.3,
        acceptance_promises=rng.random() < 0.5,
        skips_first_prepare=rng.random() < 0.5,
        compacts=slots != SINGLE and rng.random() < 0.5,
        restarts=rng.random() < 0.5,
        loses_notes=not bug and rng.random() < 0.5,
    )
    cluster = Cluster(replace(options, **required))
    cluster.run(STEPS)
    return cluster


def check(cluster, *, sparse):
    """Compare every checker with the truth, and return the verdicts."""
    evidence = Evidence(History.of_events([]), cluster.trace(sparse=sparse))
    verdicts = {rule: checker(evidence) for rule, checker in checkers(cluster.options, sparse=sparse).items()}
    hidden = hidden_rules(cluster.options, sparse=sparse)
    for rule, verdict in verdicts.items():
        # The counterexample of a ballot without promises does not include the lower ballot.
        cluster.truth.compare(rule, verdict, is_exact=rule not in hidden, is_timed=rule != "promised_by_quorum")
    return verdicts


def test_no_rule_refutes_correct_paxos(seeds) -> None:
    upheld = set()
    for seed in seeds(300):
        cluster = simulate(seed)
        assert not cluster.truth.violated, cluster.options
        for sparse in (False, True):
            verdicts = check(cluster, sparse=sparse)
            upheld |= {(rule, sparse) for rule, verdict in verdicts.items() if isinstance(verdict, Upheld)}
    everything = Options(slots=MULTI)
    assert upheld == {(rule, sparse) for sparse in (False, True) for rule in checkers(everything, sparse=sparse)}


@pytest.mark.parametrize(("bug", "rule", "required"), BUGS, ids=[f"{bug} violates {rule}" for bug, rule, _ in BUGS])
def test_checkers_agree_with_the_hidden_state(bug, rule, required, seeds, size) -> None:
    """Check the first runs, and then only those that violate the rule, until it has been refuted often enough."""
    first_seeds = seeds(40)
    styles = [sparse for sparse in (False, True) if rule in checkers(Options(slots=MULTI), sparse=sparse)]
    missing = Counter(dict.fromkeys(styles, size(10)))
    for seed in range(first_seeds.start, first_seeds.start + SEARCH_RUNS_MAX):
        if seed not in first_seeds and not +missing:
            return
        cluster = simulate(seed, bug, **required)
        if seed in first_seeds or rule in cluster.truth.visible:
            for sparse in (False, True):
                missing[sparse] -= isinstance(check(cluster, sparse=sparse).get(rule), Refuted)
    pytest.fail(f"too few runs refute {rule}")
