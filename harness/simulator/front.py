"""A shared front end: one client object, in one process, that serves the operations of all clients."""

from __future__ import annotations

from typing import Final

from ...histories.event import Kind
from ...histories.values import Value, freeze
from ...impl.node import Invocation, Outcome
from .client import KINDS, ClientIncarnation, Session
from .network import Network

ADDRESS: Final = "front"


class Front(Session):
    """The process that holds the shared client object. For partitions it counts as client c0.

    An exception in its code ends it, along with its state and all pending operations, and a new one starts immediately.
    Operations complete through their own outbox. Retries cannot be attributed to a client, so they are not recorded.

    Attributes:
        life: The current incarnation.
    """

    def __init__(self, network: Network) -> None:
        super().__init__(network, "c0", network.kernel.variant.client, ADDRESS)
        self.life = self._next_client()

    def failed(self, error: Exception) -> None:
        self._crashed(self.address, error)
        self.life.end()
        self.life = self._next_client()


class FrontClient:
    """A client of the shared front. It is replaced after an indeterminate operation, while the front continues."""

    def __init__(self, front: Front, caller: Session) -> None:
        self._front, self.caller = front, caller
        self.present: FrontOutbox | None = None

    def invoke(self, invocation: Invocation) -> None:
        life = self._front.life
        self.present = FrontOutbox(self, life)
        life.begin(invocation, self.present)

    def end(self) -> None:
        self.present = None


class FrontOutbox:
    """The outbox of one operation at a shared front. Effects use the front's address; `complete` goes to the client."""

    def __init__(self, visitor: FrontClient, life: ClientIncarnation) -> None:
        self._visitor, self._life = visitor, life
        self.send, self.note = life.send, life.note
        self.set_timer, self.cancel_timer = life.set_timer, life.cancel_timer
        self.store, self.erase, self.sync = life.store, life.erase, life.sync

    def complete(self, outcome: Outcome, result: Value = None, /) -> None:
        """Complete the operation, if it is still pending."""
        if self._life.alive and self._visitor.present is self:
            self._visitor.present = None
            self._visitor.caller.completed(
                KINDS.get(outcome) or Kind(outcome), freeze(result), self._life.replying_node
            )
