"""The wording of recorded steps, for the terminal and the HTML report. The texts are plain and not yet escaped."""

from __future__ import annotations

import re
from typing import Final

from ..checkers.runs.notes import milliseconds
from ..histories.steps import Change, Effect, KeyStep, SentMessage, Step, StepRecord, format_tree
from ..histories.text import counted
from ..histories.trace import format_crash
from .compact_values import PARSED_WIDTH_MAX, changed_fields, compact
from .faults import ShownFault

VALUE_WIDTH_MAX: Final = 200

REASONS: Final = {
    "raised": "raises {subject}",
    "noted": "notes `{subject}`, which is part of the counterexample",
    "called": "makes a cited call",
    "replied": "answers the cited {subject}",
    "completed": "completes the cited {subject}",
    "wrote": "changes {subject}, which step {related} reads",
    "sent": "sends `{subject}` to {node} (step {related})",
    "duplicated": "handles the {subject} that step {related} handles again",
    "set-timer": "sets the timer {subject} of step {related}",
    "lost": "sends {subject}, which never arrives",
    "unsynced": "changes {subject}, which the crash in step {related} loses",
    "kept": "puts a cited value in {subject}",
    "last": "follows from a cited event, and sends nothing",
    "final": "is the node's last call for {subject}",
}


def format_time(record: StepRecord, time: int) -> str:
    """Return a time such as `12.5 ms`, or the move of the schedule of a run without time."""
    return milliseconds(time) if record.is_timed else f"move {time}"


def format_step(record: StepRecord, step: Step, *, has_fields: bool = True, is_compact: bool = False) -> str:
    """Return a step's node and input, such as `n2 receives from n1: Vote(term=1)`."""
    if step.action:
        return f"{step.node} {step.action}"
    if step.message is not None:
        message, first = record.messages[step.message], record.first_delivery(step)
        sender = f"{message.sender} (again; first in step {first.number})" if first else message.sender
        if step.other_messages:
            sender += f" (with {counted(len(step.other_messages), 'other message')})"
        if is_compact:
            return f"{step.node} ← {sender} {compact(message.text)}"
        if has_fields:
            return f"{step.node} receives from {sender}: {message.text}"
        return f"{step.node} receives {message.kind} from {sender}"
    if step.kind == "fault":
        kind = step.name.removeprefix("undo-")
        return f"fault: {ShownFault(kind, step.detail, 0).name}" + (" ends" if kind != step.name else "")
    action = {
        "start": "starts",
        "timer": f"handles the timer {step.name}",
        "invoke": f"invokes {step.detail or step.name}",
        "timeout": "times out",
        "crash": format_crash(step.name),
        "restart": "restarts",
        "synced": "completes a sync",
        "resume": "resumes",
        "hold": f"holds {step.name} from {step.detail} for a moment",
    }
    return f"{step.node} {action.get(step.kind, step.kind)}"


def format_reason(record: StepRecord, key: KeyStep) -> str:
    """Return why a call was selected, as a predicate: `changes log, which step 40 reads`."""
    node = record.step(key.related).node if key.related else ""
    return REASONS.get(key.reason, "{subject}").format(subject=key.subject, related=key.related, node=node)


def format_change(change: Change, width: int = VALUE_WIDTH_MAX) -> str:
    """Return a change of memory, such as `term: 1 -> 2`. Each value has at most `width` characters."""
    if member := _format_member(change):
        return member
    name = _index_in_place(change.name) or "self"
    if change.new is None:
        return f"{name} is removed" if change.path else "its memory is lost"
    new = format_tree(change.new, width)
    return f"{name} = {new}" if change.old is None else f"{name}: {format_tree(change.old, width)} -> {new}"


def format_compact_change(change: Change) -> str:
    """Return a change without the names inside its values, and without the fields that stay the same."""
    if member := _format_member(change):
        return member
    path = (f"[{compact(each[1:-1], has_names=False)}]" if each.startswith("[") else each for each in change.path)
    name = _index_in_place("".join(path).removeprefix("."))
    old, new = (None if tree is None else format_tree(tree, PARSED_WIDTH_MAX) for tree in (change.old, change.new))
    if new is None:
        return f"{name} is removed"
    if old is None:
        return f"{name} = {compact(new)}"
    if not (fields := changed_fields(old, new)):
        return f"{name}: {_format_transition(old, new, has_names=True)}"
    texts = (f"{field} {_format_transition(before, after, has_names=False)}" for field, before, after in fields)
    return f"{name}: {', '.join(texts)}"


def _index_in_place(name: str) -> str:
    """Return `log[2].Term` for `log.*.Term[2]`. A Go lab reports each field of a slice's elements as one list."""
    return re.sub(r"^([\w.]+)\.\*([\w.]*)(\[\d+\])", r"\1\3\2", name)


def _format_transition(old: str, new: str, *, has_names: bool) -> str:
    """Return `old -> new` in compact form, unless that would hide the difference."""
    before, after = compact(old, has_names=has_names), compact(new, has_names=has_names)
    return f"{old} -> {new}" if before == after else f"{before} -> {after}"


def _format_member(change: Change) -> str:
    """Return a change of a set, such as `votes gains 'n2'`, or "" for any other change."""
    if not change.path or not change.path[-1].startswith("{"):
        return ""
    verb = "loses" if change.new is None else "gains"
    return f"{Change(change.path[:-1]).name} {verb} {format_tree(change.new or change.old or '', VALUE_WIDTH_MAX)}"


def format_effect(record: StepRecord, effect: Effect, *, is_compact: bool = False) -> str:
    """Return an effect, such as `sends to n1: Vote(term=1)`. See also `format_outcome`."""
    if effect.message is not None:
        message = record.messages[effect.message]
        return f"sends to {message.to}: {compact(message.text) if is_compact else message.text}"
    delay = "" if effect.delay_ns is None else f" to {milliseconds(effect.delay_ns)}"
    return {
        "set_timer": f"sets the timer {effect.name}{delay}",
        "cancel_timer": f"cancels the timer {effect.name}",
        "store": f"stores {effect.name} = {compact(effect.value, has_names=False) if is_compact else effect.value}",
        "erase": f"erases {effect.name}",
        "sync": "syncs",
        "note": f"notes {effect.name} {effect.value}".rstrip(),
        "complete": f"completes: {effect.name} {effect.value}".rstrip(),
    }.get(effect.kind, effect.kind)


def format_outcome(record: StepRecord, effect: Effect) -> str:
    """Return what prevented an effect or the delivery of its message, or "" if nothing did."""
    if effect.discarded is not None:
        return f"discarded by the crash in step {effect.discarded}"
    if effect.applied is None:
        return "still waiting at the end"
    message = None if effect.message is None else record.messages[effect.message]
    return "" if message is None or message.fate == "delivered" else format_fate(message)


def format_fate(message: SentMessage) -> str:
    """Return what became of a message."""
    return {
        "delivered": f"handled in step {' and '.join(map(str, message.deliveries))}",
        "in-flight": "in flight at the end",
        "unsent": "still waiting at the end",
    }.get(message.fate, f"lost: {message.reason}" if message.reason else "lost")
