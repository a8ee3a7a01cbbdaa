"""The suite `raft` must often need a follower whose conflicting log ends near the leader's snapshot."""

import runpy
import sys
from pathlib import Path

import pytest

from upheld.claims.conformance.raft import build
from upheld.conformance import Implementation
from upheld.harness.simulator.run import run_plan
from upheld.harness.swarm import generate_plan

BENCHMARK = Path(__file__).parents[2] / "benchmarks" / "snapshot_boundaries.py"


@pytest.mark.slow
def test_the_last_repair_needs_logs_that_end_before_at_and_after_the_snapshot(monkeypatch):
    monkeypatch.setattr(sys, "path", list(sys.path))
    benchmark = runpy.run_path(str(BENCHMARK))
    nodes = Implementation(benchmark["Measured"], features=["snapshots"], settings={"snapshot_every": 1})
    system, _ = build("measured", nodes)
    plans = (generate_plan(system, workload="key-value", seed=seed, nodes=3) for seed in range(7, 100, 8))
    reached = {each for plan in plans for each in benchmark["find_boundaries"](run_plan(plan, system))}
    assert reached >= {("needed", "1 before"), ("needed", "at"), ("needed", "1 after")}
