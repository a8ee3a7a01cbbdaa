"""The transfer of leadership, which the operator (`Variant.operator`) requests from the system under test."""

from __future__ import annotations

from typing import Final

from msgspec.structs import replace

from ...histories.event import TRANSFER
from ..plan import Fault
from .generator import FaultGenerator
from .kind import FaultKind, needs_one_node


def _draw_transfer(generator: FaultGenerator) -> list[Fault]:
    return [replace(generator.timed_fault(TRANSFER), nodes=(generator.rng.choice(generator.names),))]


KINDS: Final = (
    FaultKind(
        name=TRANSFER,
        does="a simulated administrator keeps asking the cluster to make the node its leader",
        inverse="the administrator gives up, except after the heal if the node is a live member",
        reads=("nodes",),
        draw=_draw_transfer,
        problem=needs_one_node,
        draws_max=6,
        weight=2,
    ),
)
