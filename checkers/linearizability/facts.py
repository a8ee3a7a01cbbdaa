"""Facts: what each operation reads and writes, as integers. Order repair and the cache's beam search use only these.

An object is either a deque or a set of *cells*, each of which holds one value, like a register or one key of a map. A
*touch* is an operation's access to one cell. A *join* records that an append turns one value into another.
"""

from __future__ import annotations

from collections.abc import Iterable, Iterator, Sequence
from dataclasses import dataclass
from functools import cached_property
from itertools import chain
from operator import attrgetter
from typing import Any, Literal, NamedTuple, TypeAlias

import numpy as np
import numpy.typing as npt

from ...histories.columnar.columns import ABSENT, Table
from ...histories.event import MISSING
from ...specs.model import (
    DequeShape,
    Model,
    Touch,
    acknowledgements,
    cells_capacity,
    cells_start,
    deque_shape,
    get_touches,
)
from ..reads_from.relation import Outside
from .prepare import OpSignature, is_described_exactly
from .subhistory import Integers

FINDS, MISSES, LEAVES, APPENDS = range(4)
"""Kinds of facts about a cell: it holds the value, it holds another value, the value is written, the value is appended."""

ANY, OTHER = -1, -2
"""Value codes for a wildcard, and for a value that no operation mentions."""

ADDS, TAKES, SEES, EMPTY, FULL, PENDING_TAKE, PENDING_PEEK, VANISHES = range(8)
"""Kinds of facts about a deque: add, take, peek, found empty, found full, pending take, pending peek, and the removal
of an element by a pending take (which order repair adds)."""

Join: TypeAlias = tuple[int, int, int]


@dataclass(frozen=True)
class Joins:
    """Triples of a previous value, an appended part and the resulting value, with indexes that all objects share."""

    triples: Sequence[Join] = ()

    @cached_property
    def table(self) -> Integers:
        """The triples as an array."""
        return np.array(self.triples, dtype=np.int64).reshape(-1, 3)

    @cached_property
    def results(self) -> dict[tuple[int, int], int]:
        """The resulting value for each previous value and part."""
        return {(before, part): whole for before, part, whole in self.triples}

    @cached_property
    def origins(self) -> dict[int, list[tuple[int, int]]]:
        """The previous values and parts for each resulting value."""
        origins: dict[int, list[tuple[int, int]]] = {}
        for before, part, whole in self.triples:
            origins.setdefault(whole, []).append((before, part))
        return origins


class Facts(NamedTuple):
    """The facts of a list of signatures.

    Attributes:
        kind: The kind of object: `cells`, or `row` for a deque.
        table: One row per fact: its kind, a cell or a deque end, and a value. A signature's reads precede its writes.
        starts: The first row of each signature, followed by the number of rows.
        optional: Which signatures may have no effect although they complete.
        is_exact: Whether the facts describe the model exactly. Otherwise they allow more behaviors.
        joins: The appends that lead to an observed value.
        start: The initial value of all cells.
        capacity: The maximum number of cells or elements, or 0 if unbounded.
        reach: How many elements from its end a take may choose from.
    """

    kind: Literal["cells", "row"]
    table: Integers
    starts: Integers
    optional: npt.NDArray[np.bool_]
    is_exact: bool
    joins: Joins = Joins()
    start: int = 0
    capacity: int = 0
    reach: int = 1

    def of(self, signature: int) -> list[list[int]]:
        """Return the facts of one signature."""
        return [*self.table[self.starts[signature] : self.starts[signature + 1]].tolist()]

    def gather(self, signatures: Integers) -> tuple[Integers, Integers]:
        """Return the facts of these signatures in sequence, and the position in `signatures` that each belongs to."""
        starts = self.starts[signatures]
        sizes = self.starts[signatures + 1] - starts
        owners = np.repeat(np.arange(len(signatures)), sizes)
        return self.table[np.arange(len(owners)) + (starts - np.cumsum(sizes) + sizes)[owners]], owners

    @property
    def evicts(self) -> bool:
        """Whether the object is a cache with a bounded capacity."""
        return self.kind == "cells" and self.capacity > 0

    def without_evictions(self) -> Facts:
        """Return the facts of a cache that hold regardless of evictions. Misses are dropped."""
        kind, _, value = self.table.T
        is_retained = (kind == LEAVES) | ((kind == FINDS) & (value != self.start))
        starts = np.append([0], is_retained.cumsum())[self.starts]
        return self._replace(table=self.table[is_retained], starts=starts, is_exact=False, capacity=0)

    def supports(self, signatures: Integers) -> bool:
        """Return whether order repair can handle these operations. It cannot if a deque gets the same element twice."""
        if self.kind != "row":
            return True
        added = np.sort(self.table[signatures[self.table[signatures, 0] == ADDS], 2])
        return not np.any(added[1:] == added[:-1])


def facts_of(model: Model[Any], signatures: Sequence[OpSignature], outside: Outside) -> Facts | None:
    """Return the facts of these signatures, or None if the model provides none."""
    if get_touches(model):
        return _cell_facts(model, signatures, outside)
    if (shape := deque_shape(model)) and not any(signature.optional for signature in signatures):
        return _deque_facts(model, shape, signatures)
    return None


