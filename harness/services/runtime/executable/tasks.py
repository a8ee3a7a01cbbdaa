"""Threads and processes. A thread that does not run is only its saved registers, so Linux schedules nothing."""

from __future__ import annotations

import os
import struct
from _socket import CMSG_SPACE
from collections.abc import Callable
from contextlib import suppress
from dataclasses import dataclass, field
from errno import ECHILD, EINVAL
from itertools import count
from signal import SIGCHLD

from ..linux.descriptors import OUTPUT, TABLE, OpenFile, close
from ..linux.ending import crash
from ..linux.dispatch import EXECUTABLE, GO, refuse_feature, system_call
from ..linux.process import PROCESS, REPLIES, Blocked, ServerEnded
from ..linux.waits import CLOCK, Wait
from ..link import LINK
from ..network.descriptors import os_error
from ..originals import socket

RDI, RSI, RDX, RAX, RSP, RIP = 104, 112, 136, 144, 160, 168  # offsets in `ucontext_t`
CLONE_THREAD, SET_TLS, PARENT_SET_ID, CHILD_CLEAR_ID, CHILD_SET_ID = 0x10000, 0x80000, 0x100000, 0x200000, 0x1000000
FORK, ARCH_SET_FS, NEVER = 4, 0x1002, 1 << 62
KEEP = 1 << 64
"""The result of a call that leaves the registers as they are."""


@dataclass(eq=False)
class Group:
    """A process. `table` and `folder` are current only while it does not run."""

    id: int
    connection: int
    memory: int
    parent: Group | None = None
    table: dict[int, OpenFile] = field(default_factory=dict)
    folder: str = ""
    actions: dict[int, tuple[int, ...]] = field(default_factory=dict)
    children: dict[int, int | None] = field(default_factory=dict)
    pending: int = 0


@dataclass(eq=False)
class Thread:
    id: int
    group: Group
    registers: bytes = b""
    pointer: int = 0
    id_address: int = 0
    mask: int = 0
    pending: int = 0
    signal_stack: tuple[int, ...] = (0, 2, 0)
    call: tuple[int, list[int]] = (0, [])
    blocked: Blocked | None = None
    stalled_ns: int = 0
    futex: tuple[Group | None, int] | None = None


class Tasks:
    """`frame` is where the stub keeps the registers. `now_ns` is the program's clock, which each reading advances."""

    def start(self) -> None:
        self.frame, end = PROCESS.unpack("qq", PROCESS.scratch)
        self.frame_bytes, CLOCK.now_ns = end - self.frame, LINK.now_ns
        self.ids = count(100 + LINK.seed % 30_000)
        group = Group(next(self.ids), PROCESS.connection, PROCESS.memory)
        self.current = Thread(group.id, group)
        self.threads = [self.current]

    now_ns = property(lambda _: CLOCK.now_ns, lambda _, value: setattr(CLOCK, "now_ns", value))

    def registers(self) -> bytearray:
        return bytearray(PROCESS.read(self.frame, self.frame_bytes))

    def set(self, values: dict[int, int]) -> None:
        for offset, value in values.items():
            PROCESS.pack("q", self.frame + offset, value)

    def switch(self, thread: Thread) -> None:
        old, new = self.current.group, thread.group
        if thread is self.current:
            return
        if self.current in self.threads:
            self.current.registers = self.registers()
        if old is not new:
            old.table, old.folder = dict(TABLE), os.getcwd()
            TABLE.clear()
            TABLE.update(new.table)
            os.chdir(new.folder)
            PROCESS.connection, PROCESS.memory = new.connection, new.memory
        self.current = thread
        PROCESS.write(self.frame, thread.registers)

    def wake(self, address: int, limit: int, group: Group | None = None) -> int:
        """A shared futex has no group. All who wait at its address wake, which is harmless if it is another's."""
        woken = [each for each in self.threads if each.futex == (group, address)][: limit if group else None]
        for each in woken:
            each.futex = None
        return len(woken)


