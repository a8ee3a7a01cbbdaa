"""Trace validation agrees with the definition on random protocols with unlogged steps, initial states and vector clocks."""

from __future__ import annotations

from collections import Counter
from collections.abc import Iterable, Mapping, Sequence
from itertools import combinations, permutations
from random import Random
from typing import Any

import pytest

from upheld.checkers.limits import search_limits
from upheld.checkers.traces import validate, verify_witness
from upheld.checkers.traces.mutations import run_mutations
from upheld.checkers.traces.runs import check_logs
from upheld.checkers.traces.validate import new_validator
from upheld.checkers.verdict import Refuted, Undecided, Upheld, is_vacuous
from upheld.specs.protocols import SpecStep, action, invariant, step

Event = Mapping[str, Any]
SIZE, LOGGED, UNLOGGED, NODES = 6, "abc", "st", 3


class Graph:
    letters = tuple(LOGGED + UNLOGGED)

    def __init__(self, rng: Random) -> None:
        self.starts = rng.sample(range(SIZE), rng.randint(1, 3))
        self.wrong = set(rng.sample(range(SIZE), rng.randint(0, 1))) - set(self.starts)
        self.edges = {
            (state, letter): rng.randrange(SIZE)
            for state in range(SIZE)
            for letter in self.letters
            if rng.random() < (0.6 if letter in LOGGED else 0.25)
        }

    def initial_states(self) -> list[int]:
        return self.starts

    @action("letters")
    def go(self, state: int, letter: str) -> int | None:
        return self.edges.get((state, letter))

    @invariant
    def is_right(self, state: int) -> bool:
        return state not in self.wrong


class Walks:
    def __init__(self, protocol: Graph) -> None:
        self.protocol = protocol

    def steps(self, event: Event, _state: int) -> Iterable[SpecStep]:
        return [step("go", letter) for letter in event["did"]]

    def unlogged_steps(self, event: Event, _state: int) -> Iterable[SpecStep]:
        return [step("go", letter) for letter in event["after"]]

    def expected_fields(self, _event: Event, state: int) -> Event:
        return {"parity": state % 2}


class ClockedWalks(Walks):
    def vector_clock(self, event: Event) -> Any:
        return event["clock"]


def is_run(graph: Graph, events: Sequence[Event]) -> bool:
    states = set(graph.starts)
    for event in events:
        for _ in range(SIZE):
            states |= {graph.edges.get((state, letter), state) for state in states for letter in event["after"]}
        after = {
            graph.edges[key] for state in states for letter in event["did"] if (key := (state, letter)) in graph.edges
        }
        states = {state for state in after - graph.wrong if event.get("parity", state % 2) == state % 2}
    return bool(states)


def random_events(rng: Random, count: int) -> list[Event]:
    clocks, events = [[0] * NODES for _ in range(NODES)], list[Event]()
    for _ in range(count):
        node = rng.randrange(NODES)
        if events and rng.random() < 0.6:
            clocks[node] = list(map(max, clocks[node], rng.choice(events)["clock"]))
        clocks[node][node] += 1
        event = {"node": node, "clock": list(clocks[node]), "did": rng.choice([*LOGGED, "ab"])}
        event["after"] = rng.choice([UNLOGGED, UNLOGGED, "s", ""])
        events.append(event | ({"parity": rng.randrange(2)} if rng.random() < 0.4 else {}))
    return events


def is_before(one: Event, other: Event, kind: str) -> bool:
    is_earlier = all(mine <= theirs for mine, theirs in zip(one["clock"], other["clock"], strict=True))
    return is_earlier and (kind != "log per node" or one["node"] == other["node"])


