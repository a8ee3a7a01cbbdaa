"""The commands of `fcntl` and the requests of `ioctl`."""

from __future__ import annotations

import fcntl
import os
import termios
from errno import EINVAL, ENOTTY, EOPNOTSUPP
from types import ModuleType
from typing import Final

from ..network.descriptors import os_error
from ..network.pipes import PIPE_BYTES, PipeEnd
from ..network.streams import Stream
from . import interfaces, locks
from .descriptors import CLOSE_ON_EXEC, DESCRIPTORS_MAX, OpenFile, Pollable, add, lookup
from .dispatch import refuse_feature, system_call
from .process import PROCESS
from .sockets import OpenSocket

F_LINUX_SPECIFIC_BASE: Final = 1024
"""The commands from here on are optional: leases, notifications, seals and hints."""

SIMULATED_FLAGS: Final = os.O_SYNC | os.O_DIRECT | os.O_NOFOLLOW
"""The flags in which the real file differs from what the server opened."""

TCGETS2: Final = 0x802C542A
TERMINAL_REQUESTS: Final = frozenset({termios.TCGETS, TCGETS2, termios.TIOCGWINSZ, termios.TIOCGPGRP})


@system_call("fcntl")
def _fcntl(number: int, command: int, argument: int) -> int:
    file = lookup(number)
    if command in locks.COMMANDS:
        locks.control(number, command, argument)
        return 0
    argument &= 0xFFFF_FFFF  # the other commands take an `int`
    match command:
        case fcntl.F_DUPFD | fcntl.F_DUPFD_CLOEXEC:
            if argument >= DESCRIPTORS_MAX:
                raise os_error(EINVAL)
            return add(file, argument, 0 if command == fcntl.F_DUPFD else os.O_CLOEXEC)
        case fcntl.F_GETFL:
            return _get_status_flags(file)
        case fcntl.F_SETFL:
            _set_status_flags(file, argument)
        case fcntl.F_GETFD | fcntl.F_SETFD:
            return _control_descriptor_flags(number, command, argument)
        case fcntl.F_GETPIPE_SZ if isinstance(file, Pollable) and isinstance(file.file, PipeEnd):
            return PIPE_BYTES
        case _ if command >= F_LINUX_SPECIFIC_BASE:
            raise os_error(EINVAL)
        case _:
            refuse_feature(f"fcntl command {_name_of(command, fcntl, 'F_GET', 'F_SET')}")
    return 0


def _get_status_flags(file: OpenFile) -> int:
    flags = fcntl.fcntl(file.descriptor, fcntl.F_GETFL)
    flags &= ~SIMULATED_FLAGS
    flags |= file.flags & SIMULATED_FLAGS
    return flags & ~os.O_NONBLOCK if file.is_blocking else flags | os.O_NONBLOCK


def _set_status_flags(file: OpenFile, flags: int) -> None:
    if flags & os.O_ASYNC:
        refuse_feature("signal-driven I/O (O_ASYNC)")
    file.is_blocking = not flags & os.O_NONBLOCK
    file.flags &= ~os.O_DIRECT
    file.flags |= flags & os.O_DIRECT
    fcntl.fcntl(file.descriptor, fcntl.F_SETFL, flags & os.O_APPEND | os.O_NONBLOCK)


def _control_descriptor_flags(number: int, command: int, flags: int) -> int:
    if command == fcntl.F_GETFD:
        return int(CLOSE_ON_EXEC[number])
    CLOSE_ON_EXEC[number] = bool(flags & fcntl.FD_CLOEXEC)
    return 0


@system_call("ioctl")
def _ioctl(number: int, request: int, address: int) -> None:
    file = lookup(number)
    if request == termios.FIONBIO:
        file.is_blocking = not PROCESS.unpack("i", address)[0]
    elif request in {termios.FIOCLEX, termios.FIONCLEX}:
        CLOSE_ON_EXEC[number] = request == termios.FIOCLEX
    elif request == termios.FIONREAD:
        PROCESS.pack("i", address, _count_readable(file))
    elif request in TERMINAL_REQUESTS or not isinstance(file, Pollable):  # the file system has no requests of its own
        raise os_error(ENOTTY)
    elif request == termios.TIOCOUTQ and isinstance(file.file, Stream):
        PROCESS.pack("i", address, file.file.unsent())
    elif request in interfaces.REQUESTS and isinstance(file, OpenSocket):
        interfaces.control(request, address)
    elif request in interfaces.DRIVER_REQUESTS:
        raise os_error(EOPNOTSUPP)
    else:
        refuse_feature(f"ioctl request {_name_of(request, termios, 'FIO', 'TIOC')}")


def _count_readable(file: OpenFile) -> int:
    if isinstance(file, Pollable):
        return file.file.available()
    return os.fstat(file.descriptor).st_size - os.lseek(file.descriptor, 0, os.SEEK_CUR)


def _name_of(constant: int, module: ModuleType, *prefixes: str) -> str:
    names = (name for name, value in vars(module).items() if name.startswith(prefixes) and value == constant)
    return next(names, hex(constant))
