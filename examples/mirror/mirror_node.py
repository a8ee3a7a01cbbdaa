"""A primary and a backup that note each step of `mirror_spec.py`. They have a bug, which docs/trace-validation.md finds.

The primary numbers each write and sends it to the backup. It answers the client once the backup has that write or a
newer one. A note after `sync()` waits until that finishes, so a write that a crash undoes leaves no note.
"""

from typing import Any

from upheld import Context, Invocation, Message, Reply, Request, SequentialClient, SequentialNode, refusal

RESEND_NS = 200_000_000


class Get(Request, frozen=True):
    """A client reads the value."""


class Put(Request, frozen=True):
    """A client writes a value."""

    value: int


class Copy(Request, frozen=True):
    """The primary sends a write to the backup."""

    version: int
    value: int


class Done(Reply, frozen=True):
    """The reply to any request."""

    value: int | None = None


class Replica(SequentialNode):
    """n1 is the primary, and n2 is the backup."""

    def __init__(self, context: Context) -> None:
        super().__init__(context)
        self.version = context.stored.get("version", 0)
        self.value = context.stored.get("value")

    async def handle(self, sender: str, message: Message) -> None:
        match message:
            case Get():
                self.out.send(sender, Done(message.msg_id, self.value))
            case Put():
                await self.write(sender, message)
            case Copy():
                self.copy(message)
                self.out.send(sender, Done(message.msg_id))

    async def write(self, client: str, put: Put) -> None:
        version = self.version + 1
        self.version, self.value = version, put.value
        self.out.store("version", version)
        self.out.store("value", put.value)
        self.out.sync()
        self.out.note("wrote", version=version)
        await self.insist("n2", Copy(0, version, put.value), every_ns=RESEND_NS)  # resends until n2 replies
        self.out.note("answered", version=version)
        self.out.send(client, Done(put.msg_id))

    def copy(self, message: Copy) -> None:
        if message.version > self.version:  # messages can arrive late
            self.version, self.value = message.version, message.value
            self.out.store("value", message.value)
            self.out.sync()
            self.out.note("copied", version=message.version)


class Client(SequentialClient):
    """Sends every operation to the primary."""

    async def perform(self, invocation: Invocation) -> tuple[str, Any]:
        reply = await self.call("n1", Put(0, invocation.argument) if invocation.action == "put" else Get(0))
        return ("ok", reply.value) if isinstance(reply, Done) else refusal(reply)
