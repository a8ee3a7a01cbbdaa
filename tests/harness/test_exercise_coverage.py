"""The verdict of `exercise` accounts for unread writes, actions that never succeeded and calls that hang."""

from __future__ import annotations

import threading
from collections.abc import Callable, Iterator
from itertools import combinations, count, islice
from pathlib import Path
from random import Random
from typing import Any

import pytest
from model_stores import LosesOne, Store, WouldBlockError
from msgspec.structs import replace

from upheld import Call, Refuted, Undecided, Upheld, UsageError, Verdict, exercise, read_history, stress
from upheld.checkers.assess import assess
from upheld.harness.clients import client_run
from upheld.harness.plan import Phases, Plan
from upheld.harness.servers.generation import draw_operations, plan_final_reads
from upheld.harness.threads.modeled.subject import Subject
from upheld.histories.values import freeze
from upheld.specs.objects import MODELS, model_named
from upheld.specs.objects.base import CallMix
from upheld.specs.objects.element_set import ElementSet
from upheld.specs.objects.register import Register
from upheld.specs.workloads import workload_for
from upheld.specs.workloads.planning import planned_calls

BALANCES = {"alice": 10, "bob": 0}


@pytest.fixture(autouse=True)
def short_waits(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(client_run, "RETRY_DELAY_S", 0)
    monkeypatch.setattr(client_run, "BLOCKED_AFTER_S", 0.01)


def unchecked(verdict: Verdict) -> list[str]:
    return [entry.name for entry in verdict.coverage.unchecked]


def failing(store: Callable[[Call], Any], fails: Callable[[Call], bool]) -> Callable[[Call], Any]:
    def invoke(call: Call) -> Any:
        if fails(call):
            raise TypeError("unsupported operand")
        return store(call)

    return invoke


def test_action_that_always_raises_is_undecided_unless_accepted() -> None:
    def run(**options: Any) -> Verdict:
        invoke = failing(Store(model_named("kv")), lambda call: call.action == "delete")
        return exercise(invoke, "kv", actions=["get", "put", "delete"], operations=5, **options)

    verdict = run()
    assert isinstance(verdict, Undecided)
    assert unchecked(verdict) == ["delete"]
    assert "never succeeded; the first error: TypeError: unsupported operand" in verdict.reason
    assert verdict.reason.endswith("pass accept=['delete']")
    assert isinstance(run(accept=["delete"]), Upheld)


def test_unchecked_action_does_not_hide_a_refutation() -> None:
    invoke = failing(LosesOne(model_named("kv")), lambda call: call.action == "cas")
    assert isinstance(exercise(invoke, "kv", operations=5, definite=(TypeError,)), Refuted)


def silent_cas(*, checks: bool, raises: bool) -> Callable[[Call], Any]:
    """Return a register whose cas returns None. It ignores or raises for a mismatch, and its first calls are refused."""
    cell, calls = [None], count()

    def invoke(call: Call) -> Any:
        if next(calls) < 6:
            raise ConnectionRefusedError
        if call.action == "read":
            return cell[0]
        if call.action == "write":
            cell[0] = call.argument
        elif cell[0] == call.argument[0] or (not checks and call.argument[1] % 2):
            cell[0] = call.argument[1]
        elif raises:
            raise KeyError
        return None

    return invoke


@pytest.mark.parametrize(
    ("checks", "raises", "expected"), [(True, False, Undecided), (True, True, Upheld), (False, True, Refuted)]
)
def test_none_from_cas_is_a_match_only_if_a_mismatch_raises(checks, raises, expected):
    invoke = silent_cas(checks=checks, raises=raises)
    verdict = exercise(invoke, "cas-register", clients=1, operations=100, definite=(ConnectionRefusedError, KeyError))
    assert isinstance(verdict, expected)
    assert ("cas.result" in unchecked(verdict)) == (expected is Undecided)


@pytest.mark.parametrize(("raises", "expected"), [(False, Undecided), (True, Upheld)])
def test_conflict_of_a_cas_is_not_taken_for_a_mismatch(raises, expected):
    calls = count()
    invoke = failing(silent_cas(checks=True, raises=raises), lambda call: call.action == "cas" and next(calls) == 8)
    verdict = exercise(invoke, "cas-register", clients=1, definite=(Exception,), operations=30)
    assert isinstance(verdict, expected)


def register(matches: Callable[[Any, Any], Any]) -> Callable[[Call], Any]:
    """Return a register whose cas returns `matches(value, old)`."""
    cell = [None]

    def invoke(call: Call) -> Any:
        if call.action == "read":
            return cell[0]
        result = call.action == "write" or matches(cell[0], call.argument[0])
        if result:
            cell[0] = call.argument if call.action == "write" else call.argument[1]
        return result

    return invoke


@pytest.mark.parametrize(
    ("matches", "expected"),
    [
        pytest.param(lambda value, old: value == old, Upheld, id="correct"),
        pytest.param(lambda value, old: value in {old, None}, Refuted, id="no value matches"),
        pytest.param(lambda value, old: old in {value, None}, Refuted, id="None matches"),
        pytest.param(lambda value, old: None not in {value, old} and old <= value, Refuted, id="lower matches"),
        pytest.param(lambda value, old: None not in {value, old} and old >= value, Refuted, id="higher matches"),
        pytest.param(lambda value, old: value and value == old, Undecided, id="None if there is no value"),
    ],
)
def test_cas_is_tried_with_each_kind_of_mismatch(matches, expected):
    assert isinstance(exercise(register(matches), "cas-register", clients=1, operations=1), expected)


def test_key_that_cannot_be_read_is_undecided() -> None:
    invoke = failing(Store(model_named("kv")), lambda call: (call.action, call.key) == ("get", "m3"))
    verdict = exercise(invoke, "kv", actions=["get", "put"], operations=30)
    assert isinstance(verdict, Undecided)
    assert unchecked(verdict) == ["final-reads"]
    assert "may be lost, because final reads failed" in verdict.reason


@pytest.mark.parametrize(
    ("name", "actions"),
    [("queue", ["enqueue", "peek"]), ("cas-register", ["write", "cas"]), ("log", ["append"]), ("kv", ["put"])],
)
def test_actions_without_a_full_read_are_undecided(name: str, actions: list[str]) -> None:
    verdict = exercise(Store(model_named(name)), name, actions=actions, operations=5)
    assert isinstance(verdict, Undecided)
    assert unchecked(verdict) == ["final-reads"]


def test_queue_that_raises_when_empty_is_covered_by_the_elements_that_it_returned() -> None:
    def run(store: Store) -> Verdict:
        def invoke(call: Call) -> Any:
            if (result := store(call)) is None and call.action == "dequeue":
                raise IndexError
            return result

        return exercise(invoke, "bag", actions=["enqueue", "dequeue"], operations=5, definite=(IndexError,))

    assert isinstance(run(Store(model_named("bag"))), Upheld)
    assert unchecked(run(LosesOne(model_named("bag")))) == ["final-reads"]


def test_call_that_hangs_ends_the_run_undecided() -> None:
    store, calls, released = Store(model_named("register")), count(), threading.Event()
    verdict = exercise(
        lambda call: released.wait() if next(calls) == 9 else store(call), "register", timeout=0.2, operations=30
    )
    released.set()
    assert isinstance(verdict, Undecided)
    assert "timeouts" in unchecked(verdict)


@pytest.mark.parametrize("name", MODELS)
@pytest.mark.sampled
def test_correct_store_with_lost_responses_is_not_refuted(name: str) -> None:
    initial = 3 if MODELS[name].is_sized else MODELS[name].call_mix.initial
    store, calls = Store(model_named(name, initial=initial)), count()

    def invoke(call: Call) -> Any:
        number = next(calls)
        result = None if number % 13 == 5 else store(call)
        if number % 13 == 5 or number % 17 == 7:
            raise TimeoutError
        return result

    verdict = exercise(invoke, name, initial=initial, operations=6, definite=(WouldBlockError,))
    assert not isinstance(verdict, Refuted), verdict


@pytest.mark.long
@pytest.mark.parametrize("name", MODELS)
def test_subsets_of_actions_run(name: str) -> None:
    initial = 3 if MODELS[name].is_sized else MODELS[name].call_mix.initial
    actions = sorted(MODELS[name].actions)
    for subset in (*combinations(actions, 1), *islice(combinations(actions, 2), 10)):
        store = Store(model_named(name, initial=initial))
        has_prerequisites = all(MODELS[name].prerequisites.get(each, each) in subset for each in subset)
        if has_prerequisites and subset not in {("release",), ("dequeue",)}:
            verdict = exercise(store, name, actions=subset, initial=initial, operations=6)
            assert not isinstance(verdict, Refuted), (subset, verdict)
            assert verdict.coverage.operations.keys() <= set(subset)


def test_lock_with_one_client_is_undecided() -> None:
    assert unchecked(exercise(lambda _: True, "mutex", clients=1, operations=2)) == ["contention"]


def test_bank_reads_its_initial_balances_and_saves_them(tmp_path: Path) -> None:
    path = tmp_path / "history.jsonl"
    verdict = exercise(Store(model_named("bank", initial=freeze(BALANCES))), "bank", operations=5, path=path)
    assert isinstance(verdict, Upheld)
    assert any(entry.kind == "initial" and "first read" in entry.reason for entry in verdict.coverage)
    assert isinstance(assess(read_history(path)).verdict, Upheld)


def test_set_that_reports_changes_has_its_reports_checked() -> None:
    model = ElementSet(reports_changes=True)
    assert isinstance(exercise(Store(model), model, operations=5), Upheld)
    store = Store(model)
    assert isinstance(exercise(lambda call: store(call) or call.action == "add", model, operations=5), Refuted)


def test_size_that_is_missing_or_too_large_is_named() -> None:
    verdict = exercise(Store(model_named("lru-cache", initial=1)), "lru-cache", operations=5)
    assert "no size was given for the lru-cache; pass it as initial=" in verdict.notes
    model = model_named("lru-cache", initial=10**6)
    assert unchecked(exercise(Store(model), model, operations=5)) == ["capacity"]


@pytest.mark.parametrize(
    ("model", "options", "message"),
    [
        ("kv", {"actions": ["read"]}, "kv has no action 'read'"),
        ("kv", {"actions": []}, "give a list with some of"),
        ("kv", {"clients": 0}, "must be above 0"),
        ("lru-cache", {"initial": "big"}, "invalid initial value"),
        ("unique-ids", {"initial": 1}, "takes no initial value"),
        (Register(1), {"initial": 2}, "has one already"),
        ("bank", {}, "read returned null; pass initial="),
        ("mutex", {"actions": ["release"]}, "the calls of release depend on acquire; add acquire"),
    ],
)
def test_invalid_argument_is_named(model: Any, options: dict[str, Any], message: str) -> None:
    with pytest.raises(UsageError, match=message):
        exercise(lambda _: None, model, **options)


# --- models that name no workload


class Tally:
    """A model with only the required members."""

    actions = frozenset({"bump", "total"})

    def initial(self) -> Any:
        return 0

    def step(self, state: Any, call: Call) -> Iterator[tuple[Any, Any]]:
        yield (state + call.argument, None) if call.action == "bump" else (state, state)


class Inbox(Tally):
    actions = frozenset({"send", "next"})

    def initial(self) -> Any:
        return ()

    def step(self, state: Any, call: Call) -> Iterator[tuple[Any, Any]]:
        yield ((*state, call.argument), None) if call.action == "send" else (state[1:], state[0] if state else None)


class Names(Inbox):
    actions = frozenset({"enroll", "has"})

    def step(self, state: Any, call: Call) -> Iterator[tuple[Any, Any]]:
        name = call.argument.upper()
        yield (tuple(sorted({*state, name})), None) if call.action == "enroll" else (state, name in state)


class Pairs(Inbox):
    actions = frozenset({"link", "links"})
    call_mix = CallMix(
        random_call=lambda bits, key, number, _: Call("link", key, (number, 0, 1)) if bits & 1 else Call("links", key),
        change=lambda _bits, key, number, _state: Call("link", key, (number, 0, 1)),
        read="links",
    )

    def step(self, state: Any, call: Call) -> Iterator[tuple[Any, Any]]:
        yield (
            (tuple(sorted((*state, call.argument[2] * call.argument[0]))), None)
            if call.action == "link"
            else (state, state)
        )


class SwapRegister(Register):
    """A subclass with an action that the inherited workload and call mix do not know."""

    actions = Register.actions | {"swap"}

    def step(self, state: Any, call: Call) -> Iterator[tuple[Any, Any]]:
        yield from [(call.argument, state)] if call.action == "swap" else super().step(state, call)


@pytest.mark.parametrize("kind", [Tally, Inbox, Names, Pairs, SwapRegister])
@pytest.mark.sampled
def test_own_model_gets_a_workload_that_finds_each_lost_write(kind: Callable[[], Any]) -> None:
    verdict = exercise(Store(kind()), kind(), operations=8)
    assert isinstance(verdict, Upheld), verdict
    assert verdict.coverage.operations.keys() == kind().actions
    for number in range(1, 6):
        assert isinstance(exercise(LosesOne(kind(), number), kind(), clients=1, operations=20), Refuted), number


# --- plans for threads and for real servers


class ListLog:
    def __init__(self) -> None:
        self.entries: list[Any] = []

    def append(self, entry: Any) -> int:
        self.entries.append(entry)
        return self.entries.index(entry)

    def read(self, offset: int) -> Any:
        return self.entries[offset] if offset < len(self.entries) else None


class RacyLog(ListLog):
    def append(self, entry: Any) -> int:
        offset = len(self.entries)
        self.entries.append(entry)
        return offset


@pytest.mark.parametrize(("factory", "expected"), [(ListLog, Upheld), (RacyLog, Refuted)])
@pytest.mark.slow
def test_stress_draws_entries_and_offsets_for_a_log(factory: type, expected: type) -> None:
    assert isinstance(stress(factory, "log", runs=40, store=None).verdict, expected)


@pytest.mark.parametrize(
    ("name", "actions"),
    [("log", None), ("multi-register", None), ("multiset", None), ("set", ("add", "contains")), ("bank", None)],
)
def test_final_reads_of_a_server_plan_show_any_lost_write(name: str, actions: tuple[str, ...] | None) -> None:
    model = model_named(name, initial=MODELS[name].call_mix.initial)
    subject = Subject(make=dict, model=model, actions=actions or tuple(model.actions), perform=lambda *_: None)
    plan = Plan(system="live", nodes=1, phases=Phases(10**9, 10**9, 10**9, 2 * 10**9))
    calls = planned_calls(workload_for(model, subject.actions), Random(0).randrange)
    drawn = tuple(draw_operations(plan, subject, lambda *_: next(calls), clients=1, readers=0, rate=40))
    planned = [*drawn, *plan_final_reads(replace(plan, operations=drawn), subject)]

    def final_results(store: Store) -> list[Any]:
        results = [store(Call(each.action, each.key, each.argument)) for each in planned]
        return results[40:]

    correct = Store(model)
    assert final_results(correct) != final_results(LosesOne(model, correct.writes))
