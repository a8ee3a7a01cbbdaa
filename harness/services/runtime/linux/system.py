"""System calls about the process and the computer, and those that are refused with specific advice."""

from __future__ import annotations

import os
import platform
from errno import ENOSYS, ESRCH
from resource import RLIM_INFINITY, RLIMIT_NOFILE
from signal import Signals
from typing import Final

from ..errors import refuse
from ..link import LINK
from ..network.descriptors import os_error
from .process import PROCESS, system_call

IS_X86: Final = platform.machine() == "x86_64"
USER_ID: Final = 1000
MEMORY_BYTES: Final = 8 << 30
DESCRIPTORS_MAX: Final = 1 << 16
WALL_CLOCKS: Final = frozenset({0, 5})  # CLOCK_REALTIME and its coarse version


def wall_ns() -> int:
    return LINK.now_ns + LINK.wall_offset_ns


@system_call("getpid", "gettid", "getpgrp", "getpgid")
def getpid() -> int:
    return (1 << 22) + LINK.seed % (1 << 30)  # as `upheldPid` in runtime.go


@system_call("getppid")
def _getppid() -> int:
    return os.getppid()


@system_call("getuid", "geteuid", "getgid", "getegid")
def _getuid() -> int:
    return USER_ID


@system_call("getgroups", "setrlimit", "setpriority", "sched_yield", "mlock", "munlock", "mlockall", "munlockall")
def _succeed() -> None:
    """Accept a call whose effect the server cannot observe."""


@system_call("umask")
def _umask(mask: int) -> int:
    return os.umask(mask)


@system_call("uname")
def _uname(buffer: int) -> None:
    fields = ("Linux", LINK.name, "5.10.0", "upheld", platform.machine(), "(none)")
    PROCESS.pack("65s" * len(fields), buffer, *map(str.encode, fields))


@system_call("sysinfo")
def _sysinfo(buffer: int) -> None:
    PROCESS.pack("q24xQQ56xI", buffer, LINK.now_ns // 10**9, MEMORY_BYTES, MEMORY_BYTES // 2, 1)


@system_call("getrusage")
def _getrusage(_: int, buffer: int) -> None:
    PROCESS.pack("144x", buffer)


@system_call("getrlimit")
def _getrlimit(resource: int, buffer: int) -> None:
    limit = DESCRIPTORS_MAX if resource == RLIMIT_NOFILE else RLIM_INFINITY % 2**64
    PROCESS.pack("QQ", buffer, limit, limit)


@system_call("prlimit64")
def _prlimit(_pid: int, resource: int, _new: int, buffer: int) -> None:
    _getrlimit(resource, buffer)


@system_call("sched_getaffinity")
def _get_affinity(_pid: int, size: int, buffer: int) -> int:
    return PROCESS.write(buffer, b"\x0f".ljust(size, b"\0"))  # four processors


@system_call("getrandom")
def _getrandom(buffer: int, size: int) -> int:
    return PROCESS.write(buffer, os.urandom(size))


@system_call("gettimeofday")
def _gettimeofday(buffer: int) -> None:
    PROCESS.pack("qq", buffer, *divmod(wall_ns() // 1000, 10**6))


@system_call("clock_gettime")
def _clock_gettime(clock: int, buffer: int) -> None:
    now_ns = wall_ns() if clock in WALL_CLOCKS else LINK.now_ns
    PROCESS.pack("qq", buffer, *divmod(now_ns, 10**9))


@system_call("pidfd_open", "statx", "openat2")
def _fail_as_too_new() -> None:
    """Fail as an older kernel would. Callers of these then use the older calls."""
    raise os_error(ENOSYS)


@system_call("kill")
def _kill(pid: int, signal: int) -> None:
    if signal:
        name = next((each.name for each in Signals if each == signal), f"signal {signal}")
        refuse(f"sending {name}", "turn off the feature that sends it, or use `upheld live`")
    if pid != getpid():
        raise os_error(ESRCH)


@system_call("execve")
def _execute(path: int) -> None:
    name = os.path.basename(PROCESS.read_text(path))
    refuse(f"the subprocess {name!r}", "turn off the feature that starts it, or use `upheld live`")
