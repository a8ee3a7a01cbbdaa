"""The names of nodes. The user may name the first ones. The others are numbered, and `n<i>` always means the i-th."""

from __future__ import annotations

import re
from collections.abc import Sequence
from typing import Final

from ...histories.errors import UsageError

NUMBERED: Final = re.compile(r"n([1-9]\d*)")

HOST_NAME: Final = re.compile(r"\w[\w-]*(?:\.[\w-]+)*", re.ASCII)
NAME_LENGTH_MAX: Final = 64
"""The limit of `gethostname` on Linux."""

RESERVED: Final = {
    r"(c\d+|front)(\.\d+)?": "a client",
    r"admin": "the machine that forms the cluster",
    r"observer": "the machine that calls `always` and `eventually`",
    r"operator(\.\d+)?": "the client that changes the members of a cluster",
    r"leader": "the current leader in a fault",
    r"localhost": "each machine's own address",
}
"""What upheld means by the names that match each pattern."""


def find_name_problem(name: str, names: Sequence[str]) -> str | None:
    """Return why one of the nodes with these names cannot have its name, or None if it can."""
    host = name.lower()
    if not HOST_NAME.fullmatch(name) or len(name) > NAME_LENGTH_MAX or name.replace(".", "").isdigit():
        return f"it is not a host name of at most {NAME_LENGTH_MAX} characters"
    for pattern, meaning in RESERVED.items():
        if re.fullmatch(pattern, host):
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


def node_number(node: str, nodes: Sequence[str]) -> int:
    """Return the position of a node, from 1. A numbered node need not be among the `nodes`."""
    return nodes.index(node) + 1 if node in nodes else int(node.removeprefix("n"))


def resolve_alias(name: str, nodes: Sequence[str]) -> str:
    """Return the i-th of the nodes if `name` is `n<i>`, and otherwise `name`."""
    match = NUMBERED.fullmatch(name)
    if match and int(match[1]) <= len(nodes):
        return nodes[int(match[1]) - 1]
    return name


def format_choices(nodes: Sequence[str]) -> str:
    """Return a phrase such as "from n1 to n3" or "among db, api", for a message that asks for one of the nodes."""
    if all(map(NUMBERED.fullmatch, nodes)):
        return f"from n1 to n{len(nodes)}"
    return f"among {', '.join(nodes)}"
