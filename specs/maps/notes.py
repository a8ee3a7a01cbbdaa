"""Helpers shared by the mappings of upheld's own traces."""

from __future__ import annotations

from collections.abc import Mapping
from typing import Any, Final, TypeAlias

from ...histories.errors import UsageError

NoteEvent: TypeAlias = Mapping[str, Any]
"""A trace note with its facts as named fields."""

DEFAULT_NODES: Final = ("n1", "n2", "n3")
"""The default node names, used until a mapping has seen a trace header."""


def nodes_of(header: NoteEvent) -> list[str]:
    """Return the initial nodes from a trace header, or raise `UsageError`. Protocols number them from 0."""
    if "nodes" not in header:
        raise UsageError("this mapping needs an upheld trace, whose first line names the nodes")
    return list(header["nodes"])
