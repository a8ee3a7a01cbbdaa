"""The fault `restart` sends SIGTERM, kills a node that does not exit, and starts it again."""

import json
import re
from pathlib import Path

import pytest
from service_plans import draw_plan

from upheld import SimulatedCluster, UsageError, run_plan
from upheld.checkers.runs.timeline import Timeline
from upheld.harness.faults import kinds_of
from upheld.harness.services.machines.host import sharing_servers

pytestmark = [pytest.mark.linux("runs simulated services"), pytest.mark.slow]

STORE = Path(__file__).parent / "programs/stopping_store.py"


def list_ends(cluster):
    return [note.describe() for note in cluster.trace.of_kind("crash")]


def draw_plans(name, profile):
    with SimulatedCluster(f"{STORE}:{name}") as cluster:
        system = cluster.system
    return system, [draw_plan(system, workload="service", profile=profile, seed=seed) for seed in range(24)]


@pytest.mark.long
def test_a_store_that_saves_at_sigterm_is_upheld(upheld):
    command = ("run", f"{STORE}:SLOW", "--faults", "restart,pause", "--runs", "6", "--jobs", "1", "--json")
    result = upheld(*command)
    [claim] = json.loads(result.out)["claims"]
    assert result.status == 0
    assert claim["faults_injected"].keys() == {"restart", "pause"}
    assert "SystemExit" not in result.out


@pytest.mark.long
def test_the_grace_period_is_not_reported_as_time_scale(upheld):
    result = upheld("run", f"{STORE}:MEASURED", "--runs", "3", "--jobs", "1")
    assert re.findall(r"timeouts of up to (\S+) s", result.out) == ["1"]


@pytest.mark.long
def test_a_store_that_forgets_is_refuted_and_replays(upheld):
    result = upheld("run", f"{STORE}:FORGET", "--runs", "10", "--jobs", "1")
    replayed = upheld("replay", "latest")
    assert (result.status, replayed.status) == (1, 1)
    for text in ('restart ["n1"]', "gets SIGTERM", "exits", "1 fault"):
        assert text in result.out
    assert "crash" not in result.out


@pytest.mark.parametrize(
    ("name", "end", "value"),
    [
        pytest.param("SAVE", "exits", 1, id="sys.exit in a handler"),
        pytest.param("SLOW", "exits", 1, id="slow shutdown"),
        pytest.param("INTERRUPT", "exits", 1, id="KeyboardInterrupt"),
        pytest.param("DEFAULT", "exits", None, id="no handler"),
        pytest.param("IGNORE", "is killed, 5 s after SIGTERM", None, id="signal ignored"),
        pytest.param("THREADED", "exits", 1, id="function whose last thread ends"),
        pytest.param("ASYNC", "exits", 1, id="async function that returns"),
        pytest.param("AT_EXIT", "exits", 1, id="function with an exit handler"),
    ],
)
def test_a_script_restarts_a_node(name, end, value):
    with SimulatedCluster(f"{STORE}:{name}") as cluster:
        cluster.call("put", "x", 1, at="n1")
        cluster.inject("restart", "n1")
        cluster.sleep(6)
        assert list_ends(cluster) == [end]
        assert cluster.call("get", "x", at="n1") == value
        replayed = run_plan(cluster.plan, cluster.system)
        assert not replayed.errors
        assert list(replayed.evidence.history) == list(cluster.history)


def test_a_pause_postpones_the_signal_and_the_kill():
    with SimulatedCluster(f"{STORE}:SLOW") as cluster:
        cluster.call("put", "x", 1, at="n1")
        cluster.pause("n1")
        cluster.inject("restart", "n1")
        cluster.sleep(10)
        assert not cluster.trace.of_kind("sigterm")
        cluster.resume()
        cluster.sleep(1)
        assert cluster.trace.of_kind("sigterm")
        cluster.pause("n1")
        cluster.sleep(10)
        cluster.finish()
        assert list_ends(cluster) == ["exits"]
        assert cluster.call("get", "x", at="n1") == 1


@pytest.mark.long
@pytest.mark.parametrize(("name", "is_refuted"), [("ASSERT", True), ("RAISE", False)])
def test_a_failure_during_the_shutdown_is_reported(name, is_refuted, upheld):
    result = upheld("run", f"{STORE}:{name}", "--runs", "3", "--jobs", "1")
    assert (result.status == 1) == is_refuted
    assert result.status != 2
    assert "stopped badly" in result.out


def test_plans_have_the_kinds_of_their_profile():
    alone = [{each.fault for each in plan.faults} for plan in draw_plans("SAVE", "restart")[1]]
    both = [{each.fault for each in plan.faults} for plan in draw_plans("SAVE", "restart,crash")[1]]
    assert set().union(*alone) == {"restart"}
    assert sum("restart" in kinds for kinds in both) >= 8
    assert sum("crash" in kinds for kinds in both) >= 8


@pytest.mark.long
def test_slow_shutdowns_keep_the_limits_and_end_before_the_final_phase():
    with sharing_servers():
        system, plans = draw_plans("LIMITED", "restart")
        runs = [run_plan(plan, system) for plan in plans[:12]]
    assert sum(run.fired.get("restart", 0) for run in runs) >= 6
    for run in runs:
        timeline = Timeline(run.evidence)
        signals = run.evidence.trace.of_kind("sigterm")
        ends = run.evidence.trace.of_kind("crash")
        stopping = 0
        for note in run.evidence.trace.of_kind("sigterm", "restart"):
            stopping += 1 if note.kind == "sigterm" else -1
            assert stopping <= 1
        assert "n4" not in {note.node for note in signals}
        assert all(note.time < timeline.begin_ns("quiet") for note in ends if note.node.startswith("n"))


def test_other_systems_refuse_it():
    with pytest.raises(UsageError, match="needs a `Service`"):
        kinds_of("partition,restart")
    with pytest.raises(UsageError, match="needs a `Service`"):
        SimulatedCluster("raft-kv").inject("restart", "n1")
