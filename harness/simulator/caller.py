"""A planned client: it performs its operations one after another, and is replaced whenever nobody knows how one ended."""

from __future__ import annotations

from collections import deque
from collections.abc import Callable, Mapping, Sequence
from typing import Any

import msgspec

from ...histories.event import MISSING, Kind
from ...histories.values import Value, freeze, identity
from ...impl.node import Invocation, NodeId
from ..plan import LAST, PlannedOperation
from .client import ClientLife, Session
from .disk import SCALARS
from .front import Front, Visitor
from .network import Network

INVOKE, OK, INFO = Kind.INVOKE, Kind.OK, Kind.INFO
"""Looking up a member of an enumeration costs as much as sending a message; here it is done once."""


class UnderWay(msgspec.Struct, frozen=True):
    """An operation that has begun; `hurt` says whether a fault was in force then."""

    action: str
    key: Value
    hurt: bool


class Caller(Session):
    """A session of a history: a planned client through all its lives.

    Attributes:
        life: the client that performs the present operation.

    Args:
        front: the object that all clients share, if they do.
        operations: its own, in the order of their times.
        clients: how many there are.
        finished: is told when none of them is left.
    """

    def __init__(
        self,
        network: Network,
        front: Front | None,
        operations: Sequence[PlannedOperation],
        clients: int,
        finished: Callable[[], None],
    ) -> None:
        self._number = operations[0].client
        super().__init__(network, f"c{self._number}", network.kernel.variant.client)
        self._front, self._operations, self._clients, self._finished = front, deque(operations), clients, finished
        self._open: UnderWay | None = None
        self._deadline = 0
        self._drops_late = network.kernel.variant.drops_late
        self._watched = False
        self._observed: dict[Any, Value] = {}
        self.life: ClientLife | Visitor = self._born()

    @property
    def process(self) -> int:
        """Its process in the history; no two lives of any clients share one."""
        return self._number + (self._lives - 1) * self._clients

    @property
    def done(self) -> bool:
        """Whether all its operations have ended."""
        return self._open is None and not self._operations

    def _born(self) -> ClientLife | Visitor:
        if self._front is None:
            return self._next_client()
        self._lives += 1
        return Visitor(self._front, self)

    def plan_next(self) -> None:
        """The next operation begins when its time has come, and not before this client is free."""
        if self._operations:
            self._kernel.at(max(self._kernel.now, self._operations[0].at_ns), self._begin)

    def _begin(self, _: None, __: None) -> None:
        kernel = self._kernel
        planned = self._operations.popleft()
        if (
            self._drops_late
            and planned.at_ns < kernel.plan.phases.final_ns
            and kernel.now > kernel.plan.phases.quiet_ns
        ):
            self._go_on()
            return
        key = freeze(planned.key)
        argument = resolve(planned.argument, self._observed.get(identity(key)))
        self._open = UnderWay(planned.action, key, kernel.in_force > 0)
        self._record(INVOKE, MISSING if argument is None else argument, planned.node or None)
        self._deadline = kernel.now + kernel.plan.client_timeout_ns
        if not self._watched:
            self._watched = True
            kernel.at(self._deadline, self._expire)
        self.life.invoke(Invocation(action=planned.action, key=key, argument=argument, node=planned.node))

    def _expire(self, _: None, __: None) -> None:
        """The deadline of some operation: of the present one, or of one that has long ended."""
        self._watched = self._open is not None and self._kernel.now < self._deadline
        if self._watched:
            self._kernel.at(self._deadline, self._expire)
        elif self._open is not None:
            self._give_up("timeout")

    def completed(self, outcome: Kind, result: Value, node: NodeId | None) -> None:
        """The client says that its operation has ended."""
        if self._open is None:
            return
        if outcome is INFO:
            self._give_up(result)
            return
        if outcome is OK:
            self._record(outcome, result, node)
            self._observe(result)
        else:
            self._record(outcome, MISSING, node, error=result)
        self._open = None
        self._go_on()

    def _observe(self, result: Value) -> None:
        assert self._open is not None
        if result is not None and not isinstance(result, bool):
            self._observed[identity(self._open.key)] = result
        if self._open.hurt:
            self._kernel.busy[self._open.action] += 1

    def _give_up(self, why: Value) -> None:
        """Nobody knows how it ended: a new client goes on, with a process and an address of its own."""
        self._record(INFO, MISSING, None, error=why)
        self._open = None
        self._replace()
        self._go_on()

    def _replace(self) -> None:
        self.life.end()
        self.life = self._born()

    def _go_on(self) -> None:
        self.plan_next()
        if not self._operations:
            self._finished()

    def failed(self, error: Exception) -> None:
        """An exception in the client's code: a crash, and a finding."""
        self._crashed(self.address, error)
        if self._open is None:
            self._replace()
        else:
            self._give_up("the client crashed")

    def retried(self, to: NodeId) -> None:
        """The client has sent the same request once more."""
        if self._open is not None:
            self._record(INFO, self.process, to, by="retries")

    def _record(
        self, kind: Kind, value: Any, node: NodeId | None, *, error: Value = None, by: int | str | None = None
    ) -> None:
        assert self._open is not None
        self._kernel.history.add(
            self.process if by is None else by,
            kind,
            self._open.action,
            key=self._open.key,
            value=value,
            time=self._kernel.now,
            session=self._number,
            node=node,
            error=error,
        )


def resolve(argument: Any, last: Value) -> Value:
    """The argument, with what was observed last in the place of LAST."""
    if type(argument) in SCALARS:
        return freeze(argument)
    if isinstance(argument, Mapping):
        if dict(argument) == LAST:
            return last
        return freeze({key: resolve(value, last) for key, value in argument.items()})
    if isinstance(argument, (list, tuple)):
        return tuple(resolve(item, last) for item in argument)
    return freeze(argument)
