"""The simulated cluster that faults act on: machines, their network, and the operator that changes membership."""

from __future__ import annotations

from collections import deque
from collections.abc import Callable
from typing import Any, Final, Literal, TypeAlias

import msgspec

from ...histories.event import Kind
from ...histories.values import Value
from ...impl.node import MS, Invocation, NodeId
from ..plan import Fault
from .client import ClientIncarnation, Session
from .disk import NodeDisk
from .kernel import Kernel
from .machine import Machine, Undo
from .network import Network
from .replays import MessageArchive
from .triggers import EventCounter

JoinOrLeave: TypeAlias = Literal["join", "leave"]

RETRY_DELAY_NS: Final = 100 * MS
"""The delay before the operator retries a membership change that did not succeed."""


class MembershipChange(msgspec.Struct, frozen=True):
    """A requested membership change, and the callback to run when it succeeds."""

    action: JoinOrLeave
    node: NodeId
    on_success: Callable[[], None] | None


class Operator(Session):
    """Retries each membership change, with a new client each time, until it succeeds or the plan ends.

    Its operations appear in the history under the process "operator", with the node as the value.
    """

    def __init__(self, network: Network) -> None:
        super().__init__(network, "operator", network.kernel.variant.operator)
        self._requests: deque[MembershipChange] = deque()
        self._is_pending = False
        self.incarnation: ClientIncarnation | None = None

    def request(self, action: JoinOrLeave, node: NodeId, on_success: Callable[[], None] | None = None) -> None:
        """Queue a join or leave behind the changes already requested."""
        self._requests.append(MembershipChange(action, node, on_success))
        if len(self._requests) == 1:
            self._kernel.at(self._kernel.now, self._invoke)

    def _invoke(self, _: None, __: None) -> None:
        kernel, request = self._kernel, self._requests[0]
        incarnation = self.incarnation = self._next_client()
        self._is_pending = True
        self._record(Kind.INVOKE)
        kernel.at(kernel.now + kernel.plan.client_timeout_ns, self._expire, incarnation, None)
        incarnation.invoke(Invocation(action=request.action, argument=request.node))

    def _expire(self, incarnation: ClientIncarnation, _: None) -> None:
        if self._is_pending and incarnation is self.incarnation:
            self._end_attempt(Kind.INFO, "timeout")

    def completed(self, outcome: Kind, result: Value, node: NodeId | None) -> None:
        if self._is_pending:
            self._end_attempt(outcome, result, node)

    def _end_attempt(self, outcome: Kind, result: Value, node: NodeId | None = None) -> None:
        self._record(outcome, node=node, error=None if outcome is Kind.OK else result)
        self._is_pending = False
        if self.incarnation is not None:
            self.incarnation.end()
        if outcome is not Kind.OK:
            self._kernel.at(self._kernel.now + RETRY_DELAY_NS, self._invoke)
            return
        self._apply_change(self._requests.popleft())
        if self._requests:
            self._kernel.at(self._kernel.now, self._invoke)

    def _apply_change(self, request: MembershipChange) -> None:
        kernel = self._kernel
        others = tuple(name for name in kernel.members if name != request.node)
        kernel.members = (*others, request.node) if request.action == "join" else others
        if request.on_success is not None:
            request.on_success()

    def failed(self, error: BaseException) -> None:
        """Record the exception as a finding. The outcome of the pending change is indeterminate."""
        reason = self._record_crash(self.name, error)
        if self._is_pending:
            self._end_attempt(Kind.INFO, reason)

    def _record(self, kind: Kind, **fields: Any) -> None:
        request = self._requests[0]
        self._kernel.history.add(self.name, kind, request.action, value=request.node, time=self._kernel.now, **fields)


class Cluster:
    """All nodes of one run.

    Attributes:
        machines: The machine of every node that has existed, by name.
        counters: Counters for the events that faults wait for, by node and event.
        archive: The messages that a fault may replay.
        operator: The client that changes membership.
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

    @property
    def present(self) -> tuple[str, ...]:
        """The nodes that have not been permanently removed."""
        return tuple(name for name, machine in self.machines.items() if not machine.is_removed)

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
