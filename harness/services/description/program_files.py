"""Reads the headers of scripts and ELF executables as Linux does, for both the machine and the simulator."""

from __future__ import annotations

import os
import re
import struct
from typing import Final, NamedTuple

HEADER_BYTES: Final = 256
"""How much of a file Linux reads to decide how to run it."""

SCRIPTS_MAX: Final = 5
"""The length of the longest chain of scripts in which each is the interpreter of the one before."""

LINE: Final = re.compile(rb"#![ \t]*([^ \t\n\0]+)[ \t]*([^\n\0]*)")

FILE_HEADER: Final = struct.Struct("<5s11xHH4xQQ16xH")
PROGRAM_HEADER: Final = struct.Struct("<IIQQ8xQQQ")
ELF_64: Final = b"\x7fELF\x02"
EM_X86_64: Final = 62
ET_EXEC: Final = 2
ET_DYN: Final = 3
PT_LOAD: Final = 1
PT_INTERP: Final = 3
PT_GNU_STACK: Final = 0x6474E551
PROTECTIONS: Final = {1: 4, 2: 2, 4: 1}
"""The `PROT_` bit for each flag of a segment: executable, writable and readable."""

READ_AND_WRITE: Final = 3
"""The `PROT_` bits that every stack has."""


def parse_shebang(header: bytes) -> list[str]:
    """Return the interpreter and its argument, if it has one. Return no words if the file is not a script."""
    match = LINE.match(header)
    if not match:
        return []
    interpreter = match[1]
    argument = match[2].rstrip(b" \t")
    return [os.fsdecode(word) for word in (interpreter, argument) if word]


class Segment(NamedTuple):
    """A program header."""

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
    """An open executable or dynamic linker.

    Creating one raises `ValueError` with the problem and its remedy, unless the file is complete and for x86-64.

    Attributes:
        loaded: The segments that are mapped into memory.
        end: The address after them, as the file gives it.
        interpreter: The path of its dynamic linker, or "" if it is static.
    """

    def __init__(self, descriptor: int, size: int) -> None:
        self.descriptor = descriptor
        self._size = size
        if os.pread(descriptor, len(ELF_64) - 1, 0) != ELF_64[:-1]:
            raise ValueError("it is no Linux executable and has no #! line; name its interpreter, as in `node main.js`")
        magic, kind, machine, entry, headers_offset, count = FILE_HEADER.unpack(self._read(0, FILE_HEADER.size))
        if magic != ELF_64 or machine != EM_X86_64 or kind not in {ET_EXEC, ET_DYN}:
            raise ValueError("it is not an executable for x86-64; build it for that processor")
        self.is_relocatable: bool = kind == ET_DYN
        self.entry: int = entry
        self.headers_offset: int = headers_offset
        self.header_count: int = count

        headers = self._read(headers_offset, count * PROGRAM_HEADER.size)
        segments = [Segment(*fields) for fields in PROGRAM_HEADER.iter_unpack(headers)]
        self.loaded = [each for each in segments if each.kind == PT_LOAD]
        if not self.loaded:
            raise ValueError("it has no code; build or install it again")
        self._require_size(max(each.offset + each.file_size for each in self.loaded))
        self.end = max(each.address + each.size for each in self.loaded)
        self.interpreter = ""
        self.stack_protection = READ_AND_WRITE
        for segment in segments:
            if segment.kind == PT_INTERP:
                self.interpreter = os.fsdecode(self._read(segment.offset, segment.file_size).partition(b"\0")[0])
            elif segment.kind == PT_GNU_STACK:
                self.stack_protection |= segment.protection

    def _read(self, offset: int, size: int) -> bytes:
        self._require_size(offset + size)
        return os.pread(self.descriptor, size, offset)

    def _require_size(self, size: int) -> None:
        if size > self._size:
            raise ValueError("it is truncated; build or install it again")
