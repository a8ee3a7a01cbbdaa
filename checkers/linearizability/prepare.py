"""From a history to what the search works on: operations as numbers, shard by shard."""

from __future__ import annotations

from collections.abc import Iterable, Iterator, Sequence
from dataclasses import dataclass
from functools import cached_property
from typing import Any, Final

import msgspec
import numpy as np
import numpy.typing as npt

from ...histories.columns import ABSENT, CODES, Table, numbered, sorted_by
from ...histories.errors import MalformedHistory, UsageError
from ...histories.event import MISSING, Kind, Missing, Operation, repeats
from ...histories.history import History
from ...histories.pairing import Pairing
from ...histories.values import Value, identities
from ...specs.model import Call, Model, Shift, acknowledgements, is_pure, is_shipped, member, model_name, shard_of
from .monitors.values import place_of

NEVER: Final = 2**63 - 1
"""Where a pending operation ends."""

SUMS_MAX: Final = 32
"""The states of an object of more sums are kept where their bytes are counted."""

Integers = npt.NDArray[np.int64]


class Form(msgspec.Struct, frozen=True, gc=False):
    """What was asked and what came of it; two operations of one form are interchangeable.

    Attributes:
        call: what was asked.
        result: the answer; MISSING while pending, which is any answer.
        optional: whether it may as well have taken no effect, and nobody looks at its answer. So it is with one
            that a crash cut off, and with one that may have come before the point where a search starts.
    """

    call: Call
    result: Value | Missing
    optional: bool = False


BARRIER: Final = Form(Call(""), MISSING)
"""An operation that is never possible; what a search meets before it is what can happen before it."""


class Forms:
    """The distinct forms of a history, numbered in the order in which they are met."""

    def __init__(self, model: Model[Any], distinct: Iterable[Form] = ()) -> None:
        self.model, self._forms = model, [*distinct]
        rule = getattr(model, "is_pure", lambda *_: False)
        self.pure = [form.result is not MISSING and bool(rule(form.call, form.result)) for form in self._forms]
        self._sums: list[tuple[list[Shift], bool, bool]] = []

    @cached_property
    def _codes(self) -> dict[Any, int]:
        return {_key(form): code for code, form in enumerate(self._forms)}

    def __len__(self) -> int:
        return len(self._forms)

    def __getitem__(self, code: int) -> Form:
        return self._forms[code]

    def __iter__(self) -> Iterator[Form]:
        return iter(self._forms)

    def code(self, form: Form) -> int:
        """The number of a form."""
        code = self._codes.setdefault(_key(form), len(self._forms))
        if code == len(self._forms):
            self._forms.append(form)
            self.pure.append(not isinstance(form.result, Missing) and is_pure(self.model, form.call, form.result))
        return code

    def as_sums(self) -> tuple[list[tuple[list[Shift], bool, bool]], int] | None:
        """Of each form its shifts, whether it has any answer, and whether it is optional; and how many sums there are."""
        shifts, new = member(self.model, "shifts"), self._forms[len(self._sums) :]
        if shifts is None or not is_told_whole(self.model, new):
            return None
        self._sums += [([*shifts(form.call, form.result)], form.result is MISSING, form.optional) for form in new]
        count = max(len(member(self.model, "sums")), 1)
        return (self._sums, count) if count <= SUMS_MAX else None

    def pending(self, code: int) -> int:
        """The same call, with an unknown outcome."""
        return self.code(Form(self._forms[code].call, MISSING))

    def optional(self, code: int) -> int:
        """The same call, of which nobody knows or cares whether it took effect."""
        return self.code(Form(self._forms[code].call, MISSING, optional=True))


def _key(form: Form) -> tuple[Any, ...]:
    call = form.call
    return call.action, identities((call.key, call.argument, form.result)), call.process, form.optional, form is BARRIER


def is_told_whole(model: Model[Any], forms: Iterable[Form]) -> bool:
    """Whether the touches, shifts or row of a model say all that it does. They take each acknowledgement for a usual one."""
    known = acknowledgements(model)
    told = {(form.call.action, type(form.result)) for form in forms if form.result is not MISSING}
    usual = hasattr(model, "accepts") or all(kind is type(known[action]) for action, kind in told if action in known)
    return usual and is_shipped(model) and getattr(model, "tells_all", True)


