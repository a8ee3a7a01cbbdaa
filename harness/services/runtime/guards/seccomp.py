"""Stops C code from opening real connections, starting processes and sending signals, with seccomp filters (Linux).

The kernel skips a trapped system call and raises SIGSYS in the calling thread. The handler is a ctypes callback, so it
runs before the C code continues, and sees the Python stack. This catches accidents; it is not a security boundary.

On x86-64, a machine's first `socket` call hands the handler over to `drivers`, which simulates such sockets.
Syncs are trapped too; see `c_syncs`.
"""

from __future__ import annotations

import ctypes
import errno
import os
import struct
import sys
from _socket import AF_UNIX, SOCK_STREAM
from collections.abc import Callable, Iterable, Iterator, Mapping
from contextlib import contextmanager
from dataclasses import dataclass
from fcntl import F_DUPFD, F_DUPFD_CLOEXEC
from functools import partial
from signal import SIG_SETMASK, SIGKILL, SIGSYS
from typing import Any, Final, NamedTuple

from ...disks.tree import TEMPORARY
from ..core.c_calls import call_from_c
from ..core.callbacks import try_make_callback
from ..core.fatal import refuse_from_any_thread
from ..core.link import LINK
from ..core.paths import is_system_socket
from ..core.scheduler import SCHEDULER
from ..disk.syncs import C_SYNCS, JOURNAL, RWF_DSYNC, RWF_SYNC
from . import c_syncs
from .refusals import NETWORK_ADVICE, PLATFORM_ADVICE, PROCESS_ADVICE, THREAD_SOCKET


class Architecture(NamedTuple):
    """A column of `NUMBERS`, the kernel's `AUDIT_ARCH` value, and the offsets of registers in `ucontext_t`."""

    column: int
    identifier: int
    result_offset: int
    argument_offsets: tuple[int, ...]


ARCHITECTURES: Final = {
    "x86_64": Architecture(0, 0xC000003E, 144, (104, 112, 136, 56, 40, 48)),
    "aarch64": Architecture(1, 0xC00000B7, 184, (184, 192, 200, 208, 216, 224)),
}
NUMBERS: Final = {
    "socket": (41, 198),
    "connect": (42, 203),
    "bind": (49, 200),
    "execve": (59, 221),
    "execveat": (322, 281),
    "clone": (56, 220),
    "clone3": (435, 435),
    "fork": (57, None),
    "vfork": (58, None),
    "kill": (62, 129),
    "tgkill": (234, 131),
    "rt_sigqueueinfo": (129, 138),
    "pidfd_send_signal": (424, 424),
    "rt_sigprocmask": (14, 135),
    "io_uring_setup": (425, 425),
    "io_submit": (209, 2),
    "open": (2, None),
    "openat": (257, 56),
    "openat2": (437, 437),
    "dup": (32, 23),
    "dup2": (33, None),
    "dup3": (292, 24),
    "fcntl": (72, 25),
    "write": (1, 64),
    "pwrite64": (18, 68),
    "writev": (20, 66),
    "pwritev": (296, 70),
    "pwritev2": (328, 287),
    "sendfile": (40, 71),
    "copy_file_range": (326, 285),
    "splice": (275, 76),
    "fsync": (74, 82),
    "fdatasync": (75, 83),
    "msync": (26, 227),
    "sync": (162, 81),
    "syncfs": (306, 267),
}
ADVICE: Final = {
    **dict.fromkeys(("socket", "connect", "bind"), NETWORK_ADVICE),
    **dict.fromkeys(("execve", "execveat", "clone", "fork", "vfork"), PROCESS_ADVICE),
    **dict.fromkeys(("kill", "tgkill", "rt_sigqueueinfo", "pidfd_send_signal"), "use os.kill()"),
}
"""The calls that are refused if they are trapped."""


