"""The paths that a Go server or an executable sees in place of real ones.

The lengths of strings decide when a program allocates or collects garbage, and so its schedule. A server therefore has its
folder at `/n1`, `/n2`, ..., and that of the description at `/here`, in every run and on every computer.
"""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import replace
from pathlib import Path
from typing import Final

from ..commands.description import ClusterDescription
from .layout import Layout

HERE: Final = "/here"
EXECUTABLE: Final = "/server"


class FixedLayout(Layout):
    """The placeholders of a cluster, with these paths."""

    def __init__(self, cluster: ClusterDescription, addresses: object, nodes: Sequence[str]) -> None:
        super().__init__(replace(cluster, file=Path(HERE, cluster.file.name)), addresses, nodes)

    def folder(self, node: str, /) -> str:
        return f"/{node}"
