"""A session, and the clients that it has one after another: each lives from its making until it is given up."""

from __future__ import annotations

from collections.abc import Mapping
from typing import Any, Final

from ...histories.event import Kind
from ...histories.values import Value, freeze
from ...impl.node import Invocation, Key, Message, NodeId, Outcome, Request
from ..plan import ClockSkew
from ..system import ClientFactory
from .clock import NodeClock
from .life import Life
from .network import Network
from .routes import Station

KINDS: Final[Mapping[str, Kind]] = {kind.value: kind for kind in Kind}
"""Looking up a member of an enumeration costs as much as sending a message; here it is done once."""


class ClientLife(Life, Station):
    """One client, from its making until it is given up (see `routes.Station`); it has one address and one process.

    Attributes:
        answering: whose message is being handled.
        requests: the msg_ids that the present operation has sent.
    """

    def __init__(self, network: Network, session: Session, address: str) -> None:
        kernel = network.kernel
        clock = NodeClock(lambda: kernel.now, ClockSkew(), kernel.fire)
        super().__init__(network, self, address, clock, session.failed)
        self.name = session.name
        self.life = self
        self.answering: NodeId | None = None
        self.requests: set[int] = set()
        self._session = session

    def send(self, to: NodeId, message: Message, /) -> None:
        """Send a message; the same request once more is a retry, which the history notes."""
        if isinstance(message, Request) and not self.busy:
            if message.msg_id in self.requests:
                self._session.retried(to)
            self.requests.add(message.msg_id)
        super().send(to, message)

    def complete(self, outcome: Outcome, result: Value = None, /) -> None:
        """End the operation, if it is still open."""
        if not self.busy:
            self._session.completed(KINDS.get(outcome) or Kind(outcome), freeze(result), self.answering)

    def store(self, key: Key, value: Value | Message, /) -> None:
        """Nothing: a client has no disk."""

    def erase(self, key: Key, /) -> None:
        """Nothing: a client has no disk."""

    def sync(self) -> None:
        """Nothing: a client has no disk."""

    def invoke(self, invocation: Invocation) -> None:
        """Begin an operation."""
        self.requests.clear()
        self.begin(invocation, self)

    def begin(self, invocation: Invocation, out: Any) -> None:
        """Begin an operation that ends through this outbox: the own one, or that of a visit (`front.Visit`)."""
        try:
            self.code.on_invoke(invocation, out)
        except Exception as error:  # noqa: BLE001  # whatever a handler raises is a finding
            self._raised(error)

    def receive(self, sender: NodeId, message: Message) -> None:
        """A message has arrived; who sent it has answered whatever it completes."""
        self.answering = sender
        super().receive(sender, message)
        self.answering = None


class Session:
    """Who goes on when a client has ended, with another one at an address of its own.

    Attributes:
        name: what plans call it.
    """

    def __init__(self, network: Network, name: str, factory: ClientFactory | None, first: str = "") -> None:
        self._network, self._kernel, self._factory = network, network.kernel, factory
        self.name, self._first = name, first or name
        self._lives = 0

    @property
    def address(self) -> str:
        """Where the present client has its messages sent."""
        return self._first if self._lives == 1 else f"{self._first}.{self._lives}"

    def _next_client(self) -> ClientLife:
        self._lives += 1
        assert self._factory is not None, "a plan that needs an operator was let through"
        life = ClientLife(self._network, self, self.address)
        life.code = self._factory(self._kernel.context_of(life.address, life.clock))
        self._network.join(life)
        return life

    def completed(self, outcome: Kind, result: Value, node: NodeId | None) -> None:
        """The client says that its operation has ended."""

    def retried(self, to: NodeId) -> None:
        """The client has sent the same request once more."""

    def failed(self, error: Exception) -> None:
        """An exception in the client's code."""

    def _crashed(self, who: str, error: Exception) -> str:
        """That is a crash, and a finding; answers what and where."""
        why = self._kernel.find(who, error)
        self._kernel.note(who, "crash", (why,))
        return why
