"""Construction of `Columns` from single events or batches of events."""

from __future__ import annotations

from array import array
from collections.abc import Callable, Iterable, Sequence
from typing import Any

import numpy as np
import numpy.typing as npt

from ..event import MISSING, NOTHING, RESERVED, Event, Kind, Missing, Process, fields_of, may_be_client
from ..values import Map, Value
from .columns import ABSENT, CODES, NO_TIME, Codes, Columns, RecordedTable, StringTable, Table
from .native_table import NativeTable


class ColumnsBuilder:
    """Collects events into columns."""

    def __init__(self) -> None:
        self._kind, self._time = array("b"), array("q")
        self._process, self._action, self._key = array("i"), array("i"), array("i")
        self._value, self._session, self._node = array("i"), array("i"), array("i")
        self._tables = Table(), StringTable(), Table(absent=None), Table(absent=None), RecordedTable()
        self._texts: list[Any] = []
        self._set_tables(self._tables)
        self._errors: dict[int, Value] = {}
        self._extras: dict[int, Map] = {}

    def _set_tables(self, tables: Sequence[Table | NativeTable]) -> None:
        self._processes, self._actions, self._sessions, self._nodes, self._values = tables

    def __len__(self) -> int:
        return len(self._kind)

    def add(
        self,
        process: Process,
        kind: Kind,
        action: str,
        *,
        key: Value = None,
        value: Value | Missing = MISSING,
        time: int | None = None,
        session: Process | None = None,
        node: str | None = None,
        error: Value = None,
        extra: Map = NOTHING,
    ) -> int:
        """Append one event and return its index."""
        index = len(self._kind)
        self._process.append(self._processes.code(process))
        self._kind.append(CODES[kind])
        self._action.append(self._actions.code(action))
        self._key.append(ABSENT if key is None else self._values.code(key))
        self._value.append(self._values.code(value))
        self._time.append(NO_TIME if time is None else time)
        self._session.append(self._sessions.code(session))
        self._node.append(self._nodes.code(node))
        if error is not None:
            self._errors[index] = error
        if extra:
            self._extras[index] = extra
        return index

    def discard_partial_event(self) -> None:
        """Undo a call of `add` that was interrupted, if any."""
        for column in (self._process, self._kind, self._action, self._key, self._value, self._time, self._session):
            del column[len(self._node) :]

    def extend(
        self,
        *,
        process: Sequence[Process],
        kind: Sequence[Kind],
        action: Sequence[str],
        key: Sequence[Value],
        value: Sequence[Value | Missing],
        time: Sequence[int | None],
        session: Sequence[Process | None],
        node: Sequence[str | None],
        error: Sequence[Value],
        extra: Sequence[Map] = (),
    ) -> None:
        """Append a batch of events, several times faster than calling `add` for each."""
        begin = len(self)
        # Keys and values share a table. Interleave them, so that codes are assigned in the same order as by `add`.
        interleaved: list[Any] = [MISSING] * (2 * len(key))
        interleaved[::2], interleaved[1::2] = [MISSING if each is None else each for each in key], value
        codes = self._values.codes(interleaved)
        columns = (
            (self._key, codes[::2]),
            (self._value, codes[1::2]),
            (self._process, self._processes.codes(process)),
            (self._kind, np.array([CODES[each] for each in kind], dtype=np.int8)),
            (self._action, self._actions.codes(action)),
            (self._time, np.array([NO_TIME if each is None else each for each in time], dtype=np.int64)),
            (self._session, self._sessions.codes(session)),
            (self._node, self._nodes.codes(node)),
        )
        for column, appended in columns:
            column.frombytes(appended.tobytes())
        if error.count(None) < len(error):
            self._errors.update({index: each for index, each in enumerate(error, begin) if each is not None})
        self._extras.update({index: each for index, each in enumerate(extra, begin) if each})

    def add_event(self, event: Event) -> int:
        """Append `event`, ignoring its own index, and return its new index."""
        return self.add(**fields_of(event))

    def add_columns(self, columns: Columns) -> None:
        """Append all events of `columns`."""
        begin, values = len(self), self._values.codes(columns.values)
        coded = (
            (self._key, values, columns.key),
            (self._value, values, columns.value),
            (self._process, self._processes.codes(columns.processes), columns.process),
            (self._action, self._actions.codes(columns.actions), columns.action),
            (self._session, self._sessions.codes(columns.sessions), columns.session),
            (self._node, self._nodes.codes(columns.nodes), columns.node),
        )
        for column, new_codes, codes in coded:
            # ABSENT (-1) selects the appended element.
            column.frombytes(np.append(new_codes, np.int32(ABSENT))[codes].tobytes())
        self._kind.frombytes(columns.kind.tobytes())
        self._time.frombytes(columns.time.tobytes())
        for row in np.flatnonzero(np.isin(columns.index, [*columns.errors, *columns.extras])).tolist():
            index = int(columns.index[row])
            if index in columns.errors:
                self._errors[begin + row] = columns.errors[index]
            if index in columns.extras:
                self._extras[begin + row] = columns.extras[index]

    def texts(self) -> Sequence[Any]:
        """Return the Rust core's view of the value tables. From the first call on, the core may add to them."""
        if not self._texts:
            self._set_tables(shared := [NativeTable(table) for table in self._tables])
            self._texts = [table.texts for table in shared]
        return self._texts

    def add_coded(self, arrays: Sequence[bytes], errors: Iterable[tuple[int, Value]]) -> None:
        """Append events that the Rust core has encoded with the tables from `texts`. `errors` holds (row, error) pairs."""
        begin = len(self)
        self._errors.update({begin + row: error for row, error in errors})
        codes = (self._process, self._action, self._session, self._node, self._key, self._value)
        for column, appended in zip((*codes, self._kind, self._time), arrays, strict=True):
            column.frombytes(appended)

    def columns(self) -> Columns:
        """Return a copy of the events added so far."""
        return self._columns(tuple(self._values.values), np.array)

    def finish(self) -> tuple[Columns, Table | NativeTable]:
        """Return the columns without copying them; no event may be added afterwards.

        The values are returned in their table, because the caller may not need to decode all of them.
        """
        return self._columns((), np.frombuffer), self._values

    def _columns(self, values: Sequence[Value], to_array: Callable[..., Any]) -> Columns:
        processes, actions = tuple(self._processes.values), tuple(self._actions.values)
        kind = to_array(self._kind, dtype=np.int8)
        process, action = to_array(self._process, dtype=np.int32), to_array(self._action, dtype=np.int32)
        return Columns(
            index=np.arange(len(self), dtype=np.int64),
            kind=kind,
            time=to_array(self._time, dtype=np.int64),
            process=process,
            action=action,
            key=to_array(self._key, dtype=np.int32),
            value=to_array(self._value, dtype=np.int32),
            session=to_array(self._session, dtype=np.int32),
            node=to_array(self._node, dtype=np.int32),
            processes=processes,
            clients=client_mask(processes, actions, process, action, kind),
            actions=actions,
            values=values,
            sessions=tuple(self._sessions.values),
            nodes=tuple(self._nodes.values),
            errors=dict(self._errors),
            extras=dict(self._extras),
            has_whole_floats=self._tables[-1].has_whole_floats,  # the Rust core leaves floats to Python
        )


def client_mask(
    processes: Sequence[Process], actions: Sequence[str], process: Codes, action: Codes, kind: Codes
) -> npt.NDArray[np.bool_]:
    """Return a mask of the client processes: those with an event other than `info`, except for reserved names."""
    clients = np.zeros(len(processes), dtype=np.bool_)
    is_not_info = kind != CODES[Kind.INFO]
    clients[process[is_not_info]] = True
    for code, name in enumerate(processes):
        if name in RESERVED and clients[code]:
            performed = np.unique(action[(process == code) & is_not_info])
            clients[code] = any(may_be_client(name, actions[action_code]) for action_code in performed.tolist())
    return clients