@dataclass(frozen=True, slots=True)
class Shard:
    """The operations of one independent object in the order in which they began; those that failed are left out.

    Attributes:
        name: the object.
        form: the code of each operation's form.
        began, ended: their places in real-time order; NEVER where pending. No two places are the same.
        invocation: the index of the event that began each.
    """

    name: Value
    form: Integers
    began: Integers
    ended: Integers
    invocation: Integers

    def __len__(self) -> int:
        return len(self.form)

    def places(self, invocations: Integers) -> Integers:
        """Where the operations stand that these events began."""
        in_order = np.argsort(self.invocation, kind="stable")
        return in_order[np.searchsorted(self.invocation, invocations, sorter=in_order)]

    def only(self, chosen: Any) -> Shard:
        """The chosen operations alone: a mask, or their places in ascending order."""
        return Shard(self.name, self.form[chosen], self.began[chosen], self.ended[chosen], self.invocation[chosen])

    def is_order(self, places: Integers, *, optional: Any = False) -> bool:
        """Whether these keep real time, and are none twice, and every complete one that is not `optional`."""
        often = np.bincount(places, minlength=len(self))
        is_late = self.ended[places] < np.maximum.accumulate(self.began[places])
        return not (
            is_late.any() or np.any((often > 1) | ((often == 0) & (self.ended != NEVER) & np.logical_not(optional)))
        )

    @property
    def pending(self) -> int:
        """How many of them have no known outcome."""
        return int(np.count_nonzero(self.ended == NEVER))


@dataclass(frozen=True, slots=True)
class Prepared:
    """A history, held against a model.

    Attributes:
        model: the model, with what the header says about the start.
        forms: what its operations ask and answer.
        shards: the independent parts, in the order of their first operation.
        failed: how many operations were left out because they certainly took no effect.
    """

    model: Model[Any]
    forms: Forms
    shards: tuple[Shard, ...]
    failed: int


def judged(history: History) -> History:
    """The history that there is to judge: reads of null are no part of it where its header says that they saw nothing."""
    return history.without(history.nil_reads) if history.header.nil_read == "unknown" else history


def prepare(history: History, model: Model[Any]) -> Prepared:
    """The operations of clients as the search wants them.

    Raises:
        UsageError: an action that the model does not understand.
        MalformedHistory: an argument that the action does not take, an operation that must say its result and does not; or
            no history at all.
    """
    columns, pairing = history.columns, history.pairing
    if not len(pairing):
        return Prepared(model, Forms(model), (), 0)
    kind = np.where(pairing.completion == ABSENT, CODES[Kind.INFO], columns.kind[pairing.completion])
    try:
        forms, form = _forms_of(history, model, kind)
    except MalformedHistory:
        for operation in history.operations:
            _must_fit(history, model, operation)
        raise
    kept = np.flatnonzero(kind != CODES[Kind.FAIL])
    shards = _shards(pairing, columns.index, form, kept, forms)
    return Prepared(model, forms, tuple(shards), failed=len(form) - len(kept))


def _forms_of(history: History, model: Model[Any], kind: Integers) -> tuple[Forms, Integers]:
    """The forms, and the code of that of each operation. Objects are made for distinct ones only.

    Raises:
        MalformedHistory: some operation does not fit the model; `_must_fit` tells which.
    """
    columns, pairing, known = history.columns, history.pairing, acknowledgements(model)
    is_ok, action = kind == CODES[Kind.OK], columns.action[pairing.invocation]
    answered = np.where(is_ok, columns.value[pairing.completion], ABSENT)
    told = np.concatenate(([ABSENT], columns.key[pairing.invocation], columns.value[pairing.invocation], answered))
    used, codes = numbered(told)  # a part of a history has the values of the whole
    values = [MISSING, *map(columns.values.__getitem__, used[1:].tolist()), None, *known.values()]
    key, argument, result = np.split(codes[1:], 3)
    key[key == 0] = argument[argument == 0] = place_of(None, values)
    is_silent = is_ok & ((result == 0) | (result == argument))
    for code, name in enumerate(columns.actions):
        if name in known:
            result[is_silent & (action == code)] = place_of(known[name], values)
    is_cut_off, by_process = (kind == CODES[Kind.INFO]) & (pairing.ended != ABSENT), getattr(model, "by_process", False)
    process = columns.process[pairing.invocation] if by_process else np.zeros_like(kind)
    first, which = _distinct((action, key, argument, result, is_cut_off, process))

    def of(table: Sequence[Any], codes: Any) -> Iterator[Any]:
        return map(table.__getitem__, codes[first].tolist())

    if np.any(is_ok & (result == 0)) or {*of(columns.actions, action)}.difference(model.actions):
        raise MalformedHistory("an operation does not fit the model")
    processes = of(columns.processes if by_process else [None], process)
    calls = [*map(Call, of(columns.actions, action), of(values, key), of(values, argument), processes)]
    if (examine := getattr(model, "examine", None)) is not None:
        for call in calls:
            examine(call)
    return Forms(model, map(Form, calls, of(values, result), is_cut_off[first].tolist())), which


