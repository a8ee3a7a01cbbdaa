"""Keeps the user's line in the traceback of an effect that is performed after its handler has returned."""

from __future__ import annotations

import inspect
from collections.abc import Callable
from types import TracebackType
from typing import Any, Final

PACKAGE: Final = __name__.partition(".")[0]
HANDLERS: Final = frozenset({"on_start", "on_message", "on_timer", "on_invoke"})


class LocatedEffect:
    """Wraps an effect that is being deferred, and adds the user's call to the traceback if the effect raises.

    Reading the stack is slow, so wrap an effect only if its arguments look wrong. Raising at once would be simpler,
    but the node would crash earlier, which changes the digests of saved runs.
    """

    def __init__(self, effect: Callable[..., None]) -> None:
        self._effect = effect
        self.site = _find_call_site()

    def __call__(self, *arguments: Any) -> None:
        try:
            self._effect(*arguments)
        except Exception as error:
            if site := self.site:
                error.__traceback__ = TracebackType(error.__traceback__, site.tb_frame, site.tb_lasti, site.tb_lineno)
            raise


def _find_call_site() -> TracebackType | None:
    """Return the innermost call from outside upheld in the running handler, or None if there is none."""
    frame = inspect.currentframe()
    while frame is not None:
        if frame.f_code is LocatedEffect.__call__.__code__:  # the effect is being deferred for a second time
            earlier: LocatedEffect = frame.f_locals["self"]
            return earlier.site
        if frame.f_globals.get("__name__", "").partition(".")[0] != PACKAGE:
            return TracebackType(None, frame, frame.f_lasti, frame.f_lineno)
        if frame.f_code.co_name in HANDLERS:
            break
        frame = frame.f_back
    return None
