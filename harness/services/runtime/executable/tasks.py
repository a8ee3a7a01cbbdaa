"""The state of the server's threads and processes, and the switch between them."""

from __future__ import annotations

from collections.abc import Callable, Hashable
from errno import ESRCH
from itertools import count
from signal import SIG_DFL
from typing import Any, Final, NamedTuple

from ....compose.wrappers import SHELLS
from ..core.link import LINK
from ..linux.descriptors import OpenFile
from ..linux.network_errors import NetworkError
from ..linux.process import PROCESS, Blocked, Connection
from ..linux.resources import Resources
from ..linux.system import USER_ID
from ..linux.waits import never_ready
from ..network.descriptors import os_error
from .frames import STUB

INIT_ID: Final = 1
"""The parent of the first process and of orphans."""

FIRST_IDS: Final = range(100, 30_000)
SI_KERNEL: Final = 0x80


class Action(NamedTuple):
    """The fields of the kernel's `struct sigaction`."""

    handler: int = SIG_DFL
    flags: int = 0
    restorer: int = 0
    mask: int = 0


class Signal(NamedTuple):
    """The fields of `signals.SIGNAL_INFO`. `value` is that of `sigqueue`, or the status of a child."""

    number: int
    code: int = SI_KERNEL
    sender: int = 0
    user: int = USER_ID
    value: int = 0


class Failure(NamedTuple):
    """An exit code other than 0, as a shell reports it, the program that it came from, and `LINK.sends` at the time.

    `python_error` is as in `Process`.
    """

    code: int
    program: str
    sends: int
    python_error: tuple[Any, ...]


class Process:
    """A process of the server.

    Attributes:
        connection: The descriptors of its real process, which the child of `vfork` shares with its parent.
        borrows_memory: Whether it is such a child, and has not called `execve` yet.
        executable: The real path of the program that it runs.
        python_error: The fields of the error with which it has ended in the Python runtime, if it was handed over.
        group, session: The ids of its process group and its session.
        children: Those that it has not waited for.
        status: The status for `wait4`, or None until it ends.
        actions: The signal actions that it has set.
        pending: The signals that any of its threads may take.
        settings: The values that `prctl` has set, by option.
        parent_death_signal: What it receives when its parent ends, or 0.
        failure: The exit code with which it has failed, and the program to blame. Until it ends, this is the failure
            of the last child that it has waited for and that had one. None if there is no such failure.
        assertion: The message of a failed assertion that it has printed since any thread last asked for input, or "".
        has_panicked: Whether a thread has printed a panic since then.
    """

    def __init__(self, number: int, connection: Connection, resources: Resources) -> None:
        self.id = number
        self.group = number
        self.session = INIT_ID
        self.connection = connection
        self.borrows_memory = False
        self.executable = ""
        self.python_error: tuple[Any, ...] = ()
        self.resources = resources
        self.parent: Process | None = None
        self.children: list[Process] = []
        self.threads: list[Thread] = []
        self.status: int | None = None
        self.actions: dict[int, Action] = {}
        self.pending: list[Signal] = []
        self.settings: dict[int, int] = {}
        self.parent_death_signal = 0
        self.failure: Failure | None = None
        self.assertion = ""
        self.has_panicked = False

    @property
    def is_shell(self) -> bool:
        return self.executable.rpartition("/")[2] in SHELLS


class Fault(NamedTuple):
    """A signal that an instruction has caused. Its handler is running while the stack pointer is in `handler_stack`."""

    number: int
    instruction: int
    handler_stack: range = range(0)


