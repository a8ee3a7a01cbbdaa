"""The simulator's node that stands for a machine. It passes events to a process, and applies its effects.

The simulator and the process take turns. `deliver` sends events with the simulated time, and the process runs until all
of its threads wait. It replies with its effects, which are tuples that begin with a kind, and with its next deadline.
`ServiceNode.effects` has the function for each kind; `transport`, `files`, `steps` and subclasses add their own.

Any effect may trigger a fault that ends the process, and the rest of the reply is then dropped. The process has already
run past that point, so it pauses after `PAUSING_EFFECTS`, where a fault must find it exactly.

Each restart of a node creates a new `ServiceNode`, which inherits what outlives a process. A client keeps its object,
and calls `on_start` again for each new process.
"""

from __future__ import annotations

from collections.abc import Callable, Collection
from contextlib import suppress
from functools import partial
from importlib.machinery import SourceFileLoader
from pathlib import Path
from typing import Any, Final, NoReturn

from msgspec.structs import replace

from ....histories.errors import UsageError
from ....histories.node_error import NodeError
from ....histories.secret_values import note_variable
from ....histories.trace import PROTOBUF, Note
from ....histories.values import thaw
from ....impl.node import SECOND, Context, Message
from ...faults.steps import RESPONSE, step_of
from ...randomness import SeededRng, stream
from ...simulator.incarnation import Incarnation
from ...simulator.machine import TERMINATE, Machine
from ...simulator.node_errors import ReportedError
from ...simulator.node_incarnation import NodeIncarnation
from ...simulator.routes import CLIENT_ADDRESS
from .. import channel
from ..diagnostics import (
    ABORTED,
    ASSERTION_VANISHED,
    ATTEMPTED,
    EXITED,
    HEARD_PEER,
    INVARIANT_CALLED,
    ISOLATED_EXIT,
    MISSING_CALL,
    OPENED_DATABASE,
    REIMPORTED,
    SYNCED_IN_C,
    UNCONFINED,
    WAITING,
    Exit,
)
from ..disks.folders import Folder
from ..machine import OBSERVER
from ..observed import PrintedLine
from ..processes.debugging import SESSION, DebugSession
from ..processes.handles import MachineProcess
from ..processes.output import OutputRecorder
from ..processes.start_watch import START_WATCH
from ..processes.watchdog import explain_exit, running_lines
from ..runtime.core.link import Boot
from ..segments import Segment
from .files import FileEffects
from .orphans import OrphanedSockets
from .run import ServiceRun
from .steps import StepReporter
from .transport import Transport
from .uptime import Uptime

WAKE: Final = "wake"
NETWORK_EFFECTS: Final = frozenset({"listen", "listened", "connect", "udp"})
"""The effects after which other machines can influence a process."""

PAUSING_EFFECTS: Final = frozenset({"file_change", "statement", "copy_on_write"})
"""The effects after which a process stops, so that a fault can begin or a file be copied before it goes on."""

EXITS: Final = frozenset({"ProcessExit", "SystemExit", "KeyboardInterrupt", "CancelledError", "SIGTERM"})
"""The ways in which a program ends on purpose after SIGTERM. A handler often cancels the main task."""

WALL_SKEW_NS: Final = 1_009
"""The time by which the wall clock of a node is ahead of the previous one's. It is far below any delay of a message.

No two real clocks agree exactly. Nodes that seed their election timeouts from the clock would otherwise draw the same
ones after a common restart, and never elect a leader.
"""

type CurrentRun = Callable[[], ServiceRun[ServiceNode]]


