"""The connection to a driver that is a Python object."""

from __future__ import annotations

import asyncio
import inspect
import os
from collections.abc import Awaitable, Callable, Collection, Iterator, Mapping
from functools import partial
from typing import Any

from ....histories.coverage import CoverageEntry
from ....histories.errors import UsageError
from ....platforms.watchdog import HangTimer
from ....usercode.blame import format_exception, is_pytest_failure, is_stop, message_of, user_location
from ....usercode.ownership import display_path
from ....usercode.signatures import signature_of
from ....usercode.time_limits import Stop, TimeUp, time_limit
from ...temporary_space import require_temporary_space
from ..values.value_forms import display, members_of
from . import driver_thread
from .background import Background
from .binding import Binding, bind, find_method, spellings
from .copies import snapshot
from .implementation import Interface, Refused, StepFailed
from .unused_methods import unused_methods

__all__ = ["PythonDriver"]


class PythonDriver:
    """An `Implementation` that calls the methods of a Python object.

    Args:
        factory: The driver's class, or a function that returns a new driver.
        interface: What the driver has to offer. It is checked on the first instance, before any step.
        step_timeout_s: The time limit of each call.

    Attributes:
        cleanup_failure: The first failure of the driver's `close`, or "". It belongs to no step.
    """

    def __init__(self, factory: Callable[..., Any], interface: Interface, step_timeout_s: float) -> None:
        self._factory, self._interface, self._timeout_s = factory, interface, step_timeout_s
        self._instance: Any = None
        self._loop: asyncio.Runner | None = None
        self._is_async = _is_async(factory)
        self._thread = driver_thread.DriverThread(step_timeout_s) if driver_thread.IS_NEEDED else None
        self._has_failed = False
        self._methods: dict[str, str | None] | None = None
        self._bindings: dict[tuple[str | None, tuple[str, ...]], Binding] = {}
        self._background = Background()
        self._unused: list[CoverageEntry] = []
        self.cleanup_failure = ""

    def start(self, arguments: Mapping[str, Any], /) -> Mapping[str, Any]:
        """Create a new driver, and return its variables."""
        self.close()
        self._background.watch_threads()
        key = None, tuple(arguments)
        if key not in self._bindings:
            is_needed = self._interface.has_initial_choice and (
                self._interface.is_exact or not _has_parameters(self._factory)
            )
            self._bindings[key] = bind(self._factory, key[1], "the initial state", takes_all=is_needed)
        self._has_failed = False
        self._instance = self._call(lambda: self._bindings[key].call(self._factory, arguments))
        if self._methods is None:
            self._check_interface()
        return self._state()

    def step(self, action: str, arguments: Mapping[str, Any], /) -> Mapping[str, Any]:
        """Call the driver's method for `action`, and return its variables."""
        assert self._methods is not None, "a behavior begins with `start`"
        binding, name = self._binding(action, tuple(arguments)), self._methods[action]
        first = () if name else (action,)
        result = self._call(lambda: binding.call(getattr(self._instance, name or "step"), arguments, *first))
        self._refuse_generator(result, name or "step")
        return self._state()

    def finish(self) -> Iterator[CoverageEntry]:
        """Close the driver, and yield entries for failures in the background and for methods that were never called."""
        self.close()
        yield from self._background.entries()
        yield from self._unused

    def close(self) -> None:
        """Call the `close` of the current driver, unless that is the method of an action, and end its event loop."""
        instance, self._instance = self._instance, None
        actions = self._interface.arguments
        methods = self._methods or {action: find_method(instance, action, actions) for action in actions}
        names = [name for name in ("teardown", "close") if name not in methods.values()]
        cleanup = next((getattr(instance, name) for name in names if callable(getattr(instance, name, None))), None)
        try:
            if cleanup is not None:
                self._clean_up(lambda: self._call(cleanup))
        finally:
            loop, self._loop = self._loop, None
            if loop is not None:
                self._clean_up(lambda: self._guard(loop.close))
            self._background.stop()

    def _refuse_generator(self, result: Any, name: str) -> None:
        if inspect.isasyncgen(result) or (
            inspect.isgenerator(result) and inspect.getgeneratorstate(result) == inspect.GEN_CREATED
        ):
            raise UsageError(
                f"{type(self._instance).__name__}.{name} returned a generator, whose code does not run; "
                "remove `yield` from the method, or iterate over the generator in it"
            )

    def _clean_up(self, cleanup: Callable[[], Any]) -> None:
        had_failed = self._has_failed
        try:
            cleanup()
        except StepFailed as failure:
            if not had_failed:
                self.cleanup_failure = self.cleanup_failure or f"closing the driver failed: {failure.reason}"
                if failure.kind == "timed-out":  # every behavior would wait as long
                    raise UsageError(self.cleanup_failure) from failure

    def _check_interface(self) -> None:
        instance, actions = self._instance, self._interface.arguments
        subject = f"the driver {type(instance).__name__}"
        if not hasattr(type(instance), "state") and not callable(getattr(instance, "state", None)):
            raise UsageError(f"{subject} has no method `state`; add one that returns a dict of variables")
        methods = {action: find_method(instance, action, actions) for action in actions}
        missing = [action for action, name in methods.items() if name is None]
        if missing and ("step" in methods.values() or not callable(getattr(instance, "step", None))):
            wanted = (
                f"{spellings(action)[-1]}({', '.join(['self', *(spellings(name)[-1] for name in names)])})"
                for action in missing
                for names in [next(iter(actions[action]), ())]
            )
            raise UsageError(
                f"{subject} has no method for {', '.join(missing)}; "
                f"add {', '.join(wanted)}, or one step(self, action, **arguments) for all actions"
            )
        self._methods = methods
        self._unused = list(unused_methods(type(instance), methods, has_all_actions=self._interface.has_all_actions))
        self._is_async = self._is_async or _is_async(type(instance))
        for action, signatures in actions.items():
            for names in signatures:
                self._binding(action, names)
        if inspect.isfunction(inspect.getattr_static(instance, "state", None)):
            bind(instance.state, (), "the call for the state", takes_all=False)

    def _binding(self, action: str, names: tuple[str, ...]) -> Binding:
        assert self._methods is not None
        if (action, names) not in self._bindings:
            name = self._methods[action]
            self._bindings[action, names] = bind(
                getattr(self._instance, name or "step"),
                names,
                f"the action {action}",
                takes_all=self._interface.is_exact,
                is_generic=name is None,
            )
        return self._bindings[action, names]

    def _state(self) -> Mapping[str, Any]:
        def read() -> Any:
            state = self._read_state()
            return self._await_state(state) if inspect.isawaitable(state) else self._variables(state)

        variables: Mapping[str, Any] = self._call(read)
        return variables

    async def _await_state(self, state: Awaitable[Any]) -> dict[str, Any]:
        return self._variables(await state)

    def _variables(self, state: Any) -> dict[str, Any]:
        if (variables := members_of(state)) is None:
            raise UsageError(
                f"{type(self._instance).__name__}.state returned {display(state)}; "
                "return a dict from the names of the specification's variables to their values"
            )
        return _snapshot_of(variables)

    def _read_state(self) -> Any:
        state = self._instance.state
        if callable(state):
            return state()
        if callable(getattr(type(self._instance), "state", None)):
            raise UsageError("the driver's attribute `state` hides its method `state`; rename the attribute")
        return state

    def _call(self, function: Callable[[], Any]) -> Any:
        """Call the user's code, and await its result if necessary."""
        if self._is_async:
            return self._in_loop(function)
        result = self._guard(function)
        return self._in_loop(lambda: result) if inspect.iscoroutine(result) else result

    def _in_loop(self, function: Callable[[], Any]) -> Any:
        async def call() -> tuple[Any, BaseException | None]:
            try:
                result = function()
                return await result if inspect.isawaitable(result) else result, None
            except BaseException as error:  # noqa: BLE001  # it is raised below; asyncio would log it as well
                return None, error

        def run() -> Any:
            assert self._loop is not None
            coroutine = call()
            try:
                result, error = self._loop.get_loop().run_until_complete(coroutine)
            except Stop as interruption:
                interruption.args = (_waiting_at(coroutine),)
                raise
            if error is not None:
                raise error
            return result

        if self._loop is None:
            if _is_loop_running():
                raise UsageError("an async driver needs its own event loop; start the test from a function without one")
            self._loop = asyncio.Runner()
            if self._thread:
                driver_thread.wake_regularly(self._thread.call(self._loop.get_loop))
            self._background.watch_loop(self._loop.get_loop())
        return self._guard(run)

    def _within_limit(self, function: Callable[[], Any]) -> Any:
        with time_limit(self._timeout_s, repeat_s=0.25, elapsed_s=HangTimer(os.getpid()).elapsed_s):
            return function()

    def _on_thread(self, thread: driver_thread.DriverThread, function: Callable[[], Any]) -> Any:
        try:
            return thread.call(partial(self._within_limit, function))
        finally:
            if self._loop is not None and self._loop.get_loop().is_running():
                self._loop = None  # it is left to the abandoned thread

    def _guard(self, function: Callable[[], Any]) -> Any:
        """Call `function` within the time limit, and convert its exceptions to `StepFailed`."""
        try:
            return self._on_thread(self._thread, function) if self._thread else self._within_limit(function)
        except BaseException as error:
            if (is_stop(error) and not isinstance(error, TimeUp) and not is_pytest_failure(error)) or (
                isinstance(error, UsageError) and not user_location(error)
            ):
                raise
            self._has_failed = True
            require_temporary_space()
            raise self._failure(error) from error

    def _failure(self, error: BaseException) -> StepFailed:
        location = user_location(error)
        if isinstance(error, TimeUp):
            kind, text = "timed-out", f"still running after {self._timeout_s:g} s (--step-timeout)"
            location = message_of(error) or location
        elif isinstance(error, Refused):
            kind, text = "refused", message_of(error) or "no reason was given"
        else:
            kind, text = "raised", format_exception(error)
        return StepFailed(kind, f"{location}: {text}" if location else text)


