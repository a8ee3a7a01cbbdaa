"""The reference implementation of the guide's "E-commerce Order System", sharded by ranges of user IDs.

Creating an order is idempotent, because orders are identified by their ID. A client may therefore retry freely, even if
the order has since moved to another node.
"""

from __future__ import annotations

from typing import TypeAlias

from ...node import Error, Outbox, Reply
from ..handover import ShardNode
from ..messages import Answer, Ask, Span

Order: TypeAlias = tuple[str, int]
"""An order's ID and amount."""


class OrderNode(ShardNode):
    """A shard that stores, for each user in its ranges, a tuple of orders sorted by ID."""

    def serve(self, request: Ask, out: Outbox) -> Reply:
        match request.action, request.argument:
            case "create", (str(order), int(amount)):
                return self.create(request, (order, amount), out)
            case "get", str(order):
                return Answer(request.msg_id, dict(self.read(request.key)).get(order))
            case "list", None:
                return Answer(request.msg_id, self.read(request.key))
            case "range", (int(first), int(last)):
                span = self.map.of(request.key)
                out.note("scanned", first, last, span.first, span.last)
                return Answer(request.msg_id, (self.scan(span, max(first, request.key), last), span.last))
        return Error(request.msg_id, Error.NOT_SUPPORTED, f"there is no {request.action} of {request.argument}")

    def orders_of(self, user: int) -> tuple[Order, ...]:
        orders: tuple[Order, ...] = self.data.get(user, ())
        return orders

    def read(self, user: int) -> tuple[Order, ...]:
        """Return the user's orders for a client's read."""
        return self.orders_of(user)

    def create(self, request: Ask, order: Order, out: Outbox) -> Reply:
        """Store a new order. Reject an existing ID if the amount differs."""
        stored_amount = dict(self.orders_of(request.key)).get(order[0])
        if stored_amount is None:
            self.commit(request, out)
        elif stored_amount != order[1]:
            return Error(request.msg_id, Error.KEY_ALREADY_EXISTS, f"there is another order {order[0]}")
        return Answer(request.msg_id)

    def execute(self, request: Ask) -> None:
        self.data[request.key] = tuple(sorted((*self.orders_of(request.key), request.argument)))

    def is_applied(self, request: Ask) -> bool:
        return request.action == "create" and request.argument in self.orders_of(request.key)

    def scan(self, span: Span, first: int, last: int) -> tuple[tuple[int, Order], ...]:
        """Return the (user, order) pairs of the span whose users are in the range, in order."""
        users = (user for user, _ in self.contents(span) if first <= user <= last)
        return tuple((user, order) for user in users for order in self.orders_of(user))
