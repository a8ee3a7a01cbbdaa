"""The record of an exception in a node, client or service."""

from __future__ import annotations

import builtins
import sys
from typing import Final, Literal

import msgspec

CRASH_ADVICE: Final = "Fix the code, or raise an exception of your own class if the node should crash there"

MISTAKE: Final = "mistake"
"""The code of the coverage entry for an exception that `is_mistake`."""

VANISHED: Final = "vanished-assertion"
"""The code of the entry for a failed assertion that may or may not have been expected."""

CAUSED_BY_FAULTS: Final = (OSError, EOFError, ValueError, ExceptionGroup)
"""The built-in exceptions that a broken connection or a truncated message or file causes in correct code."""


class NodeError(msgspec.Struct, frozen=True, omit_defaults=True):
    """An exception in the code of a node, client or service.

    Attributes:
        node: Its address.
        type, message: The class name and the message of the exception.
        location: The user's line, as `file.py:17`. The folder is omitted because it differs between machines.
        occasion: What it was handling, as a phrase such as `while handling the timer 'election'`, or "".
        is_programming_error: Whether it is a mistake in the user's code, as opposed to a deliberate crash.
        details: For a program, the lines that show the event and its standard error. For a server, its last output.
        violates: In a service, what it shows to be false, or "". A runtime check is one of Go's or the processor's.
        is_handled: Whether a service caught and logged it.
        advice: What to do about a programming error, or "" for the usual advice.
    """

    node: str
    type: str
    message: str
    location: str
    occasion: str = ""
    is_programming_error: bool = False
    details: tuple[str, ...] = ()
    violates: Literal["", "assertion", "invariant", "runtime-check"] = ""
    is_handled: bool = False
    advice: str = ""

    @property
    def site(self) -> str:
        """The type and location, which identify the exception across runs."""
        return f"{self.type} at {self.location}"

    @property
    def is_failure(self) -> bool:
        """Whether it shows that the code is wrong, whatever the faults were. A program cannot crash on purpose."""
        return self.is_programming_error or bool(self.violates or self.details)

    @property
    def is_mistake(self) -> bool:
        """Whether it is a violation, or an unhandled built-in exception other than those that faults cause."""
        raised = getattr(builtins, self.type, None)
        if isinstance(raised, type) and issubclass(raised, Exception) and not issubclass(raised, CAUSED_BY_FAULTS):
            return not self.is_handled
        return bool(self.violates)

    def explain(self, where: str) -> str:
        """Return the error message for a programming error. `where` identifies the run, as in `seed 3`."""
        raised = f"{self.location}: {self.node} raised {self.type}{self.message and ': '}{self.message}"
        advice = "Fix the invariant, or return False if this is a violation" if self.violates else CRASH_ADVICE
        if self.type == "SyntaxError":
            version = f"{sys.version_info.major}.{sys.version_info.minor}"
            advice = f"Fix the code. If it needs a later Python than {version}, install upheld for that version"
        return "\n".join(filter(None, (raised, ", ".join(filter(None, (self.occasion, where))), self.advice or advice)))
