"""Replies that a client cannot decode withhold a pass, unless a fault or a start explains them."""

import pytest
from service_runs import SECOND, results, run

from upheld import Fault, Undecided, Upheld
from upheld.claims.services.exceptions import unless_garbled
from upheld.harness.plan import PlannedOperation

pytestmark = pytest.mark.linux("runs simulated services")

KILL = Fault(fault="crash", cause="kill", at_ns=SECOND * 105 // 100, undo_after_ns=SECOND // 10)


@pytest.mark.parametrize(
    ("kind", "faults", "error", "expected"),
    [
        pytest.param("garbled", (), "JSONDecodeError", Undecided, id="garbled without a fault"),
        pytest.param("garbled", (KILL,), "JSONDecodeError", Undecided, id="garbled after a restart"),
        pytest.param("starting", (KILL,), "JSONDecodeError", Upheld, id="error page at each start"),
        pytest.param("slow", (KILL,), "JSONDecodeError", Upheld, id="cut off by a kill"),
        pytest.param("declining", (), "DeclinedError", Upheld, id="declined"),
    ],
)
def test_undecodable_replies(kind, faults, error, expected):
    reads = [PlannedOperation(0, number * SECOND // 4, "read") for number in range(1, 14)]
    result = run("garbling_store.py", *reads, settings={"kind": kind}, faults=faults, until_s=5)
    assert any(str(each).startswith(error) for each in results(result))
    assert isinstance(unless_garbled(Upheld(), result.evidence), expected)
