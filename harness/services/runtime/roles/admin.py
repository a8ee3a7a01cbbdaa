"""The main thread of the machine that calls `setup`, `ready` and `leader`; see `machines.admin`."""

from __future__ import annotations

import time
from collections.abc import Callable, Iterable
from contextlib import suppress
from typing import Final

from ....commands.calls import UserCalls
from ....commands.description import ClusterDescription
from ....commands.server import Server
from ..core.errors import describe
from ..core.link import LINK

SETUP_TIMEOUT_S: Final = 30.0
READY_TIMEOUT_S: Final = 5.0
READY_INTERVAL_S: Final = 0.1
LEADER_INTERVAL_S: Final = 0.5


class SimulatedServers(list[Server]):
    """What `setup` receives in place of a `ServerCluster`. `unready` has the reason and the node for which it waits."""

    def __init__(self, servers: Iterable[Server], ready: Callable[[Server], object] | None, calls: UserCalls) -> None:
        super().__init__(servers)
        self.servers, self._ready, self._calls = list(self), ready, calls
        self.unready: tuple[str, str] | None = None

    def wait(self, *, ready: bool = True) -> None:
        """Wait until each server has passed the readiness check. Their ports are already open."""
        for server in self.servers:
            while ready and (problem := self._why_not_ready(server)):
                self.unready = f"for {server.name}, `ready` {problem}", server.name
                LINK.emit("not_ready", *self.unready)
                time.sleep(READY_INTERVAL_S)
            self.unready = None

    def _why_not_ready(self, server: Server) -> str:
        try:
            if self._ready and not self._calls.call_within(self._ready, server, timeout_s=READY_TIMEOUT_S):
                return "returned false"
        except Exception as error:  # noqa: BLE001  # a starting server may cause any exception
            return _describe_raised(error)
        return ""


def administer(cluster: ClusterDescription, servers: Iterable[Server]) -> None:
    """Form the cluster, and then keep looking for its leader."""
    LINK.declared_assertions = (AssertionError,)  # in these functions, any exception only means "no"
    if project := cluster.project:
        from .health import await_nodes  # noqa: PLC0415  # other services must not pay for it

        await_nodes(project)
    calls = UserCalls()
    servers = [server for server in servers if server.name not in cluster.jobs]
    running = SimulatedServers(servers, cluster.ready, calls)
    if cluster.setup and not LINK.is_prepared:
        try:
            calls.call_within(cluster.setup, running, timeout_s=SETUP_TIMEOUT_S)
        except Exception as error:  # noqa: BLE001  # the clients report it
            problem, node = f"`setup` {_describe_raised(error)}", ""
            if running.unready and isinstance(error, TimeoutError):
                reason, node = running.unready
                problem = f"`setup` was still in `servers.wait()` after {SETUP_TIMEOUT_S:g} s; {reason}"
            LINK.emit("setup_failed", problem, node)
            return
    running.wait()
    LINK.emit("ready")
    while cluster.leader:
        LINK.emit("leader", _find_leader(cluster.leader, running.servers, calls))
        time.sleep(LEADER_INTERVAL_S)


def _find_leader(leader: Callable[[Server], object], servers: Iterable[Server], calls: UserCalls) -> str:
    for server in servers:
        with suppress(Exception):
            if calls.call_within(leader, server, timeout_s=LEADER_INTERVAL_S):
                return server.name
    return ""


def _describe_raised(error: Exception) -> str:
    kind, message, location = describe(error)
    return f"raised {kind} at {location}: {message}"
