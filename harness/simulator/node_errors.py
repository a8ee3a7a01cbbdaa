"""The record of an exception in a node, client or service."""

from __future__ import annotations

import inspect
from collections.abc import Mapping
from contextlib import suppress
from pathlib import Path
from traceback import walk_tb
from typing import Any, Final

import msgspec

from ..guards.user_code import find_user_line, message_of

MESSAGE_MAX: Final = 300
"""The number of characters kept of an exception's message."""

HANDLERS_HINT: Final = (
    "a node needs on_start(out), on_message(sender, message, out) and on_timer(name, out), "
    "and a client has on_invoke(invocation, out) in place of on_start"
)
HINTS: Final[Mapping[str, str]] = {
    "Machine.boot": "`nodes` is called with one argument, the context",
    "Incarnation.start": HANDLERS_HINT,
    "Incarnation.receive": HANDLERS_HINT,
    "Incarnation.ring": HANDLERS_HINT,
    "ClientIncarnation.begin": HANDLERS_HINT,
    "SequentialNode.on_start": "define `async def start(self)`",
    "SequentialNode.on_message": "define `async def handle(self, sender, message)`, and call super().__init__(context)",
    "SequentialNode.on_timer": "a sequential node uses sleep() and spawn(), and sets no timers of its own",
    "SequentialNode._run": "define handlers with `async def`, await only upheld's calls, and call super().__init__(context)",
    "SequentialClient._complete": '`async def perform(self, invocation)` must return a pair such as ("ok", value)',
}
"""Advice for an exception that passed through none of the user's code, by the function of upheld that raised it."""


class NodeError(msgspec.Struct, frozen=True):
    """An exception in the code of a node, client or service.

    Attributes:
        node: Its address.
        type, message: The class name and the message of the exception.
        location: The user's line, as `file.py:17`. The folder is omitted because it differs between machines.
    """

    node: str
    type: str
    message: str
    location: str

    @property
    def site(self) -> str:
        """The type and location, which identify the exception across runs."""
        return f"{self.type} at {self.location}"


def describe_error(address: str, error: BaseException, factory: Any) -> NodeError:
    """Return the record of `error`. If no line of the user's raised it, it is located at the user's `factory`."""
    message = message_of(error)[:MESSAGE_MAX].encode(errors="backslashreplace").decode()
    line = find_user_line(error) or find_user_line(error.__cause__ or error)  # a coroutine wraps StopIteration
    if line is None:
        frame, number = list(walk_tb(error.__traceback__))[-1]
        line = frame.f_code.co_filename, number
        if hint := HINTS.get(frame.f_code.co_qualname):
            message, line = f"{message}; {hint}", _definition_of(factory) or line
    return NodeError(address, type(error).__name__, message, f"{Path(line[0]).name}:{line[1]}")


def _definition_of(factory: Any) -> tuple[str, int] | None:
    """Return the file and line of a function, or of the first method of a class."""
    for member in vars(factory).values() if isinstance(factory, type) else (factory,):
        with suppress(AttributeError):
            code = inspect.unwrap(member).__code__
            return code.co_filename, code.co_firstlineno
    return None
