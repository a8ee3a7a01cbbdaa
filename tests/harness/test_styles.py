"""The plans of each style, and their failures on nodes that record no notes."""

from __future__ import annotations

import dataclasses
from collections import Counter
from importlib import import_module
from itertools import count
from math import gcd
from typing import Any

import pytest
from msgspec.structs import replace

from upheld import Linearizable, Refuted, on_history
from upheld.checkers.runs.timeline import Timeline
from upheld.claims.conformance.stores.workloads import INTERRUPTED_EVERY
from upheld.harness.campaigns.failures import shrink_failure
from upheld.harness.campaigns.properties import Property
from upheld.harness.campaigns.run_group import RunGroup
from upheld.harness.faults import FAULTS
from upheld.harness.plan import Fault, Phases, Plan, PlannedOperation, parse_plan, write_plan
from upheld.harness.simulator.checks import check_plan
from upheld.harness.simulator.run import run_plan
from upheld.harness.styles import ROTATION, STYLES, calibration, draw_plan
from upheld.harness.swarm import generate_plan
from upheld.harness.system import Budget, System, Variant
from upheld.harness.timing import scale_schedule
from upheld.harness.workloads import GetsAndPuts, Usage, final_reads
from upheld.histories.errors import UsageError
from upheld.impl.node import MS, SECOND, Context, Message, Reply, Request
from upheld.specs.objects.kv import KeyValue

toys = import_module("toys")


class Call(Request, frozen=True):
    key: str
    value: int | None


class Answer(Reply, frozen=True):
    value: int | None


class Copy(Message, frozen=True):
    key: str
    value: int


class Ping(Message, frozen=True):
    pass


class Store(toys.Idle):
    """A store without notes that replicates asynchronously, and syncs a log before the value."""

    def on_start(self, out: Any) -> None:
        self.values = dict(self.context.stored)
        self.on_timer("ping", out)

    def on_timer(self, name: str, out: Any) -> None:
        for peer in self.context.peers:
            out.send(peer, Ping())
        out.set_timer(name, self.context.settings["ping_ns"])

    def on_message(self, sender: str, message: Message, out: Any) -> None:
        if isinstance(message, Call | Copy) and message.value is not None:
            self.values[message.key] = message.value
            out.store(("log", message.value), message.key)
            out.sync()
            out.store(message.key, message.value)
            out.sync()
        if isinstance(message, Call):
            for peer in self.context.peers if message.value is not None else ():
                out.send(peer, Copy(message.key, message.value))
            out.send(sender, Answer(message.msg_id, self.values.get(message.key)))


class Client(toys.Caller):
    def on_invoke(self, invocation: Any, out: Any) -> None:
        self.msg_id += 1
        self.is_read = invocation.action == "get"
        out.send(invocation.node or self.context.peers[0], Call(self.msg_id, invocation.key, invocation.argument))

    def on_message(self, sender: str, message: Any, out: Any) -> None:
        if message.in_reply_to == self.msg_id:
            self.msg_id += 1
            out.complete("ok", message.value if self.is_read else None)


def system_of(budget: Budget | None = None, **changes: Any) -> System:
    fields = {"nodes": Store, "workloads": {"kv": GetsAndPuts(keys_max=3)}, "settings": {"ping_ns": 100 * MS}}
    variant = Variant(client=Client, **(fields | changes))
    return System(
        name="toy", variants={"reference": variant}, budget=budget or Budget(faults=frozenset(FAULTS) - {"rot"})
    )


STORE = system_of()


def plans(style: str | None, system: System = STORE, seeds: int = 12, **options: Any) -> list[Plan]:
    return [draw_plan(system, workload="kv", seed=seed, style=style, **options) for seed in range(seeds)]


def faults_of(drawn: list[Plan]) -> list[Any]:
    return [fault for plan in drawn for fault in plan.faults]


# --- the mix


