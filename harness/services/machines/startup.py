"""Forms a cluster that commands start, in the order of `upheld live`: open ports, `setup`, `ready`, then clients and faults.

The simulator itself sees which ports are open, so a server receives no connection that the user did not write. `admin`
has the machine that calls the user's functions.

In a compose project, a node first starts when those that it depends on are ready.
A job is a node whose process runs once, and is ready when that has succeeded.
"""

from __future__ import annotations

from collections.abc import Callable, Mapping, Sequence
from dataclasses import dataclass, field
from importlib.machinery import PathFinder
from pkgutil import iter_modules
from typing import Any, Final, NamedTuple, Protocol

from ....histories.errors import UsageError
from ....histories.node_error import NodeError
from ....histories.recorder import SUCCESSOR
from ....histories.trace import COMMAND, LOADED_CODE
from ....impl.node import MS, Context, Invocation, Message
from ...commands.addresses import ALL_PORTS
from ...commands.containers import Container
from ...commands.description import ClusterDescription, CommandLine
from ..channel import Entry
from ..description.definition import Role
from ..description.image import Image
from ..description.layout import Layout, read_program
from ..diagnostics import ATTEMPTED, FINISHED, STARTED, describe_errors
from ..left_out import LOOKED_UP, PROCEEDED, SEPARATED, describe_left_out, vacant_addresses
from ..localhost import LISTENED
from ..observed import PrintedLine
from ..processes.handles import MachineProcess
from ..processes.output import format_failure, quote_lines
from ..processes.start_watch import START_WATCH
from ..runtime.core.link import Boot
from ..segments import Segment
from .clients import ServiceClient, SuiteClient
from .nodes import CurrentRun, ServiceNode
from .run import ServiceRun

POLL: Final = "startup"
POLL_NS: Final = 10 * MS

FAILED_CHILDREN_MAX: Final = 3

NOT_READY: Final = "the servers are not ready"
"""The start of the error of an operation that was not sent."""


class NodeRecord(NamedTuple):
    """What a node is. `fixed_command` is its command with the paths of a `FixedLayout`.

    `alternative` is the runtime to which a container can move its Python commands, or None; see `handover`.
    """

    command: CommandLine
    fixed_command: CommandLine
    runtime: Runtime
    role: Role
    alternative: Runtime | None = None


class Runtime(Protocol):
    """A way to run programs.

    Attributes:
        server_kind: Their name in messages if they run in a process of their own, or "".
    """

    server_kind: str

    def record(self, command: CommandLine, cluster: ClusterDescription) -> None:
        """Add a program and the files that it is given to the digests, or raise `UsageError` if it cannot run."""

    def start(self, record: NodeRecord, node: CommandNode, run: CommandRun, boot: Boot, /) -> MachineProcess:
        """Start the process of a node."""


@dataclass(frozen=True, kw_only=True)
class CommandRun(ServiceRun[ServiceNode]):
    """The run of a service that commands start.

    Attributes:
        started_ns: When each node first started, if the cluster has a compose project or stand-ins.
        opened: The nodes that have listened on their port.
        passed: The jobs that have succeeded, and the nodes that have passed their health check.
    """

    cluster: ClusterDescription
    layout: Layout
    records: Mapping[str, NodeRecord]
    started_ns: dict[str, int] = field(default_factory=dict)
    opened: set[str] = field(default_factory=set)
    passed: set[str] = field(default_factory=set)

    def request_import_reports(self, boot: Boot) -> None:
        """Tell it what all commands set, since it may be the first to import a package that another node uses."""
        super().request_import_reports(boot)
        commands = [each.command for each in self.records.values() if not each.runtime.server_kind]
        scripts = [each.command for each in self.records.values() if each.runtime.server_kind and each.alternative]
        folders = sorted({folder for command in commands for folder in self.cluster.python_path(command)})
        boot.command_variables = sorted({name for command in (*commands, *scripts) for name in command.environment})
        if self.cluster.project:  # its containers have the same one, apart from folders of their own
            boot.command_variables = [name for name in boot.command_variables if name != "PATH"]
        boot.commands_have_arguments = bool(scripts) or any(read_program(command).arguments for command in commands)
        boot.shadowed_modules = [
            name
            for folder in folders
            for _, name, _ in iter_modules([folder])
            if PathFinder.find_spec(name, [folder]) != PathFinder.find_spec(name)
        ]

    def list_mounts(self) -> dict[str, list[tuple[str, str, bool]]]:
        """Return the value of `Boot.mounts`."""
        containers = self.cluster.project.containers if self.cluster.project else {}
        if not any(mount.is_shared for each in containers.values() for mount in each.mounts):
            return {}
        return {node: Image(each).list_mounts(str(self.root / node / node)) for node, each in containers.items()}

    def is_ready(self, node: str) -> bool:
        """Return whether the nodes after this one may start."""
        container = self.cluster.container_of(node)
        is_target = self.records[node].role.is_target or self._may_get_setup(node)
        if container is None:
            return node in self.opened or not (is_target or node in self.cluster.stand_ins)
        if container.is_job or container.health:
            return node in self.passed
        # A worker may share its declaration with a server, and never open the port.
        is_needed = is_target or any(node in self.list_awaited(other) for other in self.records)
        return node in (self.opened if container.ports and is_needed else self.started_ns)

    def _may_get_setup(self, node: str) -> bool:
        """Return whether `setup` may contact a node of a service that has no targets, since it has no client."""
        if self.cluster.setup is None or any(each.role.is_target for each in self.records.values()):
            return False
        return self.cluster.project is not None or self.layout.knows_port(node)

    def may_start(self, node: str) -> bool:
        """Return whether the nodes that this one depends on have got far enough. A database must always answer."""
        container = self.cluster.container_of(node)
        for other in self.list_awaited(node):
            dependency = self.cluster.container_of(other)
            # Its health check may need this node, as in a cluster that elects a leader.
            is_port_enough = container and dependency and other in container.after_started and not dependency.is_stock
            is_open = other in self.opened and other not in self.cluster.jobs
            if not (self.is_ready(other) or (is_port_enough and is_open)):
                return False
        return True

    def list_awaited(self, node: str) -> Sequence[str]:
        """Return the nodes that must be ready before this one first starts."""
        if node in self.cluster.stand_ins:
            return ()
        nodes = list(self.records)
        awaited: Sequence[str] = ()
        if container := self.cluster.container_of(node):
            awaited = container.after
        elif self.cluster.in_order:
            awaited = nodes[: nodes.index(node)]
        # An outside service is there before the cluster starts, and no `depends_on` can name it.
        return [*awaited, *(each for each in nodes if each in self.cluster.stand_ins)]


