"""What a program knows about the machine that it runs on."""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import dataclass, field
from pathlib import Path
from typing import Any, Final, NamedTuple

OUTPUT_SUFFIX: Final = ".output"
"""Added to the path of a machine's folder, it gives the file that receives what the machine prints."""


def address_of(name: str) -> str:
    """Return the IPv4 address of a node such as `n1`, or of a client such as `c0`."""
    return f"10.0.0.{name[1:]}" if name.startswith("n") else f"10.0.1.{int(name[1:]) + 1}"


@dataclass(frozen=True, kw_only=True)
class Machine:
    """A simulated machine, which runs one node or one client.

    Attributes:
        name: Its host name: `n1`, `n2`, ... for a node, and `c0`, `c1`, ... for a client.
        nodes: The host names of all nodes.
        folder: Its working directory. That of a node survives a crash.
        settings: The parameters of the run.
        state: A place for anything that should last as long as the process.
    """

    name: str
    nodes: tuple[str, ...]
    folder: Path
    settings: Mapping[str, Any]
    state: dict[str, Any] = field(default_factory=dict)

    @property
    def ip(self) -> str:
        """Its IPv4 address."""
        return address_of(self.name)

    @property
    def peers(self) -> tuple[str, ...]:
        """The host names of all nodes but this one."""
        return tuple(node for node in self.nodes if node != self.name)


class ServiceCall(NamedTuple):
    """An operation for a client to perform, and the host name of the node to contact."""

    action: str
    key: Any
    argument: Any
    node: str
