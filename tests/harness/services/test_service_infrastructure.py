"""Faults reach an infrastructure node only through its links, and the other nodes get them instead."""

from collections import Counter
from dataclasses import replace
from pathlib import Path

import pytest
from msgspec.structs import replace as replace_fields
from service_plans import draw_plan, draw_with_timing

from upheld import Fault, Plan, Service, UsageError, run_plan
from upheld.claims.registry import load
from upheld.claims.services.loading import _build
from upheld.harness.faults.crash_causes import POWER_LOSS
from upheld.harness.faults.infrastructure import NETWORK_KINDS, spare_infrastructure
from upheld.harness.plan import Occurrence
from upheld.harness.services.plans.faults import RESET, SUPPORTED, fault_kinds
from upheld.harness.services.plans.probing import ServiceTiming
from upheld.harness.services.plans.rotation import CLASSIC_OUTAGES, TURNS
from upheld.harness.shrinking.failure import Preconditions, find_spared
from upheld.harness.simulator.checks import check_plan
from upheld.harness.styles import STYLES
from upheld.impl.node import MS, SECOND
from upheld.testing.cluster_machine import _list_faults

ALL_FAULTS = ",".join([*SUPPORTED, POWER_LOSS, RESET])
ALL_STYLES = ["", TURNS, CLASSIC_OUTAGES, *STYLES]
STORE = Service(lambda _: None, lambda *_: None)
ORIGIN = f"{Path(__file__).resolve().parent / 'programs' / 'spared_store.py'}:SERVICE"


def system_of(**options):
    return _build(replace(STORE, **options), "store", f"{__file__}:STORE")["SYSTEM"]


@pytest.fixture
def draw():
    timing = ServiceTiming(startup_ns=SECOND, latency_ns=10 * MS, scale_ns=2 * SECOND)

    def draw_faults(style, seeds=range(12), **options):
        system = system_of(**options)
        arguments = {"workload": "service", "profile": ALL_FAULTS}
        plans = [draw_with_timing(system, timing, seed=seed, style=style, **arguments) for seed in seeds]
        for plan in plans:
            check_plan(plan, system)
        return [fault for plan in plans for fault in plan.faults]

    return draw_faults


@pytest.mark.slow
@pytest.mark.parametrize(
    ("nodes", "infrastructure", "others"),
    [(3, "n1", {"n2", "n3"}), (2, "n2", {"n1"}), (5, "n1,n4", {"n2", "n3", "n5"})],
)
def test_no_style_aims_at_infrastructure(draw, nodes, infrastructure, others):
    victims = set()
    for style in ALL_STYLES:
        for fault in draw(style, nodes=nodes, infrastructure=infrastructure):
            if fault.fault not in NETWORK_KINDS:
                victims.update(fault.nodes or [fault.on.node if fault.on else "*"])
    assert victims == others


@pytest.mark.slow
@pytest.mark.parametrize("style", ["", TURNS, CLASSIC_OUTAGES, "dense"])
def test_plans_have_about_as_many_faults_as_without_the_option(draw, style):
    before, after = (draw(style, range(40), infrastructure=nodes) for nodes in ((), "n1"))
    assert len(after) > 0.75 * len(before)
    assert {each.fault for each in after} == {each.fault for each in before}


@pytest.mark.parametrize("style", [TURNS, CLASSIC_OUTAGES])
def test_outages_hit_each_worker_and_cut_off_the_database(draw, style):
    faults = draw(style, infrastructure="n1", targets="n2,n3")
    assert {node for each in faults if each.fault == "pause" for node in each.nodes} == {"n2", "n3"}
    assert {each.sides[-1] for each in faults if each.sides} >= {("n1",), ("n2",), ("n3",)}


@pytest.mark.parametrize(
    ("target", "aimed"),
    [
        pytest.param({}, {"nodes": ("n2",)}, id="all nodes"),
        pytest.param({"nodes": ("leader",)}, {"nodes": ("n2",)}, id="leader"),
        pytest.param({"nodes": ("n1", "n2")}, {"nodes": ("n2",)}, id="both"),
        pytest.param({"on": Occurrence("*", "send", 3)}, {"on": Occurrence("n2", "send", 3)}, id="event on any node"),
    ],
)
def test_a_fault_is_moved_and_shrinking_cannot_move_it_back(target, aimed):
    system = system_of(nodes=2, infrastructure="n1")
    plan = Plan(system="store", nodes=2, faults=(Fault(fault="pause", **target),))
    spared = spare_infrastructure(plan, ["n1"], ())
    assert spared.faults == (Fault(fault="pause", **aimed),)
    preconditions = Preconditions(infrastructure=find_spared(spared, system))
    assert preconditions.allows(spared)
    assert not preconditions.allows(plan)
    assert preconditions.allows(replace_fields(plan, faults=(Fault(fault="loss", **target),)))
    assert find_spared(plan, system) == ()
    assert system.variant("reference").never_crash == ("n1",)


def test_kinds_without_a_victim_are_dropped_or_refused():
    service = replace(STORE, nodes=1, infrastructure="n1")
    assert fault_kinds(service, "crash,pause,clocks,partition") == ("partition",)
    for profile in ("pause", "partition,power-loss", "partition,rot"):
        with pytest.raises(UsageError, match="all nodes are `infrastructure`"):
            fault_kinds(service, profile)


def test_the_state_machine_only_cuts_infrastructure_off():
    assert {kind for kind, *nodes in _list_faults(["n1", "n2", "n3"], ["n1"]) if "n1" in nodes} == {"partition", "cut"}


@pytest.mark.slow
def test_runs_leave_the_process_of_infrastructure_alone():
    system = load(ORIGIN).system
    events = Counter()
    for seed in range(11):
        run = run_plan(draw_plan(system, workload="service", profile=ALL_FAULTS, seed=seed), system)
        events.update(("crash", note.node) for note in run.evidence.trace.of_kind("crash"))
        for event in run.evidence.history.of("nemesis"):
            if event.action.removeprefix("undo-") not in NETWORK_KINDS:
                events.update((event.action, node) for node in event.value)
    assert {node for _, node in events} == {"n2", "n3"}
    assert {kind for kind, _ in events} > {"crash", "pause"}