class Thread:
    """A thread of the server.

    Attributes:
        frame: Its registers, while another thread runs.
        pointer: The address of its thread-local data.
        call, arguments: Its latest system call.
        blocked: What that call waits for, or None.
        held_file: The file that this call keeps open because it has waited for it, or None.
        is_ready, until_ns: It can run once the function returns true, or from that time on.
        futex, futex_bitset: The futex in whose queue it waits, or None, and the bitset of that wait.
        busy_rounds: How often it has had to let time pass since it last waited.
        mask: The signals that it blocks.
        saved_mask: Its own mask while a call has replaced it, or None.
        signal_stack: The addresses of its alternate stack.
        fault: The outermost fault whose handler it has not left, or None.
        unfinished_line: What it has printed since its last newline.
        panic_heading: The last line that it has printed, if the message of a panic follows it, or "".
        assertion: The message of a failed assertion that it has printed since it last asked for input, or "".
        runtime_error: The same for a detected memory error, or a failed check of Go or Rust.
        network_error: What its calls on sockets have met since then.
        reaction_end_ns: The time after which that is forgotten once it sends data, or another thread wakes it.
        id_address: The futex that is cleared when it ends, or 0.
        robust_list: The address of the list of robust mutexes that it holds, or 0.
        affinity, policy: What it has told the scheduler, which ignores them.
    """

    def __init__(self, number: int, process: Process, name: bytes) -> None:
        self.id = number
        self.process = process
        self.name = name
        self.frame = b""
        self.pointer = 0
        self.call = ""
        self.arguments: tuple[int, ...] = ()
        self.blocked: Blocked | None = None
        self.held_file: OpenFile | None = None
        self.is_ready: Callable[[], object] = never_ready
        self.until_ns = 0
        self.futex: Hashable | None = None
        self.futex_bitset = 0
        self.busy_rounds = 0
        self.mask = 0
        self.saved_mask: int | None = None
        self.pending: list[Signal] = []
        self.signal_stack = range(0)
        self.fault: Fault | None = None
        self.unfinished_line = b""
        self.panic_heading = ""
        self.assertion = ""
        self.runtime_error = ""
        self.network_error: NetworkError = ""
        self.reaction_end_ns = 0
        self.id_address = 0
        self.robust_list = 0
        self.affinity = -1
        self.policy = 0

    @property
    def has_reason_to_end(self) -> bool:
        process = self.process
        return bool(
            self.assertion or self.runtime_error or self.network_error or process.assertion or process.has_panicked
        )

    def forget_reasons_to_end(self) -> None:
        """Note that it takes further input, so nothing before this explains its end."""
        self.assertion = self.process.assertion = self.runtime_error = ""
        self.network_error = ""
        self.process.has_panicked = False

    def hold_file(self, file: OpenFile) -> None:
        if not self.held_file:  # a call may wait several times
            self.held_file = file
            file.references += 1

    def release_file(self) -> None:
        if self.held_file:
            self.held_file.release()
            self.held_file = None


class Tasks:
    """All tasks of the server. Their ids are simulated, so no call can name a real process.

    Attributes:
        first: The process that the command started. The server ends with it.
        threads: Those that have not ended.
        processes: Those that have not ended, and zombies.
    """

    first: Process
    current: Thread

    def __init__(self) -> None:
        self.threads: list[Thread] = []
        self.processes: list[Process] = []

    def start(self, name: bytes) -> None:
        self.ids = count(FIRST_IDS[LINK.seed % len(FIRST_IDS)])
        number = next(self.ids)
        self.first = Process(number, PROCESS.connection, Resources(number))
        self.processes.append(self.first)
        self.current = self.add_thread(number, self.first, name)

    def add_thread(self, number: int, process: Process, name: bytes) -> Thread:
        thread = Thread(number, process, name)
        self.threads.append(thread)
        process.threads.append(thread)
        return thread

    def switch(self, thread: Thread) -> None:
        old = self.current.process
        new = thread.process
        self.current.frame = STUB.swap_frame(thread.frame)
        if new is not old:
            old.resources.switch_to(new.resources)
            PROCESS.connection = new.connection
        self.current = thread

    def find_thread(self, number: int) -> Thread:
        """Return the thread with this id, or the current one for 0."""
        for thread in self.threads:
            if thread.id == (number or self.current.id):
                return thread
        raise os_error(ESRCH)

    def find_process(self, number: int) -> Process:
        """Return the process with this id, or the current one for 0."""
        for process in self.processes:
            if process.id == number:
                return process
        return self.find_thread(number).process

    def select(self, selector: int) -> list[Process]:
        """Return the processes that the first argument of `kill` or `wait4` names: one, a group, or all others."""
        caller = self.current.process
        if selector > 0:
            return [each for each in self.processes if each.id == selector]
        if selector == -1:
            return [each for each in self.processes if each is not caller]
        group = -selector or caller.group
        return [each for each in self.processes if each.group == group]


TASKS: Final = Tasks()
