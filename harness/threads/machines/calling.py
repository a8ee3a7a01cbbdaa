"""Performs the operations of a plan on a state machine.

An operation's argument maps each parameter to an encoded value or, for a bundle, to `(index, share, shares)`. The
candidates are the values that the worker added itself, and every `shares`-th value of the prefix, starting at `share`.
So the choice does not depend on the schedule, and no worker uses a value that another consumes.
"""

from __future__ import annotations

import inspect
from collections import Counter, defaultdict
from collections.abc import Generator
from dataclasses import dataclass
from enum import Enum
from typing import Any, Final

from ....histories.errors import UsageError
from ..caller import Instance
from ..control.points import Points
from ..hypothesis_api import (
    BundleUse,
    InvalidState,
    Rule,
    StopTest,
    UnsatisfiedAssumption,
    new_context,
    read_rules,
    split_multiple,
)
from ..methods.encoding import Codec, format_value
from ..plan import ThreadOperation
from ..results import SCALARS

INVARIANTS: Final = "check_invariants"
TEARDOWN: Final = "teardown"
PREFIX: Final = -1
"""The owner of the values that were added to a bundle while no worker ran."""


class Skipped(Enum):
    """The result of a rule whose precondition is false, or whose bundle has no suitable value."""

    RULE = 0

    def __repr__(self) -> str:
        return "nothing (it is skipped)"


class MachineCaller:
    """Implements `Caller` for a subclass of `RuleBasedStateMachine`.

    Attributes:
        received: For the newest machine, the text of each bundle value by the `id` of its operation and the parameter.
        shown: The same for the run that is being described.
    """

    def __init__(self, machine: type[Any], points: Points) -> None:
        self.machine, self.points, self.codec = machine, points, Codec(machine.__module__)
        self.initializers, self.rules, self.invariants = read_rules(machine)
        self.actions = self.initializers | self.rules
        self.functions = [*(each.function for each in (self.actions | self.invariants).values()), machine.teardown]
        self.is_async = any(map(inspect.iscoroutinefunction, self.functions))
        self.received: dict[tuple[int, str], str] = {}
        self.shown = self.received

    def create(self, _argument: Any, /) -> Instance:
        execution, drive = _Execution(self), _drive_async if self.is_async else _drive
        self.received = execution.received
        return Instance(
            execution.machine, lambda each: drive(execution.perform(each)), lambda: drive(execution.close())
        )

    def describe(self, operation: ThreadOperation, /) -> str:
        bundles = self.actions[operation.action].bundles if operation.action in self.actions else {}
        texts = {name: format_value(value) for name, value in (operation.argument or {}).items()}
        texts |= {name: self.shown.get((id(operation), name), f"<{use.name}>") for name, use in bundles.items()}
        return f"{operation.action}({', '.join(f'{name}={text}' for name, text in texts.items())})"


@dataclass(eq=False)
class _Entry:
    value: Any
    name: str
    owner: int
    position: int


class _Execution:
    """One machine and its bundles. The generators yield what the user's code returns, and receive it awaited."""

    def __init__(self, caller: MachineCaller) -> None:
        self._caller, self._enter_context = caller, new_context()
        self._enter_context()
        self.machine = caller.machine()
        self.received: dict[tuple[int, str], str] = {}
        self._bundles: dict[str, list[_Entry]] = defaultdict(list)
        self._counts: Counter[str] = Counter()
        self._initializers_left, self._is_closed = set(caller.initializers), False

    def close(self) -> Generator[Any, Any]:
        if not self._is_closed:
            self._is_closed = True
            yield self.machine.teardown()

    def perform(self, operation: ThreadOperation) -> Generator[Any, Any, Any]:
        self._enter_context()
        action, caller = operation.action, self._caller
        if action == INVARIANTS:
            for each in caller.invariants.values():
                if (each.check_during_init or not self._initializers_left) and self._is_enabled(each):
                    yield each.function(self.machine)
            return None
        if self._is_closed or (self._initializers_left and action not in caller.initializers):
            raise UnsatisfiedAssumption  # shrinking has produced a program that Hypothesis would never run
        if action == TEARDOWN:
            return (yield from self.close())
        rule = caller.actions.get(action)
        if rule is None or set(operation.argument or ()) != {*rule.strategies, *rule.bundles}:
            raise UsageError(f"rule {action} has changed since the plan was saved; run the test again")
        if not self._is_enabled(rule) or (arguments := self._arguments(rule, operation)) is None:
            return Skipped.RULE
        try:
            result = yield rule.function(self.machine, **arguments)
        except InvalidState, StopTest:
            raise draws_late(action) from None
        if action in caller.initializers:
            self._initializers_left.discard(action)
            caller.points.include_attributes(self.machine)
        values, owner = split_multiple(result), operation.thread if operation.is_concurrent else PREFIX
        for name in rule.targets:
            for value in [result] if values is None else values:
                self._bundles[name].append(_Entry(value, name, owner, self._counts[name]))
                self._counts[name] += 1
        return result if values is None else values

    def _is_enabled(self, rule: Rule) -> bool:
        return all(holds(self.machine) for holds in rule.preconditions)

    def _arguments(self, rule: Rule, operation: ThreadOperation) -> dict[str, Any] | None:
        arguments = {name: self._caller.codec.decode(operation.argument[name]) for name in rule.strategies}
        consumed: list[_Entry] = []
        for name, use in rule.bundles.items():
            index, share, shares = operation.argument[name]
            candidates = [
                (each, value)
                for each in sorted(self._bundles[use.name], key=lambda each: each.owner)
                if not operation.is_concurrent
                or (each.position % shares == share if each.owner == PREFIX else each.owner == operation.thread)
                if each not in consumed
                for value in _transform(use, each.value)
            ]
            if not candidates:
                return None
            entry, arguments[name] = candidates[index % len(candidates)]
            consumed += [entry] * use.consumes
            text = repr(arguments[name]) if isinstance(arguments[name], SCALARS) else f"{use.name}_{entry.position}"
            self.received[id(operation), name] = text
        for entry in consumed:
            self._bundles[entry.name].remove(entry)
        return arguments | dict.fromkeys(rule.runners, self.machine)


def draws_late(action: str) -> UsageError:
    return UsageError(
        f"rule {action} draws values while it runs, as with st.data(), but a concurrent program is drawn in advance; "
        "pass the values as arguments of the rule, or exclude it"
    )


def _transform(use: BundleUse, value: Any) -> list[Any]:
    for kind, function in use.steps:
        if kind == "map":
            value = function(value)
        elif not function(value):
            return []
    return [value]


def _drive(steps: Generator[Any, Any, Any]) -> Any:
    result = None
    try:
        while not inspect.iscoroutine(result := steps.send(result)):
            pass
    except StopIteration as stop:
        return stop.value
    return result  # the session rejects it


async def _drive_async(steps: Generator[Any, Any, Any]) -> Any:
    result = None
    try:
        while True:
            result = steps.send(result)
            while inspect.iscoroutine(result):  # the wrapper of `@precondition` adds a level
                result = await result
    except StopIteration as stop:
        return stop.value
