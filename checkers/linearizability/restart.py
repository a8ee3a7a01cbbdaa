"""Refutation by restarting the search from an anchor: an operation that determines the state.

If the operations from the anchor onward have no linearization, neither does the whole history. Operations that overlap
the anchor become optional, because they may have taken effect before it. A restart cannot uphold a history.

Precondition: the model reports the states after or before an operation.

Cost: a few searches of growing suffixes, within about half of the remaining steps.
"""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from dataclasses import replace
from itertools import islice, pairwise
from typing import Final

import numpy as np

from ...histories.event import Missing
from ...specs.model import get_state_after, get_states_before
from .prepare import SignatureTable
from .progress import Progress
from .result import Segment, StrategyResult
from .subhistory import NEVER, Subhistory
from .transitions import Transitions

ANCHOR_RANGES: Final = (0, 1, 2, 4, 16, 64, 256)
"""Anchors are counted backward from the failure. One is tried from each range between two of these numbers."""


def restart(progress: Progress) -> None:
    """Look for a refutation near the operation at which the search got stuck, and repeat if it gets stuck later."""
    tried, reserve = -1, progress.remaining // 2
    while (result := progress.result).stuck_at is not None and result.segment is None and progress.remaining > reserve:
        stuck = result.stuck_at if result.decided else max(result.stuck_at, progress.furthest)
        if stuck == tried:
            return
        tried = stuck
        for segment in _segments(progress.subhistory, stuck, progress.signatures, progress.backend.transitions):
            if not progress.try_refute(segment).decided or progress.result.segment or progress.remaining <= reserve:
                break


def refute_near(objects: Sequence[Progress], suspect: int) -> bool:
    """Try to refute the operation invoked at event `suspect` by a restart, and return whether that succeeded.

    The caller knows that there is no linearization up to that operation's completion. A failed attempt costs no steps.
    """
    for progress in objects:
        for stuck in np.flatnonzero(progress.subhistory.invocation == suspect).tolist():
            trial = replace(progress, result=StrategyResult(outcome="refuted", steps=0, stuck_at=stuck))
            restart(trial)
            if trial.result.segment is not None:
                progress.result = trial.result
                return True
    return False


def _segments(
    subhistory: Subhistory, stuck: int, signatures: SignatureTable, transitions: Transitions
) -> Iterator[Segment]:
    """Yield growing suffixes of the subhistory, each from an anchor that completed before `stuck` was invoked.

    From each range, choose the anchor that overlaps the fewest updates, because each of them adds a choice.
    """
    is_pure = np.array([signatures.pure[code] for code in subhistory.signature.tolist()])
    updates = subhistory.only(~is_pure & (subhistory.ended != NEVER))
    ends, anchors = np.sort(updates.ended), _anchors(subhistory, stuck, signatures, transitions)

    def overlaps(anchor: int) -> int:
        return int(
            np.searchsorted(updates.began, subhistory.ended[anchor]) - np.searchsorted(ends, subhistory.began[anchor])
        )

    for near, far in pairwise(ANCHOR_RANGES):
        if candidates := dict(islice(anchors, far - near)):
            anchor = min(candidates, key=overlaps)
            yield Segment(
                _suffix_from(subhistory, anchor, signatures), candidates[anchor], int(subhistory.invocation[anchor])
            )


def _anchors(
    subhistory: Subhistory, stuck: int, signatures: SignatureTable, transitions: Transitions
) -> Iterator[tuple[int, Sequence[int]]]:
    """Yield the anchors, latest first, with their states. An anchor stays in its segment, so it must be possible there."""
    state_after = get_state_after(signatures.model)
    states_of = state_after or get_states_before(signatures.model)
    for anchor in np.flatnonzero(subhistory.ended < subhistory.began[stuck])[::-1] if states_of else ():
        code = int(subhistory.signature[anchor])
        signature = signatures[code]
        if states_of is None or signature.optional or isinstance(signature.result, Missing):
            continue
        states = map(transitions.code, states_of(signature.call, signature.result))
        if starts := tuple(state for state in states if state_after is None or state in transitions(state, code)):
            yield int(anchor), starts


def _suffix_from(subhistory: Subhistory, anchor: int, signatures: SignatureTable) -> Subhistory:
    """Return the operations that may have taken effect after the anchor. Those that overlap it become optional."""
    rest = subhistory.only(subhistory.ended > subhistory.began[anchor])
    overlap = (rest.began < subhistory.ended[anchor]) & (rest.ended != NEVER) & (rest.began != subhistory.began[anchor])
    selected = np.ones(len(rest), dtype=np.bool_)
    for each in np.flatnonzero(overlap):
        selected[each] = not signatures.pure[rest.signature[each]]
        rest.signature[each] = signatures.optional(rest.signature[each])
    return rest.only(selected)
