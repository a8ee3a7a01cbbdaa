"""How `stress` finds methods, draws their arguments and saves them, tested with a probe that needs no threads."""

from __future__ import annotations

import asyncio
import contextlib
import enum
import functools
import inspect
import json
import re
import subprocess
import sys
import threading
import warnings
from collections import OrderedDict, defaultdict, deque
from collections.abc import Awaitable, Callable, Hashable
from dataclasses import dataclass
from datetime import UTC, date, datetime, timedelta
from decimal import Decimal
from pathlib import Path
from random import Random
from types import ModuleType
from typing import Any, Literal, NamedTuple, TypeVar
from uuid import UUID

import pytest
from hypothesis import strategies

from upheld.harness.randomness import SeededRng
from upheld.harness.threads.caller import CREATE, Attempt
from upheld.harness.threads.methods import MethodCaller, discover
from upheld.harness.threads.methods.calling import NotCalled
from upheld.harness.threads.plan import ThreadOperation
from upheld.histories.errors import UsageError
from upheld.histories.values import freeze, to_json

Text = TypeVar("Text", bound=str)


def probe(caller, program):
    attempts = []

    async def attempt(function, argument):
        try:
            result = function(argument)
            return Attempt(await result if caller.is_async and inspect.isawaitable(result) else result)
        except Exception as error:  # noqa: BLE001  # it is the result
            return Attempt(error=error)

    async def run():
        instance, error = await attempt(
            caller.create, next((each.argument for each in program if each.action == CREATE), None)
        )
        attempts.append(Attempt(instance and instance.target, error))
        for operation in program:
            if instance and operation.action != CREATE:
                outcome = await attempt(instance.perform, operation)
                attempts.append(outcome)

    async def run_until_blocked():
        task = asyncio.create_task(run())
        for _ in range(len(program) + 2):
            await asyncio.sleep(0)
        task.cancel()

    if caller.is_async:
        asyncio.run(run_until_blocked())
    else:
        with contextlib.suppress(StopIteration):
            run().send(None)
    return attempts


def draw(source, count=40):
    return [source.draw(SeededRng(Random(seed)), threads=3, operations=4) for seed in range(count)]


def outcomes(factory, **options):
    """Return the attempts of drawn programs, by action."""
    caller, source = discover(factory, probe, **options)
    found = {name: [] for name in source.calls}
    for program in draw(source):
        calls = [each for each in program if each.action != CREATE]
        for operation, attempt in zip(calls, probe(caller, program)[1:], strict=False):
            found[operation.action].append(attempt)
    return found


def results(factory, **options):
    return {
        name: [each.result for each in found if not each.error] for name, found in outcomes(factory, **options).items()
    }


class Color(enum.Flag):
    RED = 1
    BLUE = 2


@dataclass(frozen=True, slots=True)
class Job:
    name: str
    color: Color


class Pair(NamedTuple):
    left: int
    right: bytes


@pytest.mark.parametrize(
    "value",
    [
        *(None, True, 1.0, -0.0, 2**80, float("nan"), 1j, "\ud800é", b"\xff", bytearray(b"a"), Decimal("1.10")),
        *([], [(1,)], {1, 2}, frozenset({(1,)}), {"b": 1, "a": 2}, {"$tuple": [1]}, {1: {}}, range(3), deque([1], 2)),
        *(OrderedDict(a=1), defaultdict(list, a=[]), UUID(int=1), Path("a/b"), re.compile(r"a"), timedelta(1)),
        *(
            date(2000, 1, 2),
            datetime(2000, 1, 2, tzinfo=UTC),
            Color.RED | Color.BLUE,
            Job("a", Color.RED),
            Pair(1, b""),
        ),
        *(len, json.dumps, Job, functools.partial(max, 1), KeyError("a"), str.upper),
    ],
    ids=lambda value: type(value).__name__,
)
def test_arguments_survive_json(value):
    argument = MethodCaller(dict).encode([value], {"other": value})
    saved, caller = json.loads(to_json(argument)), MethodCaller(dict)
    assert hash(freeze(saved)) == hash(argument)
    assert repr(caller.decode("put", saved)) == repr(([value], {"other": value}))
    assert caller.describe(ThreadOperation(0, "put", argument=saved)).startswith("put(")


