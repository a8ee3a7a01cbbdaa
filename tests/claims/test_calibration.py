"""The runner calibrates the styles once, visibly, and never gives a seed another plan because calibration failed."""

from __future__ import annotations

import os
import pickle
from collections.abc import Callable
from functools import partial
from pathlib import Path
from typing import Any

import pytest

from upheld.claims.groups import run_groups
from upheld.claims.registry import Registry, load
from upheld.claims.results import ClaimResult
from upheld.claims.verification import run_system
from upheld.harness.campaigns.campaign import Campaign
from upheld.harness.campaigns.executors import Inline
from upheld.harness.campaigns.executors.work import SeedRunner
from upheld.harness.campaigns.options import CampaignProgress, Options
from upheld.harness.campaigns.policy import Quota, choose_run_policy
from upheld.harness.campaigns.runner import running
from upheld.harness.styles import calibration
from upheld.usercode.stopping import RunControl

pytestmark = pytest.mark.usefixtures("one_process")

REGISTRY = Registry((load(str(Path(__file__).parents[2] / "examples" / "cell.py")),))
KNOWN = calibration.known_calibrations(REGISTRY.system("cell"))

Calibrating = Callable[[Callable[[], object]], None]


@pytest.fixture
def calibrating(monkeypatch: pytest.MonkeyPatch) -> Calibrating:
    """Forget the calibrations, and call a function in place of each calibration run."""
    KNOWN.clear()
    return lambda act: monkeypatch.setattr(calibration, "_run", lambda *_, **__: act())


def run(**options: Any) -> ClaimResult:
    return run_system("cell", REGISTRY, Options(runs=3, **options)).claims[0]


def calibrated_group():
    (group,) = run_groups(REGISTRY.select(["cell.linearizable"]), REGISTRY, Options())
    policy = choose_run_policy(Options())
    campaign = Campaign(group, policy, Quota(seeds=range(3), runs=3))
    with running([campaign], policy, Options()) as runner:
        runner.checks.start = lambda **_: None  # it starts a process
        runner.run()
    return campaign.group


def spin() -> None:
    while True:
        pass


def interrupt() -> None:
    raise KeyboardInterrupt


def test_workers_receive_the_calibration_with_the_group(calibrating: Calibrating) -> None:
    group = calibrated_group()
    plan, pickled = group.plans.draw(1), pickle.dumps(group)
    KNOWN.clear()
    calibrating(lambda: pytest.fail("it calibrates again"))
    assert pickle.loads(pickled).plans.draw(1) == plan


@pytest.mark.parametrize(
    ("act", "hang_s", "reason", "killed"),
    [
        pytest.param(lambda: os._exit(0), None, "tried to kill its process", 3, id="an exit also kills two seeds"),
        pytest.param(spin, 1, "hung for more than 1 s", 1, id="a hang ends the test", marks=pytest.mark.slow),
    ],
)
def test_a_killed_calibration_counts_as_a_killed_run(
    calibrating: Calibrating, act: Callable[[], object], hang_s: float | None, reason: str, killed: int
) -> None:
    calibrating(act)
    row = run(engine=Inline(hang_s=hang_s))
    assert (row.verdict, row.runs_undecided, KNOWN) == ("undecided", killed, {})
    assert f"a trial run {reason}" in row.reason


def test_a_worker_process_reports_a_seed_without_a_plan_as_lost(calibrating: Calibrating, monkeypatch: Any) -> None:
    monkeypatch.setattr("gc.freeze", lambda: None)
    calibrating(lambda: os._exit(0))
    group = calibrated_group()
    work = partial(group.result, group.claims)
    assert SeedRunner().run(pickle.dumps(work), 2).lost.startswith("seed 2 has no plan")


@pytest.mark.parametrize(
    ("act", "limit_s", "stopped_by"),
    [pytest.param(spin, 0.2, "time-limit", id="time limit"), pytest.param(interrupt, None, "interrupt", id="Ctrl-C")],
)
def test_calibration_shows_progress_and_can_be_stopped(
    calibrating: Calibrating, act: Callable[[], object], limit_s: float | None, stopped_by: str
) -> None:
    reports: list[CampaignProgress] = []
    calibrating(act)
    control = RunControl(time_limit_s=limit_s)
    row = run(control=control, progress=reports.append)
    assert (row.verdict, control.stopped_by, KNOWN) == ("undecided", stopped_by, {})
    assert reports[0].doing == "measuring cell"
