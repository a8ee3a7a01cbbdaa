"""A few runs whose digests are golden files, so that an unintended change of the simulator is noticed.

After an intended change, `pytest -m "" --rewrite tests/harness/test_golden_runs.py` renews them. The counts below each
digest hint at what has changed.
"""

from collections import Counter
from pathlib import Path

import pytest
from msgspec.structs import replace

from upheld import SimulatedCluster, run_plan
from upheld.claims.exhaustive.scoping import resolve_scope
from upheld.claims.registry import open_registry
from upheld.harness.exhaustive.replay import UntimedCluster, run_schedule
from upheld.harness.exhaustive.schedule import ScheduledPlan
from upheld.harness.randomness import SeededRng, stream
from upheld.harness.swarm import generate_plan

pytestmark = pytest.mark.determinism

SERVICE = f"{Path(__file__).parent / 'services' / 'programs' / 'logged_store.py'}:IMPATIENT"


def summarize(run):
    events = Counter(f"{event.action} {event.kind.value}" for event in run.evidence.history)
    notes = Counter(note.kind for note in run.evidence.trace)
    lines = [f"digest: {run.digest}", f"messages: {run.messages}"]
    for label, counts in (("event", events), ("note", notes), ("fired", run.fired)):
        lines += [f"{label} {name}: {count}" for name, count in sorted(counts.items())]
    return "\n".join(lines) + "\n"


@pytest.mark.parametrize(("name", "seed"), [("raft-kv", 57), ("chat", 28)])
def test_nodes_under_many_faults(name, seed, golden):
    system = open_registry().system(name)
    workload = next(iter(system.variant("reference").workloads))
    run = run_plan(generate_plan(system, workload=workload, seed=seed), system)
    assert len(run.fired) >= 4
    golden(f"run-{name}.txt", summarize(run))


def test_a_script(golden):
    with SimulatedCluster("raft-kv") as cluster:
        cluster.call("put", "x", 1)
        cluster.partition(["n1"], one_way=True)
        cluster.start("put", "x", 2, at="n1")
        cluster.crash("n2")
        cluster.finish()
    golden("run-script.txt", summarize(run_plan(cluster.plan, cluster.system)))


@pytest.mark.linux("runs simulated services")
@pytest.mark.slow
def test_a_service_with_a_power_loss(golden):
    with SimulatedCluster(SERVICE) as cluster:
        cluster.call("put", "x", 1)
        cluster.inject("disk-slow", "n1", amount=1)
        cluster.call("put", "x", 2)
        cluster.crash("n1", cause="power-loss")
        cluster.restart("n1")
        cluster.heal()
        cluster.sleep(2)
        assert cluster.call("get", "x") == 1
    golden("run-service.txt", summarize(run_plan(cluster.plan, cluster.system)))


def test_a_schedule(golden):
    scope = resolve_scope(ScheduledPlan(system="transactions", schedule=()), open_registry(), None, {})
    cluster = UntimedCluster(scope.plan, scope.system.variant("reference"))
    rng = SeededRng(stream(0, "schedule"))
    moves = []
    for _ in range(40):
        deliveries = [envelope.delivery() for envelope in cluster.in_flight]
        others = [move for actor in cluster.actors.values() for move in actor.moves()]
        prefers_delivery = deliveries and rng.happens(3, 4)
        moves.append(rng.choice(deliveries if prefers_delivery else others))
        cluster.take(moves[-1])
    run, _ = run_schedule(replace(scope.plan, schedule=tuple(moves)), scope.system)
    golden("run-schedule.txt", summarize(run))
