"""Loads an ELF executable as Linux would, but at fixed addresses, with a seeded AT_RANDOM, and without a vDSO."""

from __future__ import annotations

import os
import struct
from collections.abc import Sequence
from mmap import MAP_ANONYMOUS, MAP_PRIVATE, PAGESIZE, PROT_EXEC, PROT_READ, PROT_WRITE
from typing import Final, NamedTuple

from .. import originals
from ..link import LINK
from ..linux.memory_maps import END_ADDRESS, MAP_FIXED, place
from ..linux.process import PROCESS, Program
from ..linux.system import STACK_BYTES, USER_ID
from ..network.descriptors import os_error
from ..paths import path_of
from .clocks import TICKS_PER_SECOND
from .frames import REGISTERS, RSP, STUB, WORD

FILE_HEADER: Final = struct.Struct("<5s11xHH4xQQ16xH")
PROGRAM_HEADER: Final = struct.Struct("<IIQQ8xQQQ")
ELF_64: Final = b"\x7fELF\x02"
EM_X86_64: Final = 62
ET_EXEC: Final = 2
ET_DYN: Final = 3
PT_LOAD: Final = 1
PT_INTERP: Final = 3
PT_GNU_STACK: Final = 0x6474E551
PROTECTIONS: Final = {1: PROT_EXEC, 2: PROT_WRITE, 4: PROT_READ}
"""The protection for each flag of a segment."""

STACK_GAP_BYTES: Final = 1 << 20
"""The unmapped space below the stack, which turns an overflow into a fault."""

NAMELESS_PATH: Final = "/memfd:program (deleted)"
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


class ElfFile:
    """An open executable or dynamic linker. Creating one raises the given error unless it is complete and for x86-64.

    Attributes:
        loaded: The segments that are mapped into memory.
        end: The address after them, as the file gives it.
        interpreter: The path of its dynamic linker, or "" if it is static.
    """

    def __init__(self, descriptor: int, error: int) -> None:
        self.descriptor = descriptor
        try:
            self._read_headers()
        except (OSError, ValueError, OverflowError, MemoryError, struct.error):
            raise os_error(error) from None

    def _read_headers(self) -> None:
        header = os.pread(self.descriptor, FILE_HEADER.size, 0)
        magic, kind, machine, entry, headers_offset, count = FILE_HEADER.unpack(header)
        if magic != ELF_64 or machine != EM_X86_64 or kind not in {ET_EXEC, ET_DYN}:
            raise ValueError
        self.is_relocatable: bool = kind == ET_DYN
        self.entry: int = entry
        self.headers_offset: int = headers_offset
        self.header_count: int = count

        headers = os.pread(self.descriptor, count * PROGRAM_HEADER.size, headers_offset)
        segments = [_Segment(*fields) for fields in PROGRAM_HEADER.iter_unpack(headers)]
        self.loaded = [each for each in segments if each.kind == PT_LOAD]
        self.end = max(each.address + each.size for each in self.loaded)
        file_end = max(each.offset + each.file_size for each in self.loaded)
        if self.end > END_ADDRESS or file_end > originals.fstat(self.descriptor).st_size:
            raise ValueError
        self.interpreter = ""
        self.stack_protection = PROT_READ | PROT_WRITE
        for segment in segments:
            if segment.kind == PT_INTERP:
                text = os.pread(self.descriptor, segment.file_size, segment.offset)
                self.interpreter = os.fsdecode(text.partition(b"\0")[0])
            elif segment.kind == PT_GNU_STACK:
                self.stack_protection |= segment.protection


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


def _lend_code(descriptor: int) -> int:
    """Lend a file to the server, or a copy if its file system forbids running it. In a container, /dev/shm does."""
    if not os.fstatvfs(descriptor).f_flag & os.ST_NOEXEC:
        return PROCESS.lend(descriptor)
    copy = os.memfd_create("program")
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
    except (ValueError, OverflowError, MemoryError, struct.error):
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
