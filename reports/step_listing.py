"""`upheld show --all` and `--step` for a simulated run: every step that passes the filters, or one step in full."""

from __future__ import annotations

from collections.abc import Collection, Iterator, Sequence
from itertools import groupby
from typing import Final

from ..histories.errors import UsageError
from ..histories.history import History
from ..histories.steps import HELPERS, Branch, Function, Step, StepRecord, format_tree
from .idle_steps import find_idle_steps, format_idle_steps
from .step_rows import INDENT, Row, detail_rows, heading_row, place_of
from .step_text import VALUE_WIDTH_MAX, format_reason, format_time
from .timeline import NEAR_EVENT, View

UNFOLDED_MAX: Final = 4


def filter_steps(
    record: StepRecord, history: History, view: View, kinds: Collection[str], *, saved: StepRecord | None = None
) -> list[Step]:
    """Return the steps in the view that send or handle a message of one of these kinds, or of any kind if none is given.

    A message also has its kind in `saved`, the record before it was reworded.

    Raises:
        UsageError: The run has no message of one of the kinds.
    """
    messages = [*enumerate(record.messages), *enumerate(saved.messages if saved else ())]
    known = {_fold(each.kind): each.kind for _, each in messages}
    if unknown := [kind for kind in kinds if _fold(kind) not in known]:
        advice = f"use one of {', '.join(sorted(known.values()))}" if known else "it has no messages"
        raise UsageError(f"--message: the run has no message of the kind {unknown[0]!r}; {advice}")
    steps: Sequence[Step] = record.steps
    if view.processes or view.key is not None:
        steps = _caused_by_operations(steps, history, View(processes=view.processes, key=view.key))
    if view.around is not None:
        near = [step.number for step in record.steps for at in step.events if abs(at - view.around) <= NEAR_EVENT]
        steps = [step for step in steps if near and near[0] <= step.number <= near[-1]]
    if view.nodes:
        steps = [step for step in steps if not step.node or {step.node, step.node.partition(".")[0]} & {*view.nodes}]
    if kinds:
        wanted = {*map(_fold, kinds)}
        matching = {at for at, message in messages if _fold(message.kind) in wanted}
        steps = [step for step in steps if matching & _messages_of(step)]
    until_ns = view.until_ns
    return [step for step in steps if (view.since_ns or 0) <= step.time and (until_ns is None or step.time <= until_ns)]


def _messages_of(step: Step) -> set[int | None]:
    return {step.message, *step.other_messages, *(effect.message for effect in step.effects)}


def _fold(kind: str) -> str:
    """Return a form in which a message's kind equals the name of its class."""
    return kind.replace("_", "").lower()


def _caused_by_operations(steps: Sequence[Step], history: History, view: View) -> list[Step]:
    """Return the steps of the view's operations, and those that followed from them through messages."""
    events = {at for each in history.operations if view.admits(each) for at in (each.invocation, each.completion)}
    chosen: dict[int, Step] = {}
    for step in steps:
        if not events.isdisjoint(step.events) or (step.kind != "timer" and step.cause in chosen):
            chosen[step.number] = step
    return list(chosen.values())


def listing_rows(record: StepRecord, steps: Sequence[Step], *, folds: bool = False) -> Iterator[Row]:
    """Yield the rows of these steps. With `folds`, consecutive idle steps share one row."""
    yield Row(f"{len(steps):,} of {len(record.steps):,} steps:")
    idle, advice = find_idle_steps(record) if folds else set(), "--time or --message lists them"
    if folds:
        idle |= {step.number for step in steps if step.kind == "hold"}
    for is_idle, consecutive in groupby(steps, lambda step: step.number in idle):
        group = list(consecutive)
        if is_idle and len(group) > 1:
            yield Row(f"{'...':>5}  {format_idle_steps(group)}", advice, style="dim")
            advice = ""
            continue
        for step in group:
            yield heading_row(record, step)._replace(place=place_of(record, step.handler))
            yield from detail_rows(record, step)


def full_step_rows(record: StepRecord, step: Step) -> Iterator[Row]:
    """Yield a step with its cause, the node's state after it, and the source of the functions that ran."""
    cause = "" if step.cause is None else f"caused by step {step.cause}"
    yield heading_row(record, step)._replace(remark=cause, place=place_of(record, step.handler))
    yield from detail_rows(record, step)
    keys = (key for selection in record.selections.values() for key in selection.steps if key.step == step.number)
    yield from (Row(f"This step {reason}.") for reason in dict.fromkeys(format_reason(record, key) for key in keys))
    if step.node:
        yield from (Row(""), Row(f"State of {step.node} after this step (* marks a change):", style="bold"))
        yield from _state_rows(record, step)
    yield from _source_rows(record, step)


def _state_rows(record: StepRecord, step: Step) -> Iterator[Row]:
    state = record.state_at(step.node, step.number)
    changed = {change.path[0] for change in step.changes if change.path}
    if not state.is_up:
        yield Row("  it is down")
    for name, value in state.memory.items.items() if isinstance(state.memory, Branch) else ():
        mark = "*" if name in changed else " "
        yield Row(f"{mark} {name.removeprefix('.')} = {format_tree(value, 5 * VALUE_WIDTH_MAX)}")
    for label, values, changes in (("synced", state.synced, step.synced), ("unsynced", state.unsynced, step.unsynced)):
        yield from (Row(f"{'*' if key in changes else ' '} {label} {key} = {value}") for key, value in values.items())
    for name, time in state.timers.items():
        due = f" is due at {format_time(record, time)}" if record.is_timed else " is pending"
        yield Row(f"{'*' if name in step.timers else ' '} timer {name}{due}")


def _source_rows(record: StepRecord, step: Step) -> Iterator[Row]:
    ran = record.lines_of(step)
    is_complete = bool(ran)
    if not is_complete:  # of a Go node, only the stacks at its effects are known
        ran = tuple(line for each in step.effects if each.line for line in (each.line, *each.callers))
    indices = [*dict.fromkeys(line.function for line in ran)]
    own = [index for index in indices if not record.functions[index].file.startswith(HELPERS)] or indices
    for index in own:
        numbers = {line.number for line in ran if line.function == index}
        yield from _function_rows(record.functions[index], numbers, is_complete=is_complete)
    if helpers := [record.functions[index].name for index in indices if index not in own]:
        yield from (Row(""), Row(f"Not shown: upheld's {', '.join(helpers)}", style="dim"))


def _function_rows(function: Function, ran: Collection[int], *, is_complete: bool) -> Iterator[Row]:
    """Yield the source of a function. If `ran` is complete, long stretches of lines that did not run are folded."""
    place = f"{function.file}:{function.first_line}"
    marked = "ran" if is_complete else "led to an effect"
    yield from (Row(""), Row(f"{function.name} (> marks a line that {marked})", place=place, style="bold"))
    lines = enumerate(function.source.rstrip().split("\n"), function.first_line)
    for has_run, group in groupby(lines, lambda line: line[0] in ran):
        mark, style = (">", "") if has_run else (" ", "dim")
        rows = [Row(f"{mark}{number:>{len(INDENT) - 2}} {text.expandtabs()}", style=style) for number, text in group]
        if is_complete and not has_run and len(rows) > UNFOLDED_MAX:
            rows[1:-1] = [Row(f"{INDENT}... {len(rows) - 2} lines that did not run", style=style)]
        yield from rows
