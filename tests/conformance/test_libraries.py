"""What third-party libraries need from a suite: ordered links, a pinned hash seed, a time limit and clear messages."""

import json
import os
import re
import time
from dataclasses import replace
from functools import partial
from pathlib import Path

import pytest
from msgspec import structs

from upheld import Message
from upheld.claims.conformance.catalog import suite_named
from upheld.conformance import MS, Implementation
from upheld.harness.campaigns import determinism, hash_seeds
from upheld.harness.campaigns.executors import Job, Local
from upheld.harness.plan import Delivery, Fault, Link
from upheld.harness.simulator.run import run_plan
from upheld.harness.swarm import generate_plan

DISORDER = {"duplication", "reordering"}
QUICK = ("--nodes", "1", "--runs", "4", "--claim", "linearizable")
STORE = """
from upheld.conformance import Put, Result


class Store:
    def __init__(self, context):
        self.values = {}

    def on_start(self, out):
        pass

    def on_timer(self, name, out):
        pass

    def on_message(self, sender, message, out):
        if isinstance(message, Put):
            self.values[message.key] = message.value
        out.send(sender, Result(message.msg_id, self.values.get(message.key)))
"""


class Numbered(Message, frozen=True):
    number: int


class Counting:
    """Sends increasing numbers to its peers, and raises an exception if it receives one out of order."""

    def __init__(self, context):
        self.context, self.sent, self.seen = context, context.stored.get("starts", 0) * 10**6, {}

    def on_start(self, out):
        out.store("starts", self.context.stored.get("starts", 0) + 1)
        out.sync()
        out.set_timer("send", MS)

    def on_timer(self, name, out):
        for peer in self.context.peers * 2:
            self.sent += 1
            out.send(peer, Numbered(self.sent))
        out.set_timer("send", 100 * MS)

    def on_message(self, sender, message, out):
        if isinstance(message, Numbered):
            assert message.number > self.seen.get(sender, 0)
            self.seen[sender] = message.number


def counting(suite, **options):
    system, _ = suite_named(suite).build("counting", Implementation(Counting, **options))
    return system, partial(generate_plan, system, workload=next(iter(system.variant("reference").workloads)), nodes=3)


@pytest.fixture(autouse=True)
def _store(tmp_path):
    (tmp_path / "store.py").write_text(STORE)


@pytest.mark.parametrize("seeds", [range(4), pytest.param(range(4, 60), marks=pytest.mark.long)], ids=["few", "many"])
@pytest.mark.parametrize("suite", ["raft", "paxos", "multi-paxos", "linearizable-store", "causal-broadcast"])
@pytest.mark.slow
def test_ordered_links_keep_the_order_in_every_suite(suite, seeds):
    system, plan_of = counting(suite, ordered_links=True)
    for plan in (plan_of(seed=seed) for seed in seeds):
        assert DISORDER.isdisjoint(fault.fault for fault in plan.faults)
        assert not run_plan(plan, system).findings


@pytest.mark.parametrize(
    "edit",
    [
        pytest.param({"links": {}}, id="default link"),
        pytest.param({"links": {"*": Link(fifo=True, duplicate=0.5)}}, id="duplicating link"),
        pytest.param({"deliveries": {"n1>n2#1": Delivery(500 * MS)}}, id="late message"),
        pytest.param({"faults": (Fault(fault="duplication", at_ns=0, rate=0.5, amount_ns=MS),)}, id="duplication"),
    ],
)
def test_no_edit_of_a_plan_disorders_ordered_links(edit):
    system, plan_of = counting("linearizable-store", ordered_links=True)
    plan = structs.replace(plan_of(seed=0, profile="calm"), **edit)
    unordered = replace(system, variants={"reference": replace(system.variant("reference"), ordered_links=False)})
    assert run_plan(plan, unordered).findings
    assert not run_plan(plan, system).findings


def described(arguments):
    """Write the store with an `Implementation`, and return the command that tests it."""
    imports = "from upheld import Budget\nfrom upheld.conformance import Implementation\n"
    Path("described.py").write_text(f"{STORE}\n{imports}IT = Implementation(Store, {arguments})\n")
    return "conform", "linearizable-store", "described.py", *QUICK


