"""Conversion of a history to the input of the strategies: one subhistory of integer codes per object."""

from __future__ import annotations

from collections.abc import Iterable, Iterator, Sequence
from dataclasses import dataclass
from functools import cached_property
from typing import Any, Final

import msgspec
import numpy as np
import numpy.typing as npt

from ...histories.columnar.columns import ABSENT, CODES, SHORT_COLUMN_MAX, number_items, renumber_codes, stable_argsort
from ...histories.columnar.pairing import Pairing
from ...histories.errors import MalformedHistory, UsageError
from ...histories.event import MISSING, Kind, Missing, Operation
from ...histories.history import History
from ...histories.values import Value, identities
from ...specs.model import (
    Call,
    Model,
    Shift,
    acknowledgements,
    get_accepts,
    get_is_pure,
    get_shifts,
    get_validate,
    hints_are_exact,
    implies_acknowledgement,
    is_by_process,
    is_pure,
    literal_types,
    model_name,
    shard_of,
    sums_of,
)
from .monitors.values import index_of
from .subhistory import NEVER, Integers, Subhistory

SUMS_MAX: Final = 32
"""Maximum number of sums in an object that is treated as sums. Larger states are stored where memory is tracked."""


class OpSignature(msgspec.Struct, frozen=True, gc=False):
    """The call and the result of an operation. Operations with the same signature are interchangeable.

    Attributes:
        call: The call.
        result: The result, or MISSING for a pending operation, which matches any result.
        optional: Whether the operation may have had no effect, and its result is ignored. This applies to operations
            interrupted by a crash, and to those that may precede the start of a search.
    """

    call: Call
    result: Value | Missing
    optional: bool = False


BARRIER: Final = OpSignature(Call(""), MISSING)
"""An operation that is never possible. A search gets stuck at it in every state that is reachable before it."""


class SignatureTable:
    """The distinct signatures of a history, numbered in order of first appearance."""

    def __init__(self, model: Model[Any], distinct: Iterable[OpSignature] = ()) -> None:
        self.model, self._signatures = model, [*distinct]
        rule = get_is_pure(model) or (lambda *_: False)
        self.pure = [
            not isinstance(signature.result, Missing) and bool(rule(signature.call, signature.result))
            for signature in self._signatures
        ]
        self._sums: list[tuple[list[Shift], bool, bool]] = []

    @cached_property
    def _codes(self) -> dict[Any, int]:
        return {_key(signature): code for code, signature in enumerate(self._signatures)}

    def __len__(self) -> int:
        return len(self._signatures)

    def __getitem__(self, code: int) -> OpSignature:
        return self._signatures[code]

    def __iter__(self) -> Iterator[OpSignature]:
        return iter(self._signatures)

    def code(self, signature: OpSignature) -> int:
        """Return the code of a signature, adding it if it is new."""
        code = self._codes.setdefault(_key(signature), len(self._signatures))
        if code == len(self._signatures):
            self._signatures.append(signature)
            self.pure.append(
                not isinstance(signature.result, Missing) and is_pure(self.model, signature.call, signature.result)
            )
        return code

    def as_sums(self) -> tuple[list[tuple[list[Shift], bool, bool]], int] | None:
        """Return (shifts, is pending, is optional) for each signature and the number of sums, or None if not sums."""
        shifts, new = get_shifts(self.model), self._signatures[len(self._sums) :]
        if shifts is None or not is_described_exactly(self.model, new):
            return None
        self._sums += [
            ([*shifts(signature.call, signature.result)], signature.result is MISSING, signature.optional)
            for signature in new
        ]
        count = max(len(sums_of(self.model)), 1)
        return (self._sums, count) if count <= SUMS_MAX else None

    def pending(self, code: int) -> int:
        """Return the code of the same call with an unknown result."""
        signature = self._signatures[code]
        is_pending = signature.result is MISSING and not signature.optional
        return code if is_pending else self.code(OpSignature(signature.call, MISSING))

    def optional(self, code: int) -> int:
        """Return the code of the same call as an optional operation."""
        return self.code(OpSignature(self._signatures[code].call, MISSING, optional=True))


def _key(signature: OpSignature) -> tuple[Any, ...]:
    call = signature.call
    return (
        call.action,
        identities((call.key, call.argument, signature.result)),
        call.process,
        signature.optional,
        signature is BARRIER,
    )


