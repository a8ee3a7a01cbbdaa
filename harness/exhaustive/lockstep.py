"""Incremental trace validation during the search: each step of a node must be allowed by the protocol."""

from __future__ import annotations

import inspect
from collections.abc import Hashable, Iterator
from dataclasses import replace
from functools import cache
from itertools import takewhile
from traceback import walk_stack
from typing import Any, Final, TypeAlias

from ...checkers.traces.logs import notes
from ...checkers.traces.mapping import Event, TraceMapping, for_first_event, get_for_events, get_read, get_run_of
from ...checkers.traces.validate import new_validator
from ...histories.trace import Note, Trace
from .actor import Observation
from .numbering import Numbering
from .observer import Halt
from .snapshot import snapshot

Place: TypeAlias = tuple[int, int]
"""The position in one protocol run: the state of the mapping's reader, and the set of possible protocol states."""

Numbers: TypeAlias = tuple[int, ...]


def is_incremental(mapping: TraceMapping) -> bool:
    """Return whether a trace mapping reads notes one at a time. One that needs the whole trace cannot be used here."""
    read = get_read(mapping)
    return get_for_events(mapping) is None and (read is None or inspect.isgeneratorfunction(read))


class LockStep:
    """The incremental form of `Refines`. Each protocol run in a trace is validated separately."""

    def __init__(self, mapping: TraceMapping, nodes: tuple[str, ...]) -> None:
        self._mapping, self._header = mapping, next(notes(Trace(nodes=nodes)))
        self._run_of = get_run_of(mapping)
        self._followers: dict[Hashable, _Follower] = {}
        self._states: Numbering[dict[Any, tuple[_Follower, Place]]] = Numbering()
        self._states.number(frozenset(), {})
        self._parts = cache(self._by_run)

    def heeds(self, seen: Observation, /) -> bool:
        """Return whether `seen` is a note that belongs to a protocol run."""
        return isinstance(seen, Note) and (self._run_of is None or self._run_of(_to_event(seen)) is not None)

    def after(self, state: int, seen: tuple[Observation, ...], /) -> int | Halt:
        runs = dict(self._states[state])
        for run, part in self._parts(seen).items():
            follower, before = runs.get(run) or (self._follower(part[0]), (0, 0))
            place = follower.after(before, part)
            if isinstance(place, Halt):
                return place
            runs[run] = follower, place
        return self._states.number(frozenset(runs.items()), runs)

    def _by_run(self, seen: tuple[Note, ...]) -> dict[Any, tuple[Note, ...]]:
        parts: dict[Any, tuple[Note, ...]] = {}
        for note in seen:
            run = self._run_of and self._run_of(_to_event(note))
            parts[run] = (*parts.get(run, ()), note)
        return parts

    def _follower(self, first: Note) -> _Follower:
        if first not in self._followers:
            self._followers[first] = (
                _Follower(for_first_event(self._mapping, _to_event(first)), ())
                if self._run_of
                else _Follower(for_first_event(self._mapping, self._header), (self._header,))
            )
        return self._followers[first]


class _Follower:
    """Validates one protocol run across all schedules.

    Args:
        mapping: The trace mapping, specialized for this run.
        header: The events that precede the first note.
    """

    def __init__(self, mapping: TraceMapping, header: tuple[Event, ...]) -> None:
        self._mapping, self._validator = mapping, new_validator(mapping)
        self._events: Numbering[Event] = Numbering()
        self._readings: Numbering[tuple[tuple[Event, ...], int]] = Numbering()
        self._readings.number(None, (header, 0))
        self._frontiers: Numbering[tuple[Any, ...]] = Numbering()
        self._frontier((self._validator.rules.initial,))
        self._read, self._follow = cache(self._read_on), cache(self._follow_one)

    def after(self, place: Place, seen: tuple[Note, ...]) -> Place | Halt:
        """Return the position after these notes. Buffered events must also fit, because the trace may end here."""
        reading, given, held_back = self._read(place[0], seen)
        frontier = self._through(place[1], given)
        if isinstance(frontier, Halt):
            return frontier
        end = self._through(frontier, held_back)
        return end if isinstance(end, Halt) else (reading, frontier)

    def _through(self, frontier: int, events: Numbers) -> int | Halt:
        for event in events:
            after = self._follow(frontier, event)
            if isinstance(after, Halt):
                return after
            frontier = after
        return frontier

    def _follow_one(self, frontier: int, event: int) -> int | Halt:
        validator = replace(self._validator, states=dict.fromkeys(self._frontiers[frontier]))
        validator.follow(self._events[event])
        return Halt(validator.end.doubt) if validator.end else self._frontier(tuple(validator.states))

    def _frontier(self, states: tuple[Any, ...]) -> int:
        return self._frontiers.number(frozenset(states), states)

    def _read_on(self, reading: int, seen: tuple[Note, ...]) -> tuple[int, Numbers, Numbers]:
        """Return the reader's state after these notes, the events that it emits, and those that it buffers."""
        past, done = self._readings[reading]
        past = (*past, *map(_to_event, seen))
        memory, given, held_back = _read_until_blocked(self._mapping, past)
        new, last = (
            tuple(self._events.number(snapshot(each), each) for each in some) for some in (given[done:], held_back)
        )
        return self._readings.number(None if memory is None else (memory, last), (past, len(given))), new, last


def _read_until_blocked(
    mapping: TraceMapping, past: tuple[Event, ...]
) -> tuple[Hashable | None, list[Event], list[Event]]:
    """Run the mapping's `read` until it requests the next note. Return its variables, emitted and buffered events."""
    if (read := get_read(mapping)) is None:
        return (), list(past), []
    events: list[Event] = []
    memory: Hashable | None = None
    given = 0

    def source() -> Iterator[Event]:
        nonlocal memory, given
        yield from past
        given = len(events)
        yield IDLE
        frame = inspect.currentframe()
        askers = takewhile(
            lambda each: each[0].f_code is not _read_until_blocked.__code__, walk_stack(frame and frame.f_back)
        )
        variables = [(asker.f_lasti, sorted(asker.f_locals.items())) for asker, _ in askers]
        if given:  # otherwise it may be collecting all notes where no variable shows them
            memory = snapshot(variables, without=(fed,))

    fed = source()
    for event in read(fed):
        events.append(event)  # noqa: PERF402  # `source` reads the length during the loop
    return memory, events[:given], list(read(iter(past)))[given:]


def _to_event(note: Note) -> Event:
    """Convert a note to the event that a trace mapping receives."""
    _, event = notes(Trace([note]))
    return event


IDLE: Final = _to_event(Note(0, "n1", "timer", ("",)))
"""A note that can appear anywhere in a full trace. It overwrites the last real note in the reader's loop variables."""
