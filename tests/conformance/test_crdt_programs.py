"""The CRDT suites treat an adapter in a program as they treat the same adapter in this process."""

from __future__ import annotations

import json
import re
import sys
from collections.abc import Iterator
from pathlib import Path
from typing import Any

import pytest

from upheld.checkers.verdict import Refuted
from upheld.claims.conformance.catalog import suite_named
from upheld.claims.conformance.crdts.kinds import KINDS
from upheld.claims.conformance.loading import program_origin, suite_module
from upheld.harness.campaigns.determinism import check_program
from upheld.harness.programs.bridge.pool import forget_programs
from upheld.harness.simulator.run import run_plan
from upheld.harness.swarm import generate_plan
from upheld.histories.errors import UsageError
from upheld.usercode.loading import load_object

HERE = Path(__file__).parent
REFERENCES = [(kind.name, suite_named(f"crdt-{kind.name}").reference) for kind in KINDS]


@pytest.fixture(autouse=True)
def short_preflight_and_no_programs_left(monkeypatch: pytest.MonkeyPatch) -> Iterator[None]:
    monkeypatch.setattr("upheld.claims.conformance.crdts.preflight.REPEATS", 2)
    yield
    forget_programs()


def origin_of(kind: str, source: str, **hello: Any) -> str:
    command = [sys.executable, "hosted_crdts.py", source, json.dumps(hello)]
    return program_origin(suite_named(f"crdt-{kind}"), command, HERE)


def counter(name: str, **hello: Any) -> Any:
    suite = suite_module(origin_of("counter", f"hosted_crdts.py:{name}", **hello))
    suite.SYSTEM.variant("reference").trial(suite.SYSTEM)
    return suite


@pytest.mark.slow
@pytest.mark.parametrize(
    ("kind", "source", "mutants"),
    [
        pytest.param("text", dict(REFERENCES)["text"], (), id="text"),
        *(pytest.param(kind, source, (), id=kind, marks=pytest.mark.slow) for kind, source in REFERENCES[:-1]),
        pytest.param("map", dict(REFERENCES)["map"], ("merge-replaces",), id="mutant", marks=pytest.mark.slow),
        pytest.param("set", f"{HERE}/crdt_libraries.py:TaggedSet", (), id="operations", marks=pytest.mark.slow),
        pytest.param("map", f"{HERE}/crdt_libraries.py:NanosecondMap", (), id="clock", marks=pytest.mark.slow),
    ],
)
@pytest.mark.determinism
def test_a_program_makes_the_same_runs_as_its_adapter_in_python(kind: str, source: str, mutants: tuple[str]) -> None:
    hosted = suite_module(origin_of(kind, source))
    system, claims = suite_named(f"crdt-{kind}").build(hosted.SYSTEM.name, load_object(source))
    assert [each.not_applicable for each in hosted.CLAIMS] == [each.not_applicable for each in claims]
    for seed in range(2):
        plan = generate_plan(system, workload="rounds", seed=seed, mutants=mutants)
        assert generate_plan(hosted.SYSTEM, workload="rounds", seed=seed, mutants=mutants) == plan
        run = run_plan(plan, hosted.SYSTEM)
        assert run.evidence.trace.of_kind("edited")
        assert run.digest == run_plan(plan, system).digest


@pytest.mark.slow
@pytest.mark.parametrize(
    ("name", "error"),
    [
        ("RaisingCounter", "panic: negative amount (library.py:1)"),
        pytest.param("ExitingCounter", "exit: the program exited with status 7 (hosted_crdts)", marks=pytest.mark.slow),
    ],
)
@pytest.mark.determinism
def test_an_error_is_refuted_with_its_event_and_standard_error(name: str, error: str) -> None:
    suite = counter(name)
    plan = generate_plan(suite.SYSTEM, workload="rounds", seed=0)
    run = run_plan(plan, suite.SYSTEM)
    verdict = suite.CLAIMS[0].by.checker(run.evidence)
    assert isinstance(verdict, Refuted)
    assert verdict.anomaly.explanation[0] == f"The library must accept every call; `add` raised {error}."
    assert re.search(r'(?s)"method":"add".*process \d+ gives up', "\n".join(verdict.anomaly.explanation))
    assert run_plan(plan, suite.SYSTEM).digest == run.digest


@pytest.mark.slow
def test_only_values_must_be_equal_in_two_runs() -> None:
    origin = origin_of("counter", "hosted_crdts.py:Counter")
    system = suite_module(origin).SYSTEM
    check_program(generate_plan(system, workload="rounds", seed=0), system, origin)
    with pytest.raises(UsageError, match=r"in one run and .* in the next"):
        counter("CounterWithRandomStart")


@pytest.mark.slow
@pytest.mark.parametrize(
    ("name", "hello", "message"),
    [
        ("Counter", {"methods": None}, "invalid answer to `hello`.*methods"),
        ("Counter", {"transports": "states"}, "invalid answer to `hello`.*transports"),
        ("Counter", {"methods": ["create", "ad"]}, "no method 'ad'.*add"),
        ("Counter", {"methods": ["create", "value", "merge", "save", "load"]}, "has no method `add`"),
        ("Counter", {"methods": ["create", "value", "add", "merge"], "restarts": False}, "lists no method `save`"),
        ("Counter", {"delivry": "causal"}, "no attribute 'delivry'.*delivery"),
        ("Counter", {"delivery": ["causal"]}, "use one of 'any', 'fifo', 'causal'"),
        ("Counter", {"index_unit": "utf-16"}, "only these kinds have: text"),
        ("CounterWithoutCreate", {}, r"(?s)create\(1\) raised panic: no library.*Traceback"),
        ("CounterOfText", {}, "value must return a number"),
    ],
)
@pytest.mark.sampled
def test_a_mistake_in_the_program_is_a_usage_error(name: str, hello: dict[str, Any], message: str) -> None:
    with pytest.raises(UsageError, match=message):
        counter(name, **hello)


@pytest.mark.slow
def test_a_program_reads_the_slowed_clock() -> None:
    suite = suite_module(origin_of("register", f"{HERE}/crdt_libraries.py:RegisterThatKeepsTheFirstOfATie"))
    plan = generate_plan(suite.SYSTEM, workload="rounds", seed=54)
    assert plan.settings["clock_slowdown"] == 1000
    (converges,) = (claim for claim in suite.CLAIMS if claim.id == "crdt-register.converges")
    assert isinstance(converges.by.checker(run_plan(plan, suite.SYSTEM).evidence), Refuted)
