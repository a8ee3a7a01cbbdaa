"""A mistake in a rule is an error that names the rule and shows the run; unusual but correct rules are not."""

from __future__ import annotations

import copy
import random
import sys
from collections.abc import Callable
from dataclasses import dataclass, field
from functools import cached_property
from itertools import count
from typing import Any

import numpy as np
import pytest

from upheld.checkers.exploration import Simulation, explore, simulate, with_refinement_check
from upheld.checkers.exploration.result import ExplorationResult
from upheld.checkers.exploration.slips import checked, showing_run
from upheld.histories.errors import UsageError
from upheld.specs.protocols import Immutable, Rules, action, final_states, invariant, replace, rules_of

pytestmark = pytest.mark.filterwarnings("ignore:This process .* is multi-threaded")

LAST = 6
NAMES = frozenset({"ann", "bob", "cy"})


class State(Immutable):
    n: int = 0
    extra: Any = None


class Box:
    def __init__(self) -> None:
        self.items: list[int] = []


@dataclass(unsafe_hash=True)
class Cell:
    value: int = 0


@dataclass(frozen=True)
class Frozen:
    value: int = 0
    log: list[int] = field(default_factory=list, compare=False)

    @cached_property
    def doubled(self) -> int:
        return 2 * self.value


class Counter:
    """Counts up to `LAST`. The subclasses change what happens when it is 3."""

    amounts = (1,)
    extra: Callable[[], Any] = staticmethod(lambda: None)

    def initial(self) -> State:
        return State(0, self.extra())

    @action("amounts")
    def add(self, state: State, amount: int) -> Any:
        if state.n == 3:
            return self.at_three(state)
        return replace(state, n=state.n + amount) if state.n < LAST else None

    def at_three(self, state: State) -> Any:
        return replace(state, n=4)

    @invariant
    def sane(self, state: State) -> Any:
        return self.sane_at_three(state) if state.n == 3 else state.n >= 0

    def sane_at_three(self, state: State) -> Any:
        return True

    def canonical(self, state: State) -> Any:
        return state


def counter(extra: Callable[[], Any] = lambda: None, **members: Any) -> Rules:
    return rules_of(type("Changed", (Counter,), {"extra": staticmethod(extra), **members})())


def stepping(step: Callable[[State], Any], extra: Callable[[], Any] = lambda: None) -> Rules:
    return counter(extra, at_three=staticmethod(step))


def judging(holds: Callable[[State], Any], extra: Callable[[], Any] = lambda: None) -> Rules:
    return counter(extra, sane_at_three=staticmethod(holds))


def counting() -> Rules:
    calls = count()
    return stepping(lambda state: State(4, next(calls)))


def forgetful(_: Any, state: State) -> Any:
    if state.n != 3:
        return state.n >= 0
    return None


