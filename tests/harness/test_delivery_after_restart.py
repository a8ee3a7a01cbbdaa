"""Messages that outlast a restart. n1 sends at 0 ms, messages take 100 ms, and n2 is down from 40 to 50 ms."""

from __future__ import annotations

import dataclasses
from typing import Any

import pytest
from msgspec.structs import replace
from toys import COUNTERS, Add, Counter, Gossip, Total, first_node, plan_of, system_of

from upheld.claims.conformance.stores.availability import lasting_fault
from upheld.harness.campaigns.run_group import RunGroup
from upheld.harness.faults import FAULTS, PROFILES, without_passive
from upheld.harness.faults.after_restart import AFTER_EVERY_RESTART
from upheld.harness.plan import Delay, Fault, Link, Occurrence, Plan, PlannedOperation, parse_plan, write_plan
from upheld.harness.simulator.run import run_plan
from upheld.harness.steps.simulated import record_steps
from upheld.harness.styles import ROTATION, draw_plan
from upheld.harness.styles.calibration import Calibration
from upheld.harness.swarm import kinds_within
from upheld.harness.system import Budget, System
from upheld.impl.node import MS, SECOND, Message
from upheld.impl.sequential import SequentialNode

AFTER_RESTART = Fault(fault="delivery-after-restart", at_ns=0)
RESTART = Fault(fault="crash", at_ns=40 * MS, undo_after_ns=10 * MS, nodes=("n2",))
LATE_RESTART = replace(RESTART, at_ns=150 * MS)
HOLD = Fault(fault="partition", at_ns=0, undo_after_ns=200 * MS, sides=(("n2",),), mode="hold")
REPLAY = Fault(fault="duplication", mode="replay", at_ns=200 * MS, nodes=("n2",), rate=1, amount_ns=SECOND)
ON_MESSAGE = replace(RESTART, at_ns=None, on=Occurrence("n2", "message"), undo_after_ns=0)
SENDS_ONCE = first_node(lambda _, out: out.set_timer("send", 0), lambda _, out: out.send("n2", Gossip(1)))
WITHOUT = dataclasses.replace(COUNTERS, budget=Budget(faults=frozenset(FAULTS) - {"delivery-after-restart"}, torn=True))


def plan_with(*faults: Fault, **changes: Any) -> Plan:
    return plan_of(*faults, links={"*": Link(delay=Delay(shape="constant", min_ns=100 * MS))}, **changes)


