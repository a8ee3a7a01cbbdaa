"""The transaction client."""

from __future__ import annotations

from ...node import Invocation, Outcome, Value
from ...sequential import SequentialClient, refusal
from .messages import Begin, Begun, Execute, Executed, Step


class TransactionClient(SequentialClient):
    """Action: txn. Its argument and its result are lists of steps: `["r", key, null]` or `["w", key, value]`.

    Keys are integers. A transaction that fails has no effect and may be retried. Settings: `retry_ns`.
    """

    async def perform(self, invocation: Invocation) -> tuple[Outcome, Value]:
        steps = steps_of(invocation.argument)
        if invocation.action != "txn" or not steps:
            return "fail", f"there is no {invocation.action} of {invocation.argument}"
        coordinator = invocation.node or self.context.rng.choice(self.context.peers)
        every_ns: int = self.context.settings["retry_ns"]
        begun = await self.insist(coordinator, Begin(0), every_ns=every_ns)
        if not isinstance(begun, Begun):
            return refusal(begun)
        reply = await self.insist(coordinator, Execute(0, begun.transaction, steps), every_ns=every_ns)
        return ("ok", reply.steps) if isinstance(reply, Executed) else refusal(reply)


def steps_of(argument: Value) -> tuple[Step, ...]:
    """Return the steps of a transaction, or an empty tuple if any of them is malformed."""
    steps: list[Step] = []
    for each in argument if isinstance(argument, tuple) else ():
        match each:
            case ("r", int(key), None):
                steps.append(("r", key, None))
            case ("w", int(key), value):
                steps.append(("w", key, value))
            case _:
                return ()
    return tuple(steps)
