"""What operations do and see, in numbers: all that a repair knows of a model."""

from __future__ import annotations

from collections.abc import Iterable, Iterator, Sequence
from itertools import chain
from operator import attrgetter
from typing import Any, Final, Literal, NamedTuple, TypeAlias

import numpy as np
import numpy.typing as npt

from ....histories.columns import ABSENT, Table
from ....histories.event import MISSING
from ....specs.model import Model, Touch, acknowledgements, member
from ...reads_from.traced import Outside
from ..prepare import Form, Integers, is_told_whole
from . import cells, row

NO_JOINS: Final = np.zeros((0, 3), dtype=np.int64)

Join: TypeAlias = tuple[int, int, int]


class FormFacts(NamedTuple):
    """The facts of some forms.

    Attributes:
        kind: of the object.
        table: of each fact: its kind, a cell or an end, and a value. What a form sees stands before what it does.
        starts: where those of each form begin, and the end.
        optional: which forms may take no effect, although they end.
        is_exact: whether they say all that the model does; else they allow more.
        joins: what a cell held, what was appended, and what came of that.
        start: what cells hold at first.
        room, reach: how many cells or elements are kept, 0 for any number; and of how many a take may get one.
    """

    kind: Literal["cells", "row"]
    table: Integers
    starts: Integers
    optional: npt.NDArray[np.bool_]
    is_exact: bool
    joins: Integers = NO_JOINS
    start: int = 0
    room: int = 0
    reach: int = 1

    def of(self, form: int) -> list[list[int]]:
        """Those of one form."""
        return [*self.table[self.starts[form] : self.starts[form + 1]].tolist()]

    @property
    def evicts(self) -> bool:
        """Whether they are those of a cache with a bound."""
        return self.kind == "cells" and self.room > 0

    def without_room(self) -> FormFacts:
        """Of such a cache, what holds whichever cells it keeps: that one is gone says nothing."""
        kind, _, value = self.table.T
        is_kept = (kind == cells.LEAVES) | ((kind == cells.FINDS) & (value != self.start))
        starts = np.append(0, is_kept.cumsum())[self.starts]
        return self._replace(table=self.table[is_kept], starts=starts, is_exact=False, room=0)

    def apply_to(self, forms: Integers) -> bool:
        """Whether operations of these forms can be repaired: not where a row gets an element twice."""
        if self.kind != "row":
            return True
        added = np.sort(self.table[forms[self.table[forms, 0] == row.ADDS], 2])
        return not np.any(added[1:] == added[:-1])


def facts_of(model: Model[Any], forms: Sequence[Form], outside: Outside) -> FormFacts | None:
    """The facts of these forms; None where the model tells none."""
    if member(model, "touches"):
        return _of_cells(model, forms, outside)
    if member(model, "as_row") and not any(form.optional for form in forms):
        return _of_row(model, forms)
    return None


def _tabled(count: int, whose: Integers, cell: Any, kinds: Iterable[tuple[int, Any, Any]]) -> tuple[Integers, Integers]:
    """The table and its starts; for each kind of fact it is told which touches have one, and with what value."""
    parts = [np.column_stack((whose, np.full_like(whose, kind), cell, value))[has] for kind, has, value in kinds]
    table = np.concatenate(parts)
    table = table[np.argsort(table[:, 0], kind="stable")]
    return np.ascontiguousarray(table[:, 1:]), np.searchsorted(table[:, 0], np.arange(count + 1))


def _of_cells(model: Any, forms: Sequence[Form], outside: Outside) -> FormFacts | None:
    touches, values = model.touches, Table()
    by_form = [[*touches(each.call, each.result)] for each in forms]
    whose, flat = np.repeat(np.arange(len(forms)), [*map(len, by_form)]), [*chain.from_iterable(by_form)]
    names, finds, leaves, appending, misses = ([*map(attrgetter(name), flat)] for name in Touch.__struct_fields__)
    start, found, left, missed = values.code(member(model, "cells_start")), *map(values.codes, (finds, leaves, misses))
    appends, room = np.array(appending, dtype=np.bool_), member(model, "cells_room") or 0
    if room and start in left:  # nobody can tell whether such a cell is kept
        return None
    is_exact, joins = is_told_whole(model, forms) and outside == "nothing", list[Join]()
    if appends.any():
        is_exact &= {*map(type, values.values)} <= {str, type(None)}
        joins += _joins(values, {*left[appends].tolist()}, {*found.tolist(), *missed.tolist()} - {ABSENT})
    if outside == "anything":  # to find what somebody outside may have written is as good as to write it
        is_foreign = (found != ABSENT) & ~np.isin(found, _made_inside(left[~appends].tolist(), joins))
        left, found = np.where(is_foreign & (left == ABSENT), found, left), np.where(is_foreign, ABSENT, found)
        missed[:] = ABSENT
    kinds = (
        (cells.FINDS, found != ABSENT, found),
        (cells.MISSES, missed != ABSENT, missed),
        (cells.LEAVES, (left != ABSENT) & (left != found) & ~appends, left),
        (cells.APPENDS, appends, left),
    )
    table, starts = _tabled(len(forms), whose, Table().codes(names), kinds)
    joined, optional = (
        np.array(joins, dtype=np.int64).reshape(-1, 3),
        np.array([form.optional for form in forms], dtype=np.bool_),
    )
    return FormFacts(
        "cells", table, starts, optional, is_exact, joined, start if outside == "nothing" else cells.ANY, room
    )


def _joins(values: Table, appended: set[int], seen: set[int]) -> Iterator[Join]:
    """Every way in which an append makes a string that somebody speaks of, or the beginning of one."""
    parts = {values.values[code]: code for code in appended}
    sizes, waiting = sorted({*map(len, parts)}), sorted(seen)
    for whole in waiting:
        text = values.values[whole]
        for size in sizes if isinstance(text, str) else ():
            cut = len(text) - size
            if cut >= 0 and text[cut:] in parts:
                for before in map(values.code, (text[:cut],) if cut else ("", None)):
                    yield before, parts[text[cut:]], whole
                    if before not in seen:
                        seen.add(before)
                        waiting.append(before)


def _made_inside(written: Sequence[int], joins: Sequence[Join]) -> list[int]:
    """The values that are written, or made by appends of such alone."""
    longer: dict[int, list[int]] = {}
    for before, _, whole in joins:
        longer.setdefault(before, []).append(whole)
    made = {*written, *(whole for before, _, whole in joins if before != whole)}
    foreign = [*(longer.keys() - made)]
    for value in foreign:
        foreign += longer.pop(value, ())
    return [*made.difference(foreign)]


def _of_row(model: Any, forms: Sequence[Form]) -> FormFacts:
    ends, room, reach, waits = model.as_row
    adding, told = acknowledgements(model), list[tuple[int, int, Any]]()
    for form in forms:
        action, element = form.call.action, form.result
        if action in adding:
            kind, element = (row.FULL, None) if element is False else (row.ADDS, form.call.argument)
        elif element is MISSING:
            kind = row.NOTHING if action == "peek" else row.LOST
        elif action == "peek":
            kind = row.EMPTY if element is None else row.SEES
        else:
            kind = row.EMPTY if element is None and not waits else row.TAKES
        told.append((kind, ends[action], element))
    kinds, sides, elements = zip(*told, strict=True)
    table = np.column_stack((kinds, sides, Table().codes(elements))).astype(np.int64)
    starts, optional = np.arange(len(forms) + 1), np.zeros(len(forms), dtype=np.bool_)
    return FormFacts("row", table, starts, optional, is_told_whole(model, forms), room=room, reach=reach)
