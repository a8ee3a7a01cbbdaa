"""Starts and stops a cluster: creates folders, expands commands, waits for readiness, and cleans up."""

from __future__ import annotations

import os
import shutil
import sys
import tempfile
import time
from collections.abc import Callable, Iterator, Mapping, Sequence
from contextlib import ExitStack, closing, contextmanager, suppress
from functools import partial
from pathlib import Path
from typing import Final

from ...histories.errors import UsageError
from ...histories.io.sinks import mask_file
from ...histories.masking import current_masker
from ...histories.open_operation import describe_exception
from ...histories.secret_values import note_command
from ...histories.sizes import parse_size
from ...impl.node import SECOND
from ..commands.calls import UserCalls
from ..commands.description import CommandLine
from ..commands.node_names import check_names, list_nodes
from ..commands.placeholders import split_command, with_absolute_paths
from ..commands.server import Server
from ..platform_support import Feature, require_platform
from .clocks import FakeClock, libfaketime
from .cluster import ServerCluster
from .custom_faults import FaultFunction
from .disks import lazy_disk, why_no_lazyfs
from .faults import FaultTargets
from .node import LiveNode, stop_all
from .placement import Prefix, place_locally, place_remotely
from .plans import nanoseconds
from .power_loss import NativeDisk, why_unsuitable
from .remote import SSH, Attachment, RemoteHost

__all__ = ["cluster"]

DEFAULT_MEMORY: Final = "4G"


