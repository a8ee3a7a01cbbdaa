"""Abbreviated transaction histories, as Elle, elle-cli and adya accept them: without `f`, processes or invocations.

See docs/reference/check-files.md.
"""

from __future__ import annotations

from collections import deque
from collections.abc import Callable, Iterable, Mapping, Sequence
from typing import Any, Final

import msgspec
import numpy as np
import numpy.typing as npt

from ..columnar.columns import CODES, Columns
from ..coverage import CoverageEntry
from ..errors import MalformedHistory
from ..event import NON_CLIENTS, Kind
from ..tally import Tally
from ..values import Value, identity
from .parsing.key_value_pairs import TRANSACTION

NO_ACTION: Final = CoverageEntry(
    kind="field", name="f", treatment="interpreted", reason="missing; a list of micro-operations is read as txn"
)
NO_PROCESS: Final = CoverageEntry(
    kind="field", name="process", treatment="interpreted", reason="missing; each transaction is its own session"
)
NO_INVOCATION: Final = CoverageEntry(
    kind="operation",
    name="without an invocation",
    treatment="interpreted",
    reason="its start is unknown, so the history has no real-time order",
    remedy="record an invoke event before each transaction",
)
AMBIGUOUS_INVOCATION: Final = CoverageEntry(
    kind="operation",
    name="with several possible invocations",
    treatment="interpreted",
    reason=NO_INVOCATION.reason,
    remedy="record the process of each event",
)
REUSED_PROCESS: Final = CoverageEntry(
    kind="operation",
    name="after an info of its process",
    treatment="interpreted",
    reason="continues the session, but need not follow the indeterminate transaction",
)

_INVOKE, _INFO = CODES[Kind.INVOKE], CODES[Kind.INFO]


def is_transaction(value: Any) -> bool:
    """Return whether `value` is a list that is empty or starts with a micro-operation, such as `[:r 3 nil]`."""
    match value:
        case [] | [[str(), *_], *_]:
            return True
    return False


def is_transaction_event(fields: Mapping[str, Any]) -> bool:
    """Return whether `fields` describe an event of a transaction, with or without `f`."""
    has_type = fields.get("type") in tuple(Kind)  # the type may be unhashable
    return has_type and fields.get("f") in (None, TRANSACTION) and is_transaction(fields.get("value"))


class OmittedFields:
    """Supplies the action and the process of transaction events that lack them.

    Attributes:
        omits_action: Whether a transaction without `f` has been read.
        has_real_time: Whether the invocation of every transaction is known.
    """

    def __init__(self, tally: Tally) -> None:
        self.omits_action, self.has_real_time = False, True
        self._tally = tally
        self._omits_processes: bool | None = None
        self._open: dict[Any, deque[str]] = {}
        self._count = 0

    def supply_action(self, fields: Mapping[str, Any], line: int) -> str | None:
        """Return `txn` if an event without `f` belongs to a transaction. A `fail` or `info` may lack the value too."""
        value = fields.get("value")
        is_bare = value is None and fields.get("type") in ("fail", "info") and type(fields.get("process")) is not str
        if not (is_transaction(value) or (self.omits_action and is_bare)):
            return None
        self.omits_action = True
        self._tally.add(NO_ACTION, line)
        return TRANSACTION

    def may_omit_process(self, earlier_events: Callable[[], Iterable[Columns]]) -> bool:
        """Return whether processes may be omitted. Once an invocation has named one, an event without one is damaged."""
        if self._omits_processes is None:
            self._omits_processes = not any(np.any(each.kind == _INVOKE) for each in earlier_events())
        return self._omits_processes

    def supply_process(self, kind: Kind, value: Value, line: int) -> str:
        """Return a new process, or for a completion that of the open invocation with the same micro-operations.

        Raises:
            MalformedHistory: Several transactions are open, and the completion matches none.
        """
        self._tally.add(NO_PROCESS, line)
        request = _request_key(value)
        if kind is not Kind.INVOKE and self._open:
            return self._complete(request, line)
        self._count += 1
        process = f"txn-{self._count}"
        if kind is Kind.INVOKE:
            self._open.setdefault(request, deque()).append(process)
        return process

    def _complete(self, request: Any, line: int) -> str:
        if len(self._open) == 1:
            [request] = self._open
        if request not in self._open:
            raise MalformedHistory(
                "missing, and the completion matches none of the open transactions",
                field="process",
                hint="Add a process to each event, or repeat the invocation's micro-operations in the completion",
            )
        if len(self._open[request]) == 1:
            return self._open.pop(request)[0]
        self.has_real_time = False
        self._tally.add(AMBIGUOUS_INVOCATION, line)
        return self._open[request].popleft()


def _request_key(value: Any) -> Any:
    """Return a key that is equal for an invocation and its completion."""
    if not is_transaction(value):
        return identity(value)
    return identity(tuple(part[:2] if isinstance(part, tuple) and part[:1] == ("r",) else part for part in value))


def find_uninvoked(columns: Columns, *, lenient: bool = False) -> npt.NDArray[np.int64]:
    """Return the rows of the transactions that are completed by a process that never invokes.

    If `lenient`, also return those that precede the first invocation of their process.
    """
    size = len(columns.kind)
    first = _first_rows(columns, _INVOKE)
    first[[code for code, name in enumerate(columns.processes) if name in NON_CLIENTS]] = 0
    is_uninvoked = first[columns.process] > np.arange(size) if lenient else (first == size)[columns.process]
    return np.flatnonzero(is_uninvoked & columns.has_action({TRANSACTION}))


def find_reuses(columns: Columns) -> npt.NDArray[np.int64]:
    """Return the rows of the transactions that a process invokes after an `info`."""
    rows = np.flatnonzero((columns.kind == _INVOKE) & columns.has_action({TRANSACTION}))
    return rows[rows > _first_rows(columns, _INFO)[columns.process[rows]]]


def _first_rows(columns: Columns, kind: int) -> npt.NDArray[np.int64]:
    """Return the row of each process's first event of this kind, or the number of rows if it has none."""
    rows = np.flatnonzero(columns.kind == kind)[::-1]
    first = np.full(len(columns.processes), len(columns.kind))
    first[columns.process[rows]] = rows  # the last assignment wins
    return first


def insert_invocations(
    columns: Columns, lines: Sequence[int], rows: npt.NDArray[np.int64]
) -> tuple[Columns, npt.NDArray[np.int64]]:
    """Return the events and their lines, with an invocation directly before each completion in `rows`."""
    copies = np.ones(len(columns.kind), dtype=np.int64)
    copies[rows] = 2
    source, new_index = np.repeat(np.arange(len(copies)), copies), np.cumsum(copies) - 1
    kind, clients = columns.kind[source], columns.clients.copy()
    kind[new_index[rows] - 1] = _INVOKE
    clients[columns.process[rows]] = True
    paired = msgspec.structs.replace(
        columns.take(source),
        index=np.arange(len(source)),
        kind=kind,
        clients=clients,
        errors={int(new_index[index]): error for index, error in columns.errors.items()},
        extras={int(new_index[index]): extra for index, extra in columns.extras.items()},
    )
    return paired, np.array(lines, dtype=np.int64)[source]
