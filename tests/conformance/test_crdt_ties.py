"""A run with a slowed clock makes rounded timestamps tie. It requires convergence, but no particular winner."""

from __future__ import annotations

import time
from pathlib import Path
from typing import Any

import pytest
from msgspec.structs import replace

from upheld.checkers.verdict import Refuted, Upheld, Verdict, is_vacuous
from upheld.claims.conformance.catalog import suite_named
from upheld.harness.campaigns.run_group import RunGroup
from upheld.harness.modules import import_plugin
from upheld.harness.simulator.run import run_plan
from upheld.harness.swarm import generate_plan
from upheld.histories.errors import UsageError

LIBRARIES = import_plugin(str(Path(__file__).with_name("crdt_libraries.py")))
SLOWED_SEED = 54


def verdicts(kind: str, adapter: type[Any], **settings: Any) -> dict[str, Verdict]:
    system, claims = suite_named(f"crdt-{kind}").build("library", adapter)
    plan = generate_plan(system, workload="rounds", seed=SLOWED_SEED)
    evidence = run_plan(replace(plan, settings=plan.settings | settings), system).evidence
    return {claim.id.split(".")[1]: claim.by.checker(evidence) for claim in claims}


def test_divergence_on_a_tie_is_found_with_the_slowed_clock() -> None:
    adapter = LIBRARIES.RegisterThatKeepsTheFirstOfATie
    verdict = verdicts("register", adapter)["converges"]
    assert isinstance(verdict, Refuted)
    assert "The clock was slowed 1,000 times" in verdict.anomaly.explanation[-1]
    assert isinstance(verdicts("register", adapter, clock_slowdown=1)["converges"], Upheld)


def test_an_earlier_write_may_win_a_tie() -> None:
    results = verdicts("register", LIBRARIES.MillisecondRegister)
    for name in ("local_effect", "exactly_once", "semantics"):
        assert is_vacuous(results.pop(name))
    assert {type(verdict) for verdict in results.values()} == {Upheld}


def test_no_policy_is_inferred_with_a_slowed_clock() -> None:
    assert "fitting_policies" not in verdicts("set", LIBRARIES.SetWithoutPolicy)["semantics"].evidence
    assert "fitting_policies" in verdicts("set", LIBRARIES.SetWithoutPolicy, clock_slowdown=1)["semantics"].evidence


@pytest.mark.parametrize("clock", ["time", "monotonic"])
def test_only_rounded_readings_tie(clock: str) -> None:
    readings = []

    class Register(LIBRARIES.MillisecondRegister):
        def write(self, value):
            readings.append((self.replica, getattr(time, clock)()))
            super().write(value)

    verdicts("register", Register)
    rounded = {(replica, round(seconds, 3)) for replica, seconds in readings}
    assert len(rounded) < len(set(readings)) == len(readings)


@pytest.mark.parametrize("slowdown", [0, "1000", 10**12])
def test_an_invalid_slowdown_is_a_usage_error(slowdown: Any) -> None:
    with pytest.raises(UsageError, match=r"`clock_slowdown` is .*; use an integer from 1 to 1000"):
        verdicts("register", LIBRARIES.MillisecondRegister, clock_slowdown=slowdown)


def test_a_failure_that_was_saved_before_its_seed_was_slowed_stays_valid() -> None:
    system, _ = suite_named("crdt-register").build("library", LIBRARIES.MillisecondRegister)
    group = RunGroup(system=system, properties=(), workload="rounds", variant="reference", profile="storm")
    assert "clock_slowdown" in group.plans.draw(SLOWED_SEED).settings
    assert group.plans.digest_drawn(SLOWED_SEED, "storm", None, plan_format=1) == "a47367a980dd68ed"
