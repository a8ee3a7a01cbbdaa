"""Faults that are aimed at a moment of a run: few, and either long or repeated, which a storm seldom draws."""

from __future__ import annotations

from typing import Final

import msgspec

from ..plan import LEADER, Fault, Occurrence
from .drawing import draw_faults
from .storm import Storm

RESTARTS: Final = (8, 40)
"""How many restarts follow one another: at least, and at most."""


class Moment(msgspec.Struct, frozen=True):
    """When a node noted something, before the heal.

    Attributes:
        at_ns, node, note: when, who, and the kind of the note.
        k, k_of_all: the k-th time (from 1) that this node noted that kind, and that any did.
    """

    at_ns: int
    node: str
    note: str
    k: int
    k_of_all: int


def aimed_faults(storm: Storm, moment: Moment) -> list[Fault]:
    """An isolation or restarts from the moment on, mostly with a change of members; within the kinds and bounds of the storm.

    One time in eight, and where there is no room for these, they are faults of any kind.
    """
    draw = storm.draw
    storm.earliest_ns = moment.at_ns + 1
    aims = {aim: weight for kind, aim, weight in AIMS if kind in storm.kinds}
    found = draw.weighted(aims)(storm, moment) if aims and draw.happens(7, 8) else []
    if not found:
        return [fault for fault in draw_faults(storm) if (fault.at_ns or 0) > moment.at_ns]
    if draw.happens(2, 3):
        found += _replacement(storm, moment, _soon_after(storm, found[0].at_ns or storm.earliest_ns))
    return found


def _isolation(storm: Storm, moment: Moment) -> list[Fault]:
    """The leader, the node that took the step or any is in a minority until the heal: at once, or when the step has had its effect."""
    draw = storm.draw
    node = draw.choice((LEADER, LEADER, moment.node, draw.choice(storm.names)))
    others = draw.shuffled([name for name in storm.names if name != node])
    side = (node, *others[: max(0, (len(storm.names) - 1) // 2 - 1)])
    at_ns = storm.earliest_ns if draw.happens(1, 4) else _soon_after(storm, storm.earliest_ns)
    return [Fault(fault="partition", at_ns=at_ns, sides=(side,), one_way=draw.happens(1, 8))]


def _restarts(storm: Storm, moment: Moment) -> list[Fault]:
    """The node crashes at the step and is back at once; so again at each such note, of any node or of this one."""
    times = storm.draw.between(*RESTARTS)
    if storm.draw.happens(3, 4) and storm.may_be_down(times, moment.at_ns, storm.heal_ns):
        node, first = "*", moment.k_of_all
    elif storm.may_be_down(1, moment.at_ns, storm.heal_ns):
        node, first = moment.node, moment.k
    else:
        return []
    series = (Occurrence(node, f"note:{moment.note}", k) for k in range(first, first + times))
    return [Fault(fault="crash", on=on, undo_after_ns=0) for on in series]


def _replacement(storm: Storm, moment: Moment, at_ns: int) -> list[Fault]:
    """The node that took the step leaves, or any, and a new one joins. Only founders leave, as in every storm."""
    is_own = storm.draw.happens(1, 2) and moment.node in storm.names
    node = moment.node if is_own else storm.draw.choice(storm.names)
    found = []
    if "leave" in storm.kinds and storm.may_go(node, at_ns):
        found.append(Fault(fault="leave", at_ns=at_ns, nodes=(node,)))
    if "join" in storm.kinds:
        found.append(Fault(fault="join", at_ns=at_ns, joins=storm.newcomer()))
    return found


def _soon_after(storm: Storm, at_ns: int) -> int:
    """Within a quarter of the time that is left until the heal."""
    return at_ns + storm.draw.below(1 + (storm.heal_ns - at_ns) // 4)


AIMS: Final = (("partition", _isolation, 5), ("crash", _restarts, 3))
"""The ways to hit a moment: the kind of fault that each needs, what draws it, and its weight."""
