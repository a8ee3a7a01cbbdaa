"""A machine that gives out numbered tickets, as a plug-in of upheld: it exports SYSTEM and CLAIMS, and is installed."""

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
    """Ask for a ticket."""


class Ticket(Reply, frozen=True):
    """A number that nobody else has."""

    number: int


class Machine(SequentialNode):
    """Knows the last number that it gave out, also after a crash."""

    def __init__(self, context: Context) -> None:
        super().__init__(context)
        self.last: int = context.stored.get("last", 0)

    async def handle(self, sender: str, message: Message) -> None:
        """Give out the next number."""
        if isinstance(message, Draw):
            self.last += 1
            self.keep()
            self.out.send(sender, Ticket(message.msg_id, self.last))

    def keep(self) -> None:
        """Make the number durable before anybody sees it."""
        self.out.store("last", self.last)
        self.out.sync()


class KeepsNothing(Machine):
    """Counts in its memory alone."""

    def keep(self) -> None:
        """Hope for the best."""


class Person(SequentialClient):
    """Wants a ticket."""

    async def perform(self, invocation: Invocation) -> tuple[Outcome, Value]:  # noqa: ARG002  # there is one thing to do
        """Ask the only machine, once."""
        answer = await self.call(self.context.peers[0], Draw(0))
        return ("ok", answer.number) if isinstance(answer, Ticket) else refusal(answer)


@dataclass(frozen=True)
class Queue:
    """People draw tickets, before and after the machine was hurt."""

    minimum: Mapping[str, int] = field(default_factory=dict)

    def operations(self, stage: Stage, rng: Rng) -> Sequence[PlannedOperation]:
        """All operations of a run."""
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
        by=Trials(system="tickets", workload="queue", faults="crashes", judge=on_history(UniqueIds())),
    ),
)
