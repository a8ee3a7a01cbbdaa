"""Detects a process that is stuck, and explains one that ended, from the reports of `runtime.core.fatal`."""

from __future__ import annotations

import os
import re
import signal
import sysconfig
import time
from collections.abc import Callable, Sequence
from contextlib import suppress
from pathlib import Path
from typing import Final

from ....platforms.watchdog import HangTimer
from ..runtime.core.errors import locate
from ..runtime.core.fatal import DUMP_SIGNAL
from ..runtime.core.imports import is_library_file

PATIENCE_S: Final = 20
"""How long a process may compute, or block in a real call, without waiting in the simulation."""

SAMPLE_S: Final = 0.2
DUMP_SAMPLES_MAX: Final = 25
FRAME: Final = re.compile(r'^  File "(.*)", line (\d+|\?+) in (.*)$', re.MULTILINE)
PARKED: Final = frozenset({"_suspend", "_run_in_real_thread"})
"""The functions of `runtime.core.scheduler` in which a thread waits while another one runs."""

OWN_SIGNALS: Final = frozenset({"SIGSEGV", "SIGABRT", "SIGBUS", "SIGFPE", "SIGILL", "SIGTRAP"})
"""The signals that a program brings on itself."""


def watch(pid: int, has_reply: Callable[[float], bool], take_report: Callable[[], str]) -> str | None:
    """Wait for a reply and return None, or return a refusal if the process is stuck."""
    if problem := wait_for_reply([pid], has_reply):
        with suppress(ProcessLookupError):
            return f"{', through '.join(running_lines(_dump(pid, take_report)))}: the program {problem}"
    return None


def wait_for_reply(pids: Sequence[int], has_reply: Callable[[float], bool]) -> str | None:
    """Wait for a reply from processes that take turns and return None, or return a phrase for how they are stuck."""
    timer = HangTimer(*pids)
    while not has_reply(SAMPLE_S):
        if timer.elapsed_s() < PATIENCE_S:
            continue
        if timer.busy_s > timer.blocked_s:
            return f"computed for {PATIENCE_S} s without waiting; if this loop polls, add a sleep to it"
        return (
            f"blocked for {PATIENCE_S} s in a call that is not simulated; "
            "wait with Python's time, threading, socket or asyncio module instead"
        )
    return None


def _dump(pid: int, take_report: Callable[[], str]) -> str:
    os.kill(pid, DUMP_SIGNAL)
    dump = ""
    for _ in range(DUMP_SAMPLES_MAX):
        time.sleep(SAMPLE_S)
        if not (part := take_report()) and dump:
            break
        dump += part
    return dump


def running_lines(dump: str) -> list[str]:
    """Return the user's line in the running thread of a `faulthandler` dump, and perhaps a library's line."""
    ours, standard = f"{Path(__file__).parents[1]}/", f"{sysconfig.get_path('stdlib')}/"
    stacks = filter(None, (FRAME.findall(each) for each in dump.split("\n\n")))
    lines = [
        (file.encode().decode("unicode_escape", "replace"), line)
        for stack in stacks
        if stack[0][2] not in PARKED
        for file, line, _ in stack
    ]
    if not lines:
        return ["an unknown line"]
    return locate(
        (file, line)
        for file, line in lines
        if not file.startswith(ours) and (is_library_file(file) or not file.startswith(standard))
    )


def explain_exit(status: int) -> tuple[str, bool]:
    """Return how a process ended, and whether its program caused that."""
    if status >= 0:
        return f"the process ended with status {status}", True
    name = next((each.name for each in signal.Signals if each == -status), f"signal {-status}")
    if name in OWN_SIGNALS:
        return f"the process was ended by {name}", True
    return f"the process was ended by {name} from outside the simulation; check whether memory ran out", False
