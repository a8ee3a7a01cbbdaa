"""The start and the end of threads and processes."""

from __future__ import annotations

import os
from contextlib import suppress
from errno import ECHILD, EINVAL
from functools import cache
from signal import SIG_IGN, SIGCHLD
from typing import Final, NoReturn

from ..core.link import LINK
from ..linux.dispatch import EXECUTABLE, refuse_feature, system_call
from ..linux.process import PROCESS, Blocked, ServerEnded
from ..linux.waits import never_ready
from ..network.descriptors import os_error
from .failures import FAILURES
from .frames import RSP, STUB
from .futexes import release_futexes
from .signals import SIGNAL_INFO, action_of, send
from .tasks import TASKS, Process, Signal, Thread

CLONE_VM: Final = 0x100
CLONE_FS: Final = 0x200
CLONE_FILES: Final = 0x400
CLONE_SIGHAND: Final = 0x800
CLONE_VFORK: Final = 0x4000
CLONE_THREAD: Final = 0x10000
CLONE_SYSVSEM: Final = 0x40000
CLONE_SETTLS: Final = 0x80000
CLONE_PARENT_SETTID: Final = 0x100000
CLONE_CHILD_CLEARTID: Final = 0x200000
CLONE_DETACHED: Final = 0x400000
CLONE_CHILD_SETTID: Final = 0x1000000

# The three forms of `clone`, and the flags that any of them may add.
THREAD: Final = CLONE_VM | CLONE_FS | CLONE_FILES | CLONE_SIGHAND | CLONE_THREAD
FORK: Final = int(SIGCHLD)
VFORK: Final = FORK | CLONE_VM | CLONE_VFORK
OPTIONAL_FLAGS: Final = (
    CLONE_SYSVSEM | CLONE_SETTLS | CLONE_PARENT_SETTID | CLONE_CHILD_CLEARTID | CLONE_DETACHED | CLONE_CHILD_SETTID
)

SA_NOCLDWAIT: Final = 2
WALL: Final = 1 << 30
WAIT_OPTIONS: Final = os.WNOHANG | os.WUNTRACED | os.WCONTINUED | WALL
EMPTY_USAGE: Final = "144x"


@cache
def note_races() -> None:
    LINK.emit("approximated", "threads switched only at system calls, so other races were not explored")


@system_call("clone", only=EXECUTABLE)
def _clone(flags: int, stack: int = 0, parent_address: int = 0, child_address: int = 0, pointer: int = 0) -> int:
    form = flags & ~OPTIONAL_FLAGS
    if form not in {THREAD, FORK, VFORK}:
        refuse_feature(f"clone with the flags {flags:#x}")
    parent = TASKS.current
    if not parent.process.is_shell:
        note_races()
    number = next(TASKS.ids)
    process = parent.process if form == THREAD else _copy_process(number, borrows_memory=form == VFORK)
    child = TASKS.add_thread(number, process, parent.name)
    child.pointer = pointer if flags & CLONE_SETTLS else parent.pointer
    child.mask = parent.mask
    child.affinity = parent.affinity
    child.policy = parent.policy
    frame = STUB.read_frame()
    if stack:
        frame.set(RSP, stack)
    child.frame = bytes(frame)
    if form != THREAD:
        child.signal_stack = parent.signal_stack
    if flags & CLONE_CHILD_CLEARTID:
        child.id_address = child_address

    def start_child() -> int:
        if flags & CLONE_CHILD_SETTID:
            PROCESS.pack("i", child_address, number)
        return 0

    child.call = parent.call
    child.blocked = Blocked(lambda: True, start_child)
    if flags & CLONE_PARENT_SETTID:
        PROCESS.pack("i", parent_address, number)
    if form == THREAD:  # the new thread may spin until its creator has set it up
        return number
    # This is also a switch, so either of the two may run first.
    raise Blocked(lambda: not process.borrows_memory or process.status is not None, lambda: number)


def _copy_process(number: int, *, borrows_memory: bool) -> Process:
    parent = TASKS.current.process
    connection = parent.connection if borrows_memory else STUB.fork()
    child = Process(number, connection, parent.resources.fork(number))
    child.borrows_memory = borrows_memory
    child.executable = parent.executable
    child.parent = parent
    child.group = parent.group
    child.session = parent.session
    child.actions.update(parent.actions)
    child.settings.update(parent.settings)
    parent.children.append(child)
    TASKS.processes.append(child)
    return child


