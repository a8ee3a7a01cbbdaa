"""The model of a set with additions and removals."""

from __future__ import annotations

from collections.abc import Iterator, Mapping
from copy import copy
from functools import cached_property
from typing import Any, ClassVar, Final, TypeAlias

import msgspec
import numpy as np

from ...histories.columnar.columns import ABSENT
from ...histories.event import MISSING, Missing
from ...histories.history import History
from ...histories.values import Map, Value, freeze, normalize_numbers, to_json
from ..anomaly_scripts import AnomalyScript, stale_read
from ..model import IMPOSSIBLE_TOUCH, ActsAs, Call, Touch
from .base import BuiltinModel, CallMix, with_number

Elements: TypeAlias = frozenset[str]
"""The elements of a set as JSON text, so that 1 and true are distinct."""

TOUCHED_MAX: Final = 64
"""The most distinct elements for which a read also touches the absent ones. With more, the touches would outgrow the history."""


def _random_call(bits: int, key: Value, _number: int, _state: Any) -> Call:
    if bits & 63 == 63:
        return Call("read", key)
    return Call(("add", "contains", "remove", "add")[bits & 3], key, bits >> 2 & 15)


def _may_be_set(result: Value | Missing) -> bool:
    """Return whether a read's result can list a set. An empty one may be empty text, or `{}`, as Lua encodes it."""
    return isinstance(result, tuple | Missing | None) or (isinstance(result, str | Map) and not result)


class ElementSet(BuiltinModel):
    """One set per key: `add`, `remove` and `contains` take one element, and `read` returns all elements in any order.

    A read may return null, `""` or `{}` for an empty set.

    Args:
        initial: The initial elements. Default: from the history's header, or none.
        reports_changes: Whether `add` and `remove` return whether they changed the set. If not, their results are ignored.
    """

    name: ClassVar = "set"
    actions: ClassVar = frozenset({"add", "contains", "remove", "read"})
    steps_tell: ClassVar = True
    acknowledgements: ClassVar[Mapping[str, Value]] = {"add": None, "remove": None}
    workload: ClassVar[str] = "set"
    call_mix: ClassVar = CallMix(random_call=_random_call, read="read", change=with_number("add"))
    anomalies: ClassVar[Mapping[str, AnomalyScript]] = {"stale-read": stale_read}

    def __init__(self, initial: Value | Missing = MISSING, *, reports_changes: bool = False) -> None:
        self._initial, self._reports_changes, self._is_per_element = normalize_numbers(initial), reports_changes, False
        self._all_elements: list[str] | None = None

    def with_initial(self, value: Value) -> ElementSet:
        return self._with(_initial=normalize_numbers(value)) if isinstance(self._initial, Missing) else self

    def reporting_changes(self) -> ElementSet:
        """Return the same set, in which `add` and `remove` return whether they changed it."""
        return self._with(_reports_changes=True)

    def _with(self, **attributes: Any) -> ElementSet:
        """Return a modified copy that is set up for no history. It keeps the rules of a subclass."""
        model = copy(self)
        vars(model).update({"_is_per_element": False, "_all_elements": None} | attributes)
        vars(model).pop("_initial_state", None)
        return model

    def for_history(self, history: History) -> ElementSet:
        """Treat each element as an independent object if the history never reads the whole set."""
        if type(self).step is not ElementSet.step or type(self).accepts is not ElementSet.accepts:
            return self  # the rules of a subclass may relate the elements
        columns = history.columns
        if not columns.has_action({"read"}).any():
            return self._with(_is_per_element=True, _all_elements=sorted(self.initial()))
        added = np.flatnonzero(np.bincount(columns.value[columns.has_action({"add"})] - ABSENT)) + ABSENT
        if len(added) > TOUCHED_MAX:
            return self._with()
        elements = (None if code == ABSENT else columns.values[code] for code in added.tolist())
        return self._with(_all_elements=sorted({*map(to_json, elements), *self.initial()}))

    def shard(self, call: Call) -> Value:
        return (call.key, call.argument) if self._is_per_element else call.key

    @property
    def acts_as(self) -> ActsAs | None:
        is_simple = not self._reports_changes and not self._is_per_element and not self.initial()
        return ActsAs("growing-set", {"add": "add", "read": "look"}) if is_simple else None

    @property
    def reports_changes(self) -> bool:
        """Whether the results of `add` and `remove` are checked."""
        return self._reports_changes

    def initial(self) -> Elements:
        return frozenset(map(to_json, self._initial)) if isinstance(self._initial, tuple) else frozenset()

    def step(self, state: Elements, call: Call) -> Iterator[tuple[Elements, Value]]:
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
        if call.action == "read":
            if not _may_be_set(result):
                return
            returned = result if isinstance(result, tuple) else ()
            elements = frozenset(map(to_json, returned))
            if isinstance(result, Missing) or (elements == state and len(elements) == len(returned)):
                yield state
            return
        for after, expected in self.step(state, call):
            is_reported = call.action == "contains" or (self._reports_changes and isinstance(result, bool))
            if isinstance(result, Missing) or not is_reported or expected is result:
                yield after

    def is_pure(self, call: Call, result: Value) -> bool:
        return call.action in {"contains", "read"} or (self._reports_changes and result is False)

    def shows(self, call: Call, result: Value) -> tuple[Value, ...]:
        if call.action == "read":
            return result if isinstance(result, tuple) else ()
        return (call.argument,) if call.action == "contains" and result is True else ()

    def puts(self, call: Call) -> tuple[Value, ...]:
        return (call.argument,) if call.action == "add" else ()

    @property
    def tells_all(self) -> bool:
        """Whether a read also touches the absent elements."""
        return self._all_elements is not None

    @cached_property
    def _initial_state(self) -> Elements:
        return self.initial()

    def touches(self, call: Call, result: Value | Missing) -> Iterator[Touch]:
        """Treat each element as a register that holds null while its membership is as it was initially, and 1 otherwise."""

        def register_value(element: str, is_member: object) -> Value:
            return None if is_member is (element in self._initial_state) else 1

        element, adds = to_json(call.argument), call.action == "add"
        if call.action in self.acknowledgements:
            is_reported = self._reports_changes and isinstance(result, bool)
            yield Touch(
                element,
                register_value(element, result is not adds) if is_reported else MISSING,
                register_value(element, adds),
            )
        elif call.action == "contains" and result is not MISSING:
            yield Touch(element, register_value(element, result)) if isinstance(result, bool) else IMPOSSIBLE_TOUCH
        elif not _may_be_set(result):
            yield IMPOSSIBLE_TOUCH
        elif not isinstance(result, Missing):
            returned = dict.fromkeys(map(to_json, self.shows(call, result)), True)
            if len(returned) < len(self.shows(call, result)):
                yield IMPOSSIBLE_TOUCH
            for each, is_member in (dict.fromkeys(self._all_elements or (), False) | returned).items():
                yield Touch(each, register_value(each, is_member))

    def state_after(self, call: Call, result: Value) -> Iterator[Elements]:
        if call.action == "read" and isinstance(result, tuple):
            yield frozenset(map(to_json, result))

    def explain(self, state: Elements, call: Call) -> str:
        there = "holds" if to_json(call.argument) in state else "does not hold"
        return f"the set {there} {to_json(call.argument)}"