@contextmanager
def cluster(
    command: str | Sequence[str] | Callable[[Server], str | Sequence[str]] = "",
    *,
    nodes: int | None = None,
    ready: Callable[[Server], object] | None = None,
    leader: Callable[[Server], object] | None = None,
    setup: Callable[[ServerCluster], object] | None = None,
    folder: Path | str | None = None,
    user: str = "",
    clocks: bool = False,
    disks: bool = False,
    startup: float | str = 30.0,
    grace: float | str = 2.0,
    custom_faults: Sequence[FaultFunction] = (),
    files: str = "*",
    network: str = "proxy",
    port: int | Sequence[int] | None = None,
    hosts: Sequence[str] = (),
    via: Prefix | None = None,
    attach: str = "",
    data: str = "",
    log: str = "",
    memory: str | None = None,
    in_order: bool = False,
    addresses: Mapping[str, str] | None = None,
    names: Sequence[str] = (),
) -> Iterator[ServerCluster]:
    """Start a cluster of real servers for the duration of a `with` block.

    The servers are ready when the block begins. They stop when it ends, or when this process dies, even by SIGKILL.

        with cluster(["./server", "--id", "{node}", "--port", "{port}", "--peers", "{peers}"]) as servers:
            print(servers.exercise(ask, "kv", faults="pause,kill,partition"))

    Args:
        command: The command that starts a node in its folder, with placeholders (see docs/servers.md). A function is
            called once per server to return the command, and may write files for it.
        nodes: The number of servers. They are named n1, n2, ... Default: 3, or one for each of the `hosts`.
        ready: Returns whether a server with an open port is ready. An exception means "not yet".
        leader: Returns whether a server is the leader. If given, faults can target the leader.
        setup: Called with the cluster once all ports are open, and before `ready`.
        folder: A new or empty folder for the servers' data (`n1/`), their logs (`n1.log`), `plan.json` and
            `history.jsonl`. By default a temporary folder is used, which is deleted unless something went wrong.
        user: The user to run the servers as if this process is root, for servers that refuse to run as root. It needs
            access to the folder.
        clocks: Whether to start the servers with libfaketime, if it is installed. Clock faults require this.
        disks: Whether to prepare the servers' folders for `power-loss`. They are put on lazyfs, if it is installed.
        startup: Seconds to wait for all servers to be ready, and for `setup` or a custom fault to return.
        grace: Seconds from SIGTERM to SIGKILL, and the time to wait for a leader.
        custom_faults: Your own fault functions, which plans can then refer to by name.
        files: The pattern of the paths in a node's folder that file faults may damage, such as `*.wal`.
        network: `proxy` for loopback ports, or `namespaces` for a network namespace and an address for each node.
        port: The port on which each node listens for clients, if it has its own address. On loopback, a list with the
            fixed port of each node.
        hosts: The hosts of the nodes, each as `host` or `host:port`, if they do not run on this machine. Clients and
            other nodes reach each server at this name or address.
        via: The command that opens a shell on `{host}` when `sh` is appended, or a function that returns it for a
            host. Default: ssh.
        attach: A shell command that prints the process IDs of a server that already runs on a host. `command` is then
            only used to start it again after a fault, and it is left running.
        data: The folder of an attached server on its host. File faults require this.
        log: The log file of an attached server on its host.
        memory: The memory limit of each server that upheld starts, such as `500M`. Default: `4G`.
        in_order: Whether each node first starts when the port of the one before it is open.
        addresses: The fixed ports at which nodes reach each other, as in `{"localhost:5001": "n1"}`. They must be free.
            Their traffic does not pass the proxy, so network faults are not injected.
        names: Names for the first servers, in place of n1, n2, ...

    Raises:
        UsageError: A server cannot be started, exits, or does not become ready, or this system is not Linux.

    The command:
        It is a list of arguments, or a string that is split like a shell command. An argument that names a file in the
        current directory is made absolute. `{{port}}` is the literal text `{port}`; JSON and `${name}` need no escaping.
        Daemons that it starts belong to the node. A container does not, so reach that through `hosts` and `via`.

    The memory limit:
        It applies to the sum of the anonymous resident memory of a server's processes, which is measured a few times
        per second. Reserved addresses, mapped files and shared memory do not count, and a page that forked processes
        share counts for each. A server that exceeds the limit is killed, and stays down for the rest of the run.

    Your functions:
        The client, `ready`, `leader`, `setup` and fault functions may all be async, and share one event loop. If
        `setup` needs ready servers, call `servers.wait()` in it first. With `leader`, a fault can name the node
        "leader". `upheld live` sets `clocks` and `disks` if a fault needs them.

    Custom faults:
        A custom fault is drawn like any other, and the history records its start and end under the function's name. It
        does not count if its start raises, takes longer than `startup`, or yields or returns False. A fault that is
        scheduled for several nodes may return False for some, but must raise for none. If its end raises, the verdict
        cannot be upheld. Once it has started, any server may exit. Other faults wait while the function runs, and
        upheld cannot end the fault if it is killed.

    Namespaces and hosts:
        Inside the `with` block of a cluster with namespaces, the calling thread and what it starts reach the nodes and
        nothing else. Threads that were started earlier, such as those of a connection pool, cannot reach them. If the
        nodes have their own addresses, the placeholders name them directly, without a proxy.

        With namespaces, node N has the address 10.77.0.N, for up to 253 nodes, and a bridge in one more namespace joins
        them. The nodes share the machine's file system and host name. The kernel removes the namespaces when this
        process ends, even by SIGKILL. `via` must pass standard input on, and may also contain `{node}` and `{number}`.
        The default uses your ssh configuration, without prompts. `attach` includes the descendants of the processes.
        The start command and `server.run` run in `data`, and what is added to `log` during the run is saved.
    """
    require_platform(Feature.SERVERS)
    hosts = hosts.split(",") if isinstance(hosts, str) else hosts
    nodes = len(hosts) or 3 if nodes is None else nodes
    if nodes < 1 or nodes != (len(hosts) or nodes):
        raise UsageError(f"a cluster needs at least one node, and one host for each if any; got {nodes} nodes")
    check_names(names)
    all_names = list_nodes(nodes, names)
    _reject_unused(not hosts, "without `hosts`", via=via is not None, attach=attach)
    _reject_unused(bool(hosts), "with `hosts`", user=user, network=network != "proxy", addresses=addresses)
    _reject_unused(not attach, "without `attach`", data=data, log=log)
    _reject_unused(bool(attach), "with `attach`", memory=memory)
    memory_max = None if attach else parse_size(DEFAULT_MEMORY if memory is None else str(memory), "memory")
    startup, grace = nanoseconds("startup", startup) / SECOND, nanoseconds("grace", grace) / SECOND
    user = user if sys.platform == "linux" and os.geteuid() == 0 else ""
    root = _new_folder(folder, is_shared=bool(user))
    members: dict[str, LiveNode] = {}
    if not callable(command):
        note_command(command)
    with ExitStack() as stack:
        stack.callback(_hide_secrets, root)  # last, when nothing writes any more
        if hosts:
            if isinstance(port, Sequence):
                raise UsageError("with `hosts`, `port` is one number; write each host as `host:port`")
            attachment, via = Attachment(attach, data, log) if attach else None, SSH if via is None else via
            links, places = place_remotely(
                stack,
                members,
                root,
                names=all_names,
                hosts=hosts,
                via=via,
                port=port,
                attachment=attachment,
                grace_s=grace,
            )
        else:
            links, places = place_locally(
                stack, members, root, names=all_names, network=network, port=port, fixed=addresses or {}
            )
        for name, place in places.items():
            server = Server(
                name=name,
                host=links.host(name),
                port=links.port(name),
                folder=root / name,
                log=root / f"{name}.log",
                fill=partial(links.fill, name),
                run=place.run,
            )
            node = members[name] = LiveNode(server, place, user, grace, memory_max=memory_max)
            server.folder.mkdir()
            if clocks and not hosts and libfaketime():
                node.clock = FakeClock(root / f"{name}.clock")
            if disks and not hosts and not why_no_lazyfs():
                disk = lazy_disk(server.folder, root / f"{name}.disk", timeout_s=startup, is_shared=bool(user))
                node.lose_unsynced = stack.enter_context(disk)
            elif disks and not hosts and not why_unsuitable(root):
                node.lose_unsynced = stack.enter_context(closing(NativeDisk(server.folder))).lose_unsynced
        calls = UserCalls()
        stack.callback(calls.close)
        servers = [node.server for node in members.values()]
        targets = FaultTargets(
            nodes=members,
            network=links,
            calls=calls,
            timeout_s=startup,
            leader=partial(_find_leader, calls, leader, servers, grace) if leader else None,
            files=files,
            is_attached=bool(attach),
        )
        for function in custom_faults:
            targets.register(function)
        for node in members.values():
            _prepare(node, command(node.server) if callable(command) else command)
        if not hosts:  # another host stops its own server
            stack.callback(stop_all, list(members.values()), kill=False)
        running = ServerCluster(targets, root, ready)
        for node in members.values():
            node.start()
            if in_order:
                running.wait(ready=False, nodes=[node.server.name])
        if setup is not None:
            _set_up(setup, running, calls, startup)
        running.wait()
        yield running
    if folder is None and not running.has_finding:
        shutil.rmtree(root, ignore_errors=True)


