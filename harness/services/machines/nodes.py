"""The simulator's nodes and clients that stand for machines. They pass events to a process, and apply its effects."""

from __future__ import annotations

import json
import sys
from collections.abc import Callable, Collection, Hashable
from contextlib import suppress
from dataclasses import dataclass, field
from functools import partial
from importlib.machinery import SourceFileLoader
from pathlib import Path
from typing import Any, Final, NoReturn

from msgspec.structs import replace

from ....histories.errors import UsageError
from ....histories.node_error import NodeError
from ....histories.secret_values import note_variable
from ....histories.trace import INTERRUPTED, PROTOBUF, Note
from ....histories.values import thaw
from ....impl.node import SECOND, Context, Invocation, Message
from ....specs.model import Model, acknowledgements
from ....specs.workloads.base import is_result_required
from ...faults.steps import RESPONSE, step_of
from ...plan import Plan
from ...randomness import SeededRng, stream
from ...simulator.client import ClientIncarnation
from ...simulator.incarnation import Incarnation
from ...simulator.machine import TERMINATE, Machine
from ...simulator.node_errors import ReportedError
from ...simulator.node_incarnation import NodeIncarnation
from ...simulator.routes import CLIENT_ADDRESS
from ...simulator.triggers import EARLY, FILE_CHANGES
from .. import channel
from ..diagnostics import (
    ASSERTION_VANISHED,
    ATTEMPTED,
    DECODING_ERROR,
    DISCONNECTED,
    EXITED,
    HEARD_PEER,
    INVARIANT_CALLED,
    ISOLATED_EXIT,
    MISSING_CALL,
    OPENED_DATABASE,
    REIMPORTED,
    RESPONDERS,
    TIMED_OUT,
    UNCONFINED,
    UNDECODED,
    WAITING,
    Exit,
)
from ..disks.folders import Folder
from ..disks.prepared_folders import PreparedFolders
from ..exchanges.messages import Message as Decoded
from ..exchanges.naming import StepName, StepNamer
from ..exchanges.pairing import SQLITE
from ..machine import OBSERVER, ServiceCall
from ..observed import PrintedLine
from ..processes.debugging import SESSION, DebugSession
from ..processes.handles import ForkServer, MachineProcess
from ..processes.output import OutputRecorder
from ..processes.start_watch import START_WATCH
from ..processes.watchdog import explain_exit, running_lines
from ..runtime.core.link import Boot
from ..segments import Segment
from ..sites import SiteRecorder
from .orphans import OrphanedSockets
from .transport import Connection, Transport
from .uptime import Uptime

WAKE: Final = "wake"
FILE_EFFECTS: Final = frozenset({"file", "database", "truncated", "invisible_sync"})
NETWORK_EFFECTS: Final = frozenset({"listen", "listened", "connect", "udp"})
"""The effects after which other machines can influence a process."""

PAUSING_EFFECTS: Final = frozenset({"file_change", "statement"})
"""The effects after which a process stops, so that a fault can begin before it does anything else."""

EXITS: Final = frozenset({"ProcessExit", "SystemExit", "KeyboardInterrupt", "CancelledError", "SIGTERM"})
"""The ways in which a program ends on purpose after SIGTERM. A handler often cancels the main task."""

WALL_SKEW_NS: Final = 1_009
"""The time by which the wall clock of a node is ahead of the previous one's. It is far below any delay of a message.

No two real clocks agree exactly. Nodes that seed their election timeouts from the clock would otherwise draw the same
ones after a common restart, and never elect a leader.
"""

SCRIPT_CLIENTS_MAX: Final = 64
"""The clients that have an address in a script. A machine learns them at its start, before the script has used them."""

FINAL_WRITER: Final = SCRIPT_CLIENTS_MAX
"""The number of one more client, which makes the final writes of a script if the service must recover."""


@dataclass
class SharedValue:
    """What a service's `shared` makes for one key. `maker` is the client whose attempt is under way."""

    is_made: bool = False
    value: Any = None
    attempts: int = 0
    maker: ServiceClient | None = None
    waiting: list[ServiceClient] = field(default_factory=list)


