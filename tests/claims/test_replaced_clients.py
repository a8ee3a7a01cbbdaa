"""A client that is replaced begins a new session in campaigns, scripts and schedules, unless its variant says otherwise."""

from __future__ import annotations

import json
import runpy
from pathlib import Path

import pytest

from upheld import SimulatedCluster, run_plan
from upheld.harness.plan import Fault, Phases, Plan, PlannedOperation
from upheld.histories.event import Kind
from upheld.impl.node import SECOND

STORE = """
from functools import partial
from upheld import *

class Call(Request, frozen=True):
    key: str
    value: int | None

class Answer(Reply, frozen=True):
    value: int | None = None

class Store(SequentialNode):
    def __init__(self, context):
        super().__init__(context)
        self.values = {}

    async def handle(self, sender, message):
        if message.value is not None:
            self.values[message.key] = message.value
        self.out.send(sender, Answer(message.msg_id, self.values.get(message.key) if message.value is None else None))

class Sticky(SequentialClient):
    node = None

    async def perform(self, invocation):
        self.node = self.choose(invocation.node or self.context.peers[0])
        if invocation.key == "crash":
            raise Crash
        reply = await self.call(self.node, Call(0, str(invocation.key), invocation.argument))
        return ("ok", reply.value) if isinstance(reply, Answer) else refusal(reply)

    def choose(self, node):
        return self.node or node

class Roaming(Sticky):
    def choose(self, node):
        return node

class Crash(Exception):
    pass

VARIANT = Variant(nodes=Store, workloads={"usual": GetsAndPuts(keys_max=1)}, OPTIONS)
SYSTEM = System(name="sticky", variants={"reference": VARIANT}, budget=Budget(faults=frozenset({"loss"})), sizes=(2,))
BY = Trials(on_history(Consistent("read-your-writes")), system="sticky", workload="usual", faults="storm")
CLAIMS = (Claim(id="sticky.read_your_writes", statement="A client reads its own writes.", by=BY),)
CALLS = (Invocation("put", "x", 1, "n1"), Invocation("get", "x", node="n2"), Invocation("get", "x", node="n2"))
SCOPES = (Scope(name="three", clients=[CALLS]),)
"""

CASES = pytest.mark.parametrize(
    ("options", "verdict"),
    [
        pytest.param("client=Sticky", "upheld", id="class"),
        pytest.param("client=partial(Sticky)", "upheld", id="partial"),
        pytest.param("client=lambda context: Sticky(context)", "upheld", id="factory"),
        pytest.param("client=Sticky, keeps_sessions=True", "refuted", id="sessions are declared to continue"),
        pytest.param("client=Roaming", "refuted", id="a client moves within its session"),
    ],
)
STATUS = {"upheld": 0, "refuted": 1}


def write_store(options: str) -> str:
    Path("sticky.py").write_text(STORE.replace("OPTIONS", options))
    return "sticky.py"


@pytest.mark.slow
@CASES
def test_a_campaign(upheld, options, verdict):
    done = upheld("run", write_store(options), "--runs", "20", "--executor", "inline")
    assert done.status == STATUS[verdict], done


@CASES
def test_every_schedule(upheld, options, verdict):
    done = upheld("exhaust", write_store(options))
    assert done.status == STATUS[verdict], done


@CASES
def test_a_script_and_its_replay(upheld, options, verdict):
    with SimulatedCluster(write_store(options)) as cluster:
        cluster.call("put", "x", 1, at="n1", client="ann")
        cluster.crash("n1")
        assert cluster.start("get", "x", client="ann").wait().outcome == "info"
        cluster.restart("n1")
        cluster.call("put", "y", 2, at="n2", client="ann")
        cluster.call("get", "x", at="n2", client="ann")
        cluster.call("get", "y", at="n1", client="ann")
        assert cluster.check("read-your-writes").verdict == verdict
    assert list(run_plan(cluster.plan, cluster.system).evidence.history) == list(cluster.history)
    assert upheld("replay", cluster.save("runs"), "--exact").status == STATUS[verdict]


@pytest.mark.parametrize(("key", "session"), [("x", 0), ("crash", "0.2")])
def test_the_sessions_of_a_shared_client_end_only_if_it_is_replaced(upheld, key, session):
    system = runpy.run_path(write_store('client=Sticky, front="one"'))["SYSTEM"]
    operations = (PlannedOperation(0, 1, "get", key), PlannedOperation(0, 1, "get", "x"))
    faults = (Fault(fault="crash", at_ns=0, nodes=("n1",)),)
    phases = Phases(*[5 * SECOND] * 4)
    plan = Plan(system="sticky", nodes=2, front="one", operations=operations, faults=faults, phases=phases)
    first, second = run_plan(plan, system).evidence.history.operations
    assert (first.outcome, second.session) == (Kind.INFO, session)


@pytest.mark.slow
@pytest.mark.parametrize(
    "command", [("run", "--runs", "20", "--executor", "inline"), ("exhaust",)], ids=["run", "exhaust"]
)
@pytest.mark.parametrize(
    ("options", "is_outdated"),
    [
        pytest.param("client=Sticky, keeps_sessions=True", True, id="the failure needed the earlier sessions"),
        pytest.param("client=Roaming", False, id="the bug was fixed"),
    ],
)
def test_a_failure_of_format_1_does_not_pass_merely_because_sessions_end(upheld, command, options, is_outdated):
    assert upheld(command[0], write_store(options), *command[1:]).status == 1
    path = Path("runs/latest/plan.json").resolve()
    plan = json.loads(path.read_text())
    del plan["expect"]["code"], plan["expect"]["runtime"]
    Path("later.py").write_text(STORE.replace("OPTIONS", "client=Sticky"))
    plan["module"] = plan["module"].replace("sticky.py", "later.py")
    path.write_text(json.dumps({**plan, "upheld": 1}))
    replayed = json.loads(upheld("replay", path, "--exact", "--json").out)
    assert bool(replayed["outdated"]) == is_outdated
    assert replayed["verdict"] == "undecided" or not is_outdated
