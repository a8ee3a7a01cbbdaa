"""A faulty store: its replicas share nothing, and a client that moves to another one misses its own writes."""

from upheld import Budget, GetsAndPuts, Reply, Request, SequentialClient, SequentialNode, System, Variant, refusal


class Call(Request, frozen=True):
    key: str
    value: int | None


class Answer(Reply, frozen=True):
    value: int | None = None


class Store(SequentialNode):
    def __init__(self, context):
        super().__init__(context)
        self.values = {}

    async def handle(self, sender, message):
        if message.value is None:
            self.out.send(sender, Answer(message.msg_id, self.values.get(message.key)))
            return
        self.values[message.key] = message.value
        self.out.send(sender, Answer(message.msg_id))


class Client(SequentialClient):
    async def perform(self, invocation):
        node = invocation.node or self.context.peers[0]
        reply = await self.call(node, Call(0, str(invocation.key), invocation.argument))
        return ("ok", reply.value) if isinstance(reply, Answer) else refusal(reply)


SYSTEM = System(
    name="roaming",
    variants={"reference": Variant(nodes=Store, client=Client, workloads={"usual": GetsAndPuts()})},
    budget=Budget(faults=frozenset({"partition"})),
)
