"""Recognition of a history's data type, and translation of its operations into accesses."""

from __future__ import annotations

from collections.abc import Hashable, Iterator, Mapping, Sequence
from dataclasses import replace
from typing import Any, Final

from ...histories.event import Kind, Missing, Operation, echoes_argument
from ...histories.header import key_name
from ...histories.history import History
from ...histories.values import Map, Value, identities, identity, same
from ...specs.model import Call, Model
from ...specs.objects import CasRegister, ElementSet, KeyValue, Register
from ...specs.objects.configurable_counter import ConfigurableCounter
from ...specs.objects.counter import Counter
from ...specs.objects.reporting_kv import ReportingKeyValue
from ..limits import search_limit
from ..reads_from.relation import READS, WRITES, NotApplicable, null_restores_initial
from .accesses import Access, Accesses, Cell, Content, DataType

RESULTS_PER_OPERATION_MAX: Final = 25
"""The cells that all reads may cover together, for each operation that the limit `searched-operations` allows."""

_REGISTER_MODELS: Final = (Register, CasRegister, KeyValue, ReportingKeyValue)
_REGISTER_ACTIONS: Final = READS | WRITES | {"delete", "cas"}
_SET_ACTIONS: Final = ElementSet.actions | {"broadcast"}
_PRESENT: Final[Content] = (True,)


class TooLarge(NotApplicable):
    """The history exceeds the limit `searched-operations`."""


def interpret(history: History, model: Model[Any] | None = None) -> Accesses:
    """Return the accesses of a history that inference has normalized. Without a model, the actions determine the type.

    Raises:
        NotApplicable: The history is not one of registers, maps, sets or counters.
        TooLarge: It has too many operations.
        MalformedHistory: An amount of a counter is not an integer.
    """
    actions, is_register = _actions_of(history), _is_register(history, model)
    is_counter = isinstance(model, Counter | ConfigurableCounter) and type(model) in {Counter, ConfigurableCounter}
    is_set = actions <= _SET_ACTIONS and (model is None or type(model) is ElementSet)
    if not (is_register or is_set or (is_counter and model is not None and actions <= model.actions)):
        raise NotApplicable("the operations are not those of registers, maps, sets or counters")
    _require_size(len(history.pairing), 1)
    if is_register:
        return _Registers(history, model).accesses()
    if model is None and actions <= Counter.actions and any(type(each.result) is int for each in history.operations):
        return _Counters(history, Counter()).accesses()
    return (_Counters(history, model) if is_counter else _Sets(history, model)).accesses()


def reads_single_values(history: History, model: Model[Any] | None) -> bool:
    """Return False if reads of registers return siblings, whole maps or other arrays. It works at any size."""
    if {tuple, Map}.isdisjoint(map(type, history.columns.values)) or not _is_register(history, model):
        return True
    try:
        return _Registers(history, model).reads_single_values
    except NotApplicable:
        return True


def _actions_of(history: History) -> set[str]:
    return {history.columns.actions[code] for code in {*history.columns.action[history.pairing.invocation].tolist()}}


def _is_register(history: History, model: Model[Any] | None) -> bool:
    return _actions_of(history) <= _REGISTER_ACTIONS and (model is None or type(model) in _REGISTER_MODELS)


def _require_size(count: int, factor: int) -> None:
    if count > factor * (limit := search_limit("searched-operations")):
        size = f"more than {limit:,} operations" if factor == 1 else "too many keys or elements in its reads"
        raise TooLarge(
            f"the history has {size} for a search over the writes that its reads may have seen; "
            "raise --limit searched-operations=N, or check a shorter history"
        )


class _Translation:
    """Translates operations into accesses. A subclass defines one data type."""

    data_type: DataType

    def __init__(self, history: History, model: Model[Any] | None) -> None:
        self.header, self.model = history.header, model
        self.operations = [each for each in history.operations if each.outcome is not Kind.FAIL]
        self.unchecked: Operation | None = None
        self.cells: list[Cell] = []
        self._numbers: dict[Hashable, int] = {}

    def accesses(self) -> Accesses:
        sessions: dict[Hashable, int] = {}
        items: list[Access] = []
        result_count = 0
        for operation in self.operations:
            session = sessions.setdefault(identity(operation.session), len(sessions))
            has_result = operation.outcome is Kind.OK and not (
                operation.result is None and self.header.nil_read == "unknown"
            )
            if has_result and (results := self.results(operation)):
                items.append(Access(operation, session, results=results))
                _require_size(result_count := result_count + len(results), RESULTS_PER_OPERATION_MAX)
            if (update := self.update(operation)) is not None:
                items.append(Access(operation, session, *update))
        return Accesses(self.data_type, items, self.cells, unchecked=self.unchecked)

    def results(self, operation: Operation) -> Mapping[int, Content]:
        """Return what a completed operation read."""
        raise NotImplementedError

    def update(self, operation: Operation) -> tuple[int, Content] | None:
        """Return the cell that an operation updates and what it writes, or None."""
        raise NotImplementedError

    def initial(self, key: Value, element: Value) -> Content:
        raise NotImplementedError

    def cell(self, key: Value, element: Value = None) -> int:
        number = self._numbers.setdefault((identity(key), identity(element)), len(self.cells))
        if number == len(self.cells):
            self.cells.append(Cell(key, element, self.initial(key, element)))
        return number

    def initial_value(self, key: Value) -> Value:
        value = self.header.initial_by_key.get(key_name(key), self.header.initial)
        return None if isinstance(value, Missing) else value


