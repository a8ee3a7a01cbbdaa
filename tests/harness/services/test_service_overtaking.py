"""The schedule in which a call on one node overtakes a call on another."""

from dataclasses import replace

import pytest

from upheld import Service
from upheld.claims.services.loading import _build
from upheld.harness.plan import Interpreter
from upheld.harness.services.plans.measurement import Measurer
from upheld.harness.services.plans.overtaking import ROUNDS_PER_RUN
from upheld.harness.services.plans.planner import Planner
from upheld.harness.services.plans.probing import ServiceTiming
from upheld.harness.simulator.checks import check_plan
from upheld.harness.styles import TURNS, draw_plan
from upheld.harness.styles.calibration import Calibration
from upheld.impl.node import MS, SECOND

CACHE = Service(lambda _: None, lambda *_: None, actions="get,put", infrastructure="n1", eventually=bool)
LATENCY_NS = 10 * MS


@pytest.fixture
def draw(monkeypatch):
    monkeypatch.setattr(Measurer, "timing", lambda *_: ServiceTiming(SECOND, LATENCY_NS, SECOND))
    monkeypatch.setattr(Planner, "_interpreter", lambda *_: Interpreter())

    def draw_turns(seed=1, profile="partition,pause", **options):
        system = _build(replace(CACHE, **options), "cache", f"{__file__}:CACHE")["SYSTEM"]
        plan = draw_plan(system, seed=seed, style=TURNS, workload="service", profile=profile, calibration=Calibration())
        check_plan(plan, system)
        return plan

    return draw_turns


def test_a_node_is_paused_in_the_last_calls_with_a_key(draw):
    plan = draw()
    assert len(plan.faults) == ROUNDS_PER_RUN
    pairs = set()
    for number, pause in enumerate(plan.faults, 1):
        *_, slow, fast = (each for each in plan.operations if each.key == f"k{number}")
        assert (pause.fault, pause.nodes) == ("pause", (slow.node,))
        assert {slow.node, fast.node} == {"n2", "n3"}
        assert slow.at_ns <= pause.at_ns == fast.at_ns < slow.at_ns + LATENCY_NS
        assert LATENCY_NS < pause.undo_after_ns <= plan.phases.heal_ns - pause.at_ns
        pairs.add((slow.action, fast.action))
    assert len(pairs) == 4
    assert len({each.argument for each in plan.operations}) == len(plan.operations)


@pytest.mark.parametrize(
    "options",
    [
        pytest.param({"seed": 2}, id="even seed"),
        pytest.param({"profile": "partition"}, id="no pauses"),
        pytest.param({"targets": "n1,n2"}, id="one node to pause"),
        pytest.param({"eventually": (), "invariant": bool}, id="no function of the run"),
    ],
)
def test_other_plans_keep_their_turns(draw, options):
    assert {each.key for each in draw(**options).operations} == {"x", "y"}
