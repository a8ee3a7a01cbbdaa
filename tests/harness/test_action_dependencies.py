"""For every model, the calls for a subset of its actions do not depend on the other actions."""

from collections.abc import Mapping
from itertools import combinations, islice
from random import Random

import pytest

from upheld import UsageError
from upheld.harness.randomness import SeededRng, stream
from upheld.harness.services.plans.operations import draw_operations
from upheld.harness.system import Stage
from upheld.histories.values import freeze
from upheld.impl.node import SECOND
from upheld.specs.objects import MODELS
from upheld.specs.workloads import plannable_workload, workload_for
from upheld.specs.workloads.planning import planned_calls, planned_final_reads, planned_opening
from upheld.specs.workloads.short import ShortPrograms

STAGE = Stage(
    nodes=("n1",),
    clients=2,
    begin_ns=0,
    heal_ns=SECOND,
    quiet_ns=2 * SECOND,
    final_ns=3 * SECOND,
    settings={},
    intensity=40,
)


def model_named(name):
    return MODELS[name](freeze({"a": 5, "b": 5})) if name == "bank" else MODELS[name]()


def subsets(actions):
    """Return all proper subsets. Of many actions, return only those that omit one or two."""
    sizes = range(1 if len(actions) <= 5 else len(actions) - 2, len(actions))
    return [frozenset(each) for size in sizes for each in combinations(sorted(actions), size)]


def needed_actions(name, call):
    """Return the actions without which a call makes no sense. This does not use the models' declarations."""
    needed = {call.action}
    if call.action == "release":
        needed.add("acquire")
    if (name, call.action) == ("blocking-queue", "dequeue"):
        needed.add("enqueue")
    fields = call.argument if isinstance(call.argument, Mapping) else {}
    if call.action == "revoke" or "lease" in fields:
        needed.add("grant")
    return needed


def all_calls(model, actions):
    """Return the calls of the opening, of a service, of short programs and of a plan for real servers."""
    rng = SeededRng(stream(0, "calls"))
    workload = workload_for(model, actions)
    calls = [each.call for each in planned_opening(workload, can_wait=True).calls]
    calls += draw_operations(model, actions, STAGE, rng, (), has_final_writes=True)
    programs = ShortPrograms(model, sorted(actions), takes_any_call=True)
    calls += [call for program, reads in programs.sequential() for call in (*program, *reads)]
    if planned := plannable_workload(model, actions):
        steps = list(islice(planned_calls(planned, Random(0).randrange), 50))
        calls += [*steps, *planned_final_reads(planned, steps)]
    return calls


CASES = [(name, actions) for name, model in MODELS.items() for actions in subsets(model.actions)]
REJECTED = {
    "versioned-kv": lambda actions: "revoke" in actions and "grant" not in actions,
    "blocking-queue": lambda actions: "dequeue" in actions and "enqueue" not in actions,
}


@pytest.mark.parametrize(("name", "actions"), CASES, ids=[f"{name}: {','.join(sorted(each))}" for name, each in CASES])
@pytest.mark.sampled
def test_no_call_depends_on_an_omitted_action(name, actions):
    model = model_named(name)
    if REJECTED.get(name, lambda actions: actions == {"release"})(actions):
        with pytest.raises(UsageError, match=r"depend on (\w+); add \1 to the actions"):
            workload_for(model, actions)
        return
    calls = all_calls(model, actions)
    assert set().union(*(needed_actions(name, call) for call in calls)) == actions


def test_all_actions_bring_leases():
    model = MODELS["versioned-kv"]()
    needed = [needed_actions(model.name, call) for call in all_calls(model, model.actions)]
    assert {"put", "grant"} in needed