class _Registers(_Translation):
    """Registers and maps. A read may return one value, an array of siblings, or an object with every key."""

    def __init__(self, history: History, model: Model[Any] | None) -> None:
        super().__init__(history, model)
        self.start = None if model is None else model.absent_reads if isinstance(model, KeyValue) else model.initial()
        default = self.start if isinstance(self.header.initial, Missing) else self.header.initial
        self.absent = default if null_restores_initial(history) else None
        updates = [each for each in self.operations if each.action not in READS]
        reads = [each for each in self.operations if each.action in READS and each.outcome is Kind.OK]
        self.keys = {key_name(each.key): each.key for each in updates}
        self.has_keys = bool(updates) and all(each.key is not None for each in updates)
        written = [each.argument for each in history.operations if each.action in WRITES]
        stored = (*written, default, *self.header.initial_by_key.values())
        self.values = {*map(identity, stored)}
        has_arrays = any(isinstance(each, tuple) for each in written)
        results = [value for each in reads for _, value in self._pairs(each) if value is not None]
        arrays = [each for each in results if isinstance(each, tuple) and identity(each) not in self.values]
        has_siblings = self._has_siblings(arrays, has_arrays) or self._has_unwritten_siblings(arrays, stored)
        has_whole_reads = any(map(self._reads_all_keys, reads))
        has_only_arrays = bool(arrays and written) and not has_arrays and all(type(each) is tuple for each in results)
        self.reads_single_values = not (has_siblings or has_whole_reads or has_only_arrays)
        is_map = has_whole_reads or any(each.action == "delete" for each in updates)
        self.data_type = "siblings" if has_siblings else "map" if is_map else "register"

    def accesses(self) -> Accesses:
        may_accumulate = {each.action for each in self.operations} <= {"write", "read"}
        accesses = super().accesses()
        may_wrap = all(len(content) <= 1 for each in accesses.items for content in each.results.values())
        return replace(accesses, may_accumulate=may_accumulate, may_wrap=may_wrap)

    def _has_siblings(self, arrays: Sequence[tuple[Value, ...]], has_arrays: bool) -> bool:  # noqa: FBT001
        """Return whether some array that was read was never written, and all such arrays consist of written values."""
        is_composed = all(self.values.issuperset(identities(each)) for each in arrays)
        return bool(arrays) and is_composed and (any(arrays) or not has_arrays)

    def _has_unwritten_siblings(self, arrays: Sequence[tuple[Value, ...]], stored: Sequence[Value]) -> bool:
        """Return whether arrays are siblings although some have a value that was not written.

        Arrays that all have the same length may instead be records, such as `[value, version]`.
        """
        types, lengths = {*map(type, stored)}, {*map(len, arrays)} - {0}
        return (
            tuple not in types
            and (len(lengths) > 1 or lengths == {1})
            and all(types.issuperset(map(type, each)) for each in arrays)
            and any(each and self.values.issuperset(identities(each)) for each in arrays)
        )

    def _reads_all_keys(self, read: Operation) -> bool:
        return self.has_keys and read.key is None and isinstance(read.result, Map)

    def _pairs(self, read: Operation) -> Iterator[tuple[Value, Value]]:
        """Yield each key that a read lists, with its value."""
        if self._reads_all_keys(read) and isinstance(read.result, Map):
            yield from ((self.keys.get(name, name), value) for name, value in read.result.items())
        elif isinstance(read.result, Missing):
            raise NotApplicable("a completed read has no result", (read,))
        else:
            yield read.key, read.result

    def _content(self, value: Value) -> Content:
        return () if value is None or same(value, self.absent) else (identity(value),)

    def _read_content(self, value: Value) -> Content:
        if self.data_type != "siblings" or not isinstance(value, tuple) or identity(value) in self.values:
            return (None,) if value is None and self.absent is not None else self._content(value)
        return tuple(sibling for each in value for sibling in self._content(each))

    def initial(self, key: Value, _element: Value) -> Content:
        value = self.initial_value(key)
        return self._content(self.start if value is None else value)

    def results(self, operation: Operation) -> Mapping[int, Content]:
        if operation.action == "cas" and operation.result is True:
            return {self.cell(operation.key): self._content(_pair(operation)[0])}
        if operation.action not in READS:
            return {}
        unlisted = (*self.keys, *self.header.initial_by_key) if self._reads_all_keys(operation) else ()
        results: dict[int, Content] = {self.cell(self.keys.get(name, name)): () for name in unlisted}
        return results | {self.cell(key): self._read_content(value) for key, value in self._pairs(operation)}

    def update(self, operation: Operation) -> tuple[int, Content] | None:
        if operation.action in READS:
            return None
        if operation.action == "cas":
            if operation.result is not True:  # the value that it compared is unknown
                self.unchecked = self.unchecked or operation
            is_rejected = operation.result is False
            return None if is_rejected else (self.cell(operation.key), self._content(_pair(operation)[1]))
        if operation.action != "delete":
            return self.cell(operation.key), self._content(operation.argument)
        if isinstance(self.model, ReportingKeyValue) and not echoes_argument(operation):
            self.unchecked = self.unchecked or operation
        return self.cell(operation.key), ()