# From the kernel's headers.
LOAD, JUMP_IF_EQUAL, JUMP_IF_AT_LEAST, AND, RETURN = 0x20, 0x15, 0x35, 0x54, 0x06
NUMBER, ARCHITECTURE, FIRST_ARGUMENT, SECOND_ARGUMENT, THIRD_ARGUMENT = 0, 4, 16, 24, 32  # offsets in `seccomp_data`
SIXTH_ARGUMENT, SIXTH_UPPER_HALF = 56, 60
PR_SET_PDEATHSIG, PR_SET_SECCOMP, PR_SET_NO_NEW_PRIVS, MODE_FILTER = 1, 22, 38, 2
AF_NETLINK, SOCK_TYPE_MASK, CLONE_THREAD, SA_SIGINFO = 16, 0xF, 0x10000, 4
SA_NODEFER: Final = 1 << 30
X86_SECCOMP_CALL, SET_MODE_FILTER, FILTER_FLAG_TSYNC = 317, 1, 1
DATA_OFFSET, SYSCALL_OFFSET = 4, 24  # in `siginfo_t`
INSTRUCTION: Final = struct.Struct("HBBI")
ALLOW: Final = INSTRUCTION.pack(RETURN, 0, 0, 0x7FFF0000)
TRAP: Final = INSTRUCTION.pack(RETURN, 0, 0, 0x30000)
TRAP_SYNC: Final = INSTRUCTION.pack(RETURN, 0, 0, 0x30000 | c_syncs.SYNC)
TRAP_FILE_CALL: Final = INSTRUCTION.pack(RETURN, 0, 0, 0x30000 | c_syncs.FILE_CALL)


def _skip(error: int) -> bytes:
    """Return BPF code that skips the call, which then fails with `error`, or succeeds if that is 0."""
    return INSTRUCTION.pack(RETURN, 0, 0, 0x50000 | error)


