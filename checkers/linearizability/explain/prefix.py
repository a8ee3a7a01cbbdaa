"""Prefixes of one object's history, from which subsets of operations are passed to the search."""

from __future__ import annotations

from collections.abc import Collection, Iterable
from typing import Final, TypeAlias

import msgspec
import numpy as np

from ....histories.event import MISSING, Kind, Operation
from ....specs.model import Call
from ..prepare import BARRIER, OpSignature, SignatureTable
from ..subhistory import NEVER, Subhistory

QUERY: Final = OpSignature(Call("?"), MISSING)
"""Placeholder for the operation whose allowed results are being determined. See `allowed`."""


class Part(msgspec.Struct, frozen=True):
    """An operation that may be part of a counterexample.

    Attributes:
        operation: The operation as it appears in the history.
        signature: Its signature code. If it is not ok, the code of its pending signature.
    """

    operation: Operation
    signature: int

    def ended_by(self, position: int) -> bool:
        """Return whether the operation has completed by this position in real-time order."""
        return self.operation.ended is not None and self.operation.ended <= position

    def began_by(self, position: int) -> bool:
        """Return whether the operation was invoked by this position."""
        return self.operation.began <= position

    def failed_by(self, position: int) -> bool:
        """Return whether the operation has failed by this position."""
        return self.operation.outcome is Kind.FAIL and self.ended_by(position)


Row: TypeAlias = tuple[int, int, int, int]
"""One row of a subhistory: signature, invocation time, completion time and invocation index."""


def subhistory_of_rows(rows: Iterable[Row]) -> Subhistory:
    columns = np.array(sorted(rows, key=lambda row: row[1]), dtype=np.int64).reshape(-1, 4)
    return Subhistory(None, *columns.T)


class Prefix:
    """The operations on one object up to an event.

    Attributes:
        parts: The operations that may have taken effect by then, in invocation order.
        position: The event's position in real-time order.
        failures_until: The position up to which failures are known. Defaults to `position`.
    """

    def __init__(
        self, parts: Iterable[Part], position: int, signatures: SignatureTable, *, failures_until: int | None = None
    ) -> None:
        self.position, self.failures_until, self._signatures = (
            position,
            position if failures_until is None else failures_until,
            signatures,
        )
        self.parts = [part for part in parts if self.includes(part)]

    def includes(self, part: Part) -> bool:
        """Return whether `part` may have taken effect within the prefix."""
        return part.began_by(self.position) and not part.failed_by(self.failures_until)

    def subhistory(self, selected: Collection[Part] | None = None) -> Subhistory:
        """Return the subhistory of the operations `selected`, or of all operations."""
        return subhistory_of_rows(map(self._row, self.parts if selected is None else selected))

    def query_subhistory(self, selected: Collection[Part], last: Part) -> Subhistory:
        """Return the subhistory of `selected`, `last` with an unconstrained result, and a final barrier.

        The states in which a search gets stuck at the barrier are the possible outcomes.
        """
        query = (self._signatures.code(QUERY), last.operation.began, self.position, last.operation.invocation)
        barrier = (self._signatures.code(BARRIER), self.position + 1, self.position + 2, -1)
        return subhistory_of_rows([*(self._row(part) for part in selected if part is not last), query, barrier])

    def _row(self, part: Part) -> Row:
        operation = part.operation
        if part.ended_by(self.position) and operation.ended is not None:
            return part.signature, operation.began, operation.ended, operation.invocation
        return self._signatures.pending(part.signature), operation.began, NEVER, operation.invocation
