"""The calls that fail as on a kernel or file system without them. Programs then use older calls, or do without."""

from __future__ import annotations

from errno import EINVAL, ENOSYS, EOPNOTSUPP
from typing import Final

from ..network.descriptors import os_error
from .dispatch import EXECUTABLE, GO, system_call

NEWER_FORMS: Final = (
    *("copy_file_range", "epoll_pwait2", "faccessat2", "fchmodat2", "mlock2", "preadv2"),
    *("clone3", "futex_waitv", "io_pgetevents", "sched_getattr", "sched_setattr"),
)
OPTIONAL_FEATURES: Final = (
    *("io_uring_setup", "inotify_init", "inotify_init1", "fanotify_init", "name_to_handle_at"),
    *("get_mempolicy", "set_mempolicy", "mbind", "move_pages", "pkey_alloc", "userfaultfd", "mseal", "cachestat"),
    *("capget", "capset", "seccomp", "landlock_create_ruleset", "bpf", "perf_event_open", "ioprio_get", "ioprio_set"),
    *("rseq", "membarrier"),
)
EXTENDED_ATTRIBUTES: Final = tuple(
    f"{prefix}{verb}xattr" for prefix in ("", "l", "f") for verb in ("get", "set", "list", "remove")
)


@system_call("pidfd_open", "openat2")
@system_call("statx", only=GO)
@system_call(*NEWER_FORMS, *OPTIONAL_FEATURES, only=EXECUTABLE)
def _fail_as_missing() -> None:
    raise os_error(ENOSYS)


@system_call(*EXTENDED_ATTRIBUTES, only=EXECUTABLE)
def _fail_as_unsupported() -> None:
    raise os_error(EOPNOTSUPP)


@system_call("splice")
@system_call("sendfile", "copy_file_range", only=GO)
def _fail_to_copy() -> None:
    """Fail as for files that do not support the call. Programs then copy with `read` and `write`."""
    raise os_error(EINVAL)
