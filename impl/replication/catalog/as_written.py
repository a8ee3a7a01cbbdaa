"""A port of the guide's "E-commerce Product Catalog", including its bugs.

Each `ProductDatabase` is a node: the first is the master and the others are the slaves. `ProductCatalog` is the client,
with its mutex and goroutines. Each critical section on a database is one call to that node. If a call times out, the
operation is indeterminate, because the guide does not handle that case.

Prices are whole cents, and the unused `LastUpdated` is omitted. Nothing is persisted, so a crash loses all state.
"""

from __future__ import annotations

from typing import Any, Final

from ...consensus.messages import Answer
from ...node import Context, Invocation, Message, NodeId, Outcome, Reply, Request, Value
from ...sequential import Lock, SequentialClient, SequentialNode, refusal
from .messages import ProductRow
from .products import apply_changes

EPOCH: Final = 1
"""The epoch in trace notes. It is constant because the master never changes."""


class Put(Request, frozen=True):
    """`products[product.ID] = product`. The product is copied, since a pointer cannot cross nodes."""

    key: Value
    product: ProductRow


class Update(Request, frozen=True):
    """The critical section of `UpdateProduct` on the master."""

    key: Value
    updates: Value


class Find(Request, frozen=True):
    """`products[productID]`."""

    key: Value


class FindAll(Request, frozen=True):
    """The loop of `SearchProducts` over all products of a slave."""

    query: str


class ProductDatabase(SequentialNode):
    """`ProductDatabase`. Its mutex is omitted, because each call is one atomic step."""

    def __init__(self, context: Context) -> None:
        super().__init__(context)
        self.products: dict[Any, ProductRow] = {}
        self.is_master = context.id == context.peers[0]

    async def start(self) -> None:
        """`NewProductCatalog`: an empty map, and the first database is the master."""
        if self.is_master:
            self.out.note("leads", EPOCH)
        self.note_state()

    async def handle(self, sender: NodeId, message: Message) -> None:
        match message:
            case Put():
                self.products[message.key] = message.product
                self.acknowledge(sender, message)
            case Update(key=key):
                if key in self.products:
                    self.products[key] = (key, *apply_changes(self.products[key][1:], message.updates))
                self.acknowledge(sender, message)
            case Find():
                self.out.send(sender, Answer(message.msg_id, self.products.get(message.key)))
            case FindAll():
                matches = (product for product in self.products.values() if message.query in product[1].lower())
                self.out.send(sender, Answer(message.msg_id, tuple(matches)))

    def acknowledge(self, sender: NodeId, message: Request) -> None:
        """Reply to a write. The master also records the acknowledgment, with index 0 because there is no log."""
        self.note_state()
        if self.is_master:
            self.out.note("acknowledged", 0, EPOCH, sender, message.msg_id)
        self.out.send(sender, Answer(message.msg_id))

    def note_state(self) -> None:
        self.out.note("state", str([self.products[key] for key in sorted(self.products)]), {})


class ProductCatalog(SequentialClient):
    """`ProductCatalog`. Actions: add, update (argument: a product), get, search (key: a part of a name)."""

    def __init__(self, context: Context) -> None:
        super().__init__(context)
        self.master, *self.slaves = context.peers
        self.mutex = Lock(self)

    async def perform(self, invocation: Invocation) -> tuple[Outcome, Value]:
        key, argument = invocation.key, invocation.argument
        match invocation.action, argument:
            case "add", (str(name), int(price), int(stock)):
                reply = await self.add_product((key, name, price, stock))
            case "update", tuple():
                reply = await self.update_product(key, argument)
            case "get", _:
                reply = without_id(await self.get_product(key))
            case "search", _:
                reply = await self.search_products(str(key))
            case _:
                return "fail", f"the catalog has no {invocation.action}"
        return ("ok", reply.result) if isinstance(reply, Answer) else refusal(reply)

    # --- writes go to the master

    async def add_product(self, product: ProductRow) -> Reply:
        """`AddProduct`."""
        async with self.mutex:
            reply = await self.call(self.master, Put(0, product[0], product))
            if isinstance(reply, Answer):
                self.spawn(self.replicate_to_slaves, product)
        return reply

    async def update_product(self, key: Value, updates: Value) -> Reply:
        """`UpdateProduct`: succeeds even if the product is missing, and replicates a value read after the unlock."""
        async with self.mutex:
            reply = await self.call(self.master, Update(0, key, updates))
            if isinstance(reply, Answer):
                lookup = await self.call(self.master, Find(0, key))
                if isinstance(lookup, Answer):
                    self.spawn(self.replicate_to_slaves, lookup.result)
        return reply

    async def replicate_to_slaves(self, product: ProductRow) -> None:
        """`replicateToSlaves`: a goroutine for each slave."""
        for slave in self.slaves:
            self.spawn(self.replicate_to, slave, product)

    async def replicate_to(self, slave: NodeId, product: ProductRow) -> None:
        """Run the goroutine of `replicateToSlaves`. If the product is nil, `product.ID` panics."""
        self.out.send(slave, Put(self.fresh(), product[0], product))

    # --- reads go to slaves

    async def get_product(self, key: Value) -> Reply:
        """`GetProduct`: the first healthy slave that has the product, else the master."""
        for slave in self.slaves:
            if self.is_slave_healthy(slave):
                reply = await self.call(slave, Find(0, key))
                if not isinstance(reply, Answer) or reply.result is not None:
                    return reply
        return await self.call(self.master, Find(0, key))

    async def search_products(self, query: str) -> Reply:
        """`SearchProducts`: return the matches on the first healthy slave."""
        for slave in self.slaves:
            if self.is_slave_healthy(slave):
                return await self.call(slave, FindAll(0, query.lower()))
        return Answer(0, ())

    def is_slave_healthy(self, slave: NodeId) -> bool:  # noqa: ARG002  # as the guide has it
        """`isSlaveHealthy`: 'in real implementation, this would check actual health'."""
        return True


def without_id(reply: Reply) -> Reply:
    """Remove the ID from the product in a reply."""
    product: Any = reply.result if isinstance(reply, Answer) else None
    return reply if product is None else Answer(reply.in_reply_to, product[1:])
