"""Loads an executable as Linux would, but at fixed addresses, with seeded AT_RANDOM, and without a vDSO."""

from __future__ import annotations

import os
import struct
from collections.abc import Sequence
from errno import EEXIST
from mmap import MAP_ANONYMOUS, MAP_PRIVATE, PAGESIZE

from ..linux import memory_maps
from ..linux.dispatch import EXECUTABLE, GO, refuse_feature, system_call
from ..linux.process import PROCESS
from ..linux.system import USER_ID

MAP_FIXED, MAP_FIXED_NOREPLACE = 0x10, 0x100000
PT_LOAD, PT_INTERP, ET_DYN = 1, 3, 3
STACK_BYTES = 8 << 20


def _map_image(path: str) -> tuple[int, int, int, int, str]:
    """Return the base, the entry, the address and number of the program headers, and the interpreter."""
    file = os.open(path, os.O_RDONLY)
    kind, entry, table, count = struct.unpack("<16xH6xQQ16xH", os.pread(file, 58, 0))
    headers = list(struct.iter_unpack("<IIQQ8xQQ8x", os.pread(file, 56 * count, table)))
    loads = [each[1:] for each in headers if each[0] == PT_LOAD]
    base = memory_maps.place(loads[-1][2] + loads[-1][4]) if kind == ET_DYN else 0
    lent, fixed, table_address = PROCESS.lend(file), MAP_PRIVATE | MAP_FIXED, 0
    for access, offset, address, stored, size in loads:
        protection, skew, address = access >> 2 | access & 2 | (access & 1) << 2, address % PAGESIZE, base + address
        PROCESS.execute("mmap", address - skew, size + skew, protection, fixed | MAP_ANONYMOUS, -1, 0)
        if stored:
            PROCESS.execute("mmap", address - skew, stored + skew, protection, fixed, lent, offset - skew)
        if size > stored:
            PROCESS.write(address + stored, bytes(-(address + stored) % PAGESIZE))
        if offset <= table < offset + stored:
            table_address = address + table - offset
    PROCESS.execute("close", lent)
    interpreter = next((os.pread(file, each[4] - 1, each[2]).decode() for each in headers if each[0] == PT_INTERP), "")
    os.close(file)
    return base, base + entry, table_address, count, interpreter


def load(path: str, words: Sequence[str], variables: Sequence[str]) -> tuple[int, int]:
    """Return the first instruction and the stack pointer."""
    _, entry, table, count, interpreter = _map_image(path)
    base, start = _map_image(interpreter)[:2] if interpreter else (0, entry)
    texts = [os.urandom(16), *(os.fsencode(each) + b"\0" for each in (*words, *variables))]
    address = memory_maps.map_memory(0, STACK_BYTES, 3, MAP_PRIVATE | MAP_ANONYMOUS, -1, 0) + STACK_BYTES - sum(map(len, texts))
    PROCESS.write(address, b"".join(texts))
    pointers = [address + sum(map(len, texts[:index])) for index in range(1, len(texts))]
    auxiliary = {3: table, 4: 56, 5: count, 6: PAGESIZE, 7: base, 9: entry, 17: 100, 23: 0, 25: address}
    auxiliary |= {**dict.fromkeys(range(11, 15), USER_ID), 31: pointers[0], 0: 0}
    stack = [len(words), *pointers[: len(words)], 0, *pointers[len(words) :], 0, *sum(auxiliary.items(), ())]
    address = (address - 8 * len(stack)) & -16
    PROCESS.pack(f"{len(stack)}Q", address, *stack)
    return start, address
