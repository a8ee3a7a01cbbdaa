"""Inference and normalization of lock histories: lock names, holders, fencing tokens and the kind of lock."""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from dataclasses import dataclass
from typing import Any, Final

import msgspec
import numpy as np

from ...histories.event import MISSING, Kind, Missing, Operation, Process, echoes_argument
from ...histories.values import Map, Value, identity, same, to_json
from ...specs.model import Model, is_by_process, model_name
from ...specs.objects.mutex import FencedMutex, Mutex, OwnedMutex, ReentrantMutex
from ...specs.objects.semaphore import Semaphore
from .decisions import Decision, Unclear, ignored, interpreted, unchecked
from .fields import Field, account_for_fields, other_fields
from .grammar import field, payload
from .requests import KEY_FROM_ARGUMENT
from .view import NOTHING, Mask, OperationView
from .workloads import KnownWorkload, StrongerReading

_LOCK: Final = ("lock", "mutex", "key", "name", "resource")
_HOLDER: Final = ("client", "owner", "holder", "session", "who")
_FENCE: Final = ("fence", "token")
_SUCCESS: Final = ("ok", "acquired", "released", "success")


@dataclass(slots=True)
class _LockOperation:
    """A lock operation with its lock, holder and result (a boolean or a fencing token). Unknown fields are MISSING."""

    action: str
    operation: Operation
    lock: Value | Missing = MISSING
    holder: Value | Missing = MISSING
    result: Value | Missing = MISSING


def infer_lock(view: OperationView, model: Model[Any] | None) -> KnownWorkload:
    """Interpret the operations of locks, and choose the kind of lock unless `model` is given.

    Raises:
        Unclear: A name could be a lock or a holder, or a result is neither success nor failure.
    """
    workload = None if model is None else KnownWorkload(model_name(model), model=model)
    if workload is None or not (view.arguments(*view.actions) <= NOTHING and view.results(*view.actions) <= {bool}):
        lock_ops = [
            _LockOperation(action, each, MISSING if each.key is None else each.key)
            for action, each in view.operations()
        ]
        _read_arguments(view, lock_ops, model)
        _read_results(lock_ops, model)
        _rewrite(view, lock_ops)
        workload = workload or _choose_model(lock_ops)
    if view.header.model != workload.name:  # so that an excerpt gets the same model
        decision = Decision("model", workload.name, "interpreted", "the actions are those of a lock")
        view.apply(
            decision, view.has_action(*view.actions), header=msgspec.structs.replace(view.header, model=workload.name)
        )
    return workload


def _read_results(lock_ops: Sequence[_LockOperation], model: Model[Any] | None) -> None:
    completed = [each for each in lock_ops if each.operation.outcome is Kind.OK]
    has_fences = any(type(each.operation.result) is int and each.operation.result > 1 for each in completed)
    actions_with_result = {
        each.action
        for each in completed
        if _means_success(each.operation.result) and not echoes_argument(each.operation)
    }
    # If an action returns other numbers too, one that equals the name of the lock or the holder does so by chance.
    actions_with_numbers = {
        each.action for each in completed if type(each.operation.result) is int and not echoes_argument(each.operation)
    }
    for lock_op in completed:
        result = lock_op.operation.result
        is_number = type(result) is int and lock_op.action in actions_with_numbers
        is_token = isinstance(model, FencedMutex) and lock_op.action == "acquire" and same(result, 1)
        is_echo = echoes_argument(lock_op.operation) and not is_number
        _read_result(lock_op, has_fences=has_fences or is_token, is_echo=is_echo)
        if lock_op.operation.result is None and lock_op.action in actions_with_result:
            raise Unclear(
                f"{lock_op.operation} has no result, unlike others; if it did not succeed, record it as a fail"
            )


