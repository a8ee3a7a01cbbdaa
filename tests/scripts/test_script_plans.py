"""A script is a plan: it replays with the same history, and its saved run opens in every command."""

from __future__ import annotations

import json
import random
from itertools import islice
from pathlib import Path

import pytest
from msgspec.structs import replace
from script_stores import LazyPrimary, Raises

from upheld import NodeRaised, NondeterministicRun, SimulatedCluster, run_plan
from upheld.claims.conformance.catalog import suite_named
from upheld.claims.scripts import tracking
from upheld.claims.scripts.actions import sample_operations, stage_of
from upheld.harness.plan import parse_plan, write_plan
from upheld.harness.simulator.client_session import resolve

SUITES = Path(__file__).resolve().parents[2] / "examples" / "suites"
GUIDE = ("bank", "feed", "raft-kv", "catalog", "profiles", "orders", "cache", "chat")
OTHERS = (
    "quorum",
    "paxos",
    "transactions",
    "directory",
    "crdts",
    f"{SUITES / 'raft.py'}@raft",
    f"{SUITES / 'raft_log.py'}@raft",
    f"{SUITES / 'primary_backup.py'}@primary-backup",
    f"{SUITES / 'available_store.py'}@available-store",
    f"{SUITES / 'sharded_store.py'}@sharded-store",
)
STORE_SUITES = ("raft", "linearizable-store", "quorum-store", "available-store", "primary-backup", "sharded-store")
REFERENCES = (
    *GUIDE,
    *(name for name in OTHERS if "@" not in name),  # the skeletons of the suites are incomplete
    "multipaxos",
    "txn-si",
    "txn-rc",
    *(f"{suite_named(name).reference}@{name}" for name in STORE_SUITES),
)
OTHER_FAULTS = {
    "loss": {"rate": 0.3},
    "delay": {"rate": 0.5, "amount": 0.02},
    "clock-offset": {"amount": -0.5},
    "slow-node": {"amount": 0.001},
    "partition": {"mode": "hold", "one_way": True},
}


def with_repeats(operations: list, rng: random.Random) -> list:
    """Draw operations with replacement, and give each the key of some operation with the same action."""
    return [
        replace(each, key=rng.choice([other.key for other in operations if other.action == each.action]))
        for each in rng.choices(operations, k=rng.randint(3, len(operations)))
    ]


def random_script(system: str, seed: int, *, stays_in_claims: bool = False, repeats: bool = False) -> SimulatedCluster:
    """Run overlapping calls between random faults. Within the claims, clients stay put and faults are in the budget."""
    rng = random.Random(seed)
    cluster = SimulatedCluster(system, seed=seed, timeout=0.4)
    budget = cluster.system.budget.faults
    workloads = cluster.system.variant("reference").workloads.values()
    named = {}
    operations = list(islice(sample_operations(workloads, stage_of(cluster.plan)), 14))
    if repeats:
        operations = with_repeats(operations, rng)
    # Under frequent faults, few repeated writes would both succeed.
    calm_steps = ["none", "heal"] * (rng.choice([0, 4, 12]) if repeats else 0)
    for operation in operations:
        node = rng.choice(cluster.nodes)
        match rng.choice(["partition", "heal", "crash", "pause", "inject", "sleep", "none", "none", *calm_steps]):
            case "partition":
                cluster.partition(node)
            case "heal":
                cluster.heal()
                cluster.restart()
                cluster.resume()
            case "crash" if node in cluster.running:
                cluster.crash(node)
            case "pause" if node in set(cluster.running) - set(cluster.paused) and "pause" in budget:
                cluster.pause(node)
            case "inject":
                kind = rng.choice([each for each in OTHER_FAULTS if each in budget or not stays_in_claims])
                cluster.inject(kind, node, **OTHER_FAULTS[kind])
            case "sleep":
                cluster.sleep(rng.choice([0, 0.001, 0.05, 0.5]))
        client = None if stays_in_claims else rng.choice([None, "ann", "bob"])
        if client in named:
            named[client].wait()
        values = [each for each in (operation.key, resolve(operation.argument, 0)) if each is not None]
        at, timeout = rng.choice([None, *cluster.nodes]), rng.choice([None, None, 0.1])
        call = cluster.start(operation.action, *values, at=at, client=client, timeout=timeout)
        if client:
            named[client] = call
        if rng.random() < 0.5:
            call.wait()
    return cluster


@pytest.mark.sampled
@pytest.mark.parametrize("system", GUIDE + OTHERS, ids=lambda name: Path(name).name)
def test_a_random_script_replays_with_the_same_history_and_notes(system: str, size) -> None:
    for seed in range(size(10)):
        cluster = random_script(system, seed)
        if seed == 0:
            cluster.finish()
        evidence = run_plan(parse_plan(write_plan(cluster.plan)), cluster.system).evidence
        assert list(evidence.history) == list(cluster.history), seed
        assert evidence.history.header == cluster.history.header
        assert list(evidence.trace) == list(cluster.trace), seed


@pytest.mark.sampled
@pytest.mark.parametrize("system", GUIDE + OTHERS, ids=lambda name: Path(name).name)
def test_no_random_script_refutes_a_correct_system(system: str, size) -> None:
    for seed in range(size(15)):
        result = random_script(system, seed, stays_in_claims=True).check()
        assert result.verdict != "refuted", f"seed {seed}: {result}"


