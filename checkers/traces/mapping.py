"""Trace mappings, which relate the events of a log to the steps of a protocol.

For example:

    class Lamps:
        protocol = Lamp()

        def steps(self, event, state):
            return [step("press")] if event["kind"] == "pressed" else [()]

        def expected_fields(self, event, state):
            return {"light": state.light}
"""

from __future__ import annotations

from collections.abc import Callable, Iterable, Iterator, Mapping, Sequence
from itertools import chain
from typing import Any, Protocol, TypeAlias

from ...specs.protocols.rules import SpecStep
from ...specs.renamed import MAPPING_OLD_NAMES, member_name

Event: TypeAlias = Mapping[str, Any]
"""A line of a log."""

Interpretation: TypeAlias = SpecStep | Sequence[SpecStep]
"""One interpretation of an event: a step, or a sequence of steps. An empty sequence is a stuttering step."""


class TraceMapping(Protocol):
    """An interpretation of a log as a run of a protocol.

    `TraceMappingOptions` documents the optional members. The former names `shown`, `silent`, `apart` and `knowing` still
    work for `expected_fields`, `unlogged_steps`, `independent` and `for_events`.
    """

    @property
    def protocol(self) -> Any:
        """The protocol, configured like the program."""
        ...

    def steps(self, event: Event, state: Any, /) -> Iterable[Interpretation]:
        """Return the possible interpretations of `event` in `state`."""
        ...

    def expected_fields(self, event: Event, state: Any, /) -> Mapping[str, Any]:
        """Return the values that the fields of `event` must have if it leads to `state`. Absent fields are not compared."""
        ...


LogMap = TraceMapping


class TraceMappingOptions(Protocol):
    """The optional members of a trace mapping. It may define any subset; read them through the accessors below.

    Attributes:
        independent: Whether an event never disables one in another log, as when each log describes its own node and
            messages stay in the network. Then the search for an interleaving does not backtrack.
    """

    independent: bool

    def run_of(self, event: Event, /) -> Any:
        """Return the run that `event` belongs to, such as a transaction ID, or None. For logs of many concurrent runs."""
        ...

    def starting(self, event: Event, /) -> TraceMapping:
        """Return the mapping for a log whose first event is `event`, which may describe the configuration."""
        ...

    def for_events(self, events: Sequence[Event], /) -> TraceMapping:
        """Return the mapping for a whole log, if later events are needed to interpret earlier ones."""
        ...

    def read(self, events: Iterable[Event], /) -> Iterable[Event]:
        """Preprocess a log, for example to merge or skip lines."""
        ...

    def unlogged_steps(self, event: Event, state: Any, /) -> Iterable[SpecStep]:
        """Return the steps that may have happened before `event` without being logged."""
        ...

    def time(self, event: Event, /) -> float:
        """Return the time of `event` in seconds."""
        ...


ExpectedFields: TypeAlias = Callable[[Event, Any], Mapping[str, Any]]
UnloggedSteps: TypeAlias = Callable[[Event, Any], Iterable[SpecStep]]


def _defined_name(mapping: TraceMapping, name: str) -> str:
    return member_name(mapping, name, MAPPING_OLD_NAMES[name])


def missing_members(mapping: TraceMapping) -> list[str]:
    """Return the required members that `mapping` lacks."""
    return [
        name for name in ("protocol", "steps", _defined_name(mapping, "expected_fields")) if not hasattr(mapping, name)
    ]


def get_expected_fields(mapping: TraceMapping) -> ExpectedFields:
    method: ExpectedFields = getattr(mapping, _defined_name(mapping, "expected_fields"))
    return method


def get_unlogged_steps(mapping: TraceMapping) -> UnloggedSteps:
    return getattr(mapping, _defined_name(mapping, "unlogged_steps"), lambda _event, _state: ())


def get_for_events(mapping: TraceMapping) -> Callable[[Sequence[Event]], TraceMapping] | None:
    return getattr(mapping, _defined_name(mapping, "for_events"), None)


def is_independent(mapping: TraceMapping) -> bool:
    return bool(getattr(mapping, _defined_name(mapping, "independent"), False))


def get_run_of(mapping: TraceMapping) -> Callable[[Event], Any] | None:
    return getattr(mapping, "run_of", None)


def get_read(mapping: TraceMapping) -> Callable[[Iterable[Event]], Iterable[Event]] | None:
    return getattr(mapping, "read", None)


def get_time(mapping: TraceMapping) -> Callable[[Event], float] | None:
    return getattr(mapping, "time", None)


def for_first_event(mapping: TraceMapping, event: Event) -> TraceMapping:
    """Return the mapping for a log whose first event is `event`."""
    configured: TraceMapping = getattr(mapping, "starting", lambda _: mapping)(event)
    return configured


def open_log(mapping: LogMap, events: Iterable[Event]) -> tuple[LogMap, Iterator[Event]]:
    """Return the mapping configured for a log, and the log's preprocessed events."""
    configured, (preprocessed,) = open_logs(mapping, [events])
    return configured, preprocessed


def open_logs(mapping: LogMap, logs: Iterable[Iterable[Event]]) -> tuple[LogMap, list[Iterator[Event]]]:
    """Return the mapping configured for several logs, and their preprocessed events. The first nonempty log configures it."""
    peeked = [(next(log, None), log) for log in map(iter, logs)]
    first = next((event for event, _ in peeked if event is not None), None)
    if first is not None:
        mapping = for_first_event(mapping, first)
    full_logs: list[Iterable[Event]] = [log if event is None else chain([event], log) for event, log in peeked]
    if (for_events := get_for_events(mapping)) is not None:
        full_logs = [list(log) for log in full_logs]
        mapping = for_events(list(chain.from_iterable(full_logs)))
    preprocess = get_read(mapping) or iter
    return mapping, [iter(preprocess(log)) for log in full_logs]