def _rewrite(view: OperationView, lock_ops: Sequence[_LockOperation]) -> None:
    """Make the lock the key and the holder the argument. An operation that names no holder gets its process's first."""
    holders: dict[Process, Value | Missing] = {}
    for each in lock_ops:
        if not isinstance(each.holder, Missing):
            holders.setdefault(each.operation.process, each.holder)
    rows = np.arange(len(lock_ops))
    keys = view.column_of(rows, [each.lock for each in lock_ops])
    arguments = view.column_of(
        rows,
        [holders.get(each.operation.process, MISSING) if each.holder is MISSING else each.holder for each in lock_ops],
    )
    results = view.column_of(rows, [each.result for each in lock_ops])
    is_echo = view.raw_result == view.raw_argument
    view.apply(KEY_FROM_ARGUMENT, keys != view.key, key=keys)
    decision = interpreted("argument", "reduced to the holder", 'to override, record {"lock":"a","client":"c1"}')
    is_changed = (arguments != view.argument) & (view.has_value(arguments) | view.has_value(view.argument))
    view.apply(decision, is_changed, argument=arguments)
    decision = interpreted(
        "result", "treated as success, failure or a fencing token", "record true, false or the token"
    )
    view.apply(decision, results != view.result, result=results)
    repeated = _repeats_own_token(lock_ops)
    for rows_of, tokens in ((repeated, (_FENCE,)), (~repeated, ())):
        _account_for_fields(view, rows_of, rows_of & ~is_echo & view.is_ok, tokens)


def _account_for_fields(
    view: OperationView, requests: Mask, responses: Mask, tokens: Sequence[tuple[str, ...]]
) -> None:
    def beside_request(recorded: Value, _holder: Value) -> Iterator[Field]:
        return other_fields(recorded, _LOCK, _HOLDER, *tokens)

    def beside_result(recorded: Value, result: Value) -> Iterator[Field]:
        fence = field(payload(recorded), _FENCE) if isinstance(recorded, Map) else MISSING
        is_used = same(fence, result) or same(fence, 0) or result is False
        return other_fields(recorded, _HOLDER, _SUCCESS, *((_FENCE,) if is_used else tokens))

    account_for_fields(view, requests, "request", beside_request)
    account_for_fields(view, responses, "response", beside_result)


def _repeats_own_token(lock_ops: Sequence[_LockOperation]) -> Mask:
    """Return the mask of the releases that show no token other than the last one that their process was given."""
    tokens: dict[object, Value | Missing] = {}
    mask = np.zeros(len(lock_ops), dtype=np.bool_)
    for index, each in enumerate(lock_ops):
        owner = (each.operation.process, identity(each.lock))
        if each.action == "release":
            messages = [part for part in (each.operation.argument, each.operation.result) if isinstance(part, Map)]
            shown = (field(payload(message), _FENCE) for message in messages)
            mask[index] = all(token is MISSING or same(token, tokens.get(owner)) for token in shown)
        elif type(each.result) is int:
            tokens[owner] = each.result
    return mask


def _choose_model(lock_ops: Sequence[_LockOperation]) -> KnownWorkload:
    """Return the simplest lock that fits the operations, with the stronger one that they seem to violate, if any."""
    reacquire, stronger = _find_reacquire(lock_ops), None
    model: Mutex
    if any(type(lock_op.result) is int for lock_op in lock_ops):
        model, note = FencedMutex(), "treated as a reentrant lock with fencing tokens: acquire returns numbers"
        note += "" if reacquire is None else f". A non-reentrant lock does not allow {reacquire}"
    elif reacquire is not None:
        model, note = ReentrantMutex(), f"treated as a reentrant lock because of {reacquire}"
        stronger = StrongerReading("a non-reentrant lock", Mutex(), "--model mutex", model.name)
    elif any(not isinstance(lock_op.holder, Missing) for lock_op in lock_ops):
        model, note = OwnedMutex(), "treated as a lock that only its holder may release: clients identify themselves"
    else:
        model, note = Mutex(), "treated as a lock"
        if _has_foreign_release(lock_ops):
            stronger = StrongerReading(
                "a lock that only its holder may release", OwnedMutex(), "--model owned-mutex", model.name
            )
    return KnownWorkload(model.name, note, model=model, stronger=stronger)


def _has_foreign_release(lock_ops: Sequence[_LockOperation]) -> bool:
    """Return whether a session released a lock that it had not acquired since it last released it."""
    holders: set[object] = set()
    for each in lock_ops:
        owner = (each.operation.session, identity(each.lock))
        if each.result is False or each.operation.outcome is Kind.FAIL:
            continue
        if each.action == "acquire":
            holders.add(owner)
        elif each.result is True:
            if owner not in holders:
                return True
            holders.remove(owner)
    return False


