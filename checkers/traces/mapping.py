"""What a log has to do with a protocol.

class Lamps:
    protocol = Lamp()

    def steps(self, event, state):
        return [step("press")] if event["kind"] == "pressed" else [()]

    def shown(self, event, state):
        return {"light": state.light}
"""

from __future__ import annotations

from collections.abc import Iterable, Iterator, Mapping, Sequence
from itertools import chain
from typing import Any, Protocol, TypeAlias

from ...specs.protocols.rules import SpecStep

Event: TypeAlias = Mapping[str, Any]
"""A line of a log."""

Way: TypeAlias = SpecStep | Sequence[SpecStep]
"""What may have happened: one step, or several that were logged as one; none of them: nothing that the protocol speaks of."""


class LogMap(Protocol):
    """Reads a log as a run of a protocol.

    Optional members, looked up by name:

    - `run_of(event)`: the run that an event belongs to, such as the name of a transaction, where a log has many at a time; None: none;
    - `starting(event) -> Map`: the same map for a log that begins with this event, which may say how the program was set up;
    - `knowing(events) -> Map`: the same map for a log with all these events, where later ones say what earlier ones leave open;
    - `read(events) -> Iterable[Event]`: the events of a log, where lines have to be joined or left out first;
    - `silent(event, state) -> Iterable[Step]`: steps that nobody logs and that may have been taken before this event;
    - `time(event) -> float`: when it was logged, in seconds;
    - `apart = True`: of several logs, no event stands in the way of one in another log, as where each is about a node of its own, and
      messages are never taken off the network. Then the first order in which they can be followed is as good as any other.
    """

    @property
    def protocol(self) -> Any:
        """The protocol, made as the program was set up."""
        ...

    def steps(self, event: Event, state: Any) -> Iterable[Way]:
        """What an event may stand for, where the protocol was in this state."""
        ...

    def shown(self, event: Event, state: Any) -> Mapping[str, Any]:
        """What the event would show after it, if the protocol is in this state then: by the names of its own fields."""
        ...


def opened(mapping: LogMap, events: Iterable[Event]) -> tuple[LogMap, Iterator[Event]]:
    """The map for a log that begins so, and the events as it reads them."""
    found, (read,) = opened_together(mapping, [events])
    return found, read


def opened_together(mapping: LogMap, logs: Iterable[Iterable[Event]]) -> tuple[LogMap, list[Iterator[Event]]]:
    """The same for several logs; the first one that has an event says how the program was set up."""
    begun = [(next(log, None), log) for log in map(iter, logs)]
    first = next((event for event, _ in begun if event is not None), None)
    if first is not None:
        mapping = getattr(mapping, "starting", lambda _: mapping)(first)
    whole: list[Iterable[Event]] = [log if event is None else chain([event], log) for event, log in begun]
    if hasattr(mapping, "knowing"):
        whole = [list(log) for log in whole]
        mapping = mapping.knowing(list(chain.from_iterable(whole)))
    read = getattr(mapping, "read", iter)
    return mapping, [iter(read(log)) for log in whole]
