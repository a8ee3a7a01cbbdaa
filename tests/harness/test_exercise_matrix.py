"""`exercise` upholds a correct store of every built-in model, and refutes stores that the model forbids.

Real threads run, but no result depends on their scheduling: each fault shows in a phase in which clients take turns.
"""

from __future__ import annotations

import heapq
import threading
from collections import Counter, OrderedDict, deque
from collections.abc import Callable
from itertools import count
from typing import Any

import pytest
from model_stores import EXEMPT, FAULTY, SIZE, LosesOne, Store, WouldBlockError, initial_of, make

from upheld import Call, Refuted, Upheld, Verdict, exercise
from upheld.harness.clients import client_run
from upheld.histories.event import MISSING
from upheld.specs.objects import MODELS, model_named
from upheld.specs.workloads import workload_for

UNSEEN_ALONE = {
    "rw-register": "a write may be overwritten before any transaction reads it",
    "lossy-map": "a value may disappear at any time",
    "reentrant-mutex": "a lost release shows only to another client",
    "fenced-mutex": "a lost release shows only to another client",
}
"""The models for which a single client cannot observe every lost write, and the reasons."""


def run(name: str, store: Callable[[Call], Any], **options: Any) -> Verdict:
    options = {"initial": initial_of(name), "operations": 8, "definite": (WouldBlockError,)} | options
    return exercise(store, name, **options)


@pytest.mark.parametrize("name", MODELS)
@pytest.mark.sampled
def test_correct_store_is_upheld_and_every_action_succeeds(name: str) -> None:
    verdict = run(name, make(name), operations=30)
    assert isinstance(verdict, Upheld), verdict
    assert {action for action, counts in verdict.coverage.operations.items() if counts.ok} == MODELS[name].actions
    assert [entry.treatment for entry in verdict.coverage if entry.name == "final-reads"] == ["checked"]


@pytest.mark.parametrize(
    ("name", "fault"), [(name, fault) for name in MODELS for fault in FAULTY if (name, fault) not in EXEMPT]
)
@pytest.mark.sampled
def test_faulty_store_is_refuted(name: str, fault: str, monkeypatch: pytest.MonkeyPatch) -> None:
    store = make(name, FAULTY[fault])
    workload = type(workload_for(store.model))
    closing = workload.closing

    def announced(*arguments: Any) -> None:
        store.is_closing = True
        closing(*arguments)

    monkeypatch.setattr(workload, "closing", announced)
    verdict = run(name, store)
    assert store.faults, "the store behaved correctly; if it always does for this model, add an exemption"
    assert isinstance(verdict, Refuted), verdict


@pytest.mark.parametrize("stride", [pytest.param(11, id="some"), pytest.param(1, id="all", marks=pytest.mark.long)])
@pytest.mark.parametrize("name", [name for name in MODELS if name not in UNSEEN_ALONE])
@pytest.mark.sampled
def test_any_one_lost_write_of_a_single_client_is_refuted(name: str, stride: int) -> None:
    options = {"clients": 1, "operations": 12}
    correct = make(name)
    run(name, correct, **options)
    # The last changes belong to the final reads, such as the removal of the last element. Nothing follows them.
    for number in range(2, correct.writes - SIZE, stride):
        verdict = run(name, make(name, LosesOne, number), **options)
        assert isinstance(verdict, Refuted), (number, verdict)


# --- stores that share no code with the models


def locked(perform: Callable[[Call], Any]) -> Callable[[Call], Any]:
    lock = threading.Lock()

    def invoke(call: Call) -> Any:
        with lock:
            return perform(call)

    return invoke


def dictionary(*, keys_max: int = 1000, checks_cas: bool = True) -> Callable[[Call], Any]:
    data: dict[Any, Any] = {}

    def perform(call: Call) -> Any:
        value = data.get(call.key)
        match call.action:
            case "get":
                return value
            case "delete":
                data.pop(call.key, None)
            case "cas" if checks_cas and value != call.argument[0]:
                return False
            case _ if call.key not in data and len(data) >= keys_max:
                pass
            case "cas":
                data[call.key] = call.argument[1]
            case "append":
                data[call.key] = (value or "") + call.argument
            case _:
                data[call.key] = call.argument
        return True

    return locked(perform)