@pytest.mark.slow
@pytest.mark.parametrize(("faults", "status"), [("storm", 0), ("crash,delivery-after-restart", 3)])
def test_delivery_after_restart_must_have_an_effect_only_if_named(upheld, faults, status):
    silent_nodes = Path(__file__).parents[2] / "examples" / "suites" / "linearizable_store.py"
    options = ("--claim=linearizable", "--runs=2", "--executor=inline", f"--faults={faults}")
    result = upheld("conform", "linearizable-store", str(silent_nodes), *options)
    assert result.status == status


def test_deliveries_after_restart_without_restarts_are_refused(upheld):
    refused = upheld(*described(""), "--faults", "delivery-after-restart")
    assert (refused.status, "--faults crash,delivery-after-restart" in refused.err) == (2, True)


@pytest.mark.slow
def test_ordered_links_rule_out_duplication(upheld):
    command = described("ordered_links=True")
    assert upheld(*command, "--faults", "delay").status == 0
    assert upheld(*command, "--faults", "delay,duplication").status == 3
    refused = upheld(*command, "--faults", "duplication")
    assert (refused.status, "ordered_links" in refused.err) == (2, True)


@pytest.mark.slow
def test_both_remedies_for_a_fault_without_effect_work(upheld):
    command = described("budget=Budget(faults=frozenset({'delay', 'disk-slow'}))")
    result = upheld(*command, "--json")
    (row,) = json.loads(result.out)["claims"]
    assert (result.status, re.findall(r"--faults \S+", row["reason"])) == (3, ["--faults delay"])
    assert upheld(*command, "--faults", "delay").status == 0
    accepted = upheld(*command, "--accept-undecided")
    assert (accepted.status, "not tested: these faults never had an effect: disk-slow" in accepted.out) == (0, True)


def test_notes_that_were_not_looked_for_leave_claims_undecided(upheld):
    result = upheld("conform", "raft", "store.py", "--time-limit", "0.001s", "--json")
    printed = json.loads(result.out)
    assert result.status == 3
    assert not any(each["missing_notes"] for each in printed["not_applicable"])
    assert printed["tiers"]["raft.election_safety"] == "white-box"
    assert {(row["verdict"], row["runs"]) for row in printed["claims"]} == {("undecided", 0)}


@pytest.mark.slow
def test_the_local_executor_can_be_abandoned_in_the_middle_of_a_seed():
    executor, answers = Local(1), iter([False, False, True])
    executor.submit(Job("slow", time.sleep, [1000, 1000]))
    try:
        assert list(executor.completed(lambda: next(answers))) == []
    finally:
        executor.cancel()


@pytest.mark.slow
@pytest.mark.parametrize("pinned", ["7", None])
def test_only_a_pinned_hash_seed_reaches_the_fresh_process(upheld, monkeypatch, pinned):
    used, original = [], determinism._from_fresh_process
    monkeypatch.setenv("PYTHONHASHSEED", "7")
    monkeypatch.setattr(hash_seeds, "PINNED", pinned)
    monkeypatch.setattr(determinism, "_from_fresh_process", lambda *given: used.append(given[1]) or original(*given))
    upheld("conform", "linearizable-store", "store.py", *QUICK, "--faults", "calm")
    assert used == [pinned or "1"]


@pytest.mark.slow
@pytest.mark.usefixtures("few_replays")
def test_notes_do_not_call_the_implementation_reference(upheld):
    result = upheld("conform", "linearizable-store", "store.py", "--claim", "linearizable", "--nodes", "3")
    assert "store.linearizable was refuted" in result.err
    assert "reference" not in result.err.replace(f"{os.sep}reference-store.", "")  # a run's folder has that name
    assert "reference" not in result.out
    assert upheld("show", re.search(r"upheld replay (\S+)", result.out)[1]).status == 0


@pytest.mark.slow
def test_the_documented_wrapper_is_upheld(upheld):
    Path("wrapped.py").write_text((Path(__file__).resolve().parents[2] / "examples/suites/wrapped.py").read_text())
    assert upheld("conform", "linearizable-store", "wrapped.py", "--claim", "linearizable", "--runs", "10").status == 0
