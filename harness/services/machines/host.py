"""Gives each run of a service its fork server and folders, and applies crashes to the processes of its machines."""

from __future__ import annotations

import atexit
import os
import shutil
import sys
import tempfile
import threading
from collections.abc import Callable, Collection, Iterator, Mapping, Sequence
from contextlib import AbstractContextManager, contextmanager
from dataclasses import dataclass, field
from fnmatch import fnmatchcase
from pathlib import Path
from typing import Any, ClassVar, Final, TypeAlias

from ....histories.trace import UNSYNCED
from ....impl.node import Context
from ....specs.model import Model
from ...commands.containers import Project
from ...commands.description import ClusterDescription
from ...plan import Interpreter, Plan
from ...plan_listeners import report_folder
from ...programs.child import on_one_processor
from ...randomness import SeededRng
from ..description.definition import Service, cluster_of
from ..description.layout import Layout
from ..description.properties import UserProperty
from ..disks.damage import DAMAGED
from ..disks.prepared_folders import PreparedFolders
from ..observed import PrintedLine
from ..processes.handles import ForkServer
from ..versions import version_changes
from .admin import Admin
from .clients import ServiceClient, SuiteClient
from .handover import HandingNode
from .nodes import ServiceNode
from .observer import Observer
from .programs import Programs
from .run import ServiceRun
from .shared_values import SharingClient, SharingCommandClient
from .startup import CommandClient, CommandRun, SuiteCommandClient

if sys.platform == "linux":
    import resource

SERVERS_MAX: Final = 4
"""The number of fork servers that a thread keeps for later runs."""

_ServerKey: TypeAlias = tuple["ServiceHost", int]


class _ThreadState(threading.local):
    def __init__(self) -> None:
        self.servers: dict[_ServerKey, ForkServer] = {}
        self.is_sharing = False
        self.scripted: set[_ServerKey] = set()  # tests share these servers, and may change their inputs between runs
        self.run: ServiceRun[ServiceNode]


_STATE: Final = _ThreadState()


def current_run() -> ServiceRun[ServiceNode]:
    """Return the run whose events this thread is handling."""
    return _STATE.run


