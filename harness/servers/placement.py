"""Places the nodes of a cluster: on loopback, in network namespaces, or on other hosts."""

from __future__ import annotations

import re
from collections.abc import Callable, Mapping, Sequence
from contextlib import ExitStack
from pathlib import Path
from typing import Final, TypeAlias

from ...histories.errors import UsageError, no_such
from ..commands.addresses import LOOPBACK, parse_addresses, ports_by_node
from ..commands.placeholders import FIRST_PORT, split_command
from .firewall import FirewallNetwork
from .hosts import Host, LocalHost
from .namespaces import private_network
from .network import ServerNetwork
from .node import LiveNode
from .proxied import ProxiedNetwork
from .remote import Attachment, RemoteHost

NETWORKS: Final = ("proxy", "namespaces")

HOST_AND_PORT: Final = re.compile(r"(?:(\w[\w.-]*)|\[([0-9A-Fa-f:.]+)\])(?::(\d{1,5}))?")

Prefix: TypeAlias = str | Sequence[str] | Callable[[str], str | Sequence[str]]
"""The command that opens a shell on a host when `sh` is appended, or a function that returns it for a host."""

Placement: TypeAlias = tuple[ServerNetwork, dict[str, Host]]


def place_locally(
    stack: ExitStack,
    members: Mapping[str, LiveNode],
    root: Path,
    *,
    names: Sequence[str],
    network: str,
    port: int | Sequence[int] | None,
    fixed: Mapping[str, str],
) -> Placement:
    """Return the network and the hosts of servers on this machine. `stack` removes them."""
    if network not in NETWORKS:
        raise no_such("network", network, NETWORKS)
    owners = parse_addresses(fixed, names)
    if others := [host for host, _ in owners if host != LOOPBACK]:
        raise UsageError(
            f"a real server cannot own {others[0]}, because upheld changes neither the host names nor the addresses of "
            "this machine; pass the program {host} and {peers}, or test it with `upheld run`"
        )
    if network == "proxy":
        if isinstance(port, int):
            raise UsageError("on loopback each node needs its own port; omit `port`, or use the network `namespaces`")
        proxied = ProxiedNetwork(members)
        stack.callback(proxied.close)
        main_ports = {} if port is None else ports_by_node([_checked_port(each) for each in port], names)
        proxied.fix_ports(main_ports, [number for _, number in owners])
        return proxied, {name: LocalHost(name, root / name, root / f"{name}.log", None) for name in names}
    if owners or isinstance(port, Sequence):
        raise UsageError(
            "each network namespace has its own localhost, so fixed ports there reach no other node; "
            "use the network `proxy`, with a different `port` for each node"
        )
    namespaces = dict(zip(names, stack.enter_context(private_network(len(names))).items(), strict=True))
    addresses = {name: (address, _checked_port(port)) for name, (address, _) in namespaces.items()}
    return FirewallNetwork(members, addresses), {
        name: LocalHost(name, root / name, root / f"{name}.log", namespace)
        for name, (_, namespace) in namespaces.items()
    }


def place_remotely(
    stack: ExitStack,
    members: Mapping[str, LiveNode],
    root: Path,
    *,
    names: Sequence[str],
    hosts: Sequence[str],
    via: Prefix,
    port: int | None,
    attachment: Attachment | None,
    grace_s: float,
) -> Placement:
    """Connect to the hosts, and return them with their network. `stack` makes them clean up."""
    addresses = {name: _parse_host(host, port) for name, host in zip(names, hosts, strict=True)}
    if len(set(addresses.values())) < len(addresses):
        raise UsageError(f"a host is listed twice in {', '.join(hosts)}; give each node its own host or `host:port`")
    remotes: list[RemoteHost] = []
    stack.callback(_disconnect, remotes)
    for number, (name, (host, own_port)) in enumerate(addresses.items(), 1):
        words = {"node": name, "number": str(number), "host": host, "port": str(own_port)}
        prefix = [_fill(word, words) for word in split_command(via(host) if callable(via) else via)]
        own = attachment and Attachment(*(_fill(text, words) for text in attachment))
        remotes.append(RemoteHost(name, prefix, root / f"{name}.log", own))
    for remote in remotes:
        remote.connect(grace_s)
    return FirewallNetwork(members, addresses), {remote.name: remote for remote in remotes}


def _fill(text: str, words: Mapping[str, str]) -> str:
    return re.sub(r"(?<!\$)\{(node|number|host|port)\}", lambda match: words[match[1]], text)


def _disconnect(remotes: Sequence[RemoteHost]) -> None:
    for remote in remotes:
        remote.close()
    for remote in remotes:
        remote.wait()


def _parse_host(text: str, port: int | None) -> tuple[str, int]:
    match = HOST_AND_PORT.fullmatch(text.strip())
    if match is None:
        raise UsageError(
            f"{text!r} is not a host; give the name or address at which clients reach the server, as in db1 or "
            "10.0.0.1:2379. A user name or other options of ssh belong in `via`"
        )
    return match[1] or match[2], _checked_port(int(match[3]) if match[3] else port)


def _checked_port(port: int | None) -> int:
    if port is not None and not 0 < port < 65_536:
        raise UsageError(f"{port} is not a port; give a number from 1 to 65535")
    return port or FIRST_PORT
