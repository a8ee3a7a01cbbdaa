"""The data of the debugger: the recorded steps with their wording, for `state.js`, `panels.js` and `debugger.js`.

As in the record, each step has only what it changed. Empty fields are left out.
"""

from __future__ import annotations

from collections.abc import Mapping
from typing import Any

import msgspec

from ...histories.steps import Effect, SentMessage, Step, StepRecord, Suspect
from ...histories.values import to_json
from ..idle_steps import find_idle_steps
from ..inputs import ReportInput
from ..key_steps import latest_faults
from ..step_text import format_change, format_effect, format_fate, format_outcome, format_reason, format_step
from ..suspect import format_suspect, has_evidence
from .escaping import is_all_visible, visible
from .steps import Lanes


def debugger_data(item: ReportInput, record: StepRecord, positions: Mapping[int, int], lanes: Lanes) -> Any:
    """Return the data as JSON values.

    Args:
        item: The run.
        record: Its steps.
        positions: The position of each step in the diagram, by its number.
        lanes: The lanes of the diagram.
    """
    claims = [verdict.get("claim") for verdict in item.verdicts]
    selection = next((record.selections[claim] for claim in claims if claim in record.selections), None)
    selection = selection if claims else record.select_exception()
    suspect = record.suspect_of(selection) if selection else None
    data = {
        "isTimed": record.is_timed,
        "opening": selection.opening if selection else None,
        "violation": selection and (selection.opening if selection.evidence else selection.violation),
        "suspect": _describe_suspect(suspect) if suspect else None,
        "keySteps": [[key.step, format_reason(record, key)] for key in selection.steps] if selection else [],
        "faults": [step.number for step in latest_faults(record, selection)] if selection else [],
        "steps": [
            {"position": positions[step.number], "lane": lanes.of(step.node), **_describe_step(record, step)}
            for step in record.steps
        ],
        "messages": [_describe_message(message) for message in record.messages],
        "functions": [
            {"name": each.name, "file": each.file, "first": each.first_line, "lines": _split_lines(each.source)}
            for each in record.functions
        ],
        "idle": sorted(find_idle_steps(record)),
        "lineLists": record.line_lists,
    }
    plain = msgspec.to_builtins(data)
    return plain if is_all_visible(to_json(plain)) else _make_visible(plain)


def _describe_suspect(suspect: Suspect) -> dict[str, Any]:
    """Return the suspected step, with its label and the text of its button."""
    is_cause = has_evidence(suspect)
    other_label = "place where the violation showed" if suspect.kind == "showed" else "most relevant call"
    return {
        "step": suspect.step,
        "line": suspect.line,
        "text": format_suspect(suspect),
        "label": "suspected cause" if is_cause else other_label,
        "button": "cause" if is_cause else "symptom",
    }


def _describe_step(record: StepRecord, step: Step) -> dict[str, Any]:
    changes = [
        _omit_empty(
            text=format_change(change),
            path=change.path,
            new=change.new,
            line=change.line,
            isGuess=change.is_line_guessed or None,
        )
        for change in step.changes
    ]
    effects = [_describe_effect(record, effect) for effect in step.effects]
    if step.raised:
        text = f"raises {step.raised.type}: {step.raised.message}"
        effects.append(_omit_empty(kind="raise", text=text, line=step.raised.line))
    return _omit_empty(
        node=step.node,
        kind=step.kind,
        isCall=step.is_call or None,
        text=format_step(record, step, has_fields=False),
        message=step.message,
        cause=step.cause,
        ran=step.ran,
        changes=changes,
        effects=effects,
        timers=list(step.timers.items()),
        synced=list(step.synced.items()),
        unsynced=list(step.unsynced.items()),
    )


def _describe_effect(record: StepRecord, effect: Effect) -> dict[str, Any]:
    return _omit_empty(
        kind=effect.kind,
        text=format_effect(record, effect),
        outcome=format_outcome(record, effect) or None,
        line=effect.line,
        message=effect.message,
        applied=effect.applied,
        discarded=effect.discarded,
    )


def _describe_message(message: SentMessage) -> dict[str, Any]:
    return _omit_empty(
        sender=message.sender,
        to=message.to,
        text=message.text,
        step=message.step,
        deliveries=message.deliveries,
        fate=None if message.deliveries else format_fate(message),
        left=message.left,
        gone=message.gone,
    )


def _split_lines(source: str) -> list[str]:
    return source.expandtabs(4).rstrip().split("\n") if source else []


def _omit_empty(**fields: Any) -> dict[str, Any]:
    return {name: value for name, value in fields.items() if value not in (None, (), [])}


def _make_visible(value: Any) -> Any:
    """Apply `visible` to all text in a JSON value."""
    if isinstance(value, str):
        return visible(value)
    if isinstance(value, dict):
        return {visible(key): _make_visible(item) for key, item in value.items()}
    if isinstance(value, list | tuple):
        return [_make_visible(item) for item in value]
    return value
