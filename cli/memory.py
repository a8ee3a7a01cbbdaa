"""Recognizes a lack of memory, which must never end a command with the exit status of a refutation."""

from __future__ import annotations

import errno
import os
import sys
from importlib import import_module


def is_memory_limited() -> bool:
    """Return whether this process has a limit on its memory, as from `ulimit -v` or `ulimit -d`."""
    if sys.platform == "win32":
        return False
    try:
        import resource  # noqa: PLC0415  # `lazy` is not allowed in `try`
    except ImportError:  # an optional module, even on Unix
        return False
    limits = (resource.RLIMIT_AS, resource.RLIMIT_DATA)
    return any(resource.getrlimit(each)[0] != resource.RLIM_INFINITY for each in limits)


def preload_numpy() -> None:
    """Under a memory limit, import numpy after a child has tried it: OpenBLAS exits with 1 if it cannot get its buffers.

    Raises:
        MemoryError: The child failed.
    """
    if sys.platform == "win32" or "numpy" in sys.modules or not is_memory_limited():
        return
    if not (child := os.fork()):
        try:
            import_module("numpy")
            os._exit(0)
        finally:
            os._exit(1)
    if os.waitpid(child, 0)[1]:
        raise MemoryError
    import_module("numpy")


def is_out_of_memory(error: BaseException) -> bool:
    """Return whether `error` means that memory ran out. Under a limit, so does a library or thread that cannot start."""
    if isinstance(error, ImportError) and not isinstance(error, ModuleNotFoundError):
        return not (error.path or ".py").endswith(".py") and is_memory_limited()
    if isinstance(error, RuntimeError):
        return error.args == ("can't start new thread",) and is_memory_limited()
    return isinstance(error, MemoryError) or (isinstance(error, OSError) and error.errno == errno.ENOMEM)
