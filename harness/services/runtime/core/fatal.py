"""Reports from a process that cannot use the channel, because it is stuck or dying, or because it is not its turn.

They go to a file that the simulator reads (see `watchdog`): either a refusal, or the stacks that `faulthandler` dumps.
"""

from __future__ import annotations

import faulthandler
import signal
import sys
from os import _exit, write
from traceback import walk_stack
from typing import Final, NoReturn

from .errors import format_refusal
from .link import LINK
from .patching import patch

DUMP_SIGNAL: Final = getattr(signal, "SIGUSR2", 0)  # the simulator also imports this module on Windows
REFUSED: Final = "refused: "


def refuse_from_any_thread(call: str, advice: str) -> NoReturn:
    """Refuse and exit. If this thread runs none of the user's code, name the line of another thread."""
    frames = [each for top in (sys._getframe(), *sys._current_frames().values()) for each in walk_stack(top)]
    write(LINK.report_descriptor, f"{REFUSED}{format_refusal(call, advice, frames)}\n".encode())
    _exit(1)


def install() -> None:
    faulthandler.enable(LINK.report_descriptor)
    faulthandler.register(DUMP_SIGNAL, LINK.report_descriptor)
    for name in ("enable", "disable", "register", "unregister", "dump_traceback_later"):
        patch(faulthandler, **{name: lambda *_, **__: None})
