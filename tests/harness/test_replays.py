"""Replays of old messages: n1 and n2 gossip their totals every 20 ms, and n1's total grows from 0 to 3."""

from __future__ import annotations

from collections.abc import Mapping
from typing import Any

import pytest
from msgspec.structs import replace
from toys import COUNTERS, Counter, Gossip, plan_of, system_of

from upheld.harness.plan import Fault, Link, Occurrence, Plan, PlannedOperation, parse_plan, write_plan
from upheld.harness.simulator.run import run_plan
from upheld.harness.steps.simulated import record_steps
from upheld.harness.system import System
from upheld.histories.errors import UsageError
from upheld.impl.node import MS, SECOND, Outbox

ADDS = tuple(PlannedOperation(0, at_ms * MS, "add", argument=1, node="n1") for at_ms in (50, 110, 170))
REPLAY = Fault(fault="duplication", mode="replay", at_ns=310 * MS, nodes=("n2",), rate=1, amount_ns=SECOND)
CUT = Fault(fault="partition", at_ns=300 * MS, sides=(("n2",),))


def plan_with(*faults: Fault, **changes: Any) -> Plan:
    return plan_of(CUT, *faults, operations=ADDS, **changes)


def totals_during_the_cut(plan: Plan, system: System = COUNTERS) -> list[int]:
    run = run_plan(plan, system)
    assert run_plan(parse_plan(write_plan(plan)), system, trace="full").digest == run.digest
    notes = run.evidence.trace.of_kind("appended")
    return sorted(note.facts[0] for note in notes if note.node == "n2" and 305 * MS < note.time < 600 * MS)


@pytest.mark.parametrize(
    ("faults", "expected"),
    [
        pytest.param([], [], id="no replay"),
        pytest.param([REPLAY], [0, 1, 2, 3], id="equal messages count as one"),
        pytest.param([REPLAY, replace(REPLAY, at_ns=400 * MS)], [0, 0, 1, 1, 2, 2, 3, 3], id="twice"),
        pytest.param([replace(REPLAY, amount_ns=160 * MS)], [2, 3], id="only recent messages"),
        pytest.param([replace(REPLAY, oldest=2)], [0, 1], id="only the oldest"),
        pytest.param([replace(REPLAY, count=2)], [0, 1, 2, 3], id="a count has no effect"),
        pytest.param([replace(REPLAY, rate=0)], [], id="none selected"),
        pytest.param([replace(REPLAY, nodes=("n1",))], [], id="another node"),
        pytest.param([replace(REPLAY, at_ns=None, on=Occurrence("n2", "send:gossip", 20))], [0, 1, 2, 3], id="event"),
        pytest.param([REPLAY, replace(CUT, at_ns=0, undo_after_ns=110 * MS)], [2, 3], id="lost messages stay lost"),
        pytest.param(
            [REPLAY, Fault(fault="crash", at_ns=150 * MS, undo_after_ns=0, nodes=("n2",))], [2, 3], id="restart"
        ),
    ],
)
def test_a_replay_repeats_the_messages_that_were_on_their_way(faults: list[Fault], expected: list[int]) -> None:
    assert totals_during_the_cut(plan_with(*faults)) == expected


class UnhashableGossip(Gossip, frozen=True):
    totals: Mapping[str, int]


class GossipsMappings(Counter):
    def on_timer(self, name: str, out: Outbox) -> None:
        out.send("n2", UnhashableGossip(self.total, {"own": self.total}))
        out.set_timer(name, 20 * MS)


def test_equal_messages_count_as_one_even_if_they_are_not_hashable() -> None:
    totals = totals_during_the_cut(plan_with(REPLAY), system_of(GossipsMappings))
    assert [total for total in totals if total] == [1, 2, 3]


def test_links_that_keep_their_order_have_no_replays() -> None:
    assert totals_during_the_cut(plan_with(REPLAY, links={"*": Link(fifo=True)})) == []
    assert totals_during_the_cut(plan_with(REPLAY), system_of(Counter, ordered_links=True)) == []


def test_the_record_of_steps_has_each_copy_of_a_message() -> None:
    record = record_steps(run_plan(plan_with(REPLAY), COUNTERS), COUNTERS, {})
    assert record is not None
    assert record.limitation == ""
    repeated = [message for message in record.messages if len(message.deliveries) > 1]
    assert len(repeated) == 4
    for message in repeated:
        assert (message.to, message.fate, message.gone) == ("n2", "delivered", message.deliveries[-1])


@pytest.mark.parametrize("fault", [replace(CUT, oldest=1), replace(REPLAY, oldest=-1)])
def test_oldest_must_be_a_positive_limit_of_a_replay(fault: Fault) -> None:
    with pytest.raises(UsageError, match="`oldest` must be positive"):
        run_plan(plan_of(fault), COUNTERS)


def test_only_a_duplication_can_replay() -> None:
    with pytest.raises(UsageError, match="only a duplication"):
        run_plan(plan_of(replace(CUT, mode="replay")), COUNTERS)
