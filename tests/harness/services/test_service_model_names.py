"""Every name of `upheld list models` works where upheld makes the calls, or the error says what to use instead."""

import re
from pathlib import Path

import pytest
from msgspec.structs import replace

from upheld import (
    Refuted,
    Service,
    SimulatedCluster,
    Undecided,
    Upheld,
    UsageError,
    exercise,
    generate_plan,
    run_plan,
    stress,
)
from upheld.checkers.inference.named_checkers import NAMED_CHECKERS, SET_CHECKERS
from upheld.claims.registry import load
from upheld.claims.services.loading import _build
from upheld.harness.campaigns.properties import Property
from upheld.harness.campaigns.run_group import RunGroup
from upheld.harness.plan import Phases, PlannedOperation
from upheld.harness.services.campaign.tactics import planner_of
from upheld.specs.objects import MODELS

GOSSIP = Path(__file__).resolve().parent / "programs" / "gossip.py"
simulates = pytest.mark.linux("runs simulated services")


def planned_actions(**options):
    service = Service(lambda _: None, lambda *_: None, **options)
    planner = planner_of(_build(service, "store", "store.py:SERVICE")["SYSTEM"])
    return {each.action for each in planner.sample_plan({}).operations}


def test_the_list_has_only_models_and_checkers(upheld):
    listed = [line.split()[0] for line in upheld("list", "models").out.splitlines()[1:] if line[:1].strip()]
    assert listed == [*MODELS, *NAMED_CHECKERS]


@pytest.mark.parametrize("name", MODELS)
def test_a_service_takes_each_model(name):
    actions = planned_actions(model=name, initial={"a": 5, "b": 5} if name == "bank" else None)
    assert actions
    assert actions <= MODELS[name].actions


@pytest.mark.parametrize("name", SET_CHECKERS)
def test_a_service_takes_the_checkers_of_sets(name):
    assert planned_actions(model=name) == {"add", "read"}


@pytest.mark.parametrize("name", [name for name in NAMED_CHECKERS if name not in SET_CHECKERS])
def test_a_service_is_told_of_a_substitute_that_works(name):
    with pytest.raises(UsageError, match=f"{name} is a checker") as raised:
        planned_actions(model=name)
    options = dict(re.findall(r'the (model|consistency) "(.*?)"', str(raised.value)))
    assert planned_actions(**options) <= MODELS[options["model"]].actions


@pytest.mark.parametrize("name", NAMED_CHECKERS)
def test_the_other_worlds_name_the_same_substitute(upheld, name):
    advice = f"here, use {NAMED_CHECKERS[name].substitute}"
    with pytest.raises(UsageError, match=re.escape(advice)):
        exercise(lambda _: None, name)
    with pytest.raises(UsageError, match=re.escape(advice)):
        stress(set, model=name)
    result = upheld("live", "--start", "server {port}", "--client", "client.py:ask", "--model", name)
    assert result.status == 2
    assert advice in " ".join(result.err.split())


@pytest.mark.parametrize(
    ("options", "message"),
    [
        ({"consistency": "causal"}, 'takes no `consistency`; omit it, or use the model "set"'),
        ({"initial": [1]}, "takes no `initial`"),
        ({"actions": "add,remove"}, "the checker set-full has no action 'remove'"),
    ],
)
def test_a_checker_rejects_the_options_that_it_would_ignore(options, message):
    with pytest.raises(UsageError, match=message):
        planned_actions(model="set-full", **options)


def decide(name):
    loaded = load(f"{GOSSIP}:{name}")
    prop = Property(claim="claim", checker=loaded.claims[0].by.checker)
    group = RunGroup(system=loaded.system, properties=(prop,), variant="reference", workload="service", profile="calm")
    run, verdict = group.judge.decide(
        prop, group.judge.run(generate_plan(loaded.system, workload="service", profile="calm"))
    )
    return run.plan.phases.final_ns - run.plan.phases.heal_ns, verdict


@simulates
@pytest.mark.slow
@pytest.mark.parametrize("checker", ["SET_FULL", "JEPSEN_SET"])
def test_replicas_have_as_long_to_converge_as_with_eventual_consistency(checker):
    waited_ns, verdict = decide(f"SLOW_{checker}")
    assert isinstance(verdict, Upheld)
    assert waited_ns == decide("SLOW")[0]

    _, verdict = decide(f"SILENT_{checker}")
    assert isinstance(verdict, Refuted)
    assert verdict.anomaly.kind == "lost-element"


@simulates
@pytest.mark.slow
@pytest.mark.parametrize("name", ["SLOW_SET_FULL", "SLOW_JEPSEN_SET"])
def test_a_last_read_that_is_not_final_may_lag(name):
    """A shrunk plan may have no final reads, and must not refute a correct service."""
    second = 10**9
    loaded = load(f"{GOSSIP}:{name}")
    add = PlannedOperation(0, second, "add", None, 1, "n1")
    read = PlannedOperation(0, 2 * second, "read", None, None, "n2")
    plan = replace(
        generate_plan(loaded.system, workload="service", profile="calm"),
        operations=(add, replace(read, node="n1"), read),
        phases=Phases(3 * second, 4 * second, 30 * second, 31 * second),
    )
    evidence = run_plan(plan, loaded.system).evidence
    assert [each.result for each in evidence.history.operations] == [None, (1,), ()]
    assert isinstance(loaded.claims[0].by.checker(evidence), Undecided)


@simulates
@pytest.mark.slow
@pytest.mark.parametrize(("name", "expected"), [("SLOW_SET_FULL", "upheld"), ("SILENT_JEPSEN_SET", "refuted")])
def test_a_script_is_decided_by_its_final_reads(name, expected):
    with SimulatedCluster(f"{GOSSIP}:{name}") as cluster:
        cluster.call("add", None, 1, at="n1")
        assert cluster.call("read", at="n1") == [1]
        assert cluster.call("read", at="n2") == []
        assert cluster.check().verdict == "undecided"
        cluster.finish()
        assert cluster.check().verdict == expected
