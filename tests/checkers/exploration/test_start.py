"""A search from a starting state visits exactly what follows steps that the protocol can take."""

from __future__ import annotations

import pytest

from upheld.checkers.exploration import explore, with_refinement_check
from upheld.checkers.exploration.start import start_after
from upheld.histories.errors import UsageError
from upheld.specs.protocols import Specification, action, invariant, rules_of, step, without
from upheld.specs.protocols.two_phase import TwoPhase


class Counter:
    amounts = (1, 2)

    def initial_states(self):
        return {0, 1}

    def within(self, state):
        return state <= 6

    @action("amounts")
    def add(self, state, amount):
        return state + amount if state % 2 == 0 or amount == 1 else None


class SmallCounter(Counter):
    @invariant
    def is_small(self, state):
        return state < 2


@pytest.mark.parametrize(
    ("amounts", "expected"),
    [
        pytest.param([], {0, 1}, id="no steps"),
        pytest.param([1], {1, 2}, id="from each initial state"),
        pytest.param([2, 1], {3}, id="only where the step is enabled"),
    ],
)
def test_the_search_begins_where_the_steps_end(amounts, expected) -> None:
    rules = start_after(rules_of(Counter()), [step("add", amount) for amount in amounts])
    assert set(rules.initial_states) == expected
    assert explore(rules).states == 7 - min(expected)


@pytest.mark.parametrize(
    ("protocol", "steps", "message"),
    [
        pytest.param(Counter, [step("add", 3)], "step 1 .* not possible", id="outside the domain"),
        pytest.param(Counter, [step("subtract", 1)], "step 1 .* not possible", id="unknown action"),
        pytest.param(
            Counter, [step("add", 2), step("add", 1), step("add", 2)], "step 3 .* not possible", id="disabled"
        ),
        pytest.param(Counter, [step("add", 2)] * 4, "step 4 .* not possible", id="outside the bounds"),
        pytest.param(SmallCounter, [step("add", 2)] * 2, "step 2 .* violates is_small", id="passes a violation"),
    ],
)
def test_a_start_that_is_no_valid_run_is_refused(protocol, steps, message) -> None:
    with pytest.raises(UsageError, match=message):
        start_after(rules_of(protocol()), steps)


def test_a_violation_in_the_starting_state_refutes() -> None:
    assert explore(start_after(rules_of(SmallCounter()), [step("add", 2)])).broken == "is_small"


def test_refinement_begins_at_the_view_of_the_starting_state() -> None:
    assert not explore(with_refinement_check(start_after(rules_of(TwoPhase()), [step("prepare", 0)]))).broken


def test_a_malformed_start_or_mutant_is_refused() -> None:
    with pytest.raises(UsageError, match="must map names to steps"):
        Specification(name="counter", protocol=Counter, starts={"two": ["add(2)"]})
    with pytest.raises(UsageError, match="no method 'may_add'"):
        without(Counter, "may_add", "It always adds.")
