"""Inference of the reads-from relation, and classification of the reads that match no write."""

from __future__ import annotations

from collections import defaultdict, deque
from collections.abc import Iterator, Mapping, Sequence
from typing import NamedTuple

import numpy as np

from ...histories.columnar.columns import ABSENT, CODES, Table
from ...histories.errors import MalformedHistory
from ...histories.event import Kind, Missing, Operation
from ...histories.header import key_name
from ...histories.history import History
from ...histories.values import Value, to_json
from .columns import infer_from_columns
from .relation import (
    INITIAL,
    NEVER,
    READS,
    WRITES,
    NotApplicable,
    Numbers,
    Outside,
    ReadAnomaly,
    ReadAnomalyKind,
    ReadsFrom,
    null_restores_initial,
    operation_at,
)
from .transactions import infer_from_transactions


def reads_from(history: History, *, outside: Outside = "nothing") -> ReadsFrom:
    """Match every read to its write, in O(n) for n reads and writes. The result is cached on the history.

    Args:
        history: Reads and writes, or transactions of them.
        outside: How to treat a value that no operation wrote. `nothing`: it is a read anomaly unless it is the header's
            initial value (null by default). `start`: it is the key's initial value, so a second such value is a read
            anomaly. `anything`: an external client wrote it at an unknown time, as in an excerpt. A value that an
            operation wrote is always attributed to that operation; `assumptions` covers the other possibilities.

    Raises:
        NotApplicable: An operation is neither a read nor a write, a cas was rejected, or a read matches two writes or
            both a write and the initial value.
        MalformedHistory: The events cannot be paired, or a transaction is not a list of reads and writes.
    """
    cache: dict[Outside, ReadsFrom | NotApplicable] = vars(history).setdefault("reads_from", {})
    if outside not in cache:
        try:
            cache[outside] = _infer(history, outside)
        except NotApplicable as problem:
            cache[outside] = problem
    cached = cache[outside]
    if isinstance(cached, NotApplicable):
        raise NotApplicable(str(cached), cached.operations)
    return cached


def _infer(history: History, outside: Outside) -> ReadsFrom:
    for fast_path in (infer_from_columns, infer_from_transactions):
        if (relation := fast_path(history, outside)) is not None:
            return relation
    return infer_from_operations(history, outside)


def infer_from_operations(history: History, outside: Outside) -> ReadsFrom:
    """Infer reads-from one operation at a time. This is the general algorithm and the reference for the fast paths."""
    return _Inference(history, outside).result()


class Footprint(NamedTuple):
    """The read set and write set of one operation. Keys and values are interned codes.

    Attributes:
        number: The index of the operation in the history.
        reads: The (key, value) pairs read from other transactions, in order.
        writes: The final value written to each key.
        overwritten: The intermediate writes.
        internal: The reads that contradict the transaction's own earlier writes or reads.
    """

    number: int
    reads: Sequence[tuple[int, int]] = ()
    writes: dict[int, int] = {}  # noqa: RUF012  # never changed
    overwritten: Sequence[tuple[int, int]] = ()
    internal: Sequence[tuple[int, int]] = ()


