"""Expectations that hold for real sockets on Linux and for simulated ones.

Each behavior is given `far`, which opens the sockets of the other side: in this process, or on another machine.
"""

import array
import asyncio
import errno
import fcntl
import io
import os
import pickle
import select
import selectors
import socket
import stat
import struct
import termios
from concurrent.futures import ThreadPoolExecutor
from functools import partial
from pathlib import Path
from select import POLLERR, POLLHUP, POLLIN, POLLOUT
from socket import MSG_WAITALL, SOCK_DGRAM, SOCK_STREAM, SOL_SOCKET
from types import SimpleNamespace

BEHAVIORS = {}
LARGE = bytes(range(251)) * 2000


def behavior(function):
    BEHAVIORS[function.__name__] = function
    return function


def on_loopback(kind=SOCK_STREAM):
    opened = socket.socket(type=kind)
    opened.bind(("127.0.0.1", 0))
    return opened


def connected(far):
    listener = far()
    listener.listen()
    return socket.create_connection(listener.getsockname()), listener.accept()[0]


def failure(function, *arguments):
    """Return the name of the error number or exception with which a call fails."""
    try:
        function(*arguments)
    except (OSError, ValueError, TypeError, OverflowError) as error:
        return errno.errorcode.get(getattr(error, "errno", None), type(error).__name__)
    return None


def events(source, mask=POLLIN | POLLOUT, timeout_ms=10_000):
    poll = select.poll()
    poll.register(source, mask)
    return sum(found for _, found in poll.poll(timeout_ms))


@behavior
def addresses(far):
    a, b = connected(far)
    assert (a.getsockname(), a.getpeername()) == (b.getpeername(), b.getsockname())
    assert failure(a.connect, a.getpeername()) == "EISCONN"
    assert "raddr" in repr(a)


@behavior
def unconnected(_):
    a = socket.socket()
    assert failure(a.recv, 1) == failure(a.getpeername) == failure(a.shutdown, socket.SHUT_WR) == "ENOTCONN"
    assert failure(a.send, b"x") == "EPIPE"
    assert failure(a.accept) == "EINVAL"
    assert failure(a.send, "text") == failure(a.bind, "localhost") == "TypeError"
    assert failure(a.bind, ("127.0.0.1", 1 << 16)) == "OverflowError"
    assert failure(a.settimeout, -1) == "ValueError"
    a.close()
    assert (a.fileno(), failure(a.recv, 1)) == (-1, "EBADF")


@behavior
def port_in_use(_):
    first = socket.create_server(("127.0.0.1", 0))
    address = first.getsockname()
    assert failure(socket.create_server, address) == "EADDRINUSE"
    first.close()
    shared = [socket.create_server(address, reuse_port=True) for _ in range(2)]
    assert shared[1].getsockopt(SOL_SOCKET, socket.SO_ACCEPTCONN) == 1


@behavior
def refusal(far):
    a, b = socket.socket(), far()
    assert failure(a.connect, b.getsockname()) == "ECONNREFUSED"
    b.listen()
    a.connect(b.getsockname())


@behavior
def nonblocking_connect(far):
    b = far()
    for expected in (errno.ECONNREFUSED, 0):
        a = socket.socket(type=SOCK_STREAM | socket.SOCK_NONBLOCK)
        assert a.connect_ex(b.getsockname()) == errno.EINPROGRESS
        assert select.select([], [a], []) == ([], [a], [])
        assert [a.getsockopt(SOL_SOCKET, socket.SO_ERROR) for _ in range(2)] == [expected, 0]
        b.listen()


@behavior
def listener_transfers_nothing(_):
    tcp, unix = socket.create_server(("127.0.0.1", 0)), socket.socket(socket.AF_UNIX)
    unix.bind("listener")
    unix.listen()
    for listener, read_error, write_error in ((tcp, "ENOTCONN", "EPIPE"), (unix, "EINVAL", "ENOTCONN")):
        assert failure(os.write, listener.fileno(), b"x") == failure(listener.send, b"x") == write_error
        assert failure(os.read, listener.fileno(), 1) == failure(listener.recv, 1) == read_error


@behavior
def full_backlog(far):
    b = far()
    b.listen(1)
    waiting = [socket.create_connection(b.getsockname()) for _ in range(2)]
    events(waiting[0], POLLIN, 20)
    assert failure(socket.create_connection, b.getsockname(), 0.02) == "TimeoutError"
    b.close()
    assert failure(waiting[0].recv, 1) == "ECONNRESET"


@behavior
def timeouts(far):
    a, _b = connected(far)
    assert failure(a.recv, 1, socket.MSG_DONTWAIT) == "EAGAIN"
    a.setsockopt(SOL_SOCKET, socket.SO_RCVTIMEO, struct.pack("ll", 0, 1000))
    assert failure(a.recv, 1) == "EAGAIN"
    a.settimeout(0.001)
    assert failure(a.recv, 1) == "TimeoutError"
    a.setblocking(False)
    assert (failure(a.recv, 1), a.gettimeout(), os.get_blocking(a.fileno())) == ("EAGAIN", 0, False)


