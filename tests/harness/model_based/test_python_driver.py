"""A Python driver: how its methods are found and called, and what becomes of its mistakes and failures."""

from __future__ import annotations

import asyncio
import re
import signal
import sqlite3
import threading
import time
from collections.abc import Callable
from concurrent.futures import ThreadPoolExecutor
from contextlib import closing
from decimal import getcontext, localcontext
from pathlib import Path
from typing import Any

import pytest

from upheld import Refuted, Undecided, Upheld, UsageError
from upheld.harness.model_based.drivers import driver_thread
from upheld.harness.model_based.drivers.implementation import Interface, StepFailed
from upheld.harness.model_based.drivers.python_driver import PythonDriver
from upheld.model_based import Refused, check_implementation
from upheld.specs.formats.values import FrozenMap
from upheld.specs.protocols import Immutable, action


class State(Immutable):
    total: int = 0
    log: tuple[int, ...] = ()


class Adding:
    amounts = (1, 2)

    def initial(self) -> State:
        return State()

    @action("amounts")
    def add(self, state: State, amount: int) -> State | None:
        return State(state.total + amount, (*state.log, amount)) if len(state.log) < 3 else None


class Adder:
    def __init__(self) -> None:
        self.log: list[int] = []

    def add(self, amount: int) -> None:
        self.log.append(amount)

    def state(self) -> Any:
        return {"total": sum(self.log), "log": self.log}

    def close(self) -> None:
        self.log.clear()


def adder(**members: Any) -> type:
    return type("Changed", (Adder,), members)


async def add_later(self: Adder, amount: int) -> None:
    await asyncio.sleep(0)
    self.log.append(amount)


async def state_later(self: Adder) -> Any:
    return Adder.state(self)


def init_in_loop(self: Adder) -> None:
    asyncio.get_running_loop()
    Adder.__init__(self)


CORRECT = {
    "methods": Adder,
    "function": lambda: Adder(),  # noqa: PLW0108
    "generic step": adder(add=None, step=lambda self, action, **arguments: self.log.append(arguments["amount"])),
    "async": adder(__init__=init_in_loop, add=add_later, state=state_later),
    "property": adder(state=property(Adder.state)),
    "record": adder(state=lambda self: State(sum(self.log), tuple(self.log))),
    "generator": adder(state=lambda self: {"total": sum(self.log), "log": iter(self.log)}),
}


@pytest.mark.parametrize("case", CORRECT)
def test_a_correct_driver_is_upheld(case: str) -> None:
    assert isinstance(check_implementation(Adding, CORRECT[case]).verdict, Upheld)


def test_the_driver_never_receives_the_expected_state() -> None:
    received: list[Any] = []

    class Spy(Adder):
        def __init__(self, *positional: Any, **named: Any) -> None:
            super().__init__()
            received.append((positional, named))

        def add(self, *positional: Any, **named: Any) -> None:
            received.append((positional, named))
            self.log.append(named["amount"] if len(self.log) < 2 else 0)

        def state(self, *positional: Any, **named: Any) -> Any:
            received.append((positional, named))
            return super().state()

    assert isinstance(check_implementation(Adding, Spy).verdict, Refuted)
    assert all(each in [((), {}), ((), {"amount": 1}), ((), {"amount": 2})] for each in received)


def refuse(self: Adder, amount: int) -> None:
    if self.log == [2]:
        raise Refused("full")
    self.log.append(amount)