def _distinct(told: Sequence[npt.NDArray[Any]]) -> tuple[Integers, Integers]:
    """Where each distinct row of these columns is met first, in that order; and for every row, which of them it is."""
    rows = np.zeros(len(told[0]), dtype=np.int64)
    for column in told:
        size = int(column.max()) + 1
        if (int(rows.max()) + 1) * size > NEVER:
            _, rows = np.unique(rows, return_inverse=True)
        rows = rows * size + column
    _, first, which = np.unique(rows, return_index=True, return_inverse=True)
    in_order, which = numbered(which)
    return first[in_order], which


def _shards(pairing: Pairing, index: Integers, form: Integers, kept: Integers, forms: Forms) -> Iterator[Shard]:
    """The operations that are kept, object by object, objects in the order of their first operation."""
    shard_by_form = [shard_of(forms.model, each.call) for each in forms]
    first, which = numbered(Table().codes(shard_by_form)[form[kept]])
    rows = kept[sorted_by(which)]
    ends = np.where(pairing.ended == ABSENT, NEVER, pairing.ended)
    bounds = np.cumsum(np.bincount(which, minlength=len(first)))[:-1]
    for mine in np.split(rows, bounds) if len(rows) else ():
        yield Shard(
            shard_by_form[form[mine[0]]],
            form=form[mine],
            began=pairing.began[mine],
            ended=ends[mine],
            invocation=index[pairing.invocation[mine]],
        )


def _must_fit(history: History, model: Model[Any], operation: Operation) -> None:
    if operation.action not in model.actions:
        raise UsageError(
            f"the model {model_name(model)} has no action {operation.action!r}, which process {operation.process} "
            f"invokes at event {operation.invocation}; it has {', '.join(sorted(model.actions))}"
        )
    examine = getattr(model, "examine", None)
    if examine is not None:
        try:
            examine(call_of(model, operation))
        except MalformedHistory as problem:
            raise problem.located(**history.where(operation.invocation)) from problem
    answer_of(history, model, operation)


def form_of(history: History, model: Model[Any], operation: Operation) -> Form:
    """What an operation asked and answered."""
    is_cut_off = operation.is_pending and operation.ended is not None
    return Form(call_of(model, operation), answer_of(history, model, operation), is_cut_off)


def call_of(model: Model[Any], operation: Operation) -> Call:
    """What an operation asked, as the model wants to hear it."""
    process = operation.process if getattr(model, "by_process", False) else None
    return Call(operation.action, operation.key, operation.argument, process)


def answer_of(history: History, model: Model[Any], operation: Operation) -> Value | Missing:
    """What an operation answered, an acknowledgement included; MISSING unless it is ok."""
    if operation.outcome is not Kind.OK:
        return MISSING
    known = acknowledgements(model)
    if operation.action in known and repeats(operation):
        return known[operation.action]
    if isinstance(operation.result, Missing) and operation.completion is not None:
        raise MalformedHistory(
            f"an ok {operation.action} of process {operation.process} must say what it answered",
            field="value",
            hint="Write null where it found nothing, or info where the answer is not known",
            **history.where(operation.completion),
        )
    return operation.result
