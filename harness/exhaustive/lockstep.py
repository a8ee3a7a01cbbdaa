"""Incremental trace validation during the search: each step of a node must be allowed by the protocol.

The *reader* is the trace mapping's `read` generator, which turns notes into events. The *frontier* is the set of
protocol states that are consistent with the events so far.
"""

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

Position: TypeAlias = tuple[int, int]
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
        self._validators: dict[Hashable, _RunValidator] = {}
        self._states: Numbering[dict[Any, tuple[_RunValidator, Position]]] = Numbering()
        self._states.number(frozenset(), {})
        self._parts = cache(self._group_by_run)

    def is_relevant(self, observations: Observation, /) -> bool:
        """Return whether the observation is a note that belongs to a protocol run."""
        return isinstance(observations, Note) and (
            self._run_of is None or self._run_of(_to_event(observations)) is not None
        )

    def advance(self, state: int, observations: tuple[Observation, ...], /) -> int | Halt:
        runs = dict(self._states[state])
        for run, part in self._parts(observations).items():
            follower, previous = runs.get(run) or (self._validator_for(part[0]), (0, 0))
            position = follower.advance(previous, part)
            if isinstance(position, Halt):
                return position
            runs[run] = follower, position
        return self._states.number(frozenset(runs.items()), runs)

    def _group_by_run(self, observations: tuple[Note, ...]) -> dict[Any, tuple[Note, ...]]:
        parts: dict[Any, tuple[Note, ...]] = {}
        for note in observations:
            run = self._run_of and self._run_of(_to_event(note))
            parts[run] = (*parts.get(run, ()), note)
        return parts

    def _validator_for(self, first: Note) -> _RunValidator:
        if first not in self._validators:
            self._validators[first] = (
                _RunValidator(for_first_event(self._mapping, _to_event(first)), ())
                if self._run_of
                else _RunValidator(for_first_event(self._mapping, self._header), (self._header,))
            )
        return self._validators[first]


class _RunValidator:
    """Validates one protocol run across all schedules.

    Args:
        mapping: The trace mapping, specialized for this run.
        header: The events that precede the first note.
    """

    def __init__(self, mapping: TraceMapping, header: tuple[Event, ...]) -> None:
        self._mapping, self._validator = mapping, new_validator(mapping)
        self._events: Numbering[Event] = Numbering()
        self._reader_states: Numbering[tuple[tuple[Event, ...], int]] = Numbering()
        self._reader_states.number(None, (header, 0))
        self._frontiers: Numbering[tuple[Any, ...]] = Numbering()
        self._intern_frontier((self._validator.rules.initial,))
        self._read, self._follow = cache(self._advance_reader), cache(self._follow_one)

    def advance(self, position: Position, observations: tuple[Note, ...]) -> Position | Halt:
        """Return the position after these notes. Buffered events must also fit, because the trace may end here."""
        reader_state, emitted, buffered = self._read(position[0], observations)
        frontier = self._follow_all(position[1], emitted)
        if isinstance(frontier, Halt):
            return frontier
        end = self._follow_all(frontier, buffered)
        return end if isinstance(end, Halt) else (reader_state, frontier)

    def _follow_all(self, frontier: int, events: Numbers) -> int | Halt:
        for event in events:
            successor = self._follow(frontier, event)
            if isinstance(successor, Halt):
                return successor
            frontier = successor
        return frontier

    def _follow_one(self, frontier: int, event: int) -> int | Halt:
        validator = replace(self._validator, states=dict.fromkeys(self._frontiers[frontier]))
        validator.follow(self._events[event])
        return (
            Halt(validator.stop_reason.undecided_reason)
            if validator.stop_reason
            else self._intern_frontier(tuple(validator.states))
        )

    def _intern_frontier(self, states: tuple[Any, ...]) -> int:
        return self._frontiers.number(frozenset(states), states)

    def _advance_reader(self, reader_state: int, observations: tuple[Note, ...]) -> tuple[int, Numbers, Numbers]:
        """Return the reader's state after these notes, the events that it emits, and those that it buffers."""
        past, emitted_count = self._reader_states[reader_state]
        past = (*past, *map(_to_event, observations))
        reader_snapshot, emitted, buffered = _read_until_blocked(self._mapping, past)
        new_numbers, buffered_numbers = (
            tuple(self._events.number(snapshot(each), each) for each in events)
            for events in (emitted[emitted_count:], buffered)
        )
        return (
            self._reader_states.number(
                None if reader_snapshot is None else (reader_snapshot, buffered_numbers), (past, len(emitted))
            ),
            new_numbers,
            buffered_numbers,
        )


def _read_until_blocked(
    mapping: TraceMapping, past: tuple[Event, ...]
) -> tuple[Hashable | None, list[Event], list[Event]]:
    """Run the mapping's `read` until it requests the next note. Return its variables, emitted and buffered events."""
    if (read := get_read(mapping)) is None:
        return (), list(past), []
    events: list[Event] = []
    reader_snapshot: Hashable | None = None
    emitted = 0

    def source() -> Iterator[Event]:
        nonlocal reader_snapshot, emitted
        yield from past
        emitted = len(events)
        yield IDLE
        frame = inspect.currentframe()
        reader_frames = takewhile(
            lambda each: each[0].f_code is not _read_until_blocked.__code__, walk_stack(frame and frame.f_back)
        )
        variables = [(reader_frame.f_lasti, sorted(reader_frame.f_locals.items())) for reader_frame, _ in reader_frames]
        if (
            emitted
        ):  # if nothing was emitted, the reader may be collecting notes in a way that its variables do not show
            reader_snapshot = snapshot(variables, without=(stream,))

    stream = source()
    for event in read(stream):
        events.append(event)  # noqa: PERF402  # `source` reads the length during the loop
    return reader_snapshot, events[:emitted], list(read(iter(past)))[emitted:]


def _to_event(note: Note) -> Event:
    """Convert a note to the event that a trace mapping receives."""
    _, event = notes(Trace([note]))
    return event


IDLE: Final = _to_event(Note(0, "n1", "timer", ("",)))
"""A filler note that can appear anywhere in a full trace.

It replaces the last real note in the reader's loop variables, so that equivalent reader states have equal snapshots.
"""
