"""Operations that try to leave the simulation, or that use signals. A comment marks the line that a message names."""

import asyncio
import ctypes
import ctypes.util
import errno
import multiprocessing
import os
import platform
import pwd
import re
import signal
import socket
import ssl
import struct
import subprocess
import sys
import threading
import time
from concurrent.futures import ProcessPoolExecutor, ThreadPoolExecutor
from contextlib import suppress
from types import SimpleNamespace

libc = ctypes.CDLL(None, use_errno=True)


def c_tcp(port):
    with suppress(BaseException):
        descriptor = libc.socket(socket.AF_INET, socket.SOCK_STREAM, 0)  # c_tcp
        libc.connect(descriptor, struct.pack("H", socket.AF_INET) + struct.pack("!H4B8x", port, 127, 0, 0, 1), 16)
    return errno.errorcode[ctypes.get_errno()]


def c_unix():
    descriptor = libc.socket(socket.AF_UNIX, socket.SOCK_STREAM, 0)
    libc.connect(descriptor, struct.pack("H108s", socket.AF_UNIX, b"database.sock"), 110)  # c_unix


def c_system():
    libc.system(b"true")  # c_system


def c_exec():
    libc.execl(b"/bin/true", b"true", None)  # c_exec


def c_kill():
    libc.kill(libc.getpid(), signal.SIGTERM)  # c_kill


def c_thread():
    callback = ctypes.CFUNCTYPE(None, ctypes.c_void_p)(lambda _: time.sleep(1))  # c_thread
    thread = ctypes.c_void_p()
    libc.pthread_create(ctypes.byref(thread), None, callback, None)
    libc.pthread_join(thread, None)


def child():
    subprocess.run([sys.executable, "-V"], check=True)  # child


def shell(command):
    return os.system(command)  # shell


def fork():
    os.fork()  # fork


def process():
    multiprocessing.get_context("spawn").Process(target=int).start()  # process


def pool():
    multiprocessing.Pool()  # pool


def executor():
    ProcessPoolExecutor().submit(int)  # executor


def tls():
    context = ssl.create_default_context()
    with socket.create_server(("127.0.0.1", 4433)), socket.create_connection(("127.0.0.1", 4433)) as connection:
        context.wrap_socket(connection, server_hostname="n1")  # tls


def async_tls():
    async def connect():
        await asyncio.open_connection("127.0.0.1", 4433, ssl=True)  # async_tls

    with socket.create_server(("127.0.0.1", 4433)):
        asyncio.run(connect())


def cpu_timer():
    signal.setitimer(signal.ITIMER_PROF, 1)  # cpu_timer


def loop():
    while True: pass  # loop  # fmt: skip  # noqa: E701


def backtrack():
    def match():
        re.match(r"(a*)*b", "a" * 100)  # backtrack

    ThreadPoolExecutor().submit(match).result()


def c_block():
    libc.sleep(1000)  # c_block


def leave():
    os._exit(3)  # leave


def abort():
    os.abort()  # abort


def c_abort():
    libc.abort()  # c_abort


def terminate():
    os.kill(os.getpid(), signal.SIGTERM)  # terminate


def real_signal(name):
    getattr(libc, "raise")(signal.Signals[name])


def harmless():
    with suppress(KeyError):
        pwd.getpwuid(os.getuid())
    platform.platform()
    platform.processor()
    return ctypes.util.find_library("c"), sys.stdin.read(), ssl.create_default_context().get_ca_certs()


def other_process(pid):
    os.kill(pid, 0)


def alarms():
    start, seen = time.monotonic(), []
    signal.signal(signal.SIGALRM, lambda *_: seen.append((round(time.monotonic() - start), threading.get_ident())))
    signal.setitimer(signal.ITIMER_REAL, 2, 3)
    time.sleep(6)
    remaining = signal.alarm(0)
    time.sleep(10)
    return [at for at, ident in seen if ident == threading.get_ident()], remaining, round(time.monotonic() - start)


def interrupt():
    threading.Timer(1, os.kill, [os.getpid(), signal.SIGINT]).start()
    try:
        threading.Event().wait()
    except KeyboardInterrupt:
        return "interrupted"


def masked():
    signal.pthread_sigmask(signal.SIG_BLOCK, [signal.SIGHUP])
    signal.raise_signal(signal.SIGHUP)
    return signal.sigwait([signal.SIGHUP]).name


def loop_handler():
    async def main():
        stop = asyncio.Event()
        asyncio.get_running_loop().add_signal_handler(signal.SIGTERM, stop.set)
        threading.Timer(1, terminate).start()
        return await stop.wait()

    return asyncio.run(main())


def optional_uvloop(folder):
    sys.path.insert(0, folder)
    try:
        import uvloop  # noqa: F401
    except ImportError:
        return "asyncio"


def explicit_uvloop(folder):
    sys.path.insert(0, folder)
    import uvloop

    uvloop.Loop()  # explicit_uvloop


def perform(_, call):
    return globals()[call.action](*([] if call.argument is None else [call.argument]))


SERVICE = SimpleNamespace(start=lambda _: None, connect=None, perform=perform, definite=())
