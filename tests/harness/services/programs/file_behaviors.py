"""Uses files. Run as a script, it performs one behavior on the real system, and is then killed."""

import atexit
import ctypes
import fcntl
import json
import mmap
import os
import resource
import shutil
import signal
import socket
import sqlite3
import struct
import sys
import tempfile
import threading
import time
from contextlib import suppress
from functools import partial
from pathlib import Path
from types import SimpleNamespace

PORT = 8080
LIBC = ctypes.CDLL(None)
RWF_DSYNC = 2


def sync(name):
    descriptor = os.open(name, os.O_RDONLY)
    os.fsync(descriptor)
    os.close(descriptor)


def sync_data(name):
    descriptor = os.open(name, os.O_RDONLY)
    os.fdatasync(descriptor)
    os.close(descriptor)


def overwrite_with_flag(name, flag, buffering):
    with os.fdopen(os.open(name, os.O_WRONLY | getattr(os, flag)), "wb", buffering) as file:
        file.write(b"2")


def overwrite_in_map(name):
    with Path(name).open("r+b") as file, mmap.mmap(file.fileno(), 0) as memory:
        memory[:1] = b"2"
        memory.flush()


def allocate(name, size):
    with Path(name).open("r+b") as file:
        os.posix_fallocate(file.fileno(), 0, size)


def resize_map(name, size):
    with Path(name).open("r+b") as file, mmap.mmap(file.fileno(), 0) as memory:
        memory.resize(size)


def write(name, text, mode="w", *, flushes=True, syncs=False):
    with Path(name).open(mode) as file:
        file.write(text)
        if flushes:
            file.flush()
        if syncs:
            os.fdatasync(file)


def truncate(name):
    with Path(name).open("a") as file:
        file.truncate(0)


def contents():
    return {str(each): each.read_text("latin1") for each in Path().rglob("*") if each.is_file()}


def names():
    Path("d/e").mkdir(parents=True)
    write("d/e/a", "1")
    Path("d/s").symlink_to("e/a")
    shutil.copytree("d", "copy", symlinks=True)
    os.link("d/e/a", "b")
    os.utime("b", (5, 5))
    write("result", str([Path("b").samefile("d/s"), Path("b").samefile("copy/s"), Path("b").stat().st_mtime]))
    shutil.rmtree("d")
    with tempfile.NamedTemporaryFile() as file, tempfile.TemporaryFile() as unnamed:
        os.fsync(unnamed)
        shutil.copy(file.name, "temporary")


def errors():
    write("a", "")
    for name, mode in [("a", "x"), ("no/a", "w"), ("a/b", "w"), (".", "w"), ("", "r"), (os.devnull, "w")]:
        try:
            write(name, "", mode, syncs=True)
        except OSError as error:
            write("a", str(error), "a")


def locks():
    def hold():
        with Path("a").open("a") as file:
            fcntl.flock(file, fcntl.LOCK_EX)
            fcntl.lockf(file, fcntl.LOCK_EX)
            write("a", "(", "a")
            time.sleep(0.01)
            write("a", ")", "a")

    (thread := threading.Thread(target=hold)).start()
    hold()
    thread.join()


def cleanup():
    atexit.register(write, "atexit", "")
    with Path("a").open("w") as file:
        try:
            print("flushed", file=file, flush=True)
            print("buffered", file=file)
            end()
        finally:
            write("finally", "")


def mapped():
    write("a", "...")
    with Path("a").open("r+b") as file, mmap.mmap(file.fileno(), 0) as memory:
        memory[:1] = b"1"
        memory.flush()
        memory[1:2] = b"2"


def mapped_with_flags():
    write("a", "...")
    with Path("a").open("r+b") as file, mmap.mmap(file.fileno(), 0) as memory:
        memory[:1] = b"1"
        memory.flush(0, -1, flags=mmap.MS_SYNC)
        memory[1:2] = b"2"
        memory.flush(flags=mmap.MS_ASYNC)


