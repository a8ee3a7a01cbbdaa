"""The main thread of the machine that calls `always` and `eventually`; see `services.observer`."""

from __future__ import annotations

import ast
import asyncio
import inspect
import json
import linecache
import sys
from collections import deque
from collections.abc import AsyncIterator, Callable, Iterator, Mapping, Sequence
from contextlib import contextmanager
from functools import cache
from traceback import walk_tb
from types import CodeType, FrameType
from typing import Any, NoReturn

from ...commands.server import Server
from ..observed import ObservedRun, PrintedLine, RecordedCall
from ..properties import UserProperty
from .errors import describe, locate
from .link import LINK
from .scheduler import wait


class PropertyCaller:
    """Calls a function whenever the simulator asks. It must exist before any event can arrive."""

    def __init__(self) -> None:
        self._requests: deque[tuple[int, str, float]] = deque()
        self._output: list[PrintedLine] = []
        self._runner = asyncio.Runner()
        LINK.handlers["observe"] = lambda *request: self._requests.append(request)
        LINK.handlers["printed"] = lambda lines: self._output.extend(map(PrintedLine._make, lines))

    def run(self, properties: Sequence[UserProperty], servers: Mapping[str, Server]) -> NoReturn:
        LINK.declared_assertions = (AssertionError,)  # `eventually` may fail at first
        while True:
            wait(lambda: self._requests)
            number, calls, faults_ended = self._requests.popleft()
            recorded = [RecordedCall(*each) for each in json.loads(calls)]
            run = ObservedRun(list(recorded), self._output, faults_ended, servers)
            result = self._call(properties[number], run, recorded)
            for pattern, is_matched in run._patterns.items():
                LINK.emit("matched", pattern, is_matched)
            LINK.emit(*result)

    def _call(self, user: UserProperty, run: ObservedRun, calls: Sequence[RecordedCall]) -> tuple[Any, ...]:
        """Call a function, and return the effect that reports its result."""
        code = user.code
        try:
            with _counting_assertions(code):
                result = user.function(run)
                if inspect.isawaitable(result):
                    result = self._runner.get_loop().run_until_complete(result)
            if description := _describe_uncombined(result):
                LINK.end("refused", f"{user.name} returned {description}, which is always true; wrap it in all()")
            if result is None or result:
                return ("property_held",)
        except BaseException as error:  # noqa: BLE001  # the simulator decides whose error it is
            cause = _find_cause(error)
            if isinstance(cause, AssertionError):
                return "property_failed", *_explain(cause, calls)
            return "property_raised", *describe(cause)
        location = locate([(code.co_filename, code.co_firstlineno)])[0] if code else user.name
        return "property_failed", location, f"it returned {result!r:.60}", None


def _describe_uncombined(result: object) -> str:
    """Describe a result that is true although one of its parts may be false, or return ""."""
    if isinstance(result, Iterator | AsyncIterator):
        return "an iterator"
    # `run.printed` returns an empty list if nothing matches.
    if isinstance(result, list | tuple | set) and any(each is False or each == [] for each in result):
        return f"a {type(result).__name__} with a false element"
    return ""


def _find_cause(error: BaseException) -> BaseException:
    """Return the exception itself. For a group, return a failed assertion in it, or else its first exception."""
    while isinstance(error, BaseExceptionGroup):
        error = (error.subgroup(AssertionError) or error).exceptions[0]
    return error


@cache
def _parse_statements(file: str) -> list[ast.Assert | ast.For]:
    tree = ast.parse("".join(linecache.getlines(file)))
    return [each for each in ast.walk(tree) if isinstance(each, ast.Assert | ast.For)]


def _find_enclosing(code: CodeType, line: int | None) -> list[ast.Assert | ast.For]:
    """Return the `assert` statement and the loops that have this line, from the inside out."""
    statements = reversed(_parse_statements(code.co_filename))
    return [each for each in statements if each.lineno <= (line or 0) <= (each.end_lineno or 0)]


def _find_statement(code: CodeType, line: int | None) -> ast.Assert | None:
    """Return the `assert` statement that has this line, or None."""
    return next((each for each in _find_enclosing(code, line) if isinstance(each, ast.Assert)), None)


@contextmanager
def _counting_assertions(code: CodeType | None) -> Iterator[None]:
    """Report whether a function with `assert` statements reaches any in the block. A wrong filter may skip them all."""
    lines = {line for _, _, line in code.co_lines() if _find_statement(code, line)} if code else set()
    if not lines or LINK.debug_event:  # the debugger needs the trace function
        yield
        return
    reached: set[int | None] = set()

    def trace(frame: FrameType, _: str, __: object) -> Callable[..., Any] | None:
        if frame.f_code is not code:
            return None
        reached.add(frame.f_lineno)
        return trace

    sys.settrace(trace)
    try:
        yield
    finally:
        sys.settrace(None)
        LINK.emit("asserted", not reached.isdisjoint(lines))


def _explain(error: AssertionError, calls: Sequence[RecordedCall]) -> tuple[str, str, int | None]:
    """Return the location and message of a failed assertion, and the position of the call that it is about, if any.

    That is a call which it names, or else the variable of a loop around it.
    It only tells the shrinker and the account where to start.
    """
    _, message, location = describe(error)
    frame, line = list(walk_tb(error.__traceback__))[-1]
    statement = _find_statement(frame.f_code, line)
    if statement is None:
        return location, message, None
    loop_variables = [each.target for each in _find_enclosing(frame.f_code, line) if isinstance(each, ast.For)]
    nodes = [each for part in (statement, *loop_variables) for each in ast.walk(part)]
    values = [frame.f_locals.get(each.id) for each in nodes if isinstance(each, ast.Name)]
    positions = (position for value in values for position, call in enumerate(calls) if call is value)
    return location, message or ast.unparse(statement), next(positions, None)
