"""Locks: who takes which, as far as clients say so, and the rule by which they are held."""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import dataclass
from typing import Final, NamedTuple

from ...histories.event import MISSING, Kind, Missing, Operation, Process, repeats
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
    """A history of locks as the models expect it, with the one whose rule its clients go by, and why that one."""

    history: History
    model: Mutex
    note: str


@dataclass(slots=True)
class _Use:
    """An operation on a lock: which lock, who takes it, and whether that worked or with which fence; MISSING where untold."""

    by: Operation
    lock: Value | Missing = MISSING
    holder: Value | Missing = MISSING
    answer: Value | Missing = MISSING


def locks(history: History) -> Locks:
    """What the clients say about locks, their holders and their fences.

    Raises:
        Unclear: a name may be that of a lock, or of who takes it; or an answer is neither yes nor no.
    """
    uses = [_Use(each, MISSING if each.key is None else each.key) for each in history.operations]
    _read_arguments(uses)
    holders: dict[Process, Value] = {}
    answered = [use for use in uses if use.by.outcome is Kind.OK]
    has_fences = any(type(use.by.result) is int and use.by.result > 1 for use in answered)
    says_yes = {use.by.action for use in answered if _is_yes(use.by.result) and not repeats(use.by)}
    for use in uses:
        if use.by.outcome is Kind.OK:
            _read_answer(use, has_fences=has_fences)
            if use.by.result is None and use.by.action in says_yes:
                raise Unclear(f"did {use.by} work? Others say yes. If it did not, record it as a fail")
        if not isinstance(use.holder, Missing):
            holders.setdefault(use.by.process, use.holder)
    revision = Revision(history)
    revision.tell(
        [use.lock for use in uses],
        [holders.get(use.by.process, MISSING) for use in uses],
        [use.answer for use in uses],
    )
    return Locks(revision.history(), *_rule(uses, has_holders=bool(holders)))


def _rule(uses: Sequence[_Use], *, has_holders: bool) -> tuple[Mutex, str]:
    """The simplest lock that is used like this, and what it was known by."""
    if any(type(use.answer) is int for use in uses):
        return FencedMutex(), "taken for a lock with fences: acquire answers with numbers"
    if (again := _taken_again(uses)) is not None:
        note = f"taken for a lock that its holder may take again, as in {again}; --model mutex asks for one that is not"
        return ReentrantMutex(), note
    if has_holders:
        return OwnedMutex(), "taken for a lock that only its holder gives back: its clients say who they are"
    return Mutex(), "taken for a lock"


def _read_arguments(uses: Sequence[_Use]) -> None:
    """Objects say what is what; a mere name is that of a lock where several processes give it."""
    users: dict[object, set[Process]] = {}
    names: list[_Use] = []
    for use in uses:
        match use.by.argument:
            case None:
                pass
            case Map() as told:
                use.lock = field(told, _LOCK) if isinstance(use.lock, Missing) else use.lock
                use.holder = field(told, _HOLDER)
            case name:
                users.setdefault(identity(name), set()).add(use.by.process)
                names.append(use)
    if not names or len(users) == len(names) > len({use.by.process for use in names}):
        return  # each request has a number of its own, which says nothing about the lock
    if len(users) > 1 and all(len(processes) == 1 for processes in users.values()):
        raise Unclear(
            f'{names[0].by} may name a lock, or who takes it. Name the lock in a field "key", or say '
            f'{{"client": {to_json(names[0].by.argument)}}}'
        )
    for use in names:
        use.lock = use.by.argument


def _is_yes(told: Value | Missing) -> bool:
    return told is True or (type(told) is int and told == 1) or (isinstance(told, str) and told.lower() in _DONE)


def _read_answer(use: _Use, *, has_fences: bool) -> None:
    """Whether it worked, and with which fence; 0 and 1 are a no and a yes where no number is higher."""
    told = use.by.result
    if type(told) is int and not has_fences:
        told = told == 1 if told in {0, 1} else told
    if isinstance(told, Map):
        use.holder = holder if isinstance(holder := field(told, _HOLDER), str | int) else use.holder
        fence, done = field(told, _FENCE), field(told, _DONE)
        told = True if isinstance(done, Missing) else done
        told = fence if use.by.action == "acquire" and type(fence) is int and told is True else told
    if told is None or repeats(use.by) or (isinstance(told, str) and _is_yes(told)):
        told = True
    if not (isinstance(told, bool) or (type(told) is int and use.by.action == "acquire")):
        raise Unclear(f"did {use.by} work? Its completion says so with true or false, or with a number that is a fence")
    use.answer = told


def _taken_again(uses: Sequence[_Use]) -> Operation | None:
    """Who asks for a lock that he has and nobody tried to give back, and gets it."""
    holders: dict[object, set[Process]] = {}
    for use in uses:
        mine = holders.setdefault(identity(use.lock), set())
        if use.answer is False or use.by.outcome is Kind.FAIL:
            continue
        if use.by.action == "release":
            mine.clear()
        elif not isinstance(use.answer, Missing):
            if use.by.process in mine:
                return use.by
            mine.add(use.by.process)
    return None