SLIPS: dict[str, tuple[Callable[[], Rules], str]] = {
    "exception": (lambda: stepping(lambda _: 1 // 0), "the action add raised ZeroDivisionError"),
    "StopIteration": (lambda: stepping(lambda _: next(iter(()))), "the action add raised StopIteration"),
    "exit": (lambda: stepping(lambda _: sys.exit(0)), "the action add raised SystemExit"),
    "exception in an invariant": (lambda: judging(lambda state: state.missing), "invariant sane raised AttributeError"),
    "list": (lambda: stepping(lambda _: State(4, (1, []))), r"cannot be hashed, because extra\[1\] is a list"),
    "False": (lambda: stepping(lambda _: False), "add returned False instead of a state"),
    "True": (lambda: stepping(lambda _: True), "add returned True instead of a state"),
    "generator of states": (lambda: stepping(lambda state: (state for _ in "a")), "add returned a generator"),
    "tuple of states": (lambda: stepping(lambda state: (state,)), "add returned a tuple of states"),
    "generator": (lambda: judging(lambda _: (False for _ in "a")), "sane returned a generator"),
    "booleans": (lambda: judging(lambda _: [False]), "sane returned a list of booleans"),
    "message": (lambda: judging(lambda _: (False, "wrong")), "sane returned a tuple of a boolean and a message"),
    "method": (lambda: judging(lambda _: "a".isupper), "sane returned the function isupper"),
    "array": (lambda: judging(lambda _: np.array([1, 2]) > 1), "neither true nor false"),
    "None": (lambda: judging(lambda _: None), "sane returned None"),
    "within": (lambda: counter(within=forgetful), "within returned None"),
    "is_final": (lambda: counter(ends=final_states(lambda *_: iter(()))), "returned a tuple_iterator"),
    "nested list": (lambda: stepping(lambda state: state.extra.items.append(1), Box), "add changed a list"),
    "attribute": (lambda: stepping(lambda state: setattr(state.extra, "value", 1), Cell), "add changed Cell.value"),
    "field outside the hash": (lambda: stepping(lambda state: state.extra.log.append(1), Frozen), "add changed a list"),
    "changing invariant": (lambda: judging(lambda state: not state.extra.items.append(1), Box), "sane changed a list"),
    "copy": (lambda: stepping(lambda state: State(4, copy.copy(state.extra)), Box), "a new Box, which is equal only"),
    "rare random": (lambda: stepping(lambda _: State(4 + (random.random() < 1e-9))), "add .* draws random numbers"),
    "counter": (counting, "add is not deterministic"),
    "domain": (lambda: counter(amounts=lambda _, state: [1 // (3 - state.n) or 1]), "domain .* raised ZeroDivision"),
    "set order": (lambda: stepping(lambda state: State(4, tuple(state.extra)), lambda: NAMES), "order of a set"),
    "own set": (lambda: counter(names=NAMES, at_three=lambda self, _: State(4, next(iter(self.names)))), "order of a"),
}

SEARCHES: dict[str, Callable[[Rules], ExplorationResult]] = {
    "plain": explore,
    "reduced": lambda rules: explore(rules, fingerprints=True, symmetric=True),
    "simulation": lambda rules: simulate(rules, Simulation(runs=2)),
}


@pytest.mark.parametrize("search", SEARCHES)
@pytest.mark.parametrize("slip", SLIPS)
@pytest.mark.sampled
def test_a_slip_names_the_rule_and_shows_the_run(slip: str, search: str) -> None:
    build, problem = SLIPS[slip]
    with pytest.raises(UsageError, match=problem) as raised:
        SEARCHES[search](build())
    message = str(raised.value)
    assert "test_slips.py, line " in message.splitlines()[0]
    assert "   3  add(1)\n          n 2 → 3" in message
    assert ("the action add" in message and "domain" not in message) == message.endswith("4  add(1)  <- fails")
    assert "0x" not in message


def only_true(_: Any, state: State) -> Any:
    if state.n <= LAST:
        return True
    return None


CORRECT: dict[str, Callable[[], Rules]] = {
    "number": lambda: judging(lambda state: state.n),
    "NumPy boolean": lambda: judging(lambda state: np.int64(state.n) > 0),
    "and of collections": lambda: judging(lambda state: state.extra and (1, 2), lambda: NAMES),
    "True or nothing": lambda: counter(within=only_true, add=lambda _, state, amount: State(state.n + amount)),
    "unchanged object": lambda: counter(Box),
    "sentinel": lambda: counter(object),
    "cached property": lambda: judging(lambda state: state.extra.doubled == 0, Frozen),
    "sorted set": lambda: stepping(lambda state: State(4, min(state.extra)), lambda: NAMES),
    "set of numbers": lambda: stepping(lambda state: State(4, tuple(state.extra)), lambda: frozenset({1, 2})),
    "seeded generator": lambda: stepping(lambda state: State(4, random.Random(state.n).random())),
}


@pytest.mark.sampled
@pytest.mark.parametrize("search", SEARCHES)
@pytest.mark.parametrize("name", CORRECT)
def test_an_unusual_rule_is_no_slip(name: str, search: str) -> None:
    result = SEARCHES[search](CORRECT[name]())
    assert (result.run, result.depth) == (None, LAST + 1)


class Grid:
    """Walks a square. Only one state, which is in no sample, calls `odd`."""

    def __init__(self, odd: Callable[[State], Any]) -> None:
        self.odd = odd

    def initial(self) -> State:
        return State(0, 0)

    @action()
    def right(self, state: State) -> Any:
        if isinstance(state.extra, Box):
            return state.extra.items.append(1)
        if state == State(2, 33):
            return self.odd(state)
        return State(state.n + 1, state.extra) if state.n < 35 else None

    @action()
    def up(self, state: State) -> State | None:
        return State(state.n, state.extra + 1) if isinstance(state.extra, int) and state.extra < 35 else None

    @invariant
    def sane(self, state: State) -> bool:
        return state.n >= 0


@pytest.mark.parametrize("jobs", [1, 2])
@pytest.mark.parametrize(
    ("odd", "problem"),
    [
        pytest.param(lambda _: 1 // 0, "right raised ZeroDivisionError", id="exception"),
        pytest.param(lambda _: False, "right returned False", id="False"),
        pytest.param(lambda state: State(0, Box()), "right (changed a list|returned a new Box)", id="late object"),
        pytest.param(lambda state: state if random.random() < 2 else None, "draws random numbers", id="random"),
    ],
)
@pytest.mark.sampled
def test_a_slip_outside_the_sample(odd: Any, problem: str, jobs: int, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(sys.modules[explore.__module__], "SHARE_MIN", 18)
    with pytest.raises(UsageError, match=problem) as raised:
        explore(rules_of(Grid(odd)), jobs=jobs)
    assert "  35  up()" in str(raised.value)


def test_an_action_that_tires_is_found_at_the_end() -> None:
    calls = count()
    rules = rules_of(Grid(lambda _: None))
    tiring = rules.actions[1].rule
    actions = (rules.actions[0], copy.copy(rules.actions[1]))
    vars(actions[1])["rule"] = lambda state: tiring(state) if next(calls) < 1500 else None
    with pytest.raises(UsageError, match="up is not deterministic"):
        explore(Rules(initial=rules.initial, actions=actions, invariants=rules.invariants))


def test_an_action_is_named_although_its_run_cannot_be_repeated() -> None:
    calls = count()
    rules = counter(add=lambda _, state, amount: State(state.n + amount) if next(calls) < 12 else None)
    with pytest.raises(UsageError, match=r"(?s)add is not deterministic.*add\(1\)  <- fails"):
        explore(rules)


def test_a_canonical_form_of_none_would_merge_all_states() -> None:
    with pytest.raises(UsageError, match="the method canonical returned None"):
        explore(counter(canonical=lambda *_: None), symmetric=True)


@pytest.mark.parametrize(
    ("members", "problem"),
    [
        ({"view": lambda _, state: state if state.n < 3 else state.missing}, "the method view raised AttributeError"),
        ({"view": lambda _, state: state if state.n < 3 else [state]}, "view returned a value that cannot be hashed"),
        (
            {"abstraction": type("Abstract", (Counter,), {"at_three": lambda *_: 1 // 0})()},
            r"add of the abstraction, in the state State\(n=3, extra=None\), raised ZeroDivisionError",
        ),
    ],
)
def test_a_slip_in_a_refinement(members: dict[str, Any], problem: str) -> None:
    rules = counter(**{"abstraction": Counter(), "view": lambda _, state: state, **members})
    with pytest.raises(UsageError, match=problem) as raised:
        explore(with_refinement_check(rules))
    assert "   2  add(1)\n" in str(raised.value)
    assert str(raised.value).endswith("add(1)  <- fails")


def test_checked_rules_can_find_the_run_themselves() -> None:
    rules = stepping(lambda _: False)
    with pytest.raises(UsageError, match=r"(?s)returned False.*4  add\(1\)  <- fails"), showing_run(rules):
        list(checked(rules).successors(State(3)))
