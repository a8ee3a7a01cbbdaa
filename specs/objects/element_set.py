"""A set whose elements come and go."""

from __future__ import annotations

from collections.abc import Iterator, Mapping
from functools import cached_property
from typing import ClassVar, Final, TypeAlias

import msgspec
import numpy as np

from ...histories.columns import ABSENT
from ...histories.event import MISSING, Missing
from ...histories.history import History
from ...histories.values import Value, freeze, to_json
from ..model import NEVER_SO, ActsAs, Call, Touch

Elements: TypeAlias = frozenset[str]
"""As JSON, so that 1 and true are two elements."""

TOUCHED_MAX: Final = 64
"""Of so many elements that come and go a read tells that they are away; of more, that would be longer than the history."""


class ElementSet:
    """Sets by key: `add` and `remove` change one element, `contains` looks for one, and `read` answers with all in any order.

    Args:
        initial: the elements at first; MISSING and null mean none, unless the header of a history says otherwise.
        tells: whether `add` and `remove` answer whether they changed anything; else what they answer says nothing.
    """

    name: ClassVar = "set"
    actions: ClassVar = frozenset({"add", "contains", "remove", "read"})
    steps_tell: ClassVar = True
    acknowledgements: ClassVar[Mapping[str, Value]] = {"add": None, "remove": None}

    def __init__(self, initial: Value | Missing = MISSING, *, tells: bool = False) -> None:
        self._initial, self._tells, self._apart = initial, tells, False
        self._coming: list[str] | None = None

    def starting(self, value: Value) -> ElementSet:
        """The same set, with these elements at first unless it was told which."""
        return ElementSet(value, tells=self._tells) if isinstance(self._initial, Missing) else self

    def knowing(self, history: History) -> ElementSet:
        """The same set; where nobody reads all of it, each element is an object of its own."""
        found = ElementSet(self._initial, tells=self._tells)
        found._apart = not history.columns.does({"read"}).any()
        columns = history.columns
        added = np.flatnonzero(np.bincount(columns.value[columns.does({"add"})] - ABSENT)) + ABSENT
        if found._apart or len(added) <= TOUCHED_MAX:
            named = (
                () if found._apart else (None if code == ABSENT else columns.values[code] for code in added.tolist())
            )
            found._coming = sorted({*map(to_json, named), *self.initial()})
        return found

    def shard(self, call: Call) -> Value:
        """Nothing that is done to one element shows in another, but to whoever reads them all."""
        return (call.key, call.argument) if self._apart else call.key

    @property
    def acts_as(self) -> ActsAs | None:
        """It only grows where nobody removes anything."""
        is_simple = not self._tells and not self._apart and not self.initial()
        return ActsAs("growing-set", {"add": "add", "read": "look"}) if is_simple else None

    def initial(self) -> Elements:
        """What is in it before anything happened."""
        return frozenset(map(to_json, self._initial)) if isinstance(self._initial, tuple) else frozenset()

    def step(self, state: Elements, call: Call) -> Iterator[tuple[Elements, Value]]:
        """The set afterwards, and the answer."""
        element = to_json(call.argument)
        match call.action:
            case "add":
                yield state | {element}, element not in state
            case "remove":
                yield state - {element}, element in state
            case "contains":
                yield state, element in state
            case "read":
                yield state, tuple(freeze(msgspec.json.decode(each)) for each in sorted(state))

    def accepts(self, state: Elements, call: Call, result: Value | Missing) -> Iterator[Elements]:
        """The set afterwards, if it may have answered so."""
        if call.action == "read":
            shown = result if isinstance(result, tuple) else ()
            elements = frozenset(map(to_json, shown))
            if isinstance(result, Missing) or (elements == state and len(elements) == len(shown)):
                yield state
            return
        for after, answer in self.step(state, call):
            says = call.action == "contains" or (self._tells and isinstance(result, bool))
            if isinstance(result, Missing) or not says or answer is result:
                yield after

    def is_pure(self, call: Call, result: Value) -> bool:
        """Whoever looks changes nothing, and neither does an update that says so."""
        return call.action in {"contains", "read"} or (self._tells and result is False)

    def shows(self, call: Call, result: Value) -> tuple[Value, ...]:
        """The elements that an answer shows."""
        if call.action == "read":
            return result if isinstance(result, tuple) else ()
        return (call.argument,) if call.action == "contains" and result is True else ()

    def puts(self, call: Call) -> tuple[Value, ...]:
        """What an addition puts in."""
        return (call.argument,) if call.action == "add" else ()

    @property
    def tells_all(self) -> bool:
        """Whether a read touches the elements that are away, too."""
        return self._coming is not None

    @cached_property
    def _began(self) -> Elements:
        return self.initial()

    def touches(self, call: Call, result: Value | Missing) -> Iterator[Touch]:
        """Each element is a cell: null while it is there or away as at first, and else 1."""

        def held(element: str, is_there: object) -> Value:
            return None if is_there is (element in self._began) else 1

        element, adds = to_json(call.argument), call.action == "add"
        if call.action in self.acknowledgements:
            says = self._tells and isinstance(result, bool)
            yield Touch(element, held(element, result is not adds) if says else MISSING, held(element, adds))
        elif call.action == "contains" and result is not MISSING:
            yield Touch(element, held(element, result)) if isinstance(result, bool) else NEVER_SO
        elif not isinstance(result, Missing):
            shown = dict.fromkeys(map(to_json, self.shows(call, result)), True)
            if len(shown) < len(self.shows(call, result)):
                yield NEVER_SO
            for each, is_there in (dict.fromkeys(self._coming or (), False) | shown).items():
                yield Touch(each, held(each, is_there))

    def leaves(self, call: Call, result: Value) -> Iterator[Elements]:
        """A read tells all elements."""
        if call.action == "read" and isinstance(result, tuple):
            yield frozenset(map(to_json, result))

    def explain(self, state: Elements, call: Call) -> str:
        """Whether the element is there, in words."""
        there = "holds" if to_json(call.argument) in state else "does not hold"
        return f"the set {there} {to_json(call.argument)}"
