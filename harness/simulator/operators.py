"""The clients that administer a cluster. The operator changes its members, and the balancer transfers its leadership.

They are separate sessions, so that a transfer can overlap with a membership change.
"""

from __future__ import annotations

from collections import deque
from collections.abc import Callable
from typing import Any, Final

import msgspec

from ...histories.event import GIVEN_UP, OPERATOR, Kind
from ...histories.values import Value
from ...impl.node import MS, Invocation, NodeId
from .client import ClientIncarnation, Session
from .network import Network

RETRY_DELAY_NS: Final = 100 * MS
"""The delay before a request that did not succeed is repeated."""


class Order(msgspec.Struct, frozen=True):
    """A request of an administrator.

    Attributes:
        on_success: Gets the node that has replied.
        is_wanted: Returns whether another attempt should follow one that has failed. By default, it always does.
    """

    action: str
    node: NodeId
    on_success: Callable[[NodeId | None], None] | None = None
    is_wanted: Callable[[], bool] | None = None


class Administrator(Session):
    """Makes one request at a time, and repeats it with a new client until it succeeds or is no longer wanted.

    Its operations appear in the history under its name, with the node as the value.
    """

    def __init__(self, network: Network, name: str, address: str = "") -> None:
        super().__init__(network, name, network.kernel.variant.operator, address)
        self._orders: deque[Order] = deque()
        self._is_pending = False
        self.incarnation: ClientIncarnation | None = None

    def request(self, order: Order) -> None:
        """Queue a request behind the others."""
        self._orders.append(order)
        if len(self._orders) == 1:
            self._kernel.at(self._kernel.now, self._invoke)

    def _invoke(self, _: None, __: None) -> None:
        kernel, order = self._kernel, self._orders[0]
        incarnation = self.incarnation = self._next_client()
        self._is_pending = True
        self._record(Kind.INVOKE)
        kernel.at(kernel.now + kernel.plan.client_timeout_ns, self._expire, incarnation, None)
        incarnation.invoke(Invocation(action=order.action, argument=order.node))

    def _expire(self, incarnation: ClientIncarnation, _: None) -> None:
        if self._is_pending and incarnation is self.incarnation:
            self._end_attempt(Kind.INFO, "timeout")

    def completed(self, outcome: Kind, result: Value, node: NodeId | None) -> None:
        if self._is_pending:
            self._end_attempt(outcome, result, node)

    def _end_attempt(self, outcome: Kind, result: Value, node: NodeId | None = None) -> None:
        order = self._orders[0]
        is_last = outcome is Kind.OK or (order.is_wanted is not None and not order.is_wanted())
        if is_last and outcome is not Kind.OK:
            outcome, result = Kind.INFO, GIVEN_UP
        self._record(outcome, node=node, error=None if outcome is Kind.OK else result)
        self._is_pending = False
        if self.incarnation is not None:
            self.incarnation.end()
        if not is_last:
            self._kernel.at(self._kernel.now + RETRY_DELAY_NS, self._invoke)
            return
        self._orders.popleft()
        if outcome is Kind.OK:
            self._on_success(order, node)
        if self._orders:
            self._kernel.at(self._kernel.now, self._invoke)

    def _on_success(self, order: Order, responder: NodeId | None) -> None:
        if order.on_success is not None:
            order.on_success(responder)

    def failed(self, error: BaseException) -> None:
        """Record the exception as a finding. The outcome of the pending request is indeterminate."""
        reason = self._record_crash(self.name, error)
        if self._is_pending:
            self._end_attempt(Kind.INFO, reason)

    def _record(self, kind: Kind, **fields: Any) -> None:
        order = self._orders[0]
        self._kernel.history.add(self.name, kind, order.action, value=order.node, time=self._kernel.now, **fields)


class Operator(Administrator):
    """Requests `join` and `leave`. New clients learn the members from it."""

    def __init__(self, network: Network) -> None:
        super().__init__(network, OPERATOR)

    def _on_success(self, order: Order, responder: NodeId | None) -> None:
        others = tuple(name for name in self._kernel.members if name != order.node)
        self._kernel.members = (*others, order.node) if order.action == "join" else others
        super()._on_success(order, responder)
