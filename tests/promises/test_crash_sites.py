"""A crash note contains the location of the exception, so the digests of saved runs depend on these labels."""

from contextlib import suppress
from importlib import import_module
from operator import attrgetter
from pathlib import Path

import pytest

import upheld
from upheld import Budget, Plan, Request, System, Variant, run_plan
from upheld.harness.plan import Phases
from upheld.harness.programs.protocol import Misbehaviour
from upheld.harness.simulator.kernel import locate_error
from upheld.harness.simulator.node_errors import SAVED_LOCATIONS
from upheld.impl.conformance.replies import require_reply
from upheld.impl.node import SECOND, Error
from upheld.impl.sequential import Lock, SequentialClient, SequentialNode


@pytest.mark.parametrize(
    ("how", "location"),
    [
        ("node-exited", "child.py:133"),
        ("not-started", "node.py:57"),
        ("unknown-destination", "node.py:100"),
        ("malformed-reply", "node.py:109"),
        ("malformed-message", "protocol.py:82"),
    ],
)
def test_a_protocol_violation_keeps_its_location(how, location):
    assert locate_error(Misbehaviour(how, "")) == location


@pytest.mark.parametrize(
    ("action", "reason"),
    [
        pytest.param(lambda _, out: out.send("n9", Request(1)), "LookupError at network.py:62", id="unknown address"),
        pytest.param(lambda _, out: out.send("n1", Request(1)), "NotImplementedError at sequential.py:92", id="handle"),
        pytest.param(lambda _, out: out.set_timer("own", 1), "KeyError at sequential.py:211", id="own timer"),
        pytest.param(lambda node, _: node.context.rng.choice([]), "ValueError at randomness.py:50", id="empty choice"),
        pytest.param(lambda node, _: Lock(node).release(), "RuntimeError at sequential.py:287", id="free lock"),
        pytest.param(lambda *_: require_reply("n1", Request(1), range(1)), "TypeError at replies.py:17", id="no reply"),
        pytest.param(lambda *_: require_reply("n1", Error(1, 0), range(1)), "ValueError at replies.py:22", id="id"),
        pytest.param(
            lambda _, out: out.send([], Request(1)),
            "TypeError at incarnation.py:Incarnation.send",
            id="without a label",
        ),
    ],
)
def test_an_exception_inside_upheld_has_a_fixed_label(action, reason):
    class Node(SequentialNode):
        async def start(self):
            action(self, self.out)

    variant = Variant(nodes=Node, client=SequentialClient, workloads={})
    system = System(name="faulty", variants={"reference": variant}, budget=Budget())
    phases = Phases(heal_ns=SECOND, quiet_ns=SECOND, final_ns=SECOND, end_ns=SECOND)
    run = run_plan(Plan(system="faulty", nodes=1, phases=phases), system)
    assert run.evidence.trace.of_kind("crash")[0].fact("why") == reason


@pytest.mark.parametrize(("key", "label"), SAVED_LOCATIONS.items())
def test_a_label_belongs_to_a_function_that_exists(key, label):
    function, package = key.split()[0], Path(upheld.__file__).parent
    paths = [path for name in ("harness", "impl") for path in (package / name).rglob(label.partition(":")[0])]
    # Another module of the same name may need a package that is not installed.
    paths = [path for path in paths if f"def {function.rpartition('.')[2]}(" in path.read_text(encoding="utf-8")]
    modules = [import_module(".".join(("upheld", *path.relative_to(package).with_suffix("").parts))) for path in paths]
    found = []
    for module in modules:
        with suppress(AttributeError):
            found.append(attrgetter(function)(module).__qualname__)
    assert function in found
