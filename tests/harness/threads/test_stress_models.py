"""`stress --model` checks the results of updates, plays the opening, and passes owners and accounts."""

import asyncio
import threading
from collections import OrderedDict
from functools import partial
from queue import Queue
from random import Random
from types import MappingProxyType

import pytest
from msgspec.structs import replace

from upheld import Refuted, Undecided, Upheld, UsageError, stress
from upheld.harness.randomness import SeededRng
from upheld.harness.threads import replay
from upheld.harness.threads.rerun import rerun
from upheld.specs.objects import model_named
from upheld.specs.workloads.short import BURST, ShortPrograms

slow = partial(pytest.param, marks=pytest.mark.slow)


class Table:
    def __init__(self):
        self.lock = threading.Lock()
        self.values = {}

    def get(self, key):
        with self.lock:
            return self.values.get(key)

    def put(self, key, value):
        with self.lock:
            self.values[key] = value
            return len(self.values)

    def pop(self, key):
        with self.lock:
            return self.values.pop(key, None)


class StalePop(Table):
    def put(self, key, value):
        self.values.setdefault((key, "first"), value)
        super().put(key, value)

    def pop(self, key):
        super().pop(key)
        return super().pop((key, "first"))


class RacyPop(Table):
    def pop(self, key):
        value = self.get(key)
        super().pop(key)
        return value


class CountingDelete(Table):
    def delete(self, key):
        return int(self.pop(key) is not None)


class RacyDelete(CountingDelete, RacyPop):
    pass


class SentinelPop(Table):
    def pop(self, key):
        with self.lock:
            return self.values.pop(key, "absent")


class Members(Table):
    def add(self, element):
        with self.lock:
            is_new = element not in self.values
            self.values[element] = True
            return is_new

    def remove(self, element):
        return bool(self.pop(element))

    def contains(self, element):
        return bool(self.get(element))

    def read(self):
        with self.lock:
            return list(self.values)


class RacyAdd(Members):
    def add(self, element):
        is_new = not self.contains(element)
        super().add(element)
        return is_new


class ReportsPresence(Members):
    def add(self, element):
        return not super().add(element)


class NamedLock:
    def __init__(self):
        self.lock = threading.Lock()
        self.owner = None

    def acquire(self, name):
        with self.lock:
            if self.owner:
                return False
            self.owner = name
            return True

    def release(self, name):
        with self.lock:
            if self.owner != name:
                return False
            self.owner = None
            return True


class TaskLock(NamedLock):
    async def acquire(self):
        await asyncio.sleep(0)
        return super().acquire(asyncio.current_task())

    async def release(self):
        return super().release(asyncio.current_task())


class RacyPermits:
    permits = 1

    def acquire(self):
        if self.permits == 0:
            return False
        self.permits -= 1
        return True

    def release(self):
        self.permits += 1


class Accounts:
    def __init__(self):
        self.lock = threading.Lock()
        self.balances = {"a": 5, "b": 3}

    def read(self):
        with self.lock:
            return dict(self.balances)

    def transfer(self, source, target, amount):
        with self.lock:
            if self.balances[source] < amount:
                return False
            self.balances[source] -= amount
            self.balances[target] += amount
            return True


class UnlockedRead(Accounts):
    def read(self):
        return dict(self.balances)


class NeverRefreshes(Table):
    """A cache of 10 entries that evicts in the order of insertion."""

    def __init__(self):
        super().__init__()
        self.values = OrderedDict()

    def put(self, key, value):
        with self.lock:
            self.values[key] = value
            if len(self.values) > 10:
                self.values.popitem(last=False)


@pytest.mark.parametrize(
    ("factory", "model", "unchecked"),
    [
        (Table, "kv", {"put.result"}),
        slow(Table, "lossy-map", {"set.result"}),
        slow(CountingDelete, "kv", {"put.result"}),
        slow(SentinelPop, "kv", {"put.result", "delete.result"}),
        (Members, "set", set()),
        (ReportsPresence, "set", {"add.result"}),
        ("threading:_PyRLock", "reentrant-mutex", set()),
        (NamedLock, "owned-mutex", set()),
        slow(TaskLock, "owned-mutex", set()),
        slow(partial(threading.BoundedSemaphore, 10), model_named("semaphore", initial=10), set()),
        (threading.Semaphore, "semaphore", set()),
        slow(asyncio.Semaphore, "semaphore", set()),
        (Accounts, "bank", set()),
    ],
)
def test_a_correct_object_is_upheld(factory, model, unchecked, size):
    verdict = stress(factory, model, runs=size(100)).verdict
    assert isinstance(verdict, Upheld), verdict
    assert {entry.name for entry in verdict.coverage if entry.name.endswith(".result")} == unchecked