@behavior
def ways_to_receive(far):
    a, b = connected(far)
    assert b.sendmsg([b"abc", b"defgh"]) == 8
    assert a.recv(8, socket.MSG_PEEK | MSG_WAITALL) == b"abcdefgh"
    fcntl.ioctl(a, termios.FIONREAD, size := array.array("i", [0]))
    assert size[0] == 8
    assert (a.recv_into(buffer := bytearray(3), 2), buffer) == (2, b"ab\0")
    assert (a.recv(0), a.recvfrom(1), os.read(a.fileno(), 1)) == (b"", (b"c", None), b"d")
    assert (a.recvmsg_into([bytearray(1), buffer])[0], buffer) == (4, b"fgh")


@behavior
def half_close(far):
    a, b = connected(far)
    a.sendall(b"question")
    a.shutdown(socket.SHUT_WR)
    assert (b.recv(99, MSG_WAITALL), failure(a.send, b"x")) == (b"question", "EPIPE")
    b.sendall(b"answer")
    b.close()
    assert (a.recv(99, MSG_WAITALL), a.recv(1)) == (b"answer", b"")
    assert events(a) == POLLIN | POLLOUT | POLLHUP


@behavior
def write_to_closed_peer(far):
    a, b = connected(far)
    b.close()
    assert (a.recv(1), a.send(b"x")) == (b"", 1)
    assert events(a, 0) & POLLHUP
    assert failure(a.send, b"x") == "EPIPE"


@behavior
def close_with_unread_data(far):
    a, b = connected(far)
    a.send(b"x")
    b.recv(1, socket.MSG_PEEK)
    b.close()
    assert (failure(a.recv, 1), failure(a.send, b"x")) == ("ECONNRESET", "EPIPE")


@behavior
def zero_linger(far):
    a, b = connected(far)
    b.setsockopt(SOL_SOCKET, socket.SO_LINGER, struct.pack("ii", 1, 0))
    b.close()
    assert events(a, 0) == POLLERR | POLLHUP
    assert failure(a.recv, 1) == "ECONNRESET"


@behavior
def duplicates_and_deletion(far):
    class Derived(socket.socket):
        def send(self, *_):
            raise NotImplementedError

    a, b = connected(far)
    copy = Derived(fileno=a.dup().detach())
    a.close()
    assert (copy.family, copy.type) == (socket.AF_INET, SOCK_STREAM)
    copy.sendall(b"x")
    del copy
    assert b.recv(2, MSG_WAITALL) == b"x"


@behavior
def back_pressure(far):
    a, b = connected(far)
    a.setsockopt(SOL_SOCKET, socket.SO_SNDBUF, 30_000)
    assert a.getsockopt(SOL_SOCKET, socket.SO_SNDBUF) == 60_000
    a.setblocking(False)
    sent = []
    while events(a, POLLOUT, 50):
        sent.append(LARGE[: a.send(LARGE)])
    assert len(sent[0]) < len(LARGE)
    a.close()
    assert b.recv(sum(map(len, sent)) + 1, MSG_WAITALL) == b"".join(sent)


@behavior
def sendfile(far):
    a, b = connected(far)
    Path("sent").write_bytes(LARGE)
    with ThreadPoolExecutor() as pool, Path("sent").open("rb") as file:
        received = pool.submit(b.recv, len(LARGE) - 1, MSG_WAITALL)
        assert a.sendfile(file, 1) == len(LARGE) - 1
    assert received.result() == LARGE[1:]


@behavior
def threads_share_a_file_object(far):
    a, b = connected(far)
    with ThreadPoolExecutor() as pool, a.makefile("rb") as file:
        assert isinstance(file, io.BufferedReader)
        lines = [pool.submit(file.read, 4) for _ in range(2)]
        events(a, POLLIN, 5)
        b.sendall(b"one\ntwo\n")
        assert sorted(each.result() for each in lines) == [b"one\n", b"two\n"]


@behavior
def shutdown_wakes_threads(far):
    (a, _b), listener = connected(far), socket.create_server(("127.0.0.1", 0))
    with ThreadPoolExecutor() as pool:
        calls = [pool.submit(a.recv, 1), pool.submit(failure, listener.accept)]
        events(a, POLLIN, 5)
        a.shutdown(socket.SHUT_RDWR)
        listener.shutdown(socket.SHUT_RDWR)
    assert [each.result() for each in calls] == [b"", "EINVAL"]


@behavior
def epoll_modes(far):
    for mode, expected in ((0, [1, 1, 1]), (select.EPOLLET, [1, 0, 1]), (select.EPOLLONESHOT, [1, 0, 0])):
        a, b = connected(far)
        with select.epoll() as epoll:
            assert failure(epoll.unregister, a) == "ENOENT"
            epoll.register(a, POLLIN | mode)
            assert (failure(epoll.register, a), epoll.poll(0)) == ("EEXIST", [])
            b.send(b"x")
            assert events(epoll) == POLLIN
            found = [epoll.poll(), epoll.poll(0)]
            b.send(b"y")
            found.append(epoll.poll(10 if expected[2] else 0.02))
            assert list(map(len, found)) == expected
            epoll.modify(a, POLLIN | mode)
            assert epoll.poll() == [(a.fileno(), POLLIN)]
            a.close()
            assert epoll.poll(0) == []


