"""Power losses during a sync, by when a service may have acknowledged or revealed the data that they destroy."""

from __future__ import annotations

from typing import Final

from ..plan import Disk, Fault, Occurrence
from .draft import Draft

CRASHES_MAX: Final = 2
REPLIES_MAX: Final = 12
"""A crash follows one of a node's first so many replies during a sync."""


def add_crashes_during_syncs(draft: Draft) -> None:
    """Add power losses after replies and at the end of syncs, if the nodes sync at all.

    The latter are in every plan of the style `between-syncs`, and in a quarter of the others.
    """
    plan, rng = draft.plan, draft.rng
    if not (plan.disk_revision and plan.settings.get("power_loss")):
        return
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
    if "torn" in draft.kinds and rng.happens(1, 2):
        draft.faults.append(Fault(fault="torn", at_ns=0))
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
