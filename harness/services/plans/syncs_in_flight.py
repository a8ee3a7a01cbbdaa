"""Power losses during a sync, by when a service may have acknowledged or revealed the data that they destroy."""

from __future__ import annotations

from collections.abc import Sequence
from typing import Final

from ...plan import Disk, Fault, Occurrence
from ...randomness import SeededRng, stream
from ...styles.draft import Draft

CRASHES_MAX: Final = 2
REPLIES_MAX: Final = 12
"""A crash follows one of a node's first so many replies during a sync."""

TEARS: Final = 12
TEAR_GAP_MAX: Final = 3
"""The number of power losses in a series, and the most syncs of changed data from one to the next."""


def draw_tears(seed: int, crashable: Sequence[str]) -> list[Fault]:
    """Draw the fault `torn`, and a series of power losses of one node while it syncs changed data.

    A node that syncs has unsynced data only for moments, which other power losses nearly always miss. One plan in six
    gets nothing, so that its other faults also run undisturbed.
    """
    rng = SeededRng(stream(seed, "tears"))
    if not crashable or rng.happens(1, 6):
        return []
    node = rng.choice(crashable)
    faults = [Fault(fault="torn", at_ns=0)]
    k = 0
    for _ in range(TEARS):
        k += rng.between(1, TEAR_GAP_MAX)
        faults.append(Fault(fault="crash", cause="power-loss", on=Occurrence(node, "dirty_sync", k), undo_after_ns=0))
    return faults


def add_crashes_during_syncs(draft: Draft) -> None:
    """Add power losses after replies and at the end of syncs, if the nodes sync at all.

    The latter are in every plan of the style `between-syncs`, and in a quarter of the others.
    """
    plan, rng = draft.plan, draft.rng
    if not plan.settings.get("power_loss"):
        return
    if "torn" in draft.kinds:
        draft.faults += draw_tears(plan.seed, draft.crashable)
    if not draft.crashable or not draft.calibration.events("sync"):
        return
    if plan.style == "between-syncs" or rng.happens(1, 4):
        _add_crashes_at_ends(draft)
    _add_crashes_after_replies(draft)


def _add_crashes_after_replies(draft: Draft) -> None:
    """Cut a node's power right after it answers a client during a sync. Most correct nodes seldom do that."""
    for node in draft.crashable:
        for k in sorted({draft.rng.logarithmic(1, REPLIES_MAX) for _ in range(CRASHES_MAX)}):
            on = Occurrence(node, "reply_during_sync", k)
            # The delay lets the node send the rest of a reply that takes several writes.
            draft.faults.append(Fault(fault="crash", cause="power-loss", on=on, after_ns=1, undo_after_ns=0))


def _add_crashes_at_ends(draft: Draft) -> None:
    rng = draft.rng
    usual = draft.calibration.usual("sync")
    for k in sorted({rng.between(1, usual + 1) for _ in range(CRASHES_MAX)}):
        _add_crash(draft, rng.choice(draft.crashable), k)


def _add_crash(draft: Draft, node: str, k: int) -> None:
    """Crash the node just before its k-th sync completes. If slow disks are allowed, prolong that sync."""
    disks = draft.plan.disks
    sync_ns = (disks.get(node) or disks.get("*") or Disk()).sync_ns
    if "disk-slow" in draft.kinds:
        extra_ns = draft.duration_ns(0.05, 2)
        before_sync = Occurrence(node, "store", k)  # a service has one right before each sync
        draft.faults.append(Fault(fault="disk-slow", on=before_sync, amount_ns=extra_ns, undo_after_ns=extra_ns))
        sync_ns += extra_ns
    # If the others had the data in flight too, only a power loss of all nodes shows that none has synced it.
    hits_all = draft.rng.happens(1, 3)
    draft.faults.append(
        Fault(
            fault="crash",
            cause="power-loss",
            on=Occurrence(node, "sync", k),
            after_ns=max(0, sync_ns - 1),
            undo_after_ns=0,
            nodes=tuple(draft.crashable) if hits_all else (),
        )
    )