@pytest.mark.parametrize(
    ("add", "kind", "steps", "text"),
    [
        pytest.param(refuse, "refused", 2, r"test_python_driver.py:\d+: full", id="refusal"),
        pytest.param(
            lambda self, amount: self.log.append(amount if len(self.log) < 2 else 1 // 0),
            "raised",
            3,
            r"test_python_driver.py:\d+: ZeroDivisionError",
            id="exception",
        ),
        pytest.param(
            lambda self, amount: pytest.fail("full") if self.log else self.log.append(amount),
            "raised",
            2,
            r"test_python_driver.py:\d+: Failed: full",
            id="pytest.fail",
        ),
        pytest.param(
            lambda self, amount: self.log.insert(0, amount),
            "mismatch",
            2,
            r"log\[0\]: expected \d, got \d",
            id="mismatch in a list that close empties",
        ),
    ],
)
def test_a_failure_is_shrunk_and_explained(add: Any, kind: str, steps: int, text: str) -> None:
    result = check_implementation(Adding, adder(add=add))
    assert isinstance(result.verdict, Refuted)
    assert result.counterexample is not None
    assert (result.verdict.anomaly.kind, len(result.counterexample.steps) - 1) == (kind, steps)
    assert re.search(text, str(result.verdict))


def hide_state(self: Any) -> None:
    self.log, self.state = [], 0


def cycle(_: Adder) -> Any:
    log: list[Any] = []
    log.append(log)
    return {"log": log}


async def yield_later(_: Adder, amount: int) -> Any:
    yield amount


MISTAKES = {
    "no method": (adder(add=None), r"no method for add; add add\(self, amount\)"),
    "no state": (object, "has no method `state`"),
    "other name": (adder(add=lambda self, n: None), r"driver.py:\d+: .*needs 'n', but the action add has .* amount"),
    "too few": (adder(add=lambda self: None), "has no parameter 'amount'"),
    "step with a dict": (adder(add=None, step=lambda self, action, arguments: None), r"use \*\*arguments"),
    "constructor": (adder(__init__=lambda self, size: None), "needs 'size', but the initial state has no arguments"),
    "no return": (adder(state=lambda self: None), "state returned None"),
    "typo": (adder(state=lambda self: {"totl": 0}), "did you mean total"),
    "hidden state": (adder(__init__=hide_state), "hides its method"),
    "cycle": (adder(state=cycle), "contains itself"),
    "generator": (adder(add=lambda self, amount: (yield)), "add returned a generator"),
    "async generator": (adder(add=yield_later), "add returned a generator"),
    "instance": (Adder(), "pass its class"),
    "close raises": (adder(close=lambda self: 1 / 0), "closing the driver failed: .*ZeroDivisionError"),
}


@pytest.mark.sampled
@pytest.mark.parametrize("case", MISTAKES)
def test_a_mistake_in_the_driver_is_a_usage_error(case: str) -> None:
    driver, message = MISTAKES[case]
    with pytest.raises(UsageError, match=message):
        check_implementation(Adding, driver)


def test_an_unreported_variable_is_undecided_unless_it_is_ignored() -> None:
    partial = adder(state=lambda self: {"log": self.log})
    assert isinstance(check_implementation(Adding, partial).verdict, Undecided)
    assert isinstance(check_implementation(Adding, partial, ignore="total").verdict, Upheld)


def test_a_driver_is_told_which_initial_state_to_start_in() -> None:
    class Several(Adding):
        initial = None

        def initial_states(self) -> list[State]:
            return [State(0), State(5)]

    class Starting(Adder):
        def __init__(self, total: int) -> None:
            self.base, self.log = total, []

        def state(self) -> Any:
            return {"total": self.base + sum(self.log), "log": self.log}

    assert isinstance(check_implementation(Several, Starting).verdict, Upheld)
    with pytest.raises(UsageError, match="has no parameter 'total'"):
        check_implementation(Several, Adder)


def connect(name: str, method: Callable[..., Any], action: str = "", seconds: float = 5.0) -> PythonDriver:
    driver = type("Driver", (), {name: method, "state": lambda self: {}})
    connection = PythonDriver(driver, Interface(arguments={action or name: ()}), seconds)
    connection.start({})
    return connection


@pytest.mark.parametrize(
    ("action", "name", "arguments"),
    [
        pytest.param("RMPrepare", "rm_prepare", {"nodeId": 1}, id="snake case"),
        pytest.param("pass", "pass_", {"node_id": 1}, id="keyword"),
        pytest.param("send", "send", {"node_id": 1, "other": 2}, id="pick of another action"),
        pytest.param("Send", "send", {"arg1": 1}, id="arguments without names"),
        pytest.param("close", "close", {"node_id": 1}, id="action named close"),
        pytest.param("step", "step", {"node_id": 1}, id="action named step"),
        pytest.param("state", "state_", {"node_id": 1}, id="action named state"),
    ],
)
def test_methods_and_parameters_are_found_by_their_python_names(action: str, name: str, arguments: Any) -> None:
    calls: list[int] = []
    connection = connect(name, lambda self, node_id: calls.append(node_id), action)
    connection.step(action, arguments)
    connection.close()
    assert calls == [1]


def test_a_driver_may_change_its_arguments_without_changing_the_specification() -> None:
    def send(_: Any, message: Any) -> None:
        assert len({message}) == 1
        message["body"].clear()

    message = FrozenMap({"body": FrozenMap({"term": 1})})
    connect("send", send).step("send", {"message": message})
    assert message == {"body": {"term": 1}}


def spin(_: Any) -> None:
    while True:
        pass


async def wait_forever(_: Any) -> None:
    await asyncio.Event().wait()


async def block_the_loop(_: Any) -> None:
    time.sleep(60)  # noqa: ASYNC251


def hang(method: Any) -> StepFailed:
    connection = connect("hang", method, seconds=0.1)
    with pytest.raises(StepFailed) as failure:
        connection.step("hang", {})
    connection.close()
    return failure.value


@pytest.mark.parametrize("method", [spin, lambda _: threading.Event().wait(), wait_forever, block_the_loop])
def test_a_hang_is_interrupted_and_located(method: Any) -> None:
    number = getattr(signal, "SIGALRM", signal.SIGABRT)
    handler = signal.getsignal(number)
    failure = hang(method)
    assert failure.kind == "timed-out"
    assert Path(__file__).name in failure.reason
    assert signal.getsignal(number) is handler


def test_a_hang_is_interrupted_outside_the_main_thread() -> None:
    with ThreadPoolExecutor(1) as pool:
        assert pool.submit(hang, spin).result().kind == "timed-out"


@pytest.fixture
def on_own_thread(monkeypatch: pytest.MonkeyPatch) -> None:
    """Call drivers as on Windows."""
    monkeypatch.setattr(driver_thread, "IS_NEEDED", True)


@pytest.mark.slow
@pytest.mark.usefixtures("on_own_thread")
@pytest.mark.parametrize("is_async", [False, True], ids=["plain", "async"])
def test_a_blocked_thread_is_located_and_replaced(*, is_async: bool) -> None:
    release = threading.Event()

    def block(_: Any) -> None:
        release.wait()

    async def block_in_loop(self: Any) -> None:
        loops.append(asyncio.get_running_loop())
        block(self)

    loops: list[asyncio.AbstractEventLoop] = []
    connection = connect("block", block_in_loop if is_async else block, seconds=1)
    with pytest.raises(StepFailed, match=f":{block.__code__.co_firstlineno + 1}: still running after 1 s"):
        connection.step("block", {})
    assert connection.start({}) == {}
    connection.close()
    release.set()
    for loop in loops:
        while loop.is_running():
            time.sleep(0.01)
        loop.close()


@pytest.mark.usefixtures("on_own_thread")
@pytest.mark.parametrize("add", [Adder.add, add_later], ids=["plain", "async"])
def test_all_calls_share_one_thread_and_see_the_callers_context(add: Any) -> None:
    class Bound(Adder):
        def __init__(self) -> None:
            super().__init__()
            self.database = sqlite3.connect(":memory:")

        def state(self) -> Any:
            assert self.database.execute("select ?", [getcontext().prec]).fetchone() == (7,)
            return super().state()

        def close(self) -> None:
            self.database.close()

    driver = type("Changed", (Bound,), {"add": add})
    with localcontext(prec=7):
        connection = PythonDriver(lambda: driver(), Interface(arguments={"add": ()}), 5)  # noqa: PLW0108
    connection.start({})
    assert connection.step("add", {"amount": 2})["total"] == 2
    connection.close()
    assert not connection.cleanup_failure


@pytest.mark.usefixtures("on_own_thread")
@pytest.mark.parametrize("case", ["direct", "wrapped", "while handling another error"])
def test_an_object_of_the_calling_thread_is_a_usage_error_and_no_failure(case: str) -> None:
    def query(_: Any) -> None:
        try:
            int("cache miss" if case == "while handling another error" else "0")
            database.execute("select 1")
        except ValueError:
            database.execute("select 1")
        except sqlite3.Error as error:
            if case == "wrapped":
                raise RuntimeError("query failed") from error
            raise

    with closing(sqlite3.connect(":memory:")) as database:
        connection = connect("query", query)
        with pytest.raises(UsageError, match="bound to another"):
            connection.step("query", {})
        connection.close()
