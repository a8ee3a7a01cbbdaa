"""The machine that forms a cluster and performs its health checks. No fault crashes or partitions it."""

from __future__ import annotations

from typing import Any, Final

from ....impl.node import Context
from ...commands.containers import Container
from ..diagnostics import HEALTHY, PENDING, UNREADY
from ..processes.start_watch import STARTING, report_wait
from .nodes import CurrentRun
from .startup import POLL_NS, CommandNode

HEALTH_POLL: Final = "health"


class Admin(CommandNode):
    """The machine that calls `setup`, `ready` and `leader`.

    It starts when all ports are open. In a compose project it starts at once, and is told when to check a node's health.
    """

    def __init__(self, context: Context, current_run: CurrentRun) -> None:
        super().__init__(context, current_run)
        self._leader = ""
        self._pending: list[str] | None = None
        self._symptoms: dict[str, str] = {}  # for each node whose health is being checked
        self.effects.update(
            awaits_nodes=lambda: self.out.set_timer(HEALTH_POLL, 0),
            unhealthy=self._symptoms.__setitem__,
            healthy=self._note_healthy,
            ready=self._release,
            not_ready=self._hold,
            setup_failed=self._on_setup_failed,
            leader=self._note_leader,
        )

    def on_timer(self, name: str, out: Any, /) -> None:
        if name == HEALTH_POLL:
            self._watch_project()
        else:
            super().on_timer(name, out)

    def _must_wait(self) -> bool:
        is_waiting = self._hold_for_closed()
        return is_waiting and self._current_run().cluster.project is None

    def _watch_project(self) -> None:
        """Let the process check each node whose port has opened, and let it go on once all are ready."""
        run = self._current_run()
        pending = [node for node in run.started_ns if not run.is_ready(node)]
        if pending != self._pending:
            self._pending = pending
            self.diagnose(PENDING, *pending)
        for node in pending:
            if node in run.opened and node not in self._symptoms and node not in run.cluster.jobs:
                self._check_health(node)
        if self._hold_for_closed():
            self.out.set_timer(HEALTH_POLL, POLL_NS)
        else:
            self.deliver(("opened", ""))

    def _check_health(self, node: str) -> None:
        run = self._current_run()
        container, machine = run.cluster.container_of(node), run.machines[node]
        if container and isinstance(machine, CommandNode) and machine.is_local_port(container.awaited_ports[0]):
            machine.out.note("approximated", f"{node} counts as healthy once it listens, since its check is local")
            run.passed.add(node)
        else:
            self._symptoms[node] = "it has not answered yet"
            self.deliver(("opened", node))

    def _note_healthy(self, node: str) -> None:
        self._current_run().passed.add(node)
        self.diagnose(HEALTHY, node)

    def _hold_for_closed(self) -> bool:
        """Record why the cluster is not ready, and return whether that is because of a node."""
        run = self._current_run()
        # A node that has not started only waits for one that has.
        node = next((each for each in (*run.started_ns, *self.context.peers) if not run.is_ready(each)), "")
        if not node:
            self._hold("`setup` or `ready` has not returned")
        elif container := run.cluster.container_of(node):
            self._hold(self._describe_closed(node, container), node)
        elif run.layout.port(node) in run.layout.awaited_ports[node]:
            self._hold(f"nothing listens on the {{port}} of {node}, {run.layout.port(node)}", node)
        else:
            ports = " and ".join(str(port or "any port") for port in sorted(run.layout.awaited_ports[node]))
            self._hold(f"{node} must listen on {ports}, which `addresses` gives to it", node)
        return bool(node)

    def _describe_closed(self, node: str, container: Container) -> str:
        if node not in self._current_run().started_ns:
            return f"{node} has not started"
        if container.is_job:
            return f"the job {node} has not exited"
        if node in self._symptoms:
            return f"the health check of {node} fails: {self._symptoms[node]}"
        return f"{node} does not listen on port {' or '.join(map(str, container.awaited_ports))}"

    def _hold(self, problem: str, node: str = "") -> None:
        kernel = self.out.kernel
        if self._current_run().cluster.has_startup and problem != kernel.why_not_ready:
            kernel.why_not_ready = problem
            report_wait(node, f"the cluster was not ready yet: {problem}")
            self.diagnose(UNREADY, node, problem)

    def _on_setup_failed(self, problem: str, node: str) -> None:
        self._hold(problem, node)
        self.effects["not_ready"] = lambda *_: None  # a `setup` that has timed out keeps running

    def _release(self) -> None:
        self.diagnose(UNREADY, "", "")
        self.out.kernel.why_not_ready = ""
        report_wait("", STARTING)
        for callback in self.out.kernel.on_ready:
            callback()

    def _note_leader(self, node: str) -> None:
        """Let faults find the leader. Once they have ended, nobody needs to ask for it."""
        kernel = self.out.kernel
        if kernel.is_healed:
            self.kill()
        elif node not in {"", self._leader}:
            self._leader = node
            kernel.note(node, "leads", ())

    def _end_connections(self) -> None:
        self.transport.close_all()
