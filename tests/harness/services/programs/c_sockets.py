"""Operations that use the sockets of libc through ctypes. The node answers a digit after that many hundred seconds."""

import ctypes
import errno
import os
import select
import signal
import socket
import struct
import threading
import time
from types import SimpleNamespace

libc = ctypes.CDLL(None, use_errno=True)


def start(_):
    def answer(connection):
        while request := connection.recv(100):
            time.sleep(100 * int(request))
            connection.sendall(request)

    listener = socket.create_server(("", 7000))
    while True:
        threading.Thread(target=answer, args=[listener.accept()[0]]).start()


def dial(port=7000):
    descriptor = libc.socket(socket.AF_INET, socket.SOCK_STREAM, 0)
    host = socket.inet_aton(socket.gethostbyname("n1"))
    if libc.connect(descriptor, struct.pack("H", socket.AF_INET) + struct.pack("!H4s8x", port, host), 16):
        return errno.errorcode[ctypes.get_errno()]
    return descriptor


def poll(timeout_ms, *descriptors):
    entries = b"".join(struct.pack("ihh", each, select.POLLIN, 0) for each in descriptors)
    return libc.poll(ctypes.create_string_buffer(entries), len(descriptors), timeout_ms)


def ask(request):
    descriptor = dial()
    reply = ctypes.create_string_buffer(100)
    libc.send(descriptor, request.encode(), len(request), 0)
    libc.recv(descriptor, reply, 100, 0)
    libc.close(descriptor)
    return reply.value.decode()


def timed_polls():
    descriptor = dial()
    libc.write(descriptor, b"3", 1)
    begin = time.monotonic()
    return [(poll(timeout_ms, descriptor), round(time.monotonic() - begin)) for timeout_ms in (0, 100_000, -1)]


def two_threads():
    """The other thread exists before the first socket, and finishes while this one waits."""
    replies = []
    other = threading.Thread(target=lambda: (time.sleep(1), replies.append(ask("1"))))
    other.start()
    replies.append(ask("5"))
    return replies


def shared_with_python():
    descriptor = dial()
    libc.write(descriptor, b"1", 1)
    select.select([descriptor], [], [])
    reply = os.read(descriptor, 100).decode()
    os.close(descriptor)
    return reply, libc.write(descriptor, b"1", 1), dial() == descriptor, ask("2")


def real_pipe():
    dial()
    ends = (ctypes.c_int * 2)()
    libc.pipe(ends)
    return poll(1, ends[0]), libc.write(ends[1], b"x", 1), poll(-1, ends[0]), libc.close(-1)


def mixed_poll():
    poll(0, dial(), 1)


def c_thread():
    """Close the socket in a thread that runs no Python code."""
    thread = ctypes.c_void_p()
    libc.pthread_create(ctypes.byref(thread), None, libc.close, ctypes.c_void_p(dial()))
    libc.pthread_join(thread, None)


def alarm():
    signal.signal(signal.SIGALRM, signal.default_int_handler)
    signal.alarm(1)
    begin = time.monotonic()
    try:
        ask("5")
    except KeyboardInterrupt:
        return "interrupted", round(time.monotonic() - begin), ask("2")


def retried_poll(library):
    """Poll in C code that tries again after EINTR, as libpq does."""
    descriptor, handled = dial(), []
    begin = time.monotonic()
    signal.signal(signal.SIGALRM, lambda *_: handled.append(round(time.monotonic() - begin)))
    signal.alarm(1)
    libc.write(descriptor, b"5", 1)
    entry = ctypes.create_string_buffer(struct.pack("ihh", descriptor, select.POLLIN, 0))
    return ctypes.CDLL(library).count_polls(entry), handled


def system_after_socket():
    dial()
    libc.system(b"true")


def perform(_, call):
    arguments = [] if call.argument is None else [call.argument]
    return globals()[call.action](*arguments)


SERVICE = SimpleNamespace(start=start, connect=None, perform=perform, definite=())
