"""Starts and stops a cluster: creates folders, expands commands, waits for readiness, and cleans up."""

from __future__ import annotations

import os
import shlex
import shutil
import sys
import tempfile
import time
from collections.abc import Callable, Iterator, Sequence
from contextlib import ExitStack, contextmanager, suppress
from functools import partial
from pathlib import Path

from ...histories.errors import UsageError
from .clients import in_background
from .clocks import FakeClock, libfaketime
from .cluster import ServerCluster
from .disks import lazy_disk, why_no_lazyfs
from .faults import FaultTargets
from .network import ServerNetwork
from .node import LiveNode, Server, stop_all
from .plans import nanoseconds
from .proxy import HOST

__all__ = ["cluster"]


@contextmanager
def cluster(
    command: str | Sequence[str] | Callable[[Server], str | Sequence[str]],
    *,
    nodes: int = 3,
    ready: Callable[[Server], object] | None = None,
    leader: Callable[[Server], object] | None = None,
    folder: Path | str | None = None,
    user: str = "",
    clocks: bool = False,
    disks: bool = False,
    startup: float = 30.0,
    grace: float = 2.0,
) -> Iterator[ServerCluster]:
    """Start a cluster of real servers for the duration of a `with` block.

    The servers are ready when the block begins. They stop when it ends, or when this process dies, even by SIGKILL.

        with cluster(["./server", "--id", "{node}", "--port", "{port}", "--peers", "{peers}"]) as servers:
            print(servers.exercise(ask, "kv", faults="pause,kill,partition"))

    Args:
        command: The command that starts a node in its folder, with placeholders (see docs/servers.md). A function is
            called once per server to return the command, and may write files for it.
        nodes: The number of servers. They are named n1, n2, ...
        ready: Returns whether a server with an open port is ready. An exception means "not yet".
        leader: Returns whether a server is the leader. If given, faults can target the leader.
        folder: A new or empty folder for the servers' data, their logs and the run. By default a temporary folder is
            used, which is deleted unless something went wrong.
        user: The user to run the servers as if this process is root, for servers that refuse to run as root.
        clocks: Whether to start the servers with libfaketime, if it is installed. Clock faults require this.
        disks: Whether to put the servers' folders on lazyfs, if it is installed. `power-loss` requires this.
        startup: Seconds to wait for all servers to be ready.
        grace: Seconds from SIGTERM to SIGKILL, and the time to wait for a leader.

    Raises:
        UsageError: A server cannot be started, exits, or does not become ready.
    """
    if not sys.platform.startswith("linux"):
        raise UsageError("a cluster of servers needs Linux; elsewhere, run upheld in a container")
    if nodes < 1:
        raise UsageError(f"a cluster needs at least one node, got {nodes} nodes")
    nanoseconds("startup", startup)
    nanoseconds("grace", grace)
    user = user if os.geteuid() == 0 else ""
    root = _new_folder(folder, is_shared=bool(user))
    members: dict[str, LiveNode] = {}
    with ExitStack() as stack:
        network = ServerNetwork(members, Path.cwd())
        stack.callback(network.close)
        for name in (f"n{number}" for number in range(1, nodes + 1)):
            node_folder, log, fill = root / name, root / f"{name}.log", partial(network.fill, name)
            server = Server(name=name, host=HOST, port=network.port(name), folder=node_folder, log=log, fill=fill)
            node = members[name] = LiveNode(server, user, grace)
            node_folder.mkdir()
            if clocks and libfaketime():
                node.clock = FakeClock(root / f"{name}.clock")
            if disks and not why_no_lazyfs():
                disk = lazy_disk(node_folder, root / f"{name}.disk", timeout_s=startup, is_shared=bool(user))
                node.lose_unsynced = stack.enter_context(disk)
        for node in members.values():
            node.command = _expand_command(command(node.server) if callable(command) else command, node.server)
            _chown_and_sync(node)
        stack.callback(stop_all, list(members.values()), kill=False)
        for node in members.values():
            node.start()
        find_leader = (
            partial(_find_leader, leader, [node.server for node in members.values()], grace) if leader else None
        )
        running = ServerCluster(FaultTargets(members, network, find_leader), root, ready, startup)
        running.wait()
        yield running
    if folder is None and not running.has_finding:
        shutil.rmtree(root, ignore_errors=True)


def _new_folder(requested: Path | str | None, *, is_shared: bool) -> Path:
    if requested is None:
        folder = Path(tempfile.mkdtemp(prefix="upheld-"))
        folder.chmod(0o711 if is_shared else 0o700)
        return folder
    folder = Path(requested).absolute()
    if folder.exists() and (not folder.is_dir() or any(folder.iterdir())):
        raise UsageError(f"{requested} is not an empty folder; servers must start without data, so use a new one")
    folder.mkdir(parents=True, exist_ok=True)
    return folder


def _expand_command(command: str | Sequence[str], server: Server) -> list[str]:
    """Split the command and expand its placeholders. Local files get absolute paths, since a server runs elsewhere."""
    try:
        words = shlex.split(command) if isinstance(command, str) else [str(word) for word in command]
    except ValueError as error:
        raise UsageError(f"the command {command!r} cannot be split into words: {error}") from error
    if not words:
        raise UsageError("the command is empty; pass a command that starts a server, such as './server --port {port}'")

    def make_absolute(word: str) -> str:
        with suppress(OSError):  # too long for a file name
            if {".", "/"} & set(word) and Path(word).is_file() and not (server.folder / word).exists():
                return str(Path(word).absolute())
        return word

    return [make_absolute(server.fill(word)) for word in words]


def _chown_and_sync(node: LiveNode) -> None:
    """Give the server's initial files to its user, and sync them so that they survive a power loss."""
    for path in (node.server.folder, *node.server.folder.rglob("*")):
        if path.is_symlink():
            continue
        if node.user:
            try:
                shutil.chown(path, node.user)
            except LookupError:
                raise UsageError(f"there is no user {node.user!r} on this machine; pass an existing user") from None
        if node.lose_unsynced and path.is_file():
            with path.open("rb") as file:
                os.fsync(file)


def _find_leader(leader: Callable[[Server], object], servers: Sequence[Server], timeout_s: float) -> str:
    """Return the first server that claims to lead, polling through any election, or "" on timeout."""
    deadline = time.monotonic() + timeout_s
    queries = {server: in_background(leader, server) for server in servers}
    while time.monotonic() < deadline:
        time.sleep(0.05)
        for server, query in queries.items():
            if query.done():
                if query.exception() is None and query.result():
                    return server.name
                queries[server] = in_background(leader, server)
    return ""
