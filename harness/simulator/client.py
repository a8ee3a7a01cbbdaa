"""Client incarnations, and the session that creates them one after another."""

from __future__ import annotations

from collections.abc import Mapping
from typing import Any, Final

from ...histories.errors import MalformedHistory, UsageError
from ...histories.event import Kind
from ...histories.values import Value, freeze
from ...impl.node import Invocation, Key, Message, NodeId, Outcome, Request
from ...usercode.blame import blaming
from ..plan import ClockSkew
from ..system import ClientFactory
from .clock import NodeClock
from .incarnation import Incarnation
from .network import Network
from .node_errors import MalformedReplyError
from .routes import Endpoint

KINDS: Final[Mapping[str, Kind]] = {kind.value: kind for kind in (Kind.OK, Kind.FAIL, Kind.INFO)}
"""A lookup table, because looking up an enum member costs as much as sending a message."""


def to_completion(outcome: Outcome | Kind, result: Value) -> tuple[Kind, Value]:
    """Return the outcome and result of an operation as the history holds them.

    Raises:
        UsageError: The outcome is unknown, or the result is not a JSON value.
    """
    kind = KINDS.get(outcome) if isinstance(outcome, str) else None
    if kind is None:
        raise UsageError(
            f'the client completed an operation with the outcome {outcome!r:.60}; use "ok", "fail" or "info"'
        )
    try:
        return kind, freeze(result)
    except MalformedHistory as error:
        raise UsageError(f"the client completed an operation with an invalid result: {error}") from error


class ClientIncarnation(Incarnation, Endpoint):
    """One incarnation of a client, with its own address and process (see `routes.Endpoint`).

    Attributes:
        replying_node: The sender of the message that is being handled.
        requests: The message IDs that the current operation has sent.
    """

    def __init__(self, network: Network, session: Session, address: str) -> None:
        kernel = network.kernel
        clock = NodeClock(lambda: kernel.now, ClockSkew(), kernel.fire)
        super().__init__(network, self, address, clock, session.failed)
        self.name = session.name
        self.incarnation = self
        self.replying_node: NodeId | None = None
        self.requests: set[int] = set()
        self._session = session

    def end(self) -> None:
        if self.kernel.probe and self.alive:
            self.kernel.probe.ended(self, "abandoned")
        super().end()

    def send(self, to: NodeId, message: Message, /) -> None:
        """Send a message. Sending the same request again is recorded in the history as a retry."""
        if isinstance(message, Request) and not self.busy:
            if message.msg_id in self.requests:
                self._session.retried(to)
            self.requests.add(message.msg_id)
        super().send(to, message)

    def complete(self, outcome: Outcome, result: Value = None, /) -> None:
        """Complete the operation, if it is still pending."""
        if self.busy:
            return
        try:
            completion = to_completion(outcome, result)
        except UsageError as error:
            is_suite_reply = self.kernel.variant.checks_message_values and self.replying_node
            if is_suite_reply and isinstance(error.__cause__, MalformedHistory):
                raise MalformedReplyError(f"the reply of {self.replying_node} is invalid: {error.__cause__}") from None
            raise
        self._session.completed(*completion, self.replying_node)

    def end_session(self) -> None:
        """Report that a client that lives on has lost its memory, such as a token or the choice of a node."""
        self._session.end_session()

    def store(self, key: Key, value: Value | Message, /) -> None:
        """Do nothing: a client has no disk."""

    def erase(self, key: Key, /) -> None:
        """Do nothing: a client has no disk."""

    def sync(self) -> None:
        """Do nothing: a client has no disk."""

    def invoke(self, invocation: Invocation) -> None:
        self.requests.clear()
        self.begin(invocation, self)

    def begin(self, invocation: Invocation, out: Any) -> None:
        """Start an operation that completes through `out`: this incarnation, or a `front.FrontOutbox`."""
        try:
            self.code.on_invoke(invocation, out)
        except BaseException as error:  # noqa: BLE001  # any exception in a handler is a finding
            self.handle_exception(error, "on_invoke", invocation)

    def time_out(self) -> None:
        """Tell a client that lives on that its operation has timed out."""
        try:
            self.code.on_timeout(self)
        except BaseException as error:  # noqa: BLE001  # any exception in a handler is a finding
            self.handle_exception(error)

    def receive(self, sender: NodeId, message: Message) -> None:
        """Handle a message. Any operation that it completes is attributed to its sender."""
        self.replying_node = sender
        super().receive(sender, message)
        self.replying_node = None


class Session:
    """A sequence of client incarnations, each with a new address.

    Attributes:
        name: The session's name in plans.
    """

    def __init__(self, network: Network, name: str, factory: ClientFactory | None, first: str = "") -> None:
        self._network, self._kernel, self._factory = network, network.kernel, factory
        self.name, self._first = name, first or name
        self._incarnations = 0

    @property
    def address(self) -> str:
        """The address of the current incarnation."""
        return self._first if self._incarnations == 1 else f"{self._first}.{self._incarnations}"

    def _next_client(self) -> ClientIncarnation:
        self._incarnations += 1
        assert self._factory is not None, "check_plan must reject a plan that needs a missing operator"
        incarnation = ClientIncarnation(self._network, self, self.address)
        with blaming(f"the constructor of the client {self.name}", "it is called with one argument, the context"):
            context = self._kernel.context_of(incarnation.address, incarnation.clock)
            incarnation.code = incarnation.probed(self._factory)(context)
        self._network.join(incarnation)
        return incarnation

    def completed(self, outcome: Kind, result: Value, node: NodeId | None) -> None:
        """Handle the completion of the client's operation."""

    def end_session(self) -> None:
        """Handle the loss of the client's memory."""

    def retried(self, to: NodeId) -> None:
        """Handle a retry of the client's request."""

    def failed(self, error: BaseException) -> None:
        """Handle an exception in the client's code."""

    def _record_crash(self, address: str, error: BaseException) -> str:
        """Record the exception as a crash and a finding, and return its type and location."""
        reason = self._kernel.record_exception(address, error, self._factory)
        self._kernel.note(address, "crash", (reason,))
        return reason