def _build_table(
    count: int, owners: Integers, cell: Any, kinds: Iterable[tuple[int, Any, Any]]
) -> tuple[Integers, Integers]:
    """Build the fact table and its `starts`. Each entry of `kinds` is a kind, a mask of the touches, and their values."""
    parts = [np.column_stack((owners, np.full_like(owners, kind), cell, value))[mask] for kind, mask, value in kinds]
    table = np.concatenate(parts)
    table = table[np.argsort(table[:, 0], kind="stable")]
    return np.ascontiguousarray(table[:, 1:]), np.searchsorted(table[:, 0], np.arange(count + 1))


def _cell_facts(model: Any, signatures: Sequence[OpSignature], outside: Outside) -> Facts | None:
    touches, values = model.touches, Table()
    by_signature = [[*touches(each.call, each.result)] for each in signatures]
    owners, flat = (
        np.repeat(np.arange(len(signatures)), [*map(len, by_signature)]),
        [*chain.from_iterable(by_signature)],
    )
    names, finds, leaves, appending, misses = ([*map(attrgetter(name), flat)] for name in Touch.__struct_fields__)
    start, read, written, missed = values.code(cells_start(model)), *map(values.codes, (finds, leaves, misses))
    appends, capacity = np.array(appending, dtype=np.bool_), cells_capacity(model)
    if capacity and start in written:  # a cell that holds the initial value looks the same as an evicted one
        return None
    is_exact, joins = is_described_exactly(model, signatures) and outside == "nothing", list[Join]()
    if appends.any():
        is_exact &= {*map(type, values.values)} <= {str, type(None)}
        joins += _joins(values, {*written[appends].tolist()}, {*read.tolist(), *missed.tolist()} - {ABSENT})
    if outside == "anything":  # reading a value that an external client may have written counts as writing it
        is_foreign = (read != ABSENT) & ~np.isin(read, _producible_values(written[~appends].tolist(), joins))
        written, read = np.where(is_foreign & (written == ABSENT), read, written), np.where(is_foreign, ABSENT, read)
        missed[:] = ABSENT
    kinds = (
        (FINDS, read != ABSENT, read),
        (MISSES, missed != ABSENT, missed),
        (LEAVES, (written != ABSENT) & (written != read) & ~appends, written),
        (APPENDS, appends, written),
    )
    table, starts = _build_table(len(signatures), owners, Table().codes(names), kinds)
    optional = np.array([signature.optional for signature in signatures], dtype=np.bool_)
    start = start if outside == "nothing" else ANY
    return Facts("cells", table, starts, optional, is_exact, Joins(joins), start, capacity)


def _joins(values: Table, appended: set[int], observed: set[int]) -> Iterator[Join]:
    """Yield every way in which an append can produce an observed string or a prefix of one."""
    parts = {values.values[code]: code for code in appended}
    sizes, worklist = sorted({*map(len, parts)}), sorted(observed)
    for whole in worklist:
        text = values.values[whole]
        for size in sizes if isinstance(text, str) else ():
            cut = len(text) - size
            if cut >= 0 and text[cut:] in parts:
                for before in map(values.code, (text[:cut],) if cut else ("", None)):
                    yield before, parts[text[cut:]], whole
                    if before not in observed:
                        observed.add(before)
                        worklist.append(before)


def _producible_values(written: Sequence[int], joins: Sequence[Join]) -> list[int]:
    """Return the values that recorded writes and appends can produce without an external write."""
    extensions: dict[int, list[int]] = {}
    for before, _, whole in joins:
        extensions.setdefault(before, []).append(whole)
    produced = {*written, *(whole for before, _, whole in joins if before != whole)}
    foreign = [*(extensions.keys() - produced)]
    for value in foreign:
        foreign += extensions.pop(value, ())
    return [*produced.difference(foreign)]


def _deque_facts(model: Model[Any], shape: DequeShape, signatures: Sequence[OpSignature]) -> Facts:
    ends, capacity, reach, waits = shape
    adding, rows = acknowledgements(model), list[tuple[int, int, Any]]()
    for signature in signatures:
        action, element = signature.call.action, signature.result
        if action in adding:
            kind, element = (FULL, None) if element is False else (ADDS, signature.call.argument)
        elif element is MISSING:
            kind = PENDING_PEEK if action == "peek" else PENDING_TAKE
        elif action == "peek":
            kind = EMPTY if element is None else SEES
        else:
            kind = EMPTY if element is None and not waits else TAKES
        rows.append((kind, ends[action], element))
    kinds, sides, elements = zip(*rows, strict=True)
    table = np.column_stack((kinds, sides, Table().codes(elements))).astype(np.int64)
    starts, optional = np.arange(len(signatures) + 1), np.zeros(len(signatures), dtype=np.bool_)
    return Facts(
        "row", table, starts, optional, is_described_exactly(model, signatures), capacity=capacity, reach=reach
    )
