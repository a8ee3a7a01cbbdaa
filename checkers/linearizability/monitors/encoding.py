"""Encodes a history's columns as integer columns for the monitors, without creating an object per operation."""

from __future__ import annotations

from collections.abc import Mapping
from typing import Any

import msgspec
import numpy as np
import numpy.typing as npt

from ....histories.columnar.columns import ABSENT, CODES, Codes, renumber_codes
from ....histories.event import Kind
from ....histories.history import History
from ....histories.values import Value
from ....specs.model import ActsAs, Model, acknowledgements
from .lists import Integers, Lists, Narrow
from .operations import Encoding, OpKind
from .values import NotEncodable, ValueCodes, reject


class EncodedHistory(msgspec.Struct, frozen=True, kw_only=True):
    """All operations of a history, including failed ones, as integer columns in invocation order.

    `object` is the index of each operation's object. Objects with an operation that may have taken effect come first,
    in order of their first such invocation. `ended` is -1 for a pending operation.

    Each argument and result is one integer. A value is its code (0 for null), a list is `values` plus its index in
    `lists`, and a plain number n is -1 - n.
    """

    object: Narrow
    keys: Integers
    """The code of each object's key."""
    kind: npt.NDArray[np.uint8]
    first: Narrow
    second: Narrow
    result: Narrow
    began: Integers
    ended: Integers
    failed: npt.NDArray[np.bool_]
    values: int
    lists: Lists
    size: int
    """The capacity of each object, or 0 if it is unbounded."""
    is_informative: npt.NDArray[np.bool_]
    """Whether each operation returned a result that carries information."""


def encode_history(history: History, model: Model[Any], acts: ActsAs, kinds: Mapping[str, OpKind]) -> EncodedHistory:
    """Encode a history for a monitor.

    Raises:
        NotEncodable: The monitor does not support this history.
    """
    return _Encoder(history, model, acts, kinds).columns()


class _Encoder:
    def __init__(self, history: History, model: Model[Any], acts: ActsAs, kinds: Mapping[str, OpKind]) -> None:
        self.events, self.pairing, self.acks = history.columns, history.pairing, acknowledgements(model)
        begins, ends = self.pairing.invocation, self.pairing.completion
        self.outcome = np.where(ends == ABSENT, CODES[Kind.INFO], self.events.kind[ends])
        self.is_ok = self.outcome == CODES[Kind.OK]
        if ((self.outcome == CODES[Kind.INFO]) & (self.pairing.ended != ABSENT)).any():
            raise NotEncodable  # a crash bounds when this operation can take effect
        self.action = self.events.action[begins]
        self.argument = self.events.value[begins].astype(np.int32, copy=False)
        self.raw_result = self.events.value[ends].astype(np.int32, copy=False)
        self.values, self.size = ValueCodes(self.events.values, acts.start), acts.size
        self.kinds = {
            code: self._op_kind(code, acts, kinds) for code in np.flatnonzero(np.bincount(self.action)).tolist()
        }

    def _op_kind(self, action: int, acts: ActsAs, kinds: Mapping[str, OpKind]) -> OpKind:
        name = acts.words.get(self.events.actions[action])
        if name is None:
            raise NotEncodable
        return kinds[name]

    def columns(self) -> EncodedHistory:
        count = len(self.pairing)
        first, second, result = (np.zeros(count, dtype=np.int32) for _ in range(3))
        number, informative = np.zeros(count, dtype=np.uint8), np.zeros(count, dtype=np.bool_)
        for action, kind in sorted(
            self.kinds.items(), key=lambda each: each[1].result in {Encoding.LIST, Encoding.TEXT}
        ):
            (rows,) = (self.action == action).nonzero()
            number[rows] = kind.number
            self._encode_arguments(kind, rows, first, second)
            ok = rows[self.is_ok[rows]]
            result[ok] = self._encode_results(self.events.actions[action], kind, ok)
            informative[ok] = kind.result is not Encoding.NOTHING
        has_failed = self.outcome == CODES[Kind.FAIL]
        keys, object_index = _objects(self.events.key[self.pairing.invocation], has_failed)
        return EncodedHistory(
            object=object_index,
            keys=keys,
            kind=number,
            first=self.values.rebase_lists(first),
            second=second,
            result=self.values.rebase_lists(result),
            began=self.pairing.began.astype(np.int64, copy=False),
            ended=self.pairing.ended.astype(np.int64, copy=False),
            failed=has_failed,
            values=self.values.count,
            lists=self.values.lists,
            size=self.size,
            is_informative=informative,
        )

    def _encode_arguments(self, kind: OpKind, rows: Integers, first: Narrow, second: Narrow) -> None:
        """Encode the arguments of these rows. Unused columns are never written, so they take no memory."""
        argument = self.argument[rows]
        if kind.argument is Encoding.PAIR:
            first[rows], second[rows] = self.values.pairs(argument)
        elif kind.argument is Encoding.RANKED:
            first[rows], second[rows] = self.values.encode(Encoding.ELEMENT, argument), self.values.ranks(argument)
        elif kind.argument is not Encoding.NOTHING:
            first[rows] = self.values.encode(kind.argument, argument)
        if kind.by_process:
            second[rows] = -1 - self.events.process[self.pairing.invocation[rows]]

    def _encode_results(self, action: str, kind: OpKind, rows: Integers) -> Narrow:
        """Encode the results of these rows, replacing a bare acknowledgement with the result that it stands for."""
        raw_result = self.raw_result[rows]
        is_implicit_ack = raw_result == ABSENT
        if action not in self.acks:
            return self.values.encode(kind.result, raw_result) if not is_implicit_ack.any() else reject()
        is_echo = raw_result == self.argument[rows]
        if self.acks[action] is True and any(
            self.events.values[each] is False for each in set(raw_result[is_echo & ~is_implicit_ack].tolist())
        ):
            raise NotEncodable  # false is a refusal, although it equals the argument
        is_implicit_ack |= is_echo
        encoded = np.full(len(rows), _encode_acknowledgment(kind.result, self.acks[action]), dtype=np.int32)
        if not is_implicit_ack.all():
            # An operation without a result may only return null.
            encoding = Encoding.EMPTY if kind.result is Encoding.NOTHING else kind.result
            encoded[~is_implicit_ack] = self.values.encode(encoding, raw_result[~is_implicit_ack])
        return encoded


def _objects(key: Codes, has_failed: npt.NDArray[np.bool_]) -> tuple[Integers, Narrow]:
    """Return the code of each object's key, and the object index of each operation."""
    if (key == key[:1]).all():
        return key[:1].astype(np.int64), np.zeros(len(key), dtype=np.int32)
    by_outcome = np.argsort(has_failed, kind="stable")
    keys, numbers = renumber_codes(key[by_outcome])
    object_index = np.empty(len(key), dtype=np.int32)
    object_index[by_outcome] = numbers
    return keys, object_index


def _encode_acknowledgment(encoding: Encoding, result: Value) -> int:
    match encoding, result:
        case Encoding.NOTHING, None:
            return 0
        case Encoding.BOOLEAN, bool():
            return -1 - result
    raise NotEncodable
