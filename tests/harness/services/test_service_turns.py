"""Properties of the plans of `turns` and `classic-outages`. The timing is given, so no service runs."""

from dataclasses import replace
from itertools import pairwise, product

import pytest
from service_plans import draw_plan, draw_with_timing, make_measurement

from upheld import GetsAndPuts, Service
from upheld.claims.services.loading import _build
from upheld.harness.plan import PlannedOperation, parse_plan, write_plan
from upheld.harness.services.machines.transport import RETRANSMIT_MIN_NS
from upheld.harness.services.plans.measurement import Measurer
from upheld.harness.services.plans.operations import postpone_to_requests
from upheld.harness.services.plans.probing import ServiceTiming
from upheld.harness.services.plans.turns import Request
from upheld.harness.simulator.checks import check_plan
from upheld.impl.node import MS, SECOND

TIMING = ServiceTiming(startup_ns=SECOND, latency_ns=10 * MS, scale_ns=2 * SECOND)
STORE = Service(lambda _: None, lambda *_: None)
CLASSIC = "classic-outages"

SERVICES = [
    pytest.param({}, id="kv"),
    *(
        pytest.param({"model": name}, id=name)
        for name in ("register", "set", "queue", "log", "mutex", "counter", "list-append", "multi-register")
    ),
    pytest.param({"consistency": "eventual"}, id="eventual"),
    pytest.param({"actions": "put"}, id="no reads"),
    pytest.param({"nodes": 1}, id="one node"),
    pytest.param({"nodes": 2, "targets": "n2"}, id="front end"),
    pytest.param({"workload": GetsAndPuts(minimum={})}, id="own workload"),
    pytest.param({"model": None, "actions": "work", "invariant": lambda _: True}, id="no model"),
]


@pytest.fixture
def draw():
    def draw_plans(*, timing=TIMING, style="turns", seeds=range(6), **options):
        service = replace(STORE, **options)
        system = _build(service, "store", f"{__file__}:STORE")["SYSTEM"]
        arguments = {"workload": "service", "profile": ",".join(service.faults)}
        plans = [draw_with_timing(system, timing, seed=seed, style=style, **arguments) for seed in seeds]
        for plan in plans:
            check_plan(parse_plan(write_plan(plan)), system)
        return plans

    return draw_plans


def long_outages(plan):
    return [each for each in plan.faults if each.on is None and each.undo_after_ns > TIMING.scale_ns]


