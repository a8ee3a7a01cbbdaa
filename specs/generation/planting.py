"""Anomalies as little scenes: some processes do honest things on a quiet stage, and one answer is a lie.

Each scene is impossible whatever else the history holds, its pending operations included: what it writes nobody else writes.
"""

from __future__ import annotations

from collections.abc import Callable, Mapping
from typing import Any, Final, Protocol, TypeAlias

from ...histories.event import MISSING, Missing
from ...histories.values import Value


class SceneStage(Protocol):
    """Where a scene is played. Actors and things are numbered from 0; all is quiet but what the scene does."""

    def ask(
        self, actor: int, action: str, argument: Value = None, *, told: Value | Missing = MISSING
    ) -> Value | Missing:
        """The actor asks the first thing, and it does as asked; the answer is true, or what the actor is `told` instead."""
        ...

    def change(self, actor: int, thing: int = 0, *, meanwhile: Callable[[], object] | None = None) -> Any:
        """The actor changes the thing, and answers what it holds then; what happens `meanwhile` finds it changed."""
        ...

    def read(self, actor: int, thing: int = 0, *, held: Any = MISSING) -> None:
        """The actor reads the thing, and sees the truth, or what it would if the thing `held` that."""
        ...

    def imagine(self, held: Any = MISSING) -> Any:
        """What the first thing would hold after a change that nobody makes: from now, or from when it `held` that."""
        ...

    def beginning(self) -> Any:
        """What things held before anything happened."""
        ...

    def number(self) -> int:
        """A number that nobody else writes."""
        ...

    def permits(self) -> int:
        """How often a lock can be taken at most, if all releases that nobody answered take effect now."""
        ...


Scene: TypeAlias = Callable[[SceneStage], None]


def stale_read(stage: SceneStage) -> None:
    """Somebody reads what had been overwritten before."""
    old = stage.change(0)
    stage.change(1)
    stage.read(2, held=old)


def read_your_writes(stage: SceneStage) -> None:
    """A process changes a thing, and then sees it as it was before anybody did."""
    stage.change(1)
    stage.read(1, held=stage.beginning())


def read_older_than_yours(stage: SceneStage) -> None:
    """The same where things come to be as they began: a process sees the first of its own changes, and not the second."""
    old = stage.change(1)
    stage.change(1)
    stage.read(1, held=old)


def non_monotonic_read(stage: SceneStage) -> None:
    """A process sees a change, and then no more."""
    old = stage.change(0)
    stage.change(0)
    stage.read(1)
    stage.read(1, held=old)


def zone_overlap(stage: SceneStage) -> None:
    """While a change is under way, one process sees it, and after that another one does not."""
    old = stage.change(0)

    def meanwhile() -> None:
        stage.read(2)
        stage.read(0, held=old)

    stage.change(1, meanwhile=meanwhile)


def overwritten_read(stage: SceneStage) -> None:
    """Somebody sees the consequence of a change, and not the change."""
    old = stage.change(0)
    stage.change(0)
    stage.read(1)
    stage.change(1, 1)
    stage.read(2, 1)
    stage.read(2, held=old)


def thin_air_read(stage: SceneStage) -> None:
    """Somebody reads what nobody ever wrote."""
    stage.change(0)
    stage.read(1, held=stage.imagine())


def lost_update(stage: SceneStage) -> None:
    """Two changes at a time are acknowledged, and one of them is not there."""
    before = stage.change(0)
    stage.change(1, meanwhile=lambda: stage.change(2))
    stage.read(0, held=stage.imagine(before))


def lost_cas(stage: SceneStage) -> None:
    """Two processes replace the same value, and both are told that they did."""
    found = stage.change(0)
    stage.ask(1, "cas", (found, stage.imagine()))
    stage.ask(2, "cas", (found, stage.imagine()), told=True)


def lost_write(stage: SceneStage) -> None:
    """Two transactions find the same value and replace it, one after the other."""
    found = stage.number()
    stage.ask(0, "txn", (("w", "x", found),))
    stage.ask(1, "txn", (("r", "x", None), ("w", "x", stage.number())))
    write = ("w", "x", stage.number())
    stage.ask(2, "txn", (("r", "x", None), write), told=(("r", "x", found), write))