def _hide_secrets(root: Path) -> None:
    """Mask the files that grew during the run. The servers write their logs, and the checker needs the real history."""
    masker = current_masker()
    with suppress(OSError):  # the verdict matters more
        mask_file(root / "history.jsonl", masker.mask)
        for log in root.glob("*.log"):
            mask_file(log, masker.redact)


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


def _reject_unused(applies: bool, circumstance: str, **arguments: object) -> None:  # noqa: FBT001
    for name, value in arguments.items():
        if applies and value:
            raise UsageError(f"`{name}` cannot be used {circumstance}; see docs/servers.md")


def _set_up(
    setup: Callable[[ServerCluster], object], running: ServerCluster, calls: UserCalls, timeout_s: float
) -> None:
    running.wait(ready=False)
    try:
        calls.call_within(setup, running, timeout_s=timeout_s)
    except UsageError:
        raise
    except Exception as error:
        raise UsageError(
            f"`setup` raised {describe_exception(error)}; if it needs the servers to be ready, call `servers.wait()` "
            f"in it first. Their logs are in {running.folder}"
        ) from error


def _prepare(node: LiveNode, command: str | Sequence[str] | CommandLine) -> None:
    """Set the node's command, and put its initial files in place or attach to its server."""
    server, host = node.server, node.host
    if isinstance(command, CommandLine):  # its placeholders and paths are already expanded
        node.environment, node.command = command
    else:
        node.command = [server.fill(word) for word in split_command(command)]
        if not isinstance(host, RemoteHost):
            node.command = with_absolute_paths(node.command, Path.cwd(), server.folder)
    node.given_files = frozenset(f"./{path.relative_to(server.folder)}" for path in server.folder.rglob("*"))
    if isinstance(host, RemoteHost) and host.attachment:
        node.processes = host.attach(node.command)
    elif not node.command:
        raise UsageError("the command is empty; pass a command that starts a server, such as './server --port {port}'")
    elif isinstance(host, RemoteHost):
        host.upload(server.folder)
    else:
        _chown_and_sync(node)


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


def _find_leader(
    calls: UserCalls, leader: Callable[[Server], object], servers: Sequence[Server], timeout_s: float
) -> str:
    """Return the first server that claims to lead, polling through any election, or "" on timeout."""
    deadline = time.monotonic() + timeout_s
    queries = {server: calls.start(leader, server, timeout_s=timeout_s) for server in servers}
    while time.monotonic() < deadline:
        time.sleep(0.05)
        for server, query in queries.items():
            if query.done():
                if query.exception() is None and query.result():
                    return server.name
                queries[server] = calls.start(leader, server, timeout_s=timeout_s)
    return ""
