"""Ignores `breakpoint()` and `pdb.set_trace()`, unless the simulator asks for the debugger.

The fork server always imports the debugger, so that a machine starts from the same state with and without it.
"""

from __future__ import annotations

import pdb  # noqa: T100
import sys
from os import dup

from ..core.link import LINK
from ..core.patching import patch
from .debugger import Debugger


def install() -> None:
    """Keep the user's terminal. This must run before `output.install`."""
    terminal = dup(0), dup(2), dup(2)
    debugger: Debugger | None = None

    def boot() -> None:
        nonlocal debugger
        if LINK.debug_event:
            debugger = Debugger(terminal)
            debugger.attach()

    def set_trace(*_: object, **__: object) -> None:
        if debugger is not None:
            debugger.stop_in(sys._getframe(1))

    sys.breakpointhook = set_trace
    patch(pdb, set_trace=set_trace)
    LINK.at_boot.append(boot)