def compare(kind: str, seed: int) -> str:
    rng = Random(seed)
    graph, events = Graph(rng), random_events(rng, rng.randint(1, 8 if kind == "one log" else 5))
    orders: Iterable[Sequence[Event]] = [events]
    logs = {"log": events}
    if kind != "one log":
        orders = (
            order
            for order in permutations(events)
            if not any(is_before(later, earlier, kind) for earlier, later in combinations(order, 2))
        )
        logs = {f"n{node}": [event for event in events if event["node"] == node] for node in range(NODES)}
    if kind == "shuffled with clocks":
        logs = {"log": rng.sample(events, len(events))}
    mapping = ClockedWalks(graph) if "clocks" in kind else Walks(graph)
    verdict, expected = check_logs(mapping, logs), any(is_run(graph, order) for order in orders)
    assert isinstance(verdict, Upheld) or is_vacuous(verdict) if expected else isinstance(verdict, Refuted), seed
    if kind == "one log":
        assert all(map(new_validator(mapping, is_thorough=True).follow, events)) == expected, seed
        assert not isinstance(verdict, Upheld) or verify_witness(mapping, events, verdict.witness), seed
        longest = max(count for count in range(len(events) + 1) if is_run(graph, events[:count]))
        assert validate(mapping, events).events == longest, seed
        if expected and not all(map(new_validator(mapping).follow, events)):
            return "valid only with an earlier unlogged step"
    return "valid" if expected else "invalid"


class LoggedWalks(Walks):
    unlogged_steps = None


@pytest.mark.sampled
@pytest.mark.parametrize("logs", [1, NODES])
@pytest.mark.parametrize("walks", [Walks, LoggedWalks])
def test_depth_first_search_agrees_with_brute_force(walks: type[Walks], logs: int) -> None:
    outcomes = Counter[tuple[bool, bool]]()
    for seed in range(150):
        rng = Random(seed)
        graph = Graph(rng)
        events = [event | {"did": rng.choice(["ab", "bc", "abc"])} for event in random_events(rng, rng.randint(1, 5))]
        if walks is LoggedWalks:
            events = [event | {"after": ""} for event in events]
        parts = {f"n{log}": [event for event in events if event["node"] % logs == log] for log in range(logs)}
        orders = (
            order
            for order in permutations(events)
            if all([event for event in order if event in part] == part for part in parts.values())
        )
        expected = any(is_run(graph, order) for order in orders)
        with search_limits({"trace-states": 1}):
            verdict = check_logs(walks(graph), parts)
            outcomes[expected, validate(walks(graph), events).has_all_states] += 1
        assert isinstance(verdict, Upheld) or is_vacuous(verdict) if expected else isinstance(verdict, Refuted), seed
        if logs == 1 and isinstance(verdict, Upheld):
            assert verify_witness(walks(graph), events, verdict.witness), seed
    assert min(outcomes[True, False], outcomes[False, False]) >= 5


class Seats:
    """Guests take seats, and the log does not say which. A guest may also sit down again."""

    def __init__(self, count: int) -> None:
        self.protocol, self.seats = self, range(count)

    def initial(self) -> frozenset[int]:
        return frozenset()

    @action("seats")
    def sit(self, state: frozenset[int], seat: int) -> frozenset[int]:
        return state | {seat}

    def steps(self, _event: Event, _state: frozenset[int]) -> Iterable[SpecStep]:
        return [step("sit", seat) for seat in self.seats]

    def expected_fields(self, _event: Event, state: frozenset[int]) -> Event:
        return {"taken": len(state)}


@pytest.mark.slow
def test_one_valid_choice_of_omitted_arguments_is_enough() -> None:
    with search_limits({"trace-states": 20}):
        assert isinstance(check_logs(Seats(150), {"log": [{}] * 149 + [{"taken": 150}]}), Upheld)
        verdict = check_logs(Seats(30), {"log": [{}] * 20 + [{"taken": 22}]})
    assert isinstance(verdict, Undecided)
    assert "at event 21" in verdict.reason


def test_a_mutation_that_the_depth_first_search_accepts_is_not_detected() -> None:
    with search_limits({"trace-states": 3}):
        result = run_mutations(Seats(8), [{}] * 5, count=5)
    assert (result.noticed, bool(result.missed)) == (0, True)


@pytest.mark.parametrize("seeds", [150, pytest.param(5_000, marks=pytest.mark.long)])
@pytest.mark.parametrize("kind", ["one log", "log per node", "log per node with clocks", "shuffled with clocks"])
@pytest.mark.sampled
def test_validation_agrees_with_brute_force(kind: str, seeds: int) -> None:
    outcomes = Counter(compare(kind, seed) for seed in range(seeds))
    assert len(outcomes) == (3 if kind == "one log" else 2)
    assert min(outcomes["valid"], outcomes["invalid"]) > seeds // 10
