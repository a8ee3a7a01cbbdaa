"""Which states of a specification runs come through, and plans that are varied because they reached new ones."""

from __future__ import annotations

import pickle
from dataclasses import replace
from typing import Any

import pytest

from upheld.checkers.traces.reached import find_arrivals, states_reached
from upheld.claims.groups import run_groups
from upheld.claims.state_coverage import with_state_coverage
from upheld.claims.verification import run_system
from upheld.cli.listing import registry_of
from upheld.harness.campaigns.batches import SeedBatch
from upheld.harness.campaigns.campaign import Campaign
from upheld.harness.campaigns.executors import SeedResult
from upheld.harness.campaigns.guided_search import UNGUIDED_RUNS
from upheld.harness.campaigns.options import Options
from upheld.harness.campaigns.policy import Quota, choose_run_policy
from upheld.harness.campaigns.run_group import RunGroup
from upheld.harness.campaigns.runner import Runner
from upheld.histories.errors import UsageError
from upheld.specs.maps.two_phase import MAP
from upheld.specs.protocols.two_phase import TwoPhase

COMMITTED: list[dict[str, Any]] = [
    {"transaction": "t", "node": "n1", "kind": "enlisted", "participants": ["n2"]},
    {"transaction": "t", "node": "n2", "kind": "prepared", "vote": "yes"},
    {"transaction": "t", "node": "n1", "kind": "concluded", "decision": "commit"},
]


def test_the_nearest_state_that_a_log_missed_is_told_by_its_steps() -> None:
    found = states_reached(TwoPhase(managers=1), {each.state for each in find_arrivals(MAP, COMMITTED)})
    assert (found.reached, found.near_reached, found.near) == (4, 4, 12)
    assert found.nearest == ("choose_to_abort(0)",)


def test_a_log_tells_by_which_step_and_at_which_event_it_came_to_each_state() -> None:
    arrivals = [(each.step, each.place) for each in find_arrivals(MAP, COMMITTED)]
    assert arrivals == [("", None), ("prepare", 1), ("hear_prepared", 2), ("decide_to_commit", 2)]


def guided(system: str, claim: str, runs: int, *, is_backwards: bool = False) -> list[tuple[RunGroup, int]]:
    """The seeds whose plans a campaign has varied, each with its group as a worker gets it."""
    registry, options = registry_of([system]), Options(is_guided=True, nodes=3)
    (group,) = run_groups([registry.claim(claim)], registry, options)
    campaign = Campaign(
        with_state_coverage(group, registry, options), choose_run_policy(options), Quota(seeds=range(runs), runs=1)
    )
    batch = SeedBatch(campaign, runs)
    job = batch.job
    seeds = reversed(job.seeds) if is_backwards else job.seeds
    options.engine.completed = lambda: (SeedResult(job.key, seed, job.work(seed)) for seed in seeds)
    Runner([campaign], campaign.policy, options)._run_round([batch])
    assert not campaign.has_failed(claim)
    campaign.next_round()
    sent = pickle.loads(pickle.dumps(campaign.group))  # our own
    return [(sent, seed) for seed in sent.varied]


@pytest.mark.slow
def test_a_varied_run_is_its_parent_up_to_the_moment_and_another_one_afterwards() -> None:
    for group, seed in guided("raft-kv", "raft.election_safety", UNGUIDED_RUNS + 3):
        moment = group.varied[seed].moment
        parent, child = (
            list(group.judge.run(group.plans.draw(each)).evidence.trace) for each in (group.varied[seed].seed, seed)
        )
        noted = [at for at, note in enumerate(parent) if (note.node, note.kind) == (moment.node, moment.note)]
        end = noted[moment.k - 1] + 1
        assert parent[end - 1].time == moment.at_ns
        assert child[:end] == parent[:end]
        assert child[end:] != parent[end:]


@pytest.mark.slow
@pytest.mark.determinism
def test_variations_do_not_depend_on_which_run_was_done_first() -> None:
    forwards, backwards = (
        [group.plans.draw(seed) for group, seed in guided("chat", "chat.no_duplicates", 8, is_backwards=is_backwards)]
        for is_backwards in (False, True)
    )
    assert len(forwards) == 3
    assert forwards == backwards


@pytest.mark.parametrize(
    ("how", "reason"),
    [({"variant": "as-written"}, "no claim checks chat as-written"), ({"keeps_going": True}, "omit one of them")],
)
def test_what_cannot_be_guided_is_refused(how: dict[str, Any], reason: str) -> None:
    with pytest.raises(UsageError, match=reason):
        run_system("chat", registry_of(["chat"]), replace(Options(is_guided=True), **how))
