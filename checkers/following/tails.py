"""The tails of all objects of a history: which event belongs to which."""

from __future__ import annotations

from collections.abc import Hashable
from typing import Any, Final

from ...histories.errors import MalformedHistory
from ...histories.event import Event, Kind, Missing, Process, may_be_client
from ...histories.values import identity, same
from ...specs.model import Call, Model, shard_of
from .tail import Followed, Tail

KEPT_MIN: Final = 16
"""So many operations of an object stay unsettled, however rarely it is used."""


class Tails:
    """Takes events one by one.

    Attributes:
        model: what each object does.
        operations: how many have begun, and not failed.
    """

    def __init__(self, model: Model[Any]) -> None:
        self.model, self._events, self.operations = model, 0, 0
        self._tails: dict[Hashable, Tail] = {}
        self._open: dict[Process, tuple[Tail, Followed]] = {}
        self._changed: dict[Tail, int] = {}

    def add(self, event: Event) -> None:
        """Take the next event.

        Raises:
            MalformedHistory: it is not simply the next request of its process, or the answer to it.
        """
        self._events += 1
        is_open = event.process in self._open
        if not may_be_client(event.process, event.action) or (event.kind is Kind.INFO and not is_open):
            return
        if is_open == (event.kind is Kind.INVOKE):
            raise MalformedHistory(f"process {event.process} does not ask and get answered in turn")
        if is_open:
            self._complete(event, *self._open.pop(event.process))
            return
        argument = None if isinstance(event.value, Missing) else event.value
        name = identity(shard_of(self.model, Call(event.action, event.key, argument, event.process)))
        tail = self._tails.get(name) or self._tails.setdefault(name, Tail(self.model))
        tail.operations.append(Followed(event, self._events))
        self._open[event.process] = tail, tail.operations[-1]
        self.operations += 1

    def _complete(self, event: Event, tail: Tail, asked: Followed) -> None:
        if event.action != asked.invocation.action or not (event.key is None or same(event.key, asked.invocation.key)):
            raise MalformedHistory(f"process {event.process} completes what it has not invoked")
        asked.ended, asked.outcome = self._events, event.kind
        if event.kind is Kind.OK:
            asked.result = event.value
        self.operations -= event.kind is Kind.FAIL
        self._changed[tail] = self._changed.get(tail, 0) + 1

    def hold(self, keep: int, steps_max: int | None) -> bool:
        """Whether each has an order that has changed; all together then keep about so many operations."""
        changed, self._changed = self._changed, {}
        total = sum(changed.values())
        return all(tail.holds(keep * count // total + KEPT_MIN, steps_max) for tail, count in changed.items())

    @property
    def kept(self) -> int:
        """How many operations are in memory."""
        return sum(len(tail.operations) for tail in self._tails.values())

    @property
    def proving(self) -> list[int]:
        """For each object: 1 where an answer could have been wrong, else 0."""
        return [int(tail.is_proving) for tail in self._tails.values()]
