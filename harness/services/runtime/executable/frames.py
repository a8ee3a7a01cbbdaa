"""The protocol of `stub.c`, and the signal frame in which it holds the registers of the running thread.

A frame is a `ucontext_t`, a `siginfo_t` and the floating-point registers, whose size depends on the processor. It
travels with each request, and back if it has changed, which costs much less than access to the process's memory.
"""

from __future__ import annotations

import struct
from _socket import CMSG_SPACE
from typing import Final

from ..core.link import LINK
from ..core.originals import read, socket, write
from ..linux.process import PROCESS, REPLIES, REQUEST, RETURN, Connection, ServerEnded
from ..linux.waits import CLOCK

# The requests other than system calls, and the replies that `linux.process` does not have.
BOOT: Final = 1 << 32
SPIN: Final = BOOT + 2
FAULT: Final = BOOT + 3
FOREIGN_CALL: Final = BOOT + 4
STUCK: Final = BOOT + 5
RESUME: Final = 1
FORK: Final = 3

KEEP: Final = 1 << 64
"""The result of a request that leaves the registers as they are."""

RESTART: Final = KEEP + 1
"""The result of an interrupted call that is repeated if the handler has SA_RESTART."""

# Offsets in a frame.
SIGNAL_STACK: Final = 16
REGISTERS: Final = 40
RDI: Final = 104
RSI: Final = 112
RDX: Final = 136
RAX: Final = 144
RSP: Final = 160
RIP: Final = 168
FLAGS: Final = 176
FLOATING_POINTER: Final = 224  # if it is null, Linux resets the floating-point registers
MASK: Final = 296
INFO: Final = 304

WORD: Final = struct.Struct("q")
DESCRIPTORS: Final = struct.Struct("4i")
REQUEST_BYTES_MAX: Final = 1 << 16
REQUEST_HEADER: Final = struct.Struct("qq")
"""The number and the time of a request. Its six arguments follow."""

REPLY: Final = struct.Struct("6q16x")
"""The reply that lets a thread continue, with the whole size of `struct reply`."""


class Frame(bytearray):
    """A copy of a frame."""

    def get(self, offset: int) -> int:
        return int(WORD.unpack_from(self, offset)[0])

    def set(self, offset: int, value: int) -> None:
        WORD.pack_into(self, offset, value)

    def enter(self, function: int, stack: int) -> None:
        """Continue at a function, with the flags and floating-point registers of a new program."""
        self.set(RIP, function)
        self.set(RSP, stack)
        self.set(FLAGS, 0)
        self.set(FLOATING_POINTER, 0)


class Stub:
    """The stub of the running process. The frame has the same place in all processes.

    Attributes:
        first_connection: That of the first real process, which is the real parent of all others.
        clock_function: The address of the function behind the vDSO.
    """

    def __init__(self) -> None:
        self.first_connection = Connection()
        self.frame_address = 0
        self.clock_function = 0
        self._request_bytes = 0
        self._frame = b""
        self._is_frame_changed = False

    def start(self) -> None:
        """Take over the stub's new connection, and wait for its first frame."""
        self.first_connection = _receive_connection()
        PROCESS.connection = self.first_connection
        request = read(PROCESS.connection.requests, REQUEST_BYTES_MAX)
        if not request:
            raise ServerEnded
        self._request_bytes = len(request)
        self._frame = request[REQUEST.size :]
        self.frame_address, self.clock_function = PROCESS.unpack("PP", PROCESS.scratch)

    def require_alive(self) -> None:
        """Raise `ServerEnded` if the real process was killed."""
        if not PROCESS.read(self.frame_address, 1):
            raise ServerEnded

    def read_frame(self) -> Frame:
        return Frame(self._frame)

    def write_frame(self, frame: Frame) -> None:
        self.swap_frame(bytes(frame))

    def swap_frame(self, frame: bytes) -> bytes:
        """Replace the frame, and return the old one."""
        old = self._frame
        self._frame = frame
        self._is_frame_changed = True
        return old

    def resume(self, result: int, thread_pointer: int) -> bytes:
        """Let the program continue with the result of its call, or `KEEP`, and return its next request."""
        kind = RETURN
        if result == KEEP:
            kind = RESUME
            result = 0
        reply = REPLY.pack(kind, result, CLOCK.now_ns, LINK.wall_offset_ns, LINK.uptime_ns, thread_pointer)
        if self._is_frame_changed:
            reply += self._frame
            self._is_frame_changed = False
        try:
            write(PROCESS.connection.replies, reply)
            request = read(PROCESS.connection.requests, self._request_bytes)
        except OSError:
            raise ServerEnded from None
        if not request:
            raise ServerEnded
        self._frame = request[REQUEST.size :]
        return request

    def fork(self) -> Connection:
        """Copy the real process, and return the connection to the child."""
        write(PROCESS.connection.replies, REPLIES[1].pack(FORK))
        return _receive_connection()


def _receive_connection() -> Connection:
    channel = socket(fileno=PROCESS.connection.socket)
    try:
        channel.setblocking(True)
        ancillary = channel.recvmsg(1, CMSG_SPACE(DESCRIPTORS.size))[1]
    finally:
        channel.detach()
    rights = b"".join(data for _, _, data in ancillary)
    if len(rights) != DESCRIPTORS.size:
        LINK.end("refused", "a process of the server could not start; check the limits on processes and open files")
    return Connection(*DESCRIPTORS.unpack(rights))


STUB: Final = Stub()
