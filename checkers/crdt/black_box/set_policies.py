"""The rules by which sets resolve concurrent adds and removes of one element.

Each rule returns reads that contradict it, or nothing if it can explain them all. Where the bounds on visibility do not
meet, a read is accepted if any choice between them could explain it.
"""

from __future__ import annotations

from collections.abc import Callable, Mapping, Sequence
from dataclasses import dataclass, field
from functools import partial
from typing import Final, NamedTuple, TypeAlias

from ....histories.values import Value
from .run import Edit, Read


class Membership(NamedTuple):
    """Whether a read shows an element, with the bounds on the visible edits of that element."""

    lower: int
    upper: int
    is_present: bool


@dataclass(slots=True)
class Element:
    """The edits of one element, and the first read with each membership.

    Attributes:
        value: The element.
        adds: The edits that add it.
        removes: The edits that remove it.
        redundant: The adds at a replica that already showed it.
        reads: The first read with each membership.
    """

    value: Value
    adds: list[Edit] = field(default_factory=list)
    removes: list[Edit] = field(default_factory=list)
    redundant: int = 0
    reads: dict[Membership, Read] = field(default_factory=dict)


Rule: TypeAlias = Callable[[Element], Sequence[Membership]]


def bits(edits: Sequence[Edit]) -> int:
    """Return the bit set of the edits."""
    return sum(edit.bit for edit in edits)


def certainly_seen(edits: Sequence[Edit], among: int) -> int:
    """Return the updates that were certainly visible to one of the edits that are `among` a bit set."""
    seen = 0
    for edit in edits:
        if edit.bit & among:
            seen |= edit.before.lower
    return seen


def _possibly_seen(edits: Sequence[Edit], among: int) -> int:
    seen = 0
    for edit in edits:
        if edit.bit & among:
            seen |= edit.before.upper
    return seen


def _add_wins(element: Element, *, excuses_redundant: bool = False) -> Sequence[Membership]:
    """Present if a visible add was seen by no visible remove.

    With `excuses_redundant`, the add of a present element need not win. A library may ignore it, or, as Automerge does,
    only discard all but one of the adds that it saw.
    """
    adds = bits(element.adds)
    redundant = element.redundant if excuses_redundant else 0
    for read in element.reads:
        if read.is_present:
            is_allowed = bool(adds & read.upper & ~certainly_seen(element.removes, read.lower))
        else:
            canceled = _possibly_seen(element.removes, read.upper) | _possibly_seen(
                element.adds, read.upper & redundant
            )
            is_allowed = not adds & read.lower & ~redundant & ~canceled
        if not is_allowed:
            return [read]
    return ()


def _remove_wins(element: Element) -> Sequence[Membership]:
    """Present if one visible add had seen all visible removes."""
    removes = bits(element.removes)
    for read in element.reads:
        if read.is_present:
            is_allowed = any(a.bit & read.upper and not removes & read.lower & ~a.before.upper for a in element.adds)
        else:
            is_allowed = not any(
                a.bit & read.lower and not removes & read.upper & ~a.before.lower for a in element.adds
            )
        if not is_allowed:
            return [read]
    return ()


def _unseen_remove_wins(element: Element) -> Sequence[Membership]:
    """Present if an add is visible, and each visible remove was seen by some visible add."""
    adds, removes = bits(element.adds), bits(element.removes)
    for read in element.reads:
        if read.is_present:
            is_allowed = not removes & read.lower & ~_possibly_seen(element.adds, read.upper)
        else:
            is_allowed = not adds & read.lower or bool(removes & read.upper & ~certainly_seen(element.adds, read.lower))
        if not is_allowed:
            return [read]
    return ()


def _two_phase(element: Element) -> Sequence[Membership]:
    """Present if an add is visible and no remove is."""
    adds, removes = bits(element.adds), bits(element.removes)
    for read in element.reads:
        if removes & read.lower if read.is_present else adds & read.lower and not removes & read.upper:
            return [read]
    return ()


def _last_writer_wins(element: Element) -> Sequence[Membership]:
    """Present if the last visible edit is an add, in one order that respects visibility.

    The order is built from its end. An edit can be the last of those left if none of them had seen it and all reads to
    which it must be visible agree with it. It then explains every read that agrees and to which it may be visible. This
    never rules out another choice, so no backtracking is needed. As in a map, an absent element is also explained by an
    edit that is held back.
    """
    reads = [read for read in element.reads if read.is_present or read.lower == read.upper]
    left = sorted([*element.adds, *element.removes], key=lambda edit: -edit.bit)
    while left:
        seen = 0
        obstacles = []
        for edit in left:
            if not edit.bit & seen:
                is_add = edit.action == "add"
                obstacle = next((read for read in reads if read.lower & edit.bit and read.is_present != is_add), None)
                if obstacle is None:
                    reads = [read for read in reads if not read.upper & edit.bit or read.is_present != is_add]
                    left.remove(edit)
                    break
                obstacles.append(obstacle)
            seen |= edit.before.lower
        else:
            return obstacles
    return ()


RULES: Final[Mapping[str, Sequence[Rule]]] = {
    "add-wins": (_add_wins,),
    "remove-wins": (_remove_wins, _unseen_remove_wins),
    "last-writer-wins": (_last_writer_wins,),
    "two-phase": (_two_phase,),
}
"""The rules that go by each name. A set must follow one of them throughout a run."""

DEFAULT_RULES: Final[Mapping[str, Sequence[Rule]]] = {
    **RULES,
    "add-wins": (partial(_add_wins, excuses_redundant=True),),
}
"""The rules that a set may follow if it names no policy."""
