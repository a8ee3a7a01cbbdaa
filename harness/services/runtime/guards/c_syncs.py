"""Passes the syncs of C code in a Python program to the journal. The filter of `seccomp` traps them.

A filter sees only the arguments of a call. Each descriptor with `O_DSYNC`, whichever code opens or copies it, therefore
gets a number in a range of its own, where writes are trapped too. LMDB commits by such a write.

A thread that C code started cannot wait for the simulator, since Python may wait for that thread without releasing the
GIL, as when LevelDB closes. On x86-64, a few machine instructions therefore answer it at once, and enter the inode of
an `fsync` or `fdatasync` in a table. Before the process waits, it lets such threads finish their work, and makes the
files in the table durable. That may keep more than the syncs covered, which a real kernel may do too.

Any other sync that has no place in the run sets a flag, the table's first entry. The table is a mapped file, because a
thread may wake while the process waits. If a power loss finds any entry, it drops nothing; see `folders.Folder`.
"""

from __future__ import annotations

import ctypes
import os
import struct
from collections.abc import Sequence
from fcntl import F_DUPFD, F_DUPFD_CLOEXEC, F_GETFL, fcntl
from functools import cache
from io import FileIO
from typing import Any, Final

from ...disks.tree import C_SYNC_TABLE
from ..core.callbacks import address_of
from ..core.link import LINK
from ..core.machine_code import load_code, map_page
from ..core.originals import fstat, stat
from ..core.paths import is_own, own_root, path_of, real_open
from ..core.scheduler import SCHEDULER
from ..disk.c_threads import wait_until_idle
from ..disk.syncs import C_SYNCS, JOURNAL, RWF_DSYNC, RWF_SYNC, fsync, syncs_only_data, to_open_flags

SYNC, FILE_CALL = 1, 2
"""The data of the filter's results, which the handler gets as `si_errno`. Only the second kind is also made for real."""

REPEATED: Final = 0x5EC0_CA11
"""The upper half of the sixth argument when the handler makes a call. No trapped call uses it, so it tells the filter."""

SYNCHRONOUS: Final = range(896, 1024)
"""The descriptors for files with `O_DSYNC`. The length is a power of 2 that divides the start."""

OPENS: Final = ("open", "openat", "openat2", "dup", "fcntl")
"""The calls that return a new descriptor, and do not choose its number."""

COPIES: Final = ("dup", "dup2", "dup3", "fcntl")
WRITES: Final = {
    **dict.fromkeys(("write", "pwrite64", "writev", "pwritev", "pwritev2", "sendfile"), 0),
    **dict.fromkeys(("copy_file_range", "splice"), 2),
}
"""For each call, the index of the argument that it writes to."""

MS_SYNC: Final = 4
TABLE_LENGTH: Final = 512

_libc: Final[Any] = ctypes.CDLL(None, use_errno=True)
_table: Final = (ctypes.c_uint64 * TABLE_LENGTH).from_address(map_page())
_flag: Final = ctypes.c_bool.from_buffer(_table)


def follow() -> None:
    """Tell the journal and the machine's folder that the syncs of C code are trapped from now on."""
    with FileIO(real_open(own_root() + C_SYNC_TABLE, os.O_RDWR | os.O_CREAT, 0o600), "r+") as file:
        if not file.read():  # an earlier process may have left entries
            _libc.write(file.fileno(), _table, ctypes.sizeof(_table))
        map_page(ctypes.addressof(_table), file.fileno())
    JOURNAL.follows_c_code = True
    LINK.before_wait.append(_take_thread_syncs)


def _take_thread_syncs() -> None:
    """Move the entries of the table to the journal."""
    wait_until_idle()
    if bytes(_table) == bytes(ctypes.sizeof(_table)) or _flag.value:
        return
    inodes = set()
    for index in range(1, TABLE_LENGTH):
        if inode := _table[index]:
            inodes.add(inode)
            _table[index] = 0
    try:
        JOURNAL.sync_at_once(inodes)
    except OSError:  # a thread has woken, and renamed a file
        _flag.value = True


def answer(name: str, number: int, arguments: Sequence[int]) -> int:
    """Make a trapped call, and return its result or a negative error number."""
    if SCHEDULER.is_frozen or not SCHEDULER.owns_real_thread():
        _flag.value = True
        return 0 if name in C_SYNCS else _repeat(number, arguments)
    try:
        if name in C_SYNCS:
            _report_first_sync()
            return _sync(name, number, arguments)
        result = _repeat(number, arguments)
        if result < 0:
            return result
        if name in OPENS:
            return _move_if_synchronous(result)
        if name in WRITES:
            _sync_written(name, arguments)
        elif name not in COPIES or _escapes_trap(result):
            _flag.value = True
    except OSError as error:
        return -(error.errno or 0)
    return result


@cache
def _report_first_sync() -> None:
    LINK.emit("synced_in_c")


def _repeat(number: int, arguments: Sequence[int]) -> int:
    last = REPEATED << 32 | arguments[5] & 0xFFFF_FFFF
    result: int = _libc.syscall(*map(ctypes.c_long, (number, *arguments[:5], last)))
    return -ctypes.get_errno() if result < 0 else result


def _sync(name: str, number: int, arguments: Sequence[int]) -> int:
    if name == "msync":
        address, length, flags = arguments[:3]
        if error := _repeat(number, (address, length, flags & ~MS_SYNC, 0, 0, 0)):  # this only checks the arguments
            return error
        if inodes := _find_mapped(address, address + length):
            for inode in inodes:
                JOURNAL.track_unseen_writes(inode)
            JOURNAL.sync(inodes, is_exclusive=True, is_data_only=True)
    elif name in {"sync", "syncfs"}:
        JOURNAL.lengths.clear()
        JOURNAL.sync(is_global=True, is_exclusive=True)
    else:
        _sync_file(ctypes.c_int(arguments[0]).value, is_data_only=name == "fdatasync")
    return 0


