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
_DONE: Final = ("ok", "acquired", "released", "success")


class Locks(NamedTuple):
    """A normalized lock history, with the inferred model and a note that justifies it."""

    history: History
    model: Mutex
    note: str


@dataclass(slots=True)
class _Use:
    """A lock operation with its lock, holder and result (a boolean or a fencing token). Unknown fields are MISSING."""

    by: Operation
    lock: Value | Missing = MISSING
    holder: Value | Missing = MISSING
    result: Value | Missing = MISSING


def infer_lock(history: History) -> Locks:
    """Normalize a lock history and infer its model.

    Raises:
        Unclear: A name could be a lock or a holder, or a result is neither success nor failure.
    """
    uses = [_Use(each, MISSING if each.key is None else each.key) for each in history.operations]
    _read_arguments(uses)
    holders: dict[Process, Value] = {}
    completed = [use for use in uses if use.by.outcome is Kind.OK]
    has_fences = any(type(use.by.result) is int and use.by.result > 1 for use in completed)
    says_yes = {use.by.action for use in completed if _is_yes(use.by.result) and not echoes_argument(use.by)}
    for use in uses:
        if use.by.outcome is Kind.OK:
            _read_result(use, has_fences=has_fences)
            if use.by.result is None and use.by.action in says_yes:
                raise Unclear(f"{use.by} has no result, unlike others; if it did not succeed, record it as a fail")
        if not isinstance(use.holder, Missing):
            holders.setdefault(use.by.process, use.holder)
    revision = Revision(history)
    revision.replace_all(
        [use.lock for use in uses],
        [holders.get(use.by.process, MISSING) for use in uses],
        [use.result for use in uses],
    )
    return Locks(revision.history(), *_rule(uses, has_holders=bool(holders)))


def _rule(uses: Sequence[_Use], *, has_holders: bool) -> tuple[Mutex, str]:
    """Return the simplest lock model that fits the operations, and the reason for choosing it."""
    if any(type(use.result) is int for use in uses):
        return FencedMutex(), "treated as a lock with fencing tokens: acquire returns numbers"
    if (again := _taken_again(uses)) is not None:
        note = f"treated as a reentrant lock because of {again}; pass --model mutex for a non-reentrant one"
        return ReentrantMutex(), note
    if has_holders:
        return OwnedMutex(), "treated as a lock that only its holder may release: clients identify themselves"
    return Mutex(), "treated as a lock"


def _read_arguments(uses: Sequence[_Use]) -> None:
    """Read locks and holders from the arguments. A bare name is a lock if several processes use it."""
    users: dict[object, set[Process]] = {}
    names: list[_Use] = []
    for use in uses:
        match use.by.argument:
            case None:
                pass
            case Map() as recorded:
                use.lock = field(recorded, _LOCK) if isinstance(use.lock, Missing) else use.lock
                use.holder = field(recorded, _HOLDER)
            case name:
                users.setdefault(identity(name), set()).add(use.by.process)
                names.append(use)
    if not names or len(users) == len(names) > len({use.by.process for use in names}):
        return  # the names are request IDs
    if len(users) > 1 and all(len(processes) == 1 for processes in users.values()):
        raise Unclear(
            f'{names[0].by} may name a lock, or its holder. Put the lock in a "key" field, or record '
            f'{{"client": {to_json(names[0].by.argument)}}}'
        )
    for use in names:
        use.lock = use.by.argument


def _is_yes(recorded: Value | Missing) -> bool:
    return (
        recorded is True
        or (type(recorded) is int and recorded == 1)
        or (isinstance(recorded, str) and recorded.lower() in _DONE)
    )


def _read_result(use: _Use, *, has_fences: bool) -> None:
    """Normalize the result. 0 and 1 mean failure and success unless the history has higher tokens."""
    recorded = use.by.result
    if type(recorded) is int and not has_fences:
        recorded = recorded == 1 if recorded in {0, 1} else recorded
    if isinstance(recorded, Map):
        use.holder = holder if isinstance(holder := field(recorded, _HOLDER), str | int) else use.holder
        fence, done = field(recorded, _FENCE), field(recorded, _DONE)
        recorded = True if isinstance(done, Missing) else done
        recorded = fence if use.by.action == "acquire" and type(fence) is int and recorded is True else recorded
    if recorded is None or echoes_argument(use.by) or (isinstance(recorded, str) and _is_yes(recorded)):
        recorded = True
    if not (isinstance(recorded, bool) or (type(recorded) is int and use.by.action == "acquire")):
        raise Unclear(f"it is unclear whether {use.by} succeeded; record true, false or a fencing token")
    use.result = recorded


def _taken_again(uses: Sequence[_Use]) -> Operation | None:
    """Return an operation that reacquires a lock with no attempted release in between, if any."""
    holders: dict[object, set[Process]] = {}
    for use in uses:
        current = holders.setdefault(identity(use.lock), set())
        if use.result is False or use.by.outcome is Kind.FAIL:
            continue
        if use.by.action == "release":
            current.clear()
        elif not isinstance(use.result, Missing):
            if use.by.process in current:
                return use.by
            current.add(use.by.process)
    return None