def _snapshot_of(variables: Mapping[str, Any]) -> dict[str, Any]:
    copies = {}
    for name, value in variables.items():
        try:
            copies[name] = snapshot(value)
        except RecursionError:
            raise UsageError(
                f"the driver reports an object that contains itself as {name}; report plain data"
            ) from None
    return copies


def _has_parameters(factory: Callable[..., Any]) -> bool:
    try:
        return bool(signature_of(factory).parameters)
    except TypeError, ValueError:
        return True


def _is_async(factory: Callable[..., Any]) -> bool:
    """Return whether `factory` is a coroutine function, or a class that has one."""
    members: Collection[Any] = [factory]
    if isinstance(factory, type):
        members = [member for base in factory.__mro__ for member in vars(base).values()]
    return any(map(inspect.iscoroutinefunction, members))


def _is_loop_running() -> bool:
    try:
        asyncio.get_running_loop()
    except RuntimeError:
        return False
    return True


def _waiting_at(coroutine: Any) -> str:
    """Return the location of the innermost `await` in the user's code that `coroutine` waits for, or ""."""
    location = ""
    while frame := getattr(coroutine := getattr(coroutine, "cr_await", None), "cr_frame", None):
        if not frame.f_globals.get("__name__", "").startswith(("asyncio.", __name__)):
            location = f"{display_path(frame.f_code.co_filename)}:{frame.f_lineno}"
    return location
