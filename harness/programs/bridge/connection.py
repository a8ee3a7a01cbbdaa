"""The process of a program, and the exchange of one event for one answer.

Each process of upheld has one child for a program, which serves all of its runs. A child that exits takes the other nodes
of the run with it. The next child therefore first gets the earlier events of the run, so that an exit, like an
exception, crashes only one node.
"""

from __future__ import annotations

import atexit
import json
import os
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from itertools import count
from typing import Annotated, Any, Final, Literal, TypeAlias

import msgspec

from ....histories.errors import PlanError, UsageError
from ....impl.node import Clock
from ...modules import ProgramOrigin
from ...temporary_space import require_temporary_space
from ..child import Child, Launch, ProgramKilled
from ..lines import ErrorLog, Exited, LineProcess, quote_output
from ..memory import find_out_of_memory
from .executable import find_executable

PROTOCOL: Final = 1

STARTUP_TIMEOUT_S: Final = 30.0
"""The time limit for the answer to `hello`, which may include compiling the program."""

JSON_WIDTH: Final = 400

ADVICE: Final = (
    "The program must speak the protocol in docs/languages.md; `upheld examples` writes a host for Go, Rust, JavaScript "
    "and Python to examples/hosts/. Test a Maelstrom node with `upheld maelstrom`"
)


Environment: TypeAlias = tuple[tuple[str, str], ...]
"""The names and values of further environment variables."""


class ProgramError(Exception):
    """The program failed at an event. The other handles are not affected.

    Attributes:
        kind: `panic` if the program reported the error, and `exit` if its process ended.
        text: Its message, or how it ended.
        where: The location that it reported, or else the name of the program.
        event: The event, as text.
        stderr: A few lines of its standard error during the event.
    """

    def __init__(self, kind: Literal["panic", "exit"], text: str, where: str, event: str, stderr: list[str]) -> None:
        super().__init__(f"{text} ({where})")
        self.kind, self.text, self.where, self.event, self.stderr = kind, text, where, event, stderr

    @property
    def details(self) -> tuple[str, ...]:
        """The lines that show the event and the standard error."""
        return _details(self.event, self.stderr)


class ProtocolError(PlanError):
    """The program hangs, or wrote something other than a valid answer."""


class _Answer(msgspec.Struct, forbid_unknown_fields=True):
    seq: int
    ok: Any = None
    error: str | None = None
    where: str | None = None


class _Greeting(msgspec.Struct):
    protocol: int
    timeout_s: Annotated[float, msgspec.Meta(gt=0)] = 10.0


_ENCODER: Final = msgspec.json.Encoder(enc_hook=dict)
_DECODER: Final = msgspec.json.Decoder(_Answer)


def _encode_event(event: dict[str, Any]) -> bytes:
    try:
        return _ENCODER.encode(event)
    except UnicodeEncodeError:  # see `_decode_answer`
        return json.dumps(event, default=dict).encode()


def _decode_answer(line: bytes) -> _Answer:
    """Decode a line. It may have half of a surrogate pair, as the text of a faulty CRDT in JavaScript does."""
    try:
        return _DECODER.decode(line)
    except msgspec.DecodeError:
        if b"\\ud" not in line.lower():
            raise
        return msgspec.convert(json.loads(line), _Answer)


