"""`stress` fills objects, and says what ran. `tests/external/races` has larger caches, with the default options."""

import asyncio
import importlib
import queue
import runpy
import threading
import time
from functools import partial
from itertools import count

import pytest

from upheld import Refuted, Undecided, Upheld, stress
from upheld.harness.threads import filling, replay
from upheld.harness.threads.rerun import rerun
from upheld.specs.objects.lru_cache import LruCache
from upheld.usercode.sources import record_imports

CAPACITY = 17
LARGER_MODEL = LruCache(CAPACITY + 1)

stress_briefly = partial(stress, threads=2, operations=1, runs=24)


class Cache:
    def __init__(self):
        self._guard = threading.Lock()
        self._reset()

    def _reset(self):
        self._entries = {}

    def get(self, key: str):
        with self._guard:
            if key in self._entries:
                self._entries[key] = self._entries.pop(key)
            return self._entries.get(key)

    def put(self, key: str, value: int):
        with self._guard:
            self._entries.pop(key, None)
            self._entries[key] = value
            if len(self._entries) > CAPACITY:
                self._evict()

    def _evict(self):
        del self._entries[next(iter(self._entries))]


class EvictsUnlocked(Cache):
    def put(self, key: str, value: int):
        with self._guard:
            self._entries[key] = value
        if len(self._entries) > CAPACITY:
            self._evict()


class ReadsUnlocked(Cache):
    def get(self, key: str):
        return self._entries[key] if key in self._entries else None  # the race


class AssertsRange(Cache):
    def put(self, key: int, value: int):
        assert key <= CAPACITY
        super().put(key, value)


class Deadlocks(Cache):
    def _evict(self):
        with self._guard:
            super()._evict()


class Blocks:
    def __init__(self):
        self._items = queue.Queue(CAPACITY)

    def enqueue(self, item: int):
        self._items.put(item)

    def dequeue(self):
        return self._items.get_nowait()


class Raises(Blocks):
    def enqueue(self, item: int):
        self._items.put_nowait(item)


class Refuses(Blocks):
    def enqueue(self, item: int):
        try:
            self._items.put_nowait(item)
        except queue.Full:
            return False
        return True


class Asserts(Refuses):
    def enqueue(self, item: int):
        assert super().enqueue(item)


class AssertsUnlocked:
    def __init__(self):
        self._items = []

    def enqueue(self, item: int):
        if len(self._items) >= CAPACITY:
            raise AssertionError  # pytest would add dozens of switch points to an `assert`
        self._items.append(item)


class DropsUnlocked(Cache):
    def put(self, key: str, value: int):
        if len(self._entries) >= CAPACITY:
            self._entries = dict(list(self._entries.items())[1:])
        super().put(key, value)


class Memoizes:
    def __init__(self):
        self._seen = set()

    def price(self, amount: int):
        self._seen.add(amount)
        if len(self._seen) > CAPACITY:
            self._seen.remove(min(self._seen))
        return amount


class Polls(Refuses):
    def enqueue(self, item: int):
        while not super().enqueue(item):
            time.sleep(1)


class RefusesAndWaits(Refuses):
    def dequeue(self):
        return self._items.get()


class Awaits(Blocks):
    def __init__(self):
        self._items = asyncio.Queue(CAPACITY)

    async def enqueue(self, item: int):
        await self._items.put(item)


def reasons(verdict):
    return "\n".join(entry.reason for entry in verdict.coverage)


@pytest.mark.slow
@pytest.mark.parametrize("model", [None, "lru-cache"])
def test_race_in_eviction_is_shrunk_and_replays(model, tmp_path):
    result = stress_briefly(EvictsUnlocked, model, store=tmp_path)
    assert isinstance(result.verdict, Refuted)
    assert result.plan.switches
    assert len(result.plan.operations) == CAPACITY + 1
    assert f"... {CAPACITY - 4} more calls of put" in "\n".join(result.verdict.anomaly.explanation)
    assert replay(result.folder / "stress.json").verdict.anomaly.kind == "exception"


