"""What a history does not hold: what its objects began with, and what others wrote to them while it was recorded.

Where no order explains the operations on an object by themselves, it is searched again, from everything that it may have
begun with. In an excerpt somebody outside may also have written, before any operation, what nobody inside writes. Values that
no answer tells apart are one, `UNSEEN`, so there are no more beginnings than values that were read.

That goes for models of cells, whose state is the value that they hold. Of others only some beginnings are tried, those that
their models suggest (`may_begin`), so that what these do not explain is open.
"""

from __future__ import annotations

from collections.abc import Callable, Hashable, Iterable, Mapping, Sequence
from typing import Any, Final

import msgspec
import numpy as np

from ...histories.event import Missing
from ...histories.values import Map, Value, identity, to_json
from ...specs.model import Call, Model, is_pure, put_by, shown_by
from ..reads_from.traced import Outside
from .engine import Searcher, budget
from .prepare import Form, Forms, Shard
from .search import Found
from .shortcuts import Widened, searched_widely
from .transitions import START

UNSEEN: Final = "a value that nobody has seen"
"""Stands for all values that an object may hold and no answer shows."""


PLAIN: Final = frozenset({type(None), bool, int, float, str, tuple, Map})
"""What states are that a sentence can name."""


class OutsideValues(msgspec.Struct, frozen=True):
    """What a cell may hold that no operation of its history has put there; values by identity.

    Attributes:
        starts: what it may have begun with.
        foreign: those of them that nobody in the history writes.
        grows: whether somebody adds to what it holds, so that any of them may be the beginning of an answer.
    """

    starts: Mapping[Hashable, Value]
    foreign: Mapping[Hashable, Value]
    grows: bool

    def before(self, model: Model[Any], call: Call, result: Value | Missing) -> list[Value]:
        """What somebody outside may have written just before an operation, as far as it makes a difference to that."""
        if self.grows:
            return list(self.foreign.values())
        wanted = dict.fromkeys(map(identity, (*_told(model, call, result), UNSEEN)))
        return [self.foreign[each] for each in wanted if each in self.foreign]


def is_cell(model: Model[Any]) -> bool:
    """Whether the state of the model is the value that it holds."""
    return bool(getattr(model, "is_cell", False))


def suggested(model: Model[Any], told: Sequence[tuple[Call, Value | Missing]]) -> list[Any]:
    """The states in which an object that is no cell may have begun, by what it was asked and answered, in order of the ends."""
    rule = getattr(model, "may_begin", None)
    return [] if rule is None else list(rule(told))


def values_of(model: Model[Any], told: Iterable[tuple[Call, Value | Missing]]) -> OutsideValues:
    """What a cell may hold that no operation has put there, by what was asked of it and answered."""
    known = list(told)
    shown: dict[Hashable, Value] = {identity(None): None}
    for call, result in known:
        for value in _told(model, call, result):
            shown.setdefault(identity(value), value)
    writes = [call for call, result in known if isinstance(result, Missing) or not is_pure(model, call, result)]
    written = {identity(value) for call in writes for value in put_by(model, call)}
    ends = {str(call.argument) for call, _ in known if call.action in getattr(model, "appends", ())} - {""}
    waiting = [value for value in shown.values() if isinstance(value, str)] if ends else []
    while waiting:
        value = waiting.pop()
        for end in ends:
            if value.endswith(end):
                written.add(identity(value))
                rest = value[: -len(end)]
                if identity(rest) not in shown:
                    shown[identity(rest)] = rest
                    waiting.append(rest)
    shown[identity(UNSEEN)] = UNSEEN
    return OutsideValues(shown, {key: value for key, value in shown.items() if key not in written}, bool(ends))


def _told(model: Model[Any], call: Call, result: Value | Missing) -> tuple[Value, ...]:
    """The values that an operation was answered, or asked for, as a cas does."""
    answers = () if isinstance(result, Missing) else shown_by(model, call, result)
    return (*answers, *call.argument) if isinstance(call.argument, tuple) else answers


class Beyond(msgspec.Struct):
    """What the search found with the help of what the history does not hold.

    Attributes:
        outside: what that may be.
        starts: for each shard that was searched again, by its place: the codes of the states that it may have begun in.
        started_as: the objects that began with something else than the model says, and with what.
        foreign: how many answers show what somebody outside wrote.
        notes: likewise, where what they began with is no value.
        doubt: why it is open whether the history is linearizable; "" where it is not.
    """

    outside: Outside = "nothing"
    starts: dict[int, Sequence[int]] = {}
    started_as: list[tuple[Value, Value]] = []
    foreign: int = 0
    notes: tuple[str, ...] = ()
    doubt: str = ""


