"""The order client, which caches the shard map and updates it from redirects."""

from __future__ import annotations

from msgspec.structs import replace

from ...node import Context, Error, Invocation, Outcome, Reply, Value
from ...sequential import SequentialClient, refusal
from ..messages import Answer, Ask, Elsewhere, Moving, span_fields
from ..spans import SpanMap, initial_spans


class OrderClient(SequentialClient):
    """A client that sends each request to the user's shard, and retries until it gets a reply.

    Actions whose key is a user:

    - create (argument: an order's ID and amount)
    - get (argument: an ID; result: the amount, or null)
    - list (result: all orders)

    Actions without a key:

    - range (argument: the first and last user; result: their orders as (user, order) pairs)
    - move (argument: the first and last user and the target node; result: the span that moves)

    An operation fails, and may be retried, while its user is migrating. Settings: those of `ShardNode`.
    """

    def __init__(self, context: Context) -> None:
        super().__init__(context)
        self.retry_ns: int = context.settings["retry_ns"]
        self.map = SpanMap(initial_spans(context.peers, context.settings["span_size"]))

    async def perform(self, invocation: Invocation) -> tuple[Outcome, Value]:
        match invocation.action, invocation.key, invocation.argument:
            case "range", None, (int(first), int(last)):
                return await self.scan(first, last)
            case "move", None, (int(first), int(last), str(to)):
                reply = await self.call_owner(Ask(0, "move", first, (last, to)))
                return ("ok", span_fields(reply.span)) if isinstance(reply, Moving) else outcome_of(reply)
            case action, int(user), argument:
                return outcome_of(await self.call_owner(Ask(0, action, user, argument)))
        return "fail", f"there is no {invocation.action} of {invocation.key}"

    async def call_owner(self, request: Ask) -> Reply:
        """Return the reply of the key's owner, following redirects from former owners."""
        while (span := self.map.of(request.key)).owner:
            reply = await self.insist(span.owner, replace(request, epoch=span.epoch), every_ns=self.retry_ns)
            if not isinstance(reply, Elsewhere):
                return reply
            self.map.update(reply.span)
        return Error(0, Error.KEY_DOES_NOT_EXIST, f"no shard has user {request.key}")

    async def scan(self, first: int, last: int) -> tuple[Outcome, Value]:
        """Return the orders of a range of users, querying one shard at a time."""
        results: tuple[Value, ...] = ()
        cursor, end = self.scan_bounds(first, last)
        while cursor <= end:
            match reply := await self.call_owner(Ask(0, "range", cursor, (first, last))):
                case Answer(result=(tuple(orders), int(span_end))):
                    results += orders
                    cursor = span_end + 1
                case _:
                    return outcome_of(reply)
        return "ok", results

    def scan_bounds(self, first: int, last: int) -> tuple[int, int]:
        """Return the first and last user that a range query visits."""
        return first, last


def outcome_of(reply: Reply) -> tuple[Outcome, Value]:
    """Return the outcome and result for a final reply."""
    match reply:
        case Answer():
            return "ok", reply.result
        case Moving():
            return "fail", "the user is changing hands; try again"
    return refusal(reply)
