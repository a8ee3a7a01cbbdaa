"""Containers that are searched: elements that cannot have come and gone so, and what a queue without bounds would have done."""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Iterable

import numpy as np

from ....histories.columns import Table
from ....histories.event import Missing
from ....specs.model import put_by
from ..direct import operations, queue
from ..direct.containers import ADD, LOOK, TAKE
from ..direct.operations import NULL, UNTOLD, Core, Operations, Order
from ..prefix import shard_of_rows
from ..prepare import NEVER, Forms, Integers, Shard


class Elements:
    """The operations of a container that is empty at first, but for those that found no room.

    What happened to some elements is then possible without the others.
    """

    def __init__(self, shard: Shard, forms: Forms) -> None:
        self._shard, self._places = shard, list[int]()
        self._told: list[tuple[int, int, int]] = []
        """Of each: its deed, the element that it adds, and the one that it answers."""
        table = Table()
        table.code(None)
        for each, code in enumerate(shard.form.tolist()):
            call, result = forms[code].call, forms[code].result
            if not put_by(forms.model, call):
                answer = UNTOLD if isinstance(result, Missing) else table.code(result)
                self._told.append((LOOK if call.action == "peek" else TAKE, NULL, answer))
            elif forms.pure[code]:
                continue
            else:
                self._told.append((ADD, table.code(call.argument), UNTOLD if isinstance(result, Missing) else NULL))
            self._places.append(each)

    def overdrawn(self) -> Shard | None:
        """The first element that was taken more often than it had been added, with all that was done to it."""
        began, ended = self._shard.began[self._places], self._shard.ended[self._places]
        changes = sorted(
            (int(began[at]), added, 1, at) if deed == ADD else (int(ended[at]), answer, -1, at)
            for at, (deed, added, answer) in enumerate(self._told)
            if deed == ADD or (deed == TAKE and answer not in {NULL, UNTOLD})
        )
        there: dict[int, int] = defaultdict(int)
        for _, element, change, at in changes:
            there[element] += change
            if there[element] < 0:
                return self.about([at])
        return None

    def about(self, some: Iterable[int]) -> Shard:
        """These operations, all others on their elements, and takes whose answers got lost."""
        chosen = set(some)
        elements = {element for at in chosen for element in self._told[at][1:]} - {NULL, UNTOLD}
        return self._shard.only(
            [
                self._places[at]
                for at, (deed, added, answer) in enumerate(self._told)
                if at in chosen or added in elements or answer in elements or (deed, answer) == (TAKE, UNTOLD)
            ]
        )

    def as_queue(self) -> Order | Core | None:
        """What the algorithm for queues says of them."""
        if not self._told:
            return None
        deed, added, answer = zip(*self._told, strict=True)
        part = self._shard.only(self._places)
        began, ended = _ranked(part.began, np.where(np.equal(answer, UNTOLD), NEVER, part.ended))
        ends = np.where(np.equal(answer, UNTOLD), operations.NEVER, ended + 1).tolist()
        return queue.decide(Operations(deed, added, [NULL] * len(deed), answer, (began + 1).tolist(), ends))

    def in_turn(self, order: Order) -> Shard:
        """The shard, with operations that end in this order: the search tries it first."""
        shard, places = self._shard, np.array(self._places)[list(order.operations)]
        rest = np.setdiff1d(np.arange(len(shard)), places)
        rows = np.concatenate((places, rest))
        due = np.concatenate((np.minimum.accumulate(shard.ended[places][::-1])[::-1], shard.ended[rest]))
        began, ended = _ranked(shard.began[rows], np.maximum(due, shard.began[rows]))
        ended[due == NEVER] = NEVER
        return shard_of_rows(zip(shard.form[rows], began, ended, shard.invocation[rows], strict=True))


def _ranked(began: Integers, ended: Integers) -> list[Integers]:
    """The same places from 0, without gaps; of equal ones the first comes first."""
    return np.split(np.argsort(np.argsort(np.concatenate((began, ended)), kind="stable")), 2)
