"""Finds the action and the arguments of a step that another tool has written.

There are three places for them. A later one overrides an earlier one: the label in the file, variables in which the
specification records its last step, and a user's function of the two states.
"""

from __future__ import annotations

import re
from collections import Counter
from collections.abc import Callable, Collection, Iterable, Mapping, Sequence
from typing import Any, Final, NamedTuple

import msgspec

from ....histories.coverage import CoverageEntry
from ....histories.errors import UsageError, no_such
from ....specs.formats.values import FrozenMap
from ....usercode.blame import blaming

__all__ = ["DEFAULT_LABEL_OPTIONS", "Label", "LabelOptions", "Labeler", "by_position", "short_names"]

ACTION_FIELDS: Final = ("action", "name", "type", "kind", "op", "tag")
"""The fields in which a record may name its action."""

ARGUMENT_FIELDS: Final = frozenset({"args", "arguments", "params", "parameters"})
"""The fields in which a record may hold all arguments."""

_NO_ARGUMENTS: Final = FrozenMap()
_QUALIFIER: Final = re.compile(r".*(::|!)")


class LabelOptions(msgspec.Struct, frozen=True, kw_only=True):
    """Where to find the actions and arguments that a trace or graph does not label.

    A variable may be given with a field, as in `last.op`. What these options name is not compared.

    Attributes:
        action_variable: The variable that records the last action: as a string, or with its arguments as a variant,
            as a tuple that starts with the name, or as a record with a field such as `action`.
        arguments_variable: The variable that records the last arguments: as a record, a tuple or a single value.
        function: A function of the action (None if it is unknown), the state before and the state after. It returns
            the arguments as a dict, an action's name, a pair of both, or None to change nothing.
    """

    action_variable: str | None = None
    arguments_variable: str | None = None
    function: Callable[[Any, Mapping[str, Any], Mapping[str, Any]], Any] | None = None


DEFAULT_LABEL_OPTIONS: Final = LabelOptions()


class Label(NamedTuple):
    """An action, which is empty if it is unknown, and its arguments."""

    action: str = ""
    arguments: FrozenMap = _NO_ARGUMENTS


def by_position(values: Sequence[Any]) -> FrozenMap:
    """Name arguments of which only the order is known: `arg1`, `arg2` and so on."""
    return FrozenMap((f"arg{position}", value) for position, value in enumerate(values, 1))


def short_names(names: Collection[str]) -> dict[str, str]:
    """Map each name to itself without modules, as in `bank::total` or `Bank!Deposit`, unless that is ambiguous."""
    short = {name: _QUALIFIER.sub("", name) for name in names}
    counts = Counter(short.values())
    return {name: each if counts[each] == 1 else name for name, each in short.items()}