@dataclass(frozen=True, eq=False, kw_only=True)
class ServiceHost:
    """Implements `system.Host` and `campaigns.source.ExecutableHost`.

    Attributes:
        reference: The location, as `origin:NAME`, of an object with `start`, `connect`, `perform` and `definite`.
        warm_up: Runs a fixed plan with the given interpreter. A new fork server imports the libraries that it uses.
            If it is None, the server keeps doing so, which suits a single run.
        prepared_for: Returns the folders from which the nodes of a plan start, or None if they start empty.
        cancel: Whether an async client is cancelled after a timeout, and not replaced.
        model: The model, which says whose results are mere acknowledgements.
        is_strict: Whether results must have the form of a suite's client protocol.
        described: The service, if commands start its nodes.
        programs: The programs that those commands run.
        packages: The installed top-level packages that the warm-up imported.
        user_files: The stamp of each file of the user's when a machine first imported it.
        rot_files: The service's `rot_files`.
        properties: The functions of its `always` and `eventually`.
        has_shared: Whether it has the function `shared`.
        is_service: Always true; see `Variant.is_service`.
    """

    reference: str
    warm_up: Callable[[Interpreter], object] | None
    prepared_for: Callable[[Plan], PreparedFolders | None] = lambda _: None
    cancel: bool = True
    model: Model[Any] | None = None
    is_strict: bool = False
    described: Service | None = None
    programs: Programs = field(default_factory=Programs)
    packages: set[str] = field(default_factory=set)
    user_files: dict[Path, object] = field(default_factory=dict)
    rot_files: Collection[str] = ("*",)
    properties: Sequence[UserProperty] = ()
    has_shared: bool = False
    is_service: ClassVar[bool] = True

    def node(self, context: Context) -> ServiceNode:
        node = HandingNode if self.described else ServiceNode
        return node(context, current_run)

    def admin(self, context: Context) -> Admin:
        return Admin(context, current_run)

    def observer(self, context: Context) -> Observer:
        return Observer(context, current_run, self.properties, has_shared=self.has_shared)

    def client(self, context: Context) -> ServiceClient:
        client = SuiteClient if self.is_strict else ServiceClient
        if self.described:
            client = SuiteCommandClient if self.is_strict else CommandClient
        if self.has_shared:  # a suite refuses such a service
            client = SharingCommandClient if self.described else SharingClient
        return client(context, current_run, cancel=self.cancel, model=self.model)

    def describe_executables(self) -> dict[str, str]:
        return self.programs.executables.describe()

    def digest_own_executables(self) -> list[str]:
        return self.programs.executables.digest_own()

    def describe_code_changes(self, loaded_code: Mapping[str, str]) -> list[str]:
        return list(version_changes(loaded_code, self.here))

    @property
    def cluster(self) -> ClusterDescription | None:
        """The commands, or None if a function starts the nodes."""
        return cluster_of(self.described) if self.described else None

    @property
    def project(self) -> Project | None:
        return self.cluster.project if self.cluster else None

    @property
    def here(self) -> Path:
        """The folder of the file that describes the commands, or the working directory if there are none."""
        return self.cluster.here if self.cluster else Path()

    def close_server(self, python: Interpreter) -> None:
        """End the fork server, if it is running."""
        if server := _STATE.servers.pop(self._key(python), None):
            server.close()

    def prepare(self, python: Interpreter) -> None:
        """Start and warm up the fork server, unless it is running."""
        with self._server(python):
            pass

    @contextmanager
    def running(self, plan: Plan, now: Callable[[], int]) -> Iterator[None]:  # noqa: ARG002  # machines have clocks
        prepared = self.prepared_for(plan)
        with (
            self._server(plan.python or Interpreter()) as server,
            tempfile.TemporaryDirectory(dir=server.folder, ignore_cleanup_errors=True) as root,
        ):
            run = self._new_run(server, plan, Path(root).resolve(), prepared)
            report_folder(root)
            try:
                with _as_current(run):
                    yield
                    run.end_processes()
            finally:
                run.abandon_processes()

    def open(self, plan: Plan) -> OpenRun:
        """Begin a run that a script drives. The caller must close it."""
        python = plan.python or Interpreter()
        prepared = self.prepared_for(plan)
        with self._server(python) as server:
            run = self._new_run(server, plan, Path(tempfile.mkdtemp(dir=server.folder)), prepared)
        del _STATE.servers[self._key(python)]
        return OpenRun(run, self._key(python))

    def _key(self, python: Interpreter) -> _ServerKey:
        return self, python.hash_seed

    def _new_run(
        self, server: ForkServer, plan: Plan, root: Path, prepared: PreparedFolders | None
    ) -> ServiceRun[ServiceNode]:
        # A probe has no recovery phase, so the functions need not hold at its end.
        is_observed = self.properties and (plan.script or plan.phases.quiet_ns > plan.phases.heal_ns)
        output = list[PrintedLine]() if is_observed else None
        service = self.described
        if service is None or (cluster := cluster_of(service)) is None:
            return ServiceRun(self.reference, server, plan, root, output=output)
        layout = Layout(cluster, service.addresses, plan.node_ids)
        records = self.programs.describe_nodes(service, cluster, layout)
        return CommandRun(
            self.reference, server, plan, root, prepared, output, cluster=cluster, layout=layout, records=records
        )

    @contextmanager
    def _server(self, python: Interpreter) -> Iterator[ForkServer]:
        """Yield the fork server. After an exception, a request may be unfinished, so the server is ended."""
        servers, key = _STATE.servers, self._key(python)
        try:
            if key in servers and key in _STATE.scripted and servers[key].is_outdated():
                servers.pop(key).close()
            if key not in servers:
                if len(servers) == SERVERS_MAX:
                    servers.pop(next(iter(servers))).close()
                servers[key] = ForkServer(self.reference, python.hash_seed, self.project)
                if self.warm_up:
                    self.warm_up(python)
                    servers[key].end_warm_up()
                    self.packages.update(servers[key].packages)
            server = servers[key]
            yield server
            while server.user_files:
                self.user_files.setdefault(*server.user_files.popitem())
        except BaseException:
            if key in servers:
                servers.pop(key).close()
            raise

    def crash(self, node: str) -> None:
        if machine := _STATE.run.machines.get(node):
            machine.on_crash()

    def end_other_processes(self, node: str) -> None:
        """End the processes of all other machines without a crash, so that they are not restarted."""
        for name, machine in _STATE.run.machines.items():
            if name != node:
                machine.end_process()

    def pause(self, node: str, *, is_paused: bool) -> None:
        """Only record where the process stands. It runs only while it handles an event."""
        if is_paused and (machine := _STATE.run.machines.get(node)):
            machine.record_stacks("pause")

    def rot(self, node: str, rate: float, rng: SeededRng) -> bool:
        """Damage the files of a node that is down, except those of its description. Return whether it had any."""
        run = _STATE.run
        if (machine := run.machines.get(node)) is None:
            return False
        given = {os.path.normpath(name) for name in run.cluster.files} if isinstance(run, CommandRun) else set()

        def is_eligible(name: str) -> bool:
            return name not in given and any(fnmatchcase(name, pattern) for pattern in self.rot_files)

        texts = machine.folder.rot(is_eligible, rate, rng)
        kernel = machine.out.kernel
        if kernel.full:
            for text in texts:
                kernel.transport(node, UNSYNCED, text)
        if texts:
            kernel.note(node, DAMAGED, ())
        return bool(texts)

    def wipe(self, node: str) -> None:
        if machine := _STATE.run.machines.get(node):
            machine.folder.wipe()