def is_described_exactly(model: Model[Any], signatures: Iterable[OpSignature]) -> bool:
    """Return whether the model's touches, shifts or deque shape describe these operations exactly.

    Those descriptions assume that every acknowledgment has its usual type.
    """
    acks = acknowledgements(model)
    result_types = {
        (signature.call.action, type(signature.result)) for signature in signatures if signature.result is not MISSING
    }
    has_usual_types = get_accepts(model) is not None or all(
        kind is type(acks[action]) for action, kind in result_types if action in acks
    )
    return has_usual_types and hints_are_exact(model)


@dataclass(frozen=True, slots=True)
class Prepared:
    """A history that is encoded for a model.

    Attributes:
        model: The model, with the initial state from the history's header.
        signatures: The distinct signatures of the operations.
        subhistories: One subhistory per independent object, in order of first operation.
        failed: The number of operations that were dropped because they failed.
    """

    model: Model[Any]
    signatures: SignatureTable
    subhistories: tuple[Subhistory, ...]
    failed: int

    @property
    def counts(self) -> dict[str, int]:
        """The counts for a verdict's evidence."""
        return {
            "shards": len(self.subhistories),
            "pending": sum(subhistory.pending for subhistory in self.subhistories),
            "failed": self.failed,
            "operations": sum(map(len, self.subhistories)),
        }


def without_unknown_reads(history: History) -> History:
    """Return the history without its null reads, if the header says that they carry no information."""
    return history.without(history.nil_reads) if history.header.nil_read == "unknown" else history


def prepare(history: History, model: Model[Any]) -> Prepared:
    """Encode the client operations of `history` for `model`.

    Raises:
        UsageError: The model lacks an action of the history.
        MalformedHistory: The history is invalid, an argument does not fit its action, or a required result is missing.
    """
    if not len(history) or not len(history.pairing):  # a monitor usually leaves no events, which need no pairing
        return Prepared(model, SignatureTable(model), (), 0)
    columns, pairing = history.columns, history.pairing
    kind = np.where(pairing.completion == ABSENT, CODES[Kind.INFO], columns.kind[pairing.completion])
    try:
        signatures, signature = _signatures_of(history, model, kind)
    except MalformedHistory:
        for operation in history.operations:
            _validate_operation(history, model, operation)
        raise
    selected = np.flatnonzero(kind != CODES[Kind.FAIL])
    subhistories = _split(pairing, columns.index, signature, selected, signatures)
    return Prepared(model, signatures, tuple(subhistories), failed=len(signature) - len(selected))


def _signatures_of(history: History, model: Model[Any], kind: Integers) -> tuple[SignatureTable, Integers]:
    """Return the signature table and each operation's code. Python objects are created only for distinct signatures.

    Raises:
        MalformedHistory: Some operation does not fit the model. `_validate_operation` finds out which.
    """
    columns, pairing, acks = history.columns, history.pairing, acknowledgements(model)
    is_ok, action = kind == CODES[Kind.OK], columns.action[pairing.invocation]
    returned = np.where(is_ok, columns.value[pairing.completion], ABSENT)
    value_codes = np.concatenate(
        ([ABSENT], columns.key[pairing.invocation], columns.value[pairing.invocation], returned)
    )
    used, codes = renumber_codes(value_codes)  # a part of a history shares the value table of the whole
    values = [MISSING, *map(columns.values.__getitem__, used[1:].tolist()), None, *acks.values()]
    key, argument, result = codes[1:].reshape(3, -1)
    key[key == 0] = argument[argument == 0] = index_of(None, values)
    is_implicit_ack = is_ok & ((result == 0) | (result == argument))
    for code, name in enumerate(columns.actions):
        if name in acks:
            rows = is_implicit_ack & (action == code)
            if literal := literal_types(model, name):
                rows &= np.array([not isinstance(value, literal) for value in values])[result]
            result[rows] = index_of(acks[name], values)
    is_interrupted, by_process = (kind == CODES[Kind.INFO]) & (pairing.ended != ABSENT), is_by_process(model)
    process = columns.process[pairing.invocation] if by_process else np.zeros(len(kind), dtype=np.int8)
    distinct, signature_codes = _distinct((action, key, argument, result, is_interrupted, process))
    actions, keys, arguments, results, optional, callers = distinct

    def of(table: Sequence[Any], codes: Iterable[int]) -> Iterator[Any]:
        return map(table.__getitem__, codes)

    if not result[is_ok].all() or {*of(columns.actions, actions)}.difference(model.actions):
        raise MalformedHistory("an operation does not fit the model")
    processes = of(columns.processes if by_process else [None], callers)
    calls = [*map(Call, of(columns.actions, actions), of(values, keys), of(values, arguments), processes)]
    if (validate := get_validate(model)) is not None:
        for call in calls:
            validate(call)
    return SignatureTable(model, map(OpSignature, calls, of(values, results), optional)), signature_codes


