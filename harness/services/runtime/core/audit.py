"""One audit hook for the whole runtime. Python calls it even for `id()`, so it does no more than a lookup."""

from __future__ import annotations

import sys
from collections.abc import Callable
from typing import Any, Final

_handlers: Final[dict[str, list[Callable[..., object]]]] = {}


def _hook(name: str, arguments: tuple[Any, ...]) -> None:
    if name in _handlers:
        for handler in _handlers[name]:
            handler(*arguments)


def on_event(name: str, handler: Callable[..., object]) -> None:
    """Call `handler(*arguments)` at each audit event of this name. An exception from it aborts the audited call."""
    if not _handlers:
        sys.addaudithook(_hook)
    _handlers.setdefault(name, []).append(handler)
