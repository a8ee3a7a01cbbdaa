"""Replaces the functions through which libpq and its Python drivers would depend on the real computer."""

from __future__ import annotations

import _socket
import ctypes
import os
import struct
from collections.abc import Callable
from ctypes import c_int, c_long, c_void_p
from errno import EBUSY, ERANGE
from functools import cache
from pathlib import Path
from typing import Any, Final

from ...disks.tree import HOME
from ..core.callbacks import address_of
from ..core.errors import OR_AS_EXECUTABLE, refuse, refusing
from ..core.link import LINK
from ..core.scheduler import SCHEDULER, step, wait
from ..guards.refusals import NETWORK_ADVICE
from ..linux.system import USER_ID
from ..linux.waits import MICROSECOND_NS, SECOND_NS
from .callbacks import LIBC, make_callback
from .shared_objects import find_library, list_imports, redirect

WALL_CLOCKS: Final = frozenset({0, 5})  # CLOCK_REALTIME and CLOCK_REALTIME_COARSE
GSS_S_NO_CRED: Final = 7 << 16

TLS_ADVICE: Final = "its bytes differ in every run, so connect with sslmode=disable" + OR_AS_EXECUTABLE

UNSIMULATED: Final = (
    *("pthread_create", "clock_gettime", "gettimeofday", "time", "getaddrinfo", "gethostbyname", "gethostbyname_r"),
    *("getrandom", "getentropy", "arc4random", "arc4random_buf", "RAND_bytes", "SSL_new", "gnutls_init"),
    *("select", "pselect", "ppoll", "epoll_ctl"),
)
"""The functions that keep a library from opening a socket, unless they are replaced in it."""

_adapted: Final[set[str]] = set()


def _pack(layout: str, address: int, *values: int) -> None:
    if address:
        data = struct.pack(layout, *values)
        ctypes.memmove(address, data, len(data))


def _clock_gettime(clock: int, address: int) -> None:
    now_ns = step()
    now_ns += LINK.wall_offset_ns if c_int(clock).value in WALL_CLOCKS else LINK.uptime_ns
    _pack("qq", address, *divmod(now_ns, SECOND_NS))


def _gettimeofday(address: int) -> None:
    seconds, nanoseconds = divmod(step() + LINK.wall_offset_ns, SECOND_NS)
    _pack("qq", address, seconds, nanoseconds // MICROSECOND_NS)


def _time(address: int) -> int:
    seconds = (step() + LINK.wall_offset_ns) // SECOND_NS
    _pack("q", address, seconds)
    return seconds


def _getaddrinfo(host: int, service: int, hints: int, result: int) -> int:
    """Resolve the name in the simulation. libc then builds the result from the address, which needs no lookup."""
    name = os.fsdecode(ctypes.string_at(host)) if host else "localhost"
    flags = c_int.from_address(hints).value if hints else 0
    try:
        address = _socket.getaddrinfo(name, 0, flags=flags)[0][4][0]
    except _socket.gaierror as error:
        return error.errno or _socket.EAI_NONAME
    return int(LIBC.getaddrinfo(str(address).encode(), c_void_p(service), c_void_p(hints), c_void_p(result)))


def _getpwuid_r(_user: int, entry: int, buffer: int, size: int, result: int) -> int:
    """Describe the user that executables have. libpq takes its default user name and `~/.pgpass` from here."""
    name = b"upheld\0"
    strings = name + os.fsencode(LINK.folder + HOME) + b"\0"
    if len(strings) > size:
        return ERANGE
    ctypes.memmove(buffer, strings, len(strings))
    home = buffer + len(name)
    empty = home - 1
    _pack("PPIIPPP", entry, buffer, empty, USER_ID, USER_ID, empty, home, empty)
    _pack("P", result, entry)
    return 0


def _lock_mutex(address: int) -> int:
    """Wait in the scheduler, since psycopg2 holds the mutex of a connection while it waits for the server."""
    mutex = c_void_p(address)

    def is_free() -> bool:
        return not LIBC.pthread_mutex_trylock(mutex) and not LIBC.pthread_mutex_unlock(mutex)

    while (error := LIBC.pthread_mutex_trylock(mutex)) == EBUSY:
        if SCHEDULER.is_frozen:  # the C code would ignore an error
            refuse("waiting for a driver's lock in an invariant or the debugger", "use a connection that is idle")
        wait(is_free)
    return int(error)


def _find_no_credentials(minor_status: int) -> int:
    """Hide the real user's Kerberos tickets, with which libpq would ask for encryption by default."""
    _pack("I", minor_status, 0)
    return GSS_S_NO_CRED


def _draw_bytes(address: int, size: int) -> int:
    """Draw the nonce of SCRAM and the order of `load_balance_hosts` from the seed, and not from OpenSSL."""
    data = os.urandom(c_int(size).value)
    ctypes.memmove(address, data, len(data))
    return 1


REPLACEMENTS: Final[dict[str, Callable[..., int | None]]] = {
    "clock_gettime": _clock_gettime,
    "gettimeofday": _gettimeofday,
    "time": _time,
    "getaddrinfo": _getaddrinfo,
    "getpwuid_r": _getpwuid_r,
    "pthread_mutex_lock": _lock_mutex,
    "gss_acquire_cred": _find_no_credentials,
    "gss_init_sec_context": refusing("GSSAPI authentication", "use a password"),
    "RAND_bytes": _draw_bytes,
    **dict.fromkeys(("SSL_CTX_new", "SSL_new"), refusing("a TLS handshake in libpq", TLS_ADVICE)),
}


@cache
def _callback_for(name: str) -> int:
    return make_callback(REPLACEMENTS[name])


def adapt_driver(module: Any) -> None:
    """Replace the functions in an extension module and its libpq, or in the libpq that psycopg has loaded by ctypes."""
    library = getattr(module, "pq", None)
    if not isinstance(library, ctypes.CDLL):
        library = ctypes.CDLL(module.__file__)
        _adapt(module.__file__)
    if connect := getattr(library, "PQconnectStart", None):  # a static libpq may be hidden in the extension
        _adapt(find_library(address_of(connect)))


def _adapt(path: str) -> None:
    _adapted.add(path)
    for name in REPLACEMENTS:
        if name in list_imports(path):
            redirect(path, name, _callback_for(name))


def check_caller(stack_pointer: int) -> None:
    """Refuse a trapped `socket` call, unless the library that made it can be simulated."""
    # The function in libc has no frame, so its return address is on top of the stack.
    path = find_library(c_long.from_address(stack_pointer).value)
    interpreter = find_library(address_of(ctypes.pythonapi.PyErr_Fetch))
    if path == interpreter or Path(path).name.startswith("libffi"):  # ctypes calls from one of these
        return
    if path in {"", find_library(address_of(LIBC.socket))}:  # as for a DNS query
        refuse("the system call socket() from C code", NETWORK_ADVICE)
    for name in UNSIMULATED:
        is_replaced = path in _adapted and name in REPLACEMENTS
        if name in list_imports(path) and not is_replaced:
            refuse(f"the system call socket() from {Path(path).name}, which also uses {name}(),", NETWORK_ADVICE)
