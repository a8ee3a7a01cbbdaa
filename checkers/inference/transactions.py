"""Operations whose arguments are arrays of steps, such as `["r", "x", null]`, as Jepsen's workloads write them."""

from __future__ import annotations

from collections.abc import Sequence
from typing import Final, TypeGuard

import msgspec
import numpy as np

from ...histories.columns import ABSENT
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
"""What clients of a log do besides; it is made of no steps."""


def words_of(shapes: Shapes) -> frozenset[str]:
    """What the steps of all operations are called; none where some operation is not made of steps."""
    actions = shapes.actions - _MOVES
    if not actions or not shapes.arguments(*actions) <= {tuple}:
        return frozenset()
    words: set[str] = set()
    for told in shapes.given(*actions):
        if not _are_steps(told):
            return frozenset()
        words.update(str(step[0]) for step in told)
    return frozenset(words)


def are_others(shapes: Shapes) -> bool:
    """Whether transactions are made of no steps at all, but of something else."""
    given = [told for told in shapes.given(TRANSACTION) if told] if shapes.actions == {TRANSACTION} else []
    return bool(given) and not any(map(_are_steps, given))


def _are_steps(told: Value) -> TypeGuard[tuple[tuple[Value, ...], ...]]:
    return isinstance(told, tuple) and all(
        isinstance(step, tuple) and len(step) > 0 and isinstance(step[0], str) for step in told
    )


def as_transactions(history: History) -> History:
    """The same operations, each called a transaction, whatever its client called it."""
    columns = history.columns
    if {columns.actions[code] for code in np.unique(columns.action[columns.is_client()])} <= {TRANSACTION}:
        return history
    actions = (*columns.actions, *({TRANSACTION} - {*columns.actions}))
    action = np.where(columns.is_client(), np.int32(actions.index(TRANSACTION)), columns.action)
    columns = msgspec.structs.replace(columns, actions=actions, action=action)
    return History(columns, header=history.header, notes=history.notes, path=history.path, lines=history.lines)


def with_plain_steps(history: History) -> History:
    """The same transactions, made of steps such as `["r", "x", null]`, where they are made of objects or of other words."""
    revision = Revision(history)
    asked = [told for _, told in revision.different(revision.argument)]
    if not asked or not all(isinstance(told, tuple) and all(map(_is_step, told)) for told in asked):
        return history
    for rows, name in ((revision.argument != ABSENT, "argument"), (revision.is_ok, "result")):
        codes = getattr(revision, name)
        told = revision.different(codes[rows])
        meant = {code: tuple(map(_plain, each)) for code, each in told if isinstance(each, tuple)}
        setattr(revision, name, revision.replaced(codes, rows, codes, meant))
    silent = revision.is_ok & ~revision.says(revision.result)
    written = {code: told for code, told in revision.different(revision.argument[silent]) if _only_writes(told)}
    revision.result = revision.replaced(revision.result, silent, revision.argument, written)
    return revision.history()


def tells_nothing(shapes: Shapes) -> bool:
    """Whether some answer does not say what the steps did; one that only writes need not."""
    return not NOTHING.isdisjoint(shapes.results(*shapes.actions - _MOVES))


def _only_writes(told: Value) -> bool:
    return _are_steps(told) and all(step[0] == "w" for step in told)


def _is_step(told: Value) -> bool:
    return _plain(told) is not told or (isinstance(told, tuple) and len(told) > 0 and isinstance(told[0], str))


def _plain(step: Value) -> Value:
    """`{"f": "read", "key": "x"}` and `["read", "x"]` are `["r", "x", null]`."""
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
    """Whether each transaction either reads a group of keys or writes 1 to one, and none writes a key again.

    So does Jepsen's workload that looks for long forks: its keys are numbers, and of groups of three one has the keys 6, 7 and 8.
    """
    wrote, groups = [], set()
    for told in shapes.given(*shapes.actions):
        steps = told if _are_steps(told) else ()
        if all(step[0] in READS for step in steps):
            groups.add(_size_of_group([step[1] for step in steps]))
        elif len(steps) == 1 and len(steps[0]) == 3 and steps[0][2] == 1:
            wrote.append(identity(steps[0][1]))
        else:
            return False
    return len(groups) == 1 and 0 not in groups and len({*wrote}) == len(wrote)


def _size_of_group(keys: Sequence[Value]) -> int:
    """How many keys such a group has; 0 where these are none."""
    numbers = sorted(key for key in keys if type(key) is int)
    size = len(keys)
    is_group = size > 1 and len(numbers) == size and numbers == [*range(numbers[0], numbers[0] + size)]
    return size if is_group and numbers[0] % size == 0 else 0
