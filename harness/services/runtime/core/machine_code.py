"""Makes a few machine instructions executable in this process."""

from __future__ import annotations

import ctypes
from mmap import MAP_ANONYMOUS, MAP_PRIVATE, MAP_SHARED, PAGESIZE, PROT_EXEC, PROT_READ, PROT_WRITE
from typing import Any, Final

MAP_FIXED: Final = 0x10

_libc: Final[Any] = ctypes.CDLL(None)
_map_memory: Final = ctypes.CFUNCTYPE(ctypes.c_void_p, *[ctypes.c_long] * 6)(("mmap", _libc))


def map_page(address: int = 0, descriptor: int = -1) -> int:
    """Return the address of a new writable page, or share the start of a file at the address of an earlier one."""
    flags = MAP_SHARED | MAP_FIXED if address else MAP_PRIVATE | MAP_ANONYMOUS
    return int(_map_memory(address, PAGESIZE, PROT_READ | PROT_WRITE, flags, descriptor, 0))


def load_code(code: bytes) -> int:
    """Return the address of an executable copy of the code, or 0 if the system allows none."""
    address = map_page()
    ctypes.memmove(address, code, len(code))
    return address if try_protect(address, PROT_READ | PROT_EXEC) else 0


def try_protect(address: int, access: int) -> bool:
    """Set the access rights of the page that contains an address, and return whether the system allows that."""
    return not _libc.mprotect(ctypes.c_void_p(address - address % PAGESIZE), ctypes.c_size_t(PAGESIZE), access)
