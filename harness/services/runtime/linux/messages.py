"""System calls that send and receive on sockets."""

from __future__ import annotations

import os
import struct
from _socket import (
    MSG_CMSG_CLOEXEC,
    MSG_CTRUNC,
    MSG_DONTWAIT,
    MSG_ERRQUEUE,
    MSG_FASTOPEN,
    MSG_PEEK,
    MSG_TRUNC,
    MSG_WAITALL,
    SOCK_STREAM,
)
from collections.abc import Callable
from errno import EAGAIN, EOPNOTSUPP
from functools import partial
from select import POLLIN
from typing import Final

from ..network.descriptors import os_error
from .dispatch import EXECUTABLE, refuse_feature, system_call
from .process import MESSAGE_HEADER, PROCESS
from .rights import read_rights, write_rights
from .sockets import OpenSocket, lookup_socket, read_address, write_address

MSG_WAITFORONE: Final = 0x10000
HEADER_BYTES: Final = struct.calcsize(MESSAGE_HEADER)
BATCH_ENTRY_BYTES: Final = struct.calcsize(f"{MESSAGE_HEADER}I0P")


def _lookup(number: int, flags: int) -> OpenSocket:
    """Return the socket, unless the flags need a feature that is off. Linux ignores flags that it does not know."""
    file = lookup_socket(number)
    if flags & MSG_ERRQUEUE:
        raise os_error(EAGAIN)
    if flags & MSG_FASTOPEN:
        raise os_error(EOPNOTSUPP)
    return file


@system_call("sendto")
def _sendto(number: int, buffer: int, size: int, flags: int, address: int, address_size: int) -> int:
    return _lookup(number, flags).send(PROCESS.read(buffer, size), flags, read_address(address, address_size))


@system_call("sendmsg")
def _sendmsg(number: int, header: int, flags: int) -> int:
    address, address_size, vectors, count, ancillary, ancillary_size, _ = PROCESS.unpack(MESSAGE_HEADER, header)
    file = _lookup(number, flags)
    passed = read_rights(file.endpoint, ancillary, ancillary_size)
    data = PROCESS.gather(PROCESS.read_vectors(vectors, count))
    target = read_address(address, address_size)
    return file.send(data, flags, target, passed)


@system_call("recvfrom")
def _recvfrom(number: int, buffer: int, size: int, flags: int, address: int, size_address: int) -> int:
    file = _lookup(number, flags)
    data = bytearray(size)
    length, sender = file.attempt(POLLIN, flags, file.socket.recvfrom_into, data, size, flags)
    write_address(file.socket, sender, address, size_address)
    PROCESS.write(buffer, bytes(data[:length]))
    if _waits_for_all(file, flags):
        return _receive_rest(file, [(buffer, size)], length)
    return length  # with MSG_TRUNC, that of the whole datagram


@system_call("recvmsg")
def _recvmsg(number: int, header: int, flags: int) -> int:
    file = _lookup(number, flags)
    address, _, array, count, ancillary, ancillary_size, _ = PROCESS.unpack(MESSAGE_HEADER, header)
    vectors = PROCESS.read_vectors(array, count)
    capacity = sum(size for _, size in vectors)
    whole_size = file.endpoint.available()
    # Files arrive only with data, so the call does not block after it has added their descriptors.
    passed = file.endpoint.peek_files(capacity)
    open_flags = os.O_CLOEXEC if flags & MSG_CMSG_CLOEXEC else 0
    ancillary_size, is_cut = write_rights(passed, ancillary, ancillary_size, open_flags)
    data, _, result_flags, sender = file.attempt(POLLIN, flags, file.socket.recvmsg, capacity, 0, flags)
    if is_cut:
        result_flags |= MSG_CTRUNC
    write_address(file.socket, sender, address, header + struct.calcsize("P"))
    PROCESS.pack("ni", header + struct.calcsize("PIPnP"), ancillary_size, result_flags)
    length = PROCESS.scatter(vectors, data)
    if _waits_for_all(file, flags) and not passed:
        return _receive_rest(file, vectors, length)
    if flags & result_flags & MSG_TRUNC:
        return whole_size
    return length


def _waits_for_all(file: OpenSocket, flags: int) -> bool:
    if not flags & MSG_WAITALL or not file.may_block(flags) or file.socket.type != SOCK_STREAM:
        return False
    if flags & MSG_PEEK:
        refuse_feature("MSG_WAITALL with MSG_PEEK")
    return True


def _receive_rest(file: OpenSocket, vectors: list[tuple[int, int]], received: int) -> int:
    """Continue to fill the buffers after `received` bytes, until the stream ends. Return the total number of bytes."""
    end = 0
    for address, size in vectors:
        end += size
        while 0 < received < end:
            file.require(POLLIN, partial(_receive_rest, file, vectors, received), done=received)
            if not file.endpoint.available():  # an error is left for the next call
                return received
            missing = end - received
            received += PROCESS.write(address + size - missing, file.endpoint.take(missing))
    return received


@system_call("sendmmsg", only=EXECUTABLE)
def _send_batch(number: int, address: int, count: int, flags: int) -> int:
    return _transfer_batch(_sendmsg, number, address, count, flags)


@system_call("recvmmsg", only=EXECUTABLE)
def _receive_batch(number: int, address: int, count: int, flags: int) -> int:
    """Receive what has arrived. The timeout is not needed, since it does not apply to the first message."""
    if count > 1 and lookup_socket(number).may_block(flags) and not flags & MSG_WAITFORONE:
        refuse_feature("waiting in recvmmsg without MSG_WAITFORONE")
    return _transfer_batch(_recvmsg, number, address, count, flags)


def _transfer_batch(transfer: Callable[[int, int, int], int], number: int, address: int, count: int, flags: int) -> int:
    if lookup_socket(number).socket.type == SOCK_STREAM:
        refuse_feature("sendmmsg or recvmmsg on a stream socket")
    for index in range(count):
        header = address + index * BATCH_ENTRY_BYTES
        try:
            PROCESS.pack("I", header + HEADER_BYTES, transfer(number, header, flags))
        except OSError:
            if not index:
                raise
            return index
        flags |= MSG_DONTWAIT
    return count
