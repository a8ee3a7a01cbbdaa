"""A run of upheld is held against a protocol as the file of its trace is."""

from __future__ import annotations

import re
from dataclasses import replace

import pytest

from upheld.checkers.traces.logs import notes
from upheld.checkers.traces.refines import Refines
from upheld.checkers.traces.runs import check_logs
from upheld.checkers.verdict import verdict_name
from upheld.claims.sharding.transactions import SYSTEM
from upheld.harness.simulator.run import run_plan
from upheld.harness.swarm import generate_plan
from upheld.specs.maps.two_phase import MAP


@pytest.mark.parametrize(("mutants", "expected"), [((), "upheld"), (("ignores-one-vote",), "refuted")])
def test_a_run_is_judged_as_its_trace_is(mutants: tuple[str, ...], expected: str) -> None:
    plan = generate_plan(SYSTEM, workload="transactions", seed=0, mutants=mutants)
    evidence = run_plan(plan, SYSTEM).evidence
    verdict = Refines(MAP)(evidence)
    assert verdict_name(verdict) == expected
    other = check_logs(MAP, {"trace": notes(evidence.trace)})
    if expected == "refuted":  # only a run has notes to cite
        assert [note.kind for note in verdict.anomaly.facts] == ["concluded"]
        verdict = replace(verdict, anomaly=replace(verdict.anomaly, facts=()))
    place = re.compile(r"\(trace, \w+ \d+\)")  # Refines names the line of the saved trace
    assert place.sub("", repr(verdict)) == place.sub("", repr(other))
