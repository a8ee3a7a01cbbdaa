"""The specifications as the papers write them, tried out slowly, against the checkers, on small executions of all sorts.

What a read returns is said of the updates that it saw (`shown`), and when an update is possible of those that its replica had
seen (`possible`). A pending update counts or not: whoever saw it is right if they are right for some choice. Sections and
specifications are those of Shapiro and others (2011).
"""

from __future__ import annotations

from collections import Counter
from dataclasses import replace
from itertools import chain, combinations, permutations
from random import Random

import pytest

from upheld.checkers.crdt.counters import CounterSum
from upheld.checkers.crdt.execution import CrdtExecution, LocalOperation
from upheld.checkers.crdt.lists import StrongList
from upheld.checkers.crdt.registers import LastWriterWins, MultiValue
from upheld.checkers.crdt.sets import AddWins, ObservedRemove, TwoPhaseSet
from upheld.checkers.verdict import Refuted, verdict_name

EXECUTIONS = 1_000


# --- the specifications


def of_elements(seen, element, action):
    return [step for step in seen if step.argument == element and step.action == action]


class Anything:
    """Every update is possible everywhere."""

    actions = ("add", "remove")

    @staticmethod
    def possible(update, seen):
        return True


class TwoPhases:
    """Specification 12: two sets that only grow, of what was added and of what was removed; remove has `pre lookup(e)`."""

    actions = ("add", "add", "remove")

    @staticmethod
    def shown(seen):
        added = {step.argument for step in seen if step.action == "add"}
        removed = {step.argument for step in seen if step.action == "remove"}
        return added - removed

    @classmethod
    def possible(cls, update, seen):
        return update.action == "add" or update.argument in cls.shown(seen)


class AddsWin(Anything):
    """The observed-remove set of Burckhardt and others: each add has a tag, and a remove takes away the tags that it saw."""

    @staticmethod
    def shown(seen):
        pairs = {(step.argument, step.id) for step in seen if step.action == "add"}
        for remove in (step for step in seen if step.action == "remove"):
            pairs -= {(remove.argument, tag) for tag in remove.visible}
        return {element for element, _ in pairs}


class ObservedRemoves(AddsWin):
    """Specification 15: the same, where remove has `pre lookup(e)`."""

    @classmethod
    def possible(cls, update, seen):
        return update.action == "add" or update.argument in cls.shown(seen)


class Sum(Anything):
    """Section 3.1: the increments minus the decrements."""

    actions = ("add",)

    @staticmethod
    def shown(seen):
        return sum(step.argument for step in seen)


class LastAssignment:
    """Specification 8; section 3.2.1: if one assignment happened before another one, its timestamp is less."""

    actions = ("write", "write", "remove")

    @staticmethod
    def shown(seen):
        last = max(seen, key=lambda step: step.timestamp, default=None)
        return last.argument if last and last.action == "write" else None

    @staticmethod
    def possible(update, seen):
        return all(step.timestamp < update.timestamp for step in seen)


class ConcurrentAssignments(Anything):
    """Section 3.2.2: the values of which none is dominated by another one."""

    actions = ("write", "write", "remove")

    @staticmethod
    def shown(seen):
        current = [step for step in seen if not any(step.id in other.visible for other in seen)]
        return {step.argument for step in current if step.action == "write"}


SPECIFIED = {
    "2P-set": (TwoPhases, TwoPhaseSet()),
    "add-wins set": (AddsWin, AddWins()),
    "OR-set": (ObservedRemoves, ObservedRemove()),
    "counter": (Sum, CounterSum()),
    "LWW-register": (LastAssignment, LastWriterWins()),
    "MV-register": (ConcurrentAssignments, MultiValue()),
}


def worlds(updates):
    """Every choice of the pending updates, with all others."""
    pending = [step for step in updates if step.is_pending]
    chosen = chain.from_iterable(combinations(pending, size) for size in range(len(pending) + 1))
    return [[step for step in updates if not step.is_pending or step in some] for some in chosen]


