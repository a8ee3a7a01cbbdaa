"""The calls, and forms of calls, that C libraries use and Go does not."""

from __future__ import annotations

import os
import termios
from errno import ENOSYS
from resource import RLIMIT_STACK

from ..errors import refuse
from ..linux import names, sockets, status  # noqa: F401  # they register their system calls
from ..linux.descriptors import lookup
from ..linux.paths import AT_FDCWD, to_virtual
from ..linux.process import HANDLERS, PROCESS, system_call
from ..link import LINK
from .loader import STACK_BYTES

GO = dict(HANDLERS)
AT_EMPTY_PATH = 0x1000


@system_call("brk", "set_robust_list", "prctl", "sched_setaffinity", "membarrier")
def _succeed() -> None:
    """Accept a call without an effect. When `brk` does not move, allocators use `mmap`."""


@system_call("rseq", "clone3", "io_uring_setup", "capget", "pkey_alloc")
def _fail_as_too_new() -> int:
    return -ENOSYS


@system_call("setitimer")
def _disarm_timer(_: int, new: int, old: int) -> None:
    if any(PROCESS.unpack("16xqq", new)):
        refuse("a timer that sends a signal", "use `upheld live`")
    PROCESS.pack("32x", old)


@system_call("newfstatat")
def _stat(directory: int, address: int, buffer: int, flags: int) -> None:
    if flags & AT_EMPTY_PATH and not PROCESS.read_text(address):
        return GO["fstat"](directory, buffer)
    return GO["newfstatat"](directory, address, buffer, flags)


@system_call("readlinkat")
def _readlink(directory: int, address: int, buffer: int, size: int) -> int:
    if PROCESS.read_text(address) == "/proc/self/exe":
        return PROCESS.write(buffer, os.fsencode(to_virtual(LINK.executable_command[0]))[:size])
    return GO["readlinkat"](directory, address, buffer, size)


@system_call("prlimit64")
def _limit(_pid: int, resource: int, _new: int, buffer: int) -> None:
    if resource == RLIMIT_STACK:
        return PROCESS.pack("QQ", buffer, STACK_BYTES, STACK_BYTES)
    return GO["getrlimit"](resource, buffer)


@system_call("ioctl")
def _ioctl(number: int, request: int, address: int) -> None:
    if request == termios.FIONBIO:
        lookup(number).is_blocking = not PROCESS.unpack("i", address)[0]
    elif request != termios.FIOCLEX:
        GO["ioctl"](number, request, address)


HANDLERS.update(
    accept=lambda number, buffer, size: GO["accept4"](number, buffer, size, 0),
    pipe=lambda address: GO["pipe2"](address, 0),
    readlink=lambda path, buffer, size: _readlink(AT_FDCWD, path, buffer, size),
    chmod=lambda path, mode: GO["fchmodat"](AT_FDCWD, path, mode),
    clock_getres=lambda _, address: PROCESS.pack("qq", address, 0, 1),
    getcpu=lambda processor, node: PROCESS.pack("i", processor, 0) or PROCESS.pack("i", node, 0),
)