def cache(capacity: int = SIZE, *, refreshed_by: tuple[str, ...] = ("get", "put")) -> Callable[[Call], Any]:
    data: OrderedDict[Any, Any] = OrderedDict()

    def perform(call: Call) -> Any:
        if call.key in data and call.action in refreshed_by:
            data.move_to_end(call.key)
        if call.action == "put":
            data[call.key] = call.argument
            if len(data) > capacity:
                data.popitem(last=False)
        return data.get(call.key)

    return locked(perform)


def line(take: int, capacity: int = 1000) -> Callable[[Call], Any]:
    """Return a container that adds at the right, and removes at index `take`."""
    data: deque[Any] = deque()

    def perform(call: Call) -> Any:
        if call.argument is not None:
            return len(data) < capacity and (data.append(call.argument) or True)
        if not data or call.action == "peek":
            return data[take] if data else None
        return data.pop() if take else data.popleft()

    return locked(perform)


def double_ended(**methods: str) -> Callable[[Call], Any]:
    data: deque[Any] = deque()
    names = {"push_front": "appendleft", "push_back": "append", "pop_front": "popleft", "pop_back": "pop"} | methods

    def perform(call: Call) -> Any:
        method = getattr(data, names[call.action])
        return method(call.argument) if call.argument else method() if data else None

    return locked(perform)


def heap() -> Callable[[Call], Any]:
    data: list[Any] = []

    def perform(call: Call) -> Any:
        if call.action == "enqueue":
            return heapq.heappush(data, call.argument)
        return None if not data else data[0] if call.action == "peek" else heapq.heappop(data)

    return locked(perform)


def elements(*, copies_max: int) -> Callable[[Call], Any]:
    data: Counter[Any] = Counter()

    def perform(call: Call) -> Any:
        copies = data[call.argument]
        match call.action:
            case "add":
                data[call.argument] = min(copies + 1, copies_max)
            case "remove":
                data[call.argument] = max(copies - 1, 0)
            case "read":
                return list(+data)
            case "count":
                return copies
        return copies > 0

    return locked(perform)


def primitive(lock: Any, *, blocking: bool = False) -> Callable[[Call], Any]:
    """Return a client of a lock from `threading`, whose `release` returns None, or raises if it is not allowed."""
    return lambda call: lock.acquire(blocking) if call.action == "acquire" else lock.release()


def sequence(modulus: int = 10**9) -> Callable[[Call], Any]:
    numbers = count()
    return locked(lambda _: f"id-{next(numbers) % modulus}")


def case(title: str, name: str, store: Callable[[], Any], expected: type, **options: Any) -> Any:
    return pytest.param(name, store, expected, options, id=f"{title} as {name}")


