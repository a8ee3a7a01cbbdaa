"""Inference of Jepsen-style transactions, whose arguments are arrays of micro-operations such as `["r", "x", null]`."""

from __future__ import annotations

from collections.abc import Sequence
from typing import Final, TypeGuard

import msgspec
import numpy as np

from ...histories.columnar.columns import ABSENT
from ...histories.event import Missing
from ...histories.history import History
from ...histories.values import Map, Value, identity
from .grammar import KEY, VALUE, field
from .revision import Revision
from .shapes import NOTHING, Shapes

LOGS: Final = frozenset({"send", "poll"})
READS: Final = frozenset({"r", "read"})
READS_AND_WRITES: Final = READS | {"w", "write"}
TRANSACTION: Final = "txn"

_WORD: Final = ("f", "op", "type", "action", "fn")
_MEANS: Final = {"read": "r", "get": "r", "write": "w", "put": "w", "set": "w", "r": "r", "w": "w"}

_MOVES: Final = frozenset({"assign", "subscribe", "crash", "debug-topic-partitions"})
"""The actions of log clients that do not consist of micro-operations."""


def step_names(shapes: Shapes) -> frozenset[str]:
    """Return the names of all micro-operations, or nothing if some operation does not consist of them."""
    actions = shapes.actions - _MOVES
    if not actions or not shapes.arguments(*actions) <= {tuple}:
        return frozenset()
    words: set[str] = set()
    for recorded in shapes.given(*actions):
        if not _are_steps(recorded):
            return frozenset()
        words.update(str(step[0]) for step in recorded)
    return frozenset(words)


def are_opaque(shapes: Shapes) -> bool:
    """Return whether the history has only transactions, and none of them consists of micro-operations."""
    given = [recorded for recorded in shapes.given(TRANSACTION) if recorded] if shapes.actions == {TRANSACTION} else []
    return bool(given) and not any(map(_are_steps, given))


def _are_steps(recorded: Value) -> TypeGuard[tuple[tuple[Value, ...], ...]]:
    return isinstance(recorded, tuple) and all(
        isinstance(step, tuple) and len(step) > 0 and isinstance(step[0], str) for step in recorded
    )


def as_transactions(history: History) -> History:
    """Rename every client action to `txn`."""
    columns = history.columns
    if {columns.actions[code] for code in np.unique(columns.action[columns.is_client()])} <= {TRANSACTION}:
        return history
    actions = (*columns.actions, *({TRANSACTION} - {*columns.actions}))
    action = np.where(columns.is_client(), np.int32(actions.index(TRANSACTION)), columns.action)
    columns = msgspec.structs.replace(columns, actions=actions, action=action)
    return History(columns, header=history.header, notes=history.notes, path=history.path, lines=history.lines)


def with_plain_steps(history: History) -> History:
    """Normalize micro-operations that are objects or use other names to the form `["r", "x", null]`."""
    revision = Revision(history)
    arguments = [recorded for _, recorded in revision.distinct(revision.argument)]
    if not arguments or not all(isinstance(recorded, tuple) and all(map(_is_step, recorded)) for recorded in arguments):
        return history
    for rows, name in ((revision.argument != ABSENT, "argument"), (revision.is_ok, "result")):
        codes = getattr(revision, name)
        recorded = revision.distinct(codes[rows])
        normalized = {code: tuple(map(_plain, each)) for code, each in recorded if isinstance(each, tuple)}
        setattr(revision, name, revision.replaced(codes, rows, codes, normalized))
    silent = revision.is_ok & ~revision.has_value(revision.result)
    written = {
        code: recorded for code, recorded in revision.distinct(revision.argument[silent]) if _only_writes(recorded)
    }
    revision.result = revision.replaced(revision.result, silent, revision.argument, written)
    return revision.history()


def has_empty_results(shapes: Shapes) -> bool:
    """Return whether some ok completion has no result, which is valid for a write-only transaction."""
    return not NOTHING.isdisjoint(shapes.results(*shapes.actions - _MOVES))


def _only_writes(recorded: Value) -> bool:
    return _are_steps(recorded) and all(step[0] == "w" for step in recorded)


def _is_step(recorded: Value) -> bool:
    return _plain(recorded) is not recorded or (
        isinstance(recorded, tuple) and len(recorded) > 0 and isinstance(recorded[0], str)
    )


def _plain(step: Value) -> Value:
    """Normalize `{"f": "read", "key": "x"}` and `["read", "x"]` to `["r", "x", null]`."""
    if isinstance(step, Map):
        fields = {name.lower(): value for name, value in step.items()}
        word, key, value = field(fields, _WORD), field(fields, KEY), field(fields, VALUE)
        if not isinstance(word, str) or isinstance(key, Missing):
            return step
        return _plain((word, key, None if isinstance(value, Missing) else value))
    if isinstance(step, tuple) and len(step) in {2, 3} and isinstance(step[0], str) and step[0].lower() in _MEANS:
        return (_MEANS[step[0].lower()], step[1], step[2] if len(step) == 3 else None)
    return step


def look_for_long_forks(shapes: Shapes) -> bool:
    """Return whether the history matches Jepsen's long-fork workload.

    Each transaction either reads a group of keys or writes 1 to one key, and no key is written twice. Keys are integers
    in aligned groups, such as 6, 7 and 8 for groups of three.
    """
    wrote, groups = [], set()
    for recorded in shapes.given(*shapes.actions):
        steps = recorded if _are_steps(recorded) else ()
        if all(step[0] in READS for step in steps):
            groups.add(_size_of_group([step[1] for step in steps]))
        elif len(steps) == 1 and len(steps[0]) == 3 and steps[0][2] == 1:
            wrote.append(identity(steps[0][1]))
        else:
            return False
    return len(groups) == 1 and 0 not in groups and len({*wrote}) == len(wrote)


def _size_of_group(keys: Sequence[Value]) -> int:
    """Return the size of the aligned group that `keys` form, or 0 if they form none."""
    numbers = sorted(key for key in keys if type(key) is int)
    size = len(keys)
    is_group = size > 1 and len(numbers) == size and numbers == [*range(numbers[0], numbers[0] + size)]
    return size if is_group and numbers[0] % size == 0 else 0
