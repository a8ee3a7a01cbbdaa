"""How a cluster comes up and goes down: folders, commands, the wait until all answer, and the end of all that was started."""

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
from .faults import ServerWorld
from .network import ServerNetwork
from .node import LiveNode, Server, stop_all
from .plans import nanoseconds
from .proxy import HOST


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
    """Servers that run and answer inside of the block. They end with it, and with this process, also by SIGKILL.

        with cluster(["./server", "--id", "{node}", "--port", "{port}", "--peers", "{peers}"]) as servers:
            print(servers.exercise(ask, "kv", faults="pause,kill,partition"))

    Args:
        command: starts a node in its folder; with placeholders (docs/servers.md). A function is asked once for that of each
            server, and may write files for it.
        nodes: how many; they are called n1, n2, ...
        ready: whether a server whose port is open can be used; what it raises means "not yet".
        leader: whether a server leads; with it, faults aim at the leader.
        folder: a new or empty one for their folders, their logs and the run. None takes a temporary one, which is kept if
            something went wrong.
        user: as whom they run where we are root, for servers that refuse to run as root.
        clocks: start them with libfaketime, where it is installed; faults of clocks need it.
        disks: put their folders on lazyfs, where it is installed; `power-loss` needs it.
        startup: seconds until all of them must answer.
        grace: seconds from SIGTERM to SIGKILL, and for which `leader` is waited.

    Raises:
        UsageError: a server cannot be started, ends, or does not answer.
    """
    if not sys.platform.startswith("linux"):
        raise UsageError("a cluster of servers needs Linux; elsewhere, run upheld in a container")
    if nodes < 1:
        raise UsageError(f"a cluster of {nodes} nodes; there must be one at least")
    nanoseconds("startup", startup)
    nanoseconds("grace", grace)
    user = user if os.geteuid() == 0 else ""
    root = _new_folder(folder, is_shared=bool(user))
    members: dict[str, LiveNode] = {}
    with ExitStack() as stack:
        network = ServerNetwork(members, Path.cwd())
        stack.callback(network.close)
        for name in (f"n{number}" for number in range(1, nodes + 1)):
            own, log, fill = root / name, root / f"{name}.log", partial(network.fill, name)
            server = Server(name=name, host=HOST, port=network.port(name), folder=own, log=log, fill=fill)
            node = members[name] = LiveNode(server, user, grace)
            own.mkdir()
            if clocks and libfaketime():
                node.clock = FakeClock(root / f"{name}.clock")
            if disks and not why_no_lazyfs():
                disk = lazy_disk(own, root / f"{name}.disk", patience_s=startup, is_shared=bool(user))
                node.lose_unsynced = stack.enter_context(disk)
        for node in members.values():
            node.command = _words(command(node.server) if callable(command) else command, node.server)
            _hand_over(node)
        stack.callback(stop_all, list(members.values()), kill=False)
        for node in members.values():
            node.start()
        leads = partial(_who_leads, leader, [node.server for node in members.values()], grace) if leader else None
        running = ServerCluster(ServerWorld(members, network, leads), root, ready, startup)
        running.wait()
        yield running
    if folder is None and not running.has_finding:
        shutil.rmtree(root, ignore_errors=True)


def _new_folder(named: Path | str | None, *, is_shared: bool) -> Path:
    if named is None:
        folder = Path(tempfile.mkdtemp(prefix="upheld-"))
        folder.chmod(0o711 if is_shared else 0o700)
        return folder
    folder = Path(named).absolute()
    if folder.exists() and (not folder.is_dir() or any(folder.iterdir())):
        raise UsageError(f"{named} is no empty folder, and servers must begin with nothing; name a new one")
    folder.mkdir(parents=True, exist_ok=True)
    return folder


def _words(command: str | Sequence[str], server: Server) -> list[str]:
    """With placeholders filled in. A server runs in its own folder, so files that lie here get their whole path."""
    try:
        words = shlex.split(command) if isinstance(command, str) else [str(word) for word in command]
    except ValueError as error:
        raise UsageError(f"the command {command!r} cannot be split into words: {error}") from error
    if not words:
        raise UsageError("the command is empty; say what starts a server, as in './server --port {port}'")

    def found(word: str) -> str:
        with suppress(OSError):  # too long for a name
            if {".", "/"} & set(word) and Path(word).is_file() and not (server.folder / word).exists():
                return str(Path(word).absolute())
        return word

    return [found(server.fill(word)) for word in words]


def _hand_over(node: LiveNode) -> None:
    """What was written for a server belongs to its user, and outlasts a loss of power."""
    for path in (node.server.folder, *node.server.folder.rglob("*")):
        if path.is_symlink():
            continue
        if node.user:
            try:
                shutil.chown(path, node.user)
            except LookupError:
                raise UsageError(f"there is no user {node.user!r} on this machine; name one that there is") from None
        if node.lose_unsynced and path.is_file():
            with path.open("rb") as file:
                os.fsync(file)


def _who_leads(leader: Callable[[Server], object], servers: Sequence[Server], patience_s: float) -> str:
    """The first that says so; "" where none does in time. Each is asked again and again, since there may be an election."""
    deadline = time.monotonic() + patience_s
    asked = {server: in_background(leader, server) for server in servers}
    while time.monotonic() < deadline:
        time.sleep(0.05)
        for server, answer in asked.items():
            if answer.done():
                if answer.exception() is None and answer.result():
                    return server.name
                asked[server] = in_background(leader, server)
    return ""
