"""System calls about processes, processors and clocks. A Go server has one process, with one thread."""

from __future__ import annotations

import os
from errno import ESRCH
from signal import SIG_DFL, SIGTERM

from ..core.errors import refuse
from ..core.link import LINK
from ..linux.dispatch import GO, refuse_feature, system_call
from ..linux.ending import name_signal
from ..linux.process import PROCESS
from ..linux.system import PROCESSORS, WALL_CLOCKS, getpid, monotonic_ns, wall_ns
from ..network.descriptors import os_error


@system_call("getpid", "gettid", "getpgrp", "getpgid", only=GO)
def _getpid() -> int:
    return getpid()


@system_call("getppid", only=GO)
def _getppid() -> int:
    return os.getppid()


@system_call("sched_yield", only=GO)
def _yield() -> None:
    """Do nothing, since there is only one thread."""


@system_call("sched_getaffinity", only=GO)
def _get_affinity(_pid: int, size: int, buffer: int) -> int:
    mask = (1 << PROCESSORS) - 1
    return PROCESS.write(buffer, bytes([mask]).ljust(size, b"\0"))


@system_call("gettimeofday", only=GO)
def _gettimeofday(buffer: int) -> None:
    PROCESS.pack("qq", buffer, *divmod(wall_ns() // 1000, 10**6))


@system_call("clock_gettime", only=GO)
def _clock_gettime(clock: int, buffer: int) -> None:
    now_ns = wall_ns() if clock in WALL_CLOCKS else monotonic_ns()
    PROCESS.pack("qq", buffer, *divmod(now_ns, 10**9))


@system_call("kill", only=GO)
def _kill(pid: int, signal: int) -> None:
    if LINK.has_sigterm and (pid, signal) == (getpid(), LINK.stop_signal):  # a shutdown may end by repeating its signal
        LINK.handlers["terminate"]()
    elif signal:
        refuse(f"sending {name_signal(signal)}", "turn off the feature that sends it, or use `upheld live`")
    if pid != getpid():
        raise os_error(ESRCH)


@system_call("rt_sigaction", only=GO)
def _set_signal_action(signal: int, action: int, previous: int) -> None:
    """Let a shutdown restore the default action of SIGTERM, as that of etcd does. Go's runtime keeps the handlers."""
    is_default = action and PROCESS.unpack("Q", action) == (SIG_DFL,)
    if not (LINK.has_sigterm and signal == SIGTERM and is_default and not previous):
        refuse_feature("the system call rt_sigaction")


@system_call("execve", only=GO)
def _execute(path: int) -> None:
    name = os.path.basename(PROCESS.read_text(path))
    refuse(f"the subprocess {name!r}", "turn off the feature that starts it, or use `upheld live`")
