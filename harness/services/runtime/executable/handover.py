"""Hands each Python command in the foreground of a container's script to the Python runtime.

The real interpreter is loaded first. It waits before its first instruction, with all of this machine, while another
process runs the program. It then ends with that one's status, or runs after all; see `machines.handover`.
"""

from __future__ import annotations

import os
import re
from collections.abc import Mapping, Sequence
from functools import partial
from signal import SIG_IGN, SIGINT
from typing import Any, Final

from ....commands.interpreter import fits_python_runtime
from ...description.image import WHOLE_PATH
from ..core.link import LINK
from ..core.paths import path_of
from ..disk.syncs import JOURNAL
from ..linux.descriptors import OUTPUT, TABLE, Pollable
from ..linux.paths import find_place, refresh_image
from ..linux.process import Blocked
from ..linux.waits import CLOCK
from .frames import KEEP
from .processes import end_process
from .signals import action_of
from .tasks import TASKS, Process, Thread

WAITS_FOR_CHILD: Final = frozenset({"wait4", "waitid"})


def offer(words: Sequence[str], variables: Sequence[str]) -> None:
    """Hand over the Python command that the running process has just loaded, unless it must stay an executable."""
    process = TASKS.current.process
    environment = dict(each.split("=", 1) for each in variables if "=" in each)
    is_in_background = action_of(process, SIGINT).handler == SIG_IGN  # a shell does that for `&`
    if is_in_background or not (fits_python_runtime(words, environment) and _has_own_streams()):
        return
    if (shells := _list_shells(process)) is None:
        return

    def have_shells_settled() -> bool:
        return all(each not in TASKS.threads or (each.blocked and not each.is_ready()) for each in shells)

    raise Blocked(have_shells_settled, partial(_hand_over, words, environment))


def _has_own_streams() -> bool:
    outputs = [TABLE.get(1), TABLE.get(2)]
    if not all(isinstance(each, Pollable) and each.file is OUTPUT for each in outputs):
        return False
    return 0 in TABLE and path_of(TABLE[0].descriptor) == os.devnull


def _list_shells(process: Process) -> list[Thread] | None:
    """Return the threads of the shells that have started a process, or None if anything else runs on the machine."""
    ancestors = []
    parent = process.parent
    while parent:
        ancestors.append(parent)
        parent = parent.parent
    others = [each for each in TASKS.threads if each.process is not process]
    return others if all(each.process in ancestors and each.process.is_shell for each in others) else None


def _hand_over(words: Sequence[str], environment: Mapping[str, str]) -> int:
    process = TASKS.current.process
    shells = _list_shells(process)
    if shells is None or any(each.call not in WAITS_FOR_CHILD for each in shells):
        return KEEP

    results: list[tuple[int | None, tuple[Any, ...]]] = []
    LINK.handlers["returned"] = lambda *result: results.append(result)
    variables = {name: _with_places(value) for name, value in environment.items()}
    LINK.emit("hand_over", list(map(_with_places, words[1:])), variables, os.getcwd(), process is TASKS.first)
    while not results:
        LINK.exchange(None)

    CLOCK.now_ns = max(CLOCK.now_ns, LINK.now_ns)
    JOURNAL.forget_contents()
    refresh_image()
    ((status, process.python_error),) = results
    if status is not None:
        end_process((status & 0xFF) << 8)
    return KEEP


def _with_places(text: str) -> str:
    """Return an argument or variable with real paths for the folders that only an executable sees, such as its home."""

    def replace(match: re.Match[str]) -> str:
        return match[1] + find_place(match[2])

    return WHOLE_PATH.sub(replace, text)
