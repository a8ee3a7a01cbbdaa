"""Faults targeted at one moment of a run: a few long or repeated faults, which random generation rarely produces."""

from __future__ import annotations

from typing import Final

import msgspec

from ..plan import LEADER, Fault, Occurrence
from .drawing import draw_faults
from .generator import FaultGenerator

RESTARTS: Final = (8, 40)
"""The minimum and maximum number of consecutive restarts."""


class Moment(msgspec.Struct, frozen=True):
    """A note that a node recorded before the heal.

    Attributes:
        at_ns, node, note: The time, the node and the kind of note.
        k, k_of_all: The note's position (from 1) among notes of its kind, on this node and on all nodes.
    """

    at_ns: int
    node: str
    note: str
    k: int
    k_of_all: int


def aimed_faults(generator: FaultGenerator, moment: Moment) -> list[Fault]:
    """Return an isolation or a series of restarts from `moment` on, usually with a membership change.

    The faults respect the generator's kinds and bounds. With probability 1/8, or if no targeted fault is allowed,
    ordinary random faults are returned instead.
    """
    rng = generator.rng
    generator.earliest_ns = moment.at_ns + 1
    strategies = {strategy: weight for kind, strategy, weight in TARGETING_STRATEGIES if kind in generator.kinds}
    faults = rng.weighted(strategies)(generator, moment) if strategies and rng.happens(7, 8) else []
    if not faults:
        return [fault for fault in draw_faults(generator) if (fault.at_ns or 0) > moment.at_ns]
    if rng.happens(2, 3):
        faults += _draw_replacement(generator, moment, _soon_after(generator, faults[0].at_ns or generator.earliest_ns))
    return faults


def _draw_isolation(generator: FaultGenerator, moment: Moment) -> list[Fault]:
    """Isolate the leader, the moment's node or a random node in a minority until the heal, at once or soon after."""
    rng = generator.rng
    node = rng.choice((LEADER, LEADER, moment.node, rng.choice(generator.names)))
    others = rng.shuffled([name for name in generator.names if name != node])
    side = (node, *others[: max(0, (len(generator.names) - 1) // 2 - 1)])
    at_ns = generator.earliest_ns if rng.happens(1, 4) else _soon_after(generator, generator.earliest_ns)
    return [Fault(fault="partition", at_ns=at_ns, sides=(side,), one_way=rng.happens(1, 8))]


def _draw_restarts(generator: FaultGenerator, moment: Moment) -> list[Fault]:
    """Crash and immediately restart the node at this note and at later ones of its kind, on this or any node."""
    times = generator.rng.between(*RESTARTS)
    if generator.rng.happens(3, 4) and generator.reserve_downtime(times, moment.at_ns, generator.heal_ns):
        node, first = "*", moment.k_of_all
    elif generator.reserve_downtime(1, moment.at_ns, generator.heal_ns):
        node, first = moment.node, moment.k
    else:
        return []
    series = (Occurrence(node, f"note:{moment.note}", k) for k in range(first, first + times))
    return [Fault(fault="crash", on=on, undo_after_ns=0) for on in series]


def _draw_replacement(generator: FaultGenerator, moment: Moment, at_ns: int) -> list[Fault]:
    """Replace the moment's node or a random one with a new node. As always, only initial nodes leave."""
    targets_moment_node = generator.rng.happens(1, 2) and moment.node in generator.names
    node = moment.node if targets_moment_node else generator.rng.choice(generator.names)
    faults = []
    if "leave" in generator.kinds and generator.reserve_departure(node, at_ns):
        faults.append(Fault(fault="leave", at_ns=at_ns, nodes=(node,)))
    if "join" in generator.kinds:
        faults.append(Fault(fault="join", at_ns=at_ns, joins=generator.next_node_name()))
    return faults


def _soon_after(generator: FaultGenerator, at_ns: int) -> int:
    """Return a time in the first quarter of the interval from `at_ns` to the heal."""
    return at_ns + generator.rng.below(1 + (generator.heal_ns - at_ns) // 4)


TARGETING_STRATEGIES: Final = (("partition", _draw_isolation, 5), ("crash", _draw_restarts, 3))
"""The targeting strategies: the required fault kind, the generating function and its weight."""
