"""The options of sockets. Any that is not listed here fails as on a kernel without it."""

from __future__ import annotations

import _socket as names
import struct
from _socket import IPPROTO_IP, IPPROTO_TCP, SOL_SOCKET
from errno import EINVAL, ENOPROTOOPT
from typing import Final

from ..network.descriptors import POLLRDHUP, os_error
from ..network.names import PROTOCOLS
from ..network.sockets import COMPUTED_OPTIONS
from ..network.streams import Stream
from .dispatch import system_call
from .process import PROCESS
from .sockets import TIMEOUT, OpenSocket, lookup_socket

IP_MTU_DISCOVER: Final = 10
IP_BIND_ADDRESS_NO_PORT: Final = 24
IP_MULTICAST_ALL: Final = 49
TCP_NOTSENT_LOWAT: Final = 25
TCP_ESTABLISHED: Final = 1
TCP_SYN_SENT: Final = 2
TCP_CLOSE: Final = 7
TCP_CLOSE_WAIT: Final = 8
TCP_LISTEN: Final = 10
TCP_INFO_BYTES: Final = 104
INT_BYTES: Final = 4

IMPLEMENTED: Final = {
    SOL_SOCKET: {
        *COMPUTED_OPTIONS,
        *(names.SO_REUSEADDR, names.SO_REUSEPORT, names.SO_BROADCAST, names.SO_KEEPALIVE, names.SO_LINGER),
        *(names.SO_RCVTIMEO, names.SO_SNDTIMEO),
    },
    IPPROTO_TCP: {names.TCP_KEEPIDLE, names.TCP_KEEPINTVL, names.TCP_KEEPCNT, names.TCP_USER_TIMEOUT},
    IPPROTO_IP: {names.IP_ADD_MEMBERSHIP, names.IP_DROP_MEMBERSHIP, names.IP_MULTICAST_LOOP},
}
HINTS: Final = {
    SOL_SOCKET: {names.SO_PRIORITY, names.SO_DONTROUTE, names.SO_OOBINLINE},
    IPPROTO_TCP: {
        *(names.TCP_NODELAY, names.TCP_CORK, names.TCP_QUICKACK, names.TCP_DEFER_ACCEPT, names.TCP_FASTOPEN),
        *(TCP_NOTSENT_LOWAT, names.TCP_SYNCNT, names.TCP_LINGER2),
    },
    IPPROTO_IP: {
        *(names.IP_TOS, names.IP_TTL, names.IP_MULTICAST_TTL, names.IP_MULTICAST_IF),
        *(IP_MTU_DISCOVER, IP_BIND_ADDRESS_NO_PORT, IP_MULTICAST_ALL),
    },
}
"""The options that are only stored. They tune the timing and routing of packets, which the plan decides."""

STRUCTURE_BYTES: Final = {
    (SOL_SOCKET, names.SO_LINGER): 2 * INT_BYTES,
    (SOL_SOCKET, names.SO_RCVTIMEO): TIMEOUT.size,
    (SOL_SOCKET, names.SO_SNDTIMEO): TIMEOUT.size,
}


def _require_known(level: int, name: int) -> None:
    if name not in IMPLEMENTED.get(level, ()) and name not in HINTS.get(level, ()):
        raise os_error(ENOPROTOOPT)


@system_call("setsockopt")
def _setsockopt(number: int, level: int, name: int, address: int, size: int) -> None:
    socket = lookup_socket(number).socket
    _require_known(level, name)
    if size < STRUCTURE_BYTES.get((level, name), 1):
        raise os_error(EINVAL)
    socket.setsockopt(level, name, PROCESS.read(address, size))


@system_call("getsockopt")
def _getsockopt(number: int, level: int, name: int, buffer: int, size_address: int) -> None:
    file = lookup_socket(number)
    size = PROCESS.unpack("I", size_address)[0]
    value = _read_option(file, level, name)
    if isinstance(value, bytes):  # unless the buffer is empty
        PROCESS.pack("I", size_address, PROCESS.write(buffer, value[:size]))


def _read_option(file: OpenSocket, level: int, name: int) -> int | bytes:
    endpoint = file.endpoint
    if (level, name) == (SOL_SOCKET, names.SO_PROTOCOL):
        return struct.pack("i", 0 if endpoint.is_unix else PROTOCOLS[endpoint.kind])
    if (level, name) == (IPPROTO_TCP, names.TCP_INFO) and isinstance(endpoint, Stream):
        return bytes([_find_state(endpoint)]).ljust(TCP_INFO_BYTES, b"\0")  # its statistics are all zero
    _require_known(level, name)
    return file.socket.getsockopt(level, name, STRUCTURE_BYTES.get((level, name), INT_BYTES))


def _find_state(stream: Stream) -> int:
    if stream.is_listening:
        return TCP_LISTEN
    if stream.state == "connecting":
        return TCP_SYN_SENT
    if stream.state == "connected":
        return TCP_CLOSE_WAIT if stream.ready & POLLRDHUP else TCP_ESTABLISHED
    return TCP_CLOSE
