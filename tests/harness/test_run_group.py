"""A run that ended too early for its checker is made again, with more time before its final phase."""

from __future__ import annotations

from functools import partial
from importlib import import_module

import pytest

from upheld.checkers.verdict import Undecided, Upheld, Verdict
from upheld.harness.campaigns.run_group import Property, RunGroup
from upheld.harness.plan import Phases, PlannedOperation
from upheld.histories.evidence import Evidence
from upheld.impl.node import MS, SECOND

toys = import_module("toys")
PLAN = toys.plan_of(operations=[PlannedOperation(0, at, "add", argument=at) for at in (1, 800 * MS)])


def patient(evidence: Evidence, until_ns: int) -> Verdict:
    """Wants to see an operation that was invoked in the last fifth of a run of that length."""
    latest = max(operation.invoked_ns or 0 for operation in evidence.history.operations)
    return Upheld() if latest >= until_ns - SECOND // 5 else Undecided("too early", until_ns=until_ns)


@pytest.mark.parametrize("until_ns", [SECOND, 3 * SECOND])
def test_the_final_phase_comes_later_and_all_before_it_stays(until_ns: int) -> None:
    asked = Property(claim="patient", checker=partial(patient, until_ns=until_ns))
    group = RunGroup(
        system=toys.COUNTERS,
        variant="reference",
        workload="adding",
        profile="calm",
        properties=(asked,),
    )
    run, verdict = group.decide(asked, group.run(PLAN))
    assert isinstance(verdict, Upheld)
    assert run.plan.phases == Phases(600 * MS, 700 * MS, until_ns - 200 * MS, until_ns)
    assert [operation.at_ns for operation in run.plan.operations] == [1, until_ns - 200 * MS]