def _read_arguments(view: OperationView, lock_ops: Sequence[_LockOperation], model: Model[Any] | None) -> None:
    """Read locks and holders from the arguments. A bare name is a lock if several processes use it."""
    users: dict[object, set[Process]] = {}
    is_bare = np.zeros(len(lock_ops), dtype=np.bool_)
    for index, lock_op in enumerate(lock_ops):
        match lock_op.operation.argument:
            case Map() as recorded:
                fields = {name.lower(): value for name, value in recorded.items()}
                lock = field(fields, _LOCK)
                if (
                    not isinstance(lock, Missing)
                    and not isinstance(lock_op.lock, Missing)
                    and not same(lock, lock_op.lock)
                ):
                    raise Unclear(f"{lock_op.operation} names a lock other than its key; record only one of them")
                lock_op.lock = lock_op.lock if isinstance(lock, Missing) else lock
                lock_op.holder = field(fields, _HOLDER)
            case name if name is not None and not same(name, lock_op.lock):
                users.setdefault(identity(name), set()).add(lock_op.operation.process)
                is_bare[index] = True
    named = [lock_ops[index] for index in np.flatnonzero(is_bare).tolist()]
    is_private = all(len(processes) == 1 for processes in users.values())
    has_keys = any(not isinstance(each.lock, Missing) for each in named)
    if len(users) == len(named) > len({each.operation.process for each in named}):
        view.apply(
            ignored("argument", "it is treated as a request ID, because no two are equal"), is_bare, argument=MISSING
        )
    elif isinstance(model, Semaphore) and all(type(each.operation.argument) is int for each in named):
        is_one = view.among(
            view.argument, (code for code, each in view.distinct(view.argument).items() if same(each, 1))
        )
        decision = unchecked(
            "argument", "each operation is treated as one permit", "record one operation for each", is_ambiguous=True
        )
        view.apply(decision, is_bare & ~is_one, argument=MISSING)
    elif is_private and (has_keys or (model is not None and is_by_process(model) and len(users) > 1)):
        for each in named:
            each.holder = each.operation.argument
    elif has_keys:
        decision = unchecked(
            "argument", "it is neither the lock nor one holder", 'record a holder as {"client":"c1"}', is_ambiguous=True
        )
        view.apply(decision, is_bare, argument=MISSING)
    elif is_private and len(users) > 1:
        raise Unclear(
            f'{named[0].operation} may name a lock, or its holder. Put the lock in a "key" field, or record '
            f'{{"client": {to_json(named[0].operation.argument)}}}'
        )
    else:
        for each in named:
            each.lock = each.operation.argument


def _means_success(recorded: Value | Missing) -> bool:
    return (
        recorded is True
        or (type(recorded) is int and recorded == 1)
        or (isinstance(recorded, str) and recorded.lower() in _SUCCESS)
    )


def _read_result(lock_op: _LockOperation, *, has_fences: bool, is_echo: bool) -> None:
    """Normalize the result. 0 and 1 mean failure and success unless the history has higher tokens."""
    recorded = lock_op.operation.result
    if isinstance(recorded, Map):
        recorded = Map({name.lower(): value for name, value in recorded.items()})
    if type(recorded) is int and not has_fences:
        recorded = recorded == 1 if recorded in {0, 1} else recorded
    if isinstance(recorded, Map):
        lock_op.holder = holder if isinstance(holder := field(recorded, _HOLDER), str | int) else lock_op.holder
        fence, succeeded = field(recorded, _FENCE), field(recorded, _SUCCESS)
        recorded = True if isinstance(succeeded, Missing) else succeeded
        recorded = fence if lock_op.action == "acquire" and type(fence) is int and recorded is True else recorded
    if recorded is None or is_echo or (isinstance(recorded, str) and _means_success(recorded)):
        recorded = True
    if not (isinstance(recorded, bool) or (type(recorded) is int and lock_op.action == "acquire")):
        raise Unclear(f"it is unclear whether {lock_op.operation} succeeded; record true, false or a fencing token")
    lock_op.result = recorded


def _find_reacquire(lock_ops: Sequence[_LockOperation]) -> Operation | None:
    """Return an operation that reacquires a lock with no attempted release in between, if any."""
    holders: dict[object, set[Process]] = {}
    for lock_op in lock_ops:
        current = holders.setdefault(identity(lock_op.lock), set())
        if lock_op.result is False or lock_op.operation.outcome is Kind.FAIL:
            continue
        if lock_op.action == "release":
            current.clear()
        elif not isinstance(lock_op.result, Missing):
            if lock_op.operation.process in current:
                return lock_op.operation
            current.add(lock_op.operation.process)
    return None