def test_consecutive_seeds_cover_all_styles_and_keep_the_default_plans() -> None:
    drawn = plans(None, seeds=len(ROTATION))
    assert {plan.style for plan in drawn} == {"", *STYLES} - {"rounds"}
    for plan in drawn:
        assert parse_plan(write_plan(plan)) == plan
        assert (b'"style"' in write_plan(plan)) == bool(plan.style)
        assert plan.style or plan == generate_plan(STORE, workload="kv", seed=plan.seed)


def test_a_plan_does_not_depend_on_the_plans_drawn_before_it() -> None:
    fresh = system_of()
    backward = [draw_plan(fresh, workload="kv", seed=seed) for seed in reversed(range(12))]
    assert backward[::-1] == plans(None)


@pytest.mark.parametrize("style", STYLES)
@pytest.mark.parametrize("profile", ["crash", "partition", "pause,partition,loss"])
def test_a_style_keeps_to_the_profile_and_the_cluster_size(style: str, profile: str) -> None:
    for plan in plans(style, seeds=4, profile=profile, nodes=2):
        check_plan(plan, STORE)
        assert (plan.style, plan.nodes) == (style, 2)
        assert plan.faults
        assert {fault.fault for fault in plan.faults} <= set(profile.split(","))


def test_without_partitions_and_crashes_there_is_only_the_default_style() -> None:
    assert {plan.style for plan in plans(None, profile="lossy")} == {""}


@pytest.mark.slow
@pytest.mark.parametrize("style", STYLES)
def test_at_most_a_minority_is_down_if_the_budget_says_so(style: str) -> None:
    system = system_of(Budget(faults=frozenset({"crash", "partition", "disk-full"}), crashed_max="minority"))
    for plan in plans(style, system, seeds=20, nodes=5):
        assert Timeline(run_plan(plan, system).evidence).most_down(plan.phases.heal_ns) <= 2


def test_the_largest_minority_usually_stays_down_if_the_budget_allows_it() -> None:
    system = system_of(Budget(faults=frozenset({"crash"}), permanent_crashes=True))
    sizes = Counter(len(plan.forsaken) for plan in plans("dense", system, seeds=30, nodes=5))
    assert max(sizes) == 2
    assert sizes[2] > 20
    assert not any(plan.forsaken for plan in plans("dense"))


@pytest.mark.slow
def test_a_rare_setting_is_drawn_more_often() -> None:
    system = system_of(ranges={"extreme": lambda rng: not rng.below(8)})
    usual, short = (sum(plan.settings["extreme"] for plan in plans(style, system, 60)) for style in ("", "dense"))
    assert short > 2 * usual


