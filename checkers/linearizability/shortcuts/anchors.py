"""The rest of a history from an operation that tells the state: where that has no order, what came before makes no difference."""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from itertools import islice, pairwise
from typing import Final

import numpy as np

from ....specs.model import member
from ..prepare import NEVER, Forms, Shard
from ..search import Stretch
from ..transitions import Transitions

BACK: Final = (0, 1, 2, 4, 16, 64, 256)
"""Of the operations that tell the state, counted backwards, one between each two of these numbers is started from."""


def stretches(shard: Shard, stuck: int, forms: Forms, transitions: Transitions) -> Iterator[Stretch]:
    """Ever longer ends of the shard, each from an operation that had ended when this one began.

    Of several it is the one that the fewest updates overlap: of each of those nobody knows whether it came before.
    """
    updates = shard.only(~np.array(forms.pure)[shard.form] & (shard.ended != NEVER))
    ends, anchors = np.sort(updates.ended), _anchors(shard, stuck, forms, transitions)

    def crowd(anchor: int) -> int:
        return int(np.searchsorted(updates.began, shard.ended[anchor]) - np.searchsorted(ends, shard.began[anchor]))

    for near, far in pairwise(BACK):
        if some := dict(islice(anchors, far - near)):
            anchor = min(some, key=crowd)
            yield Stretch(_since(shard, anchor, forms), some[anchor], int(shard.invocation[anchor]))


def _anchors(shard: Shard, stuck: int, forms: Forms, transitions: Transitions) -> Iterator[tuple[int, Sequence[int]]]:
    """The latest first, each with the states to start from. It stays in the stretch, so it must be possible in what it leaves."""
    leaves = member(forms.model, "leaves")
    tells = leaves or member(forms.model, "meets")
    for anchor in np.flatnonzero(shard.ended < shard.began[stuck])[::-1] if tells else ():
        code = int(shard.form[anchor])
        told = () if forms[code].optional else map(transitions.code, tells(forms[code].call, forms[code].result))
        if starts := tuple(state for state in told if leaves is None or state in transitions(state, code)):
            yield int(anchor), starts


def _since(shard: Shard, anchor: int, forms: Forms) -> Shard:
    """All that may have taken effect after the anchor; what overlaps it may as well have done so before."""
    rest = shard.only(shard.ended > shard.began[anchor])
    overlap = (rest.began < shard.ended[anchor]) & (rest.ended != NEVER) & (rest.began != shard.began[anchor])
    kept = np.ones(len(rest), dtype=np.bool_)
    for each in np.flatnonzero(overlap):
        kept[each] = not forms.pure[rest.form[each]]
        rest.form[each] = forms.optional(rest.form[each])
    return rest.only(kept)
