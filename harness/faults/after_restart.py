"""The fault that lets messages arrive after their receiver has restarted.

Without this fault, a message is addressed to one incarnation of a node, as on a connection. With it, the message is
addressed to the node, like a datagram. It has no effect unless another fault restarts a node, so it is added to a plan
that already has its other faults, from a random stream of its own.
"""

from __future__ import annotations

from collections.abc import Collection
from typing import Final

from msgspec.structs import replace

from ..plan import Fault, Plan
from ..randomness import SeededRng, stream
from .generator import STOPPING
from .kind import FaultKind

AFTER_RESTART: Final = "delivery-after-restart"
AFTER_EVERY_RESTART: Final = Fault(fault=AFTER_RESTART, at_ns=0)


def with_delivery_after_restart(plan: Plan, kinds: Collection[str]) -> Plan:
    """Return the plan, in half of the cases with this fault if `kinds` allows it and a node restarts."""
    is_possible = AFTER_RESTART in kinds and any(fault.fault in STOPPING for fault in plan.faults)
    if is_possible and SeededRng(stream(plan.seed, AFTER_RESTART)).happens(1, 2):
        return replace(plan, faults=(AFTER_EVERY_RESTART, *plan.faults))
    return plan


KINDS: Final = (
    FaultKind(
        name=AFTER_RESTART,
        does="a message between nodes still arrives if its receiver has restarted since it was sent",
        inverse="such messages are lost",
        reads=("nodes",),
        draw=lambda _: [AFTER_EVERY_RESTART],
    ),
)
