"""Inference of Jepsen-style transactions, whose arguments are arrays of micro-operations.

A micro-operation, such as `["r", "x", null]`, is called a *step* here.
"""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from itertools import chain
from operator import itemgetter, length_hint
from typing import Any, Final, TypeGuard

import numpy as np

from ...histories.columnar.columns import ABSENT
from ...histories.errors import MalformedHistory
from ...histories.event import Missing
from ...histories.field_names import split_words
from ...histories.fields import extra_fields
from ...histories.queries import QUERIES
from ...histories.values import Map, Value, identity
from ...platforms import shell
from ...specs.model import Model
from ...specs.objects.list_append import ListAppend
from .decisions import Decision, interpreted, quote
from .fields import Field, account_for_fields, other_fields
from .grammar import KEY, VALUE, field
from .view import NOTHING, Codes, OperationView
from .workloads import KnownWorkload, guess_workload, log, long_forks, named_workload

LOG_STEPS: Final = frozenset({"send", "poll"})
READS: Final = frozenset({"r", "read"})
TRANSACTION: Final = "txn"

_ACTION_FIELDS: Final = ("f", "op", "type", "action", "fn")
_STANDARD_NAMES: Final = {
    "read": "r",
    "get": "r",
    "write": "w",
    "put": "w",
    "set": "w",
    "r": "r",
    "w": "w",
    "append": "append",
}

_CONTROL_ACTIONS: Final = frozenset({"assign", "subscribe", "crash", "debug-topic-partitions"})
"""The actions of log clients that do not consist of micro-operations."""


def interpret_transactions(view: OperationView, model: Model[Any] | None) -> KnownWorkload | None:
    """Interpret operations that consist of micro-operations, or return None if they are of another kind."""
    steps = step_names(view)
    if (
        any(_standard_name(step) not in {step, None} for step in steps)
        or (steps and has_empty_results(view))
        or ("r" in steps and _has_short_steps(view))
        or (not steps and view.actions == {TRANSACTION})
    ):
        normalize_steps(view)
        steps = step_names(view)
    if not steps:
        return _unsupported(view) if model is None and are_opaque(view) else None
    may_query = model is None or type(model) is ListAppend  # the verdict on lists with queries names this model
    has_queries = may_query and not steps.isdisjoint(QUERIES) and all(map(_is_known_step, _all_steps(view)))
    if not has_queries and not steps <= {"r", "w", "append"}:
        if model is not None or steps <= LOG_STEPS:
            return log() if model is None else named_workload(model)
        return _unsupported(view)
    rename_to_transactions(view)
    _take_reads_from_arguments(view)
    _ignore_uniform_level(view)
    if has_queries:
        workload = KnownWorkload("store with queries")
    elif model is not None:
        workload = named_workload(model)
    elif "append" not in steps:
        workload = long_forks() if is_long_fork_workload(view) else guess_workload(view)
    else:
        workload = KnownWorkload("store of lists and registers") if "w" in steps else named_workload(ListAppend())
    return workload._replace(is_transactional=True)


def _unsupported(view: OperationView) -> KnownWorkload:
    """Return the workload whose problem names the first transaction that does not consist of known steps."""
    rows = np.flatnonzero(~view.has_action(*_CONTROL_ACTIONS))
    problems = zip(rows.tolist(), map(_find_step_error, view.values_at(view.argument, rows)), strict=True)
    row, problem = next((row, problem) for row, problem in problems if problem)
    line = _where(view, row)["line"]
    return KnownWorkload("transactions", problem=f"no checker for this yet: the transaction on line {line} {problem}")


def _find_step_error(recorded: Value) -> str:
    """Return why an argument is not a list of known steps, or "" if it is one."""
    if not isinstance(recorded, tuple):
        found = f"{'the text ' * isinstance(recorded, str)}{quote(recorded)}"
        return f'is {found}; record a JSON array of reads and writes, such as [["r","x",null]]'
    for step in recorded:
        if not _is_known_step(step):
            return f'has the step {quote(step)}; a step is ["r",KEY,RESULT], ["w",KEY,VALUE] or ["append",KEY,ELEMENT]'
    return ""


def _is_known_step(step: Value) -> bool:
    match step:
        case ("r" | "w" | "append", *_):
            return True
        case (name, tuple(), _):
            return name in QUERIES
    return False


def _where(view: OperationView, row: int) -> dict[str, Any]:
    return view.recorded.where(int(view.recorded.columns.index[view.pairing.invocation[row]]))


