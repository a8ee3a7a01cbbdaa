"""Finds out which of its checks a function in `always` or `eventually` evaluates, and explains the one that fails.

A wrong filter or a missing `await` can skip an assertion in every run, and the function would then hold for any program.
"""

from __future__ import annotations

import ast
import dis
import linecache
import sys
import threading
import warnings
from collections.abc import Callable, Collection, Iterable, Iterator, Sequence
from contextlib import contextmanager
from functools import cache, partial
from pathlib import Path
from traceback import walk_tb
from types import CodeType, FrameType, GeneratorType
from typing import Any, TypeGuard

from .....usercode.ownership import owner
from ..core.errors import describe
from ..core.hashing import unnumbered
from ..core.link import LINK
from ..core.scheduler import SCHEDULER


class CheckTracer:
    """Watches a call of a function, and the user's code that it enters.

    During the call, `all` and `any` are replaced in the modules of that code.
    One tracer serves all calls, because a thread of a pool keeps the trace function with which it started.

    Args:
        on_decided: Gets the variables of a generator whose item has just decided `all` or `any`.

    Attributes:
        can_fail: Whether any of the functions that the last call entered could have raised `AssertionError`.
    """

    def __init__(self, on_decided: Callable[[Iterable[object]], None]) -> None:
        self._on_decided = on_decided
        self._file = ""
        self._replaced: list[tuple[dict[str, Any], str]] = []
        self._own_checks: dict[str, bool] = {}
        self._other_checks: dict[str, bool] = {}
        self.can_fail = False

    def list_checks(self) -> dict[str, bool]:
        """Return the checks of the last call, and whether each was evaluated.

        Those in other files count only if the function's own file has none, since they may be the application's.
        """
        return self._own_checks or self._other_checks

    @contextmanager
    def tracing(self, file: str) -> Iterator[None]:
        """Watch a block that calls a function of `file`."""
        self._file = file
        self._own_checks = {}
        self._other_checks = {}
        self.can_fail = bool(LINK.debug_event)
        with (
            warnings.catch_warnings(record=True, action="always", category=RuntimeWarning) as caught,
            self._installed(),
        ):
            yield
        for each in caught or ():  # a coroutine is true, whatever it would return
            if self._is_watched(each.filename) and str(each.message).endswith("was never awaited"):
                LINK.end("refused", f"{Path(each.filename).name}:{each.lineno}: {each.message}; add `await`")

    @contextmanager
    def _installed(self) -> Iterator[None]:
        hook: Any = self._on_call
        setters: Sequence[Callable[[Any], None]] = threading.settrace, sys.settrace
        if LINK.debug_event:  # the debugger needs the trace function, but a replay must cite the same lines
            hook = self._on_debugged_call
            setters = threading.setprofile, sys.setprofile
        for install in setters:
            install(hook)
        try:
            yield
        finally:
            for install in setters:
                install(None)
            while self._replaced:
                namespace, name = self._replaced.pop()
                namespace.pop(name, None)

    def _is_watched(self, file: str) -> bool:
        return file == self._file or is_user_source(file)

    def _checks_of(self, code: CodeType) -> dict[str, bool]:
        return self._own_checks if code.co_filename == self._file else self._other_checks

    def _replace_all_and_any(self, namespace: dict[str, Any]) -> None:
        for each in (all, any):
            if each.__name__ not in namespace:
                namespace[each.__name__] = partial(self._combine, each)
                self._replaced.append((namespace, each.__name__))

    def _combine(self, combine: Callable[[Iterable[object]], bool], values: Iterable[object], /) -> bool:
        """Stand in for `all` or `any`, which check nothing if they get no values."""
        caller = sys._getframe(1)
        name = f"a value for {combine.__name__}() at {Path(caller.f_code.co_filename).name}:{caller.f_lineno}"
        checks = self._checks_of(caller.f_code)
        checks.setdefault(name, False)

        def record(value: object) -> object:
            checks[name] = True
            return value

        result = combine(map(record, values))
        frame = values.gi_frame if isinstance(values, GeneratorType) else None  # an exhausted one has no frame
        self._on_decided([frame.f_locals.get(name) for name in frame.f_code.co_varnames] if frame else [])
        return result

    def _may_check(self, code: CodeType) -> bool:
        return self._is_watched(code.co_filename) and code.co_name != "<module>"  # an import checks nothing

    def _on_debugged_call(self, frame: FrameType, event: str, _: object) -> None:
        if event == "call" and self._may_check(frame.f_code):
            self._replace_all_and_any(frame.f_globals)

    def _on_call(self, frame: FrameType, *_: object) -> Callable[..., Any] | None:
        code = frame.f_code
        if not self._may_check(code):
            return None
        self._replace_all_and_any(frame.f_globals)
        failures = _find_failure_classes(frame)
        assertions = _map_assertions(code, failures)
        if assertions or _calls_assertion(code) or (failures and _has_raise(code)):
            self.can_fail = True
        if not assertions:
            return None
        checks = self._checks_of(code)
        for name in assertions.values():
            checks.setdefault(name, False)

        def on_instruction(frame: FrameType, event: str, _: object) -> Callable[..., Any]:
            if event == "opcode" and frame.f_lasti in assertions:
                checks[assertions[frame.f_lasti]] = True
            return on_instruction

        frame.f_trace = on_instruction  # the next line has no effect on a frame without this
        frame.f_trace_opcodes = True  # an assertion may share its line with an `if`
        return on_instruction