def is_right(steps, specification):
    """Whether every update was possible, and every read returned what it has to, for some choice of the pending updates."""
    updates = [step for step in steps if step.action != "read"]
    every = worlds(updates)

    def seen_by(observer, world):
        return [step for step in world if step.id in observer.visible]

    can_be = {each.id: any(specification.possible(each, seen_by(each, world)) for world in every) for each in updates}
    return all(can_be[step.id] for step in updates if not step.is_pending) and all(
        any(
            read.result == specification.shown(seen)
            for seen in (seen_by(read, world) for world in every)
            if all(can_be[step.id] for step in seen)
        )
        for read in steps
        if read.action == "read"
    )


# --- executions


def some_updates(rng, actions, size):
    """Updates of few elements, most of them by replicas that take in what others have; some are pending."""
    updates = []
    is_causal, pending = rng.random() < 0.7, rng.choice((0, 0, 0.4))
    for at in range(size):
        saw = frozenset(step.id for step in updates if rng.random() < 0.5)
        if is_causal:
            saw = saw.union(*(step.visible for step in updates if step.id in saw))
        time = rng.choice((at, at, at, rng.randrange(size))) * size + at
        updates.append(
            LocalOperation(
                id=at,
                action=rng.choice(actions),
                argument=rng.randrange(3) - (rng.random() < 0.1),
                visible=saw,
                timestamp=time,
                is_pending=rng.random() < pending,
            )
        )
    return updates


def some_read(rng, updates, specification):
    """A read that is right in some world, or nearly so."""
    saw = frozenset(step.id for step in updates if rng.random() < 0.7)
    seen = [step for step in rng.choice(worlds(updates)) if step.id in saw]
    result = specification.shown(seen)
    if rng.random() < 0.3:
        result = result ^ {rng.randrange(3)} if isinstance(result, set) else rng.randrange(4)
    return LocalOperation(id=f"r{rng.random()}", action="read", result=result, visible=saw)


def as_recorded(step):
    """As checkers get it: a set is an array, in any order."""
    result = tuple(step.result) if isinstance(step.result, set) else step.result
    return LocalOperation(**{name: getattr(step, name) for name in step.__dataclass_fields__} | {"result": result})


@pytest.mark.sampled
@pytest.mark.parametrize("name", SPECIFIED)
def test_a_checker_says_what_its_paper_says(name, size):
    specification, checker = SPECIFIED[name]
    rng, found = Random(name), Counter()
    for _ in range(size(EXECUTIONS)):
        updates = some_updates(rng, specification.actions, rng.randrange(6))
        steps = [*updates, *(some_read(rng, updates, specification) for _ in range(rng.choice((1, 1, 2))))]
        verdict = checker.check(CrdtExecution(tuple(map(as_recorded, steps))))
        assert verdict_name(verdict) == ("upheld" if is_right(steps, specification) else "refuted"), steps
        found[verdict_name(verdict)] += 1
    assert min(found["upheld"], found["refuted"]) > size(EXECUTIONS) // 20


# --- lists: the strong list specification of Attiya and others (2016), section 3


def list_after(step, world, order):
    """Clauses 1a and 1b: what was inserted and not deleted among what an operation saw, itself included, in the list order."""
    seen = [each for each in world if each.id in step.visible or each.id == step.id]
    deleted = {each.argument for each in seen if each.action == "delete"}
    inserted = {each.argument for each in seen if each.action == "insert"}
    return [element for element in order if element in inserted - deleted]


def has_dependencies(update, step, updates):
    """Whether everything that an update saw, directly or indirectly, was delivered to the replica of `step`."""
    return all(
        (each.id in step.visible or each is step) and has_dependencies(each, step, updates)
        for each in updates
        if each.id in update.visible
    )