@pytest.mark.parametrize(
    ("args", "kwargs", "saved", "text"),
    [
        ([], {}, "null", "put()"),
        (["a"], {}, '"a"', "put('a')"),
        ([None], {}, "[null]", "put(None)"),
        (["a", 1], {}, '["a",1]', "put('a', 1)"),
        ([(1,)], {"block": False}, '{"*":[{"$tuple":[1]}],"block":false}', "put((1,), block=False)"),
    ],
)
def test_saved_form(args, kwargs, saved, text):
    caller = MethodCaller(dict)
    argument = caller.encode(args, kwargs)
    assert (to_json(argument), caller.describe(ThreadOperation(0, "put", argument=argument))) == (saved, text)


def test_unsaved_values_work_only_with_their_caller():
    cycle, caller = [], MethodCaller(dict)
    cycle.append(cycle)
    argument = caller.encode([lambda: 7, cycle, threading.Lock()], {})
    (function, copied, _), _ = caller.decode("put", argument)
    assert function() == 7
    assert copied[0] is copied is not cycle
    with pytest.raises(UsageError, match="put: <lambda> could not be saved"):
        MethodCaller(dict).decode("put", argument)


def test_imports_are_listed_without_importing():
    operation = ThreadOperation(
        0, "put", argument={"*": [{"$set": [{"$import": "absent:f"}]}], "x": {"$import": "a:b"}}
    )
    assert MethodCaller.imports([operation]) == ["a:b", "absent:f"]


@pytest.mark.long
def test_plans_do_not_depend_on_folder_or_hash_seed(tmp_path, monkeypatch):
    script = """if True:
        import json, random
        from hypothesis import strategies as st
        from upheld.harness.modules import load_object
        from upheld.harness.threads.methods import MethodCaller, sampling
        from upheld.histories.values import to_json
        Box = load_object("box.py:Box")
        saved = to_json(MethodCaller(Box).encode([Box(), sampling.sample(st.sets(st.text()), 1)], {}))
        assert type(MethodCaller(Box).decode("put", json.loads(saved))[0][0]) is Box
        print(ascii(saved))
    """
    outputs = set()
    for name in "12":
        (tmp_path / name).mkdir()
        (tmp_path / name / "box.py").write_text("class Box: ...")
        monkeypatch.setenv("PYTHONHASHSEED", name)
        outputs.add(subprocess.check_output([sys.executable, "-B", "-c", script], cwd=tmp_path / name))
        assert [each.name for each in (tmp_path / name).iterdir()] == ["box.py"]
    assert len(outputs) == 1


class Shop:
    def __init__(self, capacity):
        self.total, self._capacity, self.lock = 0, capacity, threading.Lock()

    def add(self, amount):
        self.total += amount

    @property
    def room(self):
        return self._capacity - self.total

    @classmethod
    def small(cls):
        return cls(1)

    def plus(self):
        warnings.warn("use add", DeprecationWarning, stacklevel=2)

    def forever(self):
        return iter(int, 1)

    @contextlib.contextmanager
    def visit(self):
        yield
        self.total += 1

    def connect(self, peer):
        peer.greet()


def test_default_selection():
    _, source = discover(Shop, probe, exclude=["visit"])
    assert source.calls == {"add": "add(amount: int)", "room": "room", "total": "total"}
    assert {each.name: each.treatment for each in source.entries} == {
        **dict.fromkeys(["small", "plus", "forever", "visit"], "ignored"),
        **dict.fromkeys([CREATE, "add"], "interpreted"),
        "connect": "unchecked",
    }
    for program in draw(source):
        assert program[0].action == CREATE
        assert [each.last for each in program if each.action == "total"] == [True]
        threads = [each.thread for each in program if not (each.first or each.last)]
        assert all(1 <= threads.count(thread) <= 4 for thread in range(3))


def test_named_members():
    found = results(Shop, methods=["forever", "visit", "total", "_capacity"])
    assert found["forever"][0] == [0] * 100
    assert max(found["total"]) > 0
    assert set(found["_capacity"]) == {1, 2, 3}


def test_methods_are_announced_before_they_run():
    events = []

    def record(caller, program):
        events.extend(each.action for each in program if each.action != CREATE)
        return probe(caller, program)

    discover(Shop, record, methods=["add"], announce=events.append)
    assert events[:2] == [["add"], "add"]


