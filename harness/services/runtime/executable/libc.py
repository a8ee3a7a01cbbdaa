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
from ..linux.dispatch import EXECUTABLE, GO, refuse_feature, system_call
from ..linux.process import PROCESS
from ..link import LINK
from .loader import STACK_BYTES

@system_call("set_robust_list", "prctl", "sched_setaffinity", "membarrier", only=EXECUTABLE)
def _succeed() -> None:
    """Accept a call without an effect. When `brk` does not move, allocators use `mmap`."""


@system_call("rseq", "clone3", only=EXECUTABLE)
def _fail_as_too_new() -> int:
    return -ENOSYS


@system_call("setitimer", only=EXECUTABLE)
def _disarm_timer(_: int, new: int, old: int) -> None:
    if any(PROCESS.unpack("16xqq", new)):
        refuse("a timer that sends a signal", "use `upheld live`")
    PROCESS.pack("32x", old)


for name, handler in dict(
    clock_getres=lambda _, address: PROCESS.pack("qq", address, 0, 1),
    getcpu=lambda processor, node: PROCESS.pack("i", processor, 0) or PROCESS.pack("i", node, 0),
).items():
    system_call(name, only=EXECUTABLE)(handler)
