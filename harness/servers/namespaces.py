"""A private network for a cluster: a network namespace for each node, and one for the clients that joins them.

The namespaces have no names and no link to the machine's own network. Only descriptors and processes keep them alive,
so the kernel removes them when upheld and its servers have ended, however they end.
"""

from __future__ import annotations

import ctypes
import os
import shutil
import subprocess
from collections.abc import Iterator
from contextlib import ExitStack, contextmanager
from pathlib import Path
from typing import Final

from ...histories.errors import UsageError

CLONE_NEWNET: Final = 0x40000000
SUBNET: Final = "10.77.0"
"""The first three bytes of all addresses. The last byte is the number of the node, or 254 for the clients."""

NODES_MAX: Final = 253

UNSHARE: Final = ("unshare", "--user", "--map-current-user", "--keep-caps", "--net")
"""The prefix that gives a command the right to create network namespaces without root."""


class NetworkNamespace:
    """The network namespace that the calling thread is in when this object is created."""

    def __init__(self) -> None:
        self._file = Path("/proc/thread-self/ns/net").open("rb")  # noqa: SIM115  # see `close`
        self.path = f"/proc/{os.getpid()}/fd/{self._file.fileno()}"

    def close(self) -> None:
        self._file.close()

    def enter(self) -> None:
        """Move the calling thread here. The threads and processes that it starts are here, too."""
        _call("setns", self._file.fileno(), CLONE_NEWNET)

    @contextmanager
    def entered(self) -> Iterator[None]:
        """Move the calling thread here for the duration of a `with` block."""
        previous = NetworkNamespace()
        try:
            self.enter()
            yield
        finally:
            previous.enter()
            previous.close()


def is_permitted() -> bool:
    """Return whether this thread may leave its network namespace and come back."""
    current = NetworkNamespace()
    try:
        current.enter()
    except PermissionError:
        return False
    finally:
        current.close()
    return True


def find_program(name: str) -> str | None:
    """Return the path of an administrator's program, which is often not on a user's PATH."""
    return shutil.which(name, path=os.pathsep.join([*os.get_exec_path(), "/usr/sbin", "/sbin"]))


@contextmanager
def private_network(nodes: int) -> Iterator[dict[str, NetworkNamespace]]:
    """Yield the nodes' namespaces by address. Inside the block, the calling thread is in the clients' namespace.

    Raises:
        UsageError: The namespaces cannot be created.
    """
    if nodes > NODES_MAX:
        raise UsageError(f"network namespaces support at most {NODES_MAX} nodes, got {nodes}")
    if not is_permitted():
        raise UsageError(
            f"network namespaces need root or a user namespace; run this program under `{' '.join(UNSHARE)}`"
        )
    with ExitStack() as stack:
        home = NetworkNamespace()
        stack.callback(home.close)
        stack.callback(home.enter)
        hub, namespaces = _create(stack), {}
        _ip("link add name hub type bridge", f"address add {SUBNET}.254/24 dev hub", "link set dev hub up")
        for number in range(1, nodes + 1):
            namespaces[f"{SUBNET}.{number}"] = _create(stack)
            _ip(
                f"link add name eth0 type veth peer name n{number} netns {hub.path}",
                f"address add {SUBNET}.{number}/24 dev eth0",
                "link set dev eth0 up",
            )
            hub.enter()
            _ip(f"link set dev n{number} master hub up")
        yield namespaces


def _create(stack: ExitStack) -> NetworkNamespace:
    """Move the calling thread into a new namespace, which `stack` closes."""
    try:
        _call("unshare", CLONE_NEWNET)
    except OSError as error:
        raise UsageError(f"cannot create a network namespace: {error.strerror}; use the proxy instead") from error
    namespace = NetworkNamespace()
    stack.callback(namespace.close)
    _ip("link set dev lo up")
    return namespace


def _ip(*commands: str) -> None:
    program = find_program("ip")
    if program is None:
        raise UsageError("network namespaces need the program `ip`; install iproute2")
    script = "\n".join(commands)
    done = subprocess.run([program, "-batch", "-"], input=script, capture_output=True, text=True, check=False)  # noqa: S603
    if done.returncode:
        raise UsageError(f"cannot set up the network namespaces: {' '.join(done.stderr.split())}; use the proxy")


def _call(function: str, *arguments: int) -> None:
    if getattr(ctypes.CDLL(None, use_errno=True), function)(*arguments):
        raise OSError(ctypes.get_errno(), os.strerror(ctypes.get_errno()))
