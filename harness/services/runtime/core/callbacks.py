"""Makes Python functions callable from C code in any state of the interpreter.

A plain ctypes callback destroys an exception that is being raised. That is common here: psycopg2 closes a connection
when an exception removes its last reference. A few machine instructions therefore set the exception aside first.
"""

from __future__ import annotations

import ctypes
from collections.abc import Callable
from functools import partial
from typing import Any, Final

from .c_calls import call_from_c
from .link import LINK
from .machine_code import load_code

CALLBACK: Final = ctypes.CFUNCTYPE(ctypes.c_long, ctypes.POINTER(ctypes.c_long))

_callbacks: Final[list[object]] = []
"""C code may call them as long as the process lives."""


def address_of(function: Any) -> int:
    """Return the address of a ctypes function."""
    return ctypes.cast(function, ctypes.c_void_p).value or 0


def try_make_callback(function: Callable[..., int | None]) -> int:
    """Return the address of a C function that calls `function`, which may return None for 0.

    The address is 0 if the system allows no such code. Each argument is a whole register, so the upper half of an `int`
    is undefined.
    """
    count = function.__code__.co_argcount

    def call(registers: Any) -> int | None:
        try:
            return function(*registers[:count])
        except BaseException as error:  # noqa: BLE001  # it cannot pass through the C code
            LINK.fail(error)

    callback = CALLBACK(partial(call_from_c, call))
    _callbacks.append(callback)
    return load_code(_assemble(callback))


def _assemble(callback: Any) -> bytes:
    """Return an x86-64 function that passes the array of its arguments to `callback`, with no exception set.

    Its frame holds the three parts of the exception at 0, the state of the GIL at 24, and the result at 32.
    """

    def call(function: Any) -> str:
        return f"48b8 {address_of(function).to_bytes(8, 'little').hex()} ffd0"  # mov rax, function; call rax

    instructions = (
        "4151 4150 51 52 56 57",  # push r9, r8, rcx, rdx, rsi, rdi
        "4883ec28",  # sub rsp, 40
        call(ctypes.pythonapi.PyGILState_Ensure),
        "89442418",  # mov [rsp+24], eax
        "4889e7 488d742408 488d542410",  # mov rdi, rsp; lea rsi, [rsp+8]; lea rdx, [rsp+16]
        call(ctypes.pythonapi.PyErr_Fetch),
        "488d7c2428",  # lea rdi, [rsp+40]
        call(callback),
        "4889442420",  # mov [rsp+32], rax
        "488b3c24 488b742408 488b542410",  # mov rdi, [rsp]; mov rsi, [rsp+8]; mov rdx, [rsp+16]
        call(ctypes.pythonapi.PyErr_Restore),
        "8b7c2418",  # mov edi, [rsp+24]
        call(ctypes.pythonapi.PyGILState_Release),
        "488b442420",  # mov rax, [rsp+32]
        "4883c458 c3",  # add rsp, 88; ret
    )
    return bytes.fromhex(" ".join(instructions))
