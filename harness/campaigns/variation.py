"""A variation of a plan: its run is the same up to a moment, and meets with other faults from then on."""

from __future__ import annotations

import msgspec
from msgspec.structs import fields, replace

from ..faults.aiming import Moment, aimed_faults
from ..faults.storm import Storm
from ..plan import Fault
from ..randomness import SeededRng, stream


class Variation(msgspec.Struct, frozen=True, kw_only=True):
    """All that it takes to make such a plan, in any process.

    Attributes:
        seed: of the plan that is varied: cluster, settings, operations and all luck of the run stay.
        kept: the faults that began up to the moment, as (when, fault).
        moment: what the new faults are aimed at.
        luck: the seed that they are drawn from.
    """

    seed: int
    kept: tuple[tuple[int, Fault], ...]
    moment: Moment
    luck: int

    def faults(self, storm: Storm) -> tuple[Fault, ...]:
        """Those of the plan. Mostly the old ones end at the moment, so that they do not hide what the new ones do."""
        storm.draw = SeededRng(stream(self.luck, "variation"))
        kept = self.kept if storm.draw.happens(1, 4) else [(at_ns, self._ended(at_ns, old)) for at_ns, old in self.kept]
        for began_ns, fault in kept:
            may_be_later = fault.on is not None and began_ns == self.moment.at_ns  # a new fault may come before it
            storm.count(replace(fault, undo_after_ns=None) if may_be_later else fault, began_ns)
        return (*(_anew(fault) for _, fault in kept), *aimed_faults(storm, self.moment))

    def _ended(self, began_ns: int, fault: Fault) -> Fault:
        lasts_ns = self.moment.at_ns + 1 - began_ns
        is_over = fault.undo_after_ns is not None and fault.undo_after_ns <= lasts_ns
        return fault if is_over else replace(fault, undo_after_ns=lasts_ns)


def _anew(fault: Fault) -> Fault:
    """The same, written alike whether or not it came from another process: msgspec knows a default by its identity."""
    values = ((field, getattr(fault, field.name)) for field in fields(Fault))
    return Fault(**{field.name: value for field, value in values if value != field.default})