@dataclass(frozen=True)
class ServiceRun:
    """What the machines of one run share.

    Attributes:
        root: Holds their folders.
        prepared: What the folder of each node starts with, or None unless the cluster was prepared once.
        output: What the nodes have printed, or None unless `always` or `eventually` will read it.
        machines: Their latest incarnations.
        requests: The requests that stand-ins have answered, as the fields of `RecordedRequest.parse`.
        shared_by_key: The work of `shared` for the identity of each key.
        shared_by_call: The value of each call that has got one, by the index of its invocation.
    """

    reference: str
    server: ForkServer
    plan: Plan
    root: Path
    prepared: PreparedFolders | None = None
    output: list[PrintedLine] | None = None
    machines: dict[str, ServiceNode] = field(default_factory=dict)
    sites: SiteRecorder = field(default_factory=SiteRecorder)
    requests: list[channel.Entry] = field(default_factory=list)
    shared_by_key: dict[Hashable, SharedValue] = field(default_factory=dict)
    shared_by_call: dict[int, Any] = field(default_factory=dict)

    @property
    def may_lose_power(self) -> bool:
        plan = self.plan
        if plan.script:  # its later faults are unknown
            return True
        return bool(plan.settings.get("power_loss")) or any(fault.cause == "power-loss" for fault in plan.faults)

    @property
    def clients(self) -> tuple[str, ...]:
        numbers = range(FINAL_WRITER + 1) if self.plan.script else {each.client for each in self.plan.operations}
        return tuple(f"c{number}" for number in sorted(numbers))

    def request_import_reports(self, boot: Boot) -> None:
        """Let a machine report which of its imports the fork server can share."""
        boot.reports_imports = True

    def end_processes(self) -> None:
        for machine in self.machines.values():
            machine.end_process()

    def abandon_processes(self) -> None:
        for machine in self.machines.values():
            if machine.process is not None:
                machine.process.abandon()

    def awaited_counts(self, node: str) -> dict[str, int]:
        """Return for each event the last occurrence at this machine that a fault may wait for."""
        counts: dict[str, int] = {}
        if node in self.plan.node_ids:
            for fault in self.plan.faults:
                if fault.on and fault.on.node in {node, "*"}:
                    event = fault.on.event.removeprefix(EARLY)  # the machine does not know when it is ready
                    last = sys.maxsize if fault.armed_ns else fault.on.k
                    counts[event] = max(last, counts.get(event, 0))
        return counts