class Wider:
    """Searches shards again that no order explains by themselves."""

    def __init__(self, forms: Forms, engine: Searcher, outside: Outside, steps_max: int | None) -> None:
        self._forms, self._engine, self._outside, self._steps_max = forms, engine, outside, steps_max
        self.beyond = Beyond(outside)

    def search(self, at: int, shard: Shard, alone: Found) -> Found:
        """What is found for the shard at that place, which is refuted by itself."""
        if not is_cell(self._forms.model):
            return self._suggested(shard, alone)
        told = [self._forms[code] for code in dict.fromkeys(shard.form.tolist())]
        values = values_of(self._forms.model, [(form.call, form.result) for form in told])
        transitions = self._engine.transitions
        starts = tuple(dict.fromkeys((*START, *map(transitions.code, values.starts.values()))))
        self.beyond.starts[at] = starts
        if self._outside == "anything":
            found = self._among_others(shard, starts, values)
            if not found.refuted:
                return found
        found = self._searched(shard, Widened("start", transitions, starts))
        if found.order is not None:
            self._note_start(shard, found, starts)
        return found

    def _suggested(self, shard: Shard, alone: Found) -> Found:
        """What is found from the beginnings that the model suggests."""
        by_end = (self._forms[form] for form in shard.form[np.argsort(shard.ended, kind="stable")].tolist())
        states = suggested(self._forms.model, [(form.call, form.result) for form in by_end])
        starts = tuple(dict.fromkeys(map(self._engine.transitions.code, states)))
        if starts:
            steps_max = budget(shard, self._steps_max)
            found = self._engine.search_by(self._engine.transitions, starts, shard, steps_max=steps_max)
            if found.order is not None:
                self._note_start(shard, found, starts)
                return found
        given = "another start" if self._outside == "start" else "operations outside of it"
        self.beyond.doubt = (
            "not applicable: the history by itself is not linearizable, and the search cannot say whether "
            f"{given} would explain it"
        )
        return msgspec.structs.replace(alone, order=())

    def _among_others(self, shard: Shard, starts: Sequence[int], values: OutsideValues) -> Found:
        """What is found where somebody outside may write; first what nobody inside writes, then whatever was read."""
        step = _Among(self._engine.transitions, self._forms, values)
        found = self._searched(shard, Widened("anything", step, starts, step.pure()))
        if found.order is not None:
            self.beyond.foreign += step.visits(found.order, shard)
        if not found.refuted or found.stuck is None:
            return found
        stuck = self._forms[int(shard.form[found.stuck])]
        again = self._by(
            _Among(self._engine.transitions, self._forms, msgspec.structs.replace(values, foreign=values.starts)),
            shard,
            starts,
        )
        if again.order is not None and not self.beyond.doubt:
            self.beyond.doubt = f"unless somebody outside of this history wrote {self._seen(stuck)} again, no order explains these operations"
        return again

    def _searched(self, shard: Shard, widened: Widened) -> Found:
        return searched_widely(shard, self._forms, self._engine, budget(shard, self._steps_max), widened)

    def _by(self, step: _Among, shard: Shard, starts: Sequence[int]) -> Found:
        steps_max = budget(shard, self._steps_max)
        return self._engine.search_by(step, starts, shard, steps_max=steps_max, pure=step.pure())

    def _seen(self, form: Form) -> str:
        seen = () if isinstance(form.result, Missing) else shown_by(self._forms.model, form.call, form.result)
        return to_json(seen[0]) if seen else "what was there before"

    def _note_start(self, shard: Shard, found: Found, starts: Sequence[int]) -> None:
        """Find out from which start the order goes; a wrong one mostly fails at the first operation."""
        transitions = self._engine.transitions
        forms = [] if found.order is None else shard.form[list(found.order)].tolist()
        for start in starts:
            states = {start}
            for form in forms:
                states = {after for state in states for after in transitions(state, form)}
                if not states:
                    break
            if states:
                held = transitions.state(start)
                if type(held) not in PLAIN:
                    self.beyond.notes = ("it is taken to have begun in another state than the model says",)
                elif start not in START and held is not UNSEEN:
                    self.beyond.started_as.append((shard.name, held))
                return


class _Among:
    """The transitions of an object that somebody outside writes to as well."""

    def __init__(self, transitions: Callable[[int, int], tuple[int, ...]], forms: Forms, values: OutsideValues) -> None:
        self._transitions: Any = transitions
        self._forms, self._values = forms, values
        self._entered: dict[int, tuple[int, ...]] = {}

    def __call__(self, state: int, form: int) -> tuple[int, ...]:
        """Every state that may follow, whether or not somebody outside wrote before it."""
        return tuple(dict.fromkeys((*self._transitions(state, form), *self.entered(form))))

    def entered(self, form: int) -> tuple[int, ...]:
        """The states that an operation leads to just after somebody outside wrote."""
        found = self._entered.get(form)
        if found is None:
            told = self._forms[form]
            before = self._values.before(self._forms.model, told.call, told.result)
            codes = [self._transitions.code(value) for value in before]
            found = tuple(dict.fromkeys(after for code in codes for after in self._transitions(code, form)))
            self._entered[form] = found
        return found

    def pure(self) -> list[bool]:
        """Which forms change no state in which they are possible, even so."""
        return [pure and not self.entered(form) for form, pure in enumerate(self._forms.pure)]

    def visits(self, order: Iterable[int], shard: Shard) -> int:
        """How many operations of this order need somebody outside."""
        states, visits = set(START), 0
        for form in shard.form[list(order)].tolist():
            after = {after for state in states for after in self._transitions(state, form)}
            visits += not after
            states = after or set(self.entered(form))
        return visits
