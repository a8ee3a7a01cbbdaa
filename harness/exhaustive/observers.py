"""The observer for each kind of checker: monitors of a trace, checkers of a history, and those of which nothing is known."""

from __future__ import annotations

from collections.abc import Callable, Hashable
from typing import Any, Final

from msgspec.structs import replace

from ...checkers.runs.monitor import SafetyProperty
from ...checkers.traces.refines import Refines
from ...checkers.verdict import AllOf, Judge, OnHistory, OnTrace, Refuted, Undecided
from ...histories.event import Event
from ...histories.trace import Note, Trace
from ..plan import Plan
from .actor import Observation
from .lockstep import LockStep, goes_in_step
from .numbering import Numbering
from .observer import Halt, Observer, StartOver
from .replay import evidence_of
from .snapshot import snapshot


def observers_of(judge: Judge, plan: Plan) -> list[Observer]:
    """Those that together refute what the judge refutes."""
    if isinstance(judge, AllOf):
        return [observer for each in judge.judges for observer in observers_of(each, plan)]
    if isinstance(judge, Refines) and goes_in_step(judge.mapping):
        return [LockStep(judge.mapping, plan.node_ids)]
    monitor = _monitor_of(judge)
    return [Recorded(judge, plan) if monitor is None else Monitored(monitor, plan.node_ids)]


def is_understood(judge: Judge) -> bool:
    """Whether it is known what a judge looks at. Any other may measure time, or wait for the end of a run."""
    if isinstance(judge, AllOf):
        return all(map(is_understood, judge.judges))
    if isinstance(judge, Refines):
        return goes_in_step(judge.mapping)
    return isinstance(judge, OnHistory) or _monitor_of(judge) is not None


def _monitor_of(judge: Judge) -> SafetyProperty | None:
    """The property that is all of a judge."""
    checker: object = judge.checker if isinstance(judge, OnTrace) else judge
    is_plain = all(
        getattr(type(checker), name, None) is getattr(SafetyProperty, name) for name in ("__call__", "check")
    )
    return checker if isinstance(checker, SafetyProperty) and is_plain else None


class Recorded:
    """Remembers all in its order, and asks the judge after each step; of a checker of histories, the history alone."""

    def __init__(self, judge: Judge, plan: Plan) -> None:
        self._judge, self._plan = judge, plan
        self._pasts: list[tuple[Observation, ...]] = [()]

    def heeds(self, seen: Observation, /) -> bool:
        """Whether the judge gets to see it."""
        return isinstance(seen, Event) or not isinstance(self._judge, OnHistory)

    def after(self, state: int, seen: tuple[Observation, ...], /) -> int | Halt:
        """A state of its own."""
        past = self._pasts[state] + seen
        match self._judge(evidence_of(self._plan, [(each,) for each in past])):
            case Refuted():
                return Halt()
            case Undecided(reason, is_vacuous=False):
                return Halt(reason or "its checker cannot tell")
        self._pasts.append(past)
        return len(self._pasts) - 1


class Monitored:
    """Remembers what the monitor of a safety property does.

    The order in which its tables were filled does not count, as long as it has only ever looked keys up in them.
    """

    def __init__(self, checker: SafetyProperty, nodes: tuple[str, ...]) -> None:
        self._checker, self._nodes = checker, nodes
        self._tables = [
            name for name, value in vars(checker.monitor(nodes)).items() if type(value) is dict and not value
        ]
        self._forget()

    def _forget(self) -> None:
        self._pasts: Numbering[tuple[Note, ...]] = Numbering()
        self._pasts.number(self._key(self._monitor()), ())

    def heeds(self, seen: Observation, /) -> bool:
        """Whether it is a note of a kind that the property reads."""
        return isinstance(seen, Note) and (not self._checker.heeds or seen.kind in self._checker.heeds)

    def after(self, state: int, seen: tuple[Observation, ...], /) -> int | Halt:
        """The state of the monitor.

        Raises:
            StartOver: it has gone through a table.
        """
        past = (*self._pasts[state], *(note for note in seen if isinstance(note, Note)))
        monitor = self._monitor()
        tables = {name: vars(monitor)[name] for name in self._tables}
        try:
            is_refuted = any(monitor.observe(replace(note, time=NO_TIME)) for note in past)
            key = self._key(monitor)
            is_refuted = is_refuted or monitor.conclude() is not None
        except _TimeRead:  # as every story does
            timed = Trace((replace(note, time=place) for place, note in enumerate(past)), nodes=self._nodes)
            return Halt("" if isinstance(self._checker.check(timed), Refuted) else "its checker measures time")
        if any(table.is_iterated for table in tables.values()):
            self._tables = [name for name, table in tables.items() if not table.is_iterated]
            self._forget()
            raise StartOver
        return Halt() if is_refuted else self._pasts.number(key, past)

    def _monitor(self) -> SafetyProperty:
        monitor = self._checker.monitor(self._nodes)
        vars(monitor).update({name: _WatchedDict() for name in self._tables})
        return monitor

    @staticmethod
    def _key(monitor: SafetyProperty) -> Hashable | None:
        held = {
            name: sorted(dict.items(value), key=lambda item: repr(item[0])) if type(value) is _WatchedDict else value
            for name, value in vars(monitor).items()
            if name != "judged"
        }
        return snapshot(held, without=(NO_TIME,))


def _iterating(name: str) -> Callable[..., Any]:
    def method(self: _WatchedDict) -> Any:
        self.is_iterated = True
        return getattr(dict, name)(self)

    return method


class _WatchedDict(dict[Any, Any]):
    """A dictionary that knows whether anybody has seen its order."""

    is_iterated = False
    __iter__, __reversed__, popitem = map(_iterating, ("__iter__", "__reversed__", "popitem"))
    keys, values, items = map(_iterating, ("keys", "values", "items"))


class _TimeRead(Exception):
    """A monitor has computed with the time of a note."""


class _NoTime:
    """The time of a note, where there is none: it can be kept, and nothing else."""

    def _read(self, *_: object) -> Any:
        raise _TimeRead

    __lt__ = __le__ = __gt__ = __ge__ = __eq__ = __add__ = __radd__ = __sub__ = __rsub__ = __neg__ = _read
    __mul__ = __rmul__ = __truediv__ = __floordiv__ = __mod__ = __index__ = __round__ = __bool__ = __hash__ = _read


NO_TIME: Final = _NoTime()
