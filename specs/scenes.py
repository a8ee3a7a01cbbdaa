"""Scenes: short scripts that plant an anomaly in a generated history.

A scene runs while no other operation is in progress, and falsifies one result. It writes only values that no other operation
writes, so it is a violation regardless of the rest of the history, including pending operations. This module has the scenes
that several models share. Anomaly names match those of `specs.consistency` and the checkers.
"""

from __future__ import annotations

from collections.abc import Callable, Mapping
from typing import Any, Final, Protocol, TypeAlias

from ..histories.event import MISSING, Missing
from ..histories.values import Value


class SceneStage(Protocol):
    """The operations available to a scene. Actors (processes) and objects are numbered from 0."""

    def call(
        self, actor: int, action: str, argument: Value = None, *, result: Value | Missing = MISSING
    ) -> Value | Missing:
        """Execute a call on object 0 and return its true result. If `result` is given, record that instead."""
        ...

    def change(self, actor: int, index: int = 0, *, meanwhile: Callable[[], object] | None = None) -> Any:
        """Update an object and return its new state. `meanwhile` runs after the update takes effect and before it completes."""
        ...

    def read(self, actor: int, index: int = 0, *, held: Any = MISSING) -> None:
        """Read an object. If `held` is given, record the result for that state instead."""
        ...

    def imagine(self, held: Any = MISSING) -> Any:
        """Return the state of object 0 after an update that is never executed, starting from `held` or the current state."""
        ...

    def initial_state(self) -> Any:
        """Return the initial state of the objects."""
        ...

    def number(self) -> int:
        """Return a number that no other operation writes."""
        ...

    def permits(self) -> int:
        """Return how often a lock could be acquired at most, if all pending releases took effect now."""
        ...


Scene: TypeAlias = Callable[[SceneStage], None]


def stale_read(stage: SceneStage) -> None:
    """Read a value that was overwritten before the read began."""
    old = stage.change(0)
    stage.change(1)
    stage.read(2, held=old)


def read_your_writes(stage: SceneStage) -> None:
    """Update an object, then read its initial state in the same process."""
    stage.change(1)
    stage.read(1, held=stage.initial_state())


def read_older_than_yours(stage: SceneStage) -> None:
    """Update an object twice, then read the first update. For objects that can return to their initial state."""
    old = stage.change(1)
    stage.change(1)
    stage.read(1, held=old)


def non_monotonic_read(stage: SceneStage) -> None:
    """Read an update, then read the older state in the same process."""
    old = stage.change(0)
    stage.change(0)
    stage.read(1)
    stage.read(1, held=old)


def zone_overlap(stage: SceneStage) -> None:
    """During an update, read the new state in one process and then the old state in another."""
    old = stage.change(0)

    def meanwhile() -> None:
        stage.read(2)
        stage.read(0, held=old)

    stage.change(1, meanwhile=meanwhile)


def overwritten_read(stage: SceneStage) -> None:
    """Observe a causal consequence of an update, but not the update."""
    old = stage.change(0)
    stage.change(0)
    stage.read(1)
    stage.change(1, 1)
    stage.read(2, 1)
    stage.read(2, held=old)


def thin_air_read(stage: SceneStage) -> None:
    """Read a value that was never written."""
    stage.change(0)
    stage.read(1, held=stage.imagine())


def lost_update(stage: SceneStage) -> None:
    """Acknowledge two concurrent updates, then read a state that lacks one."""
    before = stage.change(0)
    stage.change(1, meanwhile=lambda: stage.change(2))
    stage.read(0, held=stage.imagine(before))


def lost_cas(stage: SceneStage) -> None:
    """Let two compare-and-sets of the same old value both succeed."""
    found = stage.change(0)
    stage.call(1, "cas", (found, stage.imagine()))
    stage.call(2, "cas", (found, stage.imagine()), result=True)


def container_scenes(put: str, take: str, *, is_fifo: bool) -> dict[str, Scene]:
    """Return the scenes for a container whose actions `put` and `take` add and remove one element."""

    def drain(stage: SceneStage) -> None:
        while stage.call(0, take) is not None:
            pass

    def duplicate(stage: SceneStage) -> None:
        drain(stage)
        element = stage.number()
        stage.call(0, put, element)
        stage.call(1, take)
        stage.call(2, take, result=element)

    def phantom(stage: SceneStage) -> None:
        drain(stage)
        stage.call(1, take, result=stage.number())

    def lost_element(stage: SceneStage) -> None:
        drain(stage)
        element = stage.number()
        stage.call(0, put, element)
        stage.call(1, take, result=None)
        stage.call(2, take, result=element)

    def out_of_order(stage: SceneStage) -> None:
        drain(stage)
        elements = stage.number(), stage.number()
        for element in elements:
            stage.call(0, put, element)
        for element in reversed(elements) if is_fifo else elements:
            stage.call(1, take, result=element)

    return {"duplicate": duplicate, "phantom": phantom, "lost-element": lost_element, "out-of-order": out_of_order}


def double_acquire(stage: SceneStage) -> None:
    """Acquire a lock more often than its permits allow, without a release."""
    for turn in range(stage.permits() + 1):
        stage.call(turn % 2, "acquire", result=True)


STALE_READ_SCENES: Final[Mapping[str, Scene]] = {
    "stale-read": stale_read,
    "read-your-writes": read_your_writes,
    "non-monotonic-read": non_monotonic_read,
    "overwritten-read": overwritten_read,
    "zone-overlap": zone_overlap,
}
"""The scenes in which a read returns an earlier state."""

READ_SCENES: Final[Mapping[str, Scene]] = {**STALE_READ_SCENES, "thin-air-read": thin_air_read}
"""The scenes for objects whose whole state can be read."""
