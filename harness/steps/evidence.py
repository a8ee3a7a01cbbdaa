"""Finds the calls that produced what a counterexample cites, and the one among them at which a failure opens.

The record links each note and each history event to its step, and each message to its sender, so nothing is guessed.
"""

from __future__ import annotations

from collections.abc import Collection, Iterator, Mapping

from ...checkers.verdict import Anomaly
from ...histories.event import Kind, Operation
from ...histories.steps import KeyStep, Step, StepRecord
from ...histories.trace import Note, Trace
from ...specs.objects.cell import present
from .dependencies import Candidate


def find_evidence(record: StepRecord, anomaly: Anomaly, trace: Trace, *, is_liveness: bool) -> Candidate | None:
    """Return the call that completes a counterexample, or None if there is no such call.

    That is the reply to the operation that no order can place, if the checker names one. Otherwise it is the last cited
    note or reply, or the first exception if none is cited. A liveness failure has evidence only if it cites a refusal.
    """
    by_event = index_events(record)

    def list_replies(operations: Collection[Operation]) -> list[Candidate]:
        replies = (next(list_replying_calls(record, each, by_event), None) for each in operations)
        return [each for each in replies if each]

    operations = [each for each in anomaly.operations if each not in anomaly.beside]
    if is_liveness:
        cited = list_replies([each for each in operations if each.outcome is Kind.FAIL])
    elif anomaly.order:
        cited = list_replies(anomaly.order[-1:])
    else:
        # A slow write may be acknowledged after the wrong read that saw it, so replies with a value come first.
        with_values = [each for each in operations if not _is_acknowledgement(each)]
        cited = list_replies(with_values) or list_replies(operations)
        cited += list_noting_calls(record, anomaly.facts, trace)
    if cited:
        return max(cited, key=lambda each: each.key.step)
    return None if is_liveness else next(list_raising_calls(record), None)


def _is_acknowledgement(operation: Operation) -> bool:
    """Return whether the reply to an operation says only that its update has succeeded."""
    return operation.outcome is Kind.OK and operation.argument is not None and present(operation.result) is None


def index_events(record: StepRecord) -> dict[int | None, Step]:
    """Return the step of each history event, by its index."""
    return {event: step for step in record.steps for event in step.events}


def list_raising_calls(record: StepRecord) -> Iterator[Candidate]:
    """Yield the calls that raised an exception, in order."""
    for step in record.steps:
        if step.raised:
            yield Candidate(1, KeyStep(step.number, "raised", step.raised.type), step.raised.line)


def list_noting_calls(record: StepRecord, facts: Collection[Note], trace: Trace) -> Iterator[Candidate]:
    """Yield the call that recorded each of these notes of a trace, in order."""
    cited = set(facts)
    notes = [note for note in trace if not note.is_transport]
    for step in record.steps if cited else ():
        for effect in step.effects:
            if effect.note is not None and notes[effect.note] in cited:
                yield Candidate(1, KeyStep(step.number, "noted", effect.name), effect.line)


def list_replying_calls(
    record: StepRecord, operation: Operation, by_event: Mapping[int | None, Step]
) -> Iterator[Candidate]:
    """Yield the call that sent the reply to an operation, if any, and then the client's call that completed it."""
    completed = by_event.get(operation.completion)
    if completed is None or not completed.is_call or operation.outcome is Kind.INFO:
        return
    if completed.kind == "message" and completed.cause:
        effects = record.step(completed.cause).effects
        line = next(each.line for each in effects if each.message == completed.message)
        yield Candidate(1, KeyStep(completed.cause, "replied", operation.action), line)
    yield Candidate(1, KeyStep(completed.number, "completed", operation.action))
