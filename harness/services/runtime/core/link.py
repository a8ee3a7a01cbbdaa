"""The machine's side of its connection to the simulator: its identity, the time, and the exchange of events."""

from __future__ import annotations

from collections.abc import Callable, Mapping, Sequence
from os import _exit, write
from signal import SIGTERM
from traceback import walk_tb
from typing import Any, Final, Literal, NoReturn

from ... import channel

INTERNAL_ERROR: Final = "internal error: "
"""What precedes the report of an exception in the runtime's own code."""

UPTIME_MIN_NS: Final = 1_000 * 10**9
"""The monotonic clock of a machine never reads less, because programs often use 0 to mean "long ago"."""


class NotOnMachine(BaseException):
    """An import in the fork server tried to wait, or did something that is refused. Each machine then repeats it."""


class Boot:
    """The message that starts a machine.

    Attributes:
        reference: The location of the service, as `origin:NAME`.
        project: The resolved compose project of that service as JSON, or empty if it has none.
        reports_imports: Whether the fork server is still warming up.
        name, nodes, folder, settings: As in `machine.Machine`.
        clients: The host names of all clients.
        seed: The seed of this incarnation.
        is_traced: Whether the run has a full trace. It must not change the program's behavior.
        records_output: Whether the simulator reads what the program prints. It must not change its behavior either.
        may_lose_power: Whether a crash of this run may be a power loss.
        is_folder_dirty: As `is_dirty` in `folders.Folder`.
        is_prepared: Whether the nodes start from prepared folders, so that `setup` has been called.
        awaited_counts: For each event, the last occurrence that a fault may wait for.
        reports_statements: Whether a fault may wait for a step, so that each statement of SQLite must be reported.
        debug_event: The first event for the debugger, or () if the run is not debugged.
        now_ns: The machine's monotonic time at the last event.
        wall_offset_ns: The difference between its wall clock and that time.
        uptime_ns: What the program's monotonic clock adds to that time; see `uptime.Uptime`.
        listing_seed: Decides the order of the names in the machine's folders.
        image: For a container, the `entries` of its `image.Image`.
        mounts: If some containers share a bind mount, the result of `Image.list_mounts` for each node.
        host_name, hidden_hosts, shell, stop_signal: As in `containers.Container`.
        may_decline: Whether a Python program can be started again as an executable; see `machines.handover`.
        hands_over: Whether an executable can pass its Python commands to the Python runtime.
        launch: For a Python node that a command starts, the fields of its `layout.Launch`.
        command_variables, commands_have_arguments, shadowed_modules: During the warm-up, what the commands of all
            Python nodes set: the names of variables, whether there are arguments, and the modules that a `PYTHONPATH`
            hides.
        server_runtime: The package that answers the system calls of a server in another process, or "".
        go_modules, go_system_calls: For a Go server, as in `programs.go.servers.ServerBuild`.
        executable_command: For an executable, its real path, its arguments, and its variables as `NAME=value`.
        real_temporaries: The names in the real /tmp that the executable sees.
        sums_calls: Whether to report a checksum of the executable's system calls.
        traps_cpuid: Whether to trap the instruction `cpuid`, if the processor can.
    """

    def __init__(self) -> None:
        self.reference = self.name = self.folder = ""
        self.project = b""
        self.nodes: tuple[str, ...] = ()
        self.clients: tuple[str, ...] = ()
        self.settings: Mapping[str, Any] = {}
        self.seed = self.now_ns = self.wall_offset_ns = 0
        self.uptime_ns = UPTIME_MIN_NS
        self.listing_seed = 0
        self.reports_imports = self.is_traced = False
        self.records_output = False
        self.may_lose_power = self.is_folder_dirty = False
        self.is_prepared = False
        self.awaited_counts: Mapping[str, int] = {}
        self.reports_statements = False
        self.debug_event: channel.Entry = ()
        self.image: Mapping[str, str] = {}
        self.mounts: Mapping[str, Sequence[tuple[str, str, bool]]] = {}
        self.host_name = ""
        self.hidden_hosts: Sequence[str] = ()
        self.shell = "sh"
        self.stop_signal = int(SIGTERM)
        self.may_decline = self.hands_over = False
        self.launch: tuple[Any, ...] = ()
        self.command_variables: Sequence[str] = ()
        self.commands_have_arguments = False
        self.shadowed_modules: Sequence[str] = ()
        self.server_runtime: Literal["", "go", "executable"] = ""
        self.go_modules: Sequence[str] = ()
        self.go_system_calls: Mapping[int, str] = {}
        self.executable_command: tuple[Any, ...] = ()
        self.real_temporaries: Sequence[str] = ()
        self.sums_calls = False
        self.traps_cpuid = True