def when(field: int, value: int, code: bytes, mask: int = 0) -> bytes:
    """Return BPF code that runs `code` if the field has the value."""
    load = INSTRUCTION.pack(LOAD, 0, 0, field) + (INSTRUCTION.pack(AND, 0, 0, mask) if mask else b"")
    return load + INSTRUCTION.pack(JUMP_IF_EQUAL, 0, len(code) // INSTRUCTION.size, value) + code


def when_at_least(field: int, value: int, code: bytes) -> bytes:
    """Return BPF code that runs `code` if the field, an `int`, has at least the value, which must not be negative."""
    length = len(code) // INSTRUCTION.size
    skip_if_negative = INSTRUCTION.pack(JUMP_IF_AT_LEAST, length + 1, 0, 1 << 31)
    skip_if_less = INSTRUCTION.pack(JUMP_IF_AT_LEAST, 0, length, value)
    return INSTRUCTION.pack(LOAD, 0, 0, field) + skip_if_negative + skip_if_less + code


UNSUPPORTED: Final = _skip(errno.EAFNOSUPPORT)
COMMON_RULES: Final = {
    "socket": (
        when(FIRST_ARGUMENT, AF_UNIX, when(SECOND_ARGUMENT, SOCK_STREAM, ALLOW, SOCK_TYPE_MASK) + UNSUPPORTED)
        + when(FIRST_ARGUMENT, AF_NETLINK, UNSUPPORTED)
        + TRAP
    ),
    **dict.fromkeys(("connect", "bind", "execve", "execveat", "vfork", "rt_sigqueueinfo", "pidfd_send_signal"), TRAP),
    "rt_sigprocmask": _skip(0),  # a thread that blocked SIGSYS would die without a report
    "clone3": _skip(errno.ENOSYS),  # a filter cannot read its flags, and libc falls back on `clone`
    "io_uring_setup": _skip(errno.ENOSYS),
}
MACHINE_RULES: Final = {
    "clone": when(FIRST_ARGUMENT, 0, TRAP, CLONE_THREAD),
    "fork": TRAP,
    "kill": when(SECOND_ARGUMENT, 0, ALLOW) + TRAP,
}
"""The rules for calls that the fork server itself needs."""

_libc: Final[Any] = ctypes.CDLL(None)
real_pid: Final[Callable[[], int]] = _libc.getpid


def _disk_rules() -> dict[str, bytes]:
    """Return the rules that trap each sync, and each call that may lead to one."""
    descriptors = c_syncs.SYNCHRONOUS

    def if_synchronous(index: int, code: bytes = TRAP_FILE_CALL) -> bytes:
        return when(FIRST_ARGUMENT + 8 * index, descriptors.start, code, (1 << 32) - len(descriptors))

    def if_any(field: int, values: Iterable[int], mask: int = 0) -> bytes:
        return b"".join(when(field, value, TRAP_FILE_CALL, mask) for value in values)

    rules = dict.fromkeys(sorted(C_SYNCS), TRAP_SYNC)
    rules["msync"] = when(THIRD_ARGUMENT, c_syncs.MS_SYNC, TRAP_SYNC, c_syncs.MS_SYNC)
    rules |= {name: if_synchronous(index) for name, index in c_syncs.WRITES.items()}
    rules["pwritev2"] += if_any(SIXTH_ARGUMENT, (RWF_DSYNC, RWF_SYNC, RWF_DSYNC | RWF_SYNC), RWF_DSYNC | RWF_SYNC)
    rules |= dict.fromkeys(c_syncs.COPIES, if_synchronous(0))
    rules["fcntl"] = if_synchronous(0, if_any(SECOND_ARGUMENT, (F_DUPFD, F_DUPFD_CLOEXEC)))
    rules["open"] = when(SECOND_ARGUMENT, os.O_DSYNC, TRAP_FILE_CALL, os.O_DSYNC)
    rules["openat"] = when(THIRD_ARGUMENT, os.O_DSYNC, TRAP_FILE_CALL, os.O_DSYNC)
    rules["openat2"] = rules["io_submit"] = TRAP_FILE_CALL  # a filter cannot read their flags
    return {name: when(SIXTH_UPPER_HALF, c_syncs.REPEATED, ALLOW) + code for name, code in rules.items()}


def is_for_disk(info: int) -> bool:
    """Return whether one of `_disk_rules` has trapped a call, given the address of `siginfo_t`."""
    return bool(ctypes.c_int.from_address(info + DATA_OFFSET).value)


@dataclass
class Traps:
    """Connects this module with `drivers`, which imports it.

    Attributes:
        has_c_sockets: Whether the sockets of C code can be simulated on this computer.
        on_first_socket: Answers that call, given the addresses of `siginfo_t` and `ucontext_t`. `libraries` sets it.
        handle_other: The signal handler for a call that `drivers` does not simulate.
    """

    has_c_sockets: bool = False
    on_first_socket: Callable[[int, int], None] = lambda *_: None
    handle_other: Callable[[int, int, int], None] = lambda *_: None


TRAPS: Final = Traps()


class _Filters:
    def __init__(self, architecture: Architecture) -> None:
        self._architecture = architecture
        self._numbers = {name: row[architecture.column] for name, row in NUMBERS.items()}
        handler_type = ctypes.CFUNCTYPE(None, ctypes.c_int, ctypes.c_void_p, ctypes.c_void_p)
        self._handler = handler_type(partial(call_from_c, self.on_trap))

    def confine_server(self) -> bool:
        """Install the filter that machines inherit, and return whether the kernel accepted it."""
        set_handler(ctypes.cast(self._handler, ctypes.c_void_p).value or 0)
        _libc.sigprocmask(SIG_SETMASK, bytes(128), None)
        return _prctl(PR_SET_NO_NEW_PRIVS, 1) and self._add(COMMON_RULES)

    def confine_machine(self) -> None:
        to_itself = when(FIRST_ARGUMENT, real_pid(), ALLOW) + TRAP  # as in `abort`
        rules = {**MACHINE_RULES, "tgkill": to_itself}
        is_python = not LINK.passed_descriptors
        follows_syncs = JOURNAL.is_active and is_python
        if follows_syncs:
            rules |= _disk_rules()
        if is_python:  # these are the flags of libc's `tmpfile`, since Python would add `O_CLOEXEC`
            if_tmpfile = when(THIRD_ARGUMENT, os.O_TMPFILE | os.O_RDWR | os.O_EXCL, TRAP)
            rules["openat"] = rules.get("openat", b"") + if_tmpfile + ALLOW
        if not self._add(rules):
            _note_missing()
        elif follows_syncs:
            c_syncs.follow()
            self._keep_exceptions()

    def _keep_exceptions(self) -> None:
        """Set a handler that keeps an exception which is being raised, since a destructor may sync meanwhile."""

        def on_trap(signal: int, info: int, context: int) -> None:
            self.on_trap(signal, info, context)

        if self._architecture is ARCHITECTURES["x86_64"] and (handler := try_make_callback(on_trap)):
            set_handler(handler)

    def _add(self, rules: Mapping[str, bytes]) -> bool:
        numbered = {number: code for name, code in rules.items() if (number := self._numbers[name])}
        with _compile(self._architecture, numbered) as program:
            return _prctl(PR_SET_SECCOMP, MODE_FILTER, program)

    def on_trap(self, _: int, info: int, context: int) -> None:
        number = ctypes.c_int.from_address(info + SYSCALL_OFFSET).value
        name = next(name for name, each in self._numbers.items() if each == number)
        result = ctypes.c_long.from_address(context + self._architecture.result_offset)
        arguments = [ctypes.c_long.from_address(context + each).value for each in self._architecture.argument_offsets]
        if is_for_disk(info):
            result.value = c_syncs.answer(name, number, arguments)
            return
        if name == "openat":  # `tmpfile` ignores TMPDIR, so Landlock would fail it
            folder = os.fsencode(LINK.folder + TEMPORARY)
            result.value = _libc.open(folder, os.O_TMPFILE | os.O_RDWR, 0o600)
            return
        if name == "socket":
            if not TRAPS.has_c_sockets:
                refuse_from_any_thread("the system call socket() from C code", PLATFORM_ADVICE)
            if not SCHEDULER.owns_real_thread():
                refuse_from_any_thread(THREAD_SOCKET, NETWORK_ADVICE)
            # The machine of a Go server or an executable needs the handlers for that program.
            if LINK.name and not LINK.passed_descriptors:
                TRAPS.on_first_socket(info, context)
                return
        if name == "connect":
            path = ctypes.string_at(arguments[1] + 2) if arguments[1] else b""
            if is_system_socket(path):
                result.value = -errno.ENOENT
                return
        refuse_from_any_thread(f"the system call {name}() from C code", ADVICE[name])


@contextmanager
def _compile(architecture: Architecture, rules: Mapping[int, bytes]) -> Iterator[bytes]:
    """Yield the `sock_fprog` for the code of each call's number. It points to memory that lasts for the block."""
    cases = b"".join(when(NUMBER, number, code) for number, code in rules.items())
    program = when(ARCHITECTURE, architecture.identifier, cases) + ALLOW
    address = ctypes.cast(ctypes.c_char_p(program), ctypes.c_void_p).value
    yield struct.pack("HP", len(program) // INSTRUCTION.size, address)


def add_filter_to_all_threads(rules: Mapping[int, bytes]) -> bool:
    """Add a filter on x86-64, and return whether the kernel accepted it."""
    with _compile(ARCHITECTURES["x86_64"], rules) as program:
        return bool(_libc.syscall(X86_SECCOMP_CALL, SET_MODE_FILTER, FILTER_FLAG_TSYNC, program) == 0)


def set_handler(address: int) -> None:
    """Make a C function handle the traps. While it waits, destructors and new threads may be trapped too."""
    if os.uname().machine == "x86_64":
        address = c_syncs.wrap_handler(address) or address
    _libc.sigaction(SIGSYS, struct.pack("P128xiP", address, SA_SIGINFO | SA_NODEFER, 0), None)


def _prctl(option: int, value: int, pointer: bytes | None = None) -> bool:
    return bool(_libc.prctl(option, ctypes.c_ulong(value), pointer, None, None) == 0)


def _end_with_parent() -> None:
    _prctl(PR_SET_PDEATHSIG, SIGKILL)


def _note_missing() -> None:
    LINK.emit("approximated", "seccomp is not available here, so connections and processes from C code go undetected")


def install() -> None:
    architecture = None
    if sys.platform == "linux":
        _end_with_parent()
        LINK.at_boot.append(_end_with_parent)
        architecture = ARCHITECTURES.get(os.uname().machine) if sys.maxsize > 1 << 32 else None
    filters = architecture and _Filters(architecture)
    if filters and filters.confine_server():
        TRAPS.has_c_sockets = architecture is ARCHITECTURES["x86_64"]
        TRAPS.handle_other = filters.on_trap
        LINK.at_boot.append(filters.confine_machine)
    else:
        LINK.at_boot.append(_note_missing)
