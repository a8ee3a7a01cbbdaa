"""A Python node among Maelstrom's clients: each of their requests is performed by a client of the node's own system.

Those clients live beside the node, at addresses such as `n1/83d0`, and find the leader as they do in the simulator.
"""

from __future__ import annotations

from collections import deque
from collections.abc import Callable
from typing import Any, Final

from msgspec.structs import replace

from ...histories.values import freeze, thaw
from ...impl.node import Context, Error, Invocation, Key, Message, NodeId, Outcome, Value
from ..system import Variant
from .node_file import NodeFile
from .services import Fields, refusal
from .wire import from_wire, to_wire

ACTIONS: Final = {"read": "get", "write": "put"}
"""What the requests of lin-kv are called in our stores; any other type is the action itself."""

GIVE_UP: Final = "gateway: give up"


class Resident:
    """The node or a client, and its outbox (see `impl.node.ClientOutbox`).

    Attributes:
        timers: when each runs out.
        serving: who has asked a client for what.
    """

    def __init__(self, gateway: Gateway, address: str, code: Any, disk: NodeFile) -> None:
        self._gateway, self.address, self.code, self._disk = gateway, address, code, disk
        self.timers: dict[str, int] = {}
        self.serving: tuple[NodeId, Fields] | None = None

    def send(self, to: NodeId, message: Message, /) -> None:
        """Send a message."""
        self._gateway.carry(self.address, to, message)

    def set_timer(self, name: str, delay_ns: int, /) -> None:
        """Call `on_timer(name)` after this long."""
        self.timers[name] = self._gateway.context.clock.monotonic_ns() + delay_ns

    def cancel_timer(self, name: str, /) -> None:
        """Forget that timer."""
        self.timers.pop(name, None)

    def store(self, key: Key, value: Value | Message, /) -> None:
        """Write to the disk."""
        self._disk.pending.append((key, value))

    def erase(self, key: Key, /) -> None:
        """Remove from the disk."""
        self._disk.pending.append((key,))

    def sync(self) -> None:
        """Make all writes so far durable."""
        self._disk.sync()

    def note(self, kind: str, /, *facts: Value) -> None:
        """Nothing: a process has no trace."""

    def complete(self, outcome: Outcome, result: Value = None, /) -> None:
        """Answer whoever has asked."""
        if self.serving is not None:
            (asker, request), self.serving = self.serving, None
            self.cancel_timer(GIVE_UP)
            self._gateway.emit(
                asker, {**_reply(request["type"], outcome, result), "in_reply_to": request.get("msg_id")}
            )
            if outcome == "info":
                del self._gateway.residents[self.address]


def _reply(action: str, outcome: Outcome, result: Value) -> Fields:
    if outcome != "ok":
        return refusal(Error.ABORT if outcome == "fail" else Error.TIMEOUT, str(result))
    if action == "read" and result is None:
        return refusal(Error.KEY_DOES_NOT_EXIST, "key does not exist")
    if action == "cas" and result is False:
        return refusal(Error.PRECONDITION_FAILED, "the key holds something else")
    return {"type": f"{action}_ok"} | ({} if action in {"write", "cas"} else {"value": thaw(result)})


class Gateway:
    """All who live in one process.

    Args:
        variant: makes them.
        context, disk: of the node.
        emit: prints a message to somebody.
        timeout_ns: after this a request is answered with a timeout, and its client is given up.
    """

    def __init__(
        self,
        variant: Variant,
        context: Context,
        disk: NodeFile,
        emit: Callable[[NodeId, Fields], None],
        timeout_ns: int,
    ) -> None:
        self.context, self.emit, self._variant, self._timeout_ns = context, emit, variant, timeout_ns
        self._local: deque[tuple[NodeId, NodeId, Message]] = deque()
        self._node = Resident(self, context.id, variant.nodes(replace(context, stored=disk.stored)), disk)
        self.residents = {context.id: self._node}
        self._node.code.on_start(self._node)

    def carry(self, sender: NodeId, to: NodeId, message: Message) -> None:
        """Send a message to somebody in this process, or in another."""
        node = to.partition("/")[0]
        if node == self.context.id:
            self._local.append((sender, to, message))
        else:
            self.emit(node, {"type": message.__struct_config__.tag, "upheld": to_wire((sender, to, message))})

    def receive(self, sender: NodeId, body: Fields) -> None:
        """Take in a message of another node, or a request."""
        action: str = body["type"]
        if "upheld" in body:
            self._local.append(from_wire(body["upheld"]))
        elif "in_reply_to" not in body:
            argument = (body.get("from"), body.get("to")) if action == "cas" else body.get("value")
            client = self._free_client()
            client.serving = sender, body
            client.set_timer(GIVE_UP, self._timeout_ns)
            asked = Invocation(ACTIONS.get(action, action), freeze(body.get("key")), freeze(argument), self.context.id)
            client.code.on_invoke(asked, client)

    def _free_client(self) -> Resident:
        for resident in self.residents.values():
            if resident is not self._node and resident.serving is None:
                return resident
        address = f"{self.context.id}/{self.context.dice.below(1 << 48):x}"  # none that an earlier life had
        code = self._variant.client(replace(self.context, id=address))
        return self.residents.setdefault(address, Resident(self, address, code, NodeFile(None)))

    def work(self) -> int | None:
        """Handle all messages, and the timers that have run out; answers in how many nanoseconds the next one does."""
        now = self.context.clock.monotonic_ns()
        while True:
            while self._local:
                sender, to, message = self._local.popleft()
                if receiver := self.residents.get(to):
                    receiver.code.on_message(sender, message, receiver)
            timers = [
                (due, each.address, name) for each in self.residents.values() for name, due in each.timers.items()
            ]
            if not timers:
                return None
            due, address, name = min(timers)
            if due > now:
                return due - now
            resident = self.residents[address]
            resident.cancel_timer(name)
            if name == GIVE_UP:
                resident.complete("info", "timeout")
            else:
                resident.code.on_timer(name, resident)