def waiting(put: str, take: str, *, first_comes_first: bool) -> dict[str, Scene]:
    """The scenes of objects that elements are put into and taken from, one by one."""

    def emptied(stage: SceneStage) -> None:
        while stage.ask(0, take) is not None:
            pass

    def duplicate(stage: SceneStage) -> None:
        emptied(stage)
        element = stage.number()
        stage.ask(0, put, element)
        stage.ask(1, take)
        stage.ask(2, take, told=element)

    def phantom(stage: SceneStage) -> None:
        emptied(stage)
        stage.ask(1, take, told=stage.number())

    def lost_element(stage: SceneStage) -> None:
        emptied(stage)
        element = stage.number()
        stage.ask(0, put, element)
        stage.ask(1, take, told=None)
        stage.ask(2, take, told=element)

    def out_of_order(stage: SceneStage) -> None:
        emptied(stage)
        elements = stage.number(), stage.number()
        for element in elements:
            stage.ask(0, put, element)
        for element in reversed(elements) if first_comes_first else elements:
            stage.ask(1, take, told=element)

    return {"duplicate": duplicate, "phantom": phantom, "lost-element": lost_element, "out-of-order": out_of_order}


def double_acquire(stage: SceneStage) -> None:
    """A lock is given out again and again, and nobody has released it."""
    for turn in range(stage.permits() + 1):
        stage.ask(turn % 2, "acquire", told=True)


def uncounted(stage: SceneStage) -> None:
    """An element is added, and then is there no times."""
    element = stage.number()
    stage.ask(0, "add", element)
    stage.ask(1, "count", element, told=0)


def same_offset(stage: SceneStage) -> None:
    """Two entries are appended at one offset."""
    stage.ask(1, "append", stage.number(), told=stage.ask(0, "append", stage.number()))


def same_id(stage: SceneStage) -> None:
    """Two are given one id."""
    stage.ask(1, "generate", told=stage.ask(0, "generate"))


def stale_entry(stage: SceneStage) -> None:
    """A cache answers what had been replaced before."""
    old = stage.number()
    stage.ask(0, "put", old)
    stage.change(1)
    stage.ask(2, "get", told=old)


def never_added(stage: SceneStage) -> None:
    """Somebody waits for an element, and gets one that nobody added."""
    stage.ask(1, "dequeue", told=stage.number())


TWO_THINGS: Final = frozenset({"overwritten-read"})
"""The anomalies that only show with two objects."""

_COUNTED: Final[Mapping[str, Scene]] = {
    "stale-read": stale_read,
    "read-your-writes": read_your_writes,
    "non-monotonic-read": non_monotonic_read,
    "overwritten-read": overwritten_read,
    "zone-overlap": zone_overlap,
}
_READ: Final[Mapping[str, Scene]] = {**_COUNTED, "thin-air-read": thin_air_read}

_QUEUED: Final = waiting("enqueue", "dequeue", first_comes_first=True)

_LOCKED: Final[Mapping[str, Scene]] = {"double-acquire": double_acquire}

SCENES: Final[Mapping[str, Mapping[str, Scene]]] = {
    "register": _READ,
    "cas-register": {**_READ, "lost-update": lost_cas},
    "kv": {**_READ, "read-your-writes": read_older_than_yours, "lost-update": lost_cas},
    "lossy-map": {**_READ, "read-your-writes": read_older_than_yours},
    "bank": {**_READ, "lost-update": lost_update},
    "multi-register": {**_READ, "lost-update": lost_write},
    "counter": {
        **_COUNTED,
        "lost-update": lost_update,
    },  # nobody can tell a sum that was never reached from a pending one
    "queue": _QUEUED,
    "bounded-queue": _QUEUED,
    "relaxed-queue": _QUEUED,
    "priority-queue": waiting("enqueue", "dequeue", first_comes_first=False),
    "bag": {name: scene for name, scene in _QUEUED.items() if name != "out-of-order"},
    "deque": waiting("push_back", "pop_front", first_comes_first=True),
    "stack": waiting("push", "pop", first_comes_first=False),
    **dict.fromkeys(("mutex", "owned-mutex", "reentrant-mutex", "fenced-mutex", "semaphore"), _LOCKED),
    "set": {"stale-read": stale_read},
    "multiset": {"lost-element": uncounted},
    "log": {"duplicate": same_offset},
    "unique-ids": {"duplicate": same_id},
    "lru-cache": {"stale-read": stale_entry},
    "blocking-queue": {"phantom": never_added},
}
"""The anomalies that can be planted, by model and by name; names are those of `specs.consistency` and of the checkers."""
