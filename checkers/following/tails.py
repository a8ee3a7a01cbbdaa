"""Routing of events to the tails of their objects."""

from __future__ import annotations

from collections import Counter
from collections.abc import Hashable
from typing import Any, Final

from ...histories.coverage import OutcomeCounts
from ...histories.errors import MalformedHistory
from ...histories.event import Event, Kind, Missing, Operation, Process, may_be_client
from ...histories.values import identity, same
from ...specs.model import Call, Model, shard_of
from ..effects import Effects
from ..evidence import EvidenceCount
from .tail import Tail, TailOperation

UNCOMMITTED_MIN: Final = 16
"""Minimum number of operations per object that stay uncommitted."""


def _as_operation(completed: TailOperation) -> Operation:
    call = completed.invocation
    return Operation(
        process=call.process,
        session=call.process,
        action=call.action,
        key=call.key,
        argument=None if isinstance(call.value, Missing) else call.value,
        result=completed.result,
        outcome=Kind.OK,
        invocation=completed.began,
        began=completed.began,
    )


class Tails:
    """The tails of all objects of a history.

    Attributes:
        model: The model of each object.
        evidence: The count of the updates that could have been seen.
        operations: The number of operations that were invoked and have not failed.
        retained: The number of operations that the latest check left uncommitted. The next check may repeat them.
    """

    def __init__(self, model: Model[Any], tail_type: type[Tail] = Tail, effects: Effects | None = None) -> None:
        self.evidence, self._effects = EvidenceCount(), effects
        self.model, self._events, self.operations = model, 0, 0
        self.retained, self._tail_type = 0, tail_type
        self._outcomes = Counter[tuple[str, Kind]]()
        self._tails: dict[Hashable, Tail] = {}
        self._open: dict[Process, tuple[Tail, TailOperation]] = {}
        self._changed: dict[Tail, int] = {}

    def add(self, event: Event) -> None:
        """Add the next event.

        Raises:
            MalformedHistory: The event is neither the next invocation of its process nor the matching completion.
        """
        self._events += 1
        is_open = event.process in self._open
        if not may_be_client(event.process, event.action) or (event.kind is Kind.INFO and not is_open):
            return
        if is_open == (event.kind is Kind.INVOKE):
            raise MalformedHistory(f"process {event.process} does not alternate between invocations and completions")
        if is_open:
            self._complete(event, *self._open.pop(event.process))
            return
        argument = None if isinstance(event.value, Missing) else event.value
        name = identity(shard_of(self.model, Call(event.action, event.key, argument, event.process)))
        tail = self._tails.get(name) or self._tails.setdefault(name, self._tail_type(self.model))
        tail.operations.append(TailOperation(event, self._events))
        self._open[event.process] = tail, tail.operations[-1]
        self.operations += 1
        self._outcomes[event.action, Kind.INFO] += 1

    def _complete(self, event: Event, tail: Tail, operation: TailOperation) -> None:
        if event.action != operation.invocation.action or not (
            event.key is None or same(event.key, operation.invocation.key)
        ):
            raise MalformedHistory(f"process {event.process} completes an operation that it did not invoke")
        operation.ended, operation.outcome = self._events, event.kind
        if event.kind is Kind.OK:
            operation.result = event.value
            if self._effects is not None:
                self.evidence.add(self._effects.of(_as_operation(operation)), operation.began, self._events)
        self._outcomes[event.action, Kind.INFO] -= 1
        self._outcomes[event.action, event.kind] += 1
        self.operations -= event.kind is Kind.FAIL
        self._changed[tail] = self._changed.get(tail, 0) + 1

    def check_and_commit(self, keep: int, steps_max: int | None) -> bool:
        """Return whether all changed tails are linearizable, and trim them to about `keep` operations in total.

        Raises:
            StateTooLarge: The state of an object is too large to maintain.
        """
        changed, self._changed = self._changed, {}
        total = sum(changed.values())
        is_linearizable = all(
            tail.check_and_commit(keep * count // total + UNCOMMITTED_MIN, steps_max) for tail, count in changed.items()
        )
        self.retained = sum(max(len(tail.operations) - UNCOMMITTED_MIN, 0) for tail in changed)
        return is_linearizable

    @property
    def outcome_counts(self) -> dict[str, OutcomeCounts]:
        """The numbers of operations so far, by action and outcome. An open operation counts as `info`."""
        return {
            action: OutcomeCounts(*(self._outcomes[action, kind] for kind in (Kind.OK, Kind.FAIL, Kind.INFO)))
            for action in sorted({action for action, _ in self._outcomes})
        }

    @property
    def operations_in_memory(self) -> int:
        """The number of operations in memory."""
        return sum(len(tail.operations) for tail in self._tails.values())

    @property
    def informative_counts(self) -> list[int]:
        """For each object, 1 if some result could have been wrong, else 0."""
        return [int(tail.is_informative) for tail in self._tails.values()]
