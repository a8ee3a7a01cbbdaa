"""Makes `open` and the functions of `os` and `fcntl` accept simulated descriptors."""

from __future__ import annotations

import fcntl
import io
import os
import sys
import termios
from collections.abc import Callable
from functools import partial
from typing import Any, Final

from ..core.errors import refuse
from ..core.patching import patch
from .descriptors import DESCRIPTOR_MIN, close, descriptor_of, duplicate, duplicate_to, lookup
from .file_objects import open_descriptor, read_into, scatter

SENDFILE_MAX_BYTES: Final = 1 << 18


def _extend(module: Any, **functions: Callable[..., Any]) -> None:
    """Replace the module's functions for calls whose first argument is a simulated descriptor."""

    def dispatch(original: Any, simulated: Any, /, *arguments: Any, **keywords: Any) -> Any:
        first = arguments and (descriptor_of(arguments[0]) if module is fcntl else arguments[0])
        if isinstance(first, int) and first >= DESCRIPTOR_MIN:
            return simulated(first, *arguments[1:], **keywords)
        return original(*arguments, **keywords)

    for name, function in functions.items():
        patch(module, **{name: partial(dispatch, getattr(module, name, None), function)})


def _sendfile(descriptor: int, source: int, offset: int | None, count: int) -> int:
    start = os.lseek(source, 0, os.SEEK_CUR) if offset is None else offset
    sent = lookup(descriptor).write(os.pread(source, min(count, SENDFILE_MAX_BYTES), start))
    if offset is None:
        os.lseek(source, sent, os.SEEK_CUR)
    return sent


def _fcntl(descriptor: int, command: int, argument: int = 0) -> int:
    file = lookup(descriptor)
    match command:
        case fcntl.F_GETFL:
            return file.access | (0 if file.is_blocking else os.O_NONBLOCK)
        case fcntl.F_SETFL:
            file.is_blocking = not argument & os.O_NONBLOCK
        case fcntl.F_GETFD:
            return 0 if file.is_inheritable else fcntl.FD_CLOEXEC
        case fcntl.F_SETFD:
            file.is_inheritable = not argument & fcntl.FD_CLOEXEC
        case fcntl.F_DUPFD | fcntl.F_DUPFD_CLOEXEC:
            return duplicate(descriptor)
        case _:
            refuse(f"fcntl command {command} on a socket or pipe", "leave it out in the test")
    return 0


def _ioctl(descriptor: int, request: int, argument: Any = 0, mutate: bool = True) -> int | bytes:  # noqa: FBT001, FBT002  # as in `fcntl`
    file = lookup(descriptor)
    if request == termios.FIONBIO:
        result = bytes(argument)
        file.is_blocking = not any(result)
    elif request == termios.FIONREAD:
        result = file.available().to_bytes(4, sys.byteorder)
    else:
        refuse(f"ioctl request {request:#x} on a socket or pipe", "for the machine's address, use `machine.ip`")
    if isinstance(argument, str | bytes) or not mutate:
        return result
    scatter(result, [argument])
    return 0


def install() -> None:
    _extend(io, open=open_descriptor)
    _extend(fcntl, fcntl=_fcntl, ioctl=_ioctl)
    _extend(
        os,
        close=close,
        dup=duplicate,
        dup2=duplicate_to,
        sendfile=_sendfile,
        readv=read_into,
        readinto=lambda descriptor, buffer: read_into(descriptor, [buffer]),
        read=lambda descriptor, size: lookup(descriptor).read(size),
        write=lambda descriptor, data: lookup(descriptor).write(data),
        writev=lambda descriptor, buffers: lookup(descriptor).write(b"".join(buffers)),
        fstat=lambda descriptor: os.stat_result((lookup(descriptor).file_type | 0o600, descriptor, 0, 1, *[0] * 6)),
        get_blocking=lambda descriptor: lookup(descriptor).is_blocking,
        set_blocking=lambda descriptor, value: setattr(lookup(descriptor), "is_blocking", bool(value)),
        get_inheritable=lambda descriptor: lookup(descriptor).is_inheritable,
        set_inheritable=lambda descriptor, value: setattr(lookup(descriptor), "is_inheritable", bool(value)),
    )
