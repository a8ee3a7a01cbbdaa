"""Incremental trace validation during the search: each step of a node must be allowed by the protocol.

The *reader* is the trace mapping's `read` generator, which turns notes into events. The *frontier* is the set of
protocol states that are consistent with the events so far.
"""

from __future__ import annotations

import inspect
from collections import Counter
from collections.abc import Hashable, Iterator
from contextlib import suppress
from dataclasses import replace
from functools import cache
from itertools import takewhile
from traceback import walk_stack
from typing import Any, Final, TypeAlias

from ...checkers.traces.errors import blaming_mapping
from ...checkers.traces.mapping import (
    Event,
    TraceMapping,
    for_first_event,
    get_for_events,
    get_from_evidence,
    get_read,
    get_run_of,
)
from ...checkers.traces.note_events import header_event, note_event
from ...checkers.traces.refines import reading, require_header_step
from ...checkers.traces.validator import Validator, new_validator
from ...histories.trace import Note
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
    needs_whole_run = get_for_events(mapping) is not None or get_from_evidence(mapping) is not None
    return not needs_whole_run and (read is None or inspect.isgeneratorfunction(read))


class LockStep:
    """The incremental form of `Refines`. Each protocol run in a trace is validated separately.

    Attributes:
        actions: The names of the protocol's actions that some schedule took.
        is_thorough: Whether unlogged steps are also inserted before an event that matches without them. If not, the
            search is faster, but it may reject a schedule that `Refines` accepts.
    """

    def __init__(self, mapping: TraceMapping, nodes: tuple[str, ...], *, is_thorough: bool = False) -> None:
        self.is_thorough = is_thorough
        self._mapping, self._header = mapping, header_event(nodes)
        self.actions: set[str] = set()
        self._run_of = get_run_of(mapping)
        self._validators: dict[Hashable, _RunValidator] = {}
        self._states: Numbering[dict[Any, tuple[_RunValidator, Position]]] = Numbering()
        self._states.number(frozenset(), {})
        self._parts = cache(self._group_by_run)

    def is_relevant(self, observations: Observation, /) -> bool:
        """Return whether the observation is a note that belongs to a protocol run."""
        return isinstance(observations, Note) and (self._run_of is None or self._run_of_note(observations) is not None)

    def _run_of_note(self, note: Note) -> Any:
        event = note_event(note)
        with reading(), blaming_mapping(event=event):
            return self._run_of and self._run_of(event)

    def fields_compared(self) -> Counter[str]:
        """Return a count for each field that the mapping expected. It is 0 if no schedule compared the field."""
        counts: Counter[str] = Counter()
        for validator in (each.validator for each in self._validators.values()):
            counts.update({str(name): validator.compared.get(name, 0) for name in validator.expected})
        return counts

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
            run = self._run_of_note(note)
            parts[run] = (*parts.get(run, ()), note)
        return parts

    def _validator_for(self, first: Note) -> _RunValidator:
        if first not in self._validators:
            header = () if self._run_of else (self._header,)
            event = header[0] if header else note_event(first)
            with reading(), blaming_mapping(event=event):
                mapping = for_first_event(self._mapping, event)
                self._validators[first] = _RunValidator(
                    new_validator(mapping, is_thorough=self.is_thorough), header, self.actions
                )
        return self._validators[first]


class _RunValidator:
    """Validates one protocol run across all schedules.

    Args:
        validator: A new validator, whose trace mapping is specialized for this run.
        header: The events that precede the first note.
        actions: The set to which the names of the actions taken are added.
    """

    def __init__(self, validator: Validator, header: tuple[Event, ...], actions: set[str]) -> None:
        self._mapping, self.validator, self._actions = validator.mapping, validator, actions
        self._events: Numbering[Event] = Numbering()
        self._reader_states: Numbering[tuple[tuple[Event, ...], int]] = Numbering()
        self._reader_states.number(None, (header, 0))
        self._frontiers: Numbering[tuple[Any, ...]] = Numbering()
        self._intern_frontier(self.validator.rules.initial_states)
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
        validator = replace(self.validator, states=dict.fromkeys(self._frontiers[frontier]))
        with reading([self._events[event]]) as events:
            validator.follow(next(events))
            require_header_step(validator)
        if validator.stop_reason:
            return Halt(validator.stop_reason.undecided_reason)
        trails = (trail for trail in validator.states.values() if isinstance(trail, tuple))
        self._actions.update(step.action for _, steps in trails for step in steps)
        return self._intern_frontier(tuple(validator.states))

    def _intern_frontier(self, states: tuple[Any, ...]) -> int:
        return self._frontiers.number(frozenset(states), states)

    def _advance_reader(self, reader_state: int, observations: tuple[Note, ...]) -> tuple[int, Numbers, Numbers]:
        """Return the reader's state after these notes, the events that it emits, and those that it buffers."""
        past, emitted_count = self._reader_states[reader_state]
        past = (*past, *map(note_event, observations))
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

    with reading(past) as all_notes:
        with blaming_mapping():
            generator = read(all_notes)  # its signature may be wrong
        complete = list(generator)
    stream = source()
    with suppress(Exception):  # the real notes raise none, so the filler did; then the reader's state is not merged
        for event in read(stream):
            events.append(event)  # noqa: PERF402  # `source` reads the length during the loop
    return reader_snapshot, events[:emitted], complete[emitted:]


IDLE: Final = note_event(Note(0, "n1", "idle"))
"""A filler event that follows the last note. Whatever the reader emits after it is discarded.

It replaces the last real note in the reader's loop variables, so that equivalent reader states have equal snapshots.
"""
