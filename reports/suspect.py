"""The wording of a failure's suspected cause, and its source line with the neighbors."""

from __future__ import annotations

from collections.abc import Iterator
from textwrap import dedent
from typing import Final

from ..histories.steps import StepRecord, Suspect
from .step_rows import INDENT, Row

NEIGHBORS: Final = 2
"""The number of source lines on each side of the suspected one."""

SUSPICIONS: Final = {
    "raised": "raises {subject}",
    "lost-write": "writes {subject}, which the crash in step {related} loses",
    "last-write": "is the last to write {subject}",
    "sent": "sends the value on which step {related} acts",
    "repeated": "acts again on the message of step {related}",
    "stopped": "leaves its node without a timer",
}


def has_evidence(suspect: Suspect) -> bool:
    """Return whether a rule found a cause in the step. Otherwise it is only the most relevant call."""
    return suspect.kind in SUSPICIONS


def format_evidence(step: int) -> str:
    return f"The violation showed in step {step}."


def format_suspect(suspect: Suspect) -> str:
    """Return the sentence that names the suspected step and the reason, or else where the violation showed."""
    if suspect.kind == "showed":
        return f"{format_evidence(suspect.step)} No specific cause was found."
    if not has_evidence(suspect):
        return f"No specific cause was found. The most relevant call is step {suspect.step}."
    suspicion = SUSPICIONS[suspect.kind].format(subject=suspect.subject, related=suspect.related)
    return f"Suspected cause: step {suspect.step} {suspicion}."


def source_rows(record: StepRecord, suspect: Suspect) -> Iterator[Row]:
    """Yield the name of the suspected function, and its source around the suspected line."""
    if suspect.line is None:
        return
    function, number = record.functions[suspect.line.function], suspect.line.number
    yield Row(f"{INDENT}in {function.name}:", place=record.location(suspect.line))
    first = max(number - NEIGHBORS, function.first_line)
    lines = function.source.split("\n")[first - function.first_line : number + NEIGHBORS + 1 - function.first_line]
    for at, text in enumerate(dedent("\n".join(lines).expandtabs()).split("\n") if any(lines) else (), first):
        mark, style = (">", "bold yellow") if at == number else (" ", "")
        yield Row(f"{INDENT}{mark}{at:>4} │ {text}".rstrip(), style=style)
