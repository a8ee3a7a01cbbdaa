"""How disks are hit: the node sees its own otherwise, or meets with something when it starts.

A node that a fault of its disk has stopped stays down until that fault ends, or until something else starts it, such as
the end of a crash.
"""

from __future__ import annotations

from collections.abc import Callable, Mapping
from functools import partial
from typing import Any, Final

from ....impl.node import Key
from ...plan import Fault
from ...randomness import SeededRng, stream
from ..cluster import Action
from ..disk import DiskAsSeen
from ..machine import Machine, Undo
from .nodes import to_each


class Acting:
    """A disk that a fault acts on, as the node sees it; here it does nothing."""

    def __init__(self, machine: Machine, fault: Fault, luck: SeededRng, disk: DiskAsSeen) -> None:
        self.machine, self.fault, self.luck, self.disk = machine, fault, luck, disk

    @property
    def sync_ns(self) -> int:
        """As without the fault."""
        return self.disk.sync_ns

    def store(self, key: Key, value: Any, /) -> None:
        """As without the fault."""
        self.disk.store(key, value)

    def erase(self, key: Key, /) -> None:
        """As without the fault."""
        self.disk.erase(key)

    def flush(self) -> None:
        """As without the fault."""
        self.disk.flush()


class Slow(Acting):
    """A sync takes longer."""

    @property
    def sync_ns(self) -> int:
        """Longer."""
        self.machine.kernel.fire(self.fault.fault)
        return self.disk.sync_ns + self.fault.amount_ns


class Full(Acting):
    """There is no room for another write."""

    def store(self, key: Key, value: Any, /) -> None:  # noqa: ARG002  # they find no place
        """Stop the node."""
        self.machine.stop(self.fault.fault)


class Failing(Acting):
    """A sync may fail."""

    def flush(self) -> None:
        """Do it, or lose all that it was to make durable, and stop the node."""
        if self.luck.random() < self.fault.rate:
            self.machine.disk.crash()
            self.machine.stop(self.fault.fault)
        else:
            self.disk.flush()


def _seen_as(kind: type[Acting]) -> Action:
    """Nodes see their disks like that until the fault ends."""

    def begin(machine: Machine, fault: Fault) -> Undo:
        return _recovering(machine, fault, machine.change_disk(partial(kind, machine, fault, _luck(machine, fault))))

    return to_each(begin)


def _at_start(do: Callable[[Machine, Fault, SeededRng], object]) -> Action:
    """This happens whenever a node starts, until the fault ends."""

    def begin(machine: Machine, fault: Fault) -> Undo:
        hook = partial(do, machine, fault, _luck(machine, fault))
        machine.at_start.append(hook)
        return _recovering(machine, fault, partial(machine.at_start.remove, hook))

    return to_each(begin)


def _recovering(machine: Machine, fault: Fault, undo: Undo) -> Undo:
    """Undo it, and start the node again if it stopped because of that."""

    def undone() -> None:
        undo()
        machine.recover(fault.fault)

    return undone


def _luck(machine: Machine, fault: Fault) -> SeededRng:
    """Of one fault on one disk, so that no other fault shifts it."""
    kernel = machine.kernel
    return SeededRng(stream(kernel.plan.seed, fault.fault, f"{machine.name}@{kernel.now}"))


def _rot(machine: Machine, fault: Fault, luck: SeededRng) -> None:
    if machine.disk.rot(fault.rate, luck):
        machine.kernel.fire(fault.fault)


ACTIONS: Final[Mapping[str, Action]] = {
    "torn": to_each(lambda machine, _: machine.tear()),
    "fsync-error": _seen_as(Failing),
    "disk-full": _seen_as(Full),
    "disk-slow": _seen_as(Slow),
    "read-error": _at_start(lambda machine, fault, _: machine.stop(fault.fault)),
    "rot": _at_start(_rot),
}
