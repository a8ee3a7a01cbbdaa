"""The kinds of note that runs record, which decide whether the white-box claims of a suite apply."""

from __future__ import annotations

from collections.abc import Collection
from typing import Final, TypeAlias

from ...histories.trace import SIMULATOR_KINDS, Trace

FOLLOWER_COMMITS: Final = "committed on followers"
"""A derived kind of note: `committed`, from a node that has never noted `leads`."""

NeededNotes: TypeAlias = tuple[tuple[str, ...], ...]
"""Groups of kinds of note. The nodes must record one kind of each group."""


def recorded_kinds(trace: Trace) -> tuple[str, ...]:
    """Return the kinds of note that the nodes recorded in a run, sorted."""
    kinds, leaders = {note.kind for note in trace}, {note.node for note in trace.of_kind("leads")}
    if leaders and any(note.node not in leaders for note in trace.of_kind("committed")):
        kinds.add(FOLLOWER_COMMITS)
    return tuple(sorted(kinds - SIMULATOR_KINDS))


def missing_kinds(needed: NeededNotes, recorded: Collection[str]) -> tuple[str, ...]:
    """Return the kinds in each group of which none was recorded."""
    unmet = (kinds for kinds in needed if not any(kind in recorded for kind in kinds))
    return tuple(dict.fromkeys(kind for kinds in unmet for kind in kinds))
