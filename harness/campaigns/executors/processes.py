"""Starting, limiting and ending a worker process: the parts that differ between Windows and other systems."""

# ruff: noqa: PLC0415  # modules that only some platforms have

from __future__ import annotations

import os
import re
import signal
import subprocess
import sys
from collections.abc import Iterator, Mapping
from contextlib import ExitStack, contextmanager, suppress
from multiprocessing import connection, reduction
from pathlib import Path
from threading import Lock, Thread
from time import sleep
from typing import Any, Final

lazy import psutil

from ....platforms import process_groups

if sys.platform == "win32":
    import msvcrt


STANDARD_ERROR: Final = 2
"""The file descriptor for a worker's standard output, which must not mix with ours."""

PARENT_POLL_S: Final = 0.25
CLEANUP_S: Final = 0.5
"""Time for descendants outside of a worker's process group to end by themselves. Some remove temporary files first."""
DYING_S: Final = 10.0
"""Time for a killed process to release its memory."""

PR_SET_CHILD_SUBREAPER: Final = 36
PR_GET_CHILD_SUBREAPER: Final = 37
_SUBREAPER_LOCK: Final = Lock()


class WorkerProcess(subprocess.Popen[bytes]):
    """A process from `start_process`. On Windows, closing `job` kills it and its descendants, including orphans."""

    job: ExitStack


def start_process(script: str, environment: Mapping[str, str]) -> tuple[WorkerProcess, Any]:
    """Run a script in a new interpreter and process group, and return the process and a connection to it.

    The script must not start processes before its first message from us, because Windows adds it to its job only after
    it has started.
    """
    executable = sys.executable
    if sys.platform == "win32" and (base := vars(sys)["_base_executable"]) != executable:
        # In a virtual environment, python.exe only launches the interpreter. Bypass it as `multiprocessing` does, so
        # that the process that we watch and kill is the worker, and that we are its parent.
        executable, environment = base, {**environment, "__PYVENV_LAUNCHER__": sys.executable}
    ours, theirs = connection.Pipe()
    with theirs:
        if sys.platform == "win32":
            descriptor = msvcrt.open_osfhandle(reduction.duplicate(theirs.fileno()), 0)
        else:
            descriptor = os.dup(theirs.fileno())
    with os.fdopen(descriptor, "rb", buffering=0) as stdin:
        process = WorkerProcess(
            [executable, "-u", "-P", "-c", script],
            env=environment,
            stdin=stdin,
            stdout=STANDARD_ERROR,
            start_new_session=True,
            creationflags=getattr(subprocess, "CREATE_NEW_PROCESS_GROUP", 0),
        )
    if sys.platform == "win32":
        process.job = ExitStack()
        process.job.callback(process.kill)
        try:
            process_groups.put_in_job(process.job, process)
        except OSError:
            with ours, process.job:
                raise
    return process, ours


def connect_to_parent() -> Any:
    """Return the other end of the connection from `start_process`, and leave standard input empty."""
    if sys.platform == "win32":
        parent = connection.PipeConnection(reduction.duplicate(msvcrt.get_osfhandle(0)))
    else:
        parent = connection.Connection(os.dup(0))
    with open(os.devnull, "rb") as empty:  # noqa: PTH123  # not a path
        os.dup2(empty.fileno(), 0)
    return parent


@contextmanager
def limiting_memory(memory_max: int) -> Iterator[None]:
    """Let the kernel limit the data size of this process, and of each that it starts, in case samples come too late.

    The kernel allows a quarter more, so that `peak_memory` shows an excess even if the code catches the `MemoryError`.
    Windows has no such limit. macOS refuses realistic values, and we do not rely on it to enforce the others.
    """
    with ExitStack() as stack:
        if sys.platform != "win32" and sys.platform != "darwin":
            with suppress(ImportError, ValueError, OSError):  # a lower hard limit stays in effect
                import resource  # an optional module, even on Unix

                soft, hard = resource.getrlimit(resource.RLIMIT_DATA)
                resource.setrlimit(resource.RLIMIT_DATA, (min(memory_max + memory_max // 4, sys.maxsize), hard))
                stack.callback(resource.setrlimit, resource.RLIMIT_DATA, (soft, hard))
        yield


def peak_memory() -> int:
    """Return the most bytes that this process has had resident, or 0 except on Linux."""
    return _read_own_size(b"VmHWM")  # `getrusage` would include the peak of the parent


def data_size() -> int:
    """Return the bytes that count toward `limiting_memory` now, or 0 except on Linux."""
    return _read_own_size(b"VmData")


def _read_own_size(name: bytes) -> int:
    with suppress(OSError):
        if size := re.search(name + rb":\s*(\d+) kB", Path("/proc/self/status").read_bytes()):
            return int(size[1]) * 1024
    return 0


def kill_tree(process: WorkerProcess) -> None:
    """Kill a process from `start_process` and its descendants, and wait for them."""
    if sys.platform != "win32":
        process_groups.signal_group(process, signal.SIGSTOP)  # so that the list of descendants stays complete
    descendants = []
    with suppress(psutil.Error):
        descendants = psutil.Process(process.pid).children(recursive=True) if process.poll() is None else []
    with _adopting_orphans():
        if sys.platform == "win32":
            process.job.close()
        else:
            process_groups.signal_group(process, signal.SIGKILL)  # the group includes the orphans of a crashed process
        process.kill()
        process.wait()
        survivors = psutil.wait_procs(descendants, CLEANUP_S)[1]
        for survivor in survivors:
            with suppress(psutil.Error):
                survivor.kill()
        psutil.wait_procs(survivors, DYING_S)


@contextmanager
def _adopting_orphans() -> Iterator[None]:
    """Become the parent of the descendants that lose theirs, so as to reap them. A container may have no init."""
    with ExitStack() as stack:
        if sys.platform == "linux":
            import ctypes

            stack.enter_context(_SUBREAPER_LOCK)  # the flag is one for all threads
            prctl = ctypes.CDLL(None).prctl
            was_set = ctypes.c_int()
            prctl(PR_GET_CHILD_SUBREAPER, ctypes.byref(was_set), 0, 0, 0)
            prctl(PR_SET_CHILD_SUBREAPER, 1, 0, 0, 0)
            stack.callback(prctl, PR_SET_CHILD_SUBREAPER, was_set.value, 0, 0, 0)
        yield


def kill_own_tree() -> None:
    """Kill this process, which `start_process` started, and its process group. On Windows, the parent's job does that."""
    if sys.platform != "win32":
        os.killpg(0, signal.SIGKILL)


def end_with_parent(parent: int) -> None:
    """Call `kill_own_tree` as soon as the parent process has ended, even in the middle of a seed."""

    def watch() -> None:
        while os.getppid() == parent:
            sleep(PARENT_POLL_S)
        kill_own_tree()

    if sys.platform != "win32":
        Thread(target=watch, name="upheld-parent", daemon=True).start()
