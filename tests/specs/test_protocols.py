"""The protocols have as many states as others have counted, and each that is broken on purpose fails as soon as it can."""

from __future__ import annotations

import tomllib
from pathlib import Path
from typing import Any

import pytest

from upheld.checkers.exploration import build_graph, explore, find_lasso, invariant_verdict, with_refinement_check
from upheld.checkers.verdict import Refuted, Upheld
from upheld.histories.errors import UsageError
from upheld.specs.protocols import Specification, rules_of
from upheld.specs.protocols.registry import PROTOCOL_MODULES, specification

COUNTS = tomllib.loads((Path(__file__).resolve().parents[2] / "specs" / "counts.toml").read_text())


def entry(told: dict[str, Any]) -> Any:
    name = " ".join([told["protocol"], told.get("variant", ""), *map(str, told.get("bounds", {}).values())])
    return pytest.param(told, id=name, marks=[pytest.mark.long] if told.get("long") else [])


@pytest.mark.parametrize("told", [entry(told) for told in COUNTS["counts"]])
@pytest.mark.sampled
def test_a_protocol_has_as_many_states_as_were_counted(told: dict[str, Any]) -> None:
    found = specification(told["protocol"])
    rules = rules_of(found.build(bounds=told["bounds"]))
    explored = explore(rules)
    assert (explored.states, explored.depth) == (told["states"], told["depth"])
    assert isinstance(invariant_verdict(rules, explored), Upheld)
    if "never" in told or told["bounds"] == found.bounds:
        assert explored.never_fired == told.get("never", [])


@pytest.mark.parametrize("told", [entry(told) for told in COUNTS["broken"]])
@pytest.mark.sampled
def test_a_broken_variant_fails_after_the_fewest_steps(told: dict[str, Any]) -> None:
    rules = rules_of(specification(told["protocol"]).build(told["variant"], told.get("bounds")))
    rules = with_refinement_check(rules) if told["invariant"] == "refines" else rules
    explored = explore(rules)
    assert explored.run is not None
    assert (explored.broken, len(explored.run.steps)) == (told["invariant"], told["steps"])
    assert isinstance(invariant_verdict(rules, explored), Refuted)


@pytest.mark.parametrize("name", PROTOCOL_MODULES)
def test_every_protocol_is_counted_and_has_two_broken_variants(name: str) -> None:
    found = specification(name)
    assert found.name == name
    assert found.bounds in [told["bounds"] for told in COUNTS["counts"] if told["protocol"] == name]
    assert len(found.broken) >= 2
    assert set(found.broken) == {told["variant"] for told in COUNTS["broken"] if told["protocol"] == name}


REFINING = [name for name in PROTOCOL_MODULES if hasattr(specification(name).build(), "abstraction")]


@pytest.mark.parametrize("name", REFINING)
@pytest.mark.slow
def test_a_protocol_refines_what_it_says_it_does(name: str) -> None:
    explored = explore(with_refinement_check(rules_of(specification(name).build())))
    assert explored.broken == ""


PROMISING = [name for name in PROTOCOL_MODULES if rules_of(specification(name).build()).goals]


@pytest.mark.parametrize("name", PROMISING)
def test_what_must_come_true_does_when_actions_are_fair(name: str) -> None:
    rules = rules_of(specification(name).build())
    graph = build_graph(rules)
    for goal in rules.goals:
        assert find_lasso(rules, graph, goal) is None


def test_a_bound_or_variant_that_is_unknown_is_refused_with_those_that_there_are() -> None:
    found = specification("two-phase")
    with pytest.raises(UsageError, match=r"two-phase has no bound 'mangers'; did you mean managers\?"):
        found.build(bounds={"mangers": 3})
    with pytest.raises(UsageError, match="has no mutant 'slow'; it has commits-early, aborts-alone"):
        found.build("slow")
    with pytest.raises(UsageError, match="managers=0: this bound must be at least 1"):
        found.build(bounds={"managers": 0})
    with pytest.raises(UsageError, match=r"there is no protocol 'paxso'; did you mean paxos\?"):
        specification("paxso")


def test_bounds_are_those_that_the_protocol_is_made_with() -> None:
    assert specification("two-phase").bounds == {"managers": 3}
    assert isinstance(specification("two-phase"), Specification)
