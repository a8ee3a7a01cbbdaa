"""The names of nodes. The user may name the first ones. The others are numbered, and `n<i>` always means the i-th."""

from __future__ import annotations

import re
from collections.abc import Sequence
from typing import Final, TypeVar

from ...histories.errors import UsageError

T = TypeVar("T")

NUMBERED: Final = re.compile(r"n([1-9]\d*)")

HOST_NAME: Final = re.compile(r"\w[\w-]*(?:\.[\w-]+)*", re.ASCII)
NAME_LENGTH_MAX: Final = 64
"""The limit of `gethostname` on Linux."""

RESERVED: Final = {
    r"(?i)c\d+(\.\d+)?": "a client",
    r"admin": "the machine that forms the cluster",
    r"observer": "the machine that calls `always` and `eventually`",
    r"leader": "the current leader in a fault",
    r"(?i)localhost": "each machine's own address",
}
"""What upheld means by the names that match each pattern."""


def node_for_service(name: str) -> str:
    """Return the node of a compose service. A capital letter sets a reserved word apart, and host names ignore it."""
    return name.capitalize() if name in RESERVED else name


def find_name_problem(name: str, names: Sequence[str]) -> str | None:
    """Return why one of the nodes with these names cannot have its name, or None if it can."""
    host = name.lower()
    if not HOST_NAME.fullmatch(name) or len(name) > NAME_LENGTH_MAX or name.replace(".", "").isdigit():
        return f"it is not a host name of at most {NAME_LENGTH_MAX} characters"
    for pattern, meaning in RESERVED.items():
        if re.fullmatch(pattern, name):
            return f"upheld uses that name for {meaning}"
    number = node_number(name, names)
    if NUMBERED.fullmatch(host) and host != f"n{number}":
        return f"it is node {number}, and {host} always means node {host[1:]}"
    for other in names:
        if other != name and other.lower() == host:
            return f"{other!r} is the same host name"
    return None


def check_names(names: Sequence[str]) -> None:
    """Raise `UsageError` unless the first nodes can have these names."""
    for name in names:
        if problem := find_name_problem(name, names):
            raise UsageError(f"a node cannot be named {name!r}: {problem}; rename it")


def list_nodes(count: int, names: Sequence[str]) -> list[str]:
    """Return the names of so many nodes, of which the first have these `names`, or raise `UsageError`."""
    if count < len(names):
        raise UsageError(f"`nodes` must be at least {len(names)}, for {', '.join(names)}; got {count}")
    return [*names, *(f"n{position + 1}" for position in range(len(names), count))]


def unless_numbered(nodes: Sequence[str]) -> tuple[str, ...]:
    """Return the names of the nodes, or none if all are numbered."""
    return () if all(map(NUMBERED.fullmatch, nodes)) else tuple(nodes)


def node_number(node: str, nodes: Sequence[str]) -> int:
    """Return the position of a node, from 1. A numbered node need not be among the `nodes`."""
    return nodes.index(node) + 1 if node in nodes else int(node.removeprefix("n"))


def resolve_alias(name: str, nodes: Sequence[str]) -> str:
    """Return the i-th of the nodes if `name` is `n<i>`, the node of a service with a reserved name, or else `name`."""
    match = NUMBERED.fullmatch(name)
    if match and int(match[1]) <= len(nodes):
        return nodes[int(match[1]) - 1]
    return node_for_service(name) if node_for_service(name) in nodes else name


class ByNode(dict[str, T]):
    """A value for each node, in order. `n<i>` finds that of the i-th node, whatever its name."""

    def __missing__(self, name: str) -> T:
        node = resolve_alias(str(name), list(self))
        if node not in self:
            raise KeyError(name)
        return self[node]


def format_choices(nodes: Sequence[str]) -> str:
    """Return a phrase such as "from n1 to n3" or "among db, api", for a message that asks for one of the nodes."""
    if unless_numbered(nodes):
        return f"among {', '.join(nodes)}"
    return f"from n1 to n{len(nodes)}"
