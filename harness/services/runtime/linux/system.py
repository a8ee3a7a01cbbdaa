"""System calls about the user, the limits and the computer."""

from __future__ import annotations

import os
import platform
from errno import EINVAL, EPERM
from resource import RLIM_INFINITY, RLIMIT_NOFILE, RLIMIT_STACK
from typing import Final

from ..core.link import LINK
from ..network.descriptors import os_error
from .descriptors import DESCRIPTORS_MAX
from .dispatch import EXECUTABLE, system_call
from .process import PROCESS

IS_X86: Final = platform.machine() == "x86_64"
USER_ID: Final = 1000
MEMORY_BYTES: Final = 8 << 30
STACK_BYTES: Final = 8 << 20
PROCESSORS: Final = 4
BACKLOG_MAX: Final = 4096
DEFAULT_PRIORITY: Final = 20
WALL_CLOCKS: Final = frozenset({0, 5})  # CLOCK_REALTIME and its coarse version

LIMITS: Final = {RLIMIT_STACK: (STACK_BYTES, STACK_BYTES)}
"""The soft and hard limits of the running process, unless they are the defaults. They are not enforced."""


def wall_ns() -> int:
    return LINK.now_ns + LINK.wall_offset_ns


def monotonic_ns() -> int:
    return LINK.now_ns + LINK.uptime_ns


def getpid() -> int:
    if PROCESS.is_executable:
        return PROCESS.id
    return (1 << 22) + LINK.seed % (1 << 30)  # as `upheldPid` in runtime.go


@system_call("getuid", "geteuid", "getgid", "getegid")
def _getuid() -> int:
    return USER_ID


@system_call("getresuid", "getresgid")
def _get_all_ids(real: int, effective: int, saved: int) -> None:
    for buffer in (real, effective, saved):
        PROCESS.pack("I", buffer, USER_ID)


@system_call("setuid", "setgid", "setreuid", "setregid", "setresuid", "setresgid", only=EXECUTABLE)
def _set_ids(real: int, effective: int = -1, saved: int = -1) -> None:
    if not {real, effective, saved} <= {-1, USER_ID}:
        raise os_error(EPERM)


@system_call("setgroups", "chroot", only=EXECUTABLE)
def _fail_as_unprivileged() -> None:
    raise os_error(EPERM)


@system_call("getgroups", "setpriority", "mlock", "munlock", "mlockall", "munlockall")
def _succeed() -> None:
    """Accept a call whose effect the server cannot observe."""


@system_call("umask")
def _umask(mask: int) -> int:
    return os.umask(mask)


@system_call("uname")
def _uname(buffer: int) -> None:
    fields = ("Linux", LINK.host_name or LINK.name, "5.10.0", "upheld", platform.machine(), "(none)")
    PROCESS.pack("65s" * len(fields), buffer, *map(str.encode, fields))


@system_call("sysinfo")
def _sysinfo(buffer: int) -> None:
    PROCESS.pack("q24xQQ56xI", buffer, monotonic_ns() // 10**9, MEMORY_BYTES, MEMORY_BYTES // 2, 1)


@system_call("getrusage")
def _getrusage(_: int, buffer: int) -> None:
    PROCESS.pack("144x", buffer)


@system_call("getrlimit")
def _getrlimit(resource: int, buffer: int) -> None:
    _prlimit(0, resource, 0, buffer)


@system_call("setrlimit")
def _setrlimit(resource: int, address: int) -> None:
    _prlimit(0, resource, address, 0)


@system_call("prlimit64")
def _prlimit(process: int, resource: int, new: int, old: int) -> None:
    if process not in {0, getpid()}:
        raise os_error(EPERM)
    default = DESCRIPTORS_MAX if resource == RLIMIT_NOFILE else RLIM_INFINITY % 2**64
    before = LIMITS.get(resource, (default, default))
    if new:
        soft, hard = PROCESS.unpack("QQ", new)
        if soft > hard:
            raise os_error(EINVAL)
        LIMITS[resource] = soft, hard
    PROCESS.pack("QQ", old, *before)


@system_call("getpriority")
def _getpriority() -> int:
    return DEFAULT_PRIORITY


@system_call("getrandom")
def _getrandom(buffer: int, size: int) -> int:
    return PROCESS.write(buffer, os.urandom(size))
