"""An invalid effect raises at the user's call, even if it would have to wait for a sync."""

import pytest

from upheld import Budget, Plan, Request, System, Variant, run_plan
from upheld.harness.plan import Disk, Phases
from upheld.histories.errors import UsageError
from upheld.impl.node import SECOND
from upheld.impl.sequential import SequentialClient


def run_after_sync(action):
    class Node:
        def __init__(self, context):
            pass

        def on_start(self, out):
            out.sync()
            action(out)

    variant = Variant(nodes=Node, client=SequentialClient, workloads={})
    system = System(name="faulty", variants={"reference": variant}, budget=Budget())
    phases = Phases(SECOND, SECOND, SECOND, SECOND)
    return run_plan(Plan(system="faulty", nodes=1, disks={"*": Disk(sync_ns=1_000)}, phases=phases), system)


@pytest.mark.parametrize(
    "action",
    [
        pytest.param(lambda out: out.send(Request(1), "n1"), id="swapped"),
        pytest.param(lambda out: out.send("n9", Request(1)), id="unknown"),
        pytest.param(lambda out: out.send([], Request(1)), id="unhashable"),
    ],
)
def test_a_wrong_address_crashes_the_node_at_the_call(action):
    run = run_after_sync(action)
    assert run.errors[0].location == f"test_call_sites.py:{action.__code__.co_firstlineno}"
    assert run.evidence.trace.of_kind("crash")[0].time == 0


@pytest.mark.parametrize(
    "action",
    [
        pytest.param(lambda out: out.send("n1", {}), id="message"),
        pytest.param(lambda out: out.set_timer("tick", 0.5), id="delay"),
        pytest.param(lambda out: out.store("log", []), id="value"),
    ],
)
def test_a_usage_error_names_the_call(action):
    with pytest.raises(UsageError, match=f"test_call_sites.py:{action.__code__.co_firstlineno}:"):
        run_after_sync(action)