@pytest.mark.parametrize(
    ("factory", "model"),
    [
        slow(StalePop, "kv"),
        slow(RacyPop, "kv"),
        slow(RacyPop, "lossy-map"),
        slow(RacyDelete, "kv"),
        slow(RacyAdd, "set"),
        (NamedLock, "reentrant-mutex"),
        slow(threading.BoundedSemaphore, "owned-mutex"),
        slow(RacyPermits, "semaphore"),
        slow(UnlockedRead, "bank"),
    ],
)
def test_a_faulty_object_is_refuted_and_replays(factory, model, tmp_path):
    result = stress(factory, model, store=tmp_path)
    assert isinstance(result.verdict, Refuted), result.verdict
    assert isinstance(replay(result.folder / "stress.json").verdict, Refuted)


class IndexedMembers:
    def __init__(self):
        self.lock = threading.Lock()
        self.values = {}

    def add(self, element):
        with self.lock:
            return self.values.setdefault(element, len(self.values))

    def contains(self, element):
        with self.lock:
            return element in self.values


class SizedDelete(Table):
    def delete(self, key):
        with self.lock:
            size = len(self.values)
            self.values.pop(key, None)
            return size


@pytest.mark.parametrize(
    ("factory", "model", "action"), [(IndexedMembers, "set", "add"), (SizedDelete, "kv", "delete")]
)
def test_an_index_or_a_size_is_not_a_flag(factory, model, action):
    verdict = stress(factory, model, runs=20).verdict
    assert isinstance(verdict, Upheld), verdict
    assert f"{action}.result" in {entry.name for entry in verdict.coverage}


def test_a_plan_that_names_no_results_does_not_check_them():
    plan = stress(StalePop, "kv").plan
    assert plan.results == {"delete": "old-value"}
    assert isinstance(rerun(replace(plan, results={}), StalePop, 0).result.verdict, Upheld)


@pytest.mark.slow
@pytest.mark.parametrize(
    ("factory", "model", "calls"),
    [
        (NeverRefreshes, "lru-cache", {}),
        (partial(threading.BoundedSemaphore, 11), "semaphore", {}),
        (partial(threading.Semaphore, 9), "semaphore", {}),
        (partial(threading.Semaphore, 11), "semaphore", {}),
        (partial(Queue, 9), "blocking-queue", {"enqueue": "put", "dequeue": "get"}),
        (partial(Queue, 11), "blocking-queue", {"enqueue": "put", "dequeue": "get"}),
    ],
)
@pytest.mark.usefixtures("few_replays")
def test_the_opening_finds_a_fault_at_the_capacity(factory, model, calls):
    verdict = stress(factory, model_named(model, initial=10), calls=calls, runs=1).verdict
    assert isinstance(verdict, Refuted), verdict


def test_updates_that_succeed_only_in_the_sequential_runs_prove_nothing():
    class LargeAmounts:
        total = 0

        def add(self, amount):
            if amount < BURST:
                raise ValueError("too small")
            self.total += amount

        def read(self):
            return self.total

    verdict = stress(LargeAmounts, "counter", runs=20).verdict
    assert isinstance(verdict, Undecided), verdict
    assert "no add succeeded" in verdict.reason


def test_a_bank_without_accounts_is_a_usage_error():
    class Empty(Accounts):
        def read(self):
            return {}

    with pytest.raises(UsageError, match="must return the balances by account"):
        stress(Empty, "bank")


class Highest:
    """A model that declares neither acknowledgements nor a workload."""

    actions = frozenset({"offer", "read"})

    def initial(self):
        return 0

    def step(self, state, call):
        yield (max(state, call.argument), None) if call.action == "offer" else (state, state)


class RacyHighest:
    value = 0

    def offer(self, value):
        highest = max(self.value, value)
        self.value = highest

    def read(self):
        return self.value


class LockedHighest(RacyHighest):
    def __init__(self):
        self.lock = threading.Lock()

    def offer(self, value):
        with self.lock:
            super().offer(value)


@pytest.mark.slow
@pytest.mark.parametrize(("factory", "expected"), [(RacyHighest, Refuted), (LockedHighest, Upheld)])
def test_a_users_model_gets_the_arguments_of_its_workload(factory, expected):
    assert isinstance(stress(factory, Highest(), runs=200).verdict, expected)


