"""Stragglers: messages that arrive after their receiver has restarted.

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

STRAGGLER: Final = "straggler"
STRAGGLERS_THROUGHOUT: Final = Fault(fault=STRAGGLER, at_ns=0)


def with_stragglers(plan: Plan, kinds: Collection[str]) -> Plan:
    """Return the plan, in half of the cases with stragglers if `kinds` allows them and a node restarts."""
    is_possible = STRAGGLER in kinds and any(fault.fault in STOPPING for fault in plan.faults)
    if is_possible and SeededRng(stream(plan.seed, STRAGGLER)).happens(1, 2):
        return replace(plan, faults=(STRAGGLERS_THROUGHOUT, *plan.faults))
    return plan


KINDS: Final = (
    FaultKind(
        name=STRAGGLER,
        does="a message between nodes still arrives if its receiver has restarted since it was sent",
        inverse="such messages are lost",
        reads=("nodes",),
        draw=lambda _: [STRAGGLERS_THROUGHOUT],
        is_passive=True,
    ),
)
