"""Containers that are searched, since elements repeat: one that cannot have come and gone so."""

from __future__ import annotations

from collections import Counter
from itertools import compress, count

from ....histories.event import MISSING
from ....histories.values import identity
from ....specs.model import put_by
from ..prepare import Forms, Shard


def overdrawn(shard: Shard, forms: Forms) -> list[int]:
    """The first element that was taken more often than it had been added: all who did that, and the takes that nobody answered."""
    changes = []
    for each, code in enumerate(shard.form.tolist()):
        call, result = forms[code].call, forms[code].result
        if forms.pure[code]:
            continue
        if put_by(forms.model, call):
            changes.append((int(shard.began[each]), each, identity(call.argument), 1))
        elif result is not MISSING:
            changes.append((int(shard.ended[each]), each, identity(result), -1))
    there = Counter[object]()
    for _, _, element, change in sorted(changes):
        there[element] += change
        if there[element] < 0:
            is_lost = [
                forms[code].result is MISSING and not put_by(forms.model, forms[code].call) for code in shard.form
            ]
            return sorted({*(each for _, each, other, _ in changes if other == element), *compress(count(), is_lost)})
    return []
