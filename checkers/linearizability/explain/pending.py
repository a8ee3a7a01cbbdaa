"""What a counterexample implies about its pending operations and about its last operation."""

from __future__ import annotations

from collections.abc import Iterator
from typing import Final, NamedTuple

from ....histories.event import Kind
from ..formatting import LINES_MAX
from ..prepare import SignatureTable
from ..search.backend import Backend
from .allowed import AllowedResults, ResultFinder
from .prefix import Part
from .shrink import Counterexample

STEPS_MAX: Final = 2_000
"""Step limit for each search in this module."""


class PendingEffect(NamedTuple):
    """What the other operations of a counterexample, except the last, imply about a pending operation.

    Attributes:
        part: The pending operation.
        is_needed: Whether the others have no linearization without it.
        allowed_results: Its possible results if it took effect, or None if they are unknown.
    """

    part: Part
    is_needed: bool
    allowed_results: AllowedResults | None


def pending_effects(example: Counterexample, signatures: SignatureTable, backend: Backend) -> Iterator[PendingEffect]:
    """Yield the effect of each pending operation, if the counterexample is short enough to be listed in full."""
    others = example.others if len(example.selected) <= LINES_MAX else []
    for part in others:
        if part.operation.ended is None:
            rest = example.prefix.subhistory([each for each in others if each is not part])
            result = backend.search_by(backend.transitions, example.starts, rest, steps_max=STEPS_MAX)
            if result.decided:
                yield PendingEffect(part, result.refuted, _find_allowed(part, example, signatures, backend))


def allowed_for_last(example: Counterexample, signatures: SignatureTable, backend: Backend) -> AllowedResults | None:
    """Return the results that the counterexample's other operations alone allow for the last one."""
    return _find_allowed(example.last, example, signatures, backend) if len(example.selected) <= LINES_MAX else None


def _find_allowed(
    part: Part, example: Counterexample, signatures: SignatureTable, backend: Backend
) -> AllowedResults | None:
    finder = ResultFinder(example.prefix, part, signatures, backend, example.starts)
    return finder.find(
        [each for each in example.others if each.operation.outcome is not Kind.FAIL], steps_max=STEPS_MAX
    )[0]
