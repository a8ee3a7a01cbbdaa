"""The rest of a history from an operation that tells the state: where that has no order, what came before makes no difference."""

from __future__ import annotations

from collections.abc import Iterator
from typing import Final

import numpy as np

from ....specs.model import member
from ..prepare import NEVER, Forms, Shard
from ..search import Stretch
from ..transitions import Transitions

BACK: Final = (1, 2, 4, 16, 64, 256)
"""Which of the operations that tell the state are started from, counted backwards."""


def stretches(shard: Shard, stuck: int, forms: Forms, transitions: Transitions) -> Iterator[Stretch]:
    """Ever longer ends of the shard, each from an operation that had ended when this one began."""
    leaves, met = member(forms.model, "leaves"), 0
    for anchor in np.flatnonzero(shard.ended < shard.began[stuck])[::-1] if leaves else ():
        code = int(shard.form[anchor])
        told = () if forms[code].optional else leaves(forms[code].call, forms[code].result)
        for state in map(transitions.code, told):
            if state in transitions(state, code):  # it stays in the stretch, and must be possible there
                met += 1
                if met in BACK:
                    yield Stretch(_since(shard, anchor, forms), (state,), int(shard.invocation[anchor]))
        if met >= BACK[-1]:
            return


def _since(shard: Shard, anchor: int, forms: Forms) -> Shard:
    """All that may have taken effect after the anchor; what overlaps it may as well have done so before."""
    rest = shard.only(shard.ended > shard.began[anchor])
    overlap = (rest.began < shard.ended[anchor]) & (rest.ended != NEVER) & (rest.began != shard.began[anchor])
    kept = np.ones(len(rest), dtype=np.bool_)
    for each in np.flatnonzero(overlap):
        kept[each] = not forms.pure[rest.form[each]]
        rest.form[each] = forms.optional(rest.form[each])
    return rest.only(kept)
