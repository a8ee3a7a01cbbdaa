"""Loads an ELF executable as Linux would, but at fixed addresses, with a seeded AT_RANDOM, and without a vDSO."""

from __future__ import annotations

import os
import struct
from collections.abc import Sequence
from mmap import MAP_ANONYMOUS, MAP_PRIVATE, PAGESIZE, PROT_EXEC, PROT_READ, PROT_WRITE
from typing import Final, NamedTuple

from ..link import LINK
from ..linux.memory_maps import MAP_FIXED, place
from ..linux.paths import to_virtual
from ..linux.process import PROCESS
from ..linux.system import STACK_BYTES, USER_ID
from .clocks import TICKS_PER_SECOND
from .frames import REGISTERS, RSP, STUB, WORD

FILE_HEADER: Final = struct.Struct("<16xH6xQQ16xH")
PROGRAM_HEADER: Final = struct.Struct("<IIQQ8xQQQ")
ET_DYN: Final = 3
PT_LOAD: Final = 1
PT_INTERP: Final = 3
PT_GNU_STACK: Final = 0x6474E551
PROTECTIONS: Final = {1: PROT_EXEC, 2: PROT_WRITE, 4: PROT_READ}
"""The protection for each flag of a segment."""

STACK_GAP_BYTES: Final = 1 << 20
"""The unmapped space below the stack, which turns an overflow into a fault."""

STACK_ALIGNMENT: Final = 16
RANDOM_BYTES: Final = 16
FIXED: Final = MAP_PRIVATE | MAP_FIXED


class _Segment(NamedTuple):
    kind: int
    flags: int
    offset: int
    address: int
    file_size: int
    size: int
    alignment: int

    @property
    def protection(self) -> int:
        return sum(protection for flag, protection in PROTECTIONS.items() if self.flags & flag)


class Image:
    """An ELF file in the server's memory.

    Attributes:
        base: The difference between addresses in memory and those in the file.
        addresses: The memory that it occupies.
        entry, headers: The addresses of its first instruction and of its program headers.
        interpreter: The path of its dynamic linker, or "" if it is static.
    """

    def __init__(self, file: int) -> None:
        kind, entry, headers_offset, count = FILE_HEADER.unpack(os.pread(file, FILE_HEADER.size, 0))
        headers = os.pread(file, count * PROGRAM_HEADER.size, headers_offset)
        segments = [_Segment(*fields) for fields in PROGRAM_HEADER.iter_unpack(headers)]
        loaded = [each for each in segments if each.kind == PT_LOAD]
        if not loaded or max(each.offset + each.file_size for each in loaded) > os.fstat(file).st_size:
            raise ValueError
        end = max(each.address + each.size for each in loaded)
        self.base = 0
        if kind == ET_DYN:
            alignment = max(PAGESIZE, *(each.alignment for each in loaded))
            self.base = place(end + alignment)
            self.base += -self.base % alignment
        self.addresses = range(self.base + loaded[0].address, self.base + end)
        self.entry: int = self.base + entry
        self.header_count: int = count
        self.headers = 0
        self.interpreter = ""
        self.stack_protection = PROT_READ | PROT_WRITE

        lent = PROCESS.lend(file)
        for segment in segments:
            if segment.kind == PT_INTERP:
                self.interpreter = os.fsdecode(os.pread(file, segment.file_size, segment.offset).partition(b"\0")[0])
            elif segment.kind == PT_GNU_STACK:
                self.stack_protection |= segment.protection
            elif segment.kind == PT_LOAD:
                self._map(segment, lent)
                if 0 <= headers_offset - segment.offset < segment.file_size:
                    self.headers = self.base + segment.address + headers_offset - segment.offset
        PROCESS.execute("close", lent)

    def _map(self, segment: _Segment, lent: int) -> None:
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


def load(path: str, words: Sequence[str], variables: Sequence[str]) -> Image:
    """Load a program, set the registers for its start, and return its image."""
    program = _load_file(path)
    entry = program.entry
    linker_base = 0
    if program.interpreter:
        linker = _load_file(program.interpreter)
        entry = linker.entry
        linker_base = linker.base

    stack = _Stack(program.stack_protection)
    (name,) = stack.push_texts([to_virtual(path)])
    texts = stack.push_texts([*words, *variables])
    auxiliary = [
        *(3, program.headers),  # AT_PHDR
        *(4, PROGRAM_HEADER.size),  # AT_PHENT
        *(5, program.header_count),  # AT_PHNUM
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
        *(31, name),  # AT_EXECFN
        *(0, 0),  # AT_NULL
    ]
    vector = [len(words), *texts[: len(words)], 0, *texts[len(words) :], 0, *auxiliary]

    frame = STUB.read_frame()
    frame[REGISTERS:RSP] = bytes(RSP - REGISTERS)  # they have addresses of the stub's own stack, which are random
    frame.enter(entry, stack.push(b"".join(map(WORD.pack, vector))))
    STUB.write_frame(frame)
    return program


def _load_file(path: str) -> Image:
    try:
        file = os.open(path, os.O_RDONLY)
        image = Image(file)
    except OSError as error:
        LINK.end("refused", f"cannot load {path}: {error.strerror}; check that the server runs on this computer")
    except (ValueError, OverflowError, MemoryError, struct.error):
        LINK.end("refused", f"cannot load {path}: it is not a complete executable; build or install it again")
    os.close(file)
    return image


class _Stack:
    """The stack of the main thread."""

    def __init__(self, protection: int) -> None:
        bottom = place(STACK_GAP_BYTES + STACK_BYTES) + STACK_GAP_BYTES
        PROCESS.execute("mmap", bottom, STACK_BYTES, protection, FIXED | MAP_ANONYMOUS, -1, 0)
        self._top = bottom + STACK_BYTES
        PROCESS.stack_end = self._top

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
