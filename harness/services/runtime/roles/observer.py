"""The main thread of the machine that calls `always` and `eventually`; see `machines.observer`."""

from __future__ import annotations

import asyncio
import inspect
import json
from collections import deque
from collections.abc import Iterable, Mapping, Sequence
from itertools import starmap
from typing import Any, NoReturn

from .....histories.node_error import NodeError
from .....usercode.blame import is_pytest_failure
from ....commands.server import Server
from ...description.properties import UserProperty
from ...observed import ObservedRun, PrintedLine, RecordedCall, RecordedRequest
from ..core.errors import describe, locate, scrub
from ..core.link import LINK
from ..core.scheduler import wait
from ..tracing.assertions import pop_ignored_errors
from ..tracing.checks import CheckTracer, explain_assertion
from ..tracing.cited_lines import CitingSearch


class PropertyCaller:
    """Calls a function whenever the simulator asks. It must exist before any event can arrive."""

    def __init__(self) -> None:
        self._requests: deque[tuple[int, str, float]] = deque()
        self._output: list[PrintedLine] = []
        self._search = CitingSearch()
        self._served: list[RecordedRequest] = []
        self._runner = asyncio.Runner()
        self._tracer = CheckTracer(self._search.on_decided)
        LINK.handlers["observe"] = lambda *request: self._requests.append(request)
        LINK.handlers["printed"] = self._on_printed
        LINK.handlers["served"] = lambda requests: self._served.extend(starmap(RecordedRequest, requests))

    def _on_printed(self, finished: Sequence[Iterable[Any]], unfinished: Sequence[Iterable[Any]]) -> None:
        """Add the new lines. Those without a newline may still grow, so the next event replaces them."""
        lines = [*map(PrintedLine._make, (*finished, *unfinished))]
        self._output[self._search.finished_count :] = lines
        self._search.add(lines)
        self._search.finished_count += len(finished)

    def run(
        self, properties: Sequence[UserProperty], servers: Mapping[str, Server], stand_ins: Mapping[str, str]
    ) -> NoReturn:
        LINK.declared_assertions = (AssertionError,)  # `eventually` may fail at first
        while True:
            wait(lambda: self._requests)
            number, calls, faults_ended = self._requests.popleft()
            user = properties[number]
            recorded = [RecordedCall(*each) for each in json.loads(calls)]
            run = ObservedRun(
                list(recorded), self._output, faults_ended, servers, self._served, stand_ins, self._search
            )
            result = self._call(user, run, recorded)
            for pattern, is_matched in run._patterns.items():
                LINK.emit("matched", pattern, is_matched)
            for node, has_any in run._stand_ins_read.items():
                LINK.emit("requested", node, has_any)
            for check, is_evaluated in self._tracer.list_checks().items():
                LINK.emit("checked", check, is_evaluated)
            LINK.emit(*result)

    def _call(self, user: UserProperty, run: ObservedRun, calls: Sequence[RecordedCall]) -> tuple[Any, ...]:
        """Call a function, and return the effect that reports its result."""
        self._search.forget_uses()
        try:
            with self._tracer.tracing(user.code.co_filename if user.code else ""):
                result = self._evaluate(user, run)
            holds = result is None or bool(result)
            shown = f"{scrub(repr(result)):.60}"
        except BaseException as error:  # noqa: BLE001  # the simulator decides whose error it is
            cause = _find_cause(error)
            if _is_violation(cause):
                self._search.cite(cause)
                return "property_failed", *explain_assertion(cause, calls)
            return "property_raised", *describe(cause)
        LINK.emit("checked", "an assertion or a result", result is not None or self._tracer.can_fail)
        if not holds:
            self._search.cite(None)
            code = user.code
            location = locate([(code.co_filename, code.co_firstlineno)])[0] if code else user.name
            return "property_failed", location, f"it returned {shown}", None
        if not _means_success(result, user.option):
            advice = "use `assert`, or return a boolean, such as that of `all`"
            LINK.end("refused", f"{user.name} returned {shown}, which could mean success or failure; {advice}")
        return ("property_held",)

    def _evaluate(self, user: UserProperty, run: ObservedRun) -> object:
        """Return the result of a function. Raise a violation or a mistake that it ignored."""
        pop_ignored_errors()  # those of earlier calls
        result = user.function(run)
        if inspect.isawaitable(result):
            result = self._runner.get_loop().run_until_complete(result)
        for error in pop_ignored_errors():
            if _is_violation(error) or NodeError(LINK.name, *describe(error)).is_mistake:
                raise error
        return result


def _is_violation(error: BaseException) -> bool:
    return isinstance(error, AssertionError) or is_pytest_failure(error)


def _means_success(result: object, option: str) -> bool:
    """Return whether a true result is unambiguous, as a list of lost jobs, a count or an iterator is not."""
    if isinstance(result, list) and option == "eventually":  # for `always`, these may be the forbidden lines
        return all(isinstance(each, PrintedLine) for each in result)
    return result is None or type(result).__name__.startswith("bool")  # numpy has a type of its own


def _find_cause(error: BaseException) -> BaseException:
    """Return the exception itself. For a group, return a failed assertion in it, or else its first exception."""
    while isinstance(error, BaseExceptionGroup):
        error = (error.subgroup(_is_violation) or error).exceptions[0]
    return error
