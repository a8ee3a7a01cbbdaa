"""Refutation by counting: two holders of one lock, or an element that was taken more often than it was added.

Each function selects a few suspicious operations in O(n log n) time. A search of those operations confirms the refutation.
"""

from __future__ import annotations

from collections import Counter
from itertools import compress, count
from typing import Any, cast

import numpy as np

from ...histories.event import MISSING
from ...histories.values import identity
from ...specs.model import Model, is_shipped, put_by
from ...specs.objects.mutex import OwnedMutex
from ...specs.objects.queue import Queue
from .prepare import SignatureTable
from .progress import Progress
from .result import Segment
from .subhistory import Subhistory
from .transitions import START


def is_owned_lock(model: Model[Any]) -> bool:
    """Return whether `model` is a built-in lock that tracks its holder and is initially free."""
    return isinstance(model, OwnedMutex) and is_shipped(model) and not model.initial().times


def refute_by_holders(progress: Progress) -> None:
    """Look for two processes that certainly held an owned lock at the same time."""
    if part := _find_two_holders(
        progress.subhistory, progress.signatures, cast("OwnedMutex", progress.signatures.model)
    ):
        progress.try_refute(Segment(progress.subhistory.only(part), START))


def refute_by_elements(progress: Progress) -> None:
    """Look for an element that left a container more often than it entered."""
    model, result = progress.signatures.model, progress.result
    is_explained = result.segment or (result.decided and not progress.is_long)
    is_container = isinstance(model, Queue) and is_shipped(model) and not model.initial()
    if (
        is_container
        and progress.remaining
        and not is_explained
        and (part := _find_overdrawn(progress.subhistory, progress.signatures))
    ):
        progress.try_refute(Segment(progress.subhistory.only(part), START))


def _find_two_holders(subhistory: Subhistory, signatures: SignatureTable, lock: OwnedMutex) -> list[int]:
    """Return the operations of the first two simultaneous holders, without their rejected calls; empty if there are none."""
    indices = [each for each, code in enumerate(subhistory.signature.tolist()) if not signatures.pure[code]]
    updates = [signatures[code] for code in subhistory.signature[indices].tolist()]
    holders = [identity(lock.who(signature.call)) for signature in updates]
    changes = [
        -1 if signature.call.action == "release" else int(signature.result is not MISSING) for signature in updates
    ]
    hold_counts, holding = Counter[object](), set[object]()
    for at in np.argsort(
        np.where(np.less(changes, 0), subhistory.began[indices], subhistory.ended[indices]), kind="stable"
    ).tolist():
        hold_counts[holders[at]] += changes[at]
        (holding.add if hold_counts[holders[at]] > 0 else holding.discard)(holders[at])
        if len(holding) > 1:
            return [each for each, holder in zip(indices, holders, strict=True) if holder in holding]
    return []


def _find_overdrawn(subhistory: Subhistory, signatures: SignatureTable) -> list[int]:
    """Return the operations on the first element that was taken too often, and all pending takes."""
    changes = []
    for each, code in enumerate(subhistory.signature.tolist()):
        call, result = signatures[code].call, signatures[code].result
        if signatures.pure[code]:
            continue
        if put_by(signatures.model, call):
            changes.append((int(subhistory.began[each]), each, identity(call.argument), 1))
        elif result is not MISSING:
            changes.append((int(subhistory.ended[each]), each, identity(result), -1))
    balance = Counter[object]()
    for _, _, element, change in sorted(changes):
        balance[element] += change
        if balance[element] < 0:
            is_pending_take = [
                signatures[code].result is MISSING and not put_by(signatures.model, signatures[code].call)
                for code in subhistory.signature
            ]
            return sorted(
                {*(each for _, each, other, _ in changes if other == element), *compress(count(), is_pending_take)}
            )
    return []
