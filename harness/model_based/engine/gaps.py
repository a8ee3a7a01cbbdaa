"""The coverage entries for what a finished test has not played or could not have noticed."""

from __future__ import annotations

from collections.abc import Iterable, Iterator
from typing import Final

from ....histories.coverage import CoverageEntry
from .tally import Tally

__all__ = ["UNCHANGED", "gaps"]

UNCHANGED: Final = CoverageEntry(
    kind="state",
    name="unchanged",
    treatment="unchecked",
    reason="no step changed what the driver reports, so a driver that does nothing would pass",
    remedy="report a variable that the actions change",
)


def gaps(
    tally: Tally, known: Iterable[CoverageEntry], size: tuple[int, int] | None, *, is_cover: bool
) -> Iterator[CoverageEntry]:
    """Yield entries for the steps that were not played and the transitions that were not taken.

    Args:
        tally: What was played.
        known: The entries of the source. An interpreted action is one that may lack its arguments.
        size: The total numbers of states and transitions, or None if they are unknown.
        is_cover: Whether the paths were meant to cover every transition.
    """
    if size is None:
        return
    missed, blocked = tally.unplayed_steps() if is_cover else (0, 0)
    if blocked:
        yield CoverageEntry(
            kind="step",
            name="unplayed",
            treatment="unchecked",
            count=blocked,
            reason="the reported variables do not show whether the implementation is in a state that allows it",
            remedy="report more variables, or give the actions arguments that determine their outcomes",
        )
    if missed:
        reason = "the implementation chose outcomes that did not lead back to its state"
        yield CoverageEntry(kind="step", name="missed", treatment="ignored", count=missed, reason=reason)
    if untaken := size[1] - tally.transitions:
        lacks_arguments = any(each.kind == "action" and each.treatment == "interpreted" for each in known)
        is_unchecked = lacks_arguments and untaken > tally.transitions
        yield CoverageEntry(
            kind="transition",
            name="untaken",
            treatment="unchecked" if is_unchecked else "ignored",
            count=untaken,
            reason=(
                "most of the graph was not tested, because its edges have no arguments that select an outcome"
                if is_unchecked
                else "the implementation chose other permitted outcomes, or its reports do not tell them apart"
            ),
            remedy="pass --labels or --arguments-variable" if is_unchecked else "",
        )
