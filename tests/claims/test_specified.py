"""Which states of a specification runs come through, and plans that are varied because they reached new ones."""

from __future__ import annotations

import pickle
from dataclasses import replace
from typing import Any

import pytest

from upheld.checkers.traces.reached import came_through, states_reached
from upheld.claims.groups import run_groups
from upheld.claims.specified import observed
from upheld.claims.verification import run_system
from upheld.cli.listing import registry_of
from upheld.harness.campaigns.campaign import Campaign
from upheld.harness.campaigns.engines import Done
from upheld.harness.campaigns.guide import Guide
from upheld.harness.campaigns.options import Options
from upheld.histories.errors import UsageError
from upheld.specs.maps.two_phase import MAP
from upheld.specs.protocols.two_phase import TwoPhase


def test_the_nearest_state_that_a_log_missed_is_told_by_its_steps() -> None:
    log = [
        {"transaction": "t", "node": "n1", "kind": "enlisted", "participants": ["n2"]},
        {"transaction": "t", "node": "n2", "kind": "prepared", "vote": "yes"},
        {"transaction": "t", "node": "n1", "kind": "concluded", "decision": "commit"},
    ]
    found = states_reached(TwoPhase(managers=1), came_through(MAP, log))
    assert (found.reached, found.near_reached, found.near) == (4, 4, 12)
    assert found.nearest == ("choose_to_abort(0)",)


def test_the_run_with_the_rarest_new_states_is_varied_first_and_one_without_any_never() -> None:
    guide = Guide()
    for seed, states in enumerate(["ab", "ab", "abc"]):
        guide.take(seed, list(states))
    varied = guide.varied(range(8, 12), {})
    assert {seed: set(parts.values()) for seed, parts in varied.items()} == {8: {2}, 10: {0}}


def test_a_guided_campaign_varies_plans_that_any_process_can_make_again() -> None:
    registry, options = registry_of(["chat"]), Options(is_guided=True)
    (plain,) = run_groups([registry.claim("chat.no_duplicates")], registry, options)
    campaign = Campaign(observed(plain, registry, options), plain.claims, range(4), needed=1, until="failed", first=1)
    job = campaign.next_round()
    assert list(campaign.take(Done(job.key, 0, job.work(0)))) == []
    campaign.next_round()
    group = pickle.loads(pickle.dumps(campaign.group))  # our own
    parent, child = plain.plan(0), group.plan(1)
    assert (child.seed, child.nodes, child.phases) == (1, parent.nodes, parent.phases)
    assert child.faults == parent.faults or child.operations == parent.operations
    assert group.plan(2) == plain.plan(2)


@pytest.mark.parametrize(
    ("how", "reason"),
    [({"variant": "as-written"}, "no claim holds chat as-written"), ({"keeps_going": True}, "leave one of them out")],
)
def test_what_cannot_be_guided_is_refused(how: dict[str, Any], reason: str) -> None:
    with pytest.raises(UsageError, match=reason):
        run_system("chat", registry_of(["chat"]), replace(Options(is_guided=True), **how))