class OpenRun:
    """A run that stays open between the steps of a script. It owns its fork server, so no other run can end that."""

    def __init__(self, run: ServiceRun[ServiceNode], key: _ServerKey) -> None:
        self._run = run
        self._key = key
        self.is_closed = False

    def stepping(self) -> AbstractContextManager[None]:
        """Return the context in which its nodes can handle events."""
        return _as_current(self._run)

    def close(self, *, keeps_server: bool = False) -> None:
        """End its processes between two steps.

        With `keeps_server` or within `sharing_servers`, leave the fork server to the next run.
        """
        has_room = self._key not in _STATE.servers and len(_STATE.servers) < SERVERS_MAX
        try:
            if (keeps_server or _STATE.is_sharing) and has_room and not self.is_closed:
                self._run.end_processes()
                shutil.rmtree(self._run.root, ignore_errors=True)
                _STATE.servers[self._key] = self._run.server
                _STATE.scripted.add(self._key)
                self.is_closed = True
        finally:
            self.abort()

    def abort(self) -> None:
        """End its processes and its fork server, even in the middle of a request."""
        if not self.is_closed:
            self._run.abandon_processes()
            self._run.server.close()
            self.is_closed = True


@contextmanager
def _as_current(run: ServiceRun[ServiceNode]) -> Iterator[None]:
    """Let the nodes find this run. Blocks nest if the condition for which a script waits uses another cluster."""
    outer = getattr(_STATE, "run", None)
    _STATE.run = run
    try:
        with on_one_processor():
            if sys.platform == "linux":
                os.sched_setaffinity(run.server.pid, os.sched_getaffinity(0))
                # The server may have started under another `--memory`.
                resource.prlimit(run.server.pid, resource.RLIMIT_DATA, resource.getrlimit(resource.RLIMIT_DATA))
            yield
    finally:
        if outer is None:
            del _STATE.run
        else:
            _STATE.run = outer


@contextmanager
def sharing_servers() -> Iterator[None]:
    """Let the runs in the block share fork servers. The outermost block ends those that it leaves idle."""
    was_sharing = _STATE.is_sharing
    earlier = set(_STATE.servers)
    _STATE.is_sharing = True
    try:
        yield
    finally:
        _STATE.is_sharing = was_sharing
        if not was_sharing:
            for key in _STATE.servers.keys() - earlier:
                _STATE.servers.pop(key).close()


@atexit.register
def close_servers() -> None:
    """End the fork servers of this thread."""
    while _STATE.servers:
        _STATE.servers.popitem()[1].close()
    _STATE.scripted.clear()
