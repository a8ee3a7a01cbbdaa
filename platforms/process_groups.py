"""Starts a program so that it and its descendants can be killed together, and are killed however this process ends.

The program cannot be expected to watch its parent, so the system does it. Windows kills a job object when its last
handle closes. Linux signals a process group when a pipe closes. On macOS, a shell waits for the end of such a pipe.
"""

from __future__ import annotations

import os
import shutil
import signal
import subprocess
import sys
from collections.abc import Iterator, Mapping, Sequence
from contextlib import ExitStack, contextmanager, suppress
from pathlib import Path
from typing import IO, Any, Final

lazy import psutil

if sys.platform == "linux":
    lazy import fcntl  # an optional module, which only a user's program needs

if sys.platform == "win32":
    import ctypes
    from ctypes import wintypes

WATCHER: Final = 'read -r _; kill -s KILL -- "-$0"'
"""A script that kills a process group when its input ends."""

# From the headers of Windows.
CREATE_SUSPENDED: Final = 0x4
PROCESS_TERMINATE_AND_SET_QUOTA: Final = 0x101
JOB_OBJECT_EXTENDED_LIMIT_INFORMATION: Final = 9
JOB_OBJECT_LIMIT_KILL_ON_JOB_CLOSE: Final = 0x2000
LIMIT_FLAGS_OFFSET: Final = 16
LIMITS_BYTES: Final = 144 if sys.maxsize > 1 << 32 else 112


@contextmanager
def process_group(
    command: Sequence[str],
    *,
    folder: Path,
    environment: Mapping[str, str],
    stdin: int,
    stdout: int,
    stderr: int | IO[bytes],
    pass_fds: Sequence[int] = (),
) -> Iterator[subprocess.Popen[bytes]]:
    """Run a command in `folder`. At the end of the block, kill its group and wait for its first process.

    Raises:
        OSError: The command cannot be started.
    """
    options: dict[str, Any] = {"cwd": folder, "env": environment, "stdin": stdin, "stdout": stdout, "stderr": stderr}
    with ExitStack() as stack:
        yield _start(stack, command, options, pass_fds)


if sys.platform == "win32":

    def _start(
        stack: ExitStack, command: Sequence[str], options: dict[str, Any], pass_fds: Sequence[int]
    ) -> subprocess.Popen[bytes]:
        process = subprocess.Popen(  # noqa: S603  # the user's program
            [_find_executable(command[0], options["cwd"]), *command[1:]],
            pass_fds=pass_fds,
            creationflags=subprocess.CREATE_NEW_PROCESS_GROUP | CREATE_SUSPENDED,  # until it is in the job
            **options,
        )
        stack.callback(process.wait)
        stack.callback(process.kill)
        put_in_job(stack, process)
        psutil.Process(process.pid).resume()
        return process

    def put_in_job(stack: ExitStack, process: subprocess.Popen[bytes]) -> None:
        """Have `process`, and all that it starts from now on, killed when `stack` is closed or this process ends."""
        job = _open_handle(stack, "CreateJobObjectW", None, None)
        limits = ctypes.create_string_buffer(LIMITS_BYTES)
        wintypes.DWORD.from_buffer(limits, LIMIT_FLAGS_OFFSET).value = JOB_OBJECT_LIMIT_KILL_ON_JOB_CLOSE
        _call("SetInformationJobObject", job, JOB_OBJECT_EXTENDED_LIMIT_INFORMATION, limits, LIMITS_BYTES)
        member = _open_handle(stack, "OpenProcess", PROCESS_TERMINATE_AND_SET_QUOTA, False, process.pid)
        _call("AssignProcessToJobObject", job, member)

    def _find_executable(name: str, folder: Path) -> str:
        """Look for a program as a shell in `folder` would. Windows itself looks next to our interpreter first."""
        folder = folder.absolute()
        if Path(name).name != name:
            return shutil.which(str(folder / name)) or str(folder / name)
        found = shutil.which(name, path=os.pathsep.join((str(folder), *os.get_exec_path())))
        return str(Path(found).absolute()) if found else name

    def _call(name: str, *arguments: object) -> int:
        """Call a function of kernel32 that returns 0 on failure. Handles have 32 significant bits, like an `int`."""
        result: int = ctypes.WinDLL("kernel32", use_last_error=True)[name](*arguments)
        if not result:
            raise ctypes.WinError(ctypes.get_last_error())
        return result

    def _open_handle(stack: ExitStack, name: str, *arguments: object) -> wintypes.HANDLE:
        handle = wintypes.HANDLE(_call(name, *arguments))
        stack.callback(_call, "CloseHandle", handle)
        return handle

else:

    def _start(
        stack: ExitStack, command: Sequence[str], options: dict[str, Any], pass_fds: Sequence[int]
    ) -> subprocess.Popen[bytes]:
        reader, writer = os.pipe()
        stack.callback(os.close, writer)
        try:
            process = subprocess.Popen(  # noqa: S603  # the user's program
                command, pass_fds=(reader, *pass_fds), start_new_session=True, **options
            )
            stack.callback(process.wait)
            stack.callback(signal_group, process, signal.SIGKILL)
            if sys.platform == "linux":
                fcntl.fcntl(reader, fcntl.F_SETOWN, -process.pid)
                fcntl.fcntl(reader, fcntl.F_SETSIG, signal.SIGKILL)
                fcntl.fcntl(reader, fcntl.F_SETFL, os.O_ASYNC)
            else:
                watcher = subprocess.Popen(  # noqa: S603  # a fixed script
                    ["/bin/sh", "-c", WATCHER, str(process.pid)],
                    stdin=reader,
                    stdout=subprocess.DEVNULL,
                    stderr=subprocess.DEVNULL,
                    start_new_session=True,
                )
                stack.callback(watcher.wait)
                stack.callback(watcher.kill)
        finally:
            os.close(reader)
        return process

    def signal_group(process: subprocess.Popen[bytes], number: int) -> None:
        """Send a signal to the group that `process` leads, if any of it is left."""
        with suppress(ProcessLookupError, PermissionError):  # macOS gives the latter if all members are zombies
            os.killpg(process.pid, number)


def list_descendants(pid: int) -> list[int]:
    """Return the descendants of a process. On Linux, the cost does not depend on the computer's other processes."""
    if not Path("/proc/thread-self/children").exists():
        with suppress(psutil.Error):
            return [each.pid for each in psutil.Process(pid).children(recursive=True)]
        return []
    found = [pid]
    for parent in found:  # the list grows
        with suppress(OSError):  # it has ended
            for thread in Path(f"/proc/{parent}/task").iterdir():
                with suppress(OSError):
                    found += map(int, (thread / "children").read_bytes().split())
    return found[1:]