class Connection:
    """A program, whose process is started whenever it is needed.

    Attributes:
        name: The command, for messages.
        description: The answer to `hello`, without the keys that concern the connection.
        transcript: The events of the latest run and their answers, as lines. The answer to a fatal event is empty.
    """

    def __init__(self, origin: ProgramOrigin, environment: Environment = ()) -> None:
        self.origin, self._environment = origin, dict(environment)
        self.executable = find_executable(origin)
        self.name, self._suite = self.executable.name, origin.suite
        self.description: dict[str, Any] = {}
        self.transcript: list[tuple[bytes, bytes]] = []
        self._process: LineProcess | None = None
        self._owner = os.getpid()
        self._numbers, self._handles = count(1), count(1)
        self._live: dict[int, None] = {}
        self._freed: list[int] = []
        self._seed: int | None = None
        self._is_running = False
        self._start()

    # --- handles

    def new_handle(self) -> int:
        """Return a handle that has never been used. It is freed at the end of the run, if not before.

        Raises:
            UsageError: No run is in progress, as in an exhaustive search, which would have to copy the nodes.
        """
        if not self._is_running:
            raise UsageError(f"`{self.name}` is a program, which only the simulator can run; use `upheld conform`")
        handle = next(self._handles)
        self._live[handle] = None
        return handle

    def free(self, handle: int) -> None:
        """Announce with the next event that a handle will not be used again."""
        if handle in self._live:
            del self._live[handle]
            self._freed.append(handle)

    @contextmanager
    def running(self, seed: int | None = None) -> Iterator[None]:
        """Span one run. Its seed is only for messages."""
        if self._owner != os.getpid():  # after a fork, the process and the log are the parent's
            _INHERITED.append(self._process)
            self._process, self._owner = None, os.getpid()
        self.transcript, self._seed, self._is_running = [], seed, True
        if self._process is not None:
            self._log.clear()
        try:
            yield
            require_temporary_space()
        finally:
            self._is_running = False
            self._freed += self._live
            self._live.clear()

    # --- events

    def ask(self, event: dict[str, Any], *, may_vary: bool = False) -> Any:
        """Send an event, and return the `ok` of its answer. With `may_vary`, the transcript has `{}` as the answer.

        Raises:
            ProgramError: The program reported an error or exited.
            ProtocolError: It hangs, or wrote something other than the answer.
            ProgramKilled: It was ended by SIGKILL.
            MemoryError: It ran out of memory.
        """
        if self._process is None:
            self._restart()
        event["seq"] = number = next(self._numbers)
        if self._freed:
            event["free"], self._freed = self._freed, []
        request, self._log_start = _encode_event(event), self._log.size
        try:
            line = self._exchange(request, self._timeout_s)
        except ProgramError:
            self.transcript.append((request, b""))
            raise
        self.transcript.append((request, b"{}" if may_vary else line))
        return self._decode(line, number)

    def create_timer_filter(self, handle: int, clock: Clock) -> Callable[[str], int | None] | None:  # noqa: ARG002  # used by the subclass
        """Return a function that handles some timers of a node without an event, or None."""
        return None

    def mistake(self, problem: str) -> ProtocolError:
        """End the process, and return the error for a violation of the protocol at the latest event."""
        run = "" if self._seed is None else f" (seed {self._seed})"
        lines = (f"`{self.name}`{run} {problem}", *_details(show_event(self._request), self._standard_error()))
        self.close()
        return ProtocolError("\n".join(lines))

    def _exchange(self, request: bytes, seconds: float) -> bytes:
        assert self._process is not None
        self._request = request
        try:
            line = self._process.exchange(request + b"\n", seconds)
        except Exited as end:
            self._raise_if_killed(self._process)
            error = self._error("exit", f"the program {end}", None)
            self.close()
            if report := find_out_of_memory(error.stderr):
                raise MemoryError(report) from None
            raise error from None
        except BaseException:  # an interrupt leaves the answer in the pipe
            self.close()
            raise
        if line is None:
            surplus = self._process.surplus()
            problem = f"wrote {quote_output(surplus)} but no newline" if surplus else "did not answer"
            raise self.mistake(
                f"{problem} within {seconds:g} s. It hangs or does not flush its output; "
                'if it is only slow, raise "timeout_s" in its answer to `hello`'
            )
        return line

    def _raise_if_killed(self, process: Child) -> None:
        if process.was_killed:
            self.close()
            raise ProgramKilled(
                f"`{self.name}` was ended by a SIGKILL that upheld did not send; check whether memory ran out"
            ) from None

    def _decode(self, line: bytes, number: int) -> Any:
        try:
            answer = _decode_answer(line)
        except (ValueError, msgspec.DecodeError, RecursionError) as error:
            raise self.mistake(
                f"wrote {quote_output(line)}, which is not an answer ({error}); logs belong on standard error"
            ) from None
        if answer.seq != number:
            raise self.mistake(f"wrote {quote_output(line)}, whose `seq` is not {number}; answer each event once")
        if answer.error is not None:
            raise self._error("panic", answer.error, answer.where)
        return answer.ok

    def _error(self, kind: Literal["panic", "exit"], text: str, where: str | None) -> ProgramError:
        require_temporary_space()
        text, where = (
            each.encode(errors="backslashreplace").decode() for each in (text, where or self.executable.stem)
        )
        return ProgramError(kind, text, where, show_event(self._request), self._standard_error())

    def _standard_error(self) -> list[str]:
        return [] if self._process is None else self._log.read_lines(self._log_start)

    # --- the process

    def _start(self) -> None:
        self.executable.require_unchanged()
        self._process, self._log, self._log_start = LineProcess(), ErrorLog(), 0
        self._process.closing.callback(self._log.close)
        atexit.register(self.close)
        launch = Launch(command=self.executable.command, folder=self.executable.home, log=self._log.writer, seed=0)
        try:
            self._process.start(launch, self._environment)
            self._greet()
        except BaseException:
            self.close()
            raise

    def _greet(self) -> None:
        request = _encode_event({"seq": 0, "event": "hello", "protocol": PROTOCOL, "suite": self._suite})
        try:
            answer = self._decode(self._exchange(request, STARTUP_TIMEOUT_S), 0)
            greeting = msgspec.convert(answer, _Greeting)
        except ProgramError as error:
            lines = (f"`{self.name}` failed at the first event: {error.text}", *error.details, ADVICE)
            raise UsageError("\n".join(lines)) from None
        except msgspec.ValidationError as error:
            problem = self.mistake(f"gave an invalid answer to `hello`: {error}")
            raise UsageError(f"{problem}\n{ADVICE}") from None
        except ProgramKilled:
            raise
        except UsageError as error:
            raise UsageError(f"{error}\n{ADVICE}") from None
        if greeting.protocol != PROTOCOL:
            raise self.mistake(f"speaks version {greeting.protocol} of the protocol, and upheld speaks {PROTOCOL}")
        self._timeout_s = greeting.timeout_s
        self.description = {key: value for key, value in answer.items() if key not in _Greeting.__struct_fields__}

    def _restart(self) -> None:
        """Start a process, and give it the events that the run has had."""
        self._start()
        try:
            for request, answer in self.transcript:
                if answer:
                    self._exchange(request, self._timeout_s)
        except ProgramError as error:
            problem = f"`{self.name}` is not deterministic: {error.text} at an event that it had answered before"
            raise UsageError("\n".join((problem, *error.details))) from None

    def close(self) -> None:
        """End the process. The next event starts another."""
        atexit.unregister(self.close)
        if self._process is not None and self._owner == os.getpid():
            process, self._process = self._process, None
            process.end()


_INHERITED: Final[list[LineProcess | None]] = []
"""The processes of a parent, which would be killed if these objects were collected."""


def show_event(line: bytes) -> str:
    """Return the start of an event, without the numbers that depend on the earlier runs of the process."""
    return show_json({key: value for key, value in json.loads(line).items() if key not in {"seq", "handle", "free"}})


def show_json(value: Any) -> str:
    """Return the start of a value, for a message."""
    text = json.dumps(value, separators=(",", ":"))
    return text[:JSON_WIDTH] + "..." * (len(text) > JSON_WIDTH)


def _details(event: str, stderr: list[str]) -> tuple[str, ...]:
    lines = [line.expandtabs(4) for line in stderr]  # Go and Java indent their stacks with tabs
    return f"The event: {event}", *(("The program's standard error:", *lines) if lines else ())
