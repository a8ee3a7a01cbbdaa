"""System calls about the process and the computer, and those that are refused with specific advice."""

from __future__ import annotations

import os
import platform
from errno import ENOSYS
from resource import RLIM_INFINITY, RLIMIT_NOFILE, RLIMIT_STACK
from typing import Final

from ..link import LINK
from ..network.descriptors import os_error
from .dispatch import system_call
from .process import PROCESS

IS_X86: Final = platform.machine() == "x86_64"
USER_ID: Final = 1000
MEMORY_BYTES: Final = 8 << 30
STACK_BYTES: Final = 8 << 20
PROCESSORS: Final = 4
DESCRIPTORS_MAX: Final = 1 << 16
WALL_CLOCKS: Final = frozenset({0, 5})  # CLOCK_REALTIME and its coarse version


def wall_ns() -> int:
    return LINK.now_ns + LINK.wall_offset_ns


def getpid() -> int:
    if PROCESS.is_executable:
        return PROCESS.id
    return (1 << 22) + LINK.seed % (1 << 30)  # as `upheldPid` in runtime.go


@system_call("getuid", "geteuid", "getgid", "getegid")
def _getuid() -> int:
    return USER_ID


@system_call("getgroups", "setrlimit", "setpriority", "mlock", "munlock", "mlockall", "munlockall")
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
    if resource == RLIMIT_STACK and PROCESS.is_executable:
        limit = STACK_BYTES
    PROCESS.pack("QQ", buffer, limit, limit)


@system_call("prlimit64")
def _prlimit(_pid: int, resource: int, _new: int, buffer: int) -> None:
    _getrlimit(resource, buffer)


@system_call("getrandom")
def _getrandom(buffer: int, size: int) -> int:
    return PROCESS.write(buffer, os.urandom(size))


@system_call("pidfd_open", "statx", "openat2", "io_uring_setup", "capget", "pkey_alloc")
def _fail_as_too_new() -> None:
    """Fail as an older kernel would. Callers of these then use the older calls."""
    raise os_error(ENOSYS)


@system_call("sched_getaffinity")
def _get_affinity(_pid: int, size: int, buffer: int) -> int:
    mask = (1 << PROCESSORS) - 1
    return PROCESS.write(buffer, bytes([mask]).ljust(size, b"\0"))
