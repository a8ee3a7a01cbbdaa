"""The simulator skips the attempts at a write that follow its first success."""

from importlib import import_module

import pytest

from upheld import run_plan
from upheld.harness.plan import Fault, PlannedOperation, parse_plan, write_plan
from upheld.impl.node import MS

toys = import_module("toys")

FIRST_20_MS = Fault(fault="crash", at_ns=0, undo_after_ns=20 * MS, nodes=("n1",))


@pytest.mark.parametrize(
    ("attempts", "faults", "expected"),
    [
        pytest.param([(0, 10, 1), (0, 50, 1), (1, 90, 1)], [], [0], id="a success ends the attempts of all clients"),
        pytest.param([(0, 10, 1), (0, 50, 1), (1, 90, 1)], [FIRST_20_MS], [0, 1], id="a timeout does not"),
        pytest.param([(0, 10, 1), (1, 10, 1), (0, 50, 1)], [], [0, 1], id="concurrent attempts are all made"),
        pytest.param([(0, 10, 1), (0, 50, 2), (0, 90, 2)], [], [0, 1], id="writes are independent"),
        pytest.param([(0, 10, 0), (0, 50, 0), (0, 90, 1)], [], [0, 1, 2], id="zero marks no attempt"),
    ],
)
def test_attempts_end_at_the_first_success(attempts, faults, expected):
    operations = tuple(
        PlannedOperation(client, at_ms * MS, "add", argument=index, node="n1", timeout_ns=30 * MS, attempt_of=number)
        for index, (client, at_ms, number) in enumerate(attempts)
    )
    plan = parse_plan(write_plan(toys.plan_of(*faults, operations=operations)))
    history = run_plan(plan, toys.COUNTERS).evidence.history
    assert [each.argument for each in history.operations] == expected