def may_return(step, updates, order, may_hold_back):
    """The lists that an operation may return, given the list order: clause 1c is about those of insertions."""
    if may_hold_back:
        updates = [
            each if each is step or has_dependencies(each, step, updates) else replace(each, is_pending=True)
            for each in updates
        ]
    for world in worlds(updates):
        if step in world or step not in updates:
            after = list_after(step, world, order)
            if step.action != "insert" or step.key is None or after[min(step.key, len(after) - 1)] == step.argument:
                yield tuple(after)


def is_a_strong_list(steps, may_hold_back):
    """Clause 2: some total order of all elements suits every operation."""
    updates = [step for step in steps if step.action != "read"]
    shown = {element for step in steps if isinstance(step.result, tuple) for element in step.result}
    effective = [step for step in steps if not step.is_pending or (step.action == "insert" and step.argument in shown)]

    def suits(order):
        return all(
            any(
                not isinstance(step.result, tuple) or step.result == each
                for each in may_return(step, updates, order, may_hold_back)
            )
            for step in effective
        )

    return any(suits(order) for order in permutations(step.argument for step in updates if step.action == "insert"))


def some_list(rng):
    """Insertions and deletions by index at replicas that agree about one order, more or less, and what they return."""
    order, steps = [], []
    is_causal, pending, tells = rng.random() < 0.8, rng.choice((0, 0, 0.3)), rng.choice((0, 0.5, 1))
    for at in range(rng.randrange(1, 6)):
        saw = frozenset(step.id for step in steps if rng.random() < 0.6)
        if is_causal:
            saw = saw.union(*(step.visible for step in steps if step.id in saw))
        step = LocalOperation(
            id=at, action="insert", argument="abcde"[at], visible=saw, is_pending=rng.random() < pending
        )
        here = list_after(step, steps, order)
        if here and rng.random() < 0.2:
            gone = {"action": "delete", "argument": rng.choice(here)}
            steps.append(LocalOperation(id=at, visible=saw, is_pending=step.is_pending, **gone))
            continue
        index = rng.randrange(len(here) + 2)
        order.insert(order.index(here[index]) if index < len(here) else len(order), step.argument)
        after = tuple(list_after(step, [*steps, step], order))
        told = {"result": after} if rng.random() < tells and not step.is_pending else {}
        if rng.random() < 0.1:
            index = rng.choice((None, 0, 1, 2))
        steps.append(
            LocalOperation(
                id=at,
                action="insert",
                argument=step.argument,
                key=index,
                visible=saw,
                is_pending=step.is_pending,
                **told,
            )
        )
    updates = list(steps)
    for number in range(rng.randrange(1, 4)):
        read = LocalOperation(
            id=f"r{number}", action="read", visible=frozenset(each.id for each in updates if rng.random() < 0.8)
        )
        shown = list_after(read, rng.choice(worlds(updates)), order)
        if rng.random() < 0.15:
            rng.shuffle(shown)
        steps.append(LocalOperation(id=read.id, action="read", visible=read.visible, result=tuple(shown)))
    return steps


@pytest.mark.sampled
@pytest.mark.parametrize("may_hold_back", [False, True])
def test_the_checker_of_lists_says_what_its_paper_says(may_hold_back, size):
    rng, found = Random("lists"), Counter()
    for _ in range(size(EXECUTIONS)):
        steps = some_list(rng)
        verdict = StrongList(may_hold_back=may_hold_back).check(CrdtExecution(tuple(steps)))
        if verdict_name(verdict) == "undecided":
            assert any(step.action == "insert" and not isinstance(step.result, tuple) for step in steps), steps
            continue
        assert verdict_name(verdict) == ("upheld" if is_a_strong_list(steps, may_hold_back) else "refuted"), steps
        found[verdict.anomaly.kind if isinstance(verdict, Refuted) else verdict_name(verdict)] += 1
    assert min(found[kind] for kind in ("upheld", "misplaced-element", "cyclic-order")) > size(EXECUTIONS) // 50
