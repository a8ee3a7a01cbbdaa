"""A failure opens at the call that produced what its anomaly cites."""

from __future__ import annotations

from pathlib import Path

import pytest
from msgspec.structs import replace
from toys import Counter, plan_of, system_of

import upheld
from upheld import Anomaly
from upheld.claims.registry import open_registry
from upheld.claims.replay import replay
from upheld.harness.plan import PlannedOperation
from upheld.harness.simulator.run import run_plan
from upheld.harness.steps.evidence import find_evidence
from upheld.harness.steps.simulated import record_steps
from upheld.impl.node import MS

CORPUS = Path(upheld.__file__).parent / "histories" / "corpus"


def open_failure(name):
    """Replay a plan of the corpus, and return its anomaly, its record and its selection."""
    system, plan = name.split("/")
    registry = open_registry()
    replayed = replay(CORPUS / system / "refuted" / f"{plan}.plan.json", registry)
    record = record_steps(replayed.cited_run, registry.system(system), replayed.verdicts)
    claim, selection = next(iter(record.selections.items()))
    return replayed.verdicts[claim].anomaly, record, selection


@pytest.mark.parametrize(
    ("name", "action"),
    [
        pytest.param("feed/as-written-feed.read_your_writes", "read", id="a health check acknowledged the write"),
        pytest.param("feed/as-meant-feed.survives_restart", "read", id="a lost write is suspected"),
        pytest.param("catalog/stale-index", "search", id="an earlier reply has the same value"),
        pytest.param("cache/serves-stale-after-delete", "get", id="no order has the read"),
        pytest.param("bank/as-meant-bank.total", "read", id="a transfer is only context"),
        pytest.param("orders/off-by-one", "list", id="a refusal"),
    ],
)
def test_failure_opens_at_the_wrong_reply(name, action):
    anomaly, record, selection = open_failure(name)
    [wrong] = [each for each in anomaly.operations if each.action == action]
    sent = (record.messages[each.message] for each in record.step(selection.opening).effects if each.kind == "send")
    received = [record.step(number) for message in sent for number in message.deliveries]
    assert any(wrong.completion in step.events for step in received)


@pytest.mark.parametrize(
    "name",
    [
        "paxos/accepts-below-promise",
        "transactions/acknowledges-before-sync",
        "raft-kv/follower-accepts",
        "crdts/drops-siblings",
        "txn-rc/aborts-while-prepared",
    ],
)
def test_failure_opens_at_the_violating_note(name):
    anomaly, record, selection = open_failure(name)
    note = max(anomaly.facts, key=lambda each: each.time)
    step = record.step(selection.opening)
    applied = [record.step(each.applied) for each in step.effects if (each.kind, each.name) == ("note", note.kind)]
    assert (note.node, note.time) in [(each.node, each.time) for each in applied]


def test_an_unanswered_call_has_no_evidence():
    _, _, selection = open_failure("feed/waits-for-majority")
    assert (selection.evidence, selection.opening) == (None, selection.suspect.step)


def test_a_later_acknowledgement_is_not_the_evidence():
    system = system_of(Counter)
    adds = [PlannedOperation(at, at * 50 * MS, "add", argument=at, node=f"n{at}") for at in (1, 2)]
    run = run_plan(plan_of(operations=adds), system)
    record = record_steps(run, system, {})
    first, second = run.evidence.history.operations[:2]

    def find_node(*operations, **fields):
        anomaly = Anomaly("wrong", "text", operations=operations, **fields)
        return record.step(find_evidence(record, anomaly, run.evidence.trace, is_liveness=False).key.step).node

    read = replace(first, argument=None)
    assert find_node(read, replace(second, result=None)) == "n1"
    assert find_node(read, replace(second, result=7)) == "n2"
    assert find_node(read, replace(second, result=7), order=(second, read)) == "n1"
