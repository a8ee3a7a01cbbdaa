"""Which keys an operation updates and observes, according to a model or to the actions of a workload."""

from __future__ import annotations

from collections.abc import Collection, Hashable, Iterable, Iterator
from dataclasses import dataclass
from typing import Final, NamedTuple, Protocol, TypeAlias

from ..histories.event import Missing, Operation
from ..histories.values import Value, identity

KeyedValues: TypeAlias = Iterable[tuple[Hashable, Value]]


class Effect(NamedTuple):
    """The identities of the keys that an ok operation updates and observes. The key None stands for all keys."""

    updated: Collection[Hashable]
    observed: Collection[Hashable]

    @classmethod
    def on(cls, key: Hashable, *, updates: bool, observes: bool) -> Effect:
        return cls((key,) if updates else (), (key,) if observes else ())


class Effects(Protocol):
    """A description of the ok operations of a history, for the rule in `evidence.py`."""

    def of(self, operation: Operation, /) -> Effect: ...

    def written(self, update: Operation, /) -> KeyedValues: ...

    def returned(self, observation: Operation, /) -> KeyedValues: ...


@dataclass(frozen=True)
class ActionEffects:
    """Effects that follow from the action. A `cas` and the steps of a `txn` have their usual meaning.

    Attributes:
        updates: The actions that update their key with their argument.
        observations: The actions that return the value or the elements of their key.
        is_keyed: Whether each key is a separate object.
        stores_values: Whether results contain the arguments of updates. A sum does not.
        is_null_unknown: Whether a step that reads null carries no information.
    """

    updates: Collection[str] = ("write", "put", "delete", "add", "remove", "broadcast")
    observations: Collection[str] = ("read", "get", "contains", "exists")
    is_keyed: bool = True
    stores_values: bool = True
    is_null_unknown: bool = False

    def of(self, operation: Operation, /) -> Effect:
        action = operation.action
        if action == "txn":
            writes, reads = self._steps(operation, reads=False), self._steps(operation, reads=True)
            return Effect([key for key, _ in writes], [key for key, _ in reads])
        if action == "cas":
            return Effect.on(self._key(operation), updates=operation.result is not False, observes=True)
        return Effect.on(self._key(operation), updates=action in self.updates, observes=action in self.observations)

    def written(self, update: Operation, /) -> KeyedValues:
        match update.action, update.argument:
            case "txn", _:
                return self._steps(update, reads=False)
            case "cas", (_, new):
                return [(self._key(update), new)]
        return [(self._key(update), update.argument)] if self.stores_values else []

    def returned(self, observation: Operation, /) -> KeyedValues:
        match observation.action, observation.argument:
            case "txn", _:
                return [(key, each) for key, read in self._steps(observation, reads=True) for each in _parts(read)]
            case "cas", (old, _):
                return [] if observation.result is False else [(self._key(observation), old)]
        return [(self._key(observation), each) for each in _parts(observation.result)]

    def _key(self, operation: Operation) -> Hashable:
        return identity(operation.key) if self.is_keyed else None

    def _steps(self, transaction: Operation, *, reads: bool) -> Iterator[tuple[Hashable, Value]]:
        steps = transaction.result if isinstance(transaction.result, tuple) else transaction.argument
        for step in steps if isinstance(steps, tuple) else ():
            match step:
                case ("r" | ":r", _, None) if self.is_null_unknown:
                    pass
                case (kind, key, value) if (kind in {"r", ":r"}) == reads:
                    yield (identity(transaction.key), identity(key)), value


REGISTER_EFFECTS: Final = ActionEffects()
"""The effects of the standard actions of registers, sets and transactions."""


def _parts(result: Value | Missing) -> tuple[Value, ...]:
    if isinstance(result, Missing):
        return ()
    return (result, *result) if isinstance(result, tuple) else (result,)
