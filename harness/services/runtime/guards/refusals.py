"""Refuses the parts of the standard library that would leave the simulation: processes, real sockets and timers, and TLS."""

from __future__ import annotations

import _posixsubprocess
import errno
import os
import subprocess
import sys
from traceback import walk_stack
from typing import Final, NoReturn

from ..core.audit import on_event
from ..core.errors import OR_AS_EXECUTABLE, refuse, refusing
from ..core.patching import patch

NETWORK_ADVICE: Final = (
    "use a library that does its I/O through Python's socket or asyncio module, such as asyncpg, grpclib or httpx, "
    "or psycopg over TCP" + OR_AS_EXECUTABLE
)
PLATFORM_ADVICE: Final = (
    "sockets in C need Linux on x86-64 with seccomp, so use a library in Python, such as asyncpg, pg8000 or httpx"
)
THREAD_SOCKET: Final = "a socket in a thread that C code started"
PROCESS_ADVICE: Final = (
    "a machine is one process, so start a server with no reloader or debug mode, and with one worker that it does not "
    "fork. Give other work to a thread or another node" + OR_AS_EXECUTABLE
)
TLS_ADVICE: Final = (
    "its bytes differ in every run, so turn TLS off in the test (http:// instead of https://), or let a function "
    "stand in for an outside host" + OR_AS_EXECUTABLE
)

PROBING_MODULES: Final = frozenset({"platform", "ctypes.util", "uuid", "_osx_support"})
"""Modules that run programs to learn about the computer, and do without them if they are missing."""


def _popen(*_: object, **__: object) -> NoReturn:
    call = "Popen"
    for frame, _line in walk_stack(sys._getframe(1)):
        module = frame.f_globals.get("__name__")
        if module in PROBING_MODULES:
            raise FileNotFoundError(errno.ENOENT, os.strerror(errno.ENOENT))
        if module != "subprocess":
            break
        call = frame.f_code.co_name
    refuse(f"subprocess.{call}()", PROCESS_ADVICE)


def _system(command: object) -> int:
    """Accept the commands that only clear the terminal, which a machine does not have."""
    if command not in {"clear", "cls"}:
        refuse("os.system()", PROCESS_ADVICE)
    return 0


def _refuse_tls() -> None:
    """Refuse where a connection is handed to OpenSSL, since asyncio's handshake runs without the user's frames."""
    if ssl := sys.modules.get("ssl"):  # asyncio has imported it, unless Python was built without it
        handshake = refusing("a TLS handshake", TLS_ADVICE)
        patch(ssl.SSLContext, _wrap_socket=handshake, _wrap_bio=handshake)
        for name in ("load_verify_locations", "set_default_verify_paths"):
            patch(ssl.SSLContext, **{name: lambda *_, **__: None})


def install() -> None:
    patch(subprocess.Popen, __init__=_popen)
    patch(_posixsubprocess, fork_exec=refusing("starting a process", PROCESS_ADVICE))
    patch(os, fork=refusing("os.fork()", PROCESS_ADVICE))
    for name in ("forkpty", "execv", "execve", "posix_spawn", "posix_spawnp"):
        patch(os, **{name: refusing(f"os.{name}()", PROCESS_ADVICE)})
    patch(os, system=_system)
    for name in ("connect", "bind", "sendto"):
        on_event(f"socket.{name}", refusing(f"{name}() on a real socket", "create the socket with socket.socket()"))
    patch(os, timerfd_create=refusing("os.timerfd_create()", "use a timeout, time.sleep() or an event loop's timers"))
    patch(os, statx=refusing("os.statx()", "use os.stat()"))
    _refuse_tls()