def draw_arguments(model, action):
    """Return the arguments of the action in each of some programs."""
    programs = ShortPrograms(model, sorted(model.actions))
    drawn = [programs.draw(SeededRng(Random(seed)), iter(range(6)))[0] for seed in range(30)]
    return [[call.argument for _, call in calls if call.action == action] for calls in drawn]


class HighestWithWait(Highest):
    actions = Highest.actions | {"wait"}

    def step(self, state, call):
        if call.action != "wait" or state >= 3:
            yield from super().step(state, call)


def test_an_action_that_blocks_at_first_does_not_remove_the_arguments_of_others():
    assert set().union(*draw_arguments(HighestWithWait(), "offer")) == set(range(1, 7))
    assert set().union(*draw_arguments(HighestWithWait(), "wait")) == {None}


class Names:
    actions = frozenset({"register", "size"})

    def initial(self):
        return frozenset()

    def step(self, state, call):
        yield (state | {call.argument}, None) if call.action == "register" else (state, len(state))


class UniqueNames(Names):
    def step(self, state, call):
        if call.argument not in state:
            yield from super().step(state, call)


@pytest.mark.parametrize(("model", "expected"), [(Names(), True), (UniqueNames(), False)])
def test_arguments_repeat_unless_the_model_rejects_that(model, expected):
    assert any(len(set(each)) < len(each) for each in draw_arguments(model, "register")) == expected


class RacyNames:
    def __init__(self):
        self.lock = threading.Lock()
        self.names = []

    def register(self, name):
        if name not in self.names:
            self.names.append(name)

    def size(self):
        return len(self.names)


class LockedNames(RacyNames):
    def register(self, name):
        with self.lock:
            super().register(name)


@pytest.mark.slow
@pytest.mark.parametrize(("factory", "expected"), [(RacyNames, Refuted), (LockedNames, Upheld)])
def test_a_race_between_equal_arguments_is_found(factory, expected):
    assert isinstance(stress(factory, Names(), runs=500).verdict, expected)


class Pipe:
    actions = frozenset({"enqueue", "dequeue"})

    def __init__(self):
        self.acknowledgements = {"enqueue": None}

    def initial(self):
        return ()

    def step(self, state, call):
        if call.action == "enqueue":
            yield (*state, call.argument), None
        else:
            yield state[1:], next(iter(state), None)


@pytest.mark.slow
def test_a_queue_may_be_full_of_an_element_that_was_also_removed():
    calls = {"enqueue": "put", "dequeue": "get"}
    assert isinstance(stress(partial(Queue, 1), Pipe(), calls=calls, runs=300).verdict, Upheld)


class SilentQueue(Queue):
    def __init__(self, size):
        super().__init__(size)
        self.not_empty.notify = lambda: None


@pytest.mark.slow
@pytest.mark.parametrize(("kind", "expected"), [(Queue, Upheld), (SilentQueue, Refuted)])
def test_a_blocking_queue_may_wait_only_while_it_is_empty(kind, expected):
    model = model_named("blocking-queue", initial=2)
    calls = {"enqueue": "put", "dequeue": "get"}
    assert isinstance(stress(partial(kind, 2), model, calls=calls, runs=200).verdict, expected)


def test_a_transaction_method_without_a_parameter_proves_nothing():
    class Store:
        def txn(self):
            return None

    verdict = stress(Store, "rw-register", runs=1).verdict
    assert isinstance(verdict, Undecided)
    assert "TypeError" in str(verdict)


class WaitsWhileEmpty:
    actions = frozenset({"enqueue", "dequeue"})
    acknowledgements = MappingProxyType({"enqueue": None})

    def initial(self):
        return ()

    def step(self, state, call):
        if call.action == "enqueue":
            yield (*state, call.argument), None
        elif state:
            yield state[1:], state[0]


class NeverWakes(Queue):
    def put(self, item):
        with self.mutex:
            self.queue.append(item)


@pytest.mark.parametrize(("factory", "expected"), [slow(Queue, Upheld), slow(NeverWakes, Refuted)])
def test_a_call_may_block_where_a_users_model_has_no_step(factory, expected):
    verdict = stress(factory, WaitsWhileEmpty(), calls={"enqueue": "put", "dequeue": "get"}, runs=100).verdict
    assert isinstance(verdict, expected)
    assert expected is Upheld or "although one is available" in str(verdict)
