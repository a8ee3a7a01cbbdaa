"""A store on two machines: a primary, and a backup that has a copy. As written, the primary does not wait for the backup."""

from __future__ import annotations

from upheld import (
    Budget,
    Claim,
    Consistent,
    Context,
    Error,
    Experiment,
    GetsAndPuts,
    Invocation,
    KeyValue,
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


class Get(Request, frozen=True):
    """Ask for a value."""

    key: str


class Put(Request, frozen=True):
    """Replace a value."""

    key: str
    value: int


class Answer(Reply, frozen=True):
    """What was asked for, or that it was done."""

    value: int | None = None


class Store(SequentialNode):
    """One of the two machines. What it has is on its disk."""

    def __init__(self, context: Context) -> None:
        super().__init__(context)
        self.values: dict[str, int] = dict(context.stored)

    async def handle(self, sender: str, message: Message) -> None:
        """Answer a client, or the other machine."""
        match message:
            case Get():
                self.out.send(sender, Answer(message.msg_id, self.values.get(message.key)))
            case Put():
                await self.put(sender, message)

    async def put(self, sender: str, message: Put) -> None:
        """Keep it, hand it on, and answer when both machines have it."""
        self.keep(message)
        primary, backup = self.context.peers
        if self.context.id == primary and isinstance(await self.call(backup, message), Error):
            return
        self.out.send(sender, Answer(message.msg_id))

    def keep(self, message: Put) -> None:
        """Make it durable."""
        self.values[message.key] = message.value
        self.out.store(message.key, message.value)
        self.out.sync()


class Forgetful(Store):
    """Has it in memory alone."""

    def keep(self, message: Put) -> None:
        """Remember it."""
        self.values[message.key] = message.value


class Hasty(Store):
    """Answers first, and hands it on then."""

    async def put(self, sender: str, message: Put) -> None:
        """Keep it, answer, and hand it on."""
        self.keep(message)
        self.out.send(sender, Answer(message.msg_id))
        primary, backup = self.context.peers
        if self.context.id == primary:
            await self.call(backup, message)


class Client(SequentialClient):
    """Puts at the primary, and gets from the backup, the last to hear of a value."""

    async def perform(self, invocation: Invocation) -> tuple[Outcome, Value]:
        """Ask once."""
        primary, backup = self.context.peers
        if invocation.action == "put":
            answer = await self.call(primary, Put(0, invocation.key, invocation.argument))
        else:
            answer = await self.call(backup, Get(0, invocation.key))
        return ("ok", answer.value) if isinstance(answer, Answer) else refusal(answer)


WORKLOADS = {"usual": GetsAndPuts()}

SYSTEM = System(
    name="pair",
    variants={
        "reference": Variant(nodes=Store, client=Client, workloads=WORKLOADS, mutants=(Forgetful, Hasty)),
        "as-written": Variant(nodes=Hasty, client=Client, workloads=WORKLOADS),
    },
    budget=Budget(faults=frozenset({"delay", "loss", "partition", "crash"}), crashed_max="all"),
    sizes=(2,),
    experiment=Experiment(
        write=Invocation("put", "x", 1), read=Invocation("get", "x"), model=KeyValue(), first=Invocation("put", "x", 0)
    ),
)

CLAIMS = (
    Claim(
        id="pair.linearizable",
        kind="always",
        statement="The pair answers like one store on one machine.",
        by=Trials(system="pair", workload="usual", faults="storm", checker=on_history(Consistent("linearizable"))),
    ),
)
