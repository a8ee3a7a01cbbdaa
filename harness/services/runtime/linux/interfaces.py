"""The network interfaces, as netlink and `ioctl` list them: `lo`, and `eth0` with the machine's address."""

from __future__ import annotations

import struct
from _socket import AF_INET
from collections.abc import Callable, Iterator
from errno import ENODEV
from ipaddress import IPv4Address, IPv4Interface
from typing import Final, NamedTuple

from ....commands.addresses import LOOPBACK
from ..core.errors import refuse
from ..network.datagrams import DatagramSocket
from ..network.descriptors import os_error
from ..network.endpoints import Address
from ..network.names import own_address
from .process import PROCESS

# From the kernel's headers; see rtnetlink(7).
NLMSG_DONE, RTM_NEWLINK, RTM_GETLINK, RTM_NEWADDR, RTM_GETADDR, RTM_GETROUTE = 3, 16, 18, 20, 22, 26
IFLA_ADDRESS, IFLA_IFNAME, IFLA_MTU, IFA_ADDRESS, IFA_LOCAL = 1, 3, 4, 1, 2
RTM_NEWROUTE, RT_TABLE_MAIN, RTPROT_BOOT, RTN_UNICAST, RTA_OIF = 24, 254, 3, 1, 4
ARPHRD_ETHER, ARPHRD_LOOPBACK, NLM_F_MULTI = 1, 772, 2
IFF_UP, IFF_BROADCAST, IFF_LOOPBACK, IFF_RUNNING, IFF_MULTICAST = 0x1, 0x2, 0x8, 0x40, 0x1000
HEADER: Final = struct.Struct("IHHII")

# See netdevice(7).
SIOCGIFNAME: Final = 0x8910
SIOCGIFCONF: Final = 0x8912
SIOCGIFFLAGS: Final = 0x8913
SIOCGIFADDR: Final = 0x8915
SIOCGIFBRDADDR: Final = 0x8919
SIOCGIFNETMASK: Final = 0x891B
SIOCGIFMTU: Final = 0x8921
SIOCGIFHWADDR: Final = 0x8927
SIOCGIFINDEX: Final = 0x8933
DRIVER_REQUESTS: Final = frozenset({0x8946, 0x8947, 0x8948, 0x8B01})
"""SIOCETHTOOL, SIOCGMIIPHY, SIOCGMIIREG and SIOCGIWNAME, which a driver need not support."""

INTERFACE_REQUEST: Final = struct.Struct("16s24s")
MTU: Final = 1500


class _Interface(NamedTuple):
    number: int
    name: bytes
    kind: int
    flags: int
    hardware_address: bytes
    address: IPv4Interface


def _list_interfaces() -> list[_Interface]:
    loopback = IPv4Interface(f"{LOOPBACK}/8")
    own = IPv4Interface(f"{own_address()}/16")
    up = IFF_UP | IFF_RUNNING
    return [
        _Interface(1, b"lo", ARPHRD_LOOPBACK, up | IFF_LOOPBACK, bytes(6), loopback),
        _Interface(2, b"eth0", ARPHRD_ETHER, up | IFF_BROADCAST | IFF_MULTICAST, b"\x02\0" + own.packed, own),
    ]


class NetlinkSocket(DatagramSocket):
    """A socket that answers each request at once."""

    def put(self, data: memoryview, _: Address | None = None) -> int:
        _size, request, _flags, sequence, _port = HEADER.unpack_from(data)
        for kind, body in (*_answer(request), (NLMSG_DONE, bytes(4))):
            self._enqueue(HEADER.pack(HEADER.size + len(body), kind, NLM_F_MULTI, sequence, 0) + body, self.local)
        return len(data)


def _answer(request: int) -> Iterator[tuple[int, bytes]]:
    if request == RTM_GETLINK:
        yield from ((RTM_NEWLINK, _encode_link(each)) for each in _list_interfaces())
    elif request == RTM_GETADDR:
        yield from ((RTM_NEWADDR, _encode_address(each)) for each in _list_interfaces())
    elif request == RTM_GETROUTE:
        yield RTM_NEWROUTE, _encode_default_route(_list_interfaces()[-1])
    else:
        refuse(f"netlink request {request}", "give the server its address with {host}")


def _encode_link(interface: _Interface) -> bytes:
    return (
        struct.pack("2xHiI4x", interface.kind, interface.number, interface.flags)
        + _encode_attribute(IFLA_IFNAME, interface.name + b"\0")
        + _encode_attribute(IFLA_MTU, struct.pack("I", MTU))
        + _encode_attribute(IFLA_ADDRESS, interface.hardware_address)
    )


def _encode_address(interface: _Interface) -> bytes:
    attributes = (_encode_attribute(kind, interface.address.packed) for kind in (IFA_ADDRESS, IFA_LOCAL))
    header = struct.pack("BB2xI", AF_INET, interface.address.network.prefixlen, interface.number)
    return header + b"".join(attributes)


def _encode_default_route(interface: _Interface) -> bytes:
    """Return a route without a gateway. Servers such as etcd take their own address from it."""
    header = struct.pack("B3xBBxB4x", AF_INET, RT_TABLE_MAIN, RTPROT_BOOT, RTN_UNICAST)
    return header + _encode_attribute(RTA_OIF, struct.pack("I", interface.number))


def _encode_attribute(kind: int, value: bytes) -> bytes:
    return struct.pack("HH", 4 + len(value), kind) + value + bytes(-len(value) % 4)


def _encode_socket_address(address: IPv4Address) -> bytes:
    return struct.pack("H2x4s", AF_INET, address.packed)


FIELDS: Final[dict[int, Callable[[_Interface], bytes]]] = {
    SIOCGIFNAME: lambda each: struct.pack("i", each.number),
    SIOCGIFINDEX: lambda each: struct.pack("i", each.number),
    SIOCGIFFLAGS: lambda each: struct.pack("H", each.flags),
    SIOCGIFMTU: lambda _: struct.pack("i", MTU),
    SIOCGIFHWADDR: lambda each: struct.pack("H", each.kind) + each.hardware_address,
    SIOCGIFADDR: lambda each: _encode_socket_address(each.address),
    SIOCGIFNETMASK: lambda each: _encode_socket_address(each.address.netmask),
    SIOCGIFBRDADDR: lambda each: _encode_socket_address(each.address.network.broadcast_address),
}
"""For each request about one interface, what follows its name in the result."""

REQUESTS: Final = frozenset({*FIELDS, SIOCGIFCONF})


def control(request: int, address: int) -> None:
    """Perform one of the `REQUESTS` of `ioctl`."""
    if request == SIOCGIFCONF:
        _write_addresses(address)
        return
    name, number = PROCESS.unpack("16si", address)
    for each in _list_interfaces():
        is_meant = each.number == number if request == SIOCGIFNAME else name.startswith(each.name + b"\0")
        if is_meant:
            PROCESS.write(address, INTERFACE_REQUEST.pack(each.name, FIELDS[request](each)))
            return
    raise os_error(ENODEV)


def _write_addresses(address: int) -> None:
    size, buffer = PROCESS.unpack("iP", address)
    entries = [INTERFACE_REQUEST.pack(each.name, _encode_socket_address(each.address)) for each in _list_interfaces()]
    if buffer:  # otherwise, the server asks for the size
        del entries[size // INTERFACE_REQUEST.size :]
        PROCESS.write(buffer, b"".join(entries))
    PROCESS.pack("i", address, len(entries) * INTERFACE_REQUEST.size)
