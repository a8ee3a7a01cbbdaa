"""The witness of eventual visibility for collections, validated against the raw events."""

from __future__ import annotations

from collections import Counter
from collections.abc import Hashable, Iterator, Mapping
from dataclasses import dataclass
from itertools import product
from typing import Any

from ...histories.event import Event, Kind
from ...histories.history import History
from ...histories.values import Value, identities, identity
from .final_reads import FinalReads, with_final_actions


class InvalidFinalState(AssertionError):
    """The final reads of a history do not match the witness."""


@dataclass(frozen=True)
class FinalState:
    """The final state of the collections in a history.

    Attributes:
        shown: The elements that every final read of each collection returns, in any order.
        adds: The actions that add an element.
        removes: The actions that remove an element.
        read: The action that reads a collection.
        unsettled: The (collection, element) pairs that were updated during the final reads, which may differ in them.
        ignores_duplicates: Whether an element that a read returns several times counts once.
    """

    shown: Mapping[Hashable, tuple[Value, ...]]
    adds: tuple[str, ...]
    removes: tuple[str, ...]
    read: str
    unsettled: frozenset[tuple[Hashable, Hashable]] = frozenset()
    ignores_duplicates: bool = False

    def recheck(self, history: History) -> None:
        """Validate the witness independently of the checker, in time linear in the history.

        Raises:
            InvalidFinalState: A final read differs from it, it lacks an element that was never removed although it
                was acknowledged, returned by a read or initial, or it has an element that was never added.
        """
        history = with_final_actions(history)
        finals, added, acknowledged, removed = 0, set(self._initial(history)), set[Any](), set[Any]()
        for invocation, completion in _event_pairs(history):
            key_and_element = (identity(invocation.key), identity(invocation.value))
            failed = completion is not None and completion.kind is Kind.FAIL
            if invocation.action in self.adds and not failed:
                added.add(key_and_element)
                if completion is not None and completion.kind is Kind.OK:
                    acknowledged.add(key_and_element)
            elif invocation.action in self.removes and not failed:
                removed.add(key_and_element)
        shown = {key: self._settled(key, elements) for key, elements in self.shown.items()}
        final_reads, present = FinalReads(history), {(key, each) for key in shown for _, each in self._initial(history)}
        for read in history.operations:
            is_informative = read.result is not None or history.header.nil_read == "absent"
            if read.action == self.read and isinstance(read.result, tuple) and identity(read.key) in shown:
                present.update(product([identity(read.key)], identities(read.result)))
            if read.action == self.read and read.outcome is Kind.OK and is_informative and read in final_reads:
                finals += 1
                key, elements = identity(read.key), read.result if isinstance(read.result, tuple) else ()
                _require(self._settled(key, elements) == shown.get(key), f"event {read.invocation}")
        _require(finals > 0, "there is no final read")
        required = acknowledged - removed - self.unsettled
        _require(
            all(shown[key][element] > 0 if key in shown else not final_reads.has_phase for key, element in required),
            "an acknowledged add is missing",
        )
        initial = {element for _, element in self._initial(history)}
        kept = (pair for pair in present - removed - self.unsettled if pair in added or pair[1] in initial)
        _require(all(shown[key][element] > 0 for key, element in kept), "an observed or initial element is missing")
        _require(
            all(
                (key, element) in added or (None, element) in added
                for key, counts in shown.items()
                for element in counts
            ),
            "an element was never added",
        )

    def _settled(self, key: Hashable, elements: tuple[Value, ...]) -> Counter[Hashable]:
        settled = [each for each in map(identity, elements) if (key, each) not in self.unsettled]
        return Counter(set(settled) if self.ignores_duplicates else settled)

    @staticmethod
    def _initial(history: History) -> Iterator[tuple[Hashable, Hashable]]:
        initial = history.header.initial
        for element in initial if isinstance(initial, tuple) else ():
            yield None, identity(element)


def _event_pairs(history: History) -> Iterator[tuple[Event, Event | None]]:
    """Yield each client invocation with its completion, in completion order, and then the pending ones."""
    pending: dict[Any, Event] = {}
    for event in history:
        if event.process not in history.clients:
            continue
        if event.kind is Kind.INVOKE:
            pending[event.process] = event
        elif event.process in pending:
            yield pending.pop(event.process), event
    for event in pending.values():
        yield event, None


def _require(holds: object, what: str) -> None:
    if not holds:
        raise InvalidFinalState(what)