@pytest.mark.sampled
@pytest.mark.parametrize(
    ("annotation", "kinds"),
    [
        (Text, {str}),
        (Any, {int}),
        (Hashable, {int}),
        ("Missing", {int}),
        ("list[Missing]", {list}),
        ("bytes | None", {bytes, type(None)}),
        (Literal["x", 1], {str, int}),
        (tuple[int, str], {tuple}),
        (dict[str, Job], {dict}),
        ("Job", {Job}),
        (Pair, {Pair}),
        (Color, {Color}),
        pytest.param(date, {date}, marks=pytest.mark.long),
    ],
    ids=str,
)
def test_annotations(annotation, kinds):
    def echo(thing, _other):
        return thing

    echo.__annotations__ = {"thing": annotation, "_other": "missing.Type"}
    assert set(map(type, results(echo)["__call__"])) == kinds


class Untyped:
    def join(self, a, b, *, c):
        return a.encode() + b + bytes(c())

    def merge(self, other):
        return other.popitem()

    def store(self, key):
        return key.upper()

    def fetch(self, key):
        return key


def test_guesses_are_fresh_and_keys_are_shared():
    found = outcomes(Untyped)
    assert list(found) == ["fetch", "join", "merge", "store"]
    assert not any(each.error for attempts in found.values() for each in attempts)
    assert {each.result for each in found["fetch"]} == {"a", "b", "c"}


class Pool:
    def __init__(self, factory, size):
        self._free, self._lent = [factory() for _ in range(size)], []

    def acquire(self):
        self._lent.append(self._free.pop())
        return self._lent[-1]

    def release(self, conn):
        self._lent.remove(conn)
        self._free.append(conn)


def test_a_result_is_passed_once():
    assert {type(each.error) for each in outcomes(Pool)["release"]} == {type(None), NotCalled}


@pytest.mark.slow
def test_given_arguments_collide_and_follow_the_seed():
    arguments = {"amount": strategies.integers(10), "Shop.capacity": [9]}
    first, again, other = (draw(discover(Shop, probe, arguments=arguments, seed=seed)[1]) for seed in (1, 1, 2))
    assert first == again != other
    for program in first:
        assert program[0].argument == 9
        assert len({each.argument for each in program if each.action == "add"}) <= 3


@functools.lru_cache(2)
def square(number):
    return number * number


@pytest.mark.parametrize("factory", [square, lambda: square])
def test_cached_function(factory):
    caller, source = discover(factory, probe, arguments={"square.number": [5]})
    assert list(source.calls) == ["__call__", "cache_clear"]
    assert caller.describe(ThreadOperation(0, "__call__", argument=5)) == "square(5)"


def test_module_and_instance():
    module = ModuleType(__name__)
    vars(module).update(square=square, dumps=json.dumps, hits=0, LIMIT=1, annotations=annotations)
    assert list(results(module)) == ["square", "hits"]
    assert "add" in results(Shop(1))


class Session:
    @contextlib.asynccontextmanager
    async def hold(self):
        yield


async def make_shop():
    return Shop(1)


def load(loader: Callable[[], Awaitable[str]]):
    return loader()


@pytest.mark.slow
@pytest.mark.parametrize(
    "factory",
    [asyncio.Queue, asyncio.Barrier, Session, make_shop, load, lambda: asyncio.get_running_loop() and Shop(1)],
)
@pytest.mark.sampled
def test_async_objects(factory):
    caller, source = discover(factory, probe)
    assert caller.is_async
    assert all(results(factory).values())
    for program in draw(source):
        prefix = [each for each in program if each.first]
        assert len(probe(caller, prefix)) == 1 + sum(each.action != CREATE for each in prefix)


@pytest.mark.parametrize(
    ("factory", "options", "message"),
    [
        (Shop, {"methods": ["ad"]}, "did you mean add"),
        (Shop, {"exclude": ["totl"]}, "did you mean total"),
        (Shop, {"arguments": {"add.amont": [1]}}, "did you mean add.amount"),
        (Shop, {"arguments": {"amount": []}}, "non-empty list"),
        (Shop, {"arguments": {"amount": strategies.nothing()}}, "cannot draw"),
        (Shop, {"methods": ["connect"]}, "--argument connect.peer=VALUES"),
        (object, {}, "no method"),
        (lambda: 1 / 0, {}, "cannot create the object.*ZeroDivisionError"),
        (lambda: None, {}, "returned None"),
    ],
)
def test_usage_errors(factory, options, message):
    with pytest.raises(UsageError, match=message):
        discover(factory, probe, **options)


def test_a_method_that_cannot_be_called_is_shown_with_the_line_that_raised():
    class Misspelled:
        def size(self):
            return self.missing

    line = Misspelled.size.__code__.co_firstlineno + 1
    with pytest.raises(UsageError, match=rf"AttributeError.* at \S*test_stress_methods\.py:{line}"):
        discover(Misspelled, probe)
