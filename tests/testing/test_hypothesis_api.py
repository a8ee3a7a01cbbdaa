"""A change in Hypothesis's private API is reported as such, before the user's code runs."""

import ast
import dataclasses
import sys
from pathlib import Path

import pytest
from hypothesis import configuration, control, core, reporting, stateful
from hypothesis import strategies as st

import upheld
from upheld import UsageError, stress
from upheld.harness.threads import hypothesis_api
from upheld.testing import ClusterMachine
from upheld.testing.machines import concurrent_test_case

MESSAGE = rf"has changed a private API that upheld uses .*pip install hypothesis=={hypothesis_api.TESTED_RELEASE}"


class Counting(stateful.RuleBasedStateMachine):
    @stateful.rule()
    def add(self):
        pass


class Cluster(ClusterMachine):
    system = "raft-kv"


class Cell:
    def put(self, value: complex) -> None:
        self.value = value


@pytest.fixture(autouse=True)
def unchecked():
    hypothesis_api.check_machine_api.cache_clear()
    hypothesis_api.check_cluster_api.cache_clear()


@pytest.mark.parametrize(
    ("owner", "name"),
    [(stateful, "RULE_MARKER"), (stateful, "MultipleResults"), (control, "BuildContext")],
)
def test_a_concurrent_machine_reports_a_missing_name(owner, name, monkeypatch):
    monkeypatch.delattr(owner, name)
    with pytest.raises(AssertionError, match=MESSAGE):
        concurrent_test_case(Counting)().runTest()
    with pytest.raises(UsageError, match=MESSAGE):
        stress(Counting)


@dataclasses.dataclass
class RenamedInvariant:
    function: object
    preconditions: object
    check_during_init: dataclasses.InitVar[bool]


@pytest.mark.parametrize(
    ("owner", "name", "value"),
    [
        pytest.param(st, "runner", st.nothing, id="runner"),
        pytest.param(stateful, "Invariant", RenamedInvariant, id="field of an invariant"),
        pytest.param(hypothesis_api, "_SEED", "_former_name", id="seed"),
        pytest.param(hypothesis_api, "_DIGEST", "_former_name", id="digest"),
        pytest.param(hypothesis_api, "_CONSTANTS_SOURCE", "_former_name", id="constants"),
    ],
)
def test_a_change_that_would_raise_nothing_is_reported_too(owner, name, value, monkeypatch):
    monkeypatch.setattr(owner, name, value)
    with pytest.raises(UsageError, match=MESSAGE):
        stress(Counting)


@pytest.mark.parametrize(
    ("owner", "name"),
    [(core, "encode_failure"), (reporting, "with_reporter"), (stateful.RuleBasedStateMachine, "check_invariants")],
)
def test_a_cluster_machine_reports_a_missing_name(owner, name, monkeypatch):
    monkeypatch.delattr(owner, name)
    with pytest.raises(UsageError, match=MESSAGE):
        Cluster.run()


@pytest.mark.parametrize("arguments", [{}, {"value": st.integers()}], ids=["annotation", "strategy"])
def test_sampling_reports_a_missing_name(arguments, monkeypatch):
    monkeypatch.delattr(configuration, "storage_directory")
    with pytest.raises(UsageError, match=f"^Hypothesis .*{MESSAGE}"):
        stress(Cell, arguments=arguments)


def test_the_tested_release_is_the_one_that_tox_pins(pytestconfig):
    assert f"=={hypothesis_api.TESTED_RELEASE}}}" in pytestconfig.inipath.read_text(encoding="utf-8")


@pytest.mark.slow
def test_no_other_module_imports_private_modules_of_hypothesis():
    public = {"hypothesis", "hypothesis.errors", "hypothesis.stateful", "hypothesis.strategies"}
    package = Path(upheld.__file__).parent
    importers = set()
    for path in (*package.glob("harness/**/*.py"), *package.glob("testing/**/*.py"), *package.glob("claims/**/*.py")):
        text = path.read_text(encoding="utf-8")
        if "hypothesis" not in text:
            continue
        for node in ast.walk(ast.parse(text)):
            if isinstance(node, ast.ImportFrom) and f"{node.module}.".startswith("hypothesis."):
                modules = {node.module, *(f"{node.module}.{each.name}" for each in node.names)} & sys.modules.keys()
                if not modules <= public:
                    importers.add(path.name)
    assert importers == {"hypothesis_api.py"}