class Labeler:
    """Applies `LabelOptions` to the states of one file, which have the variables `names`."""

    def __init__(self, options: LabelOptions, names: Collection[str], path: str) -> None:
        self._function, self._path = options.function, path
        self._action_path = self._resolve(options.action_variable, names)
        self._arguments_path = self._resolve(options.arguments_variable, names)
        if self._arguments_path == self._action_path:
            self._arguments_path = ()
        self._paths = [each for each in (self._action_path, self._arguments_path) if each]

    def _resolve(self, option: str | None, names: Collection[str]) -> tuple[str, ...]:
        if option is None:
            return ()
        name, *fields = option.split(".")
        for candidate in (name, _QUALIFIER.sub("", name)):
            if candidate in names:
                return (candidate, *fields)
        raise no_such("variable", name, names, of=self._path)

    def coverage(self) -> list[CoverageEntry]:
        """Return an entry for each variable or field that is not compared."""
        reason = "records the last step, so it is not compared"
        return [
            CoverageEntry(kind="variable", name=".".join(each), treatment="interpreted", reason=reason)
            for each in self._paths
        ]

    def compared(self, state: Mapping[str, Any]) -> Mapping[str, Any]:
        """Return `state` without the variables and fields that record the last step."""
        for path in self._paths:
            state = _without(state, path)
        return state

    def record_of(self, state: Mapping[str, Any]) -> tuple[Any, ...]:
        """Return the values that record the last step; None stands for a missing field."""
        return tuple(_at(state, path) for path in self._paths)

    def from_variables(self, label: Label, after: Mapping[str, Any], where: str) -> Label:
        """Return `label` with the action and the arguments that the state `after` records."""
        action, arguments = label
        if self._action_path:
            value, name = _at(after, self._action_path), ".".join(self._action_path)
            action, recorded = _split_action(value)
            if not action:
                found = "does not exist" if value is None else f"is {value!r:.80}, which does not name one action"
                raise UsageError(
                    f"{where}: {name} {found}; --action-variable takes a string, a variant, a tuple that starts with "
                    f"the action's name, or the field with that name, as in {self._action_path[0]}.action"
                )
            arguments = recorded or (arguments if action == label.action else _NO_ARGUMENTS)
        if self._arguments_path:
            # The action may be a field of the record that holds the arguments.
            value = _at(_without(after, self._action_path) if self._action_path else after, self._arguments_path)
            if _at(after, self._arguments_path) is None:
                raise UsageError(f"{where}: {'.'.join(self._arguments_path)} does not exist; see --arguments-variable")
            named, recorded = _split_action(value)
            is_repeated = not self._action_path[1:] and named and named == _QUALIFIER.sub("", action)
            arguments = recorded if is_repeated else _as_arguments(value, self._arguments_path[-1])
        return Label(action, arguments)

    def initial_arguments(self, state: Mapping[str, Any]) -> FrozenMap:
        """Return the arguments that an initial state records. It need not name an action."""
        try:
            return self.from_variables(Label("init"), state, self._path).arguments
        except UsageError:
            return _NO_ARGUMENTS

    def from_function(self, label: Label, before: Mapping[str, Any], after: Mapping[str, Any], where: str) -> Label:
        """Return `label` as the user's function completes it."""
        if self._function is None:
            return label
        with blaming(f"the label function, for the step at {where},"):
            result = self._function(label.action or None, FrozenMap(before), FrozenMap(after))
        match result:
            case None:
                return label
            case str(action):
                return Label(action, label.arguments)
            case Mapping() if all(isinstance(name, str) for name in result):
                return Label(label.action, _freeze(result, where))
            case [str(action), Mapping() as arguments] if all(isinstance(name, str) for name in arguments):
                return Label(action, _freeze(arguments, where))
        raise UsageError(
            f"{where}: the label function returned {result!r:.80}; return a dict of arguments by name, an action's "
            "name, a pair of both, or None"
        )


def _split_action(value: Any) -> Label:
    """Return the action that `value` names with the rest as its arguments, or no action."""
    match value:
        case str():
            return Label(value)
        case (str(action), *rest):
            return Label(action, by_position(rest))
        case {"tag": str(action), "value": payload, **others} if not others:
            return Label(action, _as_arguments(payload, "arg1"))
        case Mapping():
            fields = [name for name in ACTION_FIELDS if isinstance(value.get(name), str)]
            if len(fields) == 1 or "action" in fields:
                return Label(value[fields[0]], _as_arguments(_without(value, fields[:1]), ""))
    return Label()


def _as_arguments(value: Any, name: str) -> FrozenMap:
    """Return a record's fields or a tuple's elements as arguments, and any other value as one argument `name`."""
    if value is None or value == "U_OF_UNIT":  # Apalache's payload of a variant without one
        return _NO_ARGUMENTS
    if isinstance(value, tuple):
        return by_position(value)
    if not isinstance(value, Mapping) or not all(isinstance(key, str) for key in value):
        return FrozenMap({name: value})
    if len(value) == 1 and value.keys() <= ARGUMENT_FIELDS:
        [(field, content)] = value.items()
        return _as_arguments(content, field)
    return FrozenMap(value)


def _at(value: Any, path: Iterable[str]) -> Any:
    for name in path:
        value = value.get(name) if isinstance(value, Mapping) else None
    return value


def _without(record: Mapping[str, Any], path: Sequence[str]) -> FrozenMap:
    """Return `record` without the field at `path`, and without a record that this leaves empty."""
    fields = dict(record)
    inner = fields.get(path[0])
    if len(path) == 1:
        fields.pop(path[0], None)
    elif isinstance(inner, Mapping):
        fields[path[0]] = _without(inner, path[1:])
        if inner and not fields[path[0]]:
            del fields[path[0]]
    return FrozenMap(fields)


def _freeze(value: Any, where: str) -> Any:
    if isinstance(value, Mapping):
        return FrozenMap((key, _freeze(each, where)) for key, each in value.items())
    if isinstance(value, set):
        return frozenset(value)
    if type(value) in {list, tuple}:
        return tuple(_freeze(each, where) for each in value)
    try:
        hash(value)
    except TypeError:
        raise UsageError(
            f"{where}: the label function returned an argument of type {type(value).__name__}; use numbers, strings, "
            "lists, sets and dicts"
        ) from None
    return value
