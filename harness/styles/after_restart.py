"""Faults that carry messages across the restarts of a timed style.

Few messages are in flight at any moment, and they are young. So the input of a node is slowed for some time before its
crash, or its old messages are repeated. They arrive right after the restart, or once the node has begun new work.
"""

from __future__ import annotations

from typing import Final

from msgspec.structs import replace

from ..faults.after_restart import AFTER_EVERY_RESTART, AFTER_RESTART
from ..faults.links import replay_to
from ..plan import Fault
from ..randomness import SeededRng, stream
from .draft import Draft

RESTARTS_MAX: Final = 4
"""The number of restarts in a plan that get late or repeated messages."""


def add_delivery_after_restart(draft: Draft) -> None:
    """Add `delivery-after-restart` to most drafts that have a restart. The other faults and the style's random stream stay the same."""
    rng = SeededRng(stream(draft.plan.seed, AFTER_RESTART))
    crashes = [fault for fault in draft.faults if fault.fault == "crash" and fault.undo_after_ns is not None]
    if AFTER_RESTART not in draft.kinds or not crashes or rng.happens(1, 4):
        return
    draft.faults.append(AFTER_EVERY_RESTART)
    may_repeat = "duplication" in draft.kinds and not draft.has_fifo_links
    for crash in rng.shuffled(crashes)[:RESTARTS_MAX]:
        node = crash.on.node if crash.on and not crash.nodes else rng.choice(crash.nodes or draft.nodes)
        wait_ns = (crash.undo_after_ns or 0) + 1 + draft.unit_ns * rng.logarithmic(10, 1_500) // 1_000
        if may_repeat and (crash.on or rng.happens(1, 2)):
            replay = replay_to(node, rng, since_ns=draft.heal_ns)
            draft.faults += _start_after(replace(replay, nodes=crash.nodes), crash, wait_ns, draft.heal_ns)
        elif "partition" in draft.kinds and crash.at_ns is not None and len(draft.nodes) > 1:
            draft.faults.append(_draw_slow_input(draft, rng, node, crash.at_ns, wait_ns))


def _start_after(fault: Fault, crash: Fault, wait_ns: int, heal_ns: int) -> list[Fault]:
    """Return the fault with a start `wait_ns` after the crash, unless that is known to be after the heal."""
    if crash.at_ns is None:
        return [replace(fault, on=crash.on, after_ns=crash.after_ns + wait_ns)]
    at_ns = crash.at_ns + wait_ns
    return [replace(fault, at_ns=at_ns)] if at_ns < heal_ns else []


def _draw_slow_input(draft: Draft, rng: SeededRng, node: str, crash_ns: int, wait_ns: int) -> Fault:
    """Draw a fault that makes the last messages to a node before its crash arrive at least `wait_ns` after it."""
    length_ns = min(crash_ns, draft.unit_ns * rng.between(2, 10) // 10)
    return Fault(
        fault="partition",
        at_ns=crash_ns - length_ns,
        undo_after_ns=length_ns,
        sides=(tuple(each for each in draft.nodes if each != node), (node,)),
        one_way=True,
        mode="slow",
        amount_ns=length_ns + wait_ns,
    )
