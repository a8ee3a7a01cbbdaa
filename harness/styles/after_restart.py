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
from .readers import add_readers

RESTARTS_MAX: Final = 4
"""The number of restarts in a plan that get late or repeated messages."""

OLDEST: Final = 4
"""The messages of each link and kind in a sparse replay. Newer ones would make a node reject these, or repair it."""

READS: Final = 4
STEPS_PER_UNIT: Final = 20
"""The reads before and after a restart, which are one step apart. All steps together are shorter than a timeout."""


def add_restart_with_old_messages(draft: Draft, at_ns: int, *, spared: str, has_readers: bool) -> None:
    """In two cases of three, restart the other nodes, which then briefly get nothing but some old messages.

    Reads before and after the restart make a node reuse request ids that it does not persist. The old answers arrive
    while the new requests wait.

    `spared` restarts too if it is "leader", which is not resolved yet, or if no other node may crash.
    """
    rng, step_ns = draft.rng, 1 + draft.unit_ns // STEPS_PER_UNIT
    length_ns = (READS + 3) * step_ns
    crashable = tuple(node for node in draft.plan.node_ids if node in draft.crashable)
    if AFTER_RESTART not in draft.kinds or not crashable or at_ns + length_ns >= draft.heal_ns or rng.happens(1, 3):
        return
    nodes = tuple(node for node in crashable if node != spared) or crashable
    first_read_ns = at_ns - draft.unit_ns
    from_ns = rng.choice((0, first_read_ns)) if has_readers and not draft.has_sparse_messages else 0
    replay = replace(replay_to(nodes[0], rng, since_ns=at_ns + length_ns - from_ns), nodes=nodes, oldest=OLDEST)
    if AFTER_EVERY_RESTART not in draft.faults:
        draft.faults.append(AFTER_EVERY_RESTART)
    draft.faults += [
        Fault(fault="partition", at_ns=at_ns, undo_after_ns=length_ns, sides=tuple((node,) for node in nodes)),
        Fault(fault="crash", at_ns=at_ns, undo_after_ns=0, nodes=nodes),
        replace(replay, at_ns=at_ns + 1),
    ]
    if has_readers:
        draft.faults.append(replace(replay, at_ns=at_ns + (READS + 1) * step_ns))
        draft.faults.append(replace(replay, at_ns=at_ns + (READS + 2) * step_ns, oldest=0))
        for node in nodes:
            for first_ns in (first_read_ns, at_ns + step_ns):
                add_readers(draft, node, range(first_ns, first_ns + READS * step_ns, step_ns))


def add_delivery_after_restart(draft: Draft) -> None:
    """Add `delivery-after-restart` to most drafts that have a restart. The other faults and the style's random stream stay the same."""
    if any(fault.oldest for fault in draft.faults):  # further replays would bring the newer messages too
        return
    rng = SeededRng(stream(draft.plan.seed, AFTER_RESTART))
    crashes = [fault for fault in draft.faults if fault.fault == "crash" and fault.undo_after_ns is not None]
    if AFTER_RESTART not in draft.kinds or not crashes or rng.happens(1, 4):
        return
    draft.faults.append(AFTER_EVERY_RESTART)
    for crash in rng.shuffled(crashes)[:RESTARTS_MAX]:
        node = crash.on.node if crash.on and not crash.nodes else rng.choice(crash.nodes or draft.nodes)
        wait_ns = (crash.undo_after_ns or 0) + 1 + draft.unit_ns * rng.logarithmic(10, 1_500) // 1_000
        if draft.may_replay and (crash.on or rng.happens(1, 2)):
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
