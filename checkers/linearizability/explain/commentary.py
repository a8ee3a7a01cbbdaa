"""The remarks beside and below the table of a counterexample, which refer to operations by their numbers."""

from __future__ import annotations

from collections.abc import Iterator, Mapping
from typing import Any

from ....histories.event import MISSING, Kind, Missing, Operation
from ....histories.history import History
from ....histories.text import escape
from ....histories.values import Value, identity, same
from ....specs.model import Model, acknowledgements, append_actions, get_puts, is_cell, is_pure, put_by, shown_by
from ...abbreviation import abbreviate
from ..formatting import join_names
from ..prepare import call_of, result_of
from .background import Background
from .forced import Forced, PendingEffect
from .locks import Holding
from .results import format_results, format_value, join_alternatives
from .shrink import Counterexample


def format_row_remarks(
    model: Model[Any], example: Counterexample, forced: Forced, background: Background
) -> dict[int, str]:
    """Return the comments on pending operations and on an evicting put, by invocation index."""
    remarks = {each.part.operation.invocation: _format_effect(each, model) for each in forced.pending_effects()}
    remarks |= {
        part.operation.invocation: "it may have taken effect" for part in background.parts if part.operation.is_pending
    }
    for at, part in enumerate(background.before_miss):
        key, index = abbreviate(example.last.operation.key), part.operation.invocation
        use = "uses another key" if at else f"last use of {key}"
        remarks[index] = "; ".join(filter(None, (remarks.get(index), use)))
    if (eviction := background.eviction) is not None:
        evicts = (
            f"evicts {abbreviate(example.last.operation.key)}{'' if eviction.is_certain else ' in one valid order'}"
        )
        index = eviction.put.operation.invocation
        remarks[index] = "; ".join(filter(None, (remarks.get(index), evicts)))
    return remarks


def _format_effect(effect: PendingEffect, model: Model[Any]) -> str:
    """Describe what a pending operation must or may have done."""
    usual = acknowledgements(model).get(effect.part.operation.action, MISSING)
    values = [] if effect.allowed_results is None else [each.value for each in effect.allowed_results.results]
    results = format_results(values)
    is_obvious = results in ([], [format_value(usual)]) or sorted(results) == ["false", "true"]
    returned = "" if is_obvious else f", and returned {join_alternatives(results)}"
    return f"it {'must' if effect.is_needed else 'may'} have taken effect{returned}"


def format_conclusions(
    history: History,
    model: Model[Any],
    example: Counterexample,
    background: Background,
    rejected: Operation | None,
    numbers: Mapping[int, int],
) -> Iterator[str]:
    """Yield the sentences that connect the listed operations, whose `numbers` are given by invocation index."""
    last = numbers.get(example.last.operation.invocation)
    if rejected is not None and rejected.invocation in numbers:
        yield f"Operation {numbers[rejected.invocation]} tried to write that value, but was rejected."
    if rejected is None:
        yield from _format_unwritten(history, model, example)
    if last is None:
        return
    if (holding := background.holding) is not None:
        yield _format_holding(holding, numbers, last)
    if is_cell(model) and not any(part.operation.action in append_actions(model) for part in example.selected):
        yield from _format_overwrite(history, model, example, numbers)


def _format_unwritten(history: History, model: Model[Any], example: Counterexample) -> Iterator[str]:
    """Yield a sentence on the parts of the last result that no operation wrote. The summary covers a plain value."""
    last, initial = example.last.operation, history.header.initial
    result = result_of(history, model, last)
    if isinstance(result, Missing) or get_puts(model) is None or append_actions(model):
        return
    written = {identity(value) for part in example.sources for value in put_by(model, call_of(model, part.operation))}
    written |= {identity(result), *map(identity, put_by(model, call_of(model, last)))}
    unwritten = [
        abbreviate(value)
        for value in shown_by(model, call_of(model, last), result)
        if identity(value) not in written and value is not None and not _may_be_initial(value, initial)
    ]
    if unwritten:
        yield f"No operation wrote {join_names(unwritten)}."


def _may_be_initial(value: Value, initial: Value | Missing) -> bool:
    """Return whether `value` is the declared initial value, one of its elements, or a pair of a key and that value."""
    if isinstance(initial, Missing):
        return False
    candidates = {identity(each) for each in (initial, *(initial if isinstance(initial, tuple) else ()))}
    return any(identity(each) in candidates for each in (value, *(value[-1:] if isinstance(value, tuple) else ())))


def _format_holding(holding: Holding, numbers: Mapping[int, int], last: int) -> str:
    if holding.since is None or (acquire := holding.since.operation).invocation not in numbers:
        return (
            f"When operation {last} completed, the other operations included {holding.acquires:,} successful "
            f"acquire{'s' * (holding.acquires != 1)}, but at most {holding.releases:,} successful "
            f"release{'s' * (holding.releases != 1)}."
        )
    return (
        f"Process {escape(str(acquire.process))} acquired the lock in operation {numbers[acquire.invocation]}, "
        f"and still held it when operation {last} completed."
    )


def _format_overwrite(
    history: History, model: Model[Any], example: Counterexample, numbers: Mapping[int, int]
) -> Iterator[str]:
    """Yield a sentence on an operation that shows that the value that was read had been replaced, if there is one."""
    last = example.last.operation
    result = result_of(history, model, last)
    if isinstance(result, Missing) or len(shown := shown_by(model, call_of(model, last), result)) != 1:
        return
    listed = [part.operation for part in example.selected if part.operation.invocation in numbers]
    writers = [each for each in listed if identity(shown[0]) in map(identity, put_by(model, call_of(model, each)))]
    if len(writers) != 1 or (writer := writers[0]).outcome is not Kind.OK:
        return
    for each in reversed(listed):
        if each.outcome is Kind.OK and writer.precedes(each) and each.precedes(last):
            call, returned = call_of(model, each), result_of(history, model, each)
            if isinstance(returned, Missing):
                continue
            is_read = is_pure(model, call, returned)
            values = shown_by(model, call, returned) if is_read else put_by(model, call)
            if len(values) == 1 and not same(values[0], shown[0]):
                yield (
                    f"Operation {numbers[each.invocation]} {'read' if is_read else 'wrote'} {abbreviate(values[0])} after "
                    f"operation {numbers[writer.invocation]} wrote {abbreviate(shown[0])}, and completed before "
                    f"operation {numbers[last.invocation]} was invoked."
                )
                return


def format_omissions(example: Counterexample, background: Background, pending: int) -> Iterator[str]:
    """Yield the sentences on what is not listed. `pending` is the number of such pending updates of the object."""
    if background.has_more_writes:
        yield "Earlier writes that lead to these values are not listed."
    if pending == 1:
        yield "1 pending operation is not listed; it does not explain the result either."
    elif pending:
        yield f"{pending:,} pending operations are not listed; they do not explain the result either."
    if not example.minimal:
        yield "The counterexample may not be minimal."