def _sync_file(descriptor: int, *, is_data_only: bool) -> None:
    JOURNAL.track_unseen_writes(fstat(descriptor).st_ino)
    fsync(descriptor, is_exclusive=True, is_data_only=is_data_only)  # the caller may hold a real lock


def _sync_written(name: str, arguments: Sequence[int]) -> None:
    descriptor = ctypes.c_int(arguments[WRITES[name]]).value
    flags = _sync_flags(descriptor)
    if name == "pwritev2" and arguments[5] & (RWF_DSYNC | RWF_SYNC) and is_own(path_of(descriptor)):
        flags |= to_open_flags(arguments[5])
    if flags and not JOURNAL.writer_syncs:
        _sync_file(descriptor, is_data_only=syncs_only_data(flags))


def _sync_flags(descriptor: int) -> int:
    """Return `O_SYNC` or `O_DSYNC` if one of the machine's files is open with it, and otherwise 0."""
    return fcntl(descriptor, F_GETFL) & os.O_SYNC if is_own(path_of(descriptor)) else 0


def _escapes_trap(descriptor: int) -> bool:
    return descriptor not in SYNCHRONOUS and bool(_sync_flags(descriptor))


def _move_if_synchronous(descriptor: int) -> int:
    """Return the number that the program gets for a new descriptor."""
    if not _escapes_trap(descriptor):
        return descriptor
    command = F_DUPFD if os.get_inheritable(descriptor) else F_DUPFD_CLOEXEC
    moved: int = _libc.fcntl(descriptor, command, SYNCHRONOUS.start)
    if moved not in SYNCHRONOUS:  # the range is full, or beyond `ulimit -n`
        _flag.value = True
    if moved < 0:
        return descriptor
    _libc.close(descriptor)
    return moved


def _find_mapped(start: int, end: int) -> list[int]:
    """Return the inodes of the machine's files that have a shared map among these addresses."""
    with FileIO(real_open("/proc/self/maps", os.O_RDONLY)) as file:
        lines = os.fsdecode(file.read()).splitlines()
    inodes = []
    for line in lines:
        addresses, rights, *_, path = line.split(maxsplit=5)
        low, high = (int(each, 16) for each in addresses.split("-"))
        if low < end and start < high and rights.endswith("s") and is_own(path):
            try:
                inodes.append(stat(path).st_ino)
            except OSError:  # it has lost that name, but may have or get another
                _flag.value = True
    return inodes


def wrap_handler(handler: int) -> int:
    """Return a handler of SIGSYS for x86-64, or 0 if the system allows no such code.

    It answers a thread without Python by itself, and passes everything else to `handler`.
    """

    def literal(value: int) -> str:
        return struct.pack("Q", value).hex()

    def assemble(*instructions: str) -> bytes:
        return bytes.fromhex(" ".join(instructions))

    # At first, rsi points to `siginfo_t`, and rdx to `ucontext_t`.
    repeat = assemble(
        "52 8b4618",  # push rdx; mov eax, si_syscall
        "488b7a68 488b7270 4c8b5238 4c8b4228 448b4a30",  # restore rdi, rsi, r10, r8 and r9d
        f"48b9 {literal(REPEATED << 32)} 4909c9",  # mov rcx, REPEATED << 32; or r9, rcx
        "488b9288000000 0f05 5a",  # restore rdx; syscall; pop rdx
    )
    enter = assemble(  # the zero flag says whether this has succeeded
        "56 488b7a68 4881ec90000000 4889e6",  # push rsi; restore rdi; sub rsp, sizeof(struct stat); mov rsi, rsp
        "b805000000 0f05",  # mov eax, fstat; syscall
        "488b7c2408 48837c241001",  # mov rdi, st_ino; cmp st_nlink, 1
        "488da42490000000 5e",  # lea rsp, [rsp+sizeof(struct stat)]; pop rsi
        "4883d800 750f",  # sbb rax, 0; jne to the end, because the call failed or the file has no name
        f"b9 {struct.pack('I', TABLE_LENGTH - 1).hex()}",  # mov ecx, the last index
        "31c0 f0490fb13cc8 e0f6",  # xor eax, eax; lock cmpxchg [r8+8*rcx], rdi; loopne to the xor
    )
    return load_code(
        assemble(
            "837e0400 7417",  # cmp si_errno, 0; je to the handler
            "57 56 52",  # push rdi, rsi, rdx
            f"48b8 {literal(address_of(ctypes.pythonapi.PyGILState_GetThisThreadState))} ffd0",  # call it
            "5a 5e 5f",  # pop rdx, rsi, rdi
            "4885c0 740c",  # test rax, rax; je past the handler
            f"48b8 {literal(handler)} ffe0",  # mov rax, handler; jmp rax
            f"49b8 {literal(ctypes.addressof(_table))}",  # mov r8, _table
            "8b4618 83c801 83f84b",  # mov eax, si_syscall; or eax, 1; cmp eax, fdatasync, which follows fsync
            f"75{len(enter):02x}",  # jne past the entry
            enter.hex(),
            "7404 41c60001",  # je past the next; mov byte [r8], 1
            f"31c0 837e04{SYNC:02x} 74{len(repeat):02x}",  # xor eax, eax; cmp si_errno, SYNC; je past the repeat
            repeat.hex(),
            "48898290000000 c3",  # store rax as the result; ret
        )
    )