def _take_reads_from_arguments(view: OperationView) -> None:
    """In a table without results, take each transaction as its own result.

    Raises:
        MalformedHistory: The reads are all alike or empty, so they may be placeholders.
    """
    column = next((entry.name for entry in view.recorded.coverage if entry.code == "value-column"), None)
    if column is None or (view.is_ok & view.has_type(view.raw_result, tuple)).any():
        return
    rows = view.is_ok & ~view.has_value(view.result)
    arguments: list[Any] = view.values_at(view.argument, rows)
    reads = {step[-1] for step in chain.from_iterable(arguments) if step[0] == "r"}
    if reads and not (len(reads) > 1 and reads - {None, ()}):
        both = shell.quote(f"value={column},result={column}")
        raise MalformedHistory(
            "the transaction has no result",
            hint=f"If its value has the results of its reads, pass --columns {both}; "
            "if another column has them, pass --columns result=NAME",
            **_where(view, int(np.argmax(rows))),
        )
    reason, remedy = "taken from the value, whose reads are filled in", "to override, pass --columns result=NAME"
    view.apply(interpreted("result", reason, remedy), rows, result=view.argument)


def _ignore_uniform_level(view: OperationView) -> None:
    """Set aside a field such as `isolation` if it has the same value in every transaction."""
    columns, pairing = view.recorded.columns, view.pairing
    if not columns.extras:
        return
    begins = columns.index[pairing.invocation]
    ends = np.where(pairing.completion == ABSENT, begins, columns.index[pairing.completion])
    of_first = (columns.extras.get(int(events[0]), Map()) for events in (begins, ends))
    for name, level in dict(chain.from_iterable(map(extra_fields, of_first))).items():
        if "isolation" not in split_words(name):
            continue
        levels = {at: each for at, extra in columns.extras.items() for key, each in extra_fields(extra) if key == name}
        if {*levels.values()} == {level} and np.isin([begins, ends], [*levels]).any(axis=0).all():
            reason, remedy = f"is {quote(level)} in every transaction", "to choose the level, pass --consistency"
            view.apply(Decision("field", name, "ignored", reason, remedy), view.has_action(TRANSACTION))


def step_names(view: OperationView) -> frozenset[str]:
    """Return the names of all micro-operations, or nothing if some operation does not consist of them."""
    actions = view.actions - _CONTROL_ACTIONS
    if not actions or not view.arguments(*actions) <= {tuple}:
        return frozenset()
    steps = [*_all_steps(view)]
    names = frozenset(map(itemgetter(0), steps) if {*map(type, steps)} == {tuple} and all(steps) else ())
    return names if all(isinstance(name, str) for name in names) else frozenset()


def _all_steps(view: OperationView) -> Iterator[Any]:
    arguments: list[Any] = view.distinct_arguments(*view.actions - _CONTROL_ACTIONS)
    return chain.from_iterable(arguments)


def _has_short_steps(view: OperationView) -> bool:
    """Return whether a request or result has a step without a value, such as Elle's `[:r k]`."""
    results = (each for each in view.distinct_results(*view.actions - _CONTROL_ACTIONS) if type(each) is tuple)
    return 2 in map(length_hint, chain(_all_steps(view), chain.from_iterable(results)))


def are_opaque(view: OperationView) -> bool:
    """Return whether the history has only transactions, and none of them consists of micro-operations."""
    arguments = (
        [recorded for recorded in view.distinct_arguments(TRANSACTION) if recorded]
        if view.actions == {TRANSACTION}
        else []
    )
    return bool(arguments) and not any(map(_are_steps, arguments))


def _are_steps(recorded: Value) -> TypeGuard[tuple[tuple[Value, ...], ...]]:
    return isinstance(recorded, tuple) and all(
        isinstance(step, tuple) and len(step) > 0 and isinstance(step[0], str) for step in recorded
    )


def rename_to_transactions(view: OperationView) -> None:
    """Rename every action to `txn`."""
    for action in sorted(view.actions - {TRANSACTION}):
        decision = Decision(
            "action", action, "interpreted", f"treated as {TRANSACTION}: it consists of reads and writes"
        )
        view.apply(decision, view.has_action(action), action=TRANSACTION)


