"""Plan variations, which repeat a run up to a given moment and inject different faults after it."""

from __future__ import annotations

import msgspec
from msgspec.structs import fields, replace

from ..faults.aiming import Moment, aimed_faults
from ..faults.generator import FaultGenerator
from ..plan import Fault
from ..randomness import SeededRng, stream


class Variation(msgspec.Struct, frozen=True, kw_only=True):
    """A picklable description of a varied plan.

    Attributes:
        seed: The seed of the original plan. Its cluster, settings, operations and random choices are unchanged.
        prefix_faults: The faults that began up to `moment`, as (start time, fault).
        moment: The point in the run that the new faults target.
        fault_seed: The seed from which the new faults are drawn.
    """

    seed: int
    prefix_faults: tuple[tuple[int, Fault], ...]
    moment: Moment
    fault_seed: int

    def faults(self, generator: FaultGenerator) -> tuple[Fault, ...]:
        """Return the faults of the varied plan.

        The original faults usually end at `moment`, so that they do not mask the new ones.
        """
        generator.rng = SeededRng(stream(self.fault_seed, "variation"))
        prefix = self.prefix_faults
        if not generator.rng.happens(1, 4):
            prefix = tuple((at_ns, self._truncate(at_ns, old)) for at_ns, old in prefix)
        for began_ns, fault in prefix:
            may_be_later = fault.on is not None and began_ns == self.moment.at_ns  # a new fault may come before it
            generator.account_for(replace(fault, undo_after_ns=None) if may_be_later else fault, began_ns)
        return (*(_normalize(fault) for _, fault in prefix), *aimed_faults(generator, self.moment))

    def _truncate(self, began_ns: int, fault: Fault) -> Fault:
        lasts_ns = self.moment.at_ns + 1 - began_ns
        is_over = fault.undo_after_ns is not None and fault.undo_after_ns <= lasts_ns
        return fault if is_over else replace(fault, undo_after_ns=lasts_ns)


def _normalize(fault: Fault) -> Fault:
    """Rebuild a fault so that it serializes identically after pickling: msgspec detects defaults by identity."""
    values = ((field, getattr(fault, field.name)) for field in fields(Fault))
    return Fault(**{field.name: value for field, value in values if value != field.default})
