"""The description of a user's driver, from which a test or a replay connects to it."""

from __future__ import annotations

from collections.abc import Callable
from dataclasses import dataclass, replace
from pathlib import Path
from typing import Any, Final

from ....checkers.coverage import add_entries
from ....checkers.verdict import Refuted, Upheld, Verdict
from ....histories.errors import UsageError
from ....platforms import shell
from ....usercode.ownership import display_path
from ...temporary_space import require_temporary_space
from .implementation import Implementation, Interface
from .process_driver import ProcessDriver
from .python_driver import PythonDriver

__all__ = ["STEP_TIMEOUT_S", "Driver"]

STEP_TIMEOUT_S: Final = 10.0


@dataclass(frozen=True, kw_only=True)
class Driver:
    """A Python driver or a command.

    Attributes:
        factory: What creates a Python driver, or None for a command.
        source: Its `file.py:Name` or `module:Name`, or "" if it has no name at the top level of a module.
        command: The program and its arguments.
        folder: The working directory of the command.
        interface: What the specification asks of the driver.
        step_timeout_s: The time limit of each step.
        accept: The names of the unchecked coverage entries that the user accepts.
    """

    factory: Callable[..., Any] | None = None
    source: str = ""
    command: tuple[str, ...] = ()
    folder: Path
    interface: Interface
    step_timeout_s: float = STEP_TIMEOUT_S
    accept: tuple[str, ...] = ()

    def __post_init__(self) -> None:
        if not 0 < self.step_timeout_s < 1e9:
            raise UsageError(f"the step timeout must be a positive number of seconds, got {self.step_timeout_s:g}")
        if not self.command and not callable(self.factory):
            raise UsageError(
                f"the driver is a {type(self.factory).__name__} object; pass its class or a function that creates it, "
                "because each behavior needs a new one"
            )

    def __str__(self) -> str:
        return shell.join(self.command) or display_path(self.source) or getattr(self.factory, "__name__", "the driver")

    def run(self, play: Callable[[Implementation], Verdict], *, is_replay: bool = False) -> Verdict:
        """Return the verdict of `play` on a new connection to the driver, and close that.

        Raises:
            UsageError: The verdict would be upheld, but the driver could not be closed. Or it would be refuted, but
                the temporary folder is full.
        """
        connection = (
            ProcessDriver(self.command, self.folder, self.step_timeout_s)
            if self.factory is None
            else PythonDriver(self.factory, self.interface, self.step_timeout_s)
        )
        try:
            verdict = play(connection)
            if is_replay and isinstance(connection, ProcessDriver):
                verdict = _with_standard_error(verdict, connection)
            if isinstance(verdict, Refuted):
                require_temporary_space()
            else:
                entries = [each for each in connection.finish() if not (is_replay and each.kind == "method")]
                notes = (*verdict.notes, *(str(each) for each in entries if each.treatment == "ignored"))
                verdict = add_entries(replace(verdict, notes=notes), entries, accept=self.accept)
        finally:
            connection.close()
        if isinstance(connection, PythonDriver) and connection.cleanup_failure:
            if isinstance(verdict, Upheld):
                raise UsageError(connection.cleanup_failure)
            return replace(verdict, notes=(*verdict.notes, connection.cleanup_failure))
        return verdict


def _with_standard_error(verdict: Verdict, connection: ProcessDriver) -> Verdict:
    """Add the standard error to the explanation of a mismatch. The reasons of other failures include it."""
    if not isinstance(verdict, Refuted) or verdict.anomaly.kind != "mismatch":
        return verdict
    explanation = (*verdict.anomaly.explanation, *connection.standard_error())
    return replace(verdict, anomaly=replace(verdict.anomaly, explanation=explanation))
