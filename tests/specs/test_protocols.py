"""The protocols have as many states as others have counted, and each that is broken on purpose fails as soon as it can."""

from __future__ import annotations

import tomllib
from pathlib import Path
from typing import Any

import pytest

from upheld.checkers.exploration import build_graph, explore, find_lasso, invariant_verdict, with_refinement_check
from upheld.checkers.exploration.start import start_after
from upheld.checkers.verdict import Refuted, Upheld
from upheld.histories.errors import UsageError
from upheld.specs.protocols import Rules, Specification, SpecStep, rules_of, step
from upheld.specs.protocols.mutations import without_update
from upheld.specs.protocols.raft_log import RaftLog
from upheld.specs.protocols.raft_log_starts import elect, replicate
from upheld.specs.protocols.raft_log_state import LogEntry
from upheld.specs.protocols.refutations import refutations_of
from upheld.specs.protocols.registry import PROTOCOL_MODULES, specification

COUNTS = tomllib.loads((Path(__file__).resolve().parents[2] / "specs" / "counts.toml").read_text())


def entry(told: dict[str, Any]) -> Any:
    name = " ".join([told["protocol"], told.get("variant", ""), *map(str, told.get("bounds", {}).values())])
    name += f" from {told['start']}" if "start" in told else ""
    return pytest.param(told, id=name, marks=[pytest.mark.long] if told.get("long") else [])


def rules_for(told: dict[str, Any]) -> Rules:
    found = specification(told["protocol"])
    rules = rules_of(found.build(told.get("variant", ""), told.get("bounds")))
    return start_after(rules, found.steps_to(told.get("start", "")))


def entries_of(table: str, name: str) -> list[dict[str, Any]]:
    return [told for told in COUNTS[table] if told["protocol"] == name]


def first_difference(original: Any, mutant: Any, state: Any, steps: list[SpecStep]) -> str | None:
    """Return the action of the first step after which the two protocols, or their views, are in different states."""
    for action, chosen in steps:
        expected, state = (getattr(each, action)(state, *chosen) for each in (original, mutant))
        if state != expected or (hasattr(original, "view") and original.view(state) != mutant.view(state)):
            return action
    return None


@pytest.mark.parametrize("told", [entry(told) for told in COUNTS["counts"]])
@pytest.mark.sampled
def test_a_protocol_has_as_many_states_as_were_counted(told: dict[str, Any]) -> None:
    found = specification(told["protocol"])
    rules = rules_for(told)
    explored = explore(rules)
    assert (explored.states, explored.depth) == (told["states"], told["depth"])
    assert isinstance(invariant_verdict(rules, explored), Upheld)
    if "never" in told or (told["bounds"] == found.bounds and "start" not in told):
        assert explored.never_fired == told.get("never", [])


@pytest.mark.parametrize("told", [entry(told) for told in COUNTS["broken"]])
@pytest.mark.sampled
def test_a_broken_variant_fails_after_the_fewest_steps(told: dict[str, Any]) -> None:
    rules = rules_for(told)
    rules = with_refinement_check(rules) if told["invariant"] == "refines" else rules
    explored = explore(rules)
    assert explored.run is not None
    assert (explored.broken, len(explored.run.steps)) == (told["invariant"], told["steps"])
    assert isinstance(invariant_verdict(rules, explored), Refuted)
    found = specification(told["protocol"])
    original, mutant = (found.build(variant, told.get("bounds")) for variant in ("", told["variant"]))
    first = rules_of(mutant).initial if "start" in told else explored.run.states[0]
    steps = [*found.steps_to(told.get("start", "")), *explored.run.steps]
    assert first_difference(original, mutant, first, steps) == told["action"]


@pytest.mark.sampled
@pytest.mark.parametrize("name", PROTOCOL_MODULES)
def test_the_original_is_counted_where_each_mutant_is_refuted_unless_that_is_marked_as_scripted(name: str) -> None:
    found = specification(name)
    unchecked = {mutant for mutant, each in refutations_of(found).items() if each.states is None}
    assert unchecked == {
        told["variant"] for told in entries_of("broken", name) if told.get("scripted") and told["start"]
    }
    assert set(found.starts) == {told["start"] for told in entries_of("broken", name) if "start" in told}


@pytest.mark.parametrize("name", PROTOCOL_MODULES)
def test_every_invariant_is_violated_and_every_action_is_mutated_or_listed(name: str) -> None:
    protocol, rules = specification(name).protocol, rules_of(specification(name).build())
    bases = [each for each in PROTOCOL_MODULES if each != name and issubclass(protocol, specification(each).protocol)]
    broken = [told for each in (name, *bases) for told in entries_of("broken", each)]
    assert set(rules.invariants) <= {told["invariant"] for told in broken}
    unmutated = {action.name for action in rules.actions} - {told["action"] for told in broken}
    assert unmutated == {action for each in (name, *bases) for action in COUNTS["unmutated"].get(each, {})}


@pytest.mark.parametrize("name", PROTOCOL_MODULES)
def test_every_protocol_is_counted_and_has_two_broken_variants(name: str) -> None:
    found = specification(name)
    assert found.name == name
    assert found.bounds in [told["bounds"] for told in COUNTS["counts"] if told["protocol"] == name]
    assert len(found.broken) >= 2
    assert set(found.broken) == {told["variant"] for told in COUNTS["broken"] if told["protocol"] == name}


REFINING = [name for name in PROTOCOL_MODULES if hasattr(specification(name).build(), "abstraction")]


def needs_refinement_check(told: dict[str, Any]) -> bool:
    """Return whether the entry has the default bounds, or those at which refinement refutes a mutant."""
    found = specification(told["protocol"])
    places = [(each.bounds, each.start) for each in refutations_of(found).values() if each.invariant == "refines"]
    return (told["bounds"], told.get("start", "")) in [(found.bounds, ""), *places]


@pytest.mark.parametrize(
    "told", [entry(told) for name in REFINING for told in entries_of("counts", name) if needs_refinement_check(told)]
)
@pytest.mark.slow
def test_a_protocol_refines_what_it_says_it_does(told: dict[str, Any]) -> None:
    explored = explore(with_refinement_check(rules_for(told)))
    assert (explored.broken, explored.states) == ("", told["states"])


def test_a_deposed_leader_may_lack_an_entry_although_a_subclass_does_not_record_the_term_of_a_commit() -> None:
    protocol = without_update(RaftLog, "commit", "committed_in", "")(nodes=3, terms=2, entries=1)
    steps = [*elect(0, 1, 1), *elect(1, 2, 2), *replicate(1, LogEntry(1, 2), 2), step("commit", 1, 1)]
    state = start_after(rules_of(protocol), steps).initial
    assert (state.nodes[0].role, state.committed.last) == ("leader", (2, 1))
    assert protocol.leaders_are_complete(state)


def test_the_counterexample_to_committing_old_terms_is_figure_8() -> None:
    (told,) = (told for told in entries_of("broken", "raft-log") if told["variant"] == "commits-old-terms")
    last = explore(rules_for(told)).run.states[-1]
    assert (last.committed.last, last.committed_in) == ((1, 1), 3)
    assert [node.log.last for node in last.nodes] == [(3, 2), (1, 1), (2, 1)]
    assert (last.nodes[2].role, last.nodes[2].term) == ("leader", 4)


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