class _Inference:
    """The state of the general reads-from inference for one history."""

    def __init__(self, history: History, outside: Outside) -> None:
        self.history, self.outside = history, outside
        self.table = Table()
        for value in history.columns.values:  # use the same codes as the columns
            self.table.code(value)
        self.null = self.table.code(None)
        # The code of a result that carries no information.
        self.uninformative = self.null if history.header.nil_read == "unknown" else ABSENT
        initial = history.header.initial
        self.initial = self.null if isinstance(initial, Missing) else self.table.code(initial)
        self.absent = self.initial if null_restores_initial(history) else self.null
        pairing = history.pairing
        kinds = np.where(pairing.completion == ABSENT, CODES[Kind.INFO], history.columns.kind[pairing.completion])
        self.is_ok = (kinds == CODES[Kind.OK]).tolist()
        self.is_failed = (kinds == CODES[Kind.FAIL]).tolist()
        self.transactions = list(self._transactions())
        self.writers: dict[tuple[int, int], list[int]] = defaultdict(list)
        self.overwriters: dict[tuple[int, int], list[int]] = defaultdict(list)
        self.aborted: dict[tuple[int, int], int] = {}
        for each in self.transactions:
            if self.is_failed[each.number]:
                for written in (*each.writes.items(), *each.overwritten):
                    self.aborted.setdefault(written, each.number)
                continue
            for written in each.writes.items():
                self.writers[written].append(each.number)
            for written in each.overwritten:
                self.overwriters[written].append(each.number)
        self.read_anomalies: list[tuple[ReadAnomalyKind, int, int, int, int | None]] = []
        self.initial_values: dict[int, int] = {}
        self.fixed: set[int] = set()
        self.external_writes: dict[tuple[int, int], int] = {}

    # --- read sets and write sets

    def _transactions(self) -> Iterator[Footprint]:
        columns, pairing = self.history.columns, self.history.pairing
        names = columns.actions
        begins, ends = pairing.invocation, pairing.completion
        rows = zip(
            columns.action[begins].tolist(),
            columns.key[begins].tolist(),
            columns.value[begins].tolist(),
            np.where(ends == ABSENT, ABSENT, columns.value[ends]).tolist(),
            strict=True,
        )
        for number, (action, key, argument, result) in enumerate(rows):
            name = names[action]
            if name in READS:
                has_result = self.is_ok[number] and result != self.uninformative
                yield Footprint(number, reads=((key, result),) if has_result else ())
            elif name in WRITES:
                yield Footprint(number, writes={key: self._stored_value(argument)})
            elif name == "delete":
                yield Footprint(number, writes={key: self.absent})
            elif name == "cas":
                yield self._cas(number, key, argument, result)
            elif name == "txn":
                yield self._txn(number, argument, result)
            else:
                raise NotApplicable(f"{name} is neither a read nor a write", (self._operation(number),))

    def _stored_value(self, value: int) -> int:
        """Return the value that a read returns after `value` is written."""
        return self.absent if value in {ABSENT, self.null} else value

    def _cas(self, number: int, key: int, argument: int, result: int) -> Footprint:
        """Treat a cas that took effect as a read of the old value and a write of the new one."""
        if self.is_failed[number]:
            return Footprint(number)
        if self.is_ok[number] and self._value(result) is not True:
            raise NotApplicable("a rejected cas does not report the value that it read", (self._operation(number),))
        match self._value(argument):
            case (old, new):
                return Footprint(
                    number, ((key, self.table.code(old)),), {key: self._stored_value(self.table.code(new))}
                )
            case other:
                raise self._malformed(number, f"cas takes a pair [old, new], got {to_json(other)}")

    def _txn(self, number: int, argument: int, result: int) -> Footprint:
        """Return the footprint of a transaction. Reads are known only if it completed with ok."""
        has_result = self.is_ok[number] and result != ABSENT
        reads, writes = list[tuple[int, int]](), dict[int, int]()
        overwritten, internal = list[tuple[int, int]](), list[tuple[int, int]]()
        seen: dict[int, int] = {}
        for is_write, key, value in self._steps(number, result if has_result else argument):
            if is_write:
                if key in writes:
                    overwritten.append((key, writes[key]))
                writes[key] = value
            elif not has_result or value == self.uninformative:
                continue
            elif writes.get(key, seen.setdefault(key, value)) != value:
                internal.append((key, value))
            elif key not in writes:
                reads.append((key, value))
        return Footprint(number, reads, writes, overwritten, internal)

    def _steps(self, number: int, code: int) -> Iterator[tuple[bool, int, int]]:
        steps = self._value(code)
        for step in steps if isinstance(steps, tuple) else (steps,):
            match step:
                case ("r" | ":r" | "w" | ":w" as kind, key, value):
                    yield kind in {"w", ":w"}, ABSENT if key is None else self.table.code(key), self.table.code(value)
                case _:
                    expected = 'a transaction step must be ["r", key, value] or ["w", key, value]'
                    raise self._malformed(number, f"{expected}, got {to_json(step)}")

    # --- matching reads to writes

    def result(self) -> ReadsFrom:
        """Build the relation, promoting each indeterminate operation that an effective operation read from."""
        queue = deque(number for number, is_ok in enumerate(self.is_ok) if is_ok)
        effective = set(queue)
        sources: dict[int, list[tuple[int, int]]] = {}
        while queue:
            number = queue.popleft()
            own_sources = sources[number] = []
            for key, value in self.transactions[number].reads:
                source = self._source(number, key, value)
                if source is None:
                    continue
                own_sources.append((key, source))
                if source >= 0 and source not in effective:
                    effective.add(source)
                    queue.append(source)
            self.read_anomalies += [("internal", number, *read, number) for read in self.transactions[number].internal]
        return self._build(sorted(effective), sources)

    def _source(self, number: int, key: int, value: int) -> int | None:
        """Return the source of a read: an operation, INITIAL, an external write (below INITIAL), or None if anomalous."""
        written = key, value
        finals, intermediates = self.writers.get(written, []), self.overwriters.get(written, [])
        candidates = finals if self.outside != "nothing" else dict.fromkeys((*finals, *intermediates))
        others = [each for each in candidates if each != number]
        is_initial = self.outside == "nothing" and value == self._initial_of(key)
        if len(others) + is_initial > 1:
            raise self._ambiguous(number, written, others)
        if is_initial:
            return INITIAL
        if others and others[0] in finals:
            return others[0]
        if self.outside == "anything" and not (finals or intermediates):
            return INITIAL - 1 - self.external_writes.setdefault(written, len(self.external_writes))
        if self.outside == "start" and self.initial_values.setdefault(key, value) == value:
            if self.is_ok[number] and not (finals or intermediates):
                self.fixed.add(key)
            return INITIAL
        self.read_anomalies.append(self._classify(number, key, value))
        return None

    def _initial_of(self, key: int) -> int:
        by_key = self.history.header.initial_by_key
        name = key_name(self._value(key)) if by_key else ""
        return self.table.code(by_key[name]) if name in by_key else self.initial

    def _classify(self, number: int, key: int, value: int) -> tuple[ReadAnomalyKind, int, int, int, int | None]:
        """Classify a read that matches no final write of another transaction."""
        written = key, value
        writers = (*self.writers.get(written, ()), *self.overwriters.get(written, ()))
        if (other := next((each for each in writers if each != number), None)) is not None:
            return "intermediate", number, key, value, other
        if writers:
            return "future", number, key, value, number
        if written in self.aborted:
            return "aborted", number, key, value, self.aborted[written]
        return "thin-air", number, key, value, None

    def _ambiguous(self, reader: int, written: tuple[int, int], writers: Sequence[int]) -> NotApplicable:
        key, value = self._value(written[0]), to_json(self._value(written[1]))
        what = value if key is None else f"{value} of key {to_json(key)}"
        why = (
            f"{len(writers)} operations wrote {what}"
            if len(writers) > 1
            else f"{what} is both written and the initial value"
        )
        return NotApplicable(
            f"{why}, so the source of a read is ambiguous: written values must be unique",
            tuple(self._operation(number) for number in [*writers[:3], reader]),
        )

    def _build(self, effective: Sequence[int], sources: Mapping[int, Sequence[tuple[int, int]]]) -> ReadsFrom:
        """Build a `ReadsFrom` with renumbered transactions, sessions and keys."""
        pairing, sessions, keys = self.history.pairing, Table(), Table()
        row_of = {number: at for at, number in enumerate(effective)} | {INITIAL: INITIAL}
        row_of |= {INITIAL - 1 - each: len(effective) + each for each in range(len(self.external_writes))}
        recorded = np.array(effective, dtype=np.int64)
        external_count = len(self.external_writes)
        session = [sessions.code(name) for name in self._session_names(recorded)]
        writes = [(row_of[number], keys.code(key)) for number in effective for key in self.transactions[number].writes]
        writes += [(len(effective) + at, keys.code(key)) for (key, _), at in self.external_writes.items()]
        reads = [
            (row_of[number], keys.code(key), row_of[source]) for number in effective for key, source in sources[number]
        ]
        is_definite = np.array([self.is_ok[number] for number in effective] + [False] * external_count, dtype=np.bool_)
        return ReadsFrom(
            history=self.history,
            numbers=np.concatenate((recorded, np.full(external_count, -1))),
            sessions=[*sessions.values, *[None] * external_count],
            session=np.array(
                [*session, *range(len(sessions.values), len(sessions.values) + external_count)], dtype=np.int64
            ),
            is_definite=is_definite,
            began=np.concatenate((pairing.began[recorded], np.full(external_count, -1))),
            ended=np.where(
                is_definite, np.concatenate((pairing.ended[recorded], np.full(external_count, NEVER))), NEVER
            ),
            keys=[self._value(code) for code in keys.values],
            writes=np.array(writes, dtype=np.int64).reshape(-1, 2),
            reads=np.array(reads, dtype=np.int64).reshape(-1, 3),
            read_anomalies=tuple(
                ReadAnomaly(
                    kind,
                    row_of[reader],
                    self._value(key),
                    self._value(value),
                    None if writer is None else self._operation(writer),
                )
                for kind, reader, key, value, writer in self.read_anomalies
            ),
            initial_values=tuple((self._value(key), self._value(value)) for key, value in self.initial_values.items()),
            fixed=frozenset(at for at, key in enumerate(keys.values) if key in self.fixed),
        )

    def _session_names(self, recorded: Numbers) -> Iterator[Value]:
        columns, begins = self.history.columns, self.history.pairing.invocation[recorded]
        for session, process in zip(columns.session[begins].tolist(), columns.process[begins].tolist(), strict=True):
            yield columns.processes[process] if session == ABSENT else columns.sessions[session]

    # --- helpers

    def _value(self, code: int) -> Value:
        return None if code == ABSENT else self.table.values[code]

    def _operation(self, number: int) -> Operation:
        return operation_at(self.history, number)

    def _malformed(self, number: int, what: str) -> MalformedHistory:
        row = int(self.history.pairing.invocation[number])
        return MalformedHistory(what, field="value", **self.history.where(int(self.history.columns.index[row])))
