"""Plain objects that threads share: what is wrong with them is found, made small, and shown again."""

from __future__ import annotations

import gc
import queue
from collections.abc import Callable
from importlib import import_module
from pathlib import Path
from threading import get_ident
from typing import Any

import pytest

from upheld.checkers.verdict import Refuted, Upheld
from upheld.harness.threads import exercise, replay, stress
from upheld.harness.threads.control.locks import WAITERS
from upheld.harness.threads.control.points import HAS_GIL, Points
from upheld.harness.threads.reporting.interleaving import _leaves_block
from upheld.histories.errors import UsageError
from upheld.histories.event import Kind
from upheld.histories.files import read_history
from upheld.specs.model import Call

objects = import_module("shared_objects")

BROKEN = [
    (objects.Counter, "counter", "not-linearizable", 3),
    (objects.HastyQueue, "queue", "not-linearizable", 3),
    (objects.HopefulQueue, "queue", "exception", 3),
    (objects.Entangled, "counter", "hang", 3),
    (objects.SleepyMailbox, "queue", "hang", 4),
    (objects.SleepySlot, "queue", "hang", 6),
    (objects.Clerks, "counter", "not-linearizable", 4),
    (objects.Dreamer, "counter", "not-linearizable", 3),
    (objects.Endless, "counter", "hang", 1),
]


@pytest.mark.parametrize(("factory", "model", "kind", "operations"), BROKEN)
@pytest.mark.slow
@pytest.mark.determinism
def test_what_is_wrong_is_found_made_small_and_shown_again(
    factory: Callable[[], Any], model: str, kind: str, operations: int, tmp_path: Path
) -> None:
    found = stress(factory, model, store=tmp_path)
    assert isinstance(found.verdict, Refuted)
    assert found.plan is not None
    assert found.verdict.anomaly.kind == kind
    assert len(found.plan.operations) <= operations
    threads = {asked.thread for asked in found.plan.operations}
    assert threads == set(range(len(threads)))
    assert found.folder is not None
    again = replay(found.folder / "stress.json")
    assert isinstance(again.verdict, Refuted)
    assert (again.verdict.anomaly.explanation, again.plan) == (found.verdict.anomaly.explanation, found.plan)


@pytest.mark.slow
def test_whoever_hears_of_collected_garbage_stops_no_run() -> None:
    """Libraries hear of it at any instruction, also while the next thread is chosen."""
    heard: list[bool] = []

    def hear(_phase: str, _info: object) -> None:
        heard.append(get_ident() in WAITERS)

    before = gc.get_threshold()
    gc.callbacks.append(hear)
    gc.set_threshold(50)
    try:
        assert isinstance(stress(objects.Counter, "counter").verdict, Refuted)
    finally:
        gc.set_threshold(*before)
        gc.callbacks.remove(hear)
    assert heard
    assert not any(heard)


RIGHT = [
    (objects.LockedCounter, "counter", 200),
    (queue.Queue, "queue", 200),
    (queue.LifoQueue, "stack", 50),
    (objects.Mailbox, "queue", 200),
    (objects.Slot, "queue", 200),
    (objects.Clerk, "counter", 50),
]


@pytest.mark.parametrize(("factory", "model", "runs"), RIGHT)
@pytest.mark.slow
def test_nothing_is_wrong_with_what_is_right(factory: Callable[[], Any], model: str, runs: int) -> None:
    verdict = stress(factory, model, runs=runs).verdict
    assert isinstance(verdict, Upheld)
    assert verdict.notes == ()


def test_a_thread_that_waits_for_what_nobody_sees_holds_up_no_other_and_is_told() -> None:
    verdict = stress(objects.Token, "counter", runs=10, seed=1).verdict
    assert isinstance(verdict, Upheld)
    assert "not all runs were controlled" in verdict.notes[0]
    assert "os.read(self._out, 1)" in verdict.notes[0]


@pytest.mark.slow
@pytest.mark.determinism
def test_the_same_seed_finds_the_same(tmp_path: Path) -> None:
    plans = {stress(objects.HastyQueue, "queue", seed=seed, store=tmp_path).folder for seed in (3, 3)}
    assert len(plans) == 1


@pytest.mark.slow
@pytest.mark.skipif(HAS_GIL, reason="needs a free-threaded Python")
def test_without_the_gil_every_switch_is_possible_and_c_code_is_not_explored() -> None:
    verdict = stress(objects.Counter, "counter").verdict
    assert isinstance(verdict, Refuted)
    assert verdict.notes == ()
    assert "races inside C code" in str(stress(queue.Queue, "queue", runs=10).verdict.coverage)


def test_a_with_block_has_points_at_which_it_is_entered_and_left() -> None:
    def guarded(lock: Any) -> None:
        with lock:
            lock(None, None, None)

    code = guarded.__code__
    points = Points().of(code) or {}
    calls = ["leaves" if _leaves_block((code, offset)) else point.does for offset, point in points.items()]
    assert calls[:3] == ["enters the block", "calls a function", "leaves"]
    assert next(iter(points.values())).access == "lock"


@pytest.mark.slow
@pytest.mark.skipif(not HAS_GIL, reason="needs the GIL")
def test_a_failure_that_needs_no_global_lock_says_so() -> None:
    (note,) = stress(objects.Counter, "counter").verdict.notes
    assert "CPython does not switch threads there while it has the GIL" in note


@pytest.mark.slow
def test_an_adapter_performs_what_no_method_does() -> None:
    def invoke(counts: dict[str, int], call: Call) -> int | None:
        if call.action == "read":
            return counts.get("n", 0)
        counts["n"] = counts.get("n", 0) + int(str(call.argument))
        return None

    assert isinstance(stress(dict, "counter", invoke=invoke).verdict, Refuted)


def test_what_does_not_work_alone_is_misuse() -> None:
    with pytest.raises(UsageError, match="read does not work, even in a single thread: TypeError"):
        stress(lambda: {"a": 1}, "counter", calls={"add": "setdefault", "read": "get"})


class Refused(Exception):
    """Nothing was done."""


class Shop:
    """A server that answers clients from what each of them has seen before."""

    def __init__(self, *, is_stale: bool) -> None:
        self._is_stale = is_stale
        self._prices: dict[Any, Any] = {}
        self._seen: dict[Any, Any] = {}

    def __call__(self, call: Call) -> Any:
        price: Any = call.argument
        if call.action == "put":
            if price % 5 == 0:
                raise Refused
            self._prices[call.key] = price
            if price % 7 == 0:
                raise TimeoutError
        if self._is_stale:
            return self._seen.setdefault((call.process, call.key), self._prices.get(call.key))
        return self._prices.get(call.key)


@pytest.mark.slow
def test_whoever_can_perform_one_operation_gets_a_history_and_a_verdict(tmp_path: Path) -> None:
    path = tmp_path / "history.jsonl"
    options: dict[str, Any] = {"actions": ("get", "put"), "definite": (Refused,)}
    assert isinstance(exercise(Shop(is_stale=False), "kv", path=path, **options), Upheld)
    ended: dict[Any, Kind] = {
        operation.argument: operation.outcome
        for operation in read_history(path).operations
        if operation.action == "put"
    }
    assert {price % 5 for price, outcome in ended.items() if outcome is Kind.FAIL} == {0}
    assert {price % 7 for price, outcome in ended.items() if outcome is Kind.INFO} == {0}
    assert isinstance(exercise(Shop(is_stale=True), "kv", **options), Refuted)


def test_a_result_that_is_no_json_value_is_misuse() -> None:
    with pytest.raises(UsageError, match="not a JSON value"):
        exercise(lambda _: object(), "register")