TASKS = Tasks()


def _fork(parent: Group, number: int) -> Group:
    connection = socket(fileno=PROCESS.connection)
    connection.send(REPLIES[1].pack(FORK))
    descriptors = struct.unpack("ii", connection.recvmsg(1, CMSG_SPACE(8))[1][0][2])
    connection.detach()
    for file in TABLE.values():
        file.references += 1
    parent.children[number] = None
    return Group(number, *descriptors, parent, dict(TABLE), os.getcwd(), dict(parent.actions))


@system_call("clone", only=EXECUTABLE)
def _clone(flags: int, stack: int, parent_address: int, address: int, pointer: int) -> int:
    parent, number, registers = TASKS.current, next(TASKS.ids), TASKS.registers()
    if stack:
        struct.pack_into("q", registers, RSP, stack)
    if flags & PARENT_SET_ID:
        PROCESS.pack("i", parent_address, number)
    group = parent.group if flags & CLONE_THREAD else _fork(parent.group, number)
    child = Thread(number, group, registers, pointer if flags & SET_TLS else parent.pointer, mask=parent.mask)
    child.id_address = address if flags & CHILD_CLEAR_ID else 0
    child.blocked = Blocked(lambda: True, lambda: PROCESS.pack("i", flags & CHILD_SET_ID and address, number) or 0)
    TASKS.threads.append(child)
    return number


@system_call("exit", only=EXECUTABLE)
def _exit_thread(status: int) -> None:
    thread = TASKS.current
    if sum(each.group is thread.group for each in TASKS.threads) == 1:
        end_process(status << 8)
    PROCESS.pack("i", thread.id_address, 0)
    TASKS.wake(thread.id_address, 1)
    TASKS.threads.remove(thread)
    raise Blocked(bool)


def end_process(status: int) -> None:
    group = TASKS.current.group
    if not group.parent:
        how = f"signal {status}" if status & 0xFF else f"status {status >> 8}"
        crash("ProcessExit", f"{how}, after printing: {OUTPUT.last_message()}", LINK.locate_caller()[0])
    for number in list(TABLE):
        close(number)
    with suppress(ServerEnded):
        PROCESS.execute("exit_group", 0)
    os.close(group.connection)
    os.close(group.memory)
    group.parent.children[group.id] = status
    group.parent.pending |= 1 << SIGCHLD - 1
    TASKS.threads = [each for each in TASKS.threads if each.group is not group]
    raise Blocked(bool)


@system_call("wait4", only=EXECUTABLE)
def _wait(wanted: int, address: int, options: int) -> int:
    children = TASKS.current.group.children
    if not (numbers := [each for each in children if wanted <= 0 or each == wanted]):
        raise os_error(ECHILD)
    for number in numbers:
        if children[number] is not None:
            PROCESS.pack("i", address, children.pop(number))
            return number
    if options & os.WNOHANG:
        return 0
    raise Blocked(lambda: any(children.get(each, 0) is not None for each in numbers))


@system_call("arch_prctl", only=EXECUTABLE)
def _set_pointer(option: int, pointer: int) -> None:
    if option != ARCH_SET_FS:
        raise os_error(EINVAL)
    TASKS.current.pointer = pointer


@system_call("set_tid_address", only=EXECUTABLE)
def _set_id_address(address: int) -> int:
    TASKS.current.id_address = address
    return TASKS.current.id


for name, handler in dict(
    fork=lambda: _clone(0, 0, 0, 0, 0),
    vfork=lambda: _clone(0, 0, 0, 0, 0),
    exit_group=lambda status: end_process((status & 0xFF) << 8),
    gettid=lambda: TASKS.current.id,
    getpid=lambda: TASKS.current.group.id,
    getppid=lambda: parent.id if (parent := TASKS.current.group.parent) else 1,
).items():
    system_call(name, only=EXECUTABLE)(handler)
