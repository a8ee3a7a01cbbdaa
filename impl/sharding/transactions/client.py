"""The client of transactions."""

from __future__ import annotations

from ...node import Invocation, Outcome, Value
from ...sequential import SequentialClient, refusal
from .messages import Begin, Begun, Execute, Executed, Step


class TransactionClient(SequentialClient):
    """Action: txn. Its argument is a list of steps, `["r", key, null]` or `["w", key, value]`, and so is its result.

    Keys are integers. A transaction that is refused has done nothing, and may be tried again. Settings: `retry_ns`.
    """

    async def perform(self, invocation: Invocation) -> tuple[Outcome, Value]:
        """Have some node coordinate it."""
        steps = steps_of(invocation.argument)
        if invocation.action != "txn" or not steps:
            return "fail", f"there is no {invocation.action} of {invocation.argument}"
        coordinator = invocation.node or self.context.rng.choice(self.context.peers)
        every_ns: int = self.context.settings["retry_ns"]
        begun = await self.insist(coordinator, Begin(0), every_ns=every_ns)
        if not isinstance(begun, Begun):
            return refusal(begun)
        answer = await self.insist(coordinator, Execute(0, begun.transaction, steps), every_ns=every_ns)
        return ("ok", answer.steps) if isinstance(answer, Executed) else refusal(answer)


def steps_of(argument: Value) -> tuple[Step, ...]:
    """The steps of a transaction; none, where one of them is no step."""
    found: list[Step] = []
    for each in argument if isinstance(argument, tuple) else ():
        match each:
            case ("r", int(key), None):
                found.append(("r", key, None))
            case ("w", int(key), value):
                found.append(("w", key, value))
            case _:
                return ()
    return tuple(found)
