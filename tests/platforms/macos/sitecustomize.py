"""Makes Python on Linux look like Python on macOS. The kernel still behaves as that of Linux."""

import fcntl
import os
import select
import sys
import sysconfig
import urllib.request  # noqa: F401  # this and the next choose their system's extension when they are imported

import psutil  # noqa: F401

LINUX_NAMES = {
    fcntl: ("F_SETSIG", "F_SETPIPE_SZ", "F_GETPIPE_SZ"),
    os: ("sched_getaffinity", "sched_setaffinity", "pidfd_open", "memfd_create", "pipe2", "eventfd", "fdatasync"),
    select: ("epoll", "poll"),  # only some builds for macOS have `poll`
}

sysconfig.get_config_vars()
sys.platform = "darwin"
for module, names in LINUX_NAMES.items():
    for name in names:
        vars(module).pop(name, None)
os.process_cpu_count = os.cpu_count  # as `os` defines it without `sched_getaffinity`
for name in ("selectors", "subprocess"):
    sys.modules.pop(name, None)
