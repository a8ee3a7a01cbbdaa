"""Forms a cluster that commands start, in the order of `upheld live`: open ports, `setup`, `ready`, and then clients.

The user's functions run on one more machine, the admin, which no fault crashes or partitions. The simulator itself sees
which ports are open, so a server receives no connection that the user did not write.
"""

from __future__ import annotations

from collections.abc import Callable, Sequence
from dataclasses import dataclass, field
from typing import Any, Final

from ...histories.recorder import SUCCESSOR
from ...impl.node import MS, Context, Invocation
from ..commands.description import ClusterDescription
from .channel import Entry
from .definition import Service
from .layout import Layout
from .localhost import LISTENED
from .nodes import ServiceClient, ServiceNode, ServiceRun, SuiteClient

POLL: Final = "startup"
POLL_NS: Final = 10 * MS

NOT_READY: Final = "the servers are not ready"
"""The start of the error of an operation that was not sent."""

STAGE: Final = "startup"
"""A diagnostic. The facts are the stage, `setup` or `ready`, and whether it has been passed or only is required."""


@dataclass
class Startup:
    """How far the cluster of one run has come.

    Attributes:
        opened: The nodes that have listened on their port.
        problem: Why the cluster is not ready, or "" once it is.
    """

    service: Service
    cluster: ClusterDescription
    layout: Layout
    opened: set[str] = field(default_factory=set)
    problem: str = "they are starting"

    def why_closed(self, nodes: Sequence[str]) -> str:
        """Return a message about the first of these nodes that clients contact and that has not listened yet, or ""."""
        for node in nodes:
            if node not in self.opened and node in (self.service.targets or nodes):
                return f"nothing listens on the {{port}} of {node}, {self.layout.port(node)}"
        return ""


class CommandNode(ServiceNode):
    """A node that reports when its port opens, and may wait for those of the nodes before it."""

    def __init__(self, context: Context, current_run: Callable[[], ServiceRun], startup: Callable[[], Startup]) -> None:
        super().__init__(context, current_run)
        self._startup = startup

    def on_start(self, out: Any, /) -> None:
        self.out = out
        if self._must_wait():
            out.set_timer(POLL, POLL_NS)
        else:
            super().on_start(out)

    def on_timer(self, name: str, out: Any, /) -> None:
        if name == POLL:
            self.on_start(out)
        else:
            super().on_timer(name, out)

    def diagnose(self, kind: str, *facts: Any) -> None:
        super().diagnose(kind, *facts)
        if kind == LISTENED and facts[1] == self._startup().layout.port(self.name):
            self._startup().opened.add(self.name)

    def _must_wait(self) -> bool:
        startup, nodes = self._startup(), self.context.peers
        return startup.cluster.in_order and bool(startup.why_closed(nodes[: nodes.index(self.name)]))


class Admin(CommandNode):
    """The machine that calls `setup`, `ready` and `leader`. It starts when all ports are open."""

    def __init__(self, context: Context, current_run: Callable[[], ServiceRun], startup: Callable[[], Startup]) -> None:
        super().__init__(context, current_run, startup)
        self._leader = ""
        self.effects.update(passed=self._pass, not_ready=self._set_problem, leader=self._note_leader)

    def on_start(self, out: Any, /) -> None:
        if self.out is None:
            self.out, cluster = out, self._startup().cluster
            for stage, is_required in (("setup", cluster.setup), ("ready", cluster.has_startup)):
                if is_required:
                    self.diagnose(STAGE, stage, False)
        super().on_start(out)

    def _must_wait(self) -> bool:
        problem = self._startup().why_closed(self.context.peers)
        self._set_problem(problem or "`setup` or `ready` has not returned")
        return bool(problem)

    def _set_problem(self, problem: str) -> None:
        self._startup().problem = problem

    def _pass(self, stage: str) -> None:
        self.diagnose(STAGE, stage, True)
        if stage == "ready":
            self._set_problem("")

    def _note_leader(self, node: str) -> None:
        """Let faults find the leader. Once they have ended, nobody needs to ask for it."""
        kernel = self.out.kernel
        if kernel.now >= kernel.plan.phases.heal_ns:
            self.kill()
        elif node not in {"", self._leader, *self._startup().service.never_crash}:
            self._leader = node
            kernel.note(node, "leads", ())

    def _end_connections(self) -> None:
        self.transport.close_all()


class CommandClient(ServiceClient):
    """A client that sends nothing until the cluster is ready, and tells `ask` its process number."""

    def __init__(
        self, context: Context, current_run: Callable[[], ServiceRun], startup: Callable[[], Startup], **options: Any
    ) -> None:
        super().__init__(context, current_run, **options)
        self._startup = startup
        self._process_number = int(self.name[1:])

    def on_invoke(self, invocation: Invocation, out: Any, /) -> None:
        startup = self._startup()
        if startup.cluster.has_startup and startup.problem:
            out.complete("fail", f"{NOT_READY}: {startup.problem}")
        else:
            super().on_invoke(invocation, out)

    def deliver(self, *events: Entry) -> None:
        super().deliver(*events, ("process", self._process_number))

    def on_timeout(self, out: Any, /) -> None:
        self._process_number += SUCCESSOR
        super().on_timeout(out)

    def _fail(self, number: int, is_definite: bool, kind: str, message: str, location: str) -> None:  # noqa: FBT001  # from the process
        if number == self._number and not is_definite:
            self._process_number += SUCCESSOR
        super()._fail(number, is_definite, kind, message, location)


class SuiteCommandClient(CommandClient, SuiteClient):
    """Such a client in a conformance suite."""
