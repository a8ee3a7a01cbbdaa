"""The mutants of a system, each with its masks.

A mutant breaks one rule of a reference implementation. If another rule compensates, the mutant alone has no observable
effect. Its class attribute `masked_by` then lists the classes that disable those rules, and it is tested with them.
"""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from typing import Any

import msgspec

from ..harness.system import Variant, kebab


class Mutation(msgspec.Struct, frozen=True):
    """A mutant of a reference, with the masks needed to make its bug observable.

    Attributes:
        mutant: The name of the mutant.
        masks: The names of its masks.
    """

    mutant: str
    masks: tuple[str, ...] = ()

    @property
    def names(self) -> tuple[str, ...]:
        """The mutant and its masks, in the form that `System.variant` takes."""
        return (self.mutant, *self.masks)


def mutations(variant: Variant) -> Iterator[Mutation]:
    """Yield every mutant of a variant with its masks."""
    for mutant in variant.mutants:
        masks: Sequence[type[Any]] = getattr(mutant, "masked_by", ())
        yield Mutation(kebab(mutant.__name__), tuple(kebab(mask.__name__) for mask in masks))
