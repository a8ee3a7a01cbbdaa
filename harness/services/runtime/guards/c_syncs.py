"""Notices that C code in a Python program syncs a file, which the journal cannot follow. This needs Linux on x86-64.

A seccomp filter traps such a call. It may come from a thread for which Python waits without releasing the GIL, as when
RocksDB closes. A few machine instructions therefore answer it, before the signal reaches any Python code.
"""

from __future__ import annotations

import ctypes
import struct
from typing import Final

from ..core.link import LINK
from ..core.machine_code import load_code
from ..disk.syncs import JOURNAL

MARK: Final = 1
"""The data of the filter's result for a sync. The kernel passes it to the handler as `si_errno`."""

_has_synced: Final = ctypes.c_bool()


def wrap_handler(handler: int, result_offset: int) -> int:
    """Return a handler of SIGSYS that records a sync and lets it succeed, and passes any other call to `handler`.

    `result_offset` is that of the result in `ucontext_t`. The result is 0 if the system allows no such code.
    """
    code = b"".join(
        (
            b"\x83\x7e\x04" + bytes([MARK]),  # cmp dword [rsi + 4], MARK
            b"\x74\x0c",  # je past the next two instructions
            b"\x48\xb8" + struct.pack("P", handler),  # mov rax, handler
            b"\xff\xe0",  # jmp rax
            b"\x48\xb8" + struct.pack("P", ctypes.addressof(_has_synced)),  # mov rax, &_has_synced
            b"\xc6\x00\x01",  # mov byte [rax], 1
            b"\x48\xc7\x82" + struct.pack("ii", result_offset, 0),  # mov qword [rdx + result_offset], 0
            b"\xc3",  # ret
        )
    )
    return load_code(code)


def watch() -> None:
    """Tell the journal of the syncs that the handler records from now on."""

    def report() -> None:
        if _has_synced.value:
            JOURNAL.on_c_sync()

    LINK.before_wait.append(report)
