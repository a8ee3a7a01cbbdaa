"""Crashes of a service between two changes to its files, such as the removal of a file and the rename that replaces it."""

from __future__ import annotations

from typing import Final

from msgspec.structs import replace

from ...plan import CrashCause, Fault, Occurrence
from ...simulator.triggers import EARLY
from ...styles.draft import Draft

ODDS: Final = {"truncate": 2, "remove": 2, "rename": 3, "create": 4, "write": 4}
"""One in so many plans waits for each kind of change. That costs nothing if the service never makes such a change."""

CHANGES_MAX: Final = 16
"""A crash follows one of the first so many changes of a kind, counted from a node's start or from its readiness."""

SERIES_KILLS: Final = 6
SERIES_GAP_MAX: Final = 5
"""The most changes from one kill of a series to the next."""


def add_crashes_after_file_changes(draft: Draft) -> None:
    """Kill each node after a change. A power loss would usually undo the change, so it may only follow later."""
    plan, rng = draft.plan, draft.rng
    for kind, odds in ODDS.items():
        if not rng.happens(1, odds):
            continue
        for node in draft.crashable:
            on = Occurrence(node, f"file_change:{kind}", rng.logarithmic(1, CHANGES_MAX))
            _add_crash(draft, on)
            # This finds a recovery that serves what it read without syncing it. The next such change is usually
            # the last moment before a sync would hide that.
            if plan.settings.get("power_loss") and (kind == "write" or rng.happens(1, 2)):
                _add_crash(draft, replace(on, k=on.k + 1), "power-loss")
    # A single node has no replication to test, so all its plans can spend their time on restarts.
    if draft.crashable and (plan.style == "between-syncs" or plan.nodes == 1):
        _add_series(draft, rng.choice(draft.crashable))


def _add_series(draft: Draft, node: str) -> None:
    """Kill one node every few changes. Often only one step of one action is unsafe, and a single kill misses it."""
    # The changes that initialize the files occur only once, so consecutive seeds begin at consecutive ones.
    change = 1 + draft.plan.seed % CHANGES_MAX
    for _ in range(SERIES_KILLS):
        _add_crash(draft, Occurrence(node, "file_change", change))
        change += draft.rng.between(1, SERIES_GAP_MAX)


def _add_crash(draft: Draft, on: Occurrence, cause: CrashCause = "kill") -> None:
    """Add a crash for the ready node and one for its start, so that a start with many changes cannot use up both."""
    crash = Fault(fault="crash", cause=cause, on=on, undo_after_ns=0)
    draft.faults.append(crash)
    draft.faults.append(replace(crash, on=replace(on, event=EARLY + on.event)))
