"""Locks that know their holder: two who certainly held one at the same time, whatever all others did."""

from __future__ import annotations

from collections import Counter

import numpy as np

from ....histories.event import MISSING
from ....histories.values import identity
from ....specs.objects.mutex import OwnedMutex
from ..prepare import Forms, Shard


def both_holding(shard: Shard, forms: Forms, lock: OwnedMutex) -> list[int]:
    """What the first such two did, but for what they were refused; nothing where there are none."""
    places = [each for each, code in enumerate(shard.form.tolist()) if not forms.pure[code]]
    told = [forms[code] for code in shard.form[places].tolist()]
    holders = [identity(lock.who(form.call)) for form in told]
    changes = [-1 if form.call.action == "release" else int(form.result is not MISSING) for form in told]
    times, holding = Counter[object](), set[object]()
    for at in np.argsort(
        np.where(np.less(changes, 0), shard.began[places], shard.ended[places]), kind="stable"
    ).tolist():
        times[holders[at]] += changes[at]
        (holding.add if times[holders[at]] > 0 else holding.discard)(holders[at])
        if len(holding) > 1:
            return [each for each, holder in zip(places, holders, strict=True) if holder in holding]
    return []
