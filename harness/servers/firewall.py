"""A network in which each node has its own address. Faults are nftables rules on the receiving node.

The rules match the sender's address, so they apply to every port and protocol, and not to the clients. Their packet
counters are the evidence that a fault had an effect.
"""

from __future__ import annotations

import re
import shlex
import socket
from collections.abc import Mapping
from contextlib import suppress
from functools import cached_property
from itertools import count
from typing import Final

from ...checkers.advice import Advice
from ...histories.errors import UsageError
from ..commands.placeholders import FIRST_PORT
from ..plan import Fault
from .network import Effect, EndFault, ServerNetwork, affected_links
from .node import LiveNode

NEEDS_PROXY: Final = frozenset({"delay", "hold", "slow"})


class FirewallNetwork(ServerNetwork):
    """Nodes that connect to each other directly. `addresses` has the host and the main port of each."""

    bypass_remedy = Advice("check that the nodes exchange data only through their {host} addresses")

    def __init__(self, nodes: Mapping[str, LiveNode], addresses: Mapping[str, tuple[str, int]]) -> None:
        super().__init__(nodes)
        self._addresses, self._labels, self._chains = addresses, list[str](), count(1)

    def host(self, node: str, /) -> str:
        return self._addresses[node][0]

    def port(self, node: str, label: str = "", /) -> int:
        if not label:
            return self._addresses[node][1]
        if label not in self._labels:
            self._labels.append(label)
        return FIRST_PORT + 1 + self._labels.index(label)

    def advertised_port(self, node: str, label: str, _: str, /) -> int:
        return self.port(node, label)

    def why_unsupported(self, name: str, /) -> str:
        return "only the proxy can delay traffic" if name in NEEDS_PROXY else self._why_no_rules

    @cached_property
    def _why_no_rules(self) -> str:
        if len(self._nodes) == 1:
            return "there is only one node"
        try:
            sources = [address for addresses in self._sources.values() for address in addresses]
            if len(set(sources)) < len(sources):
                return "several nodes have the same address"
            if own := next(filter(_is_own, sources), ""):
                return f"{own} is the address of the machine on which upheld runs, whose firewall it never changes"
            for node in self._nodes.values():
                node.host.administer(f"nft add table inet {node.host.table}")
        except UsageError as error:
            return f"each node needs nftables and the right to use it: {error}"
        except OSError as error:
            return f"the address of a host is unknown: {error}"
        return ""

    @cached_property
    def _sources(self) -> dict[str, list[str]]:
        """The IP addresses of each node."""
        return {
            node: sorted({str(each[4][0]) for each in socket.getaddrinfo(host, None, type=socket.SOCK_STREAM)})
            for node, (host, _) in self._addresses.items()
        }

    def inject(self, fault: Fault, /) -> EndFault:
        links, chain = sorted(affected_links(fault, self._nodes)), f"fault{next(self._chains)}"
        hosts = {receiver: self._nodes[receiver].host for _, receiver in links}
        action = {
            "partition": "counter drop",
            "loss": f"numgen random mod 1000000 <= {max(0, round(fault.rate * 1_000_000) - 1)} counter drop",
            # The other node has the same rule, which would silently drop the RST that this one sends.
            "reset": "tcp flags & rst == 0 counter reject with tcp reset",
        }[fault.fault]
        for node, host in hosts.items():
            sources = [address for sender, receiver in links if receiver == node for address in self._sources[sender]]
            rules = "".join(f"{'ip6' if ':' in each else 'ip'} saddr {each} {action}; " for each in sources)
            # Prerouting also sees the packets that a host forwards to its containers.
            definition = f"{{ type filter hook prerouting priority -300; {rules}}}"
            host.administer(f"nft {shlex.quote(f'add chain inet {host.table} {chain} {definition}')}")

        def end() -> Effect:
            packets = 0
            for host in hosts.values():
                name = f"chain inet {host.table} {chain}"
                listing = host.administer(f"nft list {name} && nft 'flush {name}; delete {name}'")
                packets += sum(map(int, re.findall(r"counter packets (\d+)", listing)))
            verb = "rejected" if fault.fault == "reset" else "dropped"
            return Effect(packets > 0, f"{verb} {packets:,} packet{'s' * (packets > 1)}" if packets else "")

        return end


def _is_own(address: str) -> bool:
    """Return whether the address belongs to the network namespace of the calling thread."""
    with suppress(OSError), socket.socket(socket.AF_INET6 if ":" in address else socket.AF_INET) as probe:
        probe.bind((address, 0))
        return True
    return False
