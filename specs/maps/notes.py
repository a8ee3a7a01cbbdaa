"""What the maps for traces of upheld have in common."""

from __future__ import annotations

from collections.abc import Mapping
from typing import Any, Final, TypeAlias

from ...histories.errors import UsageError

Noted: TypeAlias = Mapping[str, Any]
"""A note, with its facts by name."""

THREE: Final = ("n1", "n2", "n3")
"""The nodes of a map that has seen no trace yet."""


def nodes_of(header: Noted) -> list[str]:
    """The nodes that the run began with; a protocol numbers them from 0.

    Raises:
        UsageError: it is not the first line of a trace.
    """
    if "nodes" not in header:
        raise UsageError("this map reads traces of upheld, whose first line names the nodes")
    return list(header["nodes"])
