"""Rewords a record of steps for display, so that it has the user's names in place of those that upheld makes up.

The saved record keeps the real names, on which the selection of steps and the digests depend.
"""

from __future__ import annotations

import re
from itertools import count
from math import inf
from typing import Final

from msgspec.structs import replace

from ..histories.steps import KeyStep, Step, StepRecord, format_tree
from ..histories.trace import Note, Trace
from ..histories.values import to_json
from .step_text import VALUE_WIDTH_MAX

WAIT_TIMER: Final = re.compile(r"(sleep|call|gather|spawn|lock) \d{7,}")
"""The timer of one wait of a `SequentialNode` or `SequentialClient`."""

REPLICA_STATE: Final = re.compile(r"(?:after )?(<n\d+#\d+>)")
"""The placeholder by which the host of a CRDT adapter refers to a replica after one call."""
HOST_MESSAGES: Final = {
    "change": "an edit",
    "pull": "a request to pull",
    "want": "a request for updates",
    "offer": "updates",
    "read": "a request for the value",
    "shown": "the value",
    "done": "a reply",
    "error": "a refusal",
}
SAVED_REPLICA: Final = "<the replica>"


def reword_steps(record: StepRecord, trace: Trace) -> None:
    """Reword a record in place, given the trace of its run."""
    notes = dict(enumerate(note for note in trace if not note.is_transport))
    _name_timers(record)
    for effect in (effect for step in record.steps for effect in step.effects):
        note = None if effect.note is None else notes.get(effect.note)
        if note and note.kind == effect.name and len(note.facts) == len(note.fact_names) > 1:
            effect.value = format_tree(f"({note.describe_facts()})", VALUE_WIDTH_MAX)
    if any(map(is_adapter_call, notes.values())):
        _name_adapter_calls(record, notes)


def is_adapter_call(note: Note) -> bool:
    """Return whether the host of a CRDT adapter recorded this note for a call."""
    return note.kind == "called" and bool(note.facts and REPLICA_STATE.fullmatch(str(note.facts[0])))


def _name_timers(record: StepRecord) -> None:
    """Name the timer of each wait by its kind, such as `sleep`. One that overlaps another becomes `sleep #2`."""
    ends = {
        (step.node, name): step.number if due is None else inf
        for step in record.steps
        for name, due in step.timers.items()
    }
    labels: dict[tuple[str, str], str] = {}
    taken_until: dict[tuple[str, str], float] = {}

    def label(step: Step, name: str) -> str:
        timer = step.node, name
        if timer not in labels and (wait := WAIT_TIMER.fullmatch(name)):
            choices = (wait[1] if number == 1 else f"{wait[1]} #{number}" for number in count(1))
            labels[timer] = next(each for each in choices if taken_until.get((step.node, each), 0) <= step.number)
            taken_until[step.node, labels[timer]] = ends.get(timer, step.number)
        return labels.get(timer, name)

    for step in record.steps:
        step.name = label(step, step.name)
        for effect in step.effects:
            if effect.kind in {"set_timer", "cancel_timer"}:
                effect.name = label(step, effect.name)
        ended_first = sorted(step.timers.items(), key=lambda timer: timer[1] is not None)  # a label may be reused
        step.timers = {label(step, name): due for name, due in ended_first}
    for claim, selection in record.selections.items():
        keys = (
            replace(key, subject=labels.get((record.step(key.step).node, key.subject), key.subject))
            for key in selection.steps
        )
        record.selections[claim] = replace(selection, steps=tuple(keys))


def _name_adapter_calls(record: StepRecord, notes: dict[int, Note]) -> None:
    """Describe each step of a CRDT suite by its calls of the adapter, in place of the host's messages and notes."""
    numbers: dict[object, int] = {}
    for message in record.messages:
        message.text = HOST_MESSAGES.get(message.kind, message.text)
    for step in record.steps:
        calls = []
        for note in (notes[each.note] for each in step.effects if each.note is not None and each.note in notes):
            match note.kind, note.facts:
                case "called", (state, str(call)):
                    numbers[state] = step.number
                    calls.append(call.removeprefix("restarts: "))
                case "value", (value,) if calls:
                    calls[-1] += f" -> {format_tree(to_json(value), VALUE_WIDTH_MAX)}"
                case "raised", (call, method, kind, _):
                    calls.append(f"{call} -> {kind} in {method}")
        if calls:
            text = REPLICA_STATE.sub(lambda state: f"as of step {numbers.get(state[1], '?')}", "; ".join(calls))
            step.action = f"calls {text}"
            if step.message is not None:
                record.messages[step.message].kind = text.partition("(")[0]
        elif step.handler and any(each.kind == "complete" for each in step.effects):
            step.action, step.effects = "(the suite) tests copies of the replicas", ()
        elif step.message is not None:
            step.action = f"receives {record.messages[step.message].text} from {record.messages[step.message].sender}"
        elif step.kind == "invoke":
            step.detail = ""  # the arguments are random choices, which the host resolves
        effects = (each for each in step.effects if each.kind not in {"note", "sync"})
        step.effects = tuple(replace(each, value=SAVED_REPLICA) if each.kind == "store" else each for each in effects)
        for disk in (step.synced, step.unsynced):
            disk.update({key: SAVED_REPLICA for key, value in disk.items() if value})
    for claim, selection in record.selections.items():
        keys = (KeyStep(key.step, "called") if key.reason == "noted" else key for key in selection.steps)
        record.selections[claim] = replace(selection, steps=tuple(keys))