def _distinct(columns: Sequence[npt.NDArray[Any]]) -> tuple[Iterable[Iterable[Any]], Integers]:
    """Return the columns of the distinct rows in order of first appearance, and each row's position among them."""
    if len(columns[0]) <= SHORT_COLUMN_MAX:
        distinct, positions = number_items([*zip(*(column.tolist() for column in columns), strict=True)])
        return zip(*distinct, strict=True), positions
    rows = np.zeros(len(columns[0]), dtype=np.int64)
    for column in columns:
        size = int(column.max()) + 1
        if (int(rows.max()) + 1) * size > NEVER:
            _, rows = np.unique(rows, return_inverse=True)
        rows = rows * size + column
    _, first, row_codes = np.unique(rows, return_index=True, return_inverse=True)
    in_order, row_codes = renumber_codes(row_codes)
    return [column[first[in_order]].tolist() for column in columns], row_codes


def _split(
    pairing: Pairing, index: Integers, signature: Integers, selected: Integers, signatures: SignatureTable
) -> Iterator[Subhistory]:
    """Yield the selected operations grouped by object, in order of each object's first operation."""
    object_by_signature = [shard_of(signatures.model, each.call) for each in signatures]
    objects, codes = number_items(identities(tuple(object_by_signature)))
    groups = [selected]
    if len(objects) > 1:
        _, object_codes = renumber_codes(codes[signature[selected]])
        groups = np.split(selected[stable_argsort(object_codes)], np.bincount(object_codes).cumsum()[:-1])
    ends = np.where(pairing.ended == ABSENT, NEVER, pairing.ended)
    for object_rows in groups if len(selected) else ():
        yield Subhistory(
            object_by_signature[signature[object_rows[0]]],
            signature=signature[object_rows],
            began=pairing.began[object_rows],
            ended=ends[object_rows],
            invocation=index[pairing.invocation[object_rows]],
        )


def _validate_operation(history: History, model: Model[Any], operation: Operation) -> None:
    if operation.action not in model.actions:
        raise UsageError(
            f"the model {model_name(model)} has no action {operation.recorded_action!r}, which process {operation.process} "
            f"invokes at event {operation.invocation}; it has {', '.join(sorted(model.actions))}. "
            f"Pass --actions {operation.recorded_action}=ACTION, or {operation.recorded_action}=ignore if it changes nothing"
        )
    validate = get_validate(model)
    if validate is not None:
        try:
            validate(call_of(model, operation))
        except MalformedHistory as problem:
            raise problem.located(**history.where(operation.invocation)) from problem
    result_of(history, model, operation)


def signature_of(history: History, model: Model[Any], operation: Operation) -> OpSignature:
    """Return the signature of an operation."""
    is_interrupted = operation.is_pending and operation.ended is not None
    return OpSignature(call_of(model, operation), result_of(history, model, operation), is_interrupted)


def call_of(model: Model[Any], operation: Operation) -> Call:
    """Return the call of an operation, including its process if the model needs that."""
    process = operation.process if is_by_process(model) else None
    return Call(operation.action, operation.key, operation.argument, process)


def result_of(history: History, model: Model[Any], operation: Operation) -> Value | Missing:
    """Return an operation's result, with an implicit acknowledgment filled in, or MISSING if it is not ok."""
    if operation.outcome is not Kind.OK:
        return MISSING
    if implies_acknowledgement(model, operation):
        return acknowledgements(model)[operation.action]
    if isinstance(operation.result, Missing) and operation.completion is not None:
        raise MalformedHistory(
            f"an ok {operation.recorded_action} of process {operation.process} must have a result",
            field="value",
            hint="Write null if it found nothing, or use info if the result is unknown",
            **history.where(operation.completion),
        )
    return operation.result
