"""The scheduler controls code that the object reaches indirectly: late imports, containers, locks and clocks."""

from __future__ import annotations

import _thread
import sched
import sys
import threading
import time
from abc import ABC
from collections import ChainMap, UserDict
from collections.abc import Sized
from contextlib import suppress
from weakref import WeakValueDictionary

import pytest

from upheld import Refuted, Upheld, stress
from upheld.harness.threads import replay
from upheld.harness.threads.control.points import Points, format_place
from upheld.harness.threads.methods import MethodCaller
from upheld.harness.threads.plan import StressPlan, ThreadOperation
from upheld.harness.threads.preparation import take_control
from upheld.histories.errors import UsageError
from upheld.usercode.loading import is_module, load_object

COUNTER = "total = 0\ndef take():\n    global total\n    total += 1\n    return total\n"


@pytest.fixture
def package(tmp_path, monkeypatch):
    """Return a function that writes the modules of the package `late`."""

    def write(**modules):
        (tmp_path / "late").mkdir()
        for name, source in modules.items():
            (tmp_path / "late" / f"{name}.py").write_text(source)
        monkeypatch.syspath_prepend(tmp_path)

    yield write
    for name in [name for name in sys.modules if name.partition(".")[0] == "late"]:
        del sys.modules[name]


def run_twice(factory):
    """Return two traced runs that each call `take` on a new object."""
    plan = StressPlan(factory="", model="", operations=(ThreadOperation(0, "take"),))
    with take_control(plan, factory) as runner:
        return [runner.execute(MethodCaller(factory, is_async=False), plan, traces=True) for _ in range(2)]


def results_of(factory):
    return [run.calls[0].result for run in run_twice(factory)]


@pytest.mark.slow
@pytest.mark.parametrize(
    "statement",
    [
        "from late.state import take",
        "from .state import take",
        "import importlib; take = importlib.import_module('late.state').take",
    ],
)
@pytest.mark.sampled
def test_module_imported_in_a_method_is_restored(package, statement):
    package(user=f"class User:\n    def take(self):\n        {statement}\n        return take()", state=COUNTER)
    user = load_object("late.user:User")
    assert results_of(user) == [1, 1]
    assert results_of(user) == [1, 1]  # now the module is loaded beforehand


@pytest.mark.slow
@pytest.mark.parametrize("kind", ["Lock", "RLock"])
def test_lock_held_during_an_import_is_free_in_the_next_run(package, kind):
    user = f"""import threading
class User:
    def take(self):
        global lock
        lock = threading.{kind}()
        with lock:
            import late.state as state
        with state.lock:
            return 1
"""
    package(user=user, state="from .user import lock")
    assert results_of(load_object("late.user:User")) == [1, 1]


@pytest.mark.slow
def test_state_of_a_metaclass_is_restored():
    class Counting(type):
        calls = []  # noqa: RUF012

    class User(metaclass=Counting):
        def take(self):
            type(self).calls.append(0)
            return len(type(self).calls)

    assert results_of(User) == [1, 1]


@pytest.mark.parametrize(
    "container", [WeakValueDictionary, *(pytest.param(each, marks=pytest.mark.long) for each in (UserDict, ChainMap))]
)
@pytest.mark.slow
def test_race_in_a_nested_container_is_found(container):
    class Election:
        def __init__(self):
            self._tables = [container()]

        def win(self):
            me = threading.Event()
            self._tables.append(me)
            return self._tables[0].setdefault("leader", me) is me

    assert isinstance(stress(Election, threads=2, operations=1).verdict, Refuted)


@pytest.mark.slow
def test_container_used_by_the_standard_library_has_no_switch_points():
    class User:
        def take(self):
            threading.Thread()  # adds itself to a WeakSet

    assert {step.place[0].co_name for step in run_twice(User)[0].log.steps if step.place} == {"take"}


def test_subclass_hook_has_no_switch_points():
    class Named(ABC):  # noqa: B024
        @classmethod
        def __subclasshook__(cls, other):
            return hasattr(other, "name")

    points = Points()
    points.include(UserDict)
    assert [points.of(each.__subclasshook__.__code__) for each in (Sized, Named)] == [None, None]


@pytest.mark.parametrize("name", ["allocate_lock", "RLock"])
@pytest.mark.slow
def test_low_level_lock_is_controlled(name):
    class Tickets:
        def __init__(self):
            self._lock, self._last = getattr(_thread, name)(), 0

        def take(self):
            with self._lock:
                self._last += 1
                return self._last

    original = getattr(_thread, name)
    verdict = stress(Tickets, runs=10).verdict
    assert isinstance(verdict, Upheld)
    assert not verdict.notes
    assert getattr(_thread, name) is original


def test_clocks_in_default_arguments_are_virtual():
    class User:
        def take(self, first=time.monotonic, *, second=time.monotonic):
            return len({first(), second(), sched.scheduler().timefunc(), time.monotonic()})

    assert results_of(User) == [1, 1]
    assert sched.scheduler().timefunc is time.monotonic


@pytest.mark.filterwarnings("error::pytest.PytestUnraisableExceptionWarning")
@pytest.mark.slow
def test_thread_started_twice_is_a_failure_without_a_traceback():
    class Lazy:
        def __init__(self):
            self._thread = threading.Thread()

        def start(self):
            with suppress(RuntimeError):
                self._thread.start()

    verdict = stress(Lazy, threads=2, operations=1).verdict
    assert isinstance(verdict, Refuted)
    assert "started twice" in "\n".join(verdict.anomaly.explanation)


@pytest.mark.parametrize(
    ("source", "message"),
    [
        ("from os import absent", "cannot import name 'absent'"),
        ("import lat", "No module named 'lat'"),
        ("int('x')", "ValueError"),
        ("1 / 0", "ZeroDivisionError"),
    ],
)
def test_error_in_a_parent_package_is_reported(package, source, message):
    package(__init__=source, state=COUNTER)
    with pytest.raises(UsageError, match=f"late.state: cannot be imported: .*{message}"):
        load_object("late.state:take")


@pytest.mark.parametrize("name", ["", ".os", "os..path", "no_such.module", "json.absent.module", "sched.module"])
def test_missing_module_is_not_an_error(name):
    assert not is_module(name)


@pytest.mark.slow
def test_replay_leaves_the_import_path_unchanged(package, tmp_path):
    package(state=COUNTER + "class User:\n    def take(self):\n        return take()")
    folder = stress("late.state:User", threads=2, operations=1, store=tmp_path / "runs").folder
    sys.path.remove(str(tmp_path))
    before = list(sys.path)
    assert isinstance(replay(folder / "stress.json").verdict, Refuted)
    assert sys.path == before


def test_location_names_the_package(package):
    package(__init__=COUNTER)
    assert format_place((load_object("late:take").__code__, 0)) == "in take at late/__init__.py:2 (def take():)"
