"""The suite `partitioning` accepts a correct ring, and finds each way in which a function can be wrong."""

from __future__ import annotations

import shutil
import sys
from pathlib import Path

import naive_rings
import pytest
from suite_checks import claims_of

import upheld
from upheld import Refuted, Undecided, Upheld, UsageError
from upheld.claims.conformance.catalog import suite_named
from upheld.claims.conformance.exceptions import with_exception_claim
from upheld.claims.conformance.loading import program_origin, suite_module
from upheld.claims.conformance.partitioning.measures import find_excess_movement, find_imbalance
from upheld.claims.conformance.partitioning.suites import REFERENCE
from upheld.conformance import Implementation
from upheld.harness.programs.bridge.pool import forget_programs
from upheld.harness.simulator.run import run_plan
from upheld.harness.swarm import generate_plan

SUITE = suite_named("partitioning")
MOVES = {"join_moves_little", "leave_moves_little"}
MODULO = {"same_in_every_process", "same_in_any_order", *MOVES}

PROGRAM = """
from host import serve

class Node:
    def __init__(self, start): pass
    def on_start(self, out): pass
    def on_message(self, sender, request, out):
        owners = [request["nodes"][hash(key) % len(request["nodes"])] for key in request["keys"]]
        out.append(["send", sender, {"type": "result", "in_reply_to": request["msg_id"], "value": owners}])

serve(Node, settings={"keys": 1000})
"""


@pytest.fixture(autouse=True)
def _ends_processes():
    yield
    forget_programs()


def verdicts(system, claims, seeds=range(2), mutants=()):
    plans = (generate_plan(system, workload="changes", profile="calm", seed=seed, mutants=mutants) for seed in seeds)
    runs = [run_plan(plan, system) for plan in plans]
    return [(claim.id.partition(".")[2], claim.by.checker(run.evidence)) for run in runs for claim in claims]


def build(target, mutants=(), **settings):
    system, claims = SUITE.build("tested", Implementation(target, settings={"keys": 1000, **settings}, mutants=mutants))
    return system, with_exception_claim(claims)


def refuted(found):
    return {name for name, verdict in found if isinstance(verdict, Refuted)}


@pytest.mark.slow
def test_a_correct_ring_is_upheld():
    assert {type(verdict) for _, verdict in verdicts(*build(naive_rings.ring))} == {Upheld}


@pytest.mark.parametrize(
    ("function", "seeds", "expected"),
    [
        (naive_rings.modulo, 2, MODULO),
        (naive_rings.colliding_points, 6, {"same_in_any_order"}),
        (naive_rings.few_points, 2, {"balanced"}),
        (naive_rings.raises, 1, {"no_exceptions", "valid_owners"}),
        (naive_rings.returns_index, 1, {"valid_owners"}),
    ],
)
@pytest.mark.slow
def test_a_planted_bug_is_found(function, seeds, expected):
    assert refuted(verdicts(*build(function), range(seeds))) >= expected


@pytest.mark.parametrize(
    ("mutant", "expected"), [("builtin-hash", {"same_in_every_process"}), ("never-removes", {"valid_owners"})]
)
@pytest.mark.slow
def test_a_mutant_of_the_adapter_refutes_only_its_claim(mutant, expected):
    assert refuted(verdicts(*build(REFERENCE.nodes, REFERENCE.mutants), mutants=[mutant])) == expected


@pytest.mark.slow
def test_processes_are_compared_only_after_the_same_changes():
    found = refuted(verdicts(*build(naive_rings.Rotating), range(5)))
    assert "same_in_any_order" in found
    assert "same_in_every_process" not in found


@pytest.mark.slow
def test_a_missing_owner_is_explained_by_the_exception():
    verdict = dict(verdicts(*build(naive_rings.raises), range(1)))["valid_owners"]
    assert "IndexError" in verdict.anomaly.explanation[0]


@pytest.mark.slow
def test_an_exception_has_its_type_and_the_crash_note_of_saved_runs():
    system, _ = build(naive_rings.raises)
    run = run_plan(generate_plan(system, workload="changes", profile="calm", seed=0), system)
    (error,) = run.errors
    assert (error.type, error.message) == ("IndexError", "tuple index out of range")
    assert next(iter(run.evidence.trace.of_kind("crash"))).facts == (error.site,)


@pytest.mark.slow
def test_a_program_also_runs_with_two_hash_seeds(tmp_path):
    shutil.copy(Path(upheld.__file__).parent / "examples" / "hosts" / "python" / "host.py", tmp_path)
    (tmp_path / "modulo.py").write_text(f"import sys; sys.path.insert(0, '.')\n{PROGRAM}")
    module = suite_module(program_origin(SUITE, [sys.executable, "modulo.py"], tmp_path))
    assert refuted(verdicts(module.SYSTEM, module.CLAIMS)) == MODULO


@pytest.mark.parametrize(("tolerance", "is_found"), [(0.0, True), (0.1, True), (0.3, False)])
def test_a_share_may_deviate_by_the_tolerance(tolerance, is_found):
    assert bool(find_imbalance({"a": 6500, "b": 3500}, "ids", ["x"] * 10_000, tolerance)) == is_found


def test_a_wide_tolerance_does_not_hide_a_node_without_keys():
    assert find_imbalance(dict(zip("abcde", (0, 1000, 1000, 1000, 1000), strict=True)), "ids", ["x"] * 4000, 0.8)


@pytest.mark.slow
def test_a_ring_with_few_points_passes_with_the_advised_tolerance():
    assert not refuted(verdicts(*build(naive_rings.few_points, imbalance=5 / 2**0.5)))


@pytest.mark.slow
def test_a_tolerance_that_allows_everything_is_no_pass():
    found = verdicts(*build(naive_rings.modulo, needless_moves=0.99))
    assert {type(verdict) for name, verdict in found if name in MOVES} == {Undecided}


@pytest.mark.parametrize(("moved_max", "needless_max", "is_found"), [(2, 1, False), (1, 1, True), (2, 0, True)])
def test_each_limit_on_moves_applies(moved_max, needless_max, is_found):
    limits = {"moved_max": moved_max, "needless_max": needless_max}
    assert bool(find_excess_movement("xyz", "aab", "cbb", change="Adding c", node="c", **limits)) == is_found


@pytest.mark.parametrize("settings", [{"imbalance": 20}, {"needless_moves": "none"}, {"keys": 10}, {"balance": 0.1}])
def test_an_invalid_setting_is_an_error(settings):
    with pytest.raises(UsageError, match=next(iter(settings))):
        claims_of("partitioning", Implementation(naive_rings.ring, settings=settings))
