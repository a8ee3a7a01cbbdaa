"""What a program knows about the machine that it runs on."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from dataclasses import dataclass, field
from pathlib import Path
from typing import Any, Final, NamedTuple

from ..commands.node_names import node_number

OUTPUT_SUFFIX: Final = ".output"
"""Added to the path of a machine's folder, it gives the file that receives what the machine prints."""

ADMIN: Final = "admin"
"""The machine that forms a cluster which commands start."""

OBSERVER: Final = "observer"
"""The machine that calls `always` and `eventually`."""

MAKE_SHARED: Final = "<shared>"
"""The action of the call that a service's `shared` gets."""


def address_of(name: str, nodes: Sequence[str] = ()) -> str:
    """Return the IPv4 address of a machine, such as `c0` or one of the `nodes`. Numbered nodes need not be listed."""
    if name in nodes or name.startswith("n"):
        return f"10.0.0.{node_number(name, nodes)}"
    if name == ADMIN:
        return "10.0.2.1"
    if name == OBSERVER:
        return "10.0.2.2"
    return f"10.0.1.{int(name[1:]) + 1}"


@dataclass(frozen=True, kw_only=True)
class Machine:
    """A simulated machine, which runs one node or one client.

    The simulated operating system behaves as follows:

    - TCP has refused connections, backlog, half-close, resets, zero linger, keepalive and `TCP_USER_TIMEOUT`. Buffers
      hold 208 KiB each way, or `SO_SNDBUF` and `SO_RCVBUF`, and a full one causes short or blocked sends. Other options
      have no effect. A paused machine sends no acknowledgments. Each machine has its own ports, and no real socket is
      opened. The fault `reset` resets a connection at both ends, as a proxy or firewall does, so a client may repeat a
      request that the server has already performed.
    - Data is retransmitted after 0.2 s, doubling up to 1 s. `ETIMEDOUT` follows after 127 s for a connection attempt,
      and 924 s for data. Half of the runs split writes between machines, and a third join what arrives within 3 ms.
    - UDP has loss, reordering, truncation, connected sockets, broadcast and multicast. Loopback, Unix sockets,
      `socketpair`, pipes and `eventfd` work within a machine. Polling has `select`, `poll`, `epoll` (also
      edge-triggered and one-shot) and `selectors`. `n1` is 10.0.0.1, and `c0` is 10.0.1.1. Other names and addresses
      fail as on an isolated network.
    - `fsync`, `fdatasync`, `os.sync`, `O_SYNC`, `O_DSYNC`, `mmap.flush` and `sqlite3` sync files, and other threads
      usually run on. `flock` and SQLite's busy timeout wait in virtual time. Listings follow the seed, and file times
      and inode numbers are simulated.
    - The date starts in September 2020, in UTC. A lock operation, clock reading or socket call takes 1 µs, so polling
      loops let time pass. The seed decides when threads switch, including those of `_thread`. On some nodes, they also
      stall for up to 30 ms where they can switch.
    - `/dev/urandom`, process IDs and SQLite's `random()` follow the seed. Set order repeats for strings, instances,
      tasks, coroutines, functions and methods. Garbage cycles are collected at fixed points.
    - Signal handlers, alarms and signals to the process itself work. `os._exit` and `abort` are crashes. A node that
      exits is restarted after 0.1 s, and the delay doubles up to 1.6 s.
    - Standard input is empty, and output is recorded. The environment is inherited without proxy settings and
      PostgreSQL's variables, the umask is 022, `os.cpu_count()` is 4, and the load average is 0.
    - Installed packages are imported before the processes are forked (see docs/reference/services.md). Machines share no
      module state, and none survives a crash. Nothing is replaced in the process that runs the test.
    - A process that is killed or exits closes its connections, and its ports refuse new ones. A dead machine is silent.
    - A crash runs no `finally` block, `atexit` function or buffer flush. After a power
      loss, a file has the contents of its last completed sync, or is empty, and names are as of the machine's last
      completed sync that changed metadata. `torn` keeps all or none of the later changes to names. A real kernel writes
      unsynced changes within about 30 s, whereas this one never does. With its defaults, SQLite does not sync the
      removal of its journal, so its last commit can be rolled back.
    - C code gets the same disk. A sync in a thread that C code started takes no time.

    These are not simulated:

    - Preemption between any two instructions, or at the reads and writes of an open file.
    - Nagle's algorithm, congestion control, TIME_WAIT and a positive linger time.
    - Clocks, sleeps, random numbers and file access in C extensions, and the figures of `psutil` and `statvfs`.
      libpq, psycopg and psycopg2 do get the virtual clocks.
    - `id()`, the path of `folder`, and the order of sets of classes or of bare `object()` instances. A run that
      depends on these is reported as not deterministic.

    Raw sockets, out-of-band and ancillary data, CPU timers, stop signals, `os.timerfd_create`, `os.statx` and
    `_thread.start_joinable_thread` are refused. Creating a TLS context works, and so does `https://` to a stand-in.
    A library that only tries to import uvloop or aiodns does not find them. Sockets and processes in C are caught by a
    seccomp filter, and where there is none, the verdict says so. On x86-64, outgoing sockets are simulated for libpq,
    for ctypes, and for a library that has no threads, clocks or name lookups of its own. The filter guards against
    accidents, and is no sandbox for untrusted code.

    Attributes:
        name: Its host name: `n1`, `n2`, ... or the key of its command for a node, and `c0`, `c1`, ... for a client.
        nodes: The host names of all nodes.
        folder: Its working directory. That of a node survives a crash.
        settings: The service's `settings`, and other parameters of the run.
        state: A place for anything that should last as long as the process.
    """

    name: str
    nodes: tuple[str, ...]
    folder: Path
    settings: Mapping[str, Any]
    state: dict[str, Any] = field(default_factory=dict)

    @property
    def ip(self) -> str:
        """Its IPv4 address."""
        return address_of(self.name, self.nodes)

    @property
    def peers(self) -> tuple[str, ...]:
        """The host names of all nodes but this one."""
        return tuple(node for node in self.nodes if node != self.name)


class _CallFields(NamedTuple):
    action: str
    key: Any
    argument: Any
    node: str


class ServiceCall(_CallFields):
    """An operation for a client to perform, and the host name of the node to contact: `action, key, argument, node`.

    Attributes:
        shared: The value that the service's `shared` has made for the key, or None if there is no such function. It
            is no item of the tuple, which a client may send as it is, so `_replace` leaves it out.
    """

    shared: Any = None
