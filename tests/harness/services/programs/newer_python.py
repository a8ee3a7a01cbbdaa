"""Each action uses a recent addition to the standard library."""

import _thread
import concurrent.futures
import contextvars
import os
import socket
import sys
import threading
import time
import uuid
from types import SimpleNamespace

NAME = contextvars.ContextVar("name", default="unset")


def name_in_thread(**keywords):
    seen = []
    thread = threading.Thread(target=lambda: seen.append(NAME.get()), **keywords)
    NAME.set("at start")
    thread.start()
    NAME.set("after start")
    thread.join()
    return seen[0]


def contexts():
    NAME.set("given")
    given = name_in_thread(context=contextvars.copy_context())
    return given, name_in_thread(context=contextvars.Context()), name_in_thread(), sys.flags.thread_inherit_context


def read_into(descriptor):
    buffer = bytearray(8)
    return buffer[: os.readinto(descriptor, buffer)].hex()


def read_streams():
    reader, writer = os.pipe()
    threading.Timer(100, os.write, [writer, b"\x01\x02"]).start()
    one, other = socket.socketpair()
    other.send(b"\x03")
    os.write(file := os.open("a", os.O_RDWR | os.O_CREAT), b"\x04")
    os.lseek(file, 0, os.SEEK_SET)
    return read_into(reader), read_into(one.fileno()), read_into(file)


def random_values():
    return read_into(os.open("/dev/urandom", os.O_RDONLY)), str(uuid.uuid6()), str(uuid.uuid7()), str(uuid.uuid8())


def processors():
    return os.process_cpu_count()


def timer():
    os.timerfd_create(time.CLOCK_MONOTONIC)


def joinable_thread():
    _thread.start_joinable_thread(int)


def interpreter():
    concurrent.futures.InterpreterPoolExecutor().submit(int).result()


SERVICE = SimpleNamespace(
    start=lambda _: None, connect=None, perform=lambda _, call: globals()[call.action](), definite=()
)
