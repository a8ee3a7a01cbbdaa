"""When a seed times out, and whether it is then called slow or hung."""

import time

import pytest

from upheld.harness.campaigns.executors import Inline, Job
from upheld.harness.campaigns.executors.seed_timer import SeedTimer
from upheld.harness.plan import Phases, Plan
from upheld.harness.plan_listeners import Progress, report_plan, reporting_plans, reporting_progress
from upheld.impl.node import SECOND

LIMIT_S = 120
END_NS = 56 * SECOND


def run_at(number, virtual_s):
    return Progress(number, int(virtual_s * SECOND), END_NS)


def three_runs_and_then_none(elapsed_s):
    return run_at(1 + elapsed_s // 100, elapsed_s % 100 / 2) if elapsed_s < 300 else Progress(3)


@pytest.mark.parametrize(
    ("progress_at", "killed_s", "reason"),
    [
        pytest.param(lambda _: Progress(), 121, "hung for more than 120 s", id="before any run"),
        pytest.param(lambda s: run_at(1, min(s, 30)), 121, "hung for more than 120 s", id="in a run"),
        pytest.param(lambda s: run_at(1, s) if s < 5 else Progress(1), 126, "hung for more than 120 s", id="after it"),
        pytest.param(three_runs_and_then_none, 600, "hung for more than 120 s", id="time for another process"),
        pytest.param(
            lambda s: run_at(1, s / 10),
            121,
            "was too slow for --run-timeout (it simulated 12.1 of at most 56 s in 120 s)",
            id="slow run",
        ),
        pytest.param(
            lambda s: run_at(1 + s // 100, s % 100 / 2),
            3601,
            "was too slow for --run-timeout (it began 37 runs in 3601 s)",
            id="endless series",
        ),
    ],
)
def test_timeout(progress_at, killed_s, reason):
    timer = SeedTimer()
    for elapsed_s in range(4000):
        timer.add_sample(elapsed_s, progress_at(elapsed_s))
        if timer.waited_s > LIMIT_S:
            break
    assert (elapsed_s, timer.describe_timeout(LIMIT_S, "")) == (killed_s, reason)


def test_the_plan_of_a_run_is_reported_again_after_a_warm_up():
    outer = Plan(system="outer")
    plans = []
    with reporting_plans(plans.append):
        report_plan(outer)
        report_plan(Plan(system="warm-up"))
        with reporting_progress(outer, int):
            assert plans[-1] is outer


@pytest.mark.slow
def test_each_run_of_an_inline_job_has_its_own_time():
    def make_runs(seed):
        for _ in range(5):
            report_plan(Plan(system="busy", phases=Phases(end_ns=END_NS)))
            deadline_s = time.process_time() + 0.1
            while time.process_time() < deadline_s:
                pass
        return seed

    executor = Inline(hang_s=0.25)
    executor.submit(Job("runs", make_runs, [7]))
    assert [(each.result, each.lost) for each in executor.completed()] == [(7, "")]