@cache
def is_user_source(file: str) -> bool:
    """Return whether this is one of the user's files. Generated code, as of a dataclass, is not."""
    return file.endswith(".py") and owner(file) == "user"


@cache
def _calls_assertion(code: CodeType) -> bool:
    """Return whether the code uses a function such as `assertEqual` or `pytest.fail`."""
    return any(name == "fail" or name.startswith("assert") for name in code.co_names)


def _find_failure_classes(frame: FrameType) -> tuple[str, ...]:
    """Return the names under which the frame's function uses `AssertionError` or its subclasses."""
    names = []
    for name in frame.f_code.co_names:
        value: Any = frame.f_globals.get(name, frame.f_builtins.get(name))
        is_class = issubclass(type(value), type)  # `isinstance` would load a lazy proxy
        if is_class and issubclass(value, AssertionError):
            names.append(name)
    return tuple(names)


@cache
def _has_raise(code: CodeType) -> bool:
    return any(each.opname == "RAISE_VARARGS" for each in dis.Bytecode(code))


@cache
def _parse_statements(file: str) -> list[ast.Assert | ast.For | ast.If]:
    with SCHEDULER.frozen(), unnumbered():  # a debugged replay may skip this, and must stay the same
        try:
            tree = ast.parse("".join(linecache.getlines(file)))
        except SyntaxError:  # as in a file of Cython
            return []
    return [each for each in ast.walk(tree) if isinstance(each, ast.Assert | ast.For | ast.If)]


def list_enclosing(frame: FrameType, line: int) -> list[ast.Assert | ast.For | ast.If]:
    """Return the assertions, loops and conditions around a line of a frame, from the inside out."""
    statements = reversed(_parse_statements(frame.f_code.co_filename))
    return [each for each in statements if each.lineno <= line <= (each.end_lineno or 0)]


def _always_fails(statement: ast.stmt, failures: Collection[str]) -> bool:
    """Return whether a statement always refutes, as `assert False`, `raise AssertionError` and `pytest.fail` do."""
    match statement:
        case ast.Assert(test=ast.Constant(value=value)):
            return not value
        case ast.Raise(exc=ast.Call(func=ast.Name(id=name)) | ast.Name(id=name)):
            return name in failures
        case ast.Expr(value=ast.Call(func=ast.Attribute(value=ast.Name(id="pytest"), attr="fail"))):
            return True
    return False


def _is_assertion(statement: ast.stmt, failures: Collection[str]) -> TypeGuard[ast.Assert | ast.If]:
    """Return whether the condition of a statement decides if the function fails."""
    if isinstance(statement, ast.If):
        return any(_always_fails(each, failures) for each in (*statement.body, *statement.orelse))
    return isinstance(statement, ast.Assert) and not isinstance(statement.test, ast.Constant)


def _explain_always_true(test: ast.expr) -> str:
    """Return why a condition is true whatever its values are, and what to write instead, or "" if it may be false."""
    match test:
        case ast.GeneratorExp():
            return "a generator is always true; use all()"
        case ast.Tuple(elts=items) | ast.List(elts=items) if any(not isinstance(each, ast.Starred) for each in items):
            return f"this {type(test).__name__.lower()} is always true; remove the brackets around it"
    return ""


@cache
def _map_assertions(code: CodeType, failures: tuple[str, ...]) -> dict[int, str]:
    """Return the name of an assertion for the offset of each instruction of its condition."""
    tests = [each.test for each in _parse_statements(code.co_filename) if _is_assertion(each, failures)]
    lines = {line for _, _, line in code.co_lines()}  # a constant condition has a line, but no instruction
    for test in tests:
        if test.lineno in lines and (problem := _explain_always_true(test)):
            LINK.end("refused", f"{Path(code.co_filename).name}:{test.lineno}: {problem}")
    names = {}
    for instruction in dis.Bytecode(code):
        position = instruction.positions
        start = (position.lineno or 0, position.col_offset or 0) if position else (0, 0)
        for test in tests:
            if (test.lineno, test.col_offset) <= start < (test.end_lineno or 0, test.end_col_offset or 0):
                names[instruction.offset] = f"the assertion at {Path(code.co_filename).name}:{test.lineno}"
    return names


def explain_assertion(error: BaseException, calls: Sequence[object]) -> tuple[str, str, int | None]:
    """Return the location and message of a failed assertion, and the position of the call that it is about, if any.

    That is a call which it names, or else the variable of a loop around it.
    It only tells the shrinker and the account where to start.
    """
    _, message, location = describe(error)
    frame, line = list(walk_tb(error.__traceback__))[-1]
    enclosing = [each for each in list_enclosing(frame, line) if not isinstance(each, ast.If)]
    if not enclosing or not isinstance(enclosing[0], ast.Assert):
        return location, message, None
    parts = [each.target if isinstance(each, ast.For) else each for each in enclosing]
    names = [each.id for part in parts for each in ast.walk(part) if isinstance(each, ast.Name)]
    values = [frame.f_locals.get(name) for name in names]
    positions = (position for value in values for position, call in enumerate(calls) if call is value)
    return location, message or ast.unparse(enclosing[0]), next(positions, None)