@system_call("fork", only=EXECUTABLE)
def _fork() -> int:
    return _clone(FORK)


@system_call("vfork", only=EXECUTABLE)
def _vfork() -> int:
    return _clone(VFORK)


@system_call("exit", only=EXECUTABLE)
def _exit_thread(code: int) -> NoReturn:
    thread = TASKS.current
    if thread.process.threads == [thread]:
        _exit_process(code)
    remove_thread(thread)
    raise Blocked(never_ready)


@system_call("exit_group", only=EXECUTABLE)
def _exit_process(code: int) -> NoReturn:
    end_process((code & 0xFF) << 8)


def remove_thread(thread: Thread) -> None:
    release_futexes(thread)
    thread.release_file()
    TASKS.threads.remove(thread)
    thread.process.threads.remove(thread)


def shares_memory(process: Process) -> bool:
    """Return whether another process runs in the same real one, which happens only during `vfork`."""
    return any(each.process is not process and each.process.connection is process.connection for each in TASKS.threads)


def end_process(status: int) -> NoReturn:
    """End the running process with a status as `wait4` reports it. That of a signal is its number."""
    process = TASKS.current.process
    FAILURES.on_end(status)
    process.status = status
    for thread in list(process.threads):
        remove_thread(thread)
    is_real_parent = process.connection is STUB.first_connection  # all other real processes would end with it
    if not is_real_parent and not shares_memory(process):
        with suppress(ServerEnded):
            PROCESS.execute("exit_group", 0)
        for descriptor in process.connection:
            os.close(descriptor)
    process.resources.release()

    for child in process.children:
        child.parent = None
        send(child, Signal(child.parent_death_signal))
        if child.status is not None:
            _reap(child)
    if process.parent:
        action = action_of(process.parent, SIGCHLD)
        if action.handler != SIG_IGN:
            send(process.parent, _describe_end(process))
        if action.handler == SIG_IGN or action.flags & SA_NOCLDWAIT:
            _reap(process)
    else:
        _reap(process)
    raise Blocked(never_ready)


def _describe_end(child: Process) -> Signal:
    assert child.status is not None
    if os.WIFEXITED(child.status):
        return Signal(SIGCHLD, os.CLD_EXITED, child.id, value=os.WEXITSTATUS(child.status))
    return Signal(SIGCHLD, os.CLD_KILLED, child.id, value=child.status)


def _reap(child: Process) -> None:
    TASKS.processes.remove(child)
    if child.parent:
        child.parent.children.remove(child)
        child.parent.failure = child.failure or child.parent.failure


def _wait_for_child(selector: int, options: int) -> Process | None:
    """Return a child that has ended, or None if the call must not wait for one."""
    if options & ~WAIT_OPTIONS:
        raise os_error(EINVAL)
    parent = TASKS.current.process
    selected = [each for each in TASKS.select(selector) if each.parent is parent]
    if not selected:
        raise os_error(ECHILD)
    for child in selected:
        if child.status is not None:
            return child
    if options & os.WNOHANG:
        return None
    known = list(parent.children)  # another thread may fork or reap
    raise Blocked(lambda: parent.children != known or any(each.status is not None for each in selected))


@system_call("wait4", only=EXECUTABLE)
def _wait(selector: int, status_address: int, options: int, usage_address: int) -> int:
    child = _wait_for_child(selector, options)
    if child is None:
        return 0
    _reap(child)
    PROCESS.pack("i", status_address, child.status)
    PROCESS.pack(EMPTY_USAGE, usage_address)
    return child.id


@system_call("waitid", only=EXECUTABLE)
def _wait_for_id(kind: int, number: int, info_address: int, options: int, usage_address: int) -> None:
    selectors = {os.P_ALL: -1, os.P_PID: number, os.P_PGID: -number}
    if kind not in selectors:
        raise os_error(EINVAL)
    if not options & os.WEXITED:
        refuse_feature("waitid without WEXITED")
    child = _wait_for_child(selectors[kind], options & ~(os.WEXITED | os.WNOWAIT))
    if child is None:
        PROCESS.pack(f"{SIGNAL_INFO.size}x", info_address)
        return
    if not options & os.WNOWAIT:
        _reap(child)
    PROCESS.pack(SIGNAL_INFO.format, info_address, *_describe_end(child))
    PROCESS.pack(EMPTY_USAGE, usage_address)
