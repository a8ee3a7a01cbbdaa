"""The paths that a Go server or an executable sees in place of real ones.

The lengths of strings decide when a program allocates or collects garbage, and so its schedule. A server therefore has its
folder at `/n1`, `/n2`, ..., and that of the description at `/here`, in every run and on every computer.
Its parent is `/here.up`, since a program may resolve `/here/..` by itself.
"""

from __future__ import annotations

import re
from collections.abc import Sequence
from dataclasses import replace
from pathlib import Path
from typing import Final

from ...commands.description import ClusterDescription
from ...commands.node_names import node_number
from .layout import Layout

HERE: Final = "/here"
EXECUTABLE: Final = "/server"

NESTED_HERE: Final = "/here.up.up.up/here.up.up/here.up/here"
"""Another name for `HERE`, for a script that finds its parents by removing the ends of its own path."""

NESTING: Final = re.compile(rf"^({HERE}(\.up)+)+(?={HERE}(\.up)*(/|$))")
PARENT: Final = re.compile(rf"(?<![\w./-]){HERE}((?:/\.\.)+)(?![\w.-])")
FIXED_PARENT: Final = re.compile(rf"^{HERE}((?:\.up)+)(?=/|$)")


def with_fixed_parents(text: str) -> str:
    """Return the text with `/here.up` for `/here/..`, `/here.up.up` for `/here/../..`, and so on."""
    return PARENT.sub(lambda match: HERE + match[1].replace("/..", ".up"), text)


def without_fixed_parents(path: str) -> str:
    """Undo `with_fixed_parents` for one path, which may also begin with a part of `NESTED_HERE`."""
    return FIXED_PARENT.sub(lambda match: HERE + match[1].replace(".up", "/.."), NESTING.sub("", path))


def fixed_folder(node: str, nodes: Sequence[str]) -> str:
    """Return the path at which a node sees its folder. A name such as `etc` or `app` would hide another folder."""
    return f"/n{node_number(node, nodes)}"


class FixedLayout(Layout):
    """The placeholders of a cluster, with these paths."""

    def __init__(self, cluster: ClusterDescription, addresses: object, nodes: Sequence[str]) -> None:
        super().__init__(replace(cluster, file=Path(HERE, cluster.file.name)), addresses, nodes)

    def fill(self, node: str, text: str) -> str:
        return with_fixed_parents(super().fill(node, text))

    def folder(self, node: str, /) -> str:
        return fixed_folder(node, self._nodes)