class Link(Boot):
    """The state of this process. In the fork server, it has no name and no descriptor.

    Attributes:
        report_descriptor: The file for the reports of `fatal`.
        sends: How often the process has sent data to another machine.
        has_effects: Whether it has accepted a connection, or changed a lasting file in a way that `undo` lacks.
        undo: The steps that take back its other changes of files, if it declines.
        stand_in_hosts: For an executable, the host names of the stand-ins.
        has_sigterm: Whether the simulator has sent the stop signal to a Python program or a Go server.
        handlers: The function for each kind of event. It must not wait or run the user's code.
        at_boot: Called in a new machine, before the user's code is imported.
        before_wait: The functions to call whenever the process hands control to the simulator.
        on_exception: Called with each unhandled exception.
        declared_assertions: The subclasses of `AssertionError` that a client lists as definite failures.
        on_query, on_stacks: Answer the simulator's queries, without any effect on the program.
        passed_descriptors: Those that the simulator sent with the request to start this machine.
        locate_caller: For a Go server, returns the lines of the system call in progress.
    """

    def __init__(self) -> None:
        super().__init__()
        self.descriptor = self.report_descriptor = -1
        self.sends = 0
        self.has_effects = self.has_sigterm = False
        self.undo: list[Callable[[], None]] = []
        self.stand_in_hosts: Sequence[str] = ()
        self.handlers: dict[str, Callable[..., object]] = {}
        self.at_boot: list[Callable[[], object]] = []
        self.before_wait: list[Callable[[], object]] = []
        self.on_exception: Callable[[BaseException], object] = id
        self.declared_assertions: tuple[type[BaseException], ...] = ()
        self.on_query: Callable[[], object] = tuple
        self.on_stacks: Callable[[], object] = tuple
        self.passed_descriptors: Sequence[int] = ()
        self.locate_caller: Callable[[], list[str]] | None = None
        self.effects: list[channel.Entry] = []

    @property
    def can_decline(self) -> bool:
        return self.may_decline and not (self.sends or self.has_effects)

    def emit(self, *effect: Any) -> None:
        """Queue an effect, which the simulator applies when all threads wait."""
        self.effects.append(effect)

    def exchange(self, wake_ns: int | None) -> None:
        """Send the effects, then wait for events or for the time `wake_ns`, and handle the events."""
        if not self.name:
            raise NotOnMachine
        try:
            self._exchange(wake_ns)
        except Exception as error:  # noqa: BLE001  # it must not reach the thread of the program that happens to wait
            self.fail(error)

    def _exchange(self, wake_ns: int | None) -> None:
        for function in self.before_wait:
            function()
        try:
            channel.send(self.descriptor, (self.effects, wake_ns))
            while (message := channel.receive(self.descriptor)) in (channel.QUERY, channel.STACKS):
                channel.send(self.descriptor, self.on_query() if message == channel.QUERY else self.on_stacks())
        except EOFError, OSError:
            _exit(0)
        self.now_ns, wall_ns, events = message
        self.effects, self.wall_offset_ns = [], wall_ns - self.now_ns
        for kind, *arguments in events:
            self.handlers[kind](*arguments)

    def end(self, *effect: Any) -> NoReturn:
        """Send a last effect, which makes the simulator kill this process. The program cannot catch that."""
        self.emit(*effect)
        while True:
            self.exchange(None)

    def fail(self, error: BaseException) -> NoReturn:
        """Exit because the runtime's own code raised `error`, which ends the command.

        The error is raised again if the program may have used up the stack or the memory. The report does not depend on
        the channel or on simulated files, since they may be what failed.
        """
        if isinstance(error, RecursionError | MemoryError):
            raise error
        lines = [f"{INTERNAL_ERROR}Traceback (most recent call last):"]
        for frame, line in walk_tb(error.__traceback__):
            lines.append(f'  File "{frame.f_code.co_filename}", line {line}, in {frame.f_code.co_name}')
        lines.append(f"{type(error).__name__}: {error}")
        write(self.report_descriptor, "\n".join(lines).encode(errors="backslashreplace"))
        _exit(1)


LINK: Final = Link()
