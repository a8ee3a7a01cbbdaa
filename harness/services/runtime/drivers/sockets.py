"""Answers the trapped socket calls of C code with the handlers of `linux`, which then act on this process's memory.

A socket keeps the descriptor that it has for Python, so that a driver can hand it to `selectors` or asyncio.
"""

from __future__ import annotations

import ctypes
import os
from collections.abc import Sequence
from errno import EDEADLK, EINTR
from fcntl import F_DUPFD, F_DUPFD_CLOEXEC
from typing import Final

from ..core.errors import refuse
from ..core.fatal import refuse_from_any_thread
from ..core.imports import note_machine_dependence
from ..core.paths import real_open
from ..core.scheduler import SCHEDULER, step, wait
from ..guards import seccomp
from ..guards.refusals import NETWORK_ADVICE, THREAD_SOCKET
from ..linux import controls, messages, socket_options  # noqa: F401  # they register their system calls
from ..linux.descriptors import CLOSE_ON_EXEC, DESCRIPTORS_MAX, TABLE
from ..linux.dispatch import EXECUTABLE, decode, perform
from ..linux.polling import POLL_ENTRY
from ..linux.process import PROCESS, Blocked, Connection
from ..linux.sockets import lookup_socket
from ..linux.table import NAMES, NUMBERS
from ..linux.waits import CLOCK, MILLISECOND_NS, NEVER, SECOND_NS, Wait
from ..network.descriptors import DESCRIPTOR_MIN, FILES
from .callbacks import make_callback
from .functions import check_caller

ON_DESCRIPTORS: Final = (
    *("connect", "shutdown", "close", "getsockname", "getpeername", "setsockopt", "getsockopt", "fcntl", "ioctl"),
    *("read", "readv", "recvfrom", "recvmsg", "write", "writev", "sendto", "sendmsg"),
)
"""The calls that are answered if their first argument is a simulated descriptor."""

# The offsets of registers in `ucontext_t`.
ARGUMENT_OFFSETS: Final = (104, 112, 136, 56, 40, 48)
RESULT_OFFSET: Final = 144
STACK_POINTER_OFFSET: Final = 160

_libc: Final = ctypes.CDLL(None, use_errno=True)


def take_over(info: int, context: int) -> None:
    """Answer the machine's first `socket` call, and trap the others from now on. Other programs need no such filter."""
    note_machine_dependence("opens a socket in C")
    PROCESS.runtime = EXECUTABLE
    PROCESS.connection = Connection(memory=real_open("/proc/self/mem", os.O_RDWR))
    if_simulated = seccomp.when_at_least(seccomp.FIRST_ARGUMENT, DESCRIPTOR_MIN, seccomp.TRAP) + seccomp.ALLOW
    rules = {NUMBERS[name]: if_simulated for name in ON_DESCRIPTORS}
    rules[NUMBERS["poll"]] = seccomp.TRAP  # a filter cannot read its descriptors
    seccomp.set_handler(make_callback(_on_trap))
    if not seccomp.add_filter_to_all_threads(rules):
        refuse("the system call socket() from C code", NETWORK_ADVICE)
    _on_trap(0, info, context)


def _on_trap(signal: int, info: int, context: int) -> None:
    if seccomp.is_for_disk(info):
        seccomp.TRAPS.handle_other(signal, info, context)
        return
    name = NAMES[ctypes.c_int.from_address(info + seccomp.SYSCALL_OFFSET).value]
    registers = [ctypes.c_long.from_address(context + offset).value for offset in ARGUMENT_OFFSETS]
    arguments = decode(name, registers)
    if name == "socket":
        result = _open(arguments, context)
    elif name == "poll":
        result = _poll(*arguments)
    elif name in ON_DESCRIPTORS and arguments[0] >= DESCRIPTOR_MIN:
        result = _answer(name, arguments, arguments[:1])
    else:
        seccomp.TRAPS.handle_other(signal, info, context)
        return
    ctypes.c_long.from_address(context + RESULT_OFFSET).value = result


def _open(arguments: Sequence[int], context: int) -> int:
    _require_own_thread()
    check_caller(ctypes.c_long.from_address(context + STACK_POINTER_OFFSET).value)
    number = _answer("socket", arguments, ())
    if number < 0:
        return number
    descriptor = TABLE[number].descriptor
    _forget_if_closed(descriptor)
    TABLE[descriptor] = TABLE.pop(number)
    CLOSE_ON_EXEC[descriptor] = CLOSE_ON_EXEC.pop(number)
    return descriptor


def _poll(address: int, count: int, timeout_ms: int) -> int:
    try:
        entries = POLL_ENTRY.iter_unpack(PROCESS.read(address, min(count, DESCRIPTORS_MAX) * POLL_ENTRY.size))
    except OSError as error:
        return -(error.errno or 0)
    descriptors = [descriptor for descriptor, _, _ in entries if descriptor >= 0]
    if any(each >= DESCRIPTOR_MIN for each in descriptors):
        return _answer("poll", (address, count, timeout_ms), descriptors)
    # `ppoll` does the same, and is not trapped.
    timeout = None if timeout_ms < 0 else (ctypes.c_long * 2)(*divmod(timeout_ms * MILLISECOND_NS, SECOND_NS))
    result = int(_libc.ppoll(ctypes.c_void_p(address), ctypes.c_ulong(count), timeout, None))
    return -ctypes.get_errno() if result < 0 else result


def _answer(name: str, arguments: Sequence[int], descriptors: Sequence[int]) -> int:
    """Make a call on the descriptors, and return its result or a negative error number. Other threads may run."""
    _require_own_thread()
    for descriptor in descriptors:
        _forget_if_closed(descriptor)
        if descriptor not in TABLE and (descriptor in FILES or descriptor < DESCRIPTOR_MIN):
            refuse(f"{name}() in C code with a descriptor that is not one of its own sockets", NETWORK_ADVICE)
    if name == "fcntl" and arguments[1] in {F_DUPFD, F_DUPFD_CLOEXEC}:
        refuse("duplicating a socket in C code", NETWORK_ADVICE)
    thread = SCHEDULER.current
    interruptions = thread.interruptions
    resume = None
    while True:
        CLOCK.now_ns = step()
        try:
            return perform(name, arguments, resume)
        except Blocked as blocked:
            is_ready = blocked.is_ready
            resume = blocked.resume
            until_ns = blocked.until_ns if isinstance(blocked, Wait) else NEVER
            on_signal = blocked.on_signal if isinstance(blocked, Wait) else lambda: -EINTR
        if SCHEDULER.is_frozen:  # as in the debugger
            SCHEDULER.has_refused_wait = True
            return -EDEADLK
        timeout_s = None if until_ns == NEVER else (until_ns - CLOCK.now_ns) / SECOND_NS
        # Python installs its handlers without SA_RESTART, so that C code gets a chance to run them.
        if wait(lambda: is_ready() or thread.interruptions > interruptions, timeout_s) and not is_ready():  # noqa: B023
            resume = on_signal


def _require_own_thread() -> None:
    if not SCHEDULER.owns_real_thread():
        refuse_from_any_thread(THREAD_SOCKET, NETWORK_ADVICE)


def _forget_if_closed(descriptor: int) -> None:
    """Remove a socket that Python code has closed, since its descriptor may be in use again."""
    if descriptor in TABLE:
        opened = lookup_socket(descriptor)
        if FILES.get(descriptor) is not opened.file:
            opened.socket.detach()
            del TABLE[descriptor]