def test_only_a_variant_that_asks_for_it_gets_a_short_recovery() -> None:
    for system, recovery_ns in ((STORE, 2 * SECOND), (system_of(short_recovery_ns=SECOND // 4), SECOND // 4)):
        (plan,) = plans("dense", system, seeds=1)
        assert plan.phases.quiet_ns - plan.phases.heal_ns == recovery_ns


# --- the time scale


def lengths_ns(drawn: list[Plan]) -> list[int]:
    return [fault.undo_after_ns for fault in faults_of(drawn)]


def test_faults_last_a_few_timeouts_of_the_system() -> None:
    drawn = plans("dense", profile="partition", settings={"ping_ns": 2 * SECOND})
    assert 2 * SECOND <= min(lengths_ns(drawn)) < max(lengths_ns(drawn)) <= 8 * SECOND
    assert all(plan.phases.heal_ns < plan.phases.final_ns < plan.phases.end_ns for plan in drawn)


class Stretched(GetsAndPuts):
    """Makes plans ten times as long, and scripts those of even seeds."""

    def adjust(self, plan: Plan, kinds: Any, /) -> Plan:
        return scale_schedule(plan, 10) if plan.seed % 2 else replace(plan, style="", faults=())


def test_a_planning_workload_sets_the_time_scale_or_keeps_its_script() -> None:
    system = system_of(workloads={"kv": Stretched()}, settings={"ping_ns": SECOND})
    drawn = plans("dense", system, profile="partition")
    assert 0.8 * SECOND <= min(lengths_ns(drawn)) < max(lengths_ns(drawn)) <= 4 * SECOND
    assert drawn[::2] == [generate_plan(system, workload="kv", profile="partition", seed=n) for n in range(0, 12, 2)]


class Misuses(Store):
    def on_start(self, out: Any) -> None:
        out.set_timer("ping", -1)


class Raises(Store):
    def __init__(self, context: Context) -> None:
        raise KeyError(context.id)


class Floods(Store):
    def on_timer(self, name: str, out: Any) -> None:
        out.set_timer(name, 0)


@pytest.mark.parametrize("nodes", [Floods, Raises])
def test_broken_nodes_still_get_plans(nodes: type, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(calibration, "EVENTS_MAX", 500)
    assert [plan.style for plan in plans(None, system_of(nodes=nodes), len(ROTATION))] == list(ROTATION)


def test_a_misuse_during_the_calibration_is_an_error() -> None:
    with pytest.raises(UsageError, match="sets timer 'ping' to -1"):
        draw_plan(system_of(nodes=Misuses), workload="kv", seed=1)


def test_invalid_options_are_reported_in_every_style() -> None:
    with pytest.raises(UsageError, match="workload"):
        draw_plan(STORE, workload="missing", seed=1)


# --- each style


def test_rare_events_are_kinds_of_message_write_and_timer() -> None:
    triggered = [fault for fault in faults_of(plans("rare-events", seeds=30, profile="crash,partition")) if fault.on]
    events = Counter(fault.on.event for fault in triggered)
    assert {"send:copy", "store:log", "timer:ping"} & events.keys()
    assert events["send:ping"] < sum(events.values()) / 6
    assert all(fault.after_ns for fault in triggered if fault.fault == "crash")


def test_a_crash_between_syncs_keeps_the_first_write_and_loses_the_second() -> None:
    disks = []

    class Watched(Store):
        def __init__(self, context: Context) -> None:
            super().__init__(context)
            disks.append(context.stored)

    system = system_of(nodes=Watched)
    (plan,) = plans("between-syncs", system, seeds=1, profile="crash", nodes=1)
    crash = min((fault for fault in plan.faults if fault.on and fault.on.event == "resync:call"), key=lambda f: f.on.k)
    run_plan(replace(plan, faults=(replace(crash, on=replace(crash.on, k=1)),)), system)
    assert [key[0] for key in disks[-1]] == ["log"]


def test_slow_input_precedes_the_cut_and_clients_read_throughout() -> None:
    for plan in plans("slow-input", nodes=3):
        slow, cut, *_ = plan.faults
        ((node,),) = cut.sides
        assert (slow.mode, {link.split(">")[1] for link in slow.cut}) == ("slow", {node})
        assert slow.at_ns + slow.undo_after_ns == cut.at_ns
        reads = [each for each in plan.operations if each.node == node and each.action == "get"]
        assert sum(cut.at_ns < each.at_ns < cut.at_ns + cut.undo_after_ns for each in reads) >= 4
        written = [each.argument for each in plan.operations if each.action == "put"]
        assert len(set(written)) == len(written)


def test_added_readers_send_only_what_a_users_workload_sends_under_faults() -> None:
    def operations(stage: Any, _: Any) -> list[PlannedOperation]:
        early = [PlannedOperation(0, 0, "get", "x", node="n1"), PlannedOperation(0, 0, "put", "x", 1, "n2")]
        return [*early, *final_reads(stage, ["x"]), *final_reads(stage, [None], "dump")]

    system = system_of(workloads={"kv": Usage(operations, {"get": 1, "put": 1})})
    for plan in plans("slow-input", system, seeds=4, nodes=3):
        early = [(each.action, each.node) for each in plan.operations if each.at_ns < plan.phases.heal_ns]
        assert set(early) == {("get", "n1"), ("put", "n2")}
        assert len(early) > 2


@pytest.mark.parametrize(("times_ms", "expected"), [((5,), 0), ((5, 20, 30), 1), ((200,), 0)])
def test_the_next_operation_after_an_immediate_restart_counts_as_under_faults(times_ms: tuple, expected: int) -> None:
    plan = replace(
        plans("dense", seeds=1)[0],
        operations=tuple(PlannedOperation(0, at_ms * MS, "get", "x") for at_ms in times_ms),
        faults=(Fault(fault="crash", at_ns=10 * MS, undo_after_ns=0),),
        phases=Phases(100 * MS, SECOND, SECOND, SECOND),
    )
    assert run_plan(plan, STORE).busy.get("get", 0) == expected


@pytest.mark.parametrize(("ordered_links", "modes"), [(False, {"drop", "hold"}), (True, {"drop"})])
def test_kinds_of_message_are_dropped_or_held_but_ordered_links_keep_their_order(
    *, ordered_links: bool, modes: set
) -> None:
    drawn = plans("message-kinds", system_of(ordered_links=ordered_links))
    selective = [fault for fault in faults_of(drawn) if fault.messages]
    assert {fault.messages for fault in selective} == {("copy",), ("ping",)}
    assert {fault.mode for fault in selective} == modes


@pytest.mark.parametrize("style", ["late-messages", "between-syncs"])
def test_late_messages_overtake_each_other_and_arrive_before_the_heal(style: str) -> None:
    for plan in plans(style, profile="delay,partition"):
        (late,) = (
            fault for fault in plan.faults if fault.fault == "delay" and fault.rate == 0.5 and fault.undo_after_ns
        )
        assert late.undo_after_ns + late.amount_ns <= plan.phases.heal_ns
        assert not plan.links["*"].fifo


def test_messages_are_replayed_to_a_node_that_is_cut_off_or_has_just_sent_one() -> None:
    for plan in plans("replayed-messages", nodes=3, profile="duplication,partition"):
        cuts = [fault for fault in plan.faults if fault.fault == "partition"]
        replays = [fault for fault in plan.faults if fault.mode == "replay"]
        assert {replay.on is None for replay in replays} == {True, False}
        for replay in replays:
            if replay.on:
                assert replay.nodes == (replay.on.node,)
            else:
                assert any(
                    cut.sides == (replay.nodes,) and 0 < replay.at_ns - cut.at_ns < cut.undo_after_ns for cut in cuts
                )


@pytest.mark.parametrize("system", [system_of(ordered_links=True), system_of(Budget(faults=frozenset({"partition"})))])
def test_no_message_is_replayed_if_the_system_does_not_tolerate_duplicates(system: System) -> None:
    assert "duplication" not in {fault.fault for fault in faults_of(plans("replayed-messages", system))}


@pytest.mark.slow
@pytest.mark.parametrize("style", sorted(set(ROTATION) - {""}))
def test_a_failure_of_each_style_replays_and_shrinks(style: str) -> None:
    claim = Property(claim="linearizable", checker=on_history(Linearizable(KeyValue())))
    group = RunGroup(system=STORE, properties=(claim,), variant="reference", workload="kv", profile="storm")
    runs = (group.judge.run(plan) for seed in count() if (plan := group.plans.draw(seed)).style == style)
    run = next(run for run in runs if isinstance(group.judge.check(claim, run), Refuted))
    assert group.judge.run(parse_plan(write_plan(run.plan))).digest == run.digest
    shrunk = shrink_failure(group, claim.claim, group.judge.check(claim, run).anomaly.kind, None, run.plan.seed)
    assert shrunk.operations <= 5
    assert shrunk.faults <= 2


def test_guided_groups_have_only_the_default_style() -> None:
    claim = Property(claim="any", checker=on_history(Linearizable(KeyValue())))
    group = RunGroup(system=STORE, properties=(claim,), variant="reference", workload="kv", profile="storm")
    assert group.plans.draw(1).style
    assert not dataclasses.replace(group, is_guided=True).plans.draw(1).style


def test_the_scripted_runs_of_the_store_suites_displace_no_style():
    assert gcd(INTERRUPTED_EVERY, len(ROTATION)) == 1
