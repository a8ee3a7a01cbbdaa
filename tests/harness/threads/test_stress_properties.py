"""Assertions, invariants and required calls count even if sequential runs violate them too."""

import asyncio
import queue
import subprocess
import sys
import threading
from concurrent.futures import ThreadPoolExecutor, wait
from contextlib import suppress

import pytest
from hypothesis.stateful import RuleBasedStateMachine, rule

from upheld import Refuted, Undecided, Upheld, UsageError, stress
from upheld.checkers.verdict import describe
from upheld.harness.threads import replay
from upheld.harness.threads.control import progress


class Seats:
    """`confirm` does not check again that a seat is left."""

    def __init__(self):
        self._left, self._held, self._lock = 1, 0, threading.Lock()

    def hold(self):
        with self._lock:
            self._held += self._left > 0

    def confirm(self):
        with self._lock:
            if self._held:
                self._held, self._left = self._held - 1, self._left - 1
            self._check()

    def _check(self):
        pass


class CheckedSeats(Seats):
    def _check(self):
        assert self._left >= 0, "the show is overbooked"


def is_not_overbooked(seats):
    return seats._left >= 0


class Stack:
    def __init__(self):
        self._size, self._lock = 0, threading.Lock()

    def push(self):
        with self._lock:
            self._size += 1

    def pop(self):
        with self._lock:
            assert self._size > 0, "pop needs an item"
            self._size -= 1


class TwiceCheckedStack(Stack):
    def push(self):
        super().push()
        assert self._size < 3, "the stack is too deep"


class FlickeringStack(Stack):
    def push(self):
        with self._lock:
            size, self._size = self._size, 0
            self._size = size + 1

    def pop(self):
        assert self._size > 0, "pop needs an item"


def fail():
    raise AssertionError("the worker is broken")


class InThread:
    def work(self):
        (thread := threading.Thread(target=fail)).start()
        thread.join()


class InExecutor:
    def work(self):
        with ThreadPoolExecutor(1) as pool:
            wait([pool.submit(fail)])


class InTask:
    async def work(self):
        await asyncio.gather(self._fail(), return_exceptions=True)

    async def _fail(self):
        fail()


class Swallowed:
    def work(self):
        with suppress(Exception):
            fail()


class Handled:
    def work(self):
        with suppress(AssertionError):
            fail()


EXPECTED_ERRORS = (ValueError, AssertionError)


class HandledByAlias:
    def work(self):
        with suppress(*EXPECTED_ERRORS):
            fail()


class InMachine(RuleBasedStateMachine):
    @rule()
    def work(self):
        InThread().work()


class SmallCounter:
    def __init__(self):
        self._total = 0

    async def read(self):
        return self._total

    async def add(self, amount):
        assert amount < 3, "the amount is too large"
        self._total += amount


class Cache:
    def __init__(self):
        self._values = {}

    async def set(self, key, value):
        self._values[key] = value

    async def delete(self, key):
        self._values.pop(key, None)

    async def get(self, key):
        return self._values[key]


class BusyCache(Cache):
    async def set(self, key, value):
        self._values[key] = value
        self._busy = True
        await asyncio.sleep(0)
        self._busy = False

    async def get(self, key):
        if getattr(self, "_busy", False):
            raise KeyError("busy")
        return self._values[key]


class Gate:
    """The second caller waits forever."""

    def __init__(self):
        self._permits = asyncio.Semaphore()

    async def enter(self):
        await self._permits.acquire()


class ReleasingGate(Gate):
    async def enter(self):
        async with self._permits:
            await asyncio.sleep(3600)


class Sum:
    def total(self, count: int):
        total = 0
        for number in range(count):
            total += number
        return total


def story(result):
    assert isinstance(result.verdict, Refuted), result.verdict
    return "\n".join(result.verdict.anomaly.explanation)


def excused(result):
    assert isinstance(result.verdict, Upheld), result.verdict
    entries = describe(result.verdict)["coverage"]["entries"]
    return "\n".join(entry["reason"] for entry in entries if entry.get("code") == "excused")


@pytest.mark.slow
@pytest.mark.parametrize(
    ("factory", "options", "kind"),
    [
        pytest.param(CheckedSeats, {}, "assertion", id="assertion"),
        pytest.param(Seats, {"invariant": is_not_overbooked}, "invariant", id="invariant"),
    ],
)
def test_sequential_violation_is_shrunk_saved_and_replayed(factory, options, kind, tmp_path):
    result = stress(factory, store=tmp_path, **options)
    assert result.verdict.anomaly.kind == kind
    assert [each.action for each in result.plan.operations] == ["hold", "hold", "confirm", "confirm"]
    assert not any(each.is_concurrent for each in result.plan.operations)
    assert replay(result.folder / "stress.json").verdict.anomaly.kind == kind
    scope = {"__file__": __file__}
    exec(result.as_test(), scope)
    with pytest.raises(AssertionError, match=f"{kind} fails"):
        next(each for name, each in scope.items() if name.startswith("test_"))()


