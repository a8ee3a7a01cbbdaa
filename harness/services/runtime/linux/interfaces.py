"""The netlink socket through which Go lists the network interfaces: `lo`, and `eth0` with the machine's address."""

from __future__ import annotations

import struct
from _socket import AF_INET, inet_aton
from collections.abc import Iterator
from typing import Final

from ....commands.addresses import LOOPBACK
from ..errors import refuse
from ..network.datagrams import DatagramSocket
from ..network.endpoints import Address
from ..network.names import own_address

# From the kernel's headers; see rtnetlink(7).
NLMSG_DONE, RTM_NEWLINK, RTM_GETLINK, RTM_NEWADDR, RTM_GETADDR, RTM_GETROUTE = 3, 16, 18, 20, 22, 26
IFLA_ADDRESS, IFLA_IFNAME, IFLA_MTU, IFA_ADDRESS, IFA_LOCAL = 1, 3, 4, 1, 2
ARPHRD_ETHER, ARPHRD_LOOPBACK, NLM_F_MULTI = 1, 772, 2
IFF_UP, IFF_BROADCAST, IFF_LOOPBACK, IFF_RUNNING, IFF_MULTICAST = 0x1, 0x2, 0x8, 0x40, 0x1000
HEADER: Final = struct.Struct("IHHII")


class NetlinkSocket(DatagramSocket):
    """A socket that answers each request at once."""

    def put(self, data: memoryview, _: Address | None = None) -> int:
        _size, request, _flags, sequence, _port = HEADER.unpack_from(data)
        for kind, body in (*_answer(request), (NLMSG_DONE, bytes(4))):
            self._enqueue(HEADER.pack(HEADER.size + len(body), kind, NLM_F_MULTI, sequence, 0) + body, self.local)
        return len(data)


def _answer(request: int) -> Iterator[tuple[int, bytes]]:
    if request == RTM_GETLINK:
        hardware_address = b"\x02\0" + inet_aton(own_address())
        yield RTM_NEWLINK, _encode_link(1, b"lo", ARPHRD_LOOPBACK, IFF_LOOPBACK, bytes(6))
        yield RTM_NEWLINK, _encode_link(2, b"eth0", ARPHRD_ETHER, IFF_BROADCAST | IFF_MULTICAST, hardware_address)
    elif request == RTM_GETADDR:
        yield RTM_NEWADDR, _encode_address(1, LOOPBACK, prefix_length=8)
        yield RTM_NEWADDR, _encode_address(2, own_address(), prefix_length=16)
    elif request != RTM_GETROUTE:  # there is no gateway
        refuse(f"netlink request {request}", "give the server its address with {host}")


def _encode_link(index: int, name: bytes, kind: int, flags: int, hardware_address: bytes) -> bytes:
    return (
        struct.pack("2xHiI4x", kind, index, flags | IFF_UP | IFF_RUNNING)
        + _encode_attribute(IFLA_IFNAME, name + b"\0")
        + _encode_attribute(IFLA_MTU, struct.pack("I", 1500))
        + _encode_attribute(IFLA_ADDRESS, hardware_address)
    )


def _encode_address(index: int, address: str, *, prefix_length: int) -> bytes:
    attributes = (_encode_attribute(kind, inet_aton(address)) for kind in (IFA_ADDRESS, IFA_LOCAL))
    return struct.pack("BB2xI", AF_INET, prefix_length, index) + b"".join(attributes)


def _encode_attribute(kind: int, value: bytes) -> bytes:
    return struct.pack("HH", 4 + len(value), kind) + value + bytes(-len(value) % 4)
