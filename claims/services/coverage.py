"""The coverage of a campaign that is specific to services."""

from __future__ import annotations

import re
from collections.abc import Collection, Iterable, Iterator, Sequence
from typing import Final

from ...harness.campaigns.run_group import RunGroup
from ...harness.faults import PROFILES
from ...harness.faults.crash_causes import POWER_LOSS
from ...harness.services.description.definition import DEFAULT_FAULTS
from ...harness.services.plans.faults import RESET, has_resets
from ...histories.coverage import CoverageEntry
lazy from ...checkers.inference.named_checkers import SET_CHECKERS
lazy from ...harness.services.campaign.tactics import planner_of
lazy from ...harness.services.plans.opening import OPENING_EVERY, has_opening

NETWORK_ERROR: Final = re.compile(r"\w*(timeout|connect|oserror|brokenpipe|cancel|urlerror|readerror)", re.IGNORECASE)
"""Matches the names of the errors that faults are expected to cause."""

DATA_ERROR: Final = re.compile(r"\w*(Value|Decode|Type|Key|Index|Attribute|Assertion|Name|Unpickling)Error")
"""Matches the names of the errors that suggest a garbled reply or a mistake."""


def by_relevance(entries: Iterable[CoverageEntry]) -> list[CoverageEntry]:
    """Sort errors from the most to the least suspicious, and then by frequency."""
    return sorted(
        entries, key=lambda each: (not DATA_ERROR.match(each.name), bool(NETWORK_ERROR.match(each.name)), -each.count)
    )


def untried_faults(group: RunGroup, fired: Collection[str]) -> Iterator[CoverageEntry]:
    """Yield an entry for the main kinds of fault that the runs leave out. `fired` has those with an effect."""
    tried = set(group.kinds)
    if has_resets(group.profile):
        tried.add(RESET)
    if POWER_LOSS in fired:
        tried.add(POWER_LOSS)
    if not tried.isdisjoint(PROFILES["clocks"]):
        tried.add("clocks")
    if untried := [kind for kind in (*DEFAULT_FAULTS, "torn", "clocks") if kind not in tried]:
        yield CoverageEntry(kind="caveat", name=f"faults not tried: {', '.join(untried)}", treatment="ignored")


def untried_calls(group: RunGroup, seeds: Sequence[int], actions: Collection[str]) -> Iterator[CoverageEntry]:
    """Yield entries for the calls of the model that the runs with these seeds and actions leave out."""
    planner = planner_of(group.system)
    if planner is None:
        return
    if planner.service.model not in SET_CHECKERS:  # they have no other actions to try
        yield from planner.omitted_entries(actions)
    if planner.opening is None:
        return
    if not any(map(has_opening, seeds)):
        name = f"edge cases not tried; make at least {OPENING_EVERY} runs"
        yield CoverageEntry(kind="caveat", name=name, treatment="ignored")
    elif skipped := sorted({each.call.action for each in planner.opening.skipped}):
        name = f"edge cases not tried: calls of {', '.join(skipped)} that would block"
        yield CoverageEntry(kind="caveat", name=name, treatment="ignored")
