"""Disk faults. Each one either wraps the node's disk or runs a hook when the node starts.

A node that a disk fault has stopped stays down until the fault ends, or until something else restarts it, such as the
end of a crash.
"""

from __future__ import annotations

from collections.abc import Callable, Mapping
from functools import partial
from typing import Any, Final, Protocol, runtime_checkable

from ....impl.node import Key
from ...plan import Fault
from ...randomness import SeededRng, stream
from ..cluster import Action
from ..disk import DiskView
from ..machine import Machine, Undo
from .nodes import for_each_target


class DiskWrapper:
    """The base class of disk wrappers. It forwards every call."""

    def __init__(self, machine: Machine, fault: Fault, rng: SeededRng, disk: DiskView) -> None:
        self.machine, self.fault, self.rng, self.disk = machine, fault, rng, disk

    @property
    def sync_ns(self) -> int:
        return self.disk.sync_ns

    def store(self, key: Key, value: Any, /) -> None:
        self.disk.store(key, value)

    def erase(self, key: Key, /) -> None:
        self.disk.erase(key)

    def flush(self) -> None:
        self.disk.flush()


class SlowDisk(DiskWrapper):
    """A disk whose syncs take `amount_ns` longer."""

    @property
    def sync_ns(self) -> int:
        self.machine.kernel.fire(self.fault.fault)
        return self.disk.sync_ns + self.fault.amount_ns


class FullDisk(DiskWrapper):
    """A full disk: any write stops the node."""

    def store(self, key: Key, value: Any, /) -> None:  # noqa: ARG002  # the write is lost
        self.machine.stop(self.fault.fault)


class FailingDisk(DiskWrapper):
    """A disk whose syncs fail with probability `rate`. A failure loses the unsynced writes and stops the node."""

    def flush(self) -> None:
        if self.rng.random() < self.fault.rate:
            self.machine.disk.crash()
            self.machine.stop(self.fault.fault)
        else:
            self.disk.flush()


def _wrap_disks(kind: type[DiskWrapper]) -> Action:
    """Return an action that wraps the targets' disks with `kind` until the fault ends."""

    def begin(machine: Machine, fault: Fault) -> Undo:
        return _with_restart(
            machine, fault, machine.change_disk(partial(kind, machine, fault, _fault_rng(machine, fault)))
        )

    return for_each_target(begin)


def _at_start(callback: Callable[[Machine, Fault, SeededRng], object]) -> Action:
    """Return an action that calls `callback` on each start of a target until the fault ends."""

    def begin(machine: Machine, fault: Fault) -> Undo:
        hook = partial(callback, machine, fault, _fault_rng(machine, fault))
        machine.at_start.append(hook)
        return _with_restart(machine, fault, partial(machine.at_start.remove, hook))

    return for_each_target(begin)


def _with_restart(machine: Machine, fault: Fault, undo: Undo) -> Undo:
    """Extend `undo` to restart the node if the fault stopped it."""

    def undo_and_restart() -> None:
        undo()
        machine.recover(fault.fault)

    return undo_and_restart


def _fault_rng(machine: Machine, fault: Fault) -> SeededRng:
    """Return a separate random stream for this fault and disk, so that other faults do not shift its draws."""
    kernel = machine.kernel
    return SeededRng(stream(kernel.plan.seed, fault.fault, f"{machine.name}@{kernel.now}"))


@runtime_checkable
class HostWithFiles(Protocol):
    """A `Host` whose nodes keep their data in files that it can damage."""

    def rot(self, node: str, rate: float, rng: SeededRng) -> bool:
        """Damage the files of a node that is down, and return whether there was one."""
        ...


def _rot(machine: Machine, fault: Fault, rng: SeededRng) -> None:
    host = machine.kernel.variant.host
    if isinstance(host, HostWithFiles):
        is_damaged = host.rot(machine.name, fault.rate, rng)
    else:
        is_damaged = bool(machine.disk.rot(fault.rate, rng))
    if is_damaged:
        machine.kernel.fire(fault.fault)


ACTIONS: Final[Mapping[str, Action]] = {
    "torn": for_each_target(lambda machine, _: machine.tear()),
    "fsync-error": _wrap_disks(FailingDisk),
    "disk-full": _wrap_disks(FullDisk),
    "disk-slow": _wrap_disks(SlowDisk),
    "read-error": _at_start(lambda machine, fault, _: machine.stop(fault.fault)),
    "rot": _at_start(_rot),
}
