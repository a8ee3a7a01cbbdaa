"""The connection to a driver that is a program. The protocol is described in `docs/model-based-testing.md`."""

from __future__ import annotations

import json
from collections.abc import Iterator, Mapping, Sequence
from pathlib import Path
from typing import Any, Final

from ....histories.coverage import CoverageEntry
from ....histories.errors import UsageError
from ....platforms import shell
from ...programs.child import Launch
from ...programs.lines import GRACE_S, ErrorLog, Exited, LineProcess, quote_output
from ...programs.memory import find_out_of_memory
from ...temporary_space import require_temporary_space
from ..values.value_forms import NULL, to_json
from .implementation import StepFailed

__all__ = ["ProcessDriver"]

STARTUP_FACTOR: Final = 3
"""How many times longer than a step a process may take for its first answer, which may include compiling it."""

_FAILURES: Final = {"refused": "refused", "error": "raised", "unsupported": ""}
"""The keys of an answer other than `state`, each with the kind of its `StepFailed`."""


class ProcessDriver:
    """An `Implementation` that exchanges JSON lines with a process, which it starts when it is needed.

    If the process reports that it ran out of memory, its methods raise `MemoryError`, like those of a Python driver.

    Args:
        command: The program and its arguments.
        folder: Its working directory.
        step_timeout_s: The time limit of each answer.
    """

    def __init__(self, command: Sequence[str], folder: Path, step_timeout_s: float) -> None:
        self._command, self._folder, self._timeout_s = command, folder, step_timeout_s
        self._process: LineProcess | None = None
        self._log: ErrorLog | None = None
        self._has_answered = False
        self._has_hung = False
        self._last_exit = self._failed_exit = ""
        self._earlier_output: list[str] = []  # of the first behavior that had any, such as the report of a race

    def start(self, arguments: Mapping[str, Any], /) -> Mapping[str, Any]:
        """Ask for a new instance, and return its variables."""
        request = {"type": "start", "arguments": to_json(arguments)}
        if self._log is not None:
            self._earlier_output = self._earlier_output or self.standard_error()
            self._log.clear()
        if self._process is not None:
            try:
                return self._ask(request, self._timeout_s)
            except StepFailed as failure:
                if failure.kind != "exited":  # a process may serve only one behavior
                    raise
                if self._last_exit:
                    self._failed_exit = self._failed_exit or f"between two behaviors, {failure.reason}"
        self._launch()
        return self._ask(request, self._timeout_s * STARTUP_FACTOR)

    def step(self, action: str, arguments: Mapping[str, Any], /) -> Mapping[str, Any]:
        """Ask for a step, and return the variables after it."""
        return self._ask({"type": "step", "action": action, "arguments": to_json(arguments)}, self._timeout_s)

    def finish(self) -> Iterator[CoverageEntry]:
        """Let the process exit, and yield an entry if it does not, or if it or an earlier one exits with an error.

        Race detectors and sanitizers report in this way. That of Go waits for a second first.
        """
        if self._process is not None:
            self._process.close_input()
            end = self._process.wait_for_exit(self._timeout_s)
            self._kill()
            if end and not self._failed_exit:
                output = self.standard_error() or self._earlier_output
                self._failed_exit = "\n".join([f"at the end of its input, the driver {end}", *output])
            elif end is None:
                reason = f"the driver did not exit within {self._timeout_s:g} s of the end of its input, and was killed"
                yield CoverageEntry(kind="run", name="killed", treatment="ignored", reason=reason)
        if self._failed_exit:
            yield CoverageEntry(kind="run", name="exit", treatment="unchecked", reason=self._failed_exit)

    def close(self) -> None:
        """Let the process exit, and then kill its process group."""
        try:
            if self._process is not None:
                self._last_output()
        finally:
            self._kill()
            if self._log is not None:
                self._log.close()
                self._log = None

    def standard_error(self, start: int = 0) -> list[str]:
        """Return a heading and the last lines of standard error in this behavior from the offset `start`, if any."""
        lines = self._log.read_lines(start) if self._log else []
        return ["The driver's standard error:", *lines] if lines else []

    def _log_size(self) -> int:
        return self._log.size if self._log else 0

    def _launch(self) -> None:
        if self._log is None:
            self._log = ErrorLog()
        self._process = LineProcess()
        try:
            self._process.start(Launch(command=self._command, folder=self._folder, log=self._log.writer, seed=0), {})
        except UsageError as error:
            self._kill()
            raise UsageError(
                f"the driver {self._command[0]} cannot be started: {getattr(error.__cause__, 'strerror', error)}; "
                "name an executable or an interpreter, as in `-- ./driver` or `-- python driver.py`"
            ) from error

    def _kill(self) -> None:
        process, self._process = self._process, None
        if process is not None:
            process.end()

    def _last_output(self) -> bytes:
        """Close the input of the process, and return what it writes before it exits."""
        assert self._process is not None
        self._process.close_input()
        try:
            return self._process.exchange(b"", GRACE_S) or self._process.surplus()
        except Exited:
            return self._process.surplus()

    def _ask(self, request: Mapping[str, Any], seconds: float) -> Mapping[str, Any]:
        assert self._process is not None, "a behavior begins with `start`"
        text, log_start = json.dumps(request), self._log_size() if self._has_answered else 0
        if surplus := self._process.surplus():
            raise self._mistake(f"wrote {quote_output(surplus)} without a request; write one line for each request")
        try:
            line = self._process.exchange(f"{text}\n".encode(), seconds)
        except Exited as end:
            if report := find_out_of_memory(self.standard_error(log_start)):
                self._kill()
                raise MemoryError(report) from None
            if not self._has_answered:
                raise self._mistake(f"{end} before it answered {text}") from None
            self._last_exit = self._process.wait_for_exit(0) or ""
            raise self._failure("exited", f"the driver {end}") from None
        if line is None:
            raise self._silence(text, seconds)
        return self._decode(line, text)

    def _silence(self, request: str, seconds: float) -> Exception:
        """Return the error for a missing answer. An answer that only the end of the input releases was buffered."""
        assert self._process is not None
        if partial := self._process.surplus():
            return self._mistake(
                f"wrote {quote_output(partial)} but no newline within {seconds:g} s; end each answer with one"
            )
        if not self._has_hung and self._last_output():
            return self._mistake(
                f"answered {request} only after {seconds:g} s, when its input was closed; "
                "flush the output after each answer, or raise --step-timeout"
            )
        if not self._has_answered:
            return self._mistake(
                f"did not answer {request} within {seconds:g} s; "
                "read one line at a time and flush each answer, or raise --step-timeout"
            )
        self._has_hung = True
        return self._failure("timed-out", f"no answer after {seconds:g} s (--step-timeout)")

    def _decode(self, line: bytes, request: str) -> Mapping[str, Any]:
        try:
            answer = json.loads(line)
            members = answer.items() if isinstance(answer, dict) else ()
            fields = {name: _mark_nulls(value) for name, value in members if value is not None and value is not False}
        except ValueError, RecursionError:
            raise self._mistake(
                f"answered {request} with {quote_output(line)}, which is not one line of JSON; "
                "write everything but the answers to standard error"
            ) from None
        state = fields.get("state")
        for name in sorted(
            fields.keys() & _FAILURES.keys(), key=lambda each: (not fields[each], each != "unsupported", each)
        ):
            reason = str(fields[name]) if fields[name] and fields[name] is not True else "no reason was given"
            if not fields[name] and state is not None:
                raise self._mistake(
                    f'answered {request} with a state and an empty "{name}", which may or may not be a failure; '
                    "give a reason for a failure, and otherwise leave the key out (`omitempty` in Go) or write null"
                )
            if name == "unsupported":
                raise self._mistake(f"does not support {request}: {reason}")
            if name == "error" and find_out_of_memory([reason]):
                raise MemoryError(reason)
            self._has_answered = True
            raise self._failure(_FAILURES[name], reason)
        if not isinstance(state, dict) or len(fields) > 1:
            unknown = "".join(f', which has the unknown key "{name}"' for name in sorted(fields.keys() - {"state"})[:1])
            raise self._mistake(
                f'answered {request} with {quote_output(line)}{unknown}; answer with {{"state": {{...}}}}, which holds the '
                f"variables, or with one of {', '.join(_FAILURES)}"
            )
        self._has_answered = True
        return state

    def _failure(self, kind: str, reason: str) -> StepFailed:
        require_temporary_space()
        self._kill()
        return StepFailed(kind, "\n".join([reason, *self.standard_error()]))

    def _mistake(self, problem: str) -> UsageError:
        require_temporary_space()
        self._kill()
        return UsageError("\n".join([f"the driver `{shell.join(self._command)}` {problem}", *self.standard_error()]))


def _mark_nulls(value: Any) -> Any:
    if isinstance(value, dict):
        return {key: _mark_nulls(each) for key, each in value.items()}
    if isinstance(value, list):
        return [_mark_nulls(each) for each in value]
    return NULL if value is None else value
