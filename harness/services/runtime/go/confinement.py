"""The seccomp filter of the server's process. It allows only what Go's runtime needs for memory and for the machine.

Assembly code can bypass package syscall, as that of `getpid` does. The filter turns such a call into SIGSYS, whose handler
forwards it like any other.
"""

from __future__ import annotations

import platform
import struct
from signal import SIGKILL
from typing import Final

from ..core.link import LINK
from ..guards import seccomp
from ..linux.process import PROCESS
from ..linux.system import IS_X86

ALLOWED: Final = (
    *("mmap", "munmap", "mremap", "mprotect", "madvise", "prctl"),
    *("rt_sigaction", "rt_sigprocmask", "rt_sigreturn", "sigaltstack"),
    *("futex", "sched_yield", "nanosleep", "restart_syscall", "exit_group", "close"),
)
ALLOWED_DESCRIPTORS: Final = (("read", 0), ("write", 0), ("write", 2), ("recvmsg", 0))

ARGUMENT_OFFSETS: Final = (104, 112, 136, 56, 40, 48) if IS_X86 else tuple(range(184, 232, 8))
"""The offsets in `ucontext_t` of the registers for the arguments of a system call."""


def confine() -> None:
    """Install the filter, and make the server end with the simulator."""
    rules = [
        *((name, seccomp.when(seccomp.FIRST_ARGUMENT, each, seccomp.ALLOW)) for name, each in ALLOWED_DESCRIPTORS),
        *((name, seccomp.ALLOW) for name in ALLOWED),
    ]
    cases = b"".join(seccomp.when(seccomp.NUMBER, PROCESS.numbers[name], code) for name, code in rules)
    program = seccomp.when(seccomp.ARCHITECTURE, _architecture().identifier, cases) + seccomp.TRAP
    header = struct.Struct("HP")
    length = len(program) // seccomp.INSTRUCTION.size
    PROCESS.write(PROCESS.scratch, header.pack(length, PROCESS.scratch + header.size) + program)
    try:
        PROCESS.execute("prctl", seccomp.PR_SET_PDEATHSIG, SIGKILL)
        PROCESS.execute("prctl", seccomp.PR_SET_NO_NEW_PRIVS, 1)
        PROCESS.execute("prctl", seccomp.PR_SET_SECCOMP, seccomp.MODE_FILTER, PROCESS.scratch)
    except OSError:
        LINK.emit("approximated", "seccomp is not available here, so system calls from assembly code go undetected")


def read_trapped_call(info: int, context: int) -> tuple[int, list[int]]:
    """Return the number and the arguments of a call that the filter has stopped."""
    number = PROCESS.unpack("i", info + seccomp.SYSCALL_OFFSET)[0]
    return number, [PROCESS.unpack("q", context + offset)[0] for offset in ARGUMENT_OFFSETS]


def write_trapped_result(context: int, result: int) -> None:
    PROCESS.pack("q", context + _architecture().result_offset, result)


def _architecture() -> seccomp.Architecture:
    return seccomp.ARCHITECTURES[platform.machine()]
