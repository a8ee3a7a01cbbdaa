"""The steps of sockets.go, files.go and stores.go, in Python."""

import fcntl
import json
import mmap
import os
import select
import socket
import struct
import sys
import time
from concurrent.futures import ThreadPoolExecutor, wait
from pathlib import Path
from types import SimpleNamespace

files = {}
timeouts = {}
state = SimpleNamespace(memory=None, background=None)
pool = ThreadPoolExecutor(1)


def adopt(name, file):
    os.set_blocking(file.fileno(), False)
    files[name] = file


def adopt_descriptor(name, descriptor):
    adopt(name, SimpleNamespace(fileno=lambda: descriptor, close=lambda: os.close(descriptor)))


def fd(name):
    return files[name].fileno()


def retry(name, event, call, *arguments):
    poller = select.poll()
    while True:
        try:
            return call(*arguments)
        except BlockingIOError:
            poller.register(fd(name), event)
            if not poller.poll(timeouts.get(name)):
                raise TimeoutError from None


def address(word):
    if word in files:
        return files[word].getsockname()
    return ("127.0.0.1", 0) if word == "localhost" else word


def write(name, data):
    rest = memoryview(data)
    while rest:
        rest = rest[retry(name, select.POLLOUT, os.write, fd(name), rest) :]
    return len(data)


def read(name, size):
    return retry(name, select.POLLIN, os.read, fd(name), size)


def drain(name, size):
    total = 0
    while total < size and (data := read(name, size - total)):
        total += len(data)
    return total


def echo(name, size):
    data, _, flags, sender = retry(name, select.POLLIN, files[name].recvmsg, size)
    files[name].sendto(data, sender)
    return int(flags)


def poke(offset, text):
    state.memory[offset : offset + len(text)] = text.encode()


def write_forever(name, size):
    block = bytes(size)
    while True:
        os.write(fd(name), block)


def list_names(path="."):
    return [each.name for each in Path(path).iterdir()]


def add_version(number, text):
    Path(f"{number:020}").write_text(text)


def initialize():
    for _ in range(20):
        Path("scratch").mkdir(exist_ok=True)
        Path("scratch").rmdir()
    Path("at-start").replace("header")
    Path("header").write_text("1")
    os.sync()


def start(*words):
    state.background = pool.submit(perform, *words)
    return state.background.result() if wait([state.background], 0.05).done else "waits"


def listen_udp(name, at):
    adopt(name, socket.socket(type=socket.SOCK_DGRAM))
    files[name].bind(("", int(at.removeprefix(":"))))


def relay(to, step):
    host, port = to.split(":")
    with socket.create_connection((host, int(port))) as connection, connection.makefile() as replies:
        connection.sendall(json.dumps([step]).encode() + b"\n")
        return json.loads(replies.readline())[0]