class ServiceNode:
    """Implements `impl.node.Node`.

    Attributes:
        out: The simulator's incarnation, which is the outbox.
        process: The process, or None if it is not running.
        exit_status: The status with which the process has exited, or None if it has not, or a signal has ended it.
        is_debugged: Whether the user may be in the debugger, which turns the watchdog off.
        effects: The function for each kind of effect.
    """

    def __init__(self, context: Context, current_run: Callable[[], ServiceRun]) -> None:
        self.context, self._current_run = context, current_run
        self.name = context.id
        self.out: Incarnation
        self.folder: Folder
        self.uptime: Uptime
        self.has_received_data = False
        self.process: MachineProcess | None = None
        self.exit_status: int | None = None
        self.is_debugged = self._is_restarted = False
        self.debug: DebugSession | None = None
        self._wake_ns: int | None = None
        self._woken_ns = self._heard_ns = 0
        self._has_heard_peer = False
        self._is_isolated = True
        self._is_ahead = False  # whether the process has run past traffic that is not yet applied
        self.transport = Transport(self)
        self._orphans: OrphanedSockets | None = None
        self._output: OutputRecorder | None = None
        self._statements = StepNamer(SQLITE)
        self.effects: dict[str, Callable[..., object]] = {
            **self.transport.effects,
            "refused": self._refuse,
            "approximated": lambda text: self.out.note("approximated", text),
            "protobuf": lambda *facts: self.out.kernel.transport(self.name, PROTOBUF, *facts),
            "site": self._record_site,
            "served": lambda *fields: current_run().requests.append((self.out.kernel.now / SECOND, self.name, *fields)),
            "variable": note_variable,
            "exit_status": partial(setattr, self, "exit_status"),
            "crashed": self._on_ended,
            "file_change": self._on_file_change,
            "statement": self._on_statement,
            "raised": self._record_error,
            "attempted": partial(self.diagnose, ATTEMPTED),
            "missing_call": partial(self.diagnose, MISSING_CALL),
            "invariant_called": partial(self.diagnose, INVARIANT_CALLED),
            "assertion_vanished": partial(self.diagnose, ASSERTION_VANISHED),
            "opened_database": partial(self.diagnose, OPENED_DATABASE),
            "unconfined": partial(self.diagnose, UNCONFINED),
            "bytecode": lambda path, data: SourceFileLoader("", "").set_data(path, data),
            "compiled": lambda file: current_run().server.precompile(file),  # noqa: PLW0108  # the run begins later
            "uses": lambda package: current_run().server.packages.update([package]),
            "imported": lambda modules, reasons: current_run().server.share(modules, unshared=reasons),
        }

    def on_start(self, out: Any, /) -> None:
        run, context, self.out, self._wake_ns = self._current_run(), self.context, out, None
        if previous := run.machines.get(self.name):
            self.folder, self._is_restarted = previous.folder, self.name in context.peers
            self._orphans = previous._orphans  # noqa: SLF001  # of the same class
            self.uptime = previous.uptime
            self.has_received_data = previous.has_received_data
        else:
            self.uptime = Uptime(run.plan, self.name)
            rng = SeededRng(stream(run.plan.seed, "torn", self.name))
            self.folder = Folder(run.root / self.name, rng)
            self._fill_folder()
        if not run.machines:
            if run.plan.whole_writes:
                out.note("approximated", "no TCP write was split (`split_writes=False`)")
            for package in sorted(run.server.packages.intersection(run.server.unshared)):
                self.diagnose(REIMPORTED, package, run.server.unshared[package])
        run.machines[self.name] = self
        self.effects.update(
            file=self.folder.track,
            invisible_sync=self.folder.stop_tracking,
            database=self.folder.track_database,
            truncated=self.folder.track_truncation,
            dirty_sync=self._on_dirty_sync,
            sync=self._sync_in_background,
        )
        if self.name in context.peers:
            self.effects["close_all"] = lambda: None  # `on_crash` follows
            if any(map(step_of, run.plan.faults)) and self.name not in out.kernel.variant.infrastructure:
                self.transport.on_step = self._on_step
        now_ns = context.clock.monotonic_ns()
        boot = Boot()
        boot.reference = run.reference
        if not run.server.is_warm:
            run.request_import_reports(boot)
        boot.may_lose_power = run.may_lose_power
        boot.awaited_counts = run.awaited_counts(self.name)
        boot.reports_statements = self.transport.on_step is not None and not self.out.kernel.is_healed
        boot.is_folder_dirty = self.folder.is_dirty
        boot.is_prepared = run.prepared is not None
        boot.name = self.name
        boot.nodes = context.peers
        boot.clients = run.clients if run.output is None else (*run.clients, OBSERVER)
        boot.folder = str(self.folder.path)
        boot.settings = thaw(context.settings)
        boot.seed = context.rng.below(1 << 52)
        boot.uptime_ns = self.uptime.start_process(now_ns)
        boot.listing_seed = stream(run.plan.seed, "listing", self.name).getrandbits(52)
        boot.is_traced = out.kernel.full
        observed = self._kept_output()
        watch = START_WATCH.get() if self.name in context.peers else None
        boot.records_output = out.kernel.full or observed is not None or watch is not None
        boot.now_ns = now_ns
        boot.wall_offset_ns = self._read_wall_ns() - now_ns
        if out.kernel.full and (session := SESSION.get()):
            self.debug, self.is_debugged = session, True
            self.effects.update(stopped=session.on_stopped, quit=session.on_quit)
            boot.debug_event = session.event_for(self.name, out.kernel.now)
        self._output = OutputRecorder(out.kernel, self.folder.path, observed, watch) if boot.records_output else None
        self.process = self._start_process(boot)
        self._apply_reply(self.process, now_ns)

    def _kept_output(self) -> list[PrintedLine] | None:
        """Return the list that receives all lines that this machine prints, or None if nobody needs them."""
        return self._current_run().output if self.name in self.context.peers else None

    def _fill_folder(self) -> None:
        """Give a new folder the contents with which the machine first starts."""

    @property
    def _node_out(self) -> NodeIncarnation:
        assert isinstance(self.out, NodeIncarnation), "only a node has a disk"
        return self.out

    def _start_process(self, boot: Boot) -> MachineProcess:
        return MachineProcess(self._current_run().server, boot)

    def _read_wall_ns(self) -> int:
        nodes = self.out.kernel.plan.node_ids
        skew_ns = WALL_SKEW_NS * nodes.index(self.name) if self.name in nodes else 0
        return self.context.clock.wall_ns() + skew_ns

    def on_message(self, sender: str, message: Message, out: Any, /) -> None:
        assert isinstance(message, Segment)
        self.out, self._heard_ns = out, out.kernel.now  # a client may not have started yet
        self.has_received_data |= bool(message.data)
        if not self._has_heard_peer and message.data and self._is_peer(sender):
            self._has_heard_peer = True
            self.diagnose(HEARD_PEER, sender)
        if self._orphans and self._orphans.transport.has_connection(message.connection):
            self._orphans.transport.on_segment(sender, message)
        else:
            self.transport.on_segment(sender, message)

    def on_timer(self, name: str, _: Any, /) -> None:
        if name == WAKE:
            self._wake_ns, self._woken_ns = None, self.out.kernel.now
            self.deliver()
        elif name == TERMINATE:
            self._send_sigterm()
        else:
            self.transport.on_timer(name)

    def _send_sigterm(self) -> None:
        machine = self.out.endpoint
        assert isinstance(machine, Machine)
        machine.on_sigterm()
        self.record_stacks("sigterm")
        if self.process is None and machine.has_sigterm:  # it still waits for its turn to start
            machine.exit()
        self.deliver((TERMINATE,))

    @property
    def _has_sigterm(self) -> bool:
        return isinstance(self.out.endpoint, Machine) and self.out.endpoint.has_sigterm

    def deliver(self, *events: channel.Entry) -> None:
        """Let the process handle the events and run until it waits. Do not call this from an effect."""
        if self.process is not None:
            if self.debug:
                events = (*events, self.debug.event_for(self.name, self.out.kernel.now, events))
            now_ns = self.context.clock.monotonic_ns()
            try:
                channel.send(self.process.descriptor, (now_ns, self._read_wall_ns(), events))
            except ConnectionError:
                self._report_exit(self.process)
            self._apply_reply(self.process, now_ns)

    def record_waiting_lines(self) -> None:
        """Ask the process where it waits. This is no event, so it does not change the run."""
        if self.process is not None:
            with suppress(EOFError, ConnectionError):  # its next event reports the exit
                channel.send(self.process.descriptor, channel.QUERY)
                self.diagnose(WAITING, *channel.receive(self.process.descriptor))

    def record_stacks(self, fault: str) -> None:
        """Record in a full trace where a fault finds each thread and task. This is no event either."""
        if self.process is not None and self.out.kernel.full and not self._is_ahead:
            with suppress(EOFError, ConnectionError):
                channel.send(self.process.descriptor, channel.STACKS)
                for strand, stack in channel.receive(self.process.descriptor):
                    self._record_site(fault, strand, 0, 0, "", stack)

    def _record_site(self, *fields: Any) -> None:
        *facts, stack = fields
        self._current_run().sites.record(self.out.kernel, self.name, facts, stack)

    def read_unfinished_line(self, begun_ns: int) -> PrintedLine | None:
        """Return what a node has printed since its last newline, if that is observed and began by `begun_ns`."""
        return self._output.read_unfinished(begun_ns) if self._output else None

    def on_written(self, peer: str) -> None:
        is_response = CLIENT_ADDRESS.fullmatch(peer) and peer not in self.context.peers
        if is_response and self.folder.is_syncing:
            self._node_out.reply_during_sync()
        if is_response and self.transport.on_step:
            self._node_out.step(RESPONSE)

    def _on_step(self, step: StepName, connection: Connection | None) -> None:
        self._node_out.hold_reply = connection.hold_reply if connection else None
        for name in step.aliases:
            self._node_out.step(name)

    def _on_statement(self, statement: str, result: str) -> None:
        if step := self._statements.name([Decoded(0, statement)], [Decoded(0, result)]):
            self._on_step(step, None)

    def on_crash(self) -> None:
        """Apply the latest crash of the simulator's machine to the process, the sockets and the files."""
        machine = self.out.endpoint
        assert isinstance(machine, Machine)
        cause = machine.crash_cause
        self.record_stacks("crash")
        if cause == "kill":
            orphans = self._orphans = machine.stay_up(partial(OrphanedSockets, self)).code
            orphans.adopt(self.transport, self._ask_for_aborted())
            self.end_process()
        else:
            self._orphans = None
            self.uptime.halt()
            self.kill()
        if cause == "power-loss" or (not cause and self.out.kernel.plan.settings.get("power_loss")):
            self.folder.lose_power(self.out)
        else:
            self.folder.outlive_process()

    def _ask_for_aborted(self) -> Collection[int]:
        """Return the connections that the end of the process resets. It runs none of the program's code after this."""
        if self.process is not None:
            with suppress(EOFError, ConnectionError):
                channel.send(self.process.descriptor, (0, 0, [("killed",)]))
                effects, _ = channel.receive(self.process.descriptor)
                return set(effects[-1][1])
        return ()

    def kill(self) -> int:
        """End the process and its connections, and return its exit status."""
        self._end_connections()
        return self.end_process()

    def end_process(self) -> int:
        """End the process, if any, and return its exit status."""
        process, self.process = self.process, None
        if process is not None and self._output:
            self._output.collect(is_last=True)
        return 0 if process is None else process.kill()

    def transport_of(self, machine: str) -> Transport:
        return self._current_run().machines[machine].transport

    def exists(self, machine: str) -> bool:
        """Return whether a machine is on the network. The client of a script joins it with its first call."""
        if not self.out.kernel.plan.script or machine in self.context.peers:
            return True
        return machine in self._current_run().machines

    def _is_peer(self, machine: str) -> bool:
        nodes = self.context.peers
        return self.name in nodes and machine in nodes and machine != self.name

    def _end_connections(self) -> None:
        self.transport.drop_all()

    def _apply_reply(self, process: MachineProcess, now_ns: int) -> None:
        effects, wake_ns = self._apply_effects(process)
        while effects and effects[-1][0] in PAUSING_EFFECTS and self.process is process:
            events = [("recount",)] if self._is_starting else []
            if effects[-1][0] == "statement" and self.out.kernel.is_healed:
                events.append(("mute_statements",))
            with suppress(ConnectionError):  # the missing reply reports the exit
                channel.send(process.descriptor, (now_ns, self._read_wall_ns(), events))
            effects, wake_ns = self._apply_effects(process)
        if wake_ns != self._wake_ns:
            self._wake_ns = wake_ns
            if wake_ns is None:
                self.out.cancel_timer(WAKE)
            else:
                self.out.set_timer(WAKE, wake_ns - now_ns)

    def _apply_effects(self, process: MachineProcess) -> tuple[list[channel.Entry], int | None]:
        """Apply the effects up to the process's next wait or pause. Return them, and its next deadline."""
        try:
            effects, wake_ns = channel.receive(process.descriptor, self._watch)
        except EOFError, ConnectionError:
            self._report_exit(process)
        if self._output:
            self._output.collect()
        effects = self._track_files(effects)
        last_visible = _find_last_traffic(effects) if self.out.kernel.full else -1
        for at, (kind, *arguments) in enumerate(effects):
            self._is_ahead = at < last_visible
            if kind in NETWORK_EFFECTS:
                self._is_isolated = False
            if self.process is process or kind == "refused":  # an effect may trigger a crash
                self.effects[kind](*arguments)
        return effects, wake_ns

    def _watch(self) -> None:
        if self.process and not self.is_debugged and (refusal := self.process.watch()):
            self._refuse(refusal)

    @property
    def _is_starting(self) -> bool:
        """Whether changes to files are early: the node has never received data, or the cluster is not ready."""
        return bool(self.out.kernel.why_not_ready) or not self.has_received_data

    def _on_dirty_sync(self) -> None:
        if not self._is_starting:  # a start with many syncs would use up the faults that wait for them
            self._node_out.dirty_sync()

    def _on_file_change(self, kind: str, names: list[str]) -> None:
        if self._is_starting:
            self._node_out.early_file_change(kind)
        else:
            self._node_out.file_change(kind)
        if self.process is None and self.out.kernel.full:
            text = f"{FILE_CHANGES[kind]} {' to '.join(names)}"
            self.out.kernel.transport(self.name, INTERRUPTED, text)

    def _report_exit(self, process: MachineProcess) -> NoReturn:
        reason, is_crash = explain_exit(self.end_process())
        if not is_crash:
            self._refuse(reason)
        self._crash("ProcessExit", reason, running_lines(process.report)[0])

    def _track_files(self, effects: list[channel.Entry]) -> list[channel.Entry]:
        """Tell the folder what the process did to its files, and return the effects that remain to be applied.

        This comes first because any effect may trigger a power loss, and the real files have all changes by then.
        """
        remaining = []
        for effect in effects:
            kind = effect[0]
            if kind in FILE_EFFECTS:
                self.effects[kind](*effect[1:])
                continue
            remaining.append(effect)
            if kind == "sync" and self.folder.begin_sync(*effect[1:]):
                remaining.append(("dirty_sync",))
        return remaining

    def _sync_in_background(self, *_: Any) -> None:
        self._node_out.on_synced = self._complete_background_sync
        self._node_out.store("files", None)  # for the faults that act on a write
        self._node_out.sync()

    def _complete_background_sync(self) -> None:
        self.folder.complete_sync()
        self._node_out.handle_when_free(self.deliver, ("synced",))

    def _refuse(self, reason: str) -> NoReturn:
        if self._has_sigterm:
            raise UsageError(
                f"{reason} (on {self.name}, after SIGTERM; to avoid that, leave `restart` out of `faults`)"
            )
        raise UsageError(f"{reason} (on {self.name})")

    def _on_ended(self, kind: str, *fields: Any) -> None:
        machine = self.out.endpoint
        if isinstance(machine, Machine) and machine.has_sigterm and kind in EXITS:
            machine.exit()
        else:
            self._crash(kind, *fields)

    def _crash(self, *fields: Any) -> NoReturn:
        if self._is_isolated:
            self.diagnose(ISOLATED_EXIT)
        if self.name not in self.context.peers:  # `on_crash` still needs the process and connections of a node
            self.kill()
        error = NodeError(self.name, *fields)
        if (watch := START_WATCH.get()) and self.name in self.context.peers:
            watch.add_exit(self.name, f"{error.type}: {error.message}")
            files = hash(tuple(self.folder.save(0, Path())))
            self.diagnose(EXITED, *Exit(error.site, files, has_heard=self._heard_ns > 0))
        raise self._reported(error)

    def _reported(self, error: NodeError) -> ReportedError:
        if self.folder.is_damaged and error.violates != "invariant":  # an assertion is one way to detect the damage
            error = replace(error, violates="", details=())
        # After a restart, the cause is usually what a crash left in the files. The checker decides whether it recovers.
        # An exception during a shutdown is only listed too, since the process was to end anyway.
        if self._is_restarted or self._has_sigterm:
            error = replace(error, is_programming_error=False)
        return ReportedError(error)

    def _record_error(self, kind: str, message: str, location: str, occasion: str, flags: dict[str, Any]) -> None:
        if self._has_sigterm and kind in EXITS:  # the main thread has ended before the others
            return
        error = NodeError(self.name, kind, message, location, occasion, **flags)
        self.out.kernel.record_exception(self.name, self._reported(error), None)

    def diagnose(self, kind: str, *facts: Any) -> None:
        self.out.kernel.diagnostics.append(Note(self.out.kernel.now, self.name, kind, facts))


