"""The Python fallback for running a monitor on each object of a history."""

from __future__ import annotations

from collections.abc import Sequence
from types import ModuleType
from typing import TypeAlias

from .encoding import EncodedHistory
from .operations import NEVER, UNKNOWN, Core, Linearization, Operations

MonitorResult: TypeAlias = tuple[Sequence[int] | None, int | None]
"""A monitor's result for one object, with operations as row indices.

It is `(order, None)` if upheld and `(None, None)` if undecided. If refuted it is `(core, row)`, where the completion of
`row` is the first impossible event.
"""


def decide(columns: EncodedHistory, algorithm: ModuleType) -> list[MonitorResult]:
    """Return the monitor's result for each object."""
    rows: list[list[int]] = [[] for _ in columns.keys]
    for row, number in enumerate(columns.object.tolist()):
        rows[number].append(row)
    history = _History(columns)
    return [_decide_object(history, object_rows, algorithm) for object_rows in rows]


def decide_remaining(
    columns: EncodedHistory, algorithm: ModuleType, results: Sequence[MonitorResult]
) -> list[MonitorResult]:
    """Return the results, after running `algorithm` on the objects that they leave undecided."""
    rows: dict[int, list[int]] = {number: [] for number, (outcome, _) in enumerate(results) if outcome is None}
    if not rows:
        return list(results)
    for row, number in enumerate(columns.object.tolist()):
        if number in rows:
            rows[number].append(row)
    history = _History(columns)
    return [_decide_object(history, rows[at], algorithm) if at in rows else each for at, each in enumerate(results)]


def _decide_object(history: _History, rows: Sequence[int], algorithm: ModuleType) -> MonitorResult:
    operations, selected = history.prefix(None, rows)
    outcome: Linearization | Core | None = algorithm.decide(operations)
    if outcome is None:
        return None, None
    outcome_rows = [selected[each] for each in outcome.operations]
    return (
        (outcome_rows, None)
        if isinstance(outcome, Linearization)
        else _first_impossible(history, rows, algorithm, outcome_rows)
    )


def _first_impossible(
    history: _History, rows: Sequence[int], algorithm: ModuleType, core: Sequence[int]
) -> MonitorResult:
    """Find the first impossible event by bisection, given a `core` of the whole history.

    Bisection works because every prefix of a linearizable history is linearizable. The event is usually the core's last
    completion, so that one and its predecessor are tried first. It is later if an operation that was still open could
    have explained the core.
    """
    ends = sorted((row for row in rows if history.ended[row] >= 0), key=history.ended.__getitem__)
    core_end = max(history.ended[row] for row in core)
    likely = next(at for at, row in enumerate(ends) if history.ended[row] >= core_end)
    low, high, guesses = 0, len(ends) - 1, iter((likely, max(likely - 1, 0)))
    while low < high:
        guess = next((each for each in guesses if low <= each < high), None)
        middle = (low + high) // 2 if guess is None else guess
        operations, selected = history.prefix(history.ended[ends[middle]], rows)
        outcome = algorithm.decide(operations)
        if isinstance(outcome, Core):
            core, high = [selected[each] for each in outcome.operations], middle
        elif outcome is not None or guess is None:
            low = middle + 1
    return core, ends[low]


class _History:
    def __init__(self, columns: EncodedHistory) -> None:
        self.kind, self.failed = columns.kind.tolist(), columns.failed.tolist()
        self.first, self.second, self.result = (
            column.tolist() for column in (columns.first, columns.second, columns.result)
        )
        self.began, self.ended = columns.began.tolist(), columns.ended.tolist()
        self.values, self.lists, self.size = columns.values, columns.lists, columns.size

    def prefix(self, position: int | None, rows: Sequence[int]) -> tuple[Operations, list[int]]:
        """Return the prefix of `rows` up to `position` as operations, and the row of each operation."""

        def has_ended(row: int) -> bool:
            return self.ended[row] >= 0 and (position is None or self.ended[row] <= position)

        selected = [
            row
            for row in rows
            if (position is None or self.began[row] <= position) and not (self.failed[row] and has_ended(row))
        ]
        codes = _Codes(self)
        first = [codes.encode(self.first[row]) for row in selected]
        second = [codes.encode(self.second[row]) for row in selected]
        result = [codes.encode(self.result[row]) if has_ended(row) else UNKNOWN for row in selected]
        began, ends = [self.began[row] for row in selected], [self.ended[row] for row in selected if has_ended(row)]
        dense_position = {at: number for number, at in enumerate(sorted(began + ends), 1)}
        return Operations(
            [self.kind[row] for row in selected],
            first,
            second,
            result,
            [dense_position[at] for at in began],
            [dense_position[self.ended[row]] if has_ended(row) else NEVER for row in selected],
            codes.lists,
            self.size,
        ), selected


class _Codes:
    """Renumbers value codes and list indices so that they are dense within one object."""

    def __init__(self, history: _History) -> None:
        self._history, self._values, self._numbers = history, {0: 0}, dict[int, int]()
        self.lists: list[list[int]] = []

    def encode(self, value: int) -> int:
        """Return the dense code of a value or list, or the decoded number if `value` is negative."""
        if value < 0:
            return -1 - value
        if value < self._history.values:
            return self._values.setdefault(value, len(self._values))
        if value not in self._numbers:
            elements = [self.encode(each) for each in self._history.lists.of(value - self._history.values)]
            self._numbers[value] = len(self.lists)
            self.lists.append(elements)
        return self._numbers[value]
