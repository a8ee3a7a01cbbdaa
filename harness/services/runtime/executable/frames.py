"""The protocol of `stub.c`, and the signal frame in which it holds the registers of the running thread.

A frame is a `ucontext_t`, a `siginfo_t` and the floating-point registers, whose size depends on the processor.
"""

from __future__ import annotations

import struct
from _socket import CMSG_SPACE
from typing import Final

from ..link import LINK
from ..linux.process import PROCESS, REPLIES, ServerEnded
from ..originals import socket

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
DESCRIPTOR_PAIR: Final = struct.Struct("ii")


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
    """The stub of the running process. The frame has the same place in all processes."""

    def __init__(self) -> None:
        self.frame_address = 0
        self.frame_bytes = 0

    def start(self) -> None:
        self.frame_address, end = PROCESS.unpack("PP", PROCESS.scratch)
        self.frame_bytes = end - self.frame_address

    def read_frame(self) -> Frame:
        frame = Frame(PROCESS.read(self.frame_address, self.frame_bytes))
        if not frame:
            raise ServerEnded
        return frame

    def write_frame(self, frame: Frame) -> None:
        PROCESS.write(self.frame_address, bytes(frame))

    def fork(self) -> tuple[int, int]:
        """Copy the real process, and return the descriptors of the child's connection and memory."""
        connection = socket(fileno=PROCESS.connection)
        try:
            connection.setblocking(True)
            connection.send(REPLIES[1].pack(FORK))
            ancillary = connection.recvmsg(1, CMSG_SPACE(DESCRIPTOR_PAIR.size))[1]
        finally:
            connection.detach()
        rights = b"".join(data for _, _, data in ancillary)
        if len(rights) != DESCRIPTOR_PAIR.size:
            LINK.end("refused", "the server could not fork; check this computer's limits on processes and open files")
        return DESCRIPTOR_PAIR.unpack(rights)


STUB: Final = Stub()
