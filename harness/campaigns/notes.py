"""The kinds of note that runs record, which decide whether the white-box claims of a suite apply."""

from __future__ import annotations

from collections.abc import Collection, Mapping
from typing import Final, TypeAlias

from ...histories.trace import SIMULATOR_KINDS, Trace

FOLLOWER_COMMITS: Final = "committed on followers"
"""A derived kind of note: `committed`, from a node that has never noted `leads`."""

NeededNotes: TypeAlias = tuple[tuple[str, ...], ...]
"""Groups of kinds of note. The nodes must record one kind of each group."""

FIRST_NOTE_WAIT: Final = 4
NOTE_WAIT: Final = 20
"""The number of seeds for which a campaign waits for any note at all, and for each kind that a claim needs."""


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


class NoteWait:
    """A campaign's wait for the notes that its claims need.

    The first runs are checked against every claim, but the verdicts on a claim are deferred until its notes have
    appeared. If they never do, those verdicts are discarded and the claim does not apply.

    Attributes:
        recorded: The kinds of note that the nodes have recorded, also in other campaigns of the system.
        awaited: The notes that each waiting claim needs.
        absent: After the wait, the kinds that were never recorded, for each claim that needs them.
    """

    def __init__(self, needed: Mapping[str, NeededNotes], recorded: set[str]) -> None:
        self.recorded = recorded
        self.awaited = {claim: notes for claim, notes in needed.items() if notes}
        self.absent: dict[str, tuple[str, ...]] = {}
        self._has_killed_run = False
        self._recorded_with_known_failures: set[str] | None = None

    @property
    def seeds_max(self) -> int:
        """The number of seeds after which the wait ends."""
        return NOTE_WAIT if self.recorded else FIRST_NOTE_WAIT

    def add(self, kinds: Collection[str], *, is_killed: bool) -> None:
        """Add the notes of a run."""
        if is_killed and self.awaited:
            self._has_killed_run = True
        self.recorded.update(kinds)
        self.awaited = {claim: notes for claim, notes in self.awaited.items() if missing_kinds(notes, self.recorded)}

    def give_up(self, *, are_all_known: bool) -> None:
        """End the wait. `are_all_known` says whether every seed so far had a known failure."""
        self.absent = {claim: missing_kinds(notes, self.recorded) for claim, notes in self.awaited.items()}
        self.awaited = {}
        if are_all_known:
            self._recorded_with_known_failures = set(self.recorded)

    def may_have_missed(self, *, are_all_known: bool) -> bool:
        """Return whether a killed run or known failures may have hidden notes during the wait."""
        if self._has_killed_run:
            return True
        if self._recorded_with_known_failures is None:
            return False
        # The known failures hid nothing if later runs without them recorded the same kinds.
        return are_all_known or self.recorded != self._recorded_with_known_failures