COMMANDS = {
    "sleep": lambda ms: time.sleep(ms / 1000),
    "socket": lambda name, family, kind: adopt(name, socket.socket(family, kind)),
    "pair": lambda one, other, kind: list(map(adopt, (one, other), socket.socketpair(type=kind))),
    "pipe": lambda *names: list(map(adopt_descriptor, names, os.pipe())),
    "dup": lambda name, f: adopt_descriptor(name, os.dup(fd(f))),
    "close": lambda f: files[f].close(),
    "bind": lambda f, to: files[f].bind(address(to)),
    "listen": lambda f: files[f].listen(8),
    "listen-udp": listen_udp,
    "shutdown": lambda f: files[f].shutdown(socket.SHUT_WR),
    "blocking": lambda f: os.set_blocking(fd(f), True),
    "deadline": timeouts.__setitem__,
    "option": lambda f, name, value: files[f].setsockopt(socket.SOL_SOCKET, name, value),
    "linger": lambda f, s: files[f].setsockopt(socket.SOL_SOCKET, socket.SO_LINGER, struct.pack("ii", 1, s)),
    "connect": lambda f, to: retry(f, select.POLLOUT, files[f].connect, address(to)),
    "accept": lambda name, f: adopt(name, retry(f, select.POLLIN, files[f].accept)[0]),
    "write": lambda f, text: write(f, text.encode()),
    "sendto": lambda f, to, text: files[f].sendto(text.encode(), address(to)),
    "open": lambda name, path, flags: adopt_descriptor(name, os.open(path, flags, 0o644)),
    "save": lambda path, text: Path(path).write_text(text),
    **{name: getattr(os, name) for name in ("rename", "link", "symlink", "unlink", "mkdir", "rmdir", "chdir")},
    "truncate": os.truncate,
    "ftruncate": lambda f, size: os.ftruncate(fd(f), size),
    "fallocate": lambda f, size: os.posix_fallocate(fd(f), 0, size),
    "fsync": lambda f: os.fsync(fd(f)),
    "touch": lambda path, seconds: os.utime(path, (seconds, seconds)),
    "seek": lambda f, offset: os.lseek(fd(f), offset, os.SEEK_SET),
    "pwrite": lambda f, offset, text: os.pwrite(fd(f), text.encode(), offset),
    "flock": lambda f, operation: fcntl.flock(fd(f), operation),
    "lock": lambda f, command, kind, at: fcntl.fcntl(fd(f), command, struct.pack("hhqqi0q", kind, 0, at, 1, 0)),
    "mmap": lambda f, size, protection, flags: setattr(state, "memory", mmap.mmap(fd(f), size, flags, protection)),
    "munmap": lambda: state.memory.close(),  # noqa: PLW0108  # it is set later
    "poke": poke,
    "sync": os.sync,
    "put-numbered": lambda text: add_version(len(list_names()), text),
    "put-timed": lambda text: add_version(time.monotonic_ns(), text),
    "initialize": initialize,
    "write-forever": write_forever,
}

QUERIES = {
    "start": start,
    "join": lambda: state.background.result(),  # noqa: PLW0108  # it is set later
    "read": lambda f, size: read(f, size) or "EOF",
    "write-once": lambda f, size: os.write(fd(f), bytes(size)),
    "flood": lambda f, size: write(f, bytes(size)),
    "drain": drain,
    "recv": lambda f, size, flags: retry(f, select.POLLIN, files[f].recv_into, bytearray(size), size, flags),
    "echo": echo,
    "lookup": socket.gethostbyname,
    "hostname": socket.gethostname,
    "relay": relay,
    "load": lambda path: Path(path).read_bytes(),
    "readlink": os.readlink,
    "size": os.path.getsize,
    "links": lambda path: Path(path).stat().st_nlink,
    "modified": lambda path: int(Path(path).stat().st_mtime),
    "list": lambda path: " ".join(sorted(each.name for each in Path(path).iterdir())),
    "order": lambda path: f"[{' '.join(list_names(path))}]",
    "monotonic": time.monotonic_ns,
    "get-sorted": lambda: Path(max(list_names())).read_bytes(),
    "get-unsorted": lambda: Path(list_names()[-1]).read_bytes(),
    "pread": lambda f, offset, size: os.pread(fd(f), size, offset),
    "peek": lambda offset, size: state.memory[offset : offset + size],
}


def perform(name, *arguments):
    try:
        result = (COMMANDS | QUERIES)[name](*arguments)
    except OSError as error:
        return f"errno {error.errno}" if error.errno else "timeout"
    if name in COMMANDS:
        return ""
    return result.decode().replace("\0", ".") if isinstance(result, bytes) else str(result)


def serve(stream, replies):
    steps = [[int(word) if word.isdigit() else word for word in step.split()] for step in json.loads(stream.readline())]
    print(json.dumps([perform(*step) for step in steps]), file=replies, flush=True)


if len(sys.argv) == 1:
    serve(sys.stdin, sys.stdout)
else:
    if Path("at-start").exists():
        perform(Path("at-start").read_text())
    listener = socket.create_server(("", int(sys.argv[1])))
    while True:
        with listener.accept()[0] as accepted, accepted.makefile("rw") as lines:
            serve(lines, lines)
