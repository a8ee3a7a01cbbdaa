"""The interface between model-based testing and the implementation under test."""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import dataclass
from typing import Any, Protocol


class Refused(Exception):
    """Raised by a Python driver if the implementation refuses a step. The argument is the reason."""


@dataclass(frozen=True, kw_only=True)
class Interface:
    """What a specification asks of a driver.

    Attributes:
        arguments: For each action, the lists of argument names that it is known to occur with.
        is_exact: Whether each action uses all of its arguments. Quint, for example, also lists those of other actions.
        has_initial_choice: Whether the initial states differ in their arguments.
        has_all_actions: Whether the specification has no other actions. Traces may lack some.
    """

    arguments: dict[str, tuple[tuple[str, ...], ...]]
    is_exact: bool = False
    has_initial_choice: bool = False
    has_all_actions: bool = True


class StepFailed(Exception):
    """The implementation refused a step, raised an exception, exited or did not answer.

    Attributes:
        kind: `refused`, `raised`, `exited` or `timed-out`.
        reason: A description for the user, with the location in their code if it is known.
    """

    def __init__(self, kind: str, reason: str) -> None:
        super().__init__(kind, reason)
        self.kind, self.reason = kind, reason


class Implementation(Protocol):
    """A connection to a user's driver. It never receives the expected state.

    Its methods raise `StepFailed` for a failure of the implementation, and `UsageError` for a mistake in the driver.
    """

    def start(self, arguments: Mapping[str, Any], /) -> Mapping[str, Any]:
        """Begin a behavior with a new instance, and return the variables that it reports."""
        ...

    def step(self, action: str, arguments: Mapping[str, Any], /) -> Mapping[str, Any]:
        """Take a step, and return the variables that the implementation then reports."""
        ...

    def close(self) -> None:
        """Release the instance and any process."""
        ...