@pytest.mark.slow
def test_suggested_precondition_is_accepted_and_named():
    (note,) = stress(Stack).verdict.notes
    statement = note.partition("--precondition ")[2][1:-1].replace('\\"', '"')
    assert "pop raises AssertionError: pop needs an item" in excused(stress(Stack, preconditions=statement, runs=20))


@pytest.mark.slow
def test_precondition_matches_a_message_of_one_word_and_is_named_if_unused():
    class Closed:
        def read(self) -> int:
            return 1

        def write(self) -> None:
            if self.read():
                raise AssertionError("closed")

    def check(*preconditions):
        return stress(Closed, preconditions=preconditions, accept="write", runs=10).verdict

    assert isinstance(check("close"), Refuted)
    assert "--precondition 'close' matched no failed assertion" in check("close").notes
    assert isinstance(verdict := check("closed", "full"), Upheld)
    assert verdict.notes == ("--precondition 'full' matched no failed assertion",)


@pytest.mark.slow
def test_precondition_excuses_no_other_assertion_and_no_race():
    assert "too deep" in story(stress(TwiceCheckedStack, preconditions=["needs an item"], threads=1))
    assert "No sequential order" in story(stress(FlickeringStack, preconditions=["pop"], threads=2))


@pytest.mark.parametrize("factory", [InThread, InExecutor, InTask, Swallowed, InMachine])
def test_assertion_that_no_caller_receives_refutes(factory):
    assert "the worker is broken" in story(stress(factory, runs=5, threads=2, operations=1))


@pytest.mark.parametrize("factory", [Handled, HandledByAlias])
def test_assertion_that_is_caught_by_name_passes(factory):
    assert excused(stress(factory, runs=10)) == ""


@pytest.mark.slow
@pytest.mark.parametrize(("evicts", "expected"), [(True, Upheld), (False, Refuted)])
@pytest.mark.usefixtures("few_replays")
def test_invariant_is_checked_on_a_full_object(evicts, expected):
    class Bounded:
        def __init__(self):
            self._keys, self._lock = {}, threading.Lock()

        def add(self, key: int):
            with self._lock:
                self._keys[key] = True
                if evicts and len(self._keys) > 10:
                    del self._keys[next(iter(self._keys))]

        def has(self, key: int):
            return key in self._keys

    assert isinstance(stress(Bounded, invariant=lambda each: len(each._keys) <= 10, runs=20).verdict, expected)


@pytest.mark.slow
def test_long_sequence_ends_before_the_object_uses_all_memory():
    class Buffer:
        def __init__(self):
            self._data, self._lock = b"x", threading.Lock()

        def grow(self):
            with self._lock:
                self._data *= 2

    def fits(buffer):
        return len(buffer._data) < 1 << 24

    verdict = stress(Buffer, invariant=fits, runs=20).verdict
    assert isinstance(verdict, Upheld)
    assert any("20 ended when the object had grown" in entry.reason for entry in verdict.coverage)


@pytest.mark.slow
@pytest.mark.parametrize(("preconditions", "expected"), [((), Refuted), (("is full",), Upheld)])
@pytest.mark.usefixtures("few_replays")
def test_assertion_in_a_long_sequence_counts(preconditions, expected):
    class Small:
        def __init__(self):
            self._keys = set()

        def add(self, key: int):
            assert len(self._keys) < 6, "is full"
            self._keys.add(key)

        def has(self, key: int):
            return key in self._keys

    assert isinstance(stress(Small, invariant=bool, preconditions=preconditions, runs=20).verdict, expected)


@pytest.mark.slow
def test_sequential_failure_lists_its_calls_once():
    text = story(stress(Seats, invariant=is_not_overbooked, threads=1))
    assert "confirm()" in text
    assert "Interleaving" not in text


@pytest.mark.slow
def test_precondition_does_not_match_the_functions_of_the_harness():
    assert "needs an item" in story(stress(Stack, preconditions=["call", "perform", "run"], threads=1))


