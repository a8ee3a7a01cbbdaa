"""Faults that select a kind of event or message."""

from __future__ import annotations

from importlib import import_module
from typing import Any

import pytest

from upheld.checkers.fault_listing import format_faults
from upheld.harness.plan import LEADER, Fault, Occurrence, PlannedOperation
from upheld.harness.simulator.run import run_plan
from upheld.histories.errors import UsageError
from upheld.impl.node import MS
from upheld.reports.faults import ShownFault, faults_in

toys = import_module("toys")


def send_both(_: Any, out: Any) -> None:
    out.send("n2", toys.Gossip(1))
    out.send("n2", toys.Members(()))


def write_twice(_: Any, out: Any) -> None:
    out.store(("log", 1), 1)
    out.sync()
    out.store("term_of_vote-7", 1)
    out.sync()
    out.set_timer("retry:4", MS)
    send_both(None, out)


def crash_times(event: str, node: str = "n1", **fields: Any) -> list[int]:
    plan = toys.plan_of(Fault(fault="crash", on=Occurrence(node, event), **fields))
    return [note.time for note in run_plan(plan, toys.first_node(write_twice)).evidence.trace.of_kind("crash")]


@pytest.mark.parametrize(
    ("event", "expected_ms"),
    [
        ("store:log", [0]),
        ("store:term_of_vote", [1]),
        ("sync", [0]),
        ("resync", [1]),
        ("resync:start", [1]),
        ("resync:gossip", []),
        ("send:members", [2]),
        ("send:add", []),
        ("timer:retry", [3]),
    ],
)
def test_an_event_of_one_kind_triggers_a_fault(event: str, expected_ms: list[int]) -> None:
    assert crash_times(event) == [each * MS for each in expected_ms]


def test_a_fault_starts_some_time_after_its_event() -> None:
    assert crash_times("store:log", after_ns=5 * MS) == [5 * MS]
    assert crash_times("store:log", after_ns=700 * MS) == []  # after the heal


def arrivals(mode: str, *, ordered_links: bool = False) -> dict[str, bool]:
    """Return whether each message that arrives does so late."""
    amount_ns = 100 * MS if mode == "slow" else 0
    cut = Fault(fault="partition", at_ns=0, cut=("n1>n2",), messages=("gossip",), mode=mode, amount_ns=amount_ns)
    nodes = toys.first_node(lambda _, out: out.set_timer("send", MS), send_both).variant("reference").nodes
    run = run_plan(toys.plan_of(cut), toys.system_of(nodes, ordered_links=ordered_links))
    return {note.facts[0].split()[0]: note.time > 100 * MS for note in run.evidence.trace.of_kind("proposed")}


def test_a_partition_affects_only_its_kinds_of_message() -> None:
    assert arrivals("drop") == arrivals("drop", ordered_links=True) == {"Members": False}
    assert arrivals("hold") == arrivals("slow") == {"Gossip": True, "Members": False}


@pytest.mark.parametrize("mode", ["hold", "slow"])
def test_no_message_overtakes_on_an_ordered_link(mode: str) -> None:
    assert list(arrivals(mode, ordered_links=True).items()) == [("Gossip", True), ("Members", True)]


def test_reports_name_the_kinds_of_message() -> None:
    cut = Fault(fault="partition", at_ns=0, cut=("n1>n2",), messages=("gossip",))
    run = run_plan(toys.plan_of(cut, operations=[PlannedOperation(0, MS, "add", argument=1)]), toys.COUNTERS)
    history = run.evidence.history
    assert "only gossip messages" in format_faults(history.operations, history)[1]
    assert faults_in(history.of("nemesis"))[0].name.endswith("only gossip messages")


def test_reports_tell_a_one_way_partition_from_a_complete_one_with_the_same_sides() -> None:
    complete = Fault(fault="partition", at_ns=0, sides=(("n1",), ("n2",)), undo_after_ns=9 * MS)
    one_way = Fault(fault="partition", at_ns=1, sides=complete.sides, undo_after_ns=5 * MS, one_way=True)
    plan = toys.plan_of(complete, one_way, operations=[PlannedOperation(0, MS, "add", argument=1)])
    history = run_plan(plan, toys.COUNTERS).evidence.history
    outer, inner = faults_in(history.of("nemesis"))
    assert (outer.name, inner.name) == ("partition n1 | n2", "partition n1 | n2 (one way)")
    assert inner.end < outer.end
    assert ["(one way)" in line for line in format_faults(history.operations, history)[1:3]] == [False, True]


def test_the_leader_on_the_last_side_is_on_no_other() -> None:
    cut = Fault(fault="partition", at_ns=0, sides=(("n1", "n2"), (LEADER,)), one_way=True)
    assert next(iter(run_plan(toys.plan_of(cut), toys.COUNTERS).evidence.history.of("nemesis"))).value == (
        ("n2",),
        ("n1",),
    )


@pytest.mark.parametrize(
    ("fault", "problem"),
    [
        (Fault(fault="crash", at_ns=0, after_ns=1), "needs an event"),
        (Fault(fault="crash", on=Occurrence("n1", "sync"), after_ns=-1), "negative time"),
        (Fault(fault="crash", on=Occurrence("n1", "sync:log")), "no kinds"),
        (Fault(fault="loss", at_ns=0, rate=1, messages=("gossip",)), "only a partition"),
    ],
)
def test_invalid_fields_are_rejected(fault: Fault, problem: str) -> None:
    with pytest.raises(UsageError, match=problem):
        run_plan(toys.plan_of(fault), toys.COUNTERS)


def test_an_empty_side_of_a_partition_is_named() -> None:
    assert ShownFault("partition", ((), ("n1",)), 0).name == "partition (none) | n1"
