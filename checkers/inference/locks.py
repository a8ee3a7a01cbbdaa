"""Inference and normalization of lock histories: lock names, holders, fencing tokens and the kind of lock."""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import dataclass
from typing import Final, NamedTuple

from ...histories.event import MISSING, Kind, Missing, Operation, Process, echoes_argument
from ...histories.history import History
from ...histories.values import Map, Value, identity, to_json
from ...specs.objects.mutex import FencedMutex, Mutex, OwnedMutex, ReentrantMutex
from .grammar import field
from .revision import Revision, Unclear

ACTIONS: Final = frozenset({"acquire", "release"})

_LOCK: Final = ("lock", "mutex", "key", "name", "resource")
_HOLDER: Final = ("client", "owner", "holder", "session", "who")
_FENCE: Final = ("fence", "token")
_SUCCESS: Final = ("ok", "acquired", "released", "success")


class LockInference(NamedTuple):
    """A normalized lock history, with the inferred model and a note that justifies it."""

    history: History
    model: Mutex
    note: str


@dataclass(slots=True)
class _LockOperation:
    """A lock operation with its lock, holder and result (a boolean or a fencing token). Unknown fields are MISSING."""

    operation: Operation
    lock: Value | Missing = MISSING
    holder: Value | Missing = MISSING
    result: Value | Missing = MISSING


def infer_lock(history: History) -> LockInference:
    """Normalize a lock history and infer its model.

    Raises:
        Unclear: A name could be a lock or a holder, or a result is neither success nor failure.
    """
    lock_ops = [_LockOperation(each, MISSING if each.key is None else each.key) for each in history.operations]
    _read_arguments(lock_ops)
    holders: dict[Process, Value] = {}
    completed = [lock_op for lock_op in lock_ops if lock_op.operation.outcome is Kind.OK]
    has_fences = any(type(lock_op.operation.result) is int and lock_op.operation.result > 1 for lock_op in completed)
    actions_with_result = {
        lock_op.operation.action
        for lock_op in completed
        if _means_success(lock_op.operation.result) and not echoes_argument(lock_op.operation)
    }
    for lock_op in lock_ops:
        if lock_op.operation.outcome is Kind.OK:
            _read_result(lock_op, has_fences=has_fences)
            if lock_op.operation.result is None and lock_op.operation.action in actions_with_result:
                raise Unclear(
                    f"{lock_op.operation} has no result, unlike others; if it did not succeed, record it as a fail"
                )
        if not isinstance(lock_op.holder, Missing):
            holders.setdefault(lock_op.operation.process, lock_op.holder)
    revision = Revision(history)
    revision.replace_all(
        [lock_op.lock for lock_op in lock_ops],
        [holders.get(lock_op.operation.process, MISSING) for lock_op in lock_ops],
        [lock_op.result for lock_op in lock_ops],
    )
    return LockInference(revision.history(), *_choose_model(lock_ops, has_holders=bool(holders)))


def _choose_model(lock_ops: Sequence[_LockOperation], *, has_holders: bool) -> tuple[Mutex, str]:
    """Return the simplest lock model that fits the operations, and the reason for choosing it."""
    if any(type(lock_op.result) is int for lock_op in lock_ops):
        return FencedMutex(), "treated as a lock with fencing tokens: acquire returns numbers"
    if (reacquire := _find_reacquire(lock_ops)) is not None:
        note = f"treated as a reentrant lock because of {reacquire}; pass --model mutex for a non-reentrant one"
        return ReentrantMutex(), note
    if has_holders:
        return OwnedMutex(), "treated as a lock that only its holder may release: clients identify themselves"
    return Mutex(), "treated as a lock"


def _read_arguments(lock_ops: Sequence[_LockOperation]) -> None:
    """Read locks and holders from the arguments. A bare name is a lock if several processes use it."""
    users: dict[object, set[Process]] = {}
    with_bare_name: list[_LockOperation] = []
    for lock_op in lock_ops:
        match lock_op.operation.argument:
            case None:
                pass
            case Map() as recorded:
                lock_op.lock = field(recorded, _LOCK) if isinstance(lock_op.lock, Missing) else lock_op.lock
                lock_op.holder = field(recorded, _HOLDER)
            case name:
                users.setdefault(identity(name), set()).add(lock_op.operation.process)
                with_bare_name.append(lock_op)
    if not with_bare_name or len(users) == len(with_bare_name) > len(
        {lock_op.operation.process for lock_op in with_bare_name}
    ):
        return  # the names are request IDs
    if len(users) > 1 and all(len(processes) == 1 for processes in users.values()):
        raise Unclear(
            f'{with_bare_name[0].operation} may name a lock, or its holder. Put the lock in a "key" field, or record '
            f'{{"client": {to_json(with_bare_name[0].operation.argument)}}}'
        )
    for lock_op in with_bare_name:
        lock_op.lock = lock_op.operation.argument


def _means_success(recorded: Value | Missing) -> bool:
    return (
        recorded is True
        or (type(recorded) is int and recorded == 1)
        or (isinstance(recorded, str) and recorded.lower() in _SUCCESS)
    )


def _read_result(lock_op: _LockOperation, *, has_fences: bool) -> None:
    """Normalize the result. 0 and 1 mean failure and success unless the history has higher tokens."""
    recorded = lock_op.operation.result
    if type(recorded) is int and not has_fences:
        recorded = recorded == 1 if recorded in {0, 1} else recorded
    if isinstance(recorded, Map):
        lock_op.holder = holder if isinstance(holder := field(recorded, _HOLDER), str | int) else lock_op.holder
        fence, succeeded = field(recorded, _FENCE), field(recorded, _SUCCESS)
        recorded = True if isinstance(succeeded, Missing) else succeeded
        recorded = (
            fence if lock_op.operation.action == "acquire" and type(fence) is int and recorded is True else recorded
        )
    if (
        recorded is None
        or echoes_argument(lock_op.operation)
        or (isinstance(recorded, str) and _means_success(recorded))
    ):
        recorded = True
    if not (isinstance(recorded, bool) or (type(recorded) is int and lock_op.operation.action == "acquire")):
        raise Unclear(f"it is unclear whether {lock_op.operation} succeeded; record true, false or a fencing token")
    lock_op.result = recorded


def _find_reacquire(lock_ops: Sequence[_LockOperation]) -> Operation | None:
    """Return an operation that reacquires a lock with no attempted release in between, if any."""
    holders: dict[object, set[Process]] = {}
    for lock_op in lock_ops:
        current = holders.setdefault(identity(lock_op.lock), set())
        if lock_op.result is False or lock_op.operation.outcome is Kind.FAIL:
            continue
        if lock_op.operation.action == "release":
            current.clear()
        elif not isinstance(lock_op.result, Missing):
            if lock_op.operation.process in current:
                return lock_op.operation
            current.add(lock_op.operation.process)
    return None
