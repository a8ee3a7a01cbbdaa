"""Makes a few machine instructions executable in this process."""

from __future__ import annotations

import ctypes
from mmap import MAP_ANONYMOUS, MAP_PRIVATE, PAGESIZE, PROT_EXEC, PROT_READ, PROT_WRITE
from typing import Any, Final

_libc: Final[Any] = ctypes.CDLL(None)
_map_memory: Final = ctypes.CFUNCTYPE(ctypes.c_void_p, *[ctypes.c_long] * 6)(("mmap", _libc))


def load_code(code: bytes) -> int:
    """Return the address of an executable copy of the code, or 0 if the system allows none."""
    address: int = _map_memory(0, PAGESIZE, PROT_READ | PROT_WRITE, MAP_PRIVATE | MAP_ANONYMOUS, -1, 0)
    ctypes.memmove(address, code, len(code))
    return address if try_protect(address, PROT_READ | PROT_EXEC) else 0


def try_protect(address: int, access: int) -> bool:
    """Set the access rights of the page that contains an address, and return whether the system allows that."""
    return not _libc.mprotect(ctypes.c_void_p(address - address % PAGESIZE), ctypes.c_size_t(PAGESIZE), access)
