"""Reads the options and addresses of channels and servers, and refuses those that are not simulated."""

from __future__ import annotations

import re
import socket
from collections.abc import Iterable
from math import ceil
from typing import Any, Final

from ..core.errors import OR_AS_EXECUTABLE, refuse
from ..core.link import LINK

ADVICE: Final = (
    "the simulator has only plain unary gRPC calls, so test real processes with `upheld live`" + OR_AS_EXECUTABLE
)

NEVER_MS: Final = 2**31 - 1

DEFAULTS: Final = {
    "grpc.initial_reconnect_backoff_ms": 1_000,
    "grpc.max_reconnect_backoff_ms": 120_000,
    "grpc.min_reconnect_backoff_ms": 20_000,  # despite its name, the time limit of an attempt to connect
    "grpc.max_receive_message_length": 4 << 20,
    "grpc.max_send_message_length": -1,
    "grpc.keepalive_time_ms": NEVER_MS,
    "grpc.keepalive_timeout_ms": 20_000,
    "grpc.primary_user_agent": "",
    "grpc.so_reuseport": 1,
    "grpc.use_local_subchannel_pool": 0,
}

WITHOUT_EFFECT: Final = re.compile(
    r"grpc\.(enable_retries|enable_http_proxy|lb_policy_name|default_compression_(algorithm|level)|max_message_length)"
)
"""There is no retry policy or proxy, a name has one address, and the program cannot see compression."""

PINGS: Final = re.compile(r"grpc\.(keepalive_\w+|http2\.\w*ping\w*)")
OTHER_SCHEMES: Final = re.compile(r"(unix|unix-abstract|vsock|xds|ipv6|google-c2p):|dns://[^/]|ipv4:.*,")
ADDRESS: Final = re.compile(r"(?:dns:///|dns:(?!\d+$)|ipv4:/*)?(?P<host>.*?)(?::(?P<port>\w+))?", re.DOTALL)


def read_options(pairs: Iterable[tuple[str, Any]]) -> dict[str, Any]:
    """Return the given options, with the defaults of the others."""
    given = dict(pairs)
    for name in given:
        if PINGS.fullmatch(name):
            LINK.emit("approximated", "TCP keepalive stands in for gRPC's pings, and limits on pings are ignored")
        elif name not in DEFAULTS and not WITHOUT_EFFECT.fullmatch(name):
            refuse(f"the gRPC option {name}", ADVICE)
    # grpcio ignores a value of the wrong type.
    valid = {name: value for name, value in given.items() if isinstance(value, type(DEFAULTS.get(name, value)))}
    return DEFAULTS | valid


def set_keepalive(connection: socket.socket, options: dict[str, Any]) -> None:
    if options["grpc.keepalive_time_ms"] >= NEVER_MS:
        return
    idle_ms = max(options["grpc.keepalive_time_ms"], 1)
    timeout_ms = max(options["grpc.keepalive_timeout_ms"], 1)
    connection.setsockopt(socket.IPPROTO_TCP, socket.TCP_KEEPIDLE, ceil(idle_ms / 1000))
    connection.setsockopt(socket.IPPROTO_TCP, socket.TCP_KEEPINTVL, ceil(timeout_ms / 1000))
    connection.setsockopt(socket.IPPROTO_TCP, socket.TCP_KEEPCNT, 1)
    connection.setsockopt(socket.IPPROTO_TCP, socket.TCP_USER_TIMEOUT, timeout_ms)
    connection.setsockopt(socket.SOL_SOCKET, socket.SO_KEEPALIVE, 1)


def split_address(address: str | bytes) -> tuple[str, str]:
    """Return the host and port. A malformed address fails later, when it is resolved."""
    text = address if isinstance(address, str) else address.decode()
    if OTHER_SCHEMES.match(text):
        refuse(f"the gRPC address {text}", ADVICE)
    parts = ADDRESS.fullmatch(text)
    assert parts is not None
    return parts["host"], parts["port"] or "443"


def resolve(host: str, port: str, *, is_server: bool) -> Any:
    """Return a socket address. The network has no IPv6, so its wildcard and loopback stand for those of IPv4."""
    name = {"[::]": None if is_server else "localhost", "[::1]": "localhost"}.get(host, host)
    flags = socket.AI_PASSIVE if is_server else 0
    return socket.getaddrinfo(name, port, socket.AF_INET, socket.SOCK_STREAM, flags=flags)[0][4]
