"""Finds the loaded ELF objects, and the slots of the global offset table through which each calls other libraries."""

from __future__ import annotations

import ctypes
import os
import struct
from functools import cache
from itertools import count
from mmap import PROT_READ, PROT_WRITE
from typing import Any, Final

from .callbacks import LIBC, protect

# From elf.h and dlfcn.h.
DT_NULL, DT_PLTRELSZ, DT_STRTAB, DT_SYMTAB, DT_RELA, DT_RELASZ, DT_JMPREL = 0, 2, 5, 6, 7, 8, 23
R_X86_64_GLOB_DAT, R_X86_64_JUMP_SLOT = 6, 7
RTLD_DI_LINKMAP: Final = 2
SYMBOL_BYTES: Final = 24
DYNAMIC_ENTRY_BYTES: Final = 16


def _unpack(layout: str, address: int) -> tuple[Any, ...]:
    return struct.unpack(layout, ctypes.string_at(address, struct.calcsize(layout)))


def find_library(address: int) -> str:
    """Return the path of the object that contains an address, or "" if there is none."""
    info = (ctypes.c_char_p * 4)()  # `Dl_info`, which begins with the path
    LIBC.dladdr(ctypes.c_void_p(address), info)
    return os.fsdecode(info[0] or b"")


@cache
def list_imports(path: str) -> dict[str, list[int]]:
    """Return the addresses of the slots of each symbol that a loaded library imports."""
    link_map = ctypes.c_void_p()
    LIBC.dlinfo(ctypes.c_void_p(ctypes.CDLL(path)._handle), RTLD_DI_LINKMAP, ctypes.byref(link_map))
    base, _, dynamic_section = _unpack("PPP", link_map.value or 0)
    entries: dict[int, int] = {}
    for address in count(dynamic_section, DYNAMIC_ENTRY_BYTES):
        tag, value = _unpack("qQ", address)
        if tag == DT_NULL:
            break
        entries[tag] = value

    def locate(tag: int) -> int:
        return entries[tag] if entries[tag] >= base else int(base + entries[tag])  # glibc has added the base, musl not

    slots: dict[str, list[int]] = {}
    for table, size in ((DT_JMPREL, DT_PLTRELSZ), (DT_RELA, DT_RELASZ)):
        relocations = ctypes.string_at(locate(table), entries[size]) if table in entries else b""
        for offset, kind, symbol in struct.iter_unpack("QII8x", relocations):
            if kind in {R_X86_64_GLOB_DAT, R_X86_64_JUMP_SLOT}:
                (name_offset,) = _unpack("I", locate(DT_SYMTAB) + symbol * SYMBOL_BYTES)
                name = os.fsdecode(ctypes.string_at(locate(DT_STRTAB) + name_offset))
                slots.setdefault(name, []).append(base + offset)
    return slots


def redirect(path: str, name: str, target: int) -> None:
    """Make a library call the address `target` in place of an imported function."""
    for slot in list_imports(path)[name]:
        protect(slot, PROT_READ | PROT_WRITE)  # the linker may have made it read-only
        ctypes.c_void_p.from_address(slot).value = target