class CommandNode(ServiceNode):
    """A node that reports when its port opens, and may wait for other nodes before it starts."""

    _current_run: Callable[[], CommandRun]
    _opened_ns: int | None = None

    def __init__(self, context: Context, current_run: CurrentRun) -> None:
        super().__init__(context, current_run)
        self._open_ports: set[int] = set()
        self._missed: set[str] = set()  # the left-out services that this process has tried to reach
        self._has_proceeded = False
        self._job_output: list[PrintedLine] = []
        self._failed_children = 0
        self.effects.update(unlisten=self._stop_listening, child_failed=self._count_failed_child)

    @property
    def _container(self) -> Container | None:
        return self._current_run().cluster.container_of(self.name)

    def on_start(self, out: Any, /) -> None:
        self.out = out
        run = self._current_run()
        if self._must_wait():
            out.set_timer(POLL, POLL_NS)
            return
        if self.name in run.records and (run.cluster.project or run.cluster.stand_ins):
            run.started_ns.setdefault(self.name, out.kernel.now)
        if self.name in run.cluster.jobs and (run.prepared or self.name in run.passed):
            self._finish_job()  # only now, since the nodes after it also need those before it
        else:
            super().on_start(out)

    def on_message(self, sender: str, message: Message, out: Any, /) -> None:
        if self._missed and not self._has_proceeded and isinstance(message, Segment) and message.data:
            self._has_proceeded = True
            self.diagnose(PROCEEDED)
        super().on_message(sender, message, out)

    def on_timer(self, name: str, out: Any, /) -> None:
        if name == POLL:
            self.on_start(out)
        else:
            super().on_timer(name, out)

    def diagnose(self, kind: str, *facts: Any) -> None:
        if kind == ATTEMPTED and (service := self._find_left_out(facts[0])):
            if service not in self._missed:
                self._missed.add(service)
                super().diagnose(LOOKED_UP, service)
            return
        if kind == ATTEMPTED and self._container and facts[0].lower() in self._container.hidden_hosts:
            super().diagnose(SEPARATED, facts[0])
            return
        super().diagnose(kind, *facts)
        if kind != LISTENED:
            return
        self._open_ports.add(facts[1])
        run = self._current_run()
        if self.name in run.records and self.name not in run.opened and self._has_opened_ports():
            run.opened.add(self.name)
            self._opened_ns = self.out.kernel.now

    def _find_left_out(self, address: str) -> str:
        """Return the left-out service at a host name or a vacant address, or ""."""
        project = self._current_run().cluster.project
        if project is None or self._container is None:
            return ""
        host = address.partition(":")[0].lower().removesuffix(".")
        for name, vacant in vacant_addresses(project.left_out).items():
            if host in {name.lower(), vacant}:
                return project.left_out[name]
        return ""

    def _count_failed_child(self, how: str) -> None:
        """Refuse a container whose launcher would replace its failing workers until the time for the start is over."""
        is_closed = self._container and self._container.ports and self.name not in self._current_run().opened
        if is_closed and START_WATCH.get():
            self._failed_children += 1
            if self._failed_children == FAILED_CHILDREN_MAX:
                self._refuse(f"its child processes keep exiting without faults, with {how}")

    def _stop_listening(self, port: int) -> None:
        """Close a port. If it has only just opened, the server was testing whether it is free, and is not up yet."""
        del self.transport.listeners[port]
        self._forget_port(port)

    def _forget_port(self, port: int) -> None:
        self._open_ports.discard(port)
        is_brief = self._opened_ns is not None and self.out.kernel.now - self._opened_ns < POLL_NS
        if is_brief and not self._has_opened_ports():
            self._current_run().opened.discard(self.name)

    def is_local_port(self, port: int) -> bool:
        """Return whether the process listens on a port that only its own machine can reach."""
        return self.process is not None and port in self._open_ports and port not in self.transport.listeners

    def _has_opened_ports(self) -> bool:
        if self._container:
            return not self._open_ports.isdisjoint(self._container.awaited_ports)
        awaited = self._current_run().layout.awaited_ports[self.name]
        return bool(self._open_ports) and awaited - {ALL_PORTS} <= self._open_ports

    def _fill_folder(self) -> None:
        run = self._current_run()
        if run.prepared is None:
            return
        if saved := run.prepared.names.get(self.name):
            self.folder.restore(saved, run.cluster.here, run.prepared.data.read)
        if not run.machines:
            for path, digest in run.prepared.loaded_code.items():  # such as `initdb`, which no later run starts
                self.diagnose(LOADED_CODE, path, digest)

    def _build_boot(self, run: ServiceRun[ServiceNode]) -> Boot:
        boot = super()._build_boot(run)
        if container := self._container:
            boot.mounts = self._current_run().list_mounts()
            boot.host_name = container.host_name
            boot.hidden_hosts = container.hidden_hosts
            boot.shell = container.shell
            boot.stop_signal = container.stop_signal
        return boot

    def _send_sigterm(self) -> None:
        if self._container and not self._container.stop_signal:
            self._note_sigterm()
        else:
            super()._send_sigterm()

    def _start_process(self, boot: Boot) -> MachineProcess:
        run = self._current_run()
        record = run.records.get(self.name)
        if self._container:
            self.diagnose(STARTED)
        if record and boot.is_traced and not self._is_restarted:
            self.out.kernel.transport(self.name, COMMAND, run.cluster.format_command(self.name))
        return record.runtime.start(record, self, run, boot) if record else super()._start_process(boot)

    def _must_wait(self) -> bool:
        run, nodes = self._current_run(), self.context.peers
        if self.name in run.started_ns:  # as in compose, a restart waits for nothing
            return False
        # Processes that start at the same instant seed alike from the clock, and their timers collide forever.
        now_ns = self.out.kernel.now
        if now_ns < nodes.index(self.name) * POLL_NS or now_ns in run.started_ns.values():
            return True
        return not run.may_start(self.name)

    def _kept_output(self) -> list[PrintedLine] | None:
        """Keep the output of a job in every run, for the error if it fails."""
        lines = super()._kept_output()
        return self._job_output if lines is None and self.name in self._current_run().cluster.jobs else lines

    def _on_ended(self, kind: str, *fields: Any) -> None:
        if self.name not in self._current_run().cluster.jobs:
            super()._on_ended(kind, *fields)
            return
        self.transport.close_all()
        self.end_process()
        if self.exit_status != 0:
            raise UsageError(self._explain_failed_job(NodeError(self.name, kind, *fields)))
        self._finish_job()

    def _finish_job(self) -> None:
        self._current_run().passed.add(self.name)
        self.diagnose(FINISHED)
        if self._missed:
            self.diagnose(PROCEEDED)

    def _explain_failed_job(self, error: NodeError) -> str:
        printed = [line.text for line in self._kept_output() or () if line.node == self.name]
        advice = "A job must exit with status 0. Check its command, and that `depends_on` names all that it needs"
        advice = describe_left_out(self.out.kernel.diagnostics) or advice
        sentences = [f"the job {self.name} failed without faults", *describe_errors([error])]
        return format_failure(sentences, quote_lines(self.name, printed), advice)


class CommandClient(ServiceClient):
    """A client that sends nothing until the cluster is ready, and tells `ask` its process number."""

    def __init__(self, context: Context, current_run: CurrentRun, **options: Any) -> None:
        super().__init__(context, current_run, **options)
        self._process_number = int(self.name[1:])

    def on_invoke(self, invocation: Invocation, out: Any, /) -> None:
        if problem := out.kernel.why_not_ready:
            out.complete("fail", f"{NOT_READY}: {problem}")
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
