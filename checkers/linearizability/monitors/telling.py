"""Encodes a history's columns as integer columns for the monitors, without creating an object per operation."""

from __future__ import annotations

from collections.abc import Mapping
from typing import Any

import msgspec
import numpy as np
import numpy.typing as npt

from ....histories.columns import ABSENT, CODES, Codes, numbered
from ....histories.event import Kind
from ....histories.history import History
from ....histories.values import Value
from ....specs.model import ActsAs, Model, acknowledgements
from .lists import Integers, Lists, Narrow
from .operations import Deed, Told
from .values import Unfit, ValueCodes, unfit


class ToldColumns(msgspec.Struct, frozen=True, kw_only=True):
    """All operations of a history, including failed ones, as integer columns in invocation order.

    `object` is the index of each operation's object. Objects with an operation that may have taken effect come first,
    in order of their first such invocation. `ended` is -1 for a pending operation.

    Each argument and result is one integer. A value is its code (0 for null), a list is `values` plus its index in
    `lists`, and a plain number n is -1 - n.
    """

    object: Narrow
    keys: Integers
    """The code of each object's key."""
    deed: npt.NDArray[np.uint8]
    first: Narrow
    second: Narrow
    answer: Narrow
    began: Integers
    ended: Integers
    failed: npt.NDArray[np.bool_]
    values: int
    lists: Lists
    size: int
    """The capacity of each object, or 0 if it is unbounded."""
    tells: npt.NDArray[np.bool_]
    """Whether each operation returned a result that carries information."""


def columns_of(history: History, model: Model[Any], acts: ActsAs, deeds: Mapping[str, Deed]) -> ToldColumns:
    """Encode a history for a monitor.

    Raises:
        NotEncodable: The monitor does not support this history.
    """
    return _Telling(history, model, acts, deeds).columns()


class _Telling:
    def __init__(self, history: History, model: Model[Any], acts: ActsAs, deeds: Mapping[str, Deed]) -> None:
        self.events, self.pairing, self.known = history.columns, history.pairing, acknowledgements(model)
        begins, ends = self.pairing.invocation, self.pairing.completion
        self.kind = np.where(ends == ABSENT, CODES[Kind.INFO], self.events.kind[ends])
        self.is_ok = self.kind == CODES[Kind.OK]
        if np.any((self.kind == CODES[Kind.INFO]) & (self.pairing.ended != ABSENT)):
            raise Unfit  # a crash bounds when this operation can take effect
        self.action = self.events.action[begins]
        self.argument = self.events.value[begins].astype(np.int32, copy=False)
        self.result = self.events.value[ends].astype(np.int32, copy=False)
        self.values, self.size = ValueCodes(self.events.values, acts.start), acts.size
        self.deeds = {code: self._deed(code, acts, deeds) for code in np.flatnonzero(np.bincount(self.action)).tolist()}

    def _deed(self, action: int, acts: ActsAs, deeds: Mapping[str, Deed]) -> Deed:
        word = acts.words.get(self.events.actions[action])
        if word is None:
            raise Unfit
        return deeds[word]

    def columns(self) -> ToldColumns:
        count = len(self.pairing)
        first, second, answer = (np.zeros(count, dtype=np.int32) for _ in range(3))
        number, tells = np.zeros(count, dtype=np.uint8), np.zeros(count, dtype=np.bool_)
        for action, deed in sorted(self.deeds.items(), key=lambda each: each[1].answer in {Told.LIST, Told.TEXT}):
            rows = np.flatnonzero(self.action == action)
            number[rows] = deed.number
            self._give(deed, rows, first, second)
            ok = rows[self.is_ok[rows]]
            answer[ok] = self._answered(self.events.actions[action], deed, ok)
            tells[ok] = deed.answer is not Told.NOTHING
        has_failed = self.kind == CODES[Kind.FAIL]
        keys, place = _objects(self.events.key[self.pairing.invocation], has_failed)
        return ToldColumns(
            object=place,
            keys=keys,
            deed=number,
            first=self.values.placed(first),
            second=second,
            answer=self.values.placed(answer),
            began=self.pairing.began.astype(np.int64, copy=False),
            ended=self.pairing.ended.astype(np.int64, copy=False),
            failed=has_failed,
            values=self.values.count,
            lists=self.values.lists,
            size=self.size,
            tells=tells,
        )

    def _give(self, deed: Deed, rows: Integers, first: Narrow, second: Narrow) -> None:
        """Encode the arguments of these rows. Unused columns are never written, so they take no memory."""
        argument = self.argument[rows]
        if deed.argument is Told.PAIR:
            first[rows], second[rows] = self.values.pairs(argument)
        elif deed.argument is Told.RANKED:
            first[rows], second[rows] = self.values.told(Told.ELEMENT, argument), self.values.ranks(argument)
        elif deed.argument is not Told.NOTHING:
            first[rows] = self.values.told(deed.argument, argument)
        if deed.by_process:
            second[rows] = -1 - self.events.process[self.pairing.invocation[rows]]

    def _answered(self, action: str, deed: Deed, rows: Integers) -> Narrow:
        """Encode the results of these rows, replacing a bare acknowledgement with the result that it stands for."""
        result = self.result[rows]
        is_silent = result == ABSENT
        if action not in self.known:
            return self.values.told(deed.answer, result) if not is_silent.any() else unfit()
        is_silent |= result == self.argument[rows]
        found = np.full(len(rows), _acknowledged(deed.answer, self.known[action]), dtype=np.int32)
        if not is_silent.all():
            how = Told.EMPTY if deed.answer is Told.NOTHING else deed.answer  # only null is a valid result then
            found[~is_silent] = self.values.told(how, result[~is_silent])
        return found


def _objects(key: Codes, has_failed: npt.NDArray[np.bool_]) -> tuple[Integers, Narrow]:
    """Return the code of each object's key, and the object index of each operation."""
    if np.all(key == key[:1]):
        return key[:1].astype(np.int64), np.zeros(len(key), dtype=np.int32)
    by_outcome = np.argsort(has_failed, kind="stable")
    keys, numbers = numbered(key[by_outcome])
    place = np.empty(len(key), dtype=np.int32)
    place[by_outcome] = numbers
    return keys, place


def _acknowledged(told: Told, answer: Value) -> int:
    match told, answer:
        case Told.NOTHING, None:
            return 0
        case Told.YES, bool():
            return -1 - answer
    raise Unfit
