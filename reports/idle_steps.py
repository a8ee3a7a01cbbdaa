"""Finds the steps that lists fold, such as heartbeats, by what they do and not by their names.

A step is idle if it follows from a timer, repeats an earlier step of its node, and only sends messages and sets timers.
It may also change a *counter*: a number that every call for its input changes, such as the time of the last contact.
"""

from __future__ import annotations

import re
from collections.abc import Hashable, Sequence
from typing import Final

from ..histories.steps import Step, StepRecord
from .compact_values import compact

NUMBER: Final = re.compile(r"-?[\d.]+")
IDLE_EFFECTS: Final = frozenset({"send", "set_timer", "cancel_timer"})


def find_idle_steps(record: StepRecord) -> set[int]:
    """Return the numbers of the idle steps. A step that was selected for a violation is never idle."""
    periodic: set[int] = set()
    by_input: dict[Hashable, list[Step]] = {}
    for step in record.steps:
        if step.kind == "timer" or (step.kind == "message" and step.cause in periodic):
            periodic.add(step.number)
            sender = None if step.message is None else record.messages[step.message].sender
            by_input.setdefault((step.node, sender, step.name), []).append(step)
    idle = set()
    for steps in by_input.values():
        numbers = ({each.path for each in step.changes if NUMBER.fullmatch(str(each.new))} for step in steps)
        counters = set.intersection(*numbers)
        first: dict[Hashable, Step] = {}
        for step in steps:
            acts = step.events or step.raised or any(each.kind not in IDLE_EFFECTS for each in step.effects)
            is_quiet = not acts and all(each.path in counters for each in step.changes)
            if is_quiet and first.setdefault(_behavior(record, step), step) is not step:
                idle.add(step.number)
    for selection in record.selections.values():
        idle -= {selection.violation, selection.opening, *(key.step for key in selection.steps)}
    return idle


def _behavior(record: StepRecord, step: Step) -> Hashable:
    """Return what a repetition has in common. A program may hide its state, so its messages must be the same, too."""
    indices = (step.message, *(effect.message for effect in step.effects))
    messages = (record.messages[index] for index in indices if index is not None)
    is_program = step.ran is None
    return step.ran, *((each.to, each.reason, compact(each.text) if is_program else each.kind) for each in messages)


def format_idle_steps(steps: Sequence[Step]) -> str:
    """Return a summary such as `12 repeated steps (beat, ack) change nothing`."""
    inputs = ", ".join(dict.fromkeys(step.name for step in steps))
    counters = ", ".join(dict.fromkeys(change.name.partition("[")[0] for step in steps for change in step.changes))
    return f"{len(steps):,} repeated steps ({inputs}) change {f'only {counters}' if counters else 'nothing'}"
