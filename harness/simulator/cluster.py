"""The simulated cluster that faults act on: machines, their network, and the clients that administer them."""

from __future__ import annotations

from collections.abc import Callable
from typing import TypeAlias

from ...histories.event import BALANCER
from ..plan import Fault
from .disk import NodeDisk
from .kernel import Kernel
from .machine import Machine, Undo
from .network import Network
from .operators import Administrator, Operator
from .replays import MessageArchive
from .triggers import EventCounter


class Cluster:
    """All nodes of one run.

    Attributes:
        machines: The machine of every node that has existed, by name.
        counters: Counters for the events that faults wait for, by node and event.
        archive: The messages that a fault may replay.
        operator: The client that changes membership.
        balancer: The client that transfers the leadership.
    """

    def __init__(self, kernel: Kernel) -> None:
        self.kernel, self.network = kernel, Network(kernel)
        triggers = [fault.on for fault in kernel.plan.faults if fault.on]
        self.counters = {(on.node, on.event): EventCounter(on.event, lambda: kernel.now) for on in triggers}
        self.machines: dict[str, Machine] = {}
        for name in kernel.plan.node_ids:
            self._install(name)
        self.archive = MessageArchive(self.network, self.machines)
        self.operator = Operator(self.network)
        self.balancer = Administrator(self.network, BALANCER, "operator:transfers")  # no node can have this address

    @property
    def present(self) -> tuple[str, ...]:
        """The nodes that have not been permanently removed."""
        return tuple(name for name, machine in self.machines.items() if not machine.is_removed)

    def find_leader(self) -> str | None:
        """Return the existing node that most recently became leader, or None if the notes name none."""
        present = self.present
        leaders = (note.node for note in reversed(self.kernel.notes) if note.kind == "leads" and note.node in present)
        return next(leaders, None)

    def admit(self, name: str, disk: NodeDisk | None = None) -> None:
        """Start a new node, on `disk` or on an empty disk."""
        self._install(name, disk).boot()

    def targets_of(self, fault: Fault) -> list[Machine]:
        """Return the machines that the fault targets."""
        return [self.machines[name] for name in fault.nodes]

    def _install(self, name: str, disk: NodeDisk | None = None) -> Machine:
        machine = self.machines[name] = Machine(self.network, name, self.counters, disk)
        self.network.join(machine)
        return machine


Action: TypeAlias = Callable[[Cluster, Fault], Undo]
"""Injects a fault and returns a function that undoes it. An empty `nodes` has already been expanded to all nodes."""
