"""Plan styles on a service."""

import pickle
from dataclasses import replace
from pathlib import Path

import pytest
from service_plans import draw_plan

from upheld import Refuted
from upheld.claims.claim import Trials
from upheld.claims.groups import run_groups
from upheld.claims.registry import load, open_registry
from upheld.harness.campaigns.failures import shrink_failure
from upheld.harness.campaigns.options import Options
from upheld.harness.campaigns.tactics import tactics_of
from upheld.harness.plan import parse_plan, write_plan
from upheld.harness.services.plans.faults import SUPPORTED
from upheld.harness.services.plans.probing import Probe
from upheld.harness.services.plans.rotation import ROTATION
from upheld.harness.simulator.run import Simulator
from upheld.harness.styles import STYLES
from upheld.harness.styles.calibration import known_calibrations
from upheld.harness.swarm import PlanRequest, kinds_within

pytestmark = [pytest.mark.linux("runs simulated services"), pytest.mark.slow]

FILE = Path(__file__).resolve().parent / "programs" / "small_stores.py"


def test_the_budget_of_a_service_allows_every_supported_fault():
    system = load(f"{FILE}:PROTECTED").system
    assert (
        kinds_within(system.budget, system.variants["reference"], ",".join(SUPPORTED), beyond_budget=False) == SUPPORTED
    )


def test_styles_spare_protected_nodes_and_send_requests_only_to_targets():
    system = load(f"{FILE}:PROTECTED").system
    seeds = range(len(ROTATION))
    plans = [draw_plan(system, workload="service", profile="crash,partition", seed=seed) for seed in seeds]
    plans.append(draw_plan(system, workload="service", profile="crash,partition", seed=0, style="rounds"))
    replaced = {"dense", "message-kinds", "replayed-messages"}
    assert {plan.style for plan in plans} == {"", "turns", "classic-outages", *STYLES} - replaced
    for plan in (plan for plan in plans if plan.style):
        crashed = {node for fault in plan.faults if fault.fault == "crash" for node in fault.nodes}
        assert len(crashed) <= 1
        assert "n1" not in crashed
        assert {each.node for each in plan.operations} == {"n1"}


def test_a_failure_in_a_short_run_replays_and_shrinks():
    origin = f"{FILE}:FORGETFUL"
    registry = open_registry([origin])
    (group,) = run_groups(registry.select([origin]), registry, Options())
    (claim,) = group.properties
    runs = (group.judge.run(plan) for plan in map(group.plans.draw, range(len(ROTATION))) if plan.style)
    run = next(run for run in runs if isinstance(group.judge.check(claim, run), Refuted))
    assert group.judge.run(parse_plan(write_plan(run.plan))).digest == run.digest
    shrunk = shrink_failure(group, claim.claim, group.judge.check(claim, run).anomaly.kind, None, run.plan.seed)
    assert shrunk.operations <= 3
    assert shrunk.faults == 1


@pytest.mark.parametrize(
    "origin",
    [
        pytest.param(f"{FILE}:FORGETFUL", id="service"),
        pytest.param(f"{FILE.parents[3]}/conformance/service_stores.py:SERVICE@linearizable-store", id="suite"),
    ],
)
@pytest.mark.determinism
def test_a_worker_draws_the_same_plan_without_measuring_again(origin, monkeypatch):
    registry = open_registry([origin])
    group, *_ = run_groups([each for each in load(origin).claims if isinstance(each.by, Trials)], registry, Options())
    plan, pickled = group.plans.draw(0), pickle.dumps(group)
    known_calibrations(group.system).clear()
    monkeypatch.setattr(Probe, "measure_startup", lambda *_, **__: pytest.fail("measured again"))
    assert pickle.loads(pickled).plans.draw(0) == plan
    known_calibrations(group.system).clear()
    with pytest.raises(pytest.fail.Exception):
        group.plans.draw(0)


def test_drawing_a_plan_runs_nothing(monkeypatch):
    system = load(f"{FILE.parent / 'mailer.py'}:VOLATILE").system
    request = PlanRequest(system=system, workload="service", profile="crash,partition,duplication", seed=0, style=None)
    requests = [replace(request, seed=seed) for seed in range(len(ROTATION))]
    requests += [replace(request, trial_run=0), replace(request, style="rounds")]
    tactics = tactics_of(request.implementation)
    measurements = [tactics.measure(each) for each in requests]

    known_calibrations(system).clear()  # so that drawing could not rely on the results of earlier probes
    monkeypatch.setattr(Simulator, "run", lambda *_: pytest.fail("the simulator was entered"))
    plans = [tactics.draw(each, measured) for each, measured in zip(requests, measurements, strict=True)]
    assert {plan.style for plan in plans} == {*ROTATION, "steps", "rounds"}
    with pytest.raises(pytest.fail.Exception, match="the simulator was entered"):
        tactics.measure(replace(request, nodes=2))