@behavior
def all_selectors(far):
    a, b = connected(far)
    for kind in (selectors.SelectSelector, selectors.PollSelector, selectors.DefaultSelector):
        with kind() as selector:
            key = selector.register(a, selectors.EVENT_READ)
            assert selector.select(0.001) == []
            b.send(b"x")
            assert (selector.select(), a.recv(1)) == ([(key, selectors.EVENT_READ)], b"x")


@behavior
def datagrams(far):
    a, b = socket.socket(type=SOCK_DGRAM), far(SOCK_DGRAM)
    assert failure(a.send, b"x") == "EDESTADDRREQ"
    a.connect(b.getsockname())
    assert failure(a.send, bytes(70_000)) == "EMSGSIZE"
    a.send(b"")
    assert b.recvfrom(9) == (b"", a.getsockname())
    far(SOCK_DGRAM).sendto(b"stranger", a.getsockname())
    b.sendto(b"truncated", a.getsockname())
    assert a.recvmsg(5) == (b"trunc", [], socket.MSG_TRUNC, b.getsockname())
    b.connect(b.getsockname())
    a.send(b"x")
    assert failure(a.recv, 1) == "ECONNREFUSED"


@behavior
def unix_sockets(_):
    listener, a = socket.socket(socket.AF_UNIX), socket.socket(socket.AF_UNIX)
    assert failure(a.connect, "path") == "ENOENT"
    listener.bind("path")
    assert Path("path").is_socket()
    assert (failure(a.connect, "path"), failure(a.bind, "path")) == ("ECONNREFUSED", "EADDRINUSE")
    listener.listen()
    a.connect("path")
    assert a.getpeername() == "path"
    listener.accept()[0].send(b"x")
    assert (a.recv(2, MSG_WAITALL), failure(a.send, b"x")) == (b"x", "EPIPE")
    Path("path").unlink()
    for kind, expected in ((SOCK_STREAM, b"xy"), (SOCK_DGRAM, b"x")):
        a, b = socket.socketpair(type=kind)
        assert (a.send(b"x"), a.send(b"y"), b.recv(9)) == (1, 1, expected)


@behavior
def pipes(_):
    reader, writer = os.pipe()
    assert stat.S_ISFIFO(os.fstat(reader).st_mode)
    assert failure(os.read, writer, 1) == "EBADF"
    fcntl.fcntl(writer, fcntl.F_SETFL, os.O_NONBLOCK)
    size = os.write(writer, LARGE * 3)
    assert failure(os.write, writer, b"x") == "EAGAIN"
    os.close(writer)
    assert events(reader) == POLLIN | POLLHUP
    with os.fdopen(reader, "rb") as file:
        assert file.read() == (LARGE * 3)[:size]
    assert (failure(os.close, reader), events(reader)) == ("EBADF", select.POLLNVAL)


@behavior
def event_counter(_):
    counter = os.eventfd(1, os.EFD_NONBLOCK)
    os.eventfd_write(counter, 2)
    assert (os.eventfd_read(counter), failure(os.read, counter, 8)) == (3, "EAGAIN")
    os.close(counter)


@behavior
def asyncio_streams(far):
    async def main():
        listener = far()
        listener.listen()
        reader, writer = await asyncio.open_connection(*listener.getsockname())
        b = listener.accept()[0]
        writer.write(LARGE)
        echo = asyncio.to_thread(lambda: b.sendall(b.recv(len(LARGE), MSG_WAITALL)))
        assert (await asyncio.gather(reader.readexactly(len(LARGE)), echo))[0] == LARGE
        writer.close()
        await writer.wait_closed()

    asyncio.run(main())


class RemoteSocket:
    """Forwards calls to a socket that `serve` holds."""

    def __init__(self, number):
        self.number = number

    def __getattr__(self, name):
        return partial(call_remote, self.number, name)

    def accept(self):
        return RemoteSocket(call_remote(self.number, "accept")), None


def call_remote(*request):
    with socket.create_connection(("n1", 1)) as connection, connection.makefile("rb") as file:
        connection.sendall(pickle.dumps(request))
        return pickle.load(file)


def serve(machine):
    listener, sockets = socket.create_server(("", 1)), []
    while True:
        with listener.accept()[0] as connection, connection.makefile("rwb") as file:
            number, name, *arguments = pickle.load(file)
            result = len(sockets)
            if name == "open":
                sockets.append(socket.socket(socket.AF_INET, *arguments))
                sockets[-1].bind((machine.ip, 0))
            elif name == "accept":
                sockets.append(sockets[number].accept()[0])
            else:
                result = getattr(sockets[number], name)(*arguments)
            pickle.dump(result, file)


def on_node(kind=SOCK_STREAM):
    return RemoteSocket(call_remote(None, "open", int(kind)))


SERVICE = SimpleNamespace(
    start=serve, connect=None, perform=lambda _, call: BEHAVIORS[call.action](globals()[call.key]), definite=()
)
