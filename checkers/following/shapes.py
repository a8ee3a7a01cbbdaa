"""The shapes of the events in a history, by which an online check notices input that was not interpreted yet."""

from __future__ import annotations

from collections.abc import Collection, Hashable, Iterable, Iterator

from ...histories.coverage import Coverage
from ...histories.event import Event, Kind, Missing, may_be_client
from ...histories.fields import extra_fields
from ...histories.values import Map, Value, same


def shapes_of(events: Iterable[Event], coverage: Coverage, acknowledged: Collection[str]) -> Iterator[Hashable]:
    """Yield everything about these events that their interpretation may depend on, apart from the data itself.

    Args:
        events: Consecutive events of a history.
        coverage: What the reader recorded about them.
        acknowledged: The actions whose results the model ignores. A word in such a result may be a status.
    """
    yield from ((entry.kind, entry.name, entry.treatment) for entry in coverage)
    arguments: dict[Hashable, Value | Missing] = {}
    for event in events:
        if not may_be_client(event.process, event.action):
            continue
        yield event.action, event.kind, _shape(event.value), event.error is None
        if event.extra:
            yield from ((name, event.kind, _shape(value), bool(value)) for name, value in extra_fields(event.extra))
        if event.kind is Kind.INVOKE:
            arguments[event.process] = event.value
        elif (
            event.action in acknowledged
            and isinstance(event.value, str | bool)
            and not same(event.value, arguments.get(event.process, event.value))  # not an echo of the argument
        ):
            yield event.action, event.kind, event.value


def _shape(value: Value | Missing) -> object:
    return frozenset(value) if isinstance(value, Map) else type(value)