def arrivals_ms(plan: Plan, system: System = SENDS_ONCE) -> list[int]:
    run, traced = run_plan(plan, system), run_plan(parse_plan(write_plan(plan)), system, trace="full")
    assert (traced.digest, traced.fired) == (run.digest, run.fired)
    return [note.time // MS for note in run.evidence.trace.of_kind("proposed")]


@pytest.mark.parametrize(
    ("faults", "expected"),
    [
        pytest.param([RESTART], [], id="a crash alone loses the message"),
        pytest.param([AFTER_RESTART, RESTART], [100], id="restart"),
        pytest.param([AFTER_RESTART, RESTART, replace(RESTART, at_ns=70 * MS)], [100], id="two restarts"),
        pytest.param([AFTER_RESTART, replace(RESTART, at_ns=0)], [100], id="sent while the node is down"),
        pytest.param([AFTER_RESTART, replace(RESTART, at_ns=95 * MS)], [], id="arrives while the node is down"),
        pytest.param([replace(AFTER_RESTART, nodes=("n1",)), RESTART], [], id="another node"),
        pytest.param([replace(AFTER_RESTART, undo_after_ns=90 * MS), RESTART], [], id="the fault has ended"),
        pytest.param(
            [AFTER_RESTART, replace(RESTART, at_ns=0, undo_after_ns=100 * MS)], [], id="never before on_start"
        ),
        pytest.param([AFTER_RESTART, HOLD, LATE_RESTART], [300], id="held"),
        pytest.param([AFTER_RESTART, LATE_RESTART, REPLAY], [100, 300], id="replayed"),
        pytest.param([LATE_RESTART, REPLAY], [100], id="a replay alone stops at the restart"),
        pytest.param([AFTER_RESTART, ON_MESSAGE], [], id="arrived before the crash"),
        pytest.param(
            [AFTER_RESTART, RESTART, replace(ON_MESSAGE, fault="pause", undo_after_ns=5 * MS)],
            [105],
            id="triggers a fault",
        ),
    ],
)
def test_a_message_reaches_the_running_incarnation(faults: list[Fault], expected: list[int]) -> None:
    assert arrivals_ms(plan_with(*faults)) == expected


def test_ordered_links_have_no_delivery_after_restart() -> None:
    assert (
        arrivals_ms(
            plan_with(AFTER_RESTART, RESTART), system_of(SENDS_ONCE.variant("reference").nodes, ordered_links=True)
        )
        == []
    )


def test_the_request_of_a_client_ends_with_the_crash() -> None:
    plan = plan_with(AFTER_RESTART, RESTART, operations=[PlannedOperation(0, 0, "add", argument=1, node="n2")])
    assert not list(run_plan(plan, COUNTERS).evidence.trace.of_kind("applied"))


def test_the_record_of_steps_has_the_delivery() -> None:
    record = record_steps(run_plan(plan_with(AFTER_RESTART, RESTART), SENDS_ONCE), SENDS_ONCE, {})
    assert record is not None
    assert (record.limitation, [message.fate for message in record.messages]) == ("", ["delivered"])


class CallsAtStart(SequentialNode):
    async def start(self) -> None:
        if self.context.id == "n2":
            await self.call("n1", Add(msg_id=0, amount=1))
            self.out.note("proposed", "a reply")

    async def handle(self, sender: str, message: Message) -> None:
        assert isinstance(message, Add)
        self.out.send(sender, Total(message.msg_id, 1))


def test_a_reply_to_a_blocking_call_never_reaches_a_restarted_caller() -> None:
    plan, system = plan_with(AFTER_RESTART, LATE_RESTART), system_of(CallsAtStart)
    assert run_plan(plan, system).fired["delivery-after-restart"] == 1
    assert arrivals_ms(plan, system) == [360]


@pytest.mark.parametrize(
    ("system", "profile", "expected"),
    [
        pytest.param(COUNTERS, "storm", True, id="storm"),
        pytest.param(COUNTERS, "crash,delivery-after-restart", True, id="named"),
        pytest.param(COUNTERS, "crash", False, id="crash"),
        pytest.param(COUNTERS, "crashes", False, id="crashes"),
        pytest.param(COUNTERS, "nodes", False, id="nodes"),
        pytest.param(COUNTERS, "delay,delivery-after-restart", False, id="no restarts"),
        pytest.param(WITHOUT, "storm", False, id="outside the budget"),
        pytest.param(system_of(Counter, ordered_links=True), "storm", False, id="ordered links"),
    ],
)
def test_profile_and_budget_must_both_have_the_kind(system: System, profile: str, *, expected: bool) -> None:
    assert (
        "delivery-after-restart"
        in kinds_within(system.budget, system.variant("reference"), profile, beyond_budget=False)
    ) == expected


def test_deliveries_after_restart_only_add_faults_to_the_plan_of_a_seed() -> None:
    added = set()
    for seed in range(3 * len(ROTATION)):
        old, new = (
            draw_plan(each, workload="adding", seed=seed, calibration=Calibration()) for each in (WITHOUT, COUNTERS)
        )
        if new.style not in {"rounds", "replayed-messages"}:  # these draw restarts for the deliveries
            assert replace(new, faults=tuple(fault for fault in new.faults if fault in old.faults)) == old
            added |= {(fault.fault, fault.mode) for fault in new.faults if fault not in old.faults}
    assert added == {("delivery-after-restart", "drop"), ("duplication", "replay"), ("partition", "slow")}


def test_a_saved_failure_stays_valid_when_the_budget_gains_the_kind() -> None:
    old, new = (
        RunGroup(system=each, properties=(), workload="adding", variant="reference", profile="storm")
        for each in (WITHOUT, COUNTERS)
    )
    for seed in range(5):
        assert old.plans.digest_drawn(seed, "storm", None) == new.plans.digest_drawn(seed, "storm", None)


def test_a_passive_fault_does_not_suspend_a_claim_about_one_lasting_crash() -> None:
    plan = plan_of(AFTER_EVERY_RESTART, Fault(fault="crash", nodes=("n2",), at_ns=MS))
    assert lasting_fault(run_plan(plan, COUNTERS).evidence) is not None


def test_a_failure_beyond_the_budget_stays_valid_when_the_profile_gains_the_kind(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    group = RunGroup(
        system=WITHOUT, properties=(), workload="adding", variant="reference", profile="storm", beyond_budget=True
    )
    digests = [group.plans.digest_drawn(seed, "storm", None) for seed in range(5)]
    monkeypatch.setitem(PROFILES, "storm", without_passive(FAULTS))
    assert [group.plans.digest_drawn(seed, "storm", None) for seed in range(5)] == digests