@pytest.mark.parametrize("nodes", [1, 2, 3, 4, 5, 6, 7])
def test_every_node_is_out_for_longer_than_the_time_scale(draw, nodes):
    for plan in draw(nodes=nodes, faults="crash"):
        outages = long_outages(plan)
        assert {node for each in outages for node in each.nodes} == set(plan.node_ids)
        assert all(len(each.nodes) == max(1, (nodes - 1) // 2) for each in outages)


@pytest.mark.parametrize("options", SERVICES)
def test_some_requests_wait_out_an_outage_and_others_follow_the_failover(draw, options):
    waiting = following = 0
    for plan in draw(**options):
        for outage in long_outages(plan):
            end_ns = outage.at_ns + outage.undo_after_ns
            waiting += any(op.at_ns <= outage.at_ns and op.at_ns + op.timeout_ns >= end_ns for op in plan.operations)
            following += any(outage.at_ns + TIMING.scale_ns < op.at_ns < end_ns for op in plan.operations)
        early = [each for each in plan.operations if each.at_ns < plan.phases.final_ns]
        assert max(each.at_ns + each.timeout_ns for each in early) < plan.phases.final_ns
    assert waiting > 0
    assert following >= 20


def test_some_reads_at_a_victim_wait_for_a_time_scale_after_the_failover(draw):
    assert any(
        each.action == "get"
        and each.node in outage.nodes
        and each.timeout_ns > TIMING.scale_ns
        and TIMING.scale_ns < each.at_ns - outage.at_ns < outage.undo_after_ns - TIMING.scale_ns
        for plan in draw(faults="crash")
        for outage in long_outages(plan)
        for each in plan.operations
    )


def test_some_isolated_nodes_get_only_reads(draw):
    def actions_at_victims(plan, outage):
        span = range(outage.at_ns - 10 * TIMING.latency_ns, outage.at_ns + outage.undo_after_ns)
        return {each.action for each in plan.operations if each.node in outage.sides[1] and each.at_ns in span}

    plans = draw(faults="partition")
    assert {"get"} in [actions_at_victims(plan, each) for plan in plans for each in long_outages(plan) if each.sides]


@pytest.mark.parametrize("style", ["turns", CLASSIC])
def test_written_values_are_unique_and_the_final_reads_cover_them(draw, style):
    for plan in draw(style=style):
        puts = [each for each in plan.operations if each.action == "put" and not each.probe]
        assert len({each.argument for each in puts}) == len(puts)
        final = [each for each in plan.operations if each.action == "get" and each.at_ns >= plan.phases.final_ns]
        assert {each.key for each in puts} == {each.key for each in final}


@pytest.mark.parametrize("style", ["turns", CLASSIC])
@pytest.mark.parametrize("faults", ["crash", "partition", "crash,pause", "crash,partition"])
def test_faults_and_requests_stay_within_what_the_service_allows(draw, faults, style):
    limits = {"targets": "n1,n2", "never_crash": "n1", "crashed_max": "minority"}
    for plan in draw(style=style, nodes=5, faults=faults, **limits):
        assert plan.faults
        assert {each.fault for each in plan.faults} <= set(faults.split(","))
        crashed = {node for each in plan.faults if each.fault == "crash" for node in each.nodes}
        assert len(crashed) <= 1
        assert "n1" not in crashed
        assert {each.node for each in plan.operations} == {"n1", "n2"}


def test_removals_do_not_outnumber_additions(draw):
    for plan in draw(model="queue"):
        actions = [each.action for each in plan.operations if each.at_ns < plan.phases.final_ns]
        assert 0 < actions.count("dequeue") <= actions.count("enqueue")


def test_timeouts_follow_the_latency(draw):
    for plan in draw(timing=TIMING._replace(latency_ns=3 * SECOND)):
        assert min(each.timeout_ns for each in plan.operations) >= 6 * SECOND


@pytest.mark.parametrize("workload", [None, GetsAndPuts()])
def test_a_call_that_must_finish_has_no_short_timeout(draw, workload):
    for plan in draw(must_finish="get", workload=workload):
        deadlines_ns = [each.at_ns + each.timeout_ns for each in plan.operations if each.action == "get"]
        assert min(deadlines_ns) > plan.phases.heal_ns + 10 * TIMING.scale_ns


def test_postponed_operations_keep_their_order_and_their_own_timeouts():
    requests = [Request(at_ns, 0, "n1", is_write=True, subject=0, timeout_ns=50) for at_ns in (10, 20, 40)]
    given = [(1, 7), (2, 0), (3, 0), (11, 0), (25, 0)]
    operations = [PlannedOperation(0, at_ns, "get", node="n1", timeout_ns=timeout_ns) for at_ns, timeout_ns in given]
    postponed = postpone_to_requests(operations, requests, heal_ns=30, is_patient=lambda _: False)
    assert [(each.at_ns, each.timeout_ns) for each in postponed] == [(10, 7), (10, 50), (10, 0), (20, 50), (25, 0)]


def test_a_seed_with_the_opening_keeps_its_style(draw):
    plans = draw(style=None, seeds=(9, 19, 29))
    assert [plan.style for plan in plans] == ["late-messages", "classic-outages", "turns"]
    for plan in plans:
        filled_ns = max(
            each.at_ns for each in plan.operations if each.key == "f1" and each.at_ns < plan.phases.final_ns
        )
        assert min(each.at_ns for each in plan.faults) > filled_ns


def test_consecutive_seeds_kill_a_single_node_at_each_of_its_first_changes_to_files(draw):
    series = [
        [each.on.k for each in plan.faults if each.on and each.on.event == "file_change"]
        for plan in draw(nodes=1, seeds=range(9))
    ]
    assert sorted(map(min, series)) == list(range(1, 10))
    assert all(len(set(changes)) > 3 for changes in series)


def test_the_start_of_a_node_gets_its_own_crashes_between_changes_to_files(draw):
    for plan in draw(nodes=1):
        triggers = [each.on for each in plan.faults if each.on]
        late = [(each.event, each.k) for each in triggers if each.event.startswith("file_change")]
        early = [(each.event.removeprefix("early_"), each.k) for each in triggers if each.event.startswith("early_")]
        assert sorted(early) == sorted(late) != []


def find_chains(plan):
    """Yield the cause of each effect that a node reads first, although only the cause's link to it is cut."""
    early = [each for each in plan.operations if each.at_ns < plan.phases.heal_ns]
    for fault in (each for each in plan.faults if each.cut):
        during = [each for each in early if fault.at_ns <= each.at_ns < fault.at_ns + fault.undo_after_ns]
        writes = {each.key: each for each in during if each.action == "put"}
        reads = [each for each in during if each.action == "get" and each.key in writes]
        for first, second in pairwise(reads):
            effect, cause = writes[first.key], writes[second.key]
            has_seen = any(each.client == effect.client and each.key == cause.key for each in during)
            if (
                first.client == second.client
                and has_seen
                and cause.at_ns < effect.at_ns < first.at_ns
                and f"{cause.node}>{first.node}" in fault.cut
                and f"{effect.node}>{first.node}" not in fault.cut
            ):
                yield cause


@pytest.mark.parametrize(
    ("options", "has_chains"),
    [
        pytest.param({"consistency": "causal"}, True, id="causal"),
        pytest.param({"consistency": "eventual,causal"}, True, id="causal with eventual"),
        pytest.param({"consistency": "sequential", "nodes": 5}, True, id="sequential"),
        pytest.param({"consistency": "session.three.global", "nodes": 5, "targets": "n2,n4,n5"}, True, id="targets"),
        pytest.param({"consistency": "session.read-your-writes"}, False, id="read-your-writes"),
        pytest.param({"consistency": "eventual"}, False, id="eventual"),
        pytest.param({}, False, id="linearizable"),
        pytest.param({"consistency": "causal", "nodes": 2}, False, id="two nodes"),
        pytest.param({"consistency": "causal", "faults": "crash"}, False, id="no partitions"),
    ],
)
def test_an_effect_can_overtake_its_cause_if_the_property_involves_causality(draw, options, has_chains):
    for plan in draw(seeds=range(3), **options):
        assert (len(list(find_chains(plan))) >= 2) == has_chains


def test_some_isolated_nodes_get_a_write_of_a_new_key_just_before_they_return(draw):
    count = 0
    for plan in draw(faults="partition"):
        first_calls = {each.key: each for each in reversed(plan.operations)}.values()
        for outage, call in product(long_outages(plan), first_calls):
            remaining_ns = outage.at_ns + outage.undo_after_ns - call.at_ns
            is_isolated = (call.node,) in outage.sides
            count += call.action == "put" and is_isolated and 0 < remaining_ns < 2 * TIMING.latency_ns
    assert 4 <= count <= 20


@pytest.mark.parametrize("consistency", [None, "causal", "eventual"])
@pytest.mark.parametrize("model", ["kv", "lossy-map"])
def test_every_written_key_is_read_at_every_node_in_the_end(draw, model, consistency):
    for plan in draw(style=None, seeds=(0, 9, 29), model=model, consistency=consistency):
        written = {each.key for each in plan.operations if each.action != "get" and not each.probe}
        final = {(each.key, each.node) for each in plan.operations if each.at_ns >= plan.phases.final_ns}
        assert final >= set(product(written, plan.node_ids))


def test_replicas_are_compared_by_clients_that_have_used_no_other_node(draw):
    for plan in draw(style=None, seeds=range(4), consistency="eventual"):
        calls = [each for each in plan.operations if not each.probe]
        for reader in {each.client for each in calls if each.at_ns >= plan.phases.final_ns}:
            assert len({each.node for each in calls if each.client == reader}) == 1


def list_repeated_writes(plan):
    """Return the attempts at each write that has several."""
    numbers = sorted({each.attempt_of for each in plan.operations} - {0})
    return [[each for each in plan.operations if each.attempt_of == number] for number in numbers]


def drop_retries(plan):
    """Return the operations of the fault phase if each first attempt succeeds."""
    retries = [each for attempts in list_repeated_writes(plan) for each in attempts[1:]]
    return [each for each in plan.operations if each.at_ns < plan.phases.heal_ns and each not in retries]


@pytest.mark.parametrize("style", ["turns", CLASSIC])
def test_a_write_is_repeated_during_an_outage_before_a_read_at_its_victim(draw, style):
    count = 0
    for plan in draw(style=style, actions="get,put", faults="crash,pause"):
        for outage, attempts in product(long_outages(plan), list_repeated_writes(plan)):
            span = range(outage.at_ns, outage.at_ns + outage.undo_after_ns)
            if attempts[0].at_ns not in span:
                continue
            count += 1
            assert len({each.at_ns for each in attempts}) > 1
            assert len({each.argument for each in attempts}) == len(attempts)
            assert {each.node for each in attempts} == set(plan.node_ids) - set(outage.nodes)
            later = [each for each in plan.operations if each.at_ns in span and each.at_ns > attempts[-1].at_ns]
            assert ("get", attempts[0].key, *outage.nodes) in {(each.action, each.key, each.node) for each in later}
    assert count >= 12


@pytest.mark.parametrize("model", ["queue", "log", "mutex"])
def test_no_write_is_skipped_if_later_calls_depend_on_it(draw, model):
    for plan in draw(style=None, seeds=(0, 2), model=model):
        assert not list_repeated_writes(plan)


@pytest.mark.parametrize("options", SERVICES)
def test_classic_outages_are_small(draw, options):
    for plan in draw(style=CLASSIC, seeds=(0, 4, 8), **options):
        assert 1 <= sum(each.on is None for each in plan.faults) <= 5  # each node may also be killed at a write
        assert 2 <= len(drop_retries(plan)) <= 30
        assert plan.phases.heal_ns < 10 * TIMING.scale_ns


def test_a_workload_with_a_minimum_keeps_its_usual_number_of_operations(draw):
    for plan in draw(style=CLASSIC, workload=GetsAndPuts(), faults="crash"):
        assert sum(each.at_ns < plan.phases.heal_ns for each in plan.operations) >= 20


@pytest.mark.parametrize("first_seed", [0, 1, 5, 48611])
def test_every_rotation_has_each_classic_outage_and_the_first_comes_soon(draw, first_seed):
    rotation = draw(style=None, seeds=range(first_seed, first_seed + 11), faults="partition,crash,pause")
    plans = [plan for plan in rotation if plan.style == CLASSIC]
    assert plans[0].seed < first_seed + 4
    kinds = [[each.fault for each in plan.faults if len(each.nodes) < plan.nodes] for plan in plans]
    assert sorted(kinds) == [["partition", "crash", "partition"], ["partition"] * 2, ["pause", "partition"] * 2]


def test_a_classic_outage_needs_no_calibration(draw, monkeypatch):
    monkeypatch.setattr("upheld.harness.styles.Draft", None)
    monkeypatch.setattr(Measurer, "measure", lambda *_: make_measurement(TIMING)._replace(calibration=None))
    system = _build(STORE, "store", f"{__file__}:STORE")["SYSTEM"]
    (plan,) = draw(style=CLASSIC, seeds=[0])
    assert draw_plan(system, workload="service", profile=plan.profile, seed=0) == plan


@pytest.mark.parametrize("nodes", [2, 3, 5])
def test_two_minorities_drop_out_and_the_first_has_the_first_node(draw, nodes):
    for plan in draw(style=CLASSIC, nodes=nodes, faults="partition"):
        first, second = (set(each.sides[1]) for each in long_outages(plan))
        assert "n1" in first
        assert first.isdisjoint(second)
        assert len(first) == len(second) == max(1, (nodes - 1) // 2)


@pytest.mark.parametrize("nodes", [3, 4, 5])
def test_only_nodes_that_crash_carry_a_write_into_the_next_majority(draw, nodes):
    for plan in draw(style=CLASSIC, seeds=(8, 30), nodes=nodes):
        before, crash, after = plan.faults[:3]
        assert len(before.sides[0]) == len(after.sides[0]) > nodes / 2
        assert set(before.sides[0]) & set(after.sides[0]) == set(crash.nodes)
        assert before.at_ns + before.undo_after_ns == crash.at_ns == after.at_ns
        assert before.at_ns < plan.operations[0].at_ns < crash.at_ns
        assert plan.operations[0].action in {"put", "append"}


@pytest.mark.parametrize("nodes", [1, 3])
def test_all_nodes_crash_right_after_a_write_if_no_other_fault_is_allowed(draw, nodes):
    for plan in draw(style=CLASSIC, nodes=nodes, faults="crash"):
        (crash,) = plan.faults
        assert crash.nodes == plan.node_ids
        assert crash.cause in {"kill", "halt"}
        assert TIMING.latency_ns < crash.at_ns - drop_retries(plan)[-1].at_ns < 5 * TIMING.latency_ns


@pytest.mark.parametrize("faults", ["power-loss", "power-loss,disk-slow"])
def test_some_power_losses_follow_a_write_at_once(draw, faults):
    plans = draw(style=CLASSIC, seeds=range(4, 50, 11), nodes=1, faults=faults, actions="get,put")
    plain = [plan for plan in plans if len(plan.faults) == 1]
    assert plain
    for plan in plain:
        (crash,) = plan.faults
        last = [each for each in drop_retries(plan) if each.at_ns < crash.at_ns][-1]
        assert (crash.fault, crash.cause, last.action) == ("crash", "power-loss", "put")
        assert TIMING.latency_ns < crash.at_ns - last.at_ns < 5 * TIMING.latency_ns


def test_a_write_is_read_during_its_stalled_sync_before_the_power_fails(draw):
    plans = draw(style=CLASSIC, nodes=1, faults="power-loss,disk-slow", actions="get,put")
    stalled = [plan for plan in plans if plan.faults[0].fault == "disk-slow"]
    assert stalled
    for plan in stalled:
        slow, crash = plan.faults
        write, read = (each for each in plan.operations if slow.at_ns <= each.at_ns < crash.at_ns)
        assert (write.action, read.action, read.key) == ("put", "get", write.key)
        assert read.client != write.client
        assert write.at_ns + slow.amount_ns >= crash.at_ns


def test_a_write_is_read_between_a_kill_and_a_power_loss(draw):
    plans = draw(style=CLASSIC, seeds=range(4, 200, 11), nodes=1, faults="power-loss", actions="get,put")
    killed = [plan for plan in plans if len(plan.faults) == 2]
    assert {plan.faults[0].on.k for plan in killed} == {1, 2, 3, 4}
    for plan in killed:
        kill, crash = plan.faults
        between = [each for each in plan.operations if kill.armed_ns <= each.at_ns < crash.at_ns]
        assert [each.action for each in between] == ["put", "get", "get"]
        assert (kill.cause, between[0].at_ns) == ("kill", kill.armed_ns)


def test_only_a_plan_with_resets_loses_the_reply_to_a_write(draw):
    plans = draw(style=CLASSIC, seeds=range(12), nodes=1, faults="partition,reset", actions="get,put")
    assert {"resets" in plan.settings for plan in plans} == {False, True}
    for plan in plans:
        (cut,) = plan.faults
        assert (cut.messages == ("data",)) == ("resets" in plan.settings)
        if cut.messages:
            (write,) = (each for each in plan.operations if each.at_ns == cut.at_ns)
            assert (write.action, cut.sides) == ("put", (("n1",), (f"c{write.client}",)))
            assert write.timeout_ns > RETRANSMIT_MIN_NS


def test_a_single_node_that_may_not_crash_loses_a_client(draw):
    for plan in draw(style=CLASSIC, nodes=1, faults="partition"):
        assert [each.sides for each in plan.faults] == [(("n1",), ("c1",))]
