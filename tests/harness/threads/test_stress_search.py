"""The schedule search and the search for a sequential order, compared with brute force."""

import threading
from contextlib import contextmanager
from itertools import islice, pairwise, permutations

import pytest

from upheld import Refuted, Upheld, stress
from upheld.harness.randomness import SeededRng, stream
from upheld.harness.threads.plan import StressPlan, ThreadOperation
from upheld.harness.threads.preparation import prepare_replay
from upheld.harness.threads.search.exhaustive import Exploration
from upheld.harness.threads.search.sampling import Sampler
from upheld.harness.threads.search.strategies import STRATEGIES, Profile, draw_script


@contextmanager
def prepared(factory, *actions):
    operations = tuple(ThreadOperation(thread, action) for thread, action in enumerate(actions))
    with prepare_replay(StressPlan(factory="", model="", operations=operations), factory) as testbed:
        yield testbed, testbed.plan(operations)


class TwoWrites:
    def write(self):
        self.one = 1
        self.other = 2


@pytest.mark.parametrize("bound", [0, 1, 2])
@pytest.mark.slow
def test_exploration_runs_every_interleaving_within_the_bound(bound):
    def preemptions(order):
        return sum(one != other and one in order[at + 1 :] for at, (one, other) in enumerate(pairwise(order)))

    exploration = Exploration(bound, lambda *_: True, 10_000)
    with prepared(TwoWrites, "write", "write", "write") as (testbed, plan):
        runs = [testbed.run(plan, script, traces=True) for script in exploration]
    orders = {tuple(step.actor[-1] for step in each.run.log.steps if step.kind == "point") for each in runs}
    assert orders == {order for order in permutations("001122") if preemptions(order) <= bound}
    assert len({each.plan.switches for each in runs}) == len(runs)
    assert exploration.completed == bound


@pytest.mark.slow
def test_the_verdict_names_the_exhaustive_bound():
    result = stress(TwoWrites, threads=2, operations=1, preemptions=3)
    assert isinstance(result.verdict, Upheld)
    assert result.runs < 1000
    assert [each["preemptions"] for each in result.verdict.evidence["exhaustive"]] == [3]
    assert any("exhaustive up to 3 preemptions" in entry.reason for entry in result.verdict.coverage)
    assert stress(TwoWrites, threads=2, operations=1, preemptions=3, runs=1).verdict.evidence["exhaustive"] == []


class RacyStack:
    def __init__(self):
        self.items = []

    def push(self):
        self.items = [*self.items, len(self.items)]

    def pop(self):
        top = self.items[-1]
        del self.items[-1]
        return top

    def size(self):
        return len(self.items)


def has_sequential_order(calls):
    def matches(stack, call):
        try:
            return getattr(stack, call.operation.action)() == call.result and call.error is None
        except IndexError:
            return call.error is not None

    for order in permutations(calls):
        stack = RacyStack()
        is_timely = all(one.invoked < other.completed for at, one in enumerate(order) for other in order[at + 1 :])
        if is_timely and all(matches(stack, call) for call in order):
            return True
    return False


@pytest.mark.slow
def test_a_run_is_refuted_exactly_if_no_permutation_has_its_results():
    def draw(rng, *_):
        return tuple(ThreadOperation(at % 3, rng.choice(("push", "push", "pop", "size"))) for at in range(6))

    sampler = Sampler(draw=draw, threads=3, operations=2, runs=200, seed=0, cancel=False, preemptions=None)
    with prepared(RacyStack) as (testbed, _):
        runs = [testbed.run(testbed.plan(each.program), each.script) for each in islice(sampler, 200)]
    expected = [type(None) if has_sequential_order(each.run.calls) else Refuted for each in runs]
    assert [type(each.verdict) for each in runs] == expected
    assert 10 < expected.count(Refuted) < 190


class Lease:
    """`use` fails only if all of the long `renew` runs between two of its steps."""

    work = 400

    def __init__(self):
        self.lock, self.page = threading.Lock(), [1]

    def use(self):
        with self.lock:
            page = self.page
        return page[0]

    def renew(self):
        with self.lock:
            for _ in range(self.work):
                self.count = 0
            self.page.clear()
            self.page = [1]


@pytest.mark.slow
def test_every_strategy_finds_a_short_race(monkeypatch):
    monkeypatch.setattr(Lease, "work", 0)
    rng, profile = SeededRng(stream(0, "test")), Profile()
    with prepared(Lease, "use", "renew") as (testbed, plan):
        scripts = (draw_script(rng, profile, cancels=False) for _ in range(400))
        assert {name for name, script in scripts if testbed.run(plan, script).verdict is not None} == set(STRATEGIES)


@pytest.mark.slow
def test_long_work_fits_between_two_steps_of_another_thread():
    with prepared(Lease, "use", "renew") as (testbed, plan):
        scripts = islice(Exploration(1, lambda *_: True, 10_000), 20)
        assert any(isinstance(testbed.run(plan, script).verdict, Refuted) for script in scripts)


class Table:
    def __init__(self):
        self.lock, self.rows = threading.Lock(), {}

    def __getitem__(self, key):
        with self.lock:
            return self.rows[key]

    def __setitem__(self, key, value):
        with self.lock:
            self.rows[key] = value

    def __delitem__(self, key):
        with self.lock:
            del self.rows[key]


class RefusingTable(Table):
    def __delitem__(self, key):
        if self.lock.locked():
            raise KeyError(key)
        super().__delitem__(key)


@pytest.mark.slow
def test_with_a_model_an_exception_is_allowed_where_a_sequential_run_raises_it():
    verdict = stress(Table, "kv", runs=50).verdict
    assert isinstance(verdict, Upheld)
    assert [entry.name for entry in verdict.coverage if entry.treatment == "ignored"] == ["append", "cas"]
    assert stress(RefusingTable, "kv").verdict.anomaly.kind == "exception"


@pytest.mark.parametrize("factory", [threading.BoundedSemaphore, "asyncio:Lock"])
@pytest.mark.slow
def test_waiting_for_a_held_lock_is_no_hang(factory):
    verdict = stress(factory, "mutex", runs=40).verdict
    assert isinstance(verdict, Upheld), verdict


def test_more_runs_begin_with_the_same_ones():
    def first_runs(runs):
        sampler = Sampler(
            draw=lambda rng, _, operations: (rng.below(1_000), operations),
            threads=3,
            operations=4,
            runs=runs,
            seed=0,
            cancel=True,
            preemptions=None,
        )
        return [(each.program, each.strategy) for each in islice(sampler, 100)]

    assert first_runs(20) == first_runs(100) == first_runs(10_000)
