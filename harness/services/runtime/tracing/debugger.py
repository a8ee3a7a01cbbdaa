"""pdb for all threads of a machine. It takes no steps and no virtual time, so the run keeps its digest."""

from __future__ import annotations

import pdb  # noqa: T100
import sys
from collections.abc import Callable, Iterator
from contextlib import contextmanager, redirect_stderr, redirect_stdout
from os import close, dup, dup2, isatty, read
from traceback import walk_stack
from types import FrameType, SimpleNamespace
from typing import Any, Final, NoReturn

from ..core.errors import describe
from ..core.hashing import unnumbered
from ..core.imports import RUNTIME, UPHELD, is_library_file, is_standard
from ..core.link import LINK
from ..core.scheduler import SCHEDULER

NO_FRAME: Final[Any] = SimpleNamespace()
"""Stands for the bottom of the stack, which pdb assumes to be the same in all threads."""


def _is_runtime(frame: FrameType) -> bool:
    return str(frame.f_globals.get("__name__")).partition(".")[0] in {UPHELD, "__main__"}


def _is_users(frame: FrameType) -> bool:
    file = frame.f_code.co_filename
    return not (is_standard(str(frame.f_globals.get("__name__"))) or file.startswith("<") or is_library_file(file))


def _all_frames() -> list[FrameType]:
    """Return the frames of all threads, innermost first, starting with the current thread."""
    return [frame for top in (sys._getframe(1), *sys._current_frames().values()) for frame, _ in walk_stack(top)]


def _read_line() -> str:
    """Read a command without reading ahead, because all machines share the input."""
    line = b""
    while not line.endswith(b"\n") and (byte := read(0, 1)):
        line += byte
    return line.decode(errors="replace")


class Debugger(pdb.Pdb):
    """The debugger of this process. `terminal` holds the user's descriptors 0, 1 and 2."""

    def __init__(self, terminal: tuple[int, ...]) -> None:
        self._terminal, self._modules = terminal, dict[str, Any]()
        self._place = self._shown_place = ""
        self._is_due = self._is_overdue = self._is_post_mortem = False
        commands: Any = SimpleNamespace(readline=_read_line)
        with self._outside_run():
            super().__init__(stdin=commands, stdout=sys.__stdout__, nosigint=True, readrc=False)
            self.use_rawinput = isatty(0)
        self.forget()
        self.botframe = NO_FRAME
        self.set_continue()

    def attach(self) -> None:
        """Trace this thread and all later ones, and follow the simulator's requests."""
        spawn, exchange = SCHEDULER.spawn, LINK.exchange

        def run_traced(body: Callable[[], object]) -> None:
            sys.settrace(self.trace_dispatch)
            body()

        def stop_and_exchange(wake_ns: int | None) -> None:
            if self._is_due and self._is_overdue:
                self._stop_while_waiting()
            exchange(wake_ns)

        vars(SCHEDULER)["spawn"] = lambda body: spawn(lambda: run_traced(body))
        vars(LINK)["exchange"] = stop_and_exchange
        LINK.handlers["debug"], LINK.on_exception = self._on_event, self._on_exception
        self._on_event(*LINK.debug_event[1:])
        sys.settrace(self.trace_dispatch)

    def stop_in(self, frame: FrameType | None, traceback: Any = None) -> None:
        """Prompt for commands, from outside the trace function."""
        tracer = sys.gettrace()
        sys.settrace(None)
        self.interaction(frame, traceback)
        sys.settrace(tracer)

    def _on_event(self, *fields: Any) -> None:
        self._place, self._is_due, self._is_overdue, self._is_post_mortem = fields
        if self._is_due:
            self._trace_running_frames()

    def _on_exception(self, error: BaseException) -> None:
        if self._is_post_mortem and error.__traceback__ and not isinstance(error, ConnectionError):
            self._place += " after {}: {!r}".format(*describe(error))
            self.stop_in(None, error.__traceback__)

    def _stop_while_waiting(self) -> None:
        """Stop in the user's innermost frame, or else in the one that holds the result of `start`."""
        self._note_stop()
        self._place += ", where it waits; none of your lines ran at this event"
        frames = _all_frames()
        roles = [frame for frame in frames if frame.f_globals.get("__name__") == f"{RUNTIME}.roles.main_thread"]
        self.stop_in(next(filter(_is_users, frames), roles[0]))
        frames.clear()  # it refers to this frame

    def _note_stop(self) -> None:
        self._is_due = False
        LINK.effects.insert(0, ("stopped",))  # a later effect may crash the machine

    def _trace_running_frames(self) -> None:
        for frame in _all_frames():
            if not _is_runtime(frame):
                frame.f_trace = self.trace_dispatch

    @contextmanager
    def _outside_run(self) -> Iterator[None]:
        """Use the terminal, and hide new imports from the program, whose own imports of them must take their steps."""
        saved, imported = [dup(number) for number in range(3)], set(sys.modules)
        for number, descriptor in enumerate(self._terminal):
            dup2(descriptor, number)
        sys.modules.update({name: module for name, module in self._modules.items() if name not in imported})
        try:
            with SCHEDULER.frozen(), unnumbered(), redirect_stdout(sys.__stdout__), redirect_stderr(sys.__stderr__):
                yield
        finally:
            self._modules = {name: sys.modules.pop(name) for name in set(sys.modules) - imported}
            for number, descriptor in enumerate(saved):
                dup2(descriptor, number)
                close(descriptor)

    # --- overrides of pdb

    def trace_dispatch(self, frame: FrameType, event: str, arg: Any) -> Any:
        is_idle = not self._is_due and not self.breaks and self.stopframe is NO_FRAME
        if is_idle or _is_runtime(frame):
            return None
        if self._is_due and _is_users(frame):
            if event == "line":
                self._note_stop()
                self.interaction(frame, None)
            return self.trace_dispatch
        with SCHEDULER.frozen():
            return super().trace_dispatch(frame, event, arg)

    def interaction(self, frame: FrameType | None, traceback: Any) -> None:
        with self._outside_run():
            if self._place != self._shown_place:
                self._shown_place = self._place
                self.message(f"Stopped on {self._place}.")
            vars(self)["enterframe"] = frame
            super().interaction(frame, traceback)
            vars(self).update(curframe_locals={}, enterframe=None)  # they would keep the program's objects alive
            self._trace_running_frames()

    def message(self, msg: str, end: str = "\n") -> None:
        with self._outside_run():
            self.stdout.write(f"{msg}{end}")

    def get_stack(self, f: FrameType | None, t: Any) -> tuple[list[tuple[FrameType, int]], int]:
        stack, index = super().get_stack(f, t)
        shown = [each for each in stack if each[0] is f or not _is_runtime(each[0])] or stack
        return shown, shown.index(stack[index]) if stack[index] in shown else len(shown) - 1

    def set_continue(self) -> None:
        """Continue, but keep tracing: a later stop in another thread may set a breakpoint for this one."""
        self._set_stopinfo(NO_FRAME, None, -1)  # type: ignore[attr-defined]  # the stubs omit private methods

    def set_quit(self) -> NoReturn:
        self._is_due = False
        LINK.effects.clear()
        LINK.end("quit")
