"""Power losses at the end of a sync, by when a service may have acknowledged or revealed the data that they destroy."""

from __future__ import annotations

from typing import Final

from ..plan import Disk, Fault, Occurrence
from .draft import Draft

CRASHES_MAX: Final = 2


def add_crashes_during_syncs(draft: Draft) -> None:
    """Add them to every plan of the style `between-syncs` and to a quarter of the others, if the nodes sync at all."""
    plan, rng = draft.plan, draft.rng
    if not (plan.disk_revision and plan.settings.get("power_loss")):
        return
    if not draft.crashable or not draft.calibration.events("sync"):
        return
    if plan.style != "between-syncs" and not rng.happens(1, 4):
        return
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
            on=Occurrence(node, "sync", k),
            after_ns=max(0, sync_ns - 1),
            undo_after_ns=0,
            nodes=tuple(draft.crashable) if hits_all else (),
        )
    )