def in_place():
    with Path("a").open("w+b") as file:
        for change in (
            lambda: file.write(b"...."),
            lambda: (file.seek(0), file.write(b"1")),
            lambda: (file.write(b"2"), file.seek(4)),
            lambda: os.pwrite(file.fileno(), b"3", 2),
            lambda: file.write(b"4"),
        ):
            change()
            file.flush()
            os.fsync(file)


def synchronous():
    os.write(os.open("a", os.O_CREAT | os.O_WRONLY | os.O_DSYNC), b"1")
    with os.fdopen(os.open("b", os.O_CREAT | os.O_WRONLY | os.O_SYNC), "w") as file:
        file.write("2")


def create_in_c(name):
    LIBC.creat(name.encode(), 0o600)


def write_in_c(name, text, *calls, flags=0):
    """Overwrite the start of a file, and pass its descriptor to each of these functions of libc."""
    descriptor = LIBC.open(name.encode(), os.O_WRONLY | os.O_CREAT | flags, 0o600)
    assert LIBC.write(descriptor, text.encode(), len(text)) == len(text)
    for call in (*calls, "close"):
        assert getattr(LIBC, call)(descriptor) >= 0


def write_synchronously_in_c(name, text):
    write_in_c(name, text, flags=os.O_DSYNC | os.O_NOCTTY)


def write_to_synchronous(opener, writer, flag="O_DSYNC", *, is_copied=False):
    """Open a file and write to it, each in "c" or in "python"."""
    code = {"c": LIBC, "python": os}
    descriptor = code[opener].open(b"a", os.O_WRONLY | os.O_CREAT | getattr(os, flag), 0o600)
    if is_copied:
        descriptor = code[opener].dup(descriptor)
    assert (LIBC.write(descriptor, b"1", 1) if writer == "c" else os.write(descriptor, b"1")) == 1


def write_to_copy(opener):
    write_to_synchronous(opener, "c", is_copied=True)


def write_to_numbered_copy(name):
    LIBC.write(os.dup2(os.open(name, os.O_WRONLY | os.O_DSYNC), 100), b"2", 1)


def write_with_flag_in_c(name):
    data = ctypes.create_string_buffer(b"1")
    vector = struct.pack("PN", ctypes.addressof(data), 1)
    assert LIBC.pwritev2(LIBC.creat(name.encode(), 0o600), vector, 1, ctypes.c_long(0), RWF_DSYNC) == 1


def sync_map_in_c(name):
    with Path(name).open("r+b") as file, mmap.mmap(file.fileno(), 0) as memory:
        memory[:1] = b"2"
        assert LIBC.msync(ctypes.byref(ctypes.c_char.from_buffer(memory)), 1, mmap.MS_SYNC) == 0


def open_socket_in_c():
    assert LIBC.socket(socket.AF_INET, socket.SOCK_STREAM, 0) >= 0


def pass_real_time():
    LIBC.usleep(30_000)


def in_c(call, *names):
    assert getattr(LIBC, call)(*map(str.encode, names)) == 0


def link_unnamed(name):
    descriptor = os.open(".", os.O_TMPFILE | os.O_WRONLY)
    os.write(descriptor, b"1")
    os.fsync(descriptor)
    assert LIBC.linkat(-100, b"/proc/self/fd/%d" % descriptor, -100, name.encode(), 0x400) == 0  # AT_SYMLINK_FOLLOW


def fail_to_remove(name):
    with suppress(NotADirectoryError):
        Path(name).rmdir()


def sync_while_raising(name):
    class Closer:
        __del__ = staticmethod(partial(LIBC.fsync, os.open(name, os.O_RDONLY)))

    with suppress(ZeroDivisionError):
        max(Closer(), 1 / 0)


def limit_descriptors():
    resource.setrlimit(resource.RLIMIT_NOFILE, (256, 256))


def in_c_thread(function, argument):
    """Call a function of libc in a thread without Python, and wait for it while holding the GIL."""
    thread, result = ctypes.c_ulong(), ctypes.c_long()
    LIBC.pthread_create(ctypes.byref(thread), None, getattr(LIBC, function), ctypes.c_long(argument))
    ctypes.PyDLL(None).pthread_join(thread, ctypes.byref(result))
    return result.value


