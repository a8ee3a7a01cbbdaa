"""The experiment of CAP: a total cut, a client and its node on each side, a write, and then a read."""

from __future__ import annotations

from dataclasses import replace

import pytest

from upheld.claims.convergence.chat import SYSTEM
from upheld.harness.experiment import experiment_plan
from upheld.harness.simulator.checks import check_plan
from upheld.histories.errors import UsageError
from upheld.impl.node import Invocation

PLANS = [experiment_plan(SYSTEM, seed=seed) for seed in range(50)]


def test_every_node_is_on_one_of_two_sides_with_a_client_on_each() -> None:
    for plan in PLANS:
        (cut,) = plan.faults
        one, other = cut.sides
        assert sorted(name for side in cut.sides for name in side) == sorted((*plan.node_ids, "c0", "c1"))
        assert (one[-1], other[-1]) == ("c0", "c1")
        assert min(len(one), len(other)) > 1
        assert (cut.mode, cut.one_way, cut.undo_after_ns) == ("drop", False, None)


def test_each_operation_has_a_client_timeout_until_the_next_one_or_the_heal() -> None:
    for plan in PLANS:
        write, read = plan.operations
        assert plan.faults[0].at_ns is not None
        assert plan.faults[0].at_ns < write.at_ns
        assert write.at_ns + plan.client_timeout_ns < read.at_ns
        assert read.at_ns + plan.client_timeout_ns <= plan.phases.heal_ns


def test_what_is_asked_first_has_its_answer_before_the_partition() -> None:
    asked = replace(SYSTEM.experiment, first=Invocation("send", argument="first")) if SYSTEM.experiment else None
    first, write, _ = (plan := experiment_plan(replace(SYSTEM, experiment=asked), seed=0)).operations
    assert first.at_ns + plan.client_timeout_ns == plan.faults[0].at_ns
    assert (first.client, first.node, first.argument) == (write.client, write.node, "first")


def test_clients_turn_to_nodes_on_their_own_sides() -> None:
    for plan in PLANS:
        for operation, side in zip(plan.operations, plan.faults[0].sides, strict=True):
            assert operation.node in side
            assert f"c{operation.client}" in side


def test_the_plans_make_sense_and_differ_in_their_sides() -> None:
    for plan in PLANS:
        check_plan(plan, SYSTEM)
    assert len({plan.faults[0].sides for plan in PLANS}) > 20


def test_a_system_that_names_no_experiment_has_none() -> None:
    with pytest.raises(UsageError, match="chat has no partition experiment"):
        experiment_plan(replace(SYSTEM, experiment=None), seed=0)
