"""Leader discovery and retries, shared by clients and operators (Raft paper, §8; Ongaro's thesis, 6.2)."""

from __future__ import annotations

from abc import ABC, abstractmethod

from ..node import ClientOutbox, Context, Invocation, Message, NodeId, Reply, Request
from .messages import NotLeader


class RetryingClient(ABC):
    """A client that retries a request indefinitely with the same `msg_id`, so that the cluster executes it once.

    Settings: `retry_ns` (the timeout before trying the next node) and `heartbeat_ns` (the pause after a redirect that
    names no leader).
    """

    def __init__(self, context: Context) -> None:
        self.nodes = list(context.peers)
        self.retry_ns: int = context.settings["retry_ns"]
        self.pause_ns: int = context.settings["heartbeat_ns"]
        self.target = context.rng.choice(self.nodes)
        self.msg_id = 0
        self.invocation = Invocation("")
        self.request: Request | None = None
        self.redirects_left = 0

    def on_invoke(self, invocation: Invocation, out: ClientOutbox) -> None:
        """Start with the invocation's node, or else with the last target."""
        self.invocation = invocation
        self.set_target(invocation.node or self.target)
        self.start_request(self.first_request(), out)

    @abstractmethod
    def first_request(self) -> Request:
        """Return the first request of the current operation, with an ID from `next_id()`."""

    def next_id(self) -> int:
        self.msg_id += 1
        return self.msg_id

    def start_request(self, request: Request, out: ClientOutbox) -> None:
        """Start a new request."""
        self.request = request
        self.redirects_left = len(self.nodes)
        self.send(out)

    def send(self, out: ClientOutbox) -> None:
        """Send or resend the request, and start its timeout."""
        assert self.request is not None
        out.send(self.target, self.request)
        out.set_timer("silence", self.retry_ns)

    def set_target(self, node: NodeId) -> None:
        """Set the target node, which may have joined after the client started (thesis, 6.1)."""
        if node not in self.nodes:
            self.nodes.append(node)
        self.target = node

    def try_next_node(self) -> None:
        self.target = self.nodes[(self.nodes.index(self.target) + 1) % len(self.nodes)]

    def pause(self, out: ClientOutbox) -> None:
        """Wait for the cluster to elect a leader."""
        out.cancel_timer("silence")
        out.set_timer("pause", self.pause_ns)

    # --- waiting

    def on_timer(self, name: str, out: ClientOutbox) -> None:
        """Try the next node after a timeout or a pause."""
        if self.request is None:
            return
        if name == "silence":
            self.on_timeout(self.request)
        self.try_next_node()
        self.redirects_left = len(self.nodes)
        self.send(out)

    def on_timeout(self, request: Request) -> None:  # noqa: B027  # an optional hook
        """Handle the timeout of one attempt."""

    def on_message(self, sender: NodeId, message: Message, out: ClientOutbox) -> None:
        """Accept a reply to the current request from any node, but a redirect only from the current target."""
        if self.request is None or not isinstance(message, Reply) or message.in_reply_to != self.msg_id:
            return
        if not isinstance(message, NotLeader):
            self.on_reply(sender, message, out)
        elif sender == self.target:
            self.follow_redirect(message.leader, out)

    def follow_redirect(self, leader: NodeId | None, out: ClientOutbox) -> None:
        """Follow a redirect (§8). Pause if it names no leader or if there were too many redirects."""
        if leader is None or leader == self.target or not self.redirects_left:
            self.pause(out)
            return
        self.redirects_left -= 1
        self.set_target(leader)
        self.send(out)

    @abstractmethod
    def on_reply(self, sender: NodeId, message: Reply, out: ClientOutbox) -> None:
        """Handle a reply to the current request that is not a redirect."""

    def finish_request(self, out: ClientOutbox) -> None:
        """Clear the current request and its timers."""
        self.request = None
        out.cancel_timer("silence")
        out.cancel_timer("pause")
