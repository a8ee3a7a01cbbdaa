"""An upheld plugin with a ticket dispenser. A plugin is an installed module that exports SYSTEM and CLAIMS."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from dataclasses import dataclass, field

from upheld import (
    Budget,
    Claim,
    Context,
    Invocation,
    Message,
    Outcome,
    Reply,
    Request,
    SequentialClient,
    SequentialNode,
    System,
    Trials,
    Value,
    Variant,
    on_history,
    refusal,
)
from upheld.checkers.invariants import UniqueIds
from upheld.harness.plan import PlannedOperation
from upheld.harness.system import Stage
from upheld.harness.workloads import spread
from upheld.impl.node import Rng


class Draw(Request, frozen=True):
    """Request a ticket."""


class Ticket(Reply, frozen=True):
    """A unique number."""

    number: int


class Machine(SequentialNode):
    """Issues increasing numbers, and stores the last one on disk to survive a crash."""

    def __init__(self, context: Context) -> None:
        super().__init__(context)
        self.last: int = context.stored.get("last", 0)

    async def handle(self, sender: str, message: Message) -> None:
        """Issue the next number."""
        if isinstance(message, Draw):
            self.last += 1
            self.persist()
            self.out.send(sender, Ticket(message.msg_id, self.last))

    def persist(self) -> None:
        """Write the number to disk before the reply is sent."""
        self.out.store("last", self.last)
        self.out.sync()


class KeepsNothing(Machine):
    """Stores the counter only in memory."""

    def persist(self) -> None:
        """Skip the disk write."""


class Person(SequentialClient):
    """A client that requests tickets."""

    async def perform(self, invocation: Invocation) -> tuple[Outcome, Value]:  # noqa: ARG002  # there is only one action
        """Send one request to the only node, without retries."""
        reply = await self.call(self.context.peers[0], Draw(0))
        return ("ok", reply.number) if isinstance(reply, Ticket) else refusal(reply)


@dataclass(frozen=True)
class Queue:
    """Clients request tickets while faults are injected, and once more after they are healed."""

    minimum: Mapping[str, int] = field(default_factory=dict)

    def operations(self, stage: Stage, rng: Rng) -> Sequence[PlannedOperation]:
        """Return all operations of a run."""
        return [
            PlannedOperation(client=client, at_ns=at_ns, action="generate")
            for client in range(stage.clients)
            for at_ns in (*spread(rng, stage.intensity, stage.begin_ns, stage.heal_ns), stage.final_ns)
        ]


SYSTEM = System(
    name="tickets",
    variants={
        "reference": Variant(nodes=Machine, client=Person, workloads={"queue": Queue()}, mutants=(KeepsNothing,))
    },
    budget=Budget(faults=frozenset({"crash"})),
    sizes=(1,),
)

CLAIMS = (
    Claim(
        id="tickets.unique",
        kind="always",
        statement="No two tickets have the same number.",
        by=Trials(system="tickets", workload="queue", faults="crashes", checker=on_history(UniqueIds())),
    ),
)