def sync_in_c_thread(name, call="fsync", times=1):
    descriptor = os.open(name, os.O_RDONLY)
    for _ in range(times):
        assert in_c_thread(call, descriptor) == 0


def sync_unnamed_in_c_thread():
    assert in_c_thread("fsync", os.open(".", os.O_TMPFILE | os.O_WRONLY)) == 0


def start_c_thread(code, name):
    """Pass a descriptor to x86-64 code in a thread without Python, and do not wait for it."""
    from upheld.harness.services.runtime.core.machine_code import load_code  # the script does not need it

    arguments = load_code(bytes.fromhex(code)), os.open(name, os.O_RDONLY)
    LIBC.pthread_create(ctypes.byref(ctypes.c_ulong()), None, *map(ctypes.c_long, arguments))


def write_synchronously_in_c_thread(name):
    LIBC.fdopen.restype = ctypes.c_long
    stream = LIBC.fdopen(LIBC.open(name.encode(), os.O_WRONLY | os.O_APPEND | os.O_DSYNC), b"a")
    LIBC.fputs(b"2", ctypes.c_long(stream))
    assert in_c_thread("fflush", stream) == 0


def bind_socket():
    path = Path(tempfile.gettempdir(), "control")
    socket.socket(socket.AF_UNIX).bind(str(path))
    assert path.exists()


def database(name="db", synchronous="full"):
    if name == "db":
        Path(name).touch()
    with sqlite3.connect(name) as connection:
        connection.execute(f"pragma synchronous = {synchronous}")
        connection.execute("create table committed(a)")


def busy_database():
    def insert():
        with sqlite3.connect("db") as connection:
            connection.execute("insert into committed values (1)")
            time.sleep(0.02)

    database()
    (thread := threading.Thread(target=insert)).start()
    insert()
    thread.join()


def save(omitted):
    write("a", "old", syncs=True)
    write("b", "new", flushes=omitted != "flush", syncs=omitted != "file")
    Path("b").replace("a")
    if omitted != "directory":
        sync(".")


def in_thread(name, *arguments):
    threading.Thread(target=globals()[name], args=arguments).start()
    time.sleep(0.1)


def share_synchronous_buffer():
    file = os.fdopen(os.open("a", os.O_WRONLY | os.O_CREAT | os.O_SYNC), "wb")

    def append():
        file.write(b"1")
        file.flush()

    threading.Timer(0.1, append).start()
    append()


def observe():
    write(Path.home() / "a", "")
    with Path("/dev/urandom").open("rb") as device:
        seen = [device.read(8), os.read(os.open("/dev/random", os.O_RDONLY), 8)]
    seen += sqlite3.connect(":memory:").execute("select random(), julianday('now'), date('now')")
    write(
        "a", str([seen, Path().stat(), [(each.inode(), each.stat().st_ctime_ns) for each in os.scandir(Path.home())]])
    )


def receive():
    with socket.create_server(("", PORT)) as listener, listener.accept()[0] as connection:
        connection.recv(1)


def end():
    if __name__ == "__main__":
        os.kill(os.getpid(), signal.SIGKILL)
    time.sleep(1000)


def start(machine):
    """Report the files as a note, and perform the steps for this second of the run."""
    from upheld.harness.services.runtime.core.link import LINK  # the script does not need it

    LINK.emit("approximated", json.dumps(contents()))
    for steps in machine.settings.get("rounds", [])[LINK.now_ns // 10**9 :][:1]:
        for name, *arguments in steps:
            (globals().get(name) or getattr(os, name.removeprefix("os.")))(*arguments)


def perform(_, call):
    with socket.create_connection((call.node, PORT)) as connection:
        connection.sendall(b".")


SERVICE = SimpleNamespace(start=start, connect=None, perform=perform, definite=())

if __name__ == "__main__":
    globals()[sys.argv[1]]()
    end()
