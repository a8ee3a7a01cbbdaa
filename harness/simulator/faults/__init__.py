"""The simulator's implementation of each kind of fault."""

from __future__ import annotations

from collections.abc import Mapping
from typing import Final

from ..cluster import Action
from . import disks, links, membership, nodes

ACTIONS: Final[Mapping[str, Action]] = {
    **links.ACTIONS,
    **nodes.ACTIONS,
    **membership.ACTIONS,
    **disks.ACTIONS,
}
"""The implementation of each kind in `harness.faults.ALL_FAULTS`, by name."""