@pytest.mark.slow
@pytest.mark.parametrize(
    ("kind", "options"),
    [
        pytest.param(Cache, {"invariant": lambda cache: len(cache._entries) <= CAPACITY}, id="invariant"),
        pytest.param(Cache, {"model": LruCache(CAPACITY)}, id="model with the capacity"),
        pytest.param(Cache, {"model": "lru-cache"}, id="model without a capacity"),
        pytest.param(Blocks, {}, id="blocks"),
        pytest.param(Blocks, {"model": "queue"}, id="blocks, with a model"),
        pytest.param(Raises, {"model": "queue"}, id="raises"),
        pytest.param(Refuses, {"model": "bounded-queue"}, id="returns False"),
        pytest.param(RefusesAndWaits, {"model": "bounded-queue"}, id="returns False, and waits while empty"),
        pytest.param(Polls, {}, id="polls"),
        pytest.param(Awaits, {}, id="awaits"),
        pytest.param(Awaits, {"model": "queue"}, id="awaits, with a model"),
    ],
)
def test_correct_full_object_is_upheld(kind, options):
    verdict = stress_briefly(kind, **options).verdict
    assert isinstance(verdict, Upheld), verdict
    assert f"after {CAPACITY} calls" in reasons(verdict)
    assert ("has no capacity" in reasons(verdict)) == (options.get("model") in ("lru-cache", "bounded-queue"))
    assert any("eviction was not tested" in note for note in verdict.notes) == (options.get("model") == "lru-cache")


@pytest.mark.slow
@pytest.mark.parametrize(
    ("kind", "options"),
    [
        pytest.param(AssertsRange, {}, id="asserts the range of keys"),
        pytest.param(Asserts, {}, id="asserts"),
        pytest.param(Asserts, {"model": "queue"}, id="asserts, with a model"),
        pytest.param(Blocks, {"must_finish": True}, id="blocks, and must finish"),
        pytest.param(Awaits, {"model": "queue", "must_finish": True}, id="awaits, and must finish"),
    ],
)
def test_refusal_of_a_full_object_must_be_accepted(kind, options):
    verdict = stress_briefly(kind, **options).verdict
    assert isinstance(verdict, Undecided)
    assert "full-object" in verdict.reason
    assert "must_finish" in options or "test_stress_filling.py:" in verdict.reason
    assert isinstance(stress_briefly(kind, accept=["full-object"], **options).verdict, Upheld)


@pytest.mark.slow
@pytest.mark.parametrize(("kind", "model"), [(DropsUnlocked, "lru-cache"), (AssertsUnlocked, None), (Memoizes, None)])
def test_race_at_the_limit_is_refuted(kind, model):
    result = stress_briefly(kind, model, runs=60)
    assert isinstance(result.verdict, Refuted)
    assert result.plan.switches


class Corrupts(Cache):
    def _evict(self):
        self._entries = dict.fromkeys(self._entries, -7)


class CorruptsWhenRefusing:
    def __init__(self):
        self._items = []
        self._lock = threading.Lock()

    def enqueue(self, item):
        with self._lock:
            has_room = len(self._items) < 20
            if has_room:
                self._items.append(item)
            else:
                self._items[0] = -7
            return has_room

    def dequeue(self):
        with self._lock:
            return self._items.pop(0) if self._items else None


@pytest.mark.slow
@pytest.mark.parametrize(("kind", "model"), [(Corrupts, "lru-cache"), (CorruptsWhenRefusing, "queue")])
@pytest.mark.usefixtures("few_replays")
def test_wrong_value_is_not_excused_by_a_capacity(kind, model):
    assert isinstance(stress_briefly(kind, model).verdict, Refuted)


@pytest.mark.slow
@pytest.mark.usefixtures("few_replays")
def test_saved_race_passes_once_it_is_fixed():
    result = stress_briefly(ReadsUnlocked, "lru-cache", runs=60)
    assert isinstance(result.verdict, Refuted)
    assert isinstance(rerun(result.plan, Cache, runs=20).result.verdict, Upheld)


@pytest.mark.slow
@pytest.mark.usefixtures("few_replays")
def test_wrong_eviction_is_replayed_with_its_capacity(tmp_path):
    located = stress_briefly(Cache, LARGER_MODEL, store=tmp_path)
    assert located.plan.model.endswith(":LARGER_MODEL")
    assert isinstance(replay(located.folder / "stress.json").verdict, Refuted)