class ServiceNode:
    """Implements `impl.node.Node`.

    Attributes:
        out: The simulator's incarnation, which is the outbox.
        process: The process, or None if it is not running.
        exit_status: The status with which the process has exited, or None if it has not, or a signal has ended it.
        debug: The session of a replay in which the user may be in the debugger, which turns the watchdog off.
        effects: The function for each kind of effect.
    """

    def __init__(self, context: Context, current_run: CurrentRun) -> None:
        self.context, self._current_run = context, current_run
        self.name = context.id
        self.out: Incarnation
        self.folder: Folder
        self.uptime: Uptime
        self.has_received_data = False
        self.process: MachineProcess | None = None
        self.exit_status: int | None = None
        self._is_restarted = False
        self._ends_in_library = False
        self.debug: DebugSession | None = None
        self._wake_ns: int | None = None
        self._woken_ns = self._heard_ns = 0
        self._heard_peers: set[str] = set()
        self._is_isolated = True
        self._is_ahead = False  # whether the process has run past traffic that is not yet applied
        self.transport = Transport(self)
        self._orphans: OrphanedSockets | None = None
        self._output: OutputRecorder | None = None
        self._files: FileEffects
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
            "raised": self._record_error,
            "aborted": self._on_aborted,
            "ends_in_library": partial(setattr, self, "_ends_in_library"),
            "attempted": partial(self.diagnose, ATTEMPTED),
            "missing_call": partial(self.diagnose, MISSING_CALL),
            "invariant_called": partial(self.diagnose, INVARIANT_CALLED),
            "assertion_vanished": partial(self.diagnose, ASSERTION_VANISHED),
            "opened_database": partial(self.diagnose, OPENED_DATABASE),
            "synced_in_c": partial(self.diagnose, SYNCED_IN_C),
            "unconfined": partial(self.diagnose, UNCONFINED),
            "bytecode": lambda path, data: SourceFileLoader("", "").set_data(path, data),
            "compiled": lambda file: current_run().server.precompile(file),  # noqa: PLW0108  # the run begins later
            "uses": lambda package: current_run().server.packages.update([package]),
            "imported": lambda modules, reasons: current_run().server.share(modules, unshared=reasons),
        }

    def on_start(self, out: Any, /) -> None:
        self.out = out
        self._wake_ns = None
        run = self._current_run()
        if previous := run.machines.get(self.name):
            self._inherit(previous)
        else:
            self._create_machine(run)
        if not run.machines:
            self._record_run_notes(run)
        run.machines[self.name] = self
        self._add_effects(run)
        self._run_process(self._start_process)

    def _run_process(self, start: Callable[[Boot], MachineProcess]) -> None:
        """Start a process, and let it run until it waits."""
        boot = self._build_boot(self._current_run())
        if self._output:
            self._output.collect(is_last=True)
        self._attach_output(boot)
        self._attach_debugger(boot)
        self.process = start(boot)
        self._apply_reply(self.process, boot.now_ns)

    def _inherit(self, previous: ServiceNode) -> None:
        """Take over what outlives a process."""
        self.folder = previous.folder
        self.uptime = previous.uptime
        self.has_received_data = previous.has_received_data
        self._orphans = previous._orphans
        self._is_restarted = self.name in self.context.peers

    def _create_machine(self, run: ServiceRun[ServiceNode]) -> None:
        self.uptime = Uptime(run.plan, self.name)
        rng = SeededRng(stream(run.plan.seed, "torn", self.name))
        self.folder = Folder(run.root / self.name, rng)
        self._fill_folder()

    def _record_run_notes(self, run: ServiceRun[ServiceNode]) -> None:
        """Record what holds for all machines. The first one does this."""
        if run.plan.whole_writes:
            self.out.note("approximated", "no TCP write was split (`split_writes=False`)")
        for package in sorted(run.server.packages.intersection(run.server.unshared)):
            self.diagnose(REIMPORTED, package, run.server.unshared[package])

    def _add_effects(self, run: ServiceRun[ServiceNode]) -> None:
        """Add the effects that need the folder or the plan."""
        self._files = FileEffects(self, self.folder)
        self.effects.update(self._files.effects)
        if self.name not in self.context.peers:
            return
        self.effects["close_all"] = lambda: None  # `on_crash` follows
        if any(map(step_of, run.plan.faults)) and self.name not in self.out.kernel.variant.infrastructure:
            steps = StepReporter(self._node_out)
            self.transport.on_step = steps.on_step
            self.effects["statement"] = steps.on_statement

    def _build_boot(self, run: ServiceRun[ServiceNode]) -> Boot:
        context = self.context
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
        boot.is_traced = self.out.kernel.full
        boot.now_ns = now_ns
        boot.wall_offset_ns = self._read_wall_ns() - now_ns
        return boot

    def _attach_output(self, boot: Boot) -> None:
        """Record what the process prints, if anything will read it."""
        kernel = self.out.kernel
        observed = self._kept_output()
        watch = START_WATCH.get() if self.name in self.context.peers else None
        boot.records_output = kernel.full or observed is not None or watch is not None
        self._output = OutputRecorder(kernel, self.folder.path, observed, watch) if boot.records_output else None

    def _attach_debugger(self, boot: Boot) -> None:
        if self.out.kernel.full and (session := SESSION.get()):
            self.debug = session
            self.effects.update(stopped=session.on_stopped, quit=session.on_quit)
            boot.debug_event = session.event_for(self.name, self.out.kernel.now)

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
        kernel = self.out.kernel
        nodes = kernel.plan.node_ids
        skew_ns = WALL_SKEW_NS * nodes.index(self.name) if self.name in nodes else 0
        return self.context.clock.wall_ns() + skew_ns + kernel.skipped_ns(kernel.now)

    def on_message(self, sender: str, message: Message, out: Any, /) -> None:
        assert isinstance(message, Segment)
        self.out, self._heard_ns = out, out.kernel.now  # a client may not have started yet
        self.has_received_data |= bool(message.data)
        if sender not in self._heard_peers and message.data and self._is_peer(sender):
            self._heard_peers.add(sender)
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
        self._note_sigterm()
        self.deliver((TERMINATE,))

    def _note_sigterm(self) -> None:
        machine = self.out.endpoint
        assert isinstance(machine, Machine)
        machine.on_sigterm()
        self.record_stacks("sigterm")
        if self.process is None and machine.has_sigterm:  # it still waits for its turn to start
            machine.exit()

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

    def abandon_process(self) -> None:
        """Let go of the process, because the fork server is about to end."""
        if self.process is not None:
            self.process.abandon()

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
            events = [("recount",)] if self.is_starting else []
            if effects[-1][0] == "statement" and self.out.kernel.is_healed:
                events.append(("mute_statements",))
            if effects[-1][0] == "copy_on_write":
                events = [("copied",)]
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
        effects = self._files.track(effects)
        last_visible = _find_last_traffic(effects) if self.out.kernel.full else -1
        for at, (kind, *arguments) in enumerate(effects):
            self._is_ahead = at < last_visible
            if kind in NETWORK_EFFECTS:
                self._is_isolated = False
            if self.process is process or kind == "refused":  # an effect may trigger a crash
                self.effects[kind](*arguments)
        return effects, wake_ns

    def _watch(self) -> None:
        if self.process and self.debug is None and (refusal := self.process.watch()):
            self._refuse(refusal)

    @property
    def is_starting(self) -> bool:
        """Whether changes to files are early: the node has never received data, or the cluster is not ready."""
        return bool(self.out.kernel.why_not_ready) or not self.has_received_data

    def _report_exit(self, process: MachineProcess) -> NoReturn:
        reason, is_crash = explain_exit(self.end_process())
        if not is_crash:
            self._refuse(reason)
        self._crash("ProcessExit", reason, running_lines(process.report)[0])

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

    @property
    def _has_fault_occurred(self) -> bool:
        kernel = self.out.kernel
        return bool(kernel.active_faults or kernel.fired)  # a pause fires only when it ends

    def _on_aborted(self, site: str, network_error: str) -> None:
        # Connections also end without faults, but a peer that is starting may close them before it replies.
        is_disturbed = self._has_fault_occurred or self.is_starting
        is_explained = network_error == "failed" or (network_error and is_disturbed)
        if not (is_explained or self._has_sigterm or self.folder.is_damaged):
            self.diagnose(ABORTED, site)

    def _crash(self, *fields: Any) -> NoReturn:
        if self._is_isolated:
            self.diagnose(ISOLATED_EXIT)
        if self.name not in self.context.peers:  # `on_crash` still needs the process and connections of a node
            self.kill()
        error = NodeError(self.name, *fields)
        if (watch := START_WATCH.get()) and self.name in self.context.peers:
            watch.add_exit(self.name, f"{error.type}: {error.message}")
            files = hash(tuple(self.folder.save(0, Path())))
            self.diagnose(EXITED, *Exit(error.site, files, has_heard=self._heard_ns > 0, status=self.exit_status))
        raise self._reported(error)

    def _reported(self, error: NodeError) -> ReportedError:
        if self.folder.is_damaged and error.violates != "invariant":  # an assertion is one way to detect the damage
            error = replace(error, violates="", details=())
        # After a restart, the cause is usually what a crash left in the files. The checker decides whether it recovers.
        # An exception during a shutdown is only listed too, since the process was to end anyway.
        # A library may react to a fault with any exception, and the user cannot fix its code.
        is_library_crash = self._ends_in_library and self.name in self.context.peers and self._has_fault_occurred
        if self._is_restarted or self._has_sigterm or is_library_crash:
            error = replace(error, is_programming_error=False)
        return ReportedError(error)

    def _record_error(self, kind: str, message: str, location: str, occasion: str, flags: dict[str, Any]) -> None:
        if self._has_sigterm and kind in EXITS:  # the main thread has ended before the others
            return
        error = NodeError(self.name, kind, message, location, occasion, **flags)
        self.out.kernel.record_exception(self.name, self._reported(error), None)

    def diagnose(self, kind: str, *facts: Any) -> None:
        self.out.kernel.diagnostics.append(Note(self.out.kernel.now, self.name, kind, facts))


def _find_last_traffic(effects: list[channel.Entry]) -> int:
    return max((at for at, each in enumerate(effects) if each[0] in NETWORK_EFFECTS), default=-1)
