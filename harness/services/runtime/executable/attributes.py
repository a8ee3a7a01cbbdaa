"""System calls that get and set the ids, names and scheduling attributes of threads and processes."""

from __future__ import annotations

import os
from errno import EINVAL, EPERM, ESRCH
from typing import Final

from ..guards.seccomp import PR_SET_NO_NEW_PRIVS, PR_SET_PDEATHSIG
from ..linux.dispatch import EXECUTABLE, refuse_feature, system_call
from ..linux.process import PROCESS
from ..linux.system import PROCESSORS
from ..network.descriptors import os_error
from .frames import WORD
from .signals import SIGNAL_MAX
from .tasks import INIT_ID, TASKS

ARCH_SET_GS: Final = 0x1001
ARCH_SET_FS: Final = 0x1002
ARCH_GET_FS: Final = 0x1003

PR_GET_PDEATHSIG: Final = 2
PR_SET_NAME: Final = 15
PR_GET_NAME: Final = 16
NAME_BYTES_MAX: Final = 15

SETTINGS: Final = (
    (4, 3, 1),  # PR_SET_DUMPABLE
    (8, 7, 0),  # PR_SET_KEEPCAPS
    (29, 30, 50_000),  # PR_SET_TIMERSLACK, in nanoseconds
    (PR_SET_NO_NEW_PRIVS, 39, 0),
    (41, 42, 0),  # PR_SET_THP_DISABLE
)
"""The values of `prctl` that are only stored: the option that sets each, the option that gets it, and its default."""

ALL_PROCESSORS: Final = (1 << PROCESSORS) - 1


@system_call("gettid", only=EXECUTABLE)
def _get_thread_id() -> int:
    return TASKS.current.id


@system_call("getpid", only=EXECUTABLE)
def _get_process_id() -> int:
    return PROCESS.id


@system_call("getppid", only=EXECUTABLE)
def _get_parent_id() -> int:
    parent = TASKS.current.process.parent
    return parent.id if parent else INIT_ID


@system_call("getpgid", "getpgrp", only=EXECUTABLE)
def _get_group(number: int = 0) -> int:
    return TASKS.find_process(number).group


@system_call("setpgid", only=EXECUTABLE)
def _set_group(number: int, group: int) -> None:
    caller = TASKS.current.process
    process = TASKS.find_process(number)
    if caller not in {process, process.parent}:
        raise os_error(ESRCH)
    groups = {each.group for each in TASKS.processes if each.session == caller.session}
    if process.session == process.id or group not in {0, process.id, *groups}:
        raise os_error(EPERM)
    process.group = group or process.id


@system_call("getsid", only=EXECUTABLE)
def _get_session(number: int) -> int:
    return TASKS.find_process(number).session


@system_call("setsid", only=EXECUTABLE)
def _start_session() -> int:
    process = TASKS.current.process
    if any(each.group == process.id for each in TASKS.processes):
        raise os_error(EPERM)
    process.session = process.group = process.id
    return process.id


@system_call("arch_prctl", only=EXECUTABLE)
def _control_registers(option: int, address: int) -> None:
    if option == ARCH_SET_FS:
        TASKS.current.pointer = address
    elif option == ARCH_GET_FS:
        PROCESS.pack("q", address, TASKS.current.pointer)
    elif option == ARCH_SET_GS:
        refuse_feature("arch_prctl with ARCH_SET_GS")
    else:
        raise os_error(EINVAL)


@system_call("prctl", only=EXECUTABLE)
def _control(option: int, value: int) -> int:
    thread = TASKS.current
    if option == PR_SET_NAME:
        thread.name = PROCESS.read(value, NAME_BYTES_MAX).partition(b"\0")[0]
    elif option == PR_GET_NAME:
        PROCESS.pack(f"{NAME_BYTES_MAX}sx", value, thread.name)
    elif option == PR_SET_PDEATHSIG and 0 <= value <= SIGNAL_MAX:
        thread.process.parent_death_signal = value
    elif option == PR_GET_PDEATHSIG:
        PROCESS.pack("i", value, thread.process.parent_death_signal)
    else:
        return _access_setting(option, value)
    return 0


def _access_setting(option: int, value: int) -> int:
    settings = TASKS.current.process.settings
    for setter, getter, default in SETTINGS:
        if option == setter:
            settings[getter] = value
            return 0
        if option == getter:
            return settings.get(getter, default)
    raise os_error(EINVAL)  # as on a kernel without the option


@system_call("sched_getaffinity", only=EXECUTABLE)
def _get_affinity(number: int, size: int, address: int) -> int:
    if size < WORD.size:
        raise os_error(EINVAL)
    return PROCESS.write(address, WORD.pack(TASKS.find_thread(number).affinity & ALL_PROCESSORS))


@system_call("sched_setaffinity", only=EXECUTABLE)
def _set_affinity(number: int, size: int, address: int) -> None:
    affinity = int.from_bytes(PROCESS.read(address, min(size, WORD.size)), "little")
    if not affinity & ALL_PROCESSORS:
        raise os_error(EINVAL)
    TASKS.find_thread(number).affinity = affinity


@system_call("getcpu", only=EXECUTABLE)
def _get_processor(processor_address: int, node_address: int) -> None:
    first = next(each for each in range(PROCESSORS) if TASKS.current.affinity >> each & 1)
    PROCESS.pack("i", processor_address, first)
    PROCESS.pack("i", node_address, 0)


@system_call("sched_getscheduler", only=EXECUTABLE)
def _get_policy(number: int) -> int:
    return TASKS.find_thread(number).policy


@system_call("sched_setscheduler", only=EXECUTABLE)
def _set_policy(number: int, policy: int, address: int) -> None:
    kind = policy & ~os.SCHED_RESET_ON_FORK
    if kind in {os.SCHED_FIFO, os.SCHED_RR}:  # they need a privilege
        raise os_error(EPERM)
    (priority,) = PROCESS.unpack("i", address)
    if priority or kind not in {os.SCHED_OTHER, os.SCHED_BATCH, os.SCHED_IDLE}:
        raise os_error(EINVAL)
    TASKS.find_thread(number).policy = policy


@system_call("sched_getparam", only=EXECUTABLE)
def _get_priority(number: int, address: int) -> None:
    TASKS.find_thread(number)
    PROCESS.pack("i", address, 0)


@system_call("sched_setparam", only=EXECUTABLE)
def _set_priority(number: int, address: int) -> None:
    _set_policy(number, _get_policy(number), address)


@system_call("sched_get_priority_min", only=EXECUTABLE)
def _get_lowest_priority(policy: int) -> int:
    return os.sched_get_priority_min(policy)


@system_call("sched_get_priority_max", only=EXECUTABLE)
def _get_highest_priority(policy: int) -> int:
    return os.sched_get_priority_max(policy)
