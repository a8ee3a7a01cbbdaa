"""The node of a container, whose Python commands move between the runtime for executables and the Python runtime.

A start script is an executable. When it starts a Python command, its process waits, and a Python process takes its
place on the node until that command ends. A Python process that needs an executable before it has had any effect
*declines*, and the real interpreter runs its command.
"""

from __future__ import annotations

from collections.abc import Callable, Sequence
from functools import partial
from typing import Any, Final, NamedTuple

from ....histories.node_error import NodeError
from ....impl.node import MS, Context
from ...commands.description import CommandLine
from ...simulator.machine import TERMINATE
from ..channel import Entry
from ..diagnostics import HANDED_OVER
from ..processes.handles import MachineProcess
from ..runtime.core.link import Boot
from .nodes import CurrentRun
from .startup import CommandNode

SWITCH: Final = "switch"
SWITCH_NS: Final = MS
"""The time between two processes. Without it, a script that repeats a command could keep the clock from advancing."""


class HandedCommand(NamedTuple):
    """A Python command of a script, its real working folder, and whether the script has replaced itself with it."""

    line: CommandLine
    folder: str
    is_last: bool


class HandingNode(CommandNode):
    """A node that can change its process without a restart.

    Attributes:
        handed: The command for which its script waits, or None.
    """

    def __init__(self, context: Context, current_run: CurrentRun) -> None:
        super().__init__(context, current_run)
        self.handed: HandedCommand | None = None
        self._script: MachineProcess | None = None
        self._next: Callable[[], None] | None = None
        self._holds_signal = False
        self.effects.update(hand_over=self._on_hand_over, declined=self._on_declined)

    def on_timer(self, name: str, out: Any, /) -> None:
        if name != SWITCH:
            super().on_timer(name, out)
        elif self.folder.is_syncing:  # the next process would take the reply for that of its own sync
            out.set_timer(SWITCH, SWITCH_NS)
        elif step := self._next:
            self._next = None
            self.folder.change_process(identifies_files=self._current_run().may_lose_power)
            step()

    def deliver(self, *events: Entry) -> None:
        if events == ((TERMINATE,),) and self.handed and not self.handed.is_last:
            self._holds_signal = True  # it is for the shell, which acts on no signal while it waits for a command
        else:
            super().deliver(*events)

    def end_process(self) -> int:
        self._next = None
        script, self._script = self._script, None
        try:
            return super().end_process()
        finally:
            if script:
                script.kill()

    def abandon_process(self) -> None:
        super().abandon_process()
        if self._script:
            self._script.abandon()

    def _switch_to(self, step: Callable[[], None]) -> None:
        self._next = step
        self.out.set_timer(SWITCH, SWITCH_NS)

    def _on_hand_over(self, words: Sequence[str], variables: dict[str, str], folder: str, is_last: bool) -> None:  # noqa: FBT001  # an effect
        self.handed = HandedCommand(CommandLine(variables, ["python", *words]), folder, is_last)
        self._script, self.process = self.process, None
        self.diagnose(HANDED_OVER)
        self._switch_to(partial(self._run_process, self._start_alternative))

    def _start_alternative(self, boot: Boot) -> MachineProcess:
        run = self._current_run()
        record = run.records[self.name]
        assert record.alternative is not None
        return record.alternative.start(record, self, run, boot)

    def _on_declined(self, call: str) -> None:
        self.out.note("approximated", f"in {self.name}, Python ran as an executable, without lines, because of {call}")
        self._end_python()
        if self.handed:
            self._switch_to(partial(self._resume_script, None, None))
        else:
            self._switch_to(partial(self._run_process, self._start_alternative))

    def _on_ended(self, kind: str, *fields: Any) -> None:
        if self.handed is None or self.handed.is_last:
            super()._on_ended(kind, *fields)
            return
        status = 1 if self.exit_status is None else self.exit_status
        self.exit_status = None
        self._end_python()
        self._switch_to(partial(self._resume_script, status, (kind, *fields) if status else None))

    def _end_python(self) -> None:
        for port in sorted(self._open_ports):
            self._forget_port(port)
        self.transport.close_all()
        super().end_process()

    def _resume_script(self, status: int | None, error: Entry | None) -> None:
        """Let the script's command end with this status, or run as an executable if there is none."""
        self.process, self._script = self._script, None
        self.handed = None
        signals = [(TERMINATE,)] if self._holds_signal else []
        self._holds_signal = False
        self.deliver(("returned", status, error or ()), *signals)  # this raises if the script passes the error on
        self._ends_in_library = False
        if error and error[0] not in {"ProcessExit", "SystemExit"}:
            kind, message, location, *_ = error
            handled = NodeError(self.name, kind, message, location, "in a command of its script", is_handled=True)
            self.out.kernel.record_exception(self.name, self._reported(handled), None)