@pytest.mark.slow
def test_invariant_is_undecided_without_assert_statements(tmp_path):
    (tmp_path / "checks.py").write_text("def check(items):\n    assert items.empty()\n")
    options = ["--method", "put", "--invariant", "checks.py:check", "--runs", "10"]
    command = [sys.executable, "-O", "-m", "upheld", "stress", "queue:Queue", *options]
    done = subprocess.run(command, cwd=tmp_path, capture_output=True, text=True, check=False)
    assert done.returncode == 3, done.stdout + done.stderr
    assert "-O removes" in done.stdout


def test_whole_float_matches_the_integer_of_a_model():
    class Total:
        def __init__(self):
            self._total, self._lock = 0.0, threading.Lock()

        def add(self, amount):
            with self._lock:
                self._total += amount

        def read(self):
            return self._total

    assert isinstance(stress(Total, "counter", runs=10).verdict, Upheld)


def test_assertion_refutes_with_a_model_unless_it_is_declared():
    assert "too large" in story(stress(SmallCounter, "counter"))
    for options in ({"preconditions": ["add"]}, {"definite": [AssertionError]}):
        assert "too large" in excused(stress(SmallCounter, "counter", runs=10, **options))


@pytest.mark.slow
def test_lossy_model_excuses_only_exceptions_of_sequential_runs():
    assert "get raises KeyError" in excused(stress(Cache, "lossy-map", runs=20))
    assert "KeyError: 'busy'" in story(stress(BusyCache, "lossy-map", cancel=False))


@pytest.mark.slow
def test_async_invariant_with_a_model():
    async def is_small(counter):
        assert await counter.read() < 2

    result = stress(SmallCounter, "counter", invariant=is_small, preconditions="add")
    assert "is_small raises AssertionError" in story(result)


@pytest.mark.slow
def test_invariant_does_not_see_a_call_in_progress():
    def is_unlocked(seats):
        return not seats._lock.locked()

    assert isinstance(stress(Seats, invariant=is_unlocked, runs=15).verdict, Upheld)


def test_replay_does_not_pass_without_an_unsaved_invariant(tmp_path):
    least = 1
    result = stress(Seats, invariant=lambda seats: seats._left >= least, store=tmp_path, threads=1)
    with pytest.raises(UsageError, match="cannot load the invariant"):
        replay(result.folder / "stress.json")


@pytest.mark.sampled
@pytest.mark.parametrize(
    ("factory", "options", "message"),
    [
        pytest.param(Seats, {"invariant": 3}, "not a function", id="no function"),
        pytest.param(Seats, {"invariant": lambda: True}, "TypeError", id="no parameter"),
        pytest.param(Seats, {"invariant": asyncio.sleep}, "plain function", id="async with threads"),
        pytest.param(Seats, {"invariant": lambda _: map(bool, [0])}, "wrap it in all", id="iterator"),
        pytest.param(Seats, {"invariant": lambda _: (False, "oversold")}, "only the boolean", id="with a message"),
        pytest.param(Seats, {"invariant": lambda seats: seats.hold}, "call it", id="method"),
        pytest.param(InMachine, {"invariant": bool}, "state machine", id="state machine"),
        pytest.param(Seats, {"must_finish": "held"}, "hold", id="unknown method"),
        pytest.param(Seats, {"preconditions": [""]}, "--precondition", id="empty precondition"),
        pytest.param(fail, {}, "cannot create", id="assertion in the factory"),
    ],
)
def test_invalid_input(factory, options, message):
    with pytest.raises(UsageError, match=message):
        stress(factory, **options)


@pytest.mark.slow
def test_call_that_must_finish_is_shrunk_and_replayed(tmp_path):
    result = stress(Gate, must_finish="enter", store=tmp_path)
    assert "await self._permits.acquire()" in story(result)
    assert len(result.plan.operations) == 2
    assert replay(result.folder / "stress.json").verdict.anomaly.kind == "unfinished-call"


@pytest.mark.slow
def test_long_wait_finishes():
    assert excused(stress(ReleasingGate, must_finish=True, runs=8)) == ""


def test_pass_names_blocked_calls():
    result = stress(queue.Queue, methods=["put", "get"], runs=20)
    assert "get stays blocked in get at queue.py:" in excused(result)


@pytest.mark.slow
def test_computing_call_is_not_blocked(monkeypatch):
    monkeypatch.setattr(progress, "STEPS_MAX", 2_000)
    monkeypatch.setattr(progress, "COMPUTING_STEPS_MAX", 20_000)
    options = {"runs": 4, "threads": 2, "operations": 1, "must_finish": True}
    assert excused(stress(Sum, arguments={"count": [1_000]}, **options)) == ""
    verdict = stress(Sum, arguments={"count": [100_000]}, **options).verdict
    assert isinstance(verdict, Undecided)
    assert "may be computing" in verdict.reason