class ServiceClient(ServiceNode):
    """Implements `impl.node.Client`. Its process starts with its first operation, and again after it was ended.

    A result is attributed to the last node whose data reached a socket, even if the operation completes later.
    """

    out: ClientIncarnation

    def __init__(
        self, context: Context, current_run: Callable[[], ServiceRun], *, cancel: bool, model: Model[Any] | None
    ) -> None:
        super().__init__(context, current_run)
        self._cancels, self._number, self._invoked_ns = cancel, 0, 0
        self._model, self._action = model, ""
        self._responders: list[str] = []
        self._has_answer = self._is_disconnected = False
        self.transport.on_received = self._add_responder
        self.effects.update(
            completed=self._complete,
            unencodable=self._complete_unencodable,
            failed=self._fail,
            stuck=self.kill,
            handshake_done=self._responders.clear,
        )

    def on_invoke(self, invocation: Invocation, out: Any, /) -> None:
        if self.process is None:
            self.on_start(out)
        node = invocation.node or self.context.rng.choice(self.context.peers)
        self._number += 1
        self._action, self._invoked_ns = invocation.action, out.kernel.now
        self._send_call(ServiceCall(invocation.action, thaw(invocation.key), thaw(invocation.argument), node))

    def _send_call(self, call: ServiceCall, shared: Any = None, /) -> None:
        self._responders.clear()
        self._has_answer = self._is_disconnected = False
        self.deliver(("invoke", self._number, json.dumps([call, shared])))

    def on_message(self, sender: str, message: Message, out: Any, /) -> None:
        if isinstance(message, Segment) and message.kind in {"fin", "rst"}:
            self._is_disconnected = True
        super().on_message(sender, message, out)

    def _add_responder(self, node: str) -> None:
        self._responders[:] = [*(each for each in self._responders if each != node), node]
        self._has_answer = True

    def on_timeout(self, _: Any, /) -> None:
        self._number += 1
        run, now_ns = self._current_run(), self.out.kernel.now
        if run.plan.script or now_ns >= run.plan.phases.final_ns:
            timer_ns = 0 if self._wake_ns is None else now_ns + self._wake_ns - self.context.clock.monotonic_ns()
            self.diagnose(TIMED_OUT, self._heard_ns > self._invoked_ns, self._woken_ns, timer_ns)
            for machine in run.machines.values():
                if machine is self or machine.name in run.plan.node_ids:
                    machine.record_waiting_lines()
        if self._cancels:
            self.deliver(("cancel",))
        else:
            self.kill()

    def kill(self) -> int:
        self.out.end_session()
        return super().kill()

    def _end_connections(self) -> None:
        """Close them. Replacing a client is no fault, so it must not leave a server with a half-open connection."""
        self.transport.close_all()

    def _complete(self, number: int, result: str) -> None:
        if number != self._number:
            return
        sender = self.out.replying_node
        self.out.replying_node = self._responders[-1] if self._responders else None
        if len(self._responders) > 1:
            self.diagnose(RESPONDERS, *self._responders)
        self.out.complete("ok", self._result(json.loads(result)))
        self.out.replying_node = sender

    def _result(self, value: Any) -> Any:
        """Return the result for the history, given the one that `perform` returned."""
        model = self._model
        if value is None and model is not None and not is_result_required(model, self._action, None):
            return acknowledgements(model)[self._action]
        return value

    def _complete_unencodable(self, number: int, text: str) -> None:
        """Handle a result that is not JSON, which only a plain write may return."""
        if number == self._number and (self._model is None or is_result_required(self._model, self._action, text)):
            self._refuse(
                f"{self._action} returned {text}, which is not a JSON value; "
                "return results in the form in which they were written, or None"
            )
        self._complete(number, "null")

    def _fail(self, number: int, is_definite: bool, kind: str, message: str, location: str) -> None:  # noqa: FBT001  # from the process
        if number != self._number:
            return
        if self._is_disconnected and not self._has_answer:
            self.diagnose(DISCONNECTED)
        if self._responders and DECODING_ERROR.match(f"{kind}: {message}"):
            self.diagnose(UNDECODED, self._responders[-1])
        self.out.complete("fail" if is_definite else "info", f"{kind} at {location}: {message}".removesuffix(": "))


class SuiteClient(ServiceClient):
    """A client whose results are those of a suite's own client, so that the suite's checkers can read them."""

    _argument: Any = None

    def on_invoke(self, invocation: Invocation, out: Any, /) -> None:
        self._argument = invocation.argument
        super().on_invoke(invocation, out)

    def _result(self, value: Any) -> Any:
        if self._action == "cas" and not isinstance(value, bool):
            self._refuse(f"cas returned {value!r:.60}; return True or False")
        if self._action in {"put", "move"} and value is False:
            self._refuse(f"{self._action} returned False; raise an exception if it fails")
        if self._action == "txn" and not (isinstance(value, list) and len(value) == len(self._argument)):
            self._refuse(f"txn returned {value!r:.60}; return its steps, with the value of each read")
        return None if self._action in {"put", "delete", "move"} else value


def _find_last_traffic(effects: list[channel.Entry]) -> int:
    return max((at for at, each in enumerate(effects) if each[0] in NETWORK_EFFECTS), default=-1)
