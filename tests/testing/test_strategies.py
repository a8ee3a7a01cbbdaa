"""The published strategies: what they promise holds, and what fails shrinks to what a person would have written."""

from __future__ import annotations

from contextlib import suppress
from importlib import import_module
from pathlib import Path
from random import Random
from typing import Any

import pytest
from hypothesis import Phase, find, given, settings
from hypothesis import strategies as st
from hypothesis.errors import NoSuchExample
from sampling import BASE_SEED

from upheld import Map, Plan, Refuted, Register, Upheld, UsageError, check_linearizability, render, run_plan
from upheld.harness.plan import Phases
from upheld.harness.simulator.checks import check_plan
from upheld.harness.system import System
from upheld.histories.history import History
from upheld.specs.objects import MODELS, AppendList, Bank, GrowOnlyMap, OneValue
from upheld.testing.strategies import (
    calls,
    fault_schedules,
    histories,
    linearizable_histories,
    mutated_histories,
    operations,
    plans,
)

BANK = Bank(Map({"a": 1, "b": 0}))
SHIPPED = [BANK, AppendList(), GrowOnlyMap(), OneValue(), *(model() for model in MODELS.values() if model is not Bank)]
QUICKLY = settings(phases=(Phase.generate, Phase.shrink), max_examples=1_000)


def searches(strategy, condition):
    """Yield the shrunk results of up to ten searches. One search may find nothing, or may end in a local minimum."""
    for seed in range(BASE_SEED, BASE_SEED + 10):
        with suppress(NoSuchExample):
            yield find(strategy, condition, settings=QUICKLY, random=Random(seed))


@pytest.fixture(scope="module")
def cell() -> System:
    with pytest.MonkeyPatch.context() as patched:
        patched.syspath_prepend(Path(__file__).resolve().parents[2] / "examples")
        found = import_module("cell").SYSTEM
    assert isinstance(found, System)
    return found


@pytest.mark.sampled
@pytest.mark.parametrize("model", SHIPPED, ids=lambda model: model.name)
def test_whatever_is_asked_of_a_shipped_model_it_answers_as_it_should(model: Any, size) -> None:
    @settings(max_examples=size(20))
    @given(linearizable_histories(model))
    def holds(history: History) -> None:
        assert isinstance(check_linearizability(history, model), Upheld)

    holds()


def test_of_a_model_that_is_not_ours_one_has_to_say_what_is_asked() -> None:
    class Mine(Register):
        name = "mine"

    with pytest.raises(UsageError, match="no default calls for model mine"):
        calls(Mine())


SMALLEST = {
    "register": "0 invoke read null\n0 ok read 1\n0 invoke write 1\n0 ok write null\n",
    "queue": "0 invoke dequeue null\n0 ok dequeue 1\n0 invoke enqueue 1\n0 ok enqueue null\n",
}


@pytest.mark.parametrize("name", SMALLEST)
@pytest.mark.slow
def test_the_smallest_history_that_is_not_linearizable_has_two_operations(name: str) -> None:
    model = MODELS[name]()
    found = searches(histories(model), lambda history: is_refuted(history, model))
    assert SMALLEST[name] in map(render, found)


def is_refuted(history: History, model: Any) -> bool:
    return isinstance(check_linearizability(history, model), Refuted)


@pytest.mark.slow
def test_a_lie_is_one_answer_and_all_else_stays() -> None:
    found = searches(mutated_histories(Register()), lambda history: not is_refuted(history, Register()))
    assert 2 in (len(each.operations) for each in found)  # a read at the same time as the write may see either


@pytest.mark.slow
@given(operations(Register()))
@settings(max_examples=20)
def test_operations_are_those_of_histories(operation: Any) -> None:
    assert operation.action in Register.actions


@given(fault_schedules(nodes=3, clients=2), st.integers(0, 9))
@settings(max_examples=50)
def test_every_schedule_of_faults_makes_a_plan(cell: System, faults: Any, seed: int) -> None:
    phases = Phases(heal_ns=2_000_000_000, quiet_ns=2_000_000_000, final_ns=2_000_000_000, end_ns=3_000_000_000)
    check_plan(Plan(system="cell", seed=seed, nodes=3, faults=faults, phases=phases), cell)


@pytest.mark.long
def test_a_plan_that_fails_shrinks_to_a_write_a_crash_and_a_read(cell: System) -> None:
    def loses(plan: Plan) -> bool:
        return is_refuted(run_plan(plan, cell).evidence.history, Register())

    def outline(plan: Plan) -> tuple[list[str], list[str]]:
        return [operation.action for operation in plan.operations], [fault.fault for fault in plan.faults]

    found = searches(plans(cell, variant="as-written", faults="crash"), loses)
    assert (["write", "read"], ["crash"]) in map(outline, found)
