"""Lets a job tell the command something before its result is ready.

A notice reaches the command from its own process and from local workers. Other executors drop it.
"""

from __future__ import annotations

from collections.abc import Callable, Iterator
from contextlib import contextmanager
from typing import Final

_LISTENERS: Final[list[Callable[[object], None]]] = []


@contextmanager
def taking_notices(listener: Callable[[object], None]) -> Iterator[None]:
    """Within the block, pass each notice to `listener`."""
    _LISTENERS.append(listener)
    try:
        yield
    finally:
        _LISTENERS.remove(listener)


def send_notice(notice: object) -> None:
    """Pass a picklable object to the listeners."""
    for listener in _LISTENERS:
        listener(notice)
