"""A run that ended too early for its checker is made again, with more time before its final phase."""

from __future__ import annotations

from functools import partial
from importlib import import_module

import pytest
from msgspec.structs import replace

from upheld.checkers.runs.progress import Progress
from upheld.checkers.verdict import Undecided, Upheld, Verdict, verdict_name
from upheld.harness.campaigns.properties import Property
from upheld.harness.campaigns.run_group import RunGroup
from upheld.harness.plan import Delay, Link, Phases, PlannedOperation
from upheld.harness.simulator.run import Run
from upheld.histories.evidence import Evidence
from upheld.impl.node import MS, SECOND

toys = import_module("toys")
PLAN = toys.plan_of(operations=[PlannedOperation(0, at, "add", argument=at) for at in (1, 800 * MS)])


def patient(evidence: Evidence, until_ns: int) -> Verdict:
    """Wants to see an operation that was invoked at that time or later."""
    latest = max(operation.invoked_ns or 0 for operation in evidence.history.operations)
    return Upheld() if latest >= until_ns else Undecided("too early", until_ns=until_ns)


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
    run, verdict = group.judge.decide(asked, group.judge.run(PLAN))
    assert isinstance(verdict, Upheld)
    assert run.plan.phases == Phases(600 * MS, 700 * MS, until_ns, until_ns + 200 * MS)
    assert [operation.at_ns for operation in run.plan.operations] == [1, until_ns]


@pytest.mark.parametrize(
    ("link", "expected"),
    [
        pytest.param(Link(delay=Delay("constant", 40 * MS, 40 * MS)), "upheld", id="slower than the client timeout"),
        pytest.param(Link(loss=1.0), "refuted", id="never answers"),
    ],
)
def test_claims_share_a_run_that_repeats_the_requests_that_were_cut_off(link: Link, expected: str) -> None:
    claims = tuple(Property(claim=name, checker=Progress(bound=SECOND)) for name in "ab")
    group = RunGroup(system=toys.COUNTERS, variant="reference", workload="adding", profile="calm", properties=claims)
    first = group.judge.run(replace(PLAN, links={"*": link}, client_timeout_ns=50 * MS))
    extended: list[Run] = []
    assert [verdict_name(group.judge.decide(each, first, extended)[1]) for each in claims] == [expected, expected]
    (longer,) = extended
    *earlier, retry = longer.evidence.history.operations
    assert earlier == list(first.evidence.history.operations)
    assert (retry.action, retry.argument) == ("add", 800 * MS)
