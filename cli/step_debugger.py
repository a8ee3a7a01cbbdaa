"""pdb for the handlers of simulated nodes."""

from __future__ import annotations

import pdb  # noqa: T100
import sys
from collections.abc import Callable
from types import FrameType
from typing import Any, NoReturn

from ..harness.services.processes.debugging import DebuggerQuit
from ..harness.steps.tracer import Sources, is_copying
from ..harness.system import Variant
from ..histories.steps import Function


class StepDebugger(pdb.Pdb):
    """Stops in the user's code of a handler, and never in the simulator. It writes to standard error.

    Args:
        target: The function and line number of the first stop. By default, it is the first of the user's lines.

    Attributes:
        has_stopped: Whether there has been a prompt.
    """

    def __init__(self, variant: Variant, target: tuple[Function, int] | None = None) -> None:
        super().__init__(stdout=sys.stderr, nosigint=True, readrc=False)
        self.use_rawinput = sys.stdin.isatty() and sys.stdout.isatty()
        self._sources, self.has_stopped = Sources(variant), False
        self._target = target

    def enter(self, handler: Callable[..., object], *arguments: object) -> object:
        """Call a handler. Tracing continues afterward, so that stepping and breakpoints reach later handlers."""
        if not self.has_stopped:  # a node's start has two calls: the constructor and the handler
            self.reset()
            self.botframe = sys._getframe()  # noqa: SLF001  # pdb hides the frames below it
            sys.settrace(self.trace_dispatch)
        result = handler(*arguments)
        if not self.has_stopped:  # other nodes may run the target between those two calls
            sys.settrace(None)
        return result

    def _is_users(self, frame: FrameType) -> bool:
        return self._sources.is_users(frame.f_code.co_filename, str(frame.f_globals.get("__name__")))

    def _is_first_stop(self, frame: FrameType) -> bool:
        if self._target is None:
            return not is_copying(frame)
        function, number = self._target
        return frame.f_lineno == number and frame.f_code.co_qualname.startswith(function.name)

    # --- overrides of pdb

    def trace_dispatch(self, frame: FrameType, event: str, arg: Any) -> Any:
        if not self._is_users(frame):
            return None
        if event == "call" and self.has_stopped and is_copying(frame) and not self.break_anywhere(frame):
            return None
        if not self.has_stopped:  # a coroutine that resumes has no line event until its next line
            is_entry = event == "call" and frame.f_lineno == frame.f_code.co_firstlineno
            if is_entry or not self._is_first_stop(frame):
                return self.trace_dispatch
            self.has_stopped = True
            self.interaction(frame, None)
            return self.trace_dispatch
        tracer = super().trace_dispatch(frame, event, arg)
        if event == "return" and self.stopframe is not self.botframe and not self._has_users_caller(frame):
            self.set_step()  # pdb would wait for a frame that is not traced
        return tracer

    def _has_users_caller(self, frame: FrameType) -> bool:
        return any(each is not frame for each, _ in self.get_stack(frame, None)[0])

    def get_stack(self, f: FrameType | None, t: Any) -> tuple[list[tuple[FrameType, int]], int]:
        stack = [each for each in super().get_stack(f, t)[0] if each[0] is f or self._is_users(each[0])]
        return stack, len(stack) - 1

    def set_quit(self) -> NoReturn:
        raise DebuggerQuit
