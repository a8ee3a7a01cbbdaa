"""The final reads of a run on real servers.

Each read first goes to one node after another until one answers, so a cluster in which only the leader answers is
read completely. If no read changed the state, the other nodes then repeat them.
"""

from __future__ import annotations

from collections.abc import Callable, Mapping, Sequence

from ...histories.event import Kind
from ...specs.model import Call
from ...specs.workloads import Attempt, Client
from ..clients.call_thread import in_background
from ..commands.server import Server
from ..randomness import SeededRng, stream
from .clients import RETRY_DELAY_S, ClientContext, LiveClient, is_read


class FinalReader(Client):
    """A client that acts through each node's own client, so that no session moves from one node to another.

    Attributes:
        has_given_up: Whether no node answered a read in time. The later reads are then skipped.
        unread_nodes: The nodes that did not answer every read.
    """

    def __init__(self, context: ClientContext, clients: Mapping[Server, LiveClient]) -> None:
        super().__init__(context.count - 1, context.count, SeededRng(stream(context.seed, "final")).below)
        self.has_given_up = False
        self.unread_nodes: list[str] = []
        self._context, self._clients, self._servers = context, clients, list(clients)
        self._answered: list[tuple[Call, Server]] = []

    def perform(self, call: Call) -> Attempt:
        if self.has_given_up:
            return Attempt(call, Kind.FAIL)
        server = self._servers[0]
        attempt = self._clients[server].send(call, server)
        self.attempts.append(attempt)
        if attempt.is_ok:
            self._answered.append((call, server))
        return attempt

    def insist(self, call: Call) -> Attempt:
        deadline_ns = self._context.now_ns() + self._context.recovery_ns
        while not self.has_given_up:
            for _ in self._clients:
                if (attempt := self.perform(call)).is_ok:
                    return attempt
                self._servers.append(self._servers.pop(0))
            self.has_given_up = not self._may_retry(deadline_ns)
        return Attempt(call, Kind.FAIL)

    def repeat_on_other_nodes(self, is_expected: Callable[[Server], bool]) -> None:
        """Repeat the reads on all nodes at once. Only those nodes that are expected to answer get time to recover."""
        context = self._context
        if all(is_read(call, context.model, context.workload) for call, _ in self._answered):
            repeats = {server: in_background(self._repeat, server, is_expected(server)) for server in self._clients}
            self.unread_nodes = [server.name for server, done in repeats.items() if not done.result()]
        if self.has_given_up:
            self.unread_nodes = [server.name for server in self._clients]

    def _repeat(self, server: Server, is_expected: bool) -> bool:  # noqa: FBT001
        deadline_ns = self._context.now_ns() + self._context.recovery_ns * is_expected
        for call in [call for call, answered_by in self._answered if answered_by != server]:
            while not self._clients[server].send(call, server).is_ok:
                if not self._may_retry(deadline_ns):
                    return False
        return True

    def _may_retry(self, deadline_ns: int) -> bool:
        return self._context.now_ns() < deadline_ns and not self._context.stopped.wait(RETRY_DELAY_S)

    def read_all(self, calls: Sequence[Call]) -> None:
        """Make the final reads that a plan lists."""
        for call in calls:
            self.insist(call)
