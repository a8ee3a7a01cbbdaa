"""Loads an ELF executable as Linux would, but at fixed addresses, with a seeded AT_RANDOM and its own vDSO."""

from __future__ import annotations

import os
import struct
from collections.abc import Sequence
from mmap import MAP_ANONYMOUS, MAP_PRIVATE, PAGESIZE
from typing import Final, NamedTuple

from ...description.program_files import PROGRAM_HEADER, ElfFile, Segment
from ..core import originals
from ..core.link import LINK
from ..core.paths import path_of
from ..linux.memory_files import create_memory_file
from ..linux.memory_maps import MAP_FIXED, place
from ..linux.process import PROCESS, Program
from ..linux.system import STACK_BYTES, USER_ID
from .clocks import TICKS_PER_SECOND
from .frames import REGISTERS, RSP, STUB, WORD
from .vdso import VDSO_ADDRESS

STACK_GAP_BYTES: Final = 1 << 20
"""The unmapped space below the stack, which turns an overflow into a fault."""

NAMELESS_PATH: Final = "/memfd:program (deleted)"
STACK_ALIGNMENT: Final = 16
RANDOM_BYTES: Final = 16
FIXED: Final = MAP_PRIVATE | MAP_FIXED


class Launch(NamedTuple):
    """The files, the name and the arguments of the executable that runs. For a script, that is its interpreter."""

    program: ElfFile
    linker: ElfFile | None
    name: str
    words: Sequence[str]


class Image:
    """An ELF file in the server's memory.

    Attributes:
        base: The difference between addresses in memory and those in the file.
        addresses: The memory that it occupies.
        entry, headers: The addresses of its first instruction and of its program headers.
    """

    def __init__(self, file: ElfFile) -> None:
        self.base = 0
        if file.is_relocatable:
            alignment = max(PAGESIZE, *(each.alignment for each in file.loaded))
            self.base = place(file.end + alignment)
            self.base += -self.base % alignment
        self.addresses = range(self.base + file.loaded[0].address, self.base + file.end)
        self.entry = self.base + file.entry
        self.headers = 0

        lent = _lend_code(file.descriptor)
        for segment in file.loaded:
            self._map(segment, lent)
            if 0 <= file.headers_offset - segment.offset < segment.file_size:
                self.headers = self.base + segment.address + file.headers_offset - segment.offset
        PROCESS.execute("close", lent)

    def _map(self, segment: Segment, lent: int) -> None:
        skew = segment.address % PAGESIZE
        start = self.base + segment.address - skew
        has_zeros = segment.size > segment.file_size
        if has_zeros:
            PROCESS.execute("mmap", start, skew + segment.size, segment.protection, FIXED | MAP_ANONYMOUS, -1, 0)
        if segment.file_size:
            size = skew + segment.file_size
            PROCESS.execute("mmap", start, size, segment.protection, FIXED, lent, segment.offset - skew)
            if has_zeros:
                PROCESS.write(start + size, bytes(-size % PAGESIZE))


def _lend_code(descriptor: int) -> int:
    """Lend a file to the server, or a copy if its file system forbids running it. In a container, /dev/shm does."""
    if not os.fstatvfs(descriptor).f_flag & os.ST_NOEXEC:
        return PROCESS.lend(descriptor)
    copy = create_memory_file("program")
    try:
        originals.write(copy, os.pread(descriptor, originals.fstat(descriptor).st_size, 0))
        return PROCESS.lend(copy)
    finally:
        os.close(copy)


def load(launch: Launch, name: str, given_path: str, variables: Sequence[str]) -> None:
    """Load a program into the empty memory of the running process, and set the registers for its start.

    `name` is for reports, and `given_path` is the path by which the program was started.
    """
    program = _load_file(launch.program)
    entry = program.entry
    linker_base = 0
    if launch.linker:
        linker = _load_file(launch.linker)
        entry = linker.entry
        linker_base = linker.base

    words = launch.words
    stack = _Stack(launch.program.stack_protection)
    (path_address,) = stack.push_texts([given_path])
    texts = stack.push_texts([*words, *variables])
    auxiliary = [
        *(3, program.headers),  # AT_PHDR
        *(4, PROGRAM_HEADER.size),  # AT_PHENT
        *(5, launch.program.header_count),  # AT_PHNUM
        *(6, PAGESIZE),  # AT_PAGESZ
        *(7, linker_base),  # AT_BASE
        *(9, program.entry),  # AT_ENTRY
        *(11, USER_ID),  # AT_UID
        *(12, USER_ID),  # AT_EUID
        *(13, USER_ID),  # AT_GID
        *(14, USER_ID),  # AT_EGID
        *(15, stack.push(b"x86_64\0")),  # AT_PLATFORM
        *(17, TICKS_PER_SECOND),  # AT_CLKTCK
        *(23, 0),  # AT_SECURE
        *(25, stack.push(os.urandom(RANDOM_BYTES))),  # AT_RANDOM
        *(31, path_address),  # AT_EXECFN
        *(33, VDSO_ADDRESS),  # AT_SYSINFO_EHDR
        *(0, 0),  # AT_NULL
    ]
    vector = [len(words), *texts[: len(words)], 0, *texts[len(words) :], 0, *auxiliary]

    frame = STUB.read_frame()
    frame[REGISTERS:RSP] = bytes(RSP - REGISTERS)  # they have addresses of the stub's own stack, which are random
    frame.enter(entry, stack.push(b"".join(map(WORD.pack, vector))))
    STUB.write_frame(frame)
    PROCESS.program = Program(
        name=name,
        path=path_of(launch.program.descriptor) or NAMELESS_PATH,
        words=words,
        image_name=launch.name,
        image=program.addresses,
        base=program.base,
        stack_end=stack.end,
    )


def _load_file(file: ElfFile) -> Image:
    path = path_of(file.descriptor)
    try:
        image = Image(file)
    except OSError as error:
        LINK.end("refused", f"cannot load {path}: {error.strerror}; check that the server runs on this computer")
    except ValueError, OverflowError, MemoryError, struct.error:
        LINK.end("refused", f"cannot load {path}: it is not a complete executable; build or install it again")
    return image


class _Stack:
    """The stack of the main thread."""

    def __init__(self, protection: int) -> None:
        bottom = place(STACK_GAP_BYTES + STACK_BYTES) + STACK_GAP_BYTES
        PROCESS.execute("mmap", bottom, STACK_BYTES, protection, FIXED | MAP_ANONYMOUS, -1, 0)
        self.end = bottom + STACK_BYTES
        self._top = self.end

    def push(self, data: bytes) -> int:
        """Push the data, and return its address."""
        self._top -= len(data)
        self._top -= self._top % STACK_ALIGNMENT
        PROCESS.write(self._top, data)
        return self._top

    def push_texts(self, texts: Sequence[str]) -> list[int]:
        """Push strings, and return their addresses. Programs that set their title need them to be adjacent."""
        encoded = [os.fsencode(text) + b"\0" for text in texts]
        addresses = [self.push(b"".join(encoded))]
        for text in encoded[:-1]:
            addresses.append(addresses[-1] + len(text))
        return addresses