@pytest.mark.parametrize(
    ("name", "store", "expected", "options"),
    [
        case("dict", "kv", dictionary, Upheld),
        case("dict", "lossy-map", dictionary, Upheld),
        case(
            "dict with two keys", "kv", lambda: dictionary(keys_max=2), Refuted, actions=["get", "put"], operations=40
        ),
        case("dict with two keys", "lossy-map", lambda: dictionary(keys_max=2), Upheld),
        case("unconditional cas", "kv", lambda: dictionary(checks_cas=False), Refuted),
        case("OrderedDict", "lru-cache", cache, Upheld),
        case("large OrderedDict", "lru-cache", lambda: cache(50), Upheld, initial=50),
        case("FIFO cache", "lru-cache", lambda: cache(refreshed_by=()), Refuted),
        case("large FIFO cache", "lru-cache", lambda: cache(50, refreshed_by=()), Refuted, initial=50),
        case("cache that ignores hits", "lru-cache", lambda: cache(refreshed_by=("put",)), Refuted),
        case("cache that ignores updates", "lru-cache", lambda: cache(refreshed_by=("get",)), Refuted),
        case("larger cache", "lru-cache", lambda: cache(SIZE + 1), Refuted),
        case("smaller cache", "lru-cache", lambda: cache(SIZE - 1), Refuted),
        case("FIFO", "queue", lambda: line(0), Upheld),
        case("FIFO without peek", "queue", lambda: line(0), Upheld, actions=["enqueue", "dequeue"]),
        case("LIFO", "queue", lambda: line(-1), Refuted),
        case("LIFO", "stack", lambda: line(-1), Upheld),
        case("FIFO", "stack", lambda: line(0), Refuted),
        case("LIFO", "bag", lambda: line(-1), Upheld),
        case("LIFO", "relaxed-queue", lambda: line(-1), Refuted),
        case("heap", "priority-queue", heap, Upheld),
        case("FIFO", "priority-queue", lambda: line(0), Refuted),
        case("LIFO", "priority-queue", lambda: line(-1), Refuted),
        case("bounded FIFO", "bounded-queue", lambda: line(0, SIZE), Upheld),
        case("larger FIFO", "bounded-queue", lambda: line(0, SIZE + 1), Refuted),
        case("smaller FIFO", "bounded-queue", lambda: line(0, SIZE - 1), Refuted),
        case("unbounded FIFO", "blocking-queue", lambda: line(0), Refuted),
        case("deque", "deque", double_ended, Upheld),
        case("deque with one entrance", "deque", lambda: double_ended(push_front="append"), Refuted),
        case("set", "set", lambda: elements(copies_max=1), Upheld),
        case("set without read", "set", lambda: elements(copies_max=1), Upheld, actions=["add", "contains"]),
        case("multiset", "set", lambda: elements(copies_max=1000), Refuted),
        case("multiset", "multiset", lambda: elements(copies_max=1000), Upheld),
        case("set", "multiset", lambda: elements(copies_max=1), Refuted),
        case("Lock", "mutex", lambda: primitive(threading.Lock()), Upheld),
        case("blocking Lock", "mutex", lambda: primitive(threading.Lock(), blocking=True), Upheld),
        case("Semaphore", "mutex", lambda: primitive(threading.Semaphore(2)), Refuted),
        case("Lock", "owned-mutex", lambda: primitive(threading.Lock()), Refuted),
        case("blocking RLock", "reentrant-mutex", lambda: primitive(threading.RLock(), blocking=True), Upheld),
        case("blocking Semaphore", "semaphore", lambda: primitive(threading.Semaphore(SIZE), blocking=True), Upheld),
        case("larger Semaphore", "semaphore", lambda: primitive(threading.Semaphore(SIZE + 1)), Refuted),
        case("smaller Semaphore", "semaphore", lambda: primitive(threading.Semaphore(SIZE - 1)), Refuted),
        case("sequence", "unique-ids", sequence, Upheld),
        case("wrapping sequence", "unique-ids", lambda: sequence(32), Refuted),
    ],
)
@pytest.mark.sampled
def test_independent_store(
    name: str, store: Callable[[], Any], expected: type, options: dict[str, Any], monkeypatch: pytest.MonkeyPatch
) -> None:
    # A short wait saves time if the store does block. If it wrongly does not, a long one costs nothing.
    monkeypatch.setattr(client_run, "BLOCKED_AFTER_S", 0.01 if expected is Upheld else 5)
    verdict = run(name, store(), **options)
    assert isinstance(verdict, expected), verdict


@pytest.mark.parametrize(
    ("name", "initial"),
    [
        ("register", 7),
        ("kv", ""),
        ("multi-register", 0),
        ("counter", 100),
        ("queue", (-1, -2)),
        ("set", (1, 9)),
        ("log", ("a", "b")),
    ],
)
@pytest.mark.sampled
def test_initial_value_is_used_and_checked(name: str, initial: Any) -> None:
    assert isinstance(run(name, Store(model_named(name, initial=initial)), initial=initial), Upheld)
    model = model_named(name, initial=initial)
    assert isinstance(exercise(Store(model), model, operations=8), Upheld)
    assert isinstance(run(name, Store(model_named(name, initial=MISSING)), initial=initial), Refuted)
