"""A vDSO, through which a program reads the stub's clocks without the cost of a trap.

It is the smallest shared library that runtimes accept. Some of them require versioned symbols, and some that the code
lies within the library, so each function is a jump to the stub. The times are the same as those of the system calls.
"""

from __future__ import annotations

import os
import struct
from mmap import MAP_PRIVATE, PAGESIZE, PROT_EXEC, PROT_READ
from typing import Final

from ...description.program_files import ET_DYN, PROGRAM_HEADER, PT_LOAD
from ..core import originals
from ..linux.memory_files import create_memory_file
from ..linux.memory_maps import END_ADDRESS, MAP_FIXED
from ..linux.process import PROCESS
from ..linux.table import NUMBERS
from .frames import STUB

VDSO_ADDRESS: Final = END_ADDRESS
"""The program can map nothing here, and `execve` leaves it in place."""

CALLS: Final = ("clock_gettime", "gettimeofday", "time")
LIBRARY: Final = "linux-vdso.so.1"
VERSIONS: Final = {LIBRARY: 0xDEEBFA1, "LINUX_2.6": 0x3AE75F6}
"""The name and the ELF hash of the library's own version, and of that of its functions."""

FILE_HEADER: Final = struct.Struct("<16sHHIQQQIHHH6x")
IDENTIFICATION: Final = b"\x7fELF\x02\x01\x01"  # 64 bits, little-endian, version 1
SYMBOL: Final = struct.Struct("<IBxHQQ")
VERSION: Final = struct.Struct("<4H3II4x")  # a definition, followed by its name
VERSION_NAME_OFFSET: Final = 20
GLOBAL_FUNCTION: Final = 0x12
EM_X86_64: Final = 62
PT_DYNAMIC: Final = 2
PF_X: Final = 1
PF_R: Final = 4
SEGMENTS: Final = 2


class _Library(bytearray):
    def add(self, data: bytes) -> int:
        """Append aligned data, and return its address within the library."""
        self.extend(bytes(-len(self) % 16))
        self.extend(data)
        return len(self) - len(data)


def map_vdso() -> None:
    """Map the library into the first process, from which all others inherit it."""
    descriptor = create_memory_file("vdso")
    originals.write(descriptor, _build_library())
    lent = PROCESS.lend(descriptor)
    PROCESS.execute("mmap", VDSO_ADDRESS, PAGESIZE, PROT_READ | PROT_EXEC, MAP_PRIVATE | MAP_FIXED, lent, 0)
    PROCESS.execute("close", lent)
    os.close(descriptor)


def _build_library() -> bytes:
    library = _Library(FILE_HEADER.size + SEGMENTS * PROGRAM_HEADER.size)
    dynamic = _add_tables(library)
    start = library.add(dynamic)
    headers = FILE_HEADER.pack(
        *(IDENTIFICATION, ET_DYN, EM_X86_64, 1),
        *(0, FILE_HEADER.size, 0, 0),  # the entry, the program headers, the sections and the flags
        *(FILE_HEADER.size, PROGRAM_HEADER.size, SEGMENTS),
    )
    headers += PROGRAM_HEADER.pack(PT_LOAD, PF_R | PF_X, 0, 0, len(library), len(library), PAGESIZE)
    headers += PROGRAM_HEADER.pack(PT_DYNAMIC, PF_R, start, start, len(dynamic), len(dynamic), 8)
    return headers + library[len(headers) :]


def _add_tables(library: _Library) -> bytes:
    """Add the functions and what describes them, and return the dynamic section."""
    names = "\0".join(["", *VERSIONS, *(f"__vdso_{call}" for call in CALLS), ""])
    symbols = bytes(SYMBOL.size)
    for call in CALLS:
        code = b"\xba" + NUMBERS[call].to_bytes(4, "little")  # mov $number, %edx
        code += b"\x48\xb8" + STUB.clock_function.to_bytes(8, "little")  # mov $function, %rax
        code += b"\xff\xe0"  # jmp *%rax
        symbols += SYMBOL.pack(names.index(f"__vdso_{call}"), GLOBAL_FUNCTION, 1, library.add(code), len(code))

    versions = b""
    for number, (name, hashed) in enumerate(VERSIONS.items(), 1):
        is_base = name == LIBRARY
        following = VERSION.size if is_base else 0
        versions += VERSION.pack(1, is_base, number, 1, hashed, VERSION_NAME_OFFSET, following, names.index(name))

    # The hash table has one bucket, whose chain leads from the last symbol to the first.
    count = len(CALLS)
    hash_table = struct.pack(f"<{4 + count}I", 1, 1 + count, count, 0, *range(count))
    symbol_versions = struct.pack(f"<{1 + count}H", 0, *[len(VERSIONS)] * count)
    entries = [
        *(4, library.add(hash_table)),  # DT_HASH
        *(5, library.add(names.encode())),  # DT_STRTAB
        *(6, library.add(symbols)),  # DT_SYMTAB
        *(10, len(names)),  # DT_STRSZ
        *(11, SYMBOL.size),  # DT_SYMENT
        *(14, names.index(LIBRARY)),  # DT_SONAME
        *(0x6FFF_FFF0, library.add(symbol_versions)),  # DT_VERSYM
        *(0x6FFF_FFFC, library.add(versions)),  # DT_VERDEF
        *(0x6FFF_FFFD, len(VERSIONS)),  # DT_VERDEFNUM
        *(0, 0),  # DT_NULL
    ]
    return struct.pack(f"<{len(entries)}Q", *entries)