@pytest.mark.slow
def test_filling_ends_if_work_in_c_explodes(monkeypatch):
    class Sums:
        def total(self, bits: int):
            return sum(range(2 ** min(bits, 26)))

    monkeypatch.setattr(filling, "CALL_MAX_S", 0.02)
    verdict = stress_briefly(Sums, runs=30).verdict
    assert isinstance(verdict, Upheld)
    assert "filling ended after" in reasons(verdict)


def test_class_from_before_a_reload_is_no_pass(tmp_path, monkeypatch):
    path = tmp_path / "reloaded_sign.py"
    path.write_text("class Sign:\n    def read(self):\n        return 'open'.upper()\n")
    monkeypatch.syspath_prepend(tmp_path)
    record_imports()
    module = importlib.import_module(path.stem)
    old = module.Sign
    path.write_text(path.read_text().replace("open", "shut"))
    importlib.reload(module)
    assert isinstance(stress_briefly(module.Sign, runs=8).verdict, Upheld)
    assert isinstance(stress_briefly(old, runs=8).verdict, Undecided)


@pytest.mark.slow
@pytest.mark.usefixtures("few_replays")
def test_cache_that_fails_as_kv_is_pointed_to_lossy_map():
    verdict = stress_briefly(Cache, "kv").verdict
    assert isinstance(verdict, Refuted)
    assert any("--model lossy-map" in note for note in verdict.notes)


def test_deadlock_in_eviction_is_no_pass():
    verdict = stress_briefly(Deadlocks, "lossy-map").verdict
    assert isinstance(verdict, Undecided)
    assert "a lock that it took itself" in reasons(verdict)


def test_pass_names_the_code_that_never_ran():
    verdict = stress_briefly(Cache, "lossy-map", runs=8).verdict
    assert isinstance(verdict, Upheld)
    (entry,) = (each for each in verdict.coverage if each.code == "unexecuted")
    line = Cache._evict.__code__.co_firstlineno
    assert entry.reason.endswith(f".py: Cache.put (line {line - 2}), Cache._evict (line {line + 1})")


def test_pass_names_only_the_first_functions_that_never_ran(tmp_path):
    unused = "".join(f"    def _unused{number}(self):\n        return {number}\n" for number in range(8))
    file = tmp_path / "many_unused.py"
    file.write_text(f"class Wide:\n    def size(self):\n        return len(vars(self))\n{unused}", encoding="utf-8")
    verdict = stress_briefly(f"{file}:Wide", runs=8).verdict
    assert "Wide._unused5 (line 15), and 2 more (from lines 17, 19)" in reasons(verdict)


@pytest.mark.parametrize(
    ("fail", "shown"),
    [
        pytest.param(lambda: 1 / 0, "shout raises ZeroDivisionError", id="exception"),
        pytest.param(lambda: threading.Event().wait(), "shout stays blocked in a trial call", id="hang"),
    ],
)
def test_failure_of_a_trial_call_is_shown(fail, shown):
    visits = count()

    class Echo:
        def shout(self, what):
            loud = what.upper()  # the first guesses of the type fail here
            if next(visits) == 5:
                fail()
            return loud

    text = reasons(stress_briefly(Echo, runs=8).verdict)
    assert shown in text
    assert "AttributeError" not in text


@pytest.mark.parametrize(
    "load",
    [
        pytest.param(lambda path: f"{path}:Sign", id="imported by upheld"),
        pytest.param(lambda path: runpy.run_path(str(path))["Sign"], id="imported by the user"),
    ],
)
def test_changed_file_is_no_pass(load, tmp_path):
    path = tmp_path / "edited_sign.py"
    path.write_text("class Sign:\n    def read(self):\n        return 'open'.upper()\n")
    factory = load(path)
    assert isinstance(stress_briefly(factory, runs=8).verdict, Upheld)
    path.write_text(path.read_text().replace("open", "shut"))
    verdict = stress_briefly(factory, runs=8).verdict
    assert isinstance(verdict, Undecided)
    assert "edited_sign.py has changed since it was imported" in verdict.reason
