"""The table of operations in an explanation that rests on a reads-from relation."""

from __future__ import annotations

from collections.abc import Iterable, Sequence
from typing import Final

import numpy as np

from ...histories.event import Operation
from ...histories.text import escape
from ..graphs import Edge
from ..operation_table import format_call, format_operation_table, number_operations
from ..verdict import Anomaly
from .relation import INITIAL, ReadsFrom, operations_at

WRITES_MAX: Final = 8
"""Maximum number of writes that are listed only because a listed operation read their values."""


class Listing:
    """The numbered operations of an anomaly in invocation order, together with the writes of the values that they read."""

    def __init__(self, relation: ReadsFrom, operations: Iterable[Operation]) -> None:
        self._history = relation.history
        essential = {each.invocation: each for each in operations}
        writes = _find_writes(relation, [*essential])
        self._has_more_writes = len(writes) > WRITES_MAX
        self._beside = operations_at(relation.history, relation.numbers[sorted(writes[:WRITES_MAX])])
        self._operations = tuple(sorted((*essential.values(), *self._beside), key=lambda each: each.began))
        self._numbers = number_operations(self._operations)

    def name(self, invocation: int) -> str:
        """Return `operation 3` for the listed operation with this invocation index."""
        return f"operation {self._numbers[invocation]}"

    def anomaly(self, kind: str, summary: str, lines: Iterable[str], edges: Iterable[Edge] | None = None) -> Anomaly:
        """Return an anomaly whose explanation is the summary, the table, and `lines` as sentences."""
        explanation = (
            summary,
            *format_operation_table(self._operations, self._history, summary=summary),
            *map(_as_sentence, lines),
            *(["Earlier writes that lead to these values are not listed."] if self._has_more_writes else []),
        )
        graph = None if edges is None else tuple(edges)
        return Anomaly(kind, explanation, self._operations, beside=self._beside, edges=graph)


def format_request(operation: Operation) -> str:
    """Format an operation for a summary, which must make sense without the table: `read("x") by process 2`."""
    return f"{format_call(operation)} by process {escape(str(operation.process))}"


def _as_sentence(line: str) -> str:
    return line if line.startswith(" ") else f"{line[:1].upper()}{line[1:]}{'' if line.endswith((':', '.')) else '.'}"


def _find_writes(relation: ReadsFrom, invocations: Sequence[int]) -> list[int]:
    """Return the other transactions whose values these operations read, directly and then transitively."""
    all_invocations, reader, source = relation.invocations, relation.reads[:, 0], relation.reads[:, 2]
    is_listed = np.isin(all_invocations, invocations)
    found: list[int] = []
    while len(found) <= WRITES_MAX:
        sources = source[is_listed[reader] & (source != INITIAL)]
        new = sorted({*sources[~is_listed[sources] & (relation.numbers[sources] >= 0)].tolist()})
        if not new:
            break
        is_listed[new] = True
        found += new
    return found
