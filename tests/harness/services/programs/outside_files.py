"""Operations that change files from C code, that need temporary files, or that meet a limit of the real computer."""

import ctypes
import errno
import importlib
import multiprocessing
import os
import resource
import sqlite3
import sys
import tempfile
import time
from contextlib import suppress
from multiprocessing.pool import ThreadPool
from pathlib import Path
from types import SimpleNamespace

libc = ctypes.CDLL(None, use_errno=True)
libc.fopen.restype = libc.tmpfile.restype = ctypes.c_void_p


def change_in_c(folder):
    """Return the outcome of each kind of change in a folder that has the files `old` and `spare`, and `empty/`."""
    old, spare, empty, new = (os.fsencode(f"{folder}/{name}") for name in ("old", "spare", "empty", "new"))
    calls = {
        "append": lambda: libc.fopen(old, b"a") or -1,
        "create": lambda: libc.fopen(new, b"w") or -1,
        "truncate": lambda: libc.truncate(old, ctypes.c_long(0)),
        "mkfifo": lambda: libc.mkfifo(new + b".fifo", 0o600),
        "mkdir": lambda: libc.mkdir(new + b".folder", 0o700),
        "symlink": lambda: libc.symlink(old, new + b".symlink"),
        "rename": lambda: libc.rename(old, b"moved"),
        "unlink": lambda: libc.unlink(spare),
        "rmdir": lambda: libc.rmdir(empty),
    }
    return {name: "failed" if call() == -1 else "ok" for name, call in calls.items()}


def change_at_home():
    Path.home().joinpath("old").touch()
    Path.home().joinpath("spare").touch()
    Path.home().joinpath("empty").mkdir()
    return sorted(set(change_in_c(Path.home()).values()))


def change_other_machine():
    libc.fopen(b"../../n1/n1/new", b"w")
    return errno.errorcode[ctypes.get_errno()]


def sql(statement):
    with suppress(sqlite3.Error):
        sqlite3.connect(":memory:", uri=True).execute(statement)


def call_os(name, path):
    getattr(os, name)(path)


def open_dbm(module, path):
    importlib.import_module(module).open(path, "c")


def use_streams():
    return all(libc.fopen(path, b"w") for path in (b"/dev/null", b"/dev/stderr"))


def use_temporary_files():
    database = sqlite3.connect("own.db")
    database.execute("PRAGMA temp_store = FILE")
    database.execute("PRAGMA temp.cache_size = 1")
    database.execute("CREATE TEMP TABLE spilled AS SELECT zeroblob(1000000)")
    with tempfile.TemporaryFile() as file:
        return bool(file.write(b"x") and libc.tmpfile())


def use_semaphores():
    lock = multiprocessing.Lock()
    with ThreadPool(1) as pool, lock:
        return pool.apply(lock.acquire, [False]) is False


def import_library(folder):
    sys.dont_write_bytecode = False
    sys.path.insert(0, folder)
    importlib.import_module("library")


def read_settings():
    return os.umask(0), os.getenv("PGDATABASE"), os.getenv("PG_BIN")


def use_descriptors(how):
    resource.setrlimit(resource.RLIMIT_NOFILE, (50, 50))
    if how == "python":
        with suppress(OSError):
            [os.close(each) for each in [os.open("file", os.O_CREAT) for _ in range(50)]]
    else:
        while libc.fopen(b"file", b"w"):
            pass
        time.sleep(1)


def fail_in_c(code):
    """Raise an error as a C library does, with only the text of the error number."""
    ctypes.pythonapi.PyErr_SetString(ctypes.py_object(RuntimeError), f"IO error: {os.strerror(code)}".encode())


def inject_error(code):
    raise OSError(code, os.strerror(code))


def exhaust_memory():
    return len(bytearray(1 << 60))


def fill_disk(how):
    """Try to store 4 MiB, and free the space again."""
    size = 4 << 20
    if how == "sqlite":
        with suppress(sqlite3.Error):
            sqlite3.connect("own.db").executescript(f"CREATE TABLE large AS SELECT zeroblob({size})")
        return
    with suppress(OSError), tempfile.NamedTemporaryFile() as file:
        if how == "write":
            file.write(bytes(size))
        elif how == "allocate":
            os.posix_fallocate(file.fileno(), 0, size)
        elif how == "c":
            libc.write(file.fileno(), bytes(size), size)
        else:
            file.truncate(size)
            importlib.import_module("mmap").mmap(file.fileno(), size).write(bytes(size))


def perform(_, call):
    return globals()[call.action](*(call.argument or ()))


SERVICE = SimpleNamespace(start=lambda _: None, connect=None, perform=perform, definite=())