def check_reference(seed: int) -> None:
    """No script within the fault budget refutes a reference, with or without repeated values and the ending."""
    turn, number = divmod(seed, len(REFERENCES))
    cluster = random_script(REFERENCES[number], seed, stays_in_claims=True, repeats=turn % 3 != 2)
    result = cluster.check()
    assert result.verdict != "refuted", f"seed {seed}: {result}"
    cluster.finish()
    result = cluster.check()
    assert result.verdict != "refuted", f"seed {seed}, finished: {result}"


@pytest.mark.sampled
@pytest.mark.parametrize("seed", range(len(REFERENCES)))
def test_repeated_values_and_the_ending_refute_no_reference(seed: int) -> None:
    check_reference(seed)


@pytest.mark.long
def test_two_thousand_scripts_refute_no_reference() -> None:
    for seed in range(2_000):
        check_reference(seed)


def test_a_node_that_joins_replays_too() -> None:
    cluster = SimulatedCluster("raft-kv")
    cluster.inject("join", joins="n4")
    cluster.sleep(1)
    cluster.call("put", "x", 1, at="n4")
    assert list(run_plan(cluster.plan, cluster.system).evidence.history) == list(cluster.history)


def stale_read() -> SimulatedCluster:
    cluster = SimulatedCluster(LazyPrimary, suite="linearizable-store")
    cluster.partition("n1")
    cluster.call("put", "x", 1, at="n1")
    cluster.call("get", "x", at="n2")
    return cluster


@pytest.mark.slow
@pytest.mark.parametrize("names", [("linearizable",), ()])
def test_a_refuted_script_opens_in_every_command(upheld, names) -> None:
    cluster = stale_read()
    assert cluster.check(*names).verdict == "refuted"
    folder = cluster.save()
    assert 'After put("x", 1) returned' in upheld("show", "latest").out
    upheld("report", folder, "-o", "report.html")
    assert "returned null" in Path("report.html").read_text(encoding="utf-8")
    replayed = upheld("replay", folder, "--json")
    assert replayed.status == 1
    assert json.loads(replayed.out)["verdict"] == "refuted"
    assert upheld("replay", "--all").status == 1


def test_a_script_without_a_check_does_not_replay_as_upheld(upheld) -> None:
    assert upheld("replay", stale_read().save()).status == 3


def test_a_vacuous_check_does_not_replay_as_upheld(upheld) -> None:
    cluster = SimulatedCluster(LazyPrimary, suite="linearizable-store")
    cluster.call("put", "x", 1)
    cluster.call("get", "x", at="n1")
    assert cluster.check("linearizable", "store.durable").is_vacuous
    assert upheld("replay", cluster.save()).status == 3


def test_a_replay_gives_each_check_the_run_as_it_was(upheld) -> None:
    cluster = SimulatedCluster(LazyPrimary, suite="linearizable-store")
    cluster.partition("n1")
    cluster.call("put", "x", 1, at="n1")
    assert cluster.check("linearizable").is_vacuous
    cluster.call("get", "x", at="n1")
    assert cluster.check("linearizable")
    cluster.call("get", "x", at="n2")
    assert upheld("replay", cluster.save()).status == 0
    cluster.check("linearizable")
    assert upheld("replay", cluster.save()).status == 1


@pytest.mark.parametrize(("node", "text"), [("n1", "upheld linearizable"), ("n2", "rerun the test")])
def test_a_changed_replay_finishes_its_calls_or_says_to_rerun_the_test(upheld, node, text) -> None:
    cluster = SimulatedCluster(LazyPrimary, suite="linearizable-store")
    cluster.partition("n1")
    cluster.call("put", "x", 1, at="n1")
    cluster.call("get", "x", at="n1")
    assert cluster.check("linearizable")
    path = cluster.save() / "plan.json"
    plan = parse_plan(path.read_text(encoding="utf-8"))
    put, get = plan.operations
    late = replace(get, at_ns=plan.phases.end_ns - 1)  # as if the code had become slower
    path.write_bytes(write_plan(replace(plan, operations=(replace(put, node=node), late))))
    assert text in " ".join(upheld("replay", path).out.split())


def test_as_test_refuses_a_script(upheld) -> None:
    refused = upheld("replay", stale_read().save(), "--as-test")
    assert refused.status == 2
    assert "the run of a script" in refused.err


def test_shrink_refuses_a_script(upheld) -> None:
    cluster = stale_read()
    cluster.check("linearizable")
    refused = upheld("shrink", cluster.save())
    assert refused.status == 2
    assert "the run of a script" in refused.err


def test_an_exception_replays_as_refuted(upheld) -> None:
    cluster = SimulatedCluster(Raises, suite="linearizable-store")
    with pytest.raises(NodeRaised):
        cluster.call("put", "x", 1)
    replayed = upheld("replay", cluster.save())
    assert replayed.status == 1
    assert "n1 raised KeyError" in replayed.out


def test_a_script_that_changed_a_node_is_not_saved(tmp_path: Path) -> None:
    cluster = stale_read()
    cluster.node("n2").values["x"] = 7
    cluster.call("get", "x", at="n2")
    with pytest.raises(NondeterministicRun, match="does the test change a node"):
        cluster.save(tmp_path)


def test_outside_pytest_a_with_block_saves_its_failure(monkeypatch, tmp_path: Path) -> None:
    monkeypatch.setattr(tracking, "_trackers", [])
    monkeypatch.setenv("UPHELD_STORE", str(tmp_path))
    with pytest.raises(TypeError) as failure, stale_read() as cluster:
        assert cluster.check()
    assert "upheld replay" in failure.value.__notes__[0]
    assert len(list(tmp_path.glob("*/script-*"))) == 1