def normalize_steps(view: OperationView) -> None:
    """Normalize micro-operations that are objects or use other names to the form `["r", "x", null]`."""
    arguments = view.distinct(view.argument).values()
    if not arguments or not all(isinstance(recorded, tuple) and all(map(_is_step, recorded)) for recorded in arguments):
        return
    reason, remedy = "treated as reads and writes", 'to override, record steps such as ["r","x",null]'
    if new := _normalized(view, view.argument):
        rows = view.among(view.argument, new)
        view.apply(interpreted("argument", reason, remedy), rows, argument=view.translate(view.argument, new))
        account_for_fields(view, rows, "request", _fields_beside_steps)
    if new := _normalized(view, view.result):
        rows = view.among(view.result, new)
        view.apply(interpreted("result", reason, remedy), rows, result=view.translate(view.result, new))
        account_for_fields(view, rows, "response", _fields_beside_steps)
        account_for_fields(view, rows, "response", _fields_of_steps_without_value, may_be_result=True)
    without_result = view.is_ok & ~view.has_value(view.result)
    writing = [code for code, each in view.distinct(view.argument[without_result]).items() if _only_writes(each)]
    decision = interpreted("result", "a transaction that only writes is treated as returning its argument")
    view.apply(decision, without_result & view.among(view.argument, writing), result=view.argument)


def _normalized(view: OperationView, codes: Codes) -> dict[int, Value]:
    """Return the normal form of each transaction that has another."""
    arrays = {code: each for code, each in view.distinct(codes).items() if isinstance(each, tuple)}
    return {code: steps for code, each in arrays.items() if (steps := (*map(_normalize_step, each),)) != each}


def _fields_beside_steps(recorded: Value, _steps: Value) -> Iterator[Field]:
    for step in recorded if isinstance(recorded, tuple) else ():
        yield from other_fields(step, _ACTION_FIELDS, KEY, VALUE)


def _fields_of_steps_without_value(recorded: Value, _steps: Value) -> Iterator[Field]:
    for step in recorded if isinstance(recorded, tuple) else ():
        if isinstance(step, Map) and not any(name.lower() in VALUE for name in step):
            yield from other_fields(step, _ACTION_FIELDS, KEY)


def has_empty_results(view: OperationView) -> bool:
    """Return whether some ok completion has no result, which is valid for a write-only transaction."""
    return not NOTHING.isdisjoint(view.results(*view.actions - _CONTROL_ACTIONS))


def _only_writes(recorded: Value) -> bool:
    return _are_steps(recorded) and all(step[0] in {"w", "append"} for step in recorded)


def _is_step(recorded: Value) -> bool:
    return _normalize_step(recorded) is not recorded or (
        isinstance(recorded, tuple) and len(recorded) > 0 and isinstance(recorded[0], str)
    )


def _standard_name(name: str) -> str | None:
    return _STANDARD_NAMES.get(name.lower().removeprefix(":"))


def _normalize_step(step: Value) -> Value:
    """Normalize `{"f": "read", "key": "x"}` and `["read", "x"]` to `["r", "x", null]`."""
    if isinstance(step, Map):
        fields = {name.lower(): value for name, value in step.items()}
        action, key, value = field(fields, _ACTION_FIELDS), field(fields, KEY), field(fields, VALUE)
        if not isinstance(action, str) or isinstance(key, Missing):
            return step
        return _normalize_step((action, key, None if isinstance(value, Missing) else value))
    if (
        isinstance(step, tuple)
        and len(step) in {2, 3}
        and isinstance(step[0], str)
        and (name := _standard_name(step[0]))
    ):
        return (name, step[1], step[2] if len(step) == 3 else None)
    return step


def is_long_fork_workload(view: OperationView) -> bool:
    """Return whether the history matches Jepsen's long-fork workload.

    Each transaction either reads a group of keys or writes 1 to one key, and no key is written twice. Keys are integers
    in aligned groups, such as 6, 7 and 8 for groups of three.
    """
    written_keys, group_sizes = [], set()
    for recorded in view.distinct_arguments(*view.actions):
        steps = recorded if _are_steps(recorded) else ()
        if all(step[0] in READS for step in steps):
            group_sizes.add(_size_of_group([step[1] for step in steps]))
        elif len(steps) == 1 and len(steps[0]) == 3 and steps[0][2] == 1:
            written_keys.append(identity(steps[0][1]))
        else:
            return False
    return len(group_sizes) == 1 and 0 not in group_sizes and len({*written_keys}) == len(written_keys)


def _size_of_group(keys: Sequence[Value]) -> int:
    """Return the size of the aligned group that `keys` form, or 0 if they form none."""
    numbers = sorted(key for key in keys if type(key) is int)
    size = len(keys)
    is_group = size > 1 and len(numbers) == size and numbers == [*range(numbers[0], numbers[0] + size)]
    return size if is_group and numbers[0] % size == 0 else 0