def _pair(cas: Operation) -> Sequence[Value]:
    if not isinstance(cas.argument, tuple) or len(cas.argument) != 2:
        raise NotApplicable("cas takes a pair [old, new]", (cas,))
    return cas.argument


class _Sets(_Translation):
    """Sets, in which each element is a cell."""

    data_type = "set"

    def __init__(self, history: History, model: Model[Any] | None) -> None:
        super().__init__(history, model)
        self.reports_changes = isinstance(model, ElementSet) and model.reports_changes
        self.is_broadcast = any(each.action == "broadcast" for each in self.operations)
        self.elements: dict[Hashable, dict[int, None]] = {}
        for each in self.operations:
            if identity(each.key) not in self.elements:
                self.elements[identity(each.key)] = {self.cell(each.key, at): None for at in self._start(each.key)}
            if each.action not in {"read", "contains"}:
                self.elements[identity(each.key)][self.cell(each.key, each.argument)] = None

    def _start(self, key: Value) -> tuple[Value, ...]:
        value = self.initial_value(key)
        if value is None and isinstance(self.model, ElementSet) and self.model.initial():
            return next(self.model.step(self.model.initial(), Call("read")))[1]  # type: ignore[return-value]  # an array
        return value if isinstance(value, tuple) else ()

    def initial(self, key: Value, element: Value) -> Content:
        return _PRESENT if identity(element) in identities(self._start(key)) else ()

    def results(self, operation: Operation) -> Mapping[int, Content]:
        key, result = operation.key, operation.result
        if operation.action == "read" and (result is None or isinstance(result, tuple)):
            results: dict[int, Content] = dict.fromkeys(self.elements[identity(key)], ())
            for cell in (self.cell(key, element) for element in result or ()):
                results[cell] = _PRESENT if self.is_broadcast else results.get(cell, ()) + _PRESENT
            return results
        if operation.action in {"read", "contains"} and (operation.action == "read" or not isinstance(result, bool)):
            raise NotApplicable("a read of a set must return an array, and contains true or false", (operation,))
        if not isinstance(result, bool) or not (operation.action == "contains" or self.reports_changes):
            return {}
        return {self.cell(key, operation.argument): _PRESENT if result != (operation.action == "add") else ()}

    def update(self, operation: Operation) -> tuple[int, Content] | None:
        if operation.action in {"read", "contains"}:
            return None
        return self.cell(operation.key, operation.argument), () if operation.action == "remove" else _PRESENT


class _Counters(_Translation):
    """Counters. The model says what each action adds, and which sum it returns."""

    data_type = "counter"
    model: Model[int]

    def _effect(self, operation: Operation) -> tuple[int, Value]:
        """Return the sum after the operation and its result, if the counter holds 0."""
        return next(iter(self.model.step(0, Call(operation.action, operation.key, operation.argument))))

    def initial(self, key: Value, _element: Value) -> Content:
        value = self.initial_value(key)
        return (value if type(value) is int else self.model.initial(),)

    def results(self, operation: Operation) -> Mapping[int, Content]:
        offset = self._effect(operation)[1]
        if not isinstance(offset, int):
            return {}
        if type(operation.result) is not int:
            raise NotApplicable("a counter must return an integer", (operation,))
        return {self.cell(operation.key): (operation.result - offset,)}

    def update(self, operation: Operation) -> tuple[int, Content] | None:
        amount, _ = self._effect(operation)
        return (self.cell(operation.key), (amount,)) if amount else None
