"""A shared front end: one client object, in one process, that serves the operations of all clients."""

from __future__ import annotations

from typing import Final

from ...histories.values import Value
from ...impl.node import Invocation, Outcome
from .client import ClientIncarnation, Session, to_completion
from .network import Network

ADDRESS: Final = "front"


class Front(Session):
    """The process that holds the shared client object. For partitions it counts as client c0.

    An exception in its code ends it, along with its state and all pending operations, and a new one starts immediately.
    Operations complete through their own outbox. Retries cannot be attributed to a client, so they are not recorded.

    Attributes:
        incarnation: The current incarnation.
    """

    def __init__(self, network: Network) -> None:
        super().__init__(network, "c0", network.kernel.variant.client, ADDRESS)
        self.incarnation = self._next_client()

    def failed(self, error: BaseException) -> None:
        self._record_crash(self.address, error)
        self.incarnation.end()
        self.incarnation = self._next_client()


class FrontClient:
    """A client of the shared front. It is replaced after an indeterminate operation, while the front continues."""

    def __init__(self, front: Front, caller: Session) -> None:
        self._front, self.caller = front, caller
        self.outbox: FrontOutbox | None = None

    def invoke(self, invocation: Invocation) -> None:
        incarnation = self._front.incarnation
        self.outbox = FrontOutbox(self, incarnation)
        incarnation.begin(invocation, self.outbox)

    def end(self) -> None:
        self.outbox = None


class FrontOutbox:
    """The outbox of one operation at a shared front. Effects use the front's address; `complete` goes to the client."""

    def __init__(self, client: FrontClient, incarnation: ClientIncarnation) -> None:
        self._client, self._incarnation = client, incarnation
        self.send, self.note = incarnation.send, incarnation.note
        self.set_timer, self.cancel_timer = incarnation.set_timer, incarnation.cancel_timer
        self.store, self.erase, self.sync = incarnation.store, incarnation.erase, incarnation.sync

    def complete(self, outcome: Outcome, result: Value = None, /) -> None:
        """Complete the operation, if it is still pending."""
        if self._incarnation.alive and self._client.outbox is self:
            self._client.outbox = None
            self._client.caller.completed(*to_completion(outcome, result), self._incarnation.replying_node)
