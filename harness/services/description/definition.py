"""The user's description of a service. Names of models and faults are checked later, since that needs slow imports."""

from __future__ import annotations

import inspect
import json
import sys
from collections.abc import Callable, Collection, Mapping, Sequence
from dataclasses import KW_ONLY, dataclass, field, fields
from pathlib import Path
from typing import TYPE_CHECKING, Any, Final, Literal, NamedTuple, TypeAlias

from ....histories.errors import UsageError, no_such
from ....usercode.signatures import accepts_arguments, is_async_callable
from ...commands.addresses import parse_addresses
from ...commands.description import (
    OTHER_NODES,
    STAND_IN_COMMAND,
    ClusterDescription,
    Command,
    read_names,
    require_option,
)
from ...commands.node_names import format_choices, list_nodes, resolve_alias
from ...commands.server import Server, takes_server
from ...fault_names import split_faults
from ..machine import Machine, ServiceCall
lazy from ..observed import ObservedRun
lazy from .composed import CLUSTER_OPTIONS, describe_project

if TYPE_CHECKING:  # `dataclass` would resolve a lazy name that begins the type of a field
    from ....specs.model import Model
    from ...system import Workload

Check: TypeAlias = Callable[["ObservedRun"], object]

DEFAULT_FAULTS: Final = ("partition", "crash", "pause", "delay", "loss", "reset", "restart", "power-loss")

DEFAULT_ACTION: Final = "call"
"""The action of a service that has `always` or `eventually`, and neither a model nor `actions`."""

NODES_MAX: Final = 254
"""The number of addresses in the nodes' subnet."""

NODE_OPTIONS: Final = ("targets", "never_crash", "infrastructure")


class OptionChecks:
    """Whether this process validates services. A machine does not, because the simulator has checked the same options."""

    are_enabled = True


class BootedProject:
    """On a machine, the JSON of the compose project under test, or b"" if there is none. Elsewhere it is None."""

    content: bytes | None = None


@dataclass(frozen=True, eq=False)
class Service:
    """A service to test in the simulator. Assign it to a name at the top level of a module.

    For a server with a command line, use `Service.from_command`.

    Each function may be sync or async. A list of names may also be one string with commas.

    Most runs have 2 to 5 time scales of faults and operations, and 2 of recovery. An operation times out after 0.3 to 2
    of them, and a final read after 4. A measured time scale is at least one second, and at least four times the latency
    of an operation. Half of the operations cluster around the starts and ends of faults and a few shared moments, so
    they overlap on any scale. In a third of the runs, they come in bursts and arrive together, so that the handlers of
    a server overlap. In the style `turns`, four outages each outlast the time scale, and operations are timed by them.

    Before the first run, upheld measures how long the service takes to answer after its start, and after the restart of
    a node. The longer time is the time scale. This misses timeouts that delay no client, such as the expiry of a lease
    or a cache. The recovery deadline is 10 time scales after the faults end. If final reads or writes fail before it, the
    run is repeated with them at the deadline. A hang, such as a deadlock or an exhausted pool, is undecided by default,
    because a longer wait might end it.

    A run has two to four clients, each on its own machine. If `perform` raises an exception that is not `definite`, the
    outcome is unknown (`info`), and the client continues with the same connection. If `connect` raises one, the
    operation fails, and the client connects again for its next one. After a timeout, the outcome is unknown too. An
    async client is then cancelled and keeps its connection. A sync client is killed, which closes its connections, and
    starts again with a new session. In half of the runs, async clients are also cancelled in mid-request, and their
    next operation follows at once. This finds pools that reuse a connection with an unread reply.

    The key of a call is None for a single object, such as a counter or a lock. `cas` and `acquire` return whether they
    succeeded. If `delete` returns a boolean, that says whether the key existed. `txn` gets the steps of a transaction, and
    returns them with the values that it read. Errors that suggest a garbled reply, such as `ValueError`, are listed first
    below the verdict. Those lines also name exceptions in nodes and threads, nodes that served no final read, and runs in
    which no write succeeded after the faults.

    Attributes:
        start: Starts a node, also after a crash. It may block, or return and leave threads or tasks running.
        perform: Takes the result of `connect` and a call, performs the operation, and returns its result. Without it,
            the service has no clients, and needs `always`, `eventually` or an `invariant`.
        connect: Creates a client's connection or pool. Without it, `perform` receives the client's `Machine`.
        model: A model, or the name of a built-in one. Default: `kv`. There is no default for a service with `always` or
            `eventually`, or with an `invariant` and its own `actions` or `workload`. Without a model and a workload,
            each call has the key "x" or "y", and an argument that `perform` may ignore: with `always` or `eventually` a
            number that no other call has, and otherwise one from 1 to 9. With these functions, the first runs also
            have the keys "k1", "k2" and so on, each for one call and its rival.
        always: A function, or a list of them, that must hold for the finished run. It takes an `ObservedRun`, and fails
            by an assertion or by returning a false value other than None. It holds if it returns None or True. It runs
            on a machine of its own, one time scale after the last call, and may query the nodes.
        eventually: The same, but a function that fails is called again until the recovery deadline, which here counts
            from the last call. It may also return the lines of `run.printed`. These functions are called first.
        shared: Makes something that all calls with one key need, such as a token or an order, and returns a JSON value,
            which they get as `call.shared`. It has the arguments of `perform`, and runs at the start of the first call
            with that key, while the others wait. Its own `call.key` is a name that no other attempt has, such as "x-1".
            If it raises or times out, the call ends there, and the next one tries again. It needs `always` or `eventually`.
        invariant: Takes a node's `Machine`, and is violated if it raises or returns a false value other than None. It is called
            whenever all threads and tasks of the node wait, once `start` has returned or the node has received a
            connection or datagram. On a node outside `targets`, the checks also begin when it first holds. It must be sync
            and must change nothing. If it would wait, as for a lock that a thread holds, that call is skipped. A run
            does not count if a node skips its last call, and is undecided if it has skipped all calls for 2 time scales by then,
            or was never checked.
        must_finish: The actions whose calls must return or raise by the recovery deadline, or True for all. A later
            call has as long again. These calls have no shorter timeout, unless they are cancelled in mid-request.
            If the client has a timer pending at the deadline, such as a socket timeout, the call may wait for that.
        must_recover: Whether the service must serve reads and each kind of write by the recovery deadline, for every
            client. A call has failed to recover after five attempts on each node, or one more than there were pooled
            connections. So has a client that must be killed because a call after the faults misses the deadline, unless a
            node holds the request and the action may block (with a lock, a queue or no model). Without a model, any one
            action must succeed. With eventual consistency or a `workload`, failed final writes do not refute.
        consistency: A consistency model or isolation level. Default: linearizable, or strictly serializable. An isolation
            level needs the model `list-append` or `rw-register`.
        actions: The actions that `perform` supports. Default: get and put for `kv`, all of any other model, and "call"
            if there is none.
        initial: The initial value, if it is not the model's default. The model `bank` needs its balances.
        workload: Generates the operations and final reads, in place of the model's workload. It is an object such as
            `GetsAndPuts()`, whose `operations(stage, rng)` include reads at `stage.final_ns`.
        nodes: The number of nodes, which are named n1, n2, ... unless the keys of their commands name them.
        addresses: The node that owns each fixed address or host name in the program, as in
            `{"localhost:5001": "n1", "db2": "n2"}`. Every machine reaches the owner there.
        targets: The nodes that clients contact. Default: all.
        faults: The kinds or profiles of faults to inject. Each must have an effect in some run. To add to the default,
            write `[*DEFAULT_FAULTS, "torn"]`; only what you add must then have an effect.
        never_crash: The nodes that no fault crashes, such as an in-memory stand-in for a database.
        infrastructure: The nodes whose processes, disks and clocks get no fault, such as a database that you do not
            test. Their links to other machines can still fail.
        crashed_max: How many of the other nodes may be down at once: "all", or a "minority" (less than half).
        definite: The exceptions of `perform` which mean that the operation had no effect. A failed assertion
            refutes the service, unless it fails in a client and `AssertionError` or its subclass is listed here.
        cancel: Whether an async client is cancelled after a timeout and lives on. Otherwise it is killed.
        time_scale: The longest timeout that faults should outlast, in seconds. Default: measured.
        settings: JSON values for `Machine.settings`. `writes_max` limits how often a process may write to files or
            print without sending data. Its default is 100,000. `disk_mib_max` (1,024) limits a machine's files.
        hash_seed: The PYTHONHASHSEED of all machines, which matters because libraries iterate over sets of strings. A
            saved plan records it, and the versions of Python and of the imported libraries. A replay uses the seed, and
            warns if a version differs.
        runs: The default number of runs.
        split_writes: Whether a TCP write may arrive in two parts, as it may on a real network.
        rot_files: The files that the fault `rot` may damage, as patterns for their paths from a node's working
            directory, such as "data/*.log". A `*` also matches slashes. The `files` of a command are never damaged.

    Raises:
        UsageError: An argument is invalid.
    """

    start: Callable[[Machine], object] | ClusterDescription
    perform: Callable[[Any, ServiceCall], object] | None = None
    connect: Callable[[Machine], object] | None = None
    _: KW_ONLY
    model: Model[Any] | str | None = None
    invariant: Callable[[Machine], object] | None = None
    must_finish: Collection[str] | bool = False
    must_recover: bool = False
    consistency: str | None = None
    actions: Collection[str] = ()
    initial: Any = None
    workload: Workload | None = None
    nodes: int = 3
    targets: Collection[str] = ()
    faults: Collection[str] = DEFAULT_FAULTS
    never_crash: Collection[str] = ()
    crashed_max: Literal["minority", "all"] = "all"
    definite: Collection[type[BaseException]] | type[BaseException] = ()
    cancel: bool = True
    time_scale: float | None = None
    settings: Mapping[str, Any] = field(default_factory=dict)
    hash_seed: int = 0
    runs: int = 100
    split_writes: bool = True
    addresses: Mapping[str, str] = field(default_factory=dict)
    rot_files: Collection[str] = ("*",)
    infrastructure: Collection[str] = ()
    always: Check | Sequence[Check] = ()
    eventually: Check | Sequence[Check] = ()
    shared: Callable[..., object] | None = None

    def __post_init__(self) -> None:
        for name in ("actions", "targets", "faults", "never_crash", "infrastructure", "must_finish", "rot_files"):
            given = getattr(self, name)
            if name == "must_finish" and isinstance(given, bool):
                continue
            names = read_names(name, "a list of names", given)
            names = split_faults(names, DEFAULT_FAULTS) if name == "faults" else names
            if name in NODE_OPTIONS:
                names = [resolve_alias(each, given_names(self)) for each in names]
            object.__setattr__(self, name, tuple(sorted(set(names))))
        if isinstance(self.definite, type):
            object.__setattr__(self, "definite", (self.definite,))
        for name in ("always", "eventually"):
            given = () if getattr(self, name) is None else getattr(self, name)
            functions = [given] if callable(given) else given
            self._require(
                name, "a function of (run) without `yield`, or a list of them", _is_list_of(functions, _takes_one)
            )
            object.__setattr__(self, name, tuple(functions))
        self._fill_defaults()
        if not OptionChecks.are_enabled:
            return
        if not isinstance(self.start, ClusterDescription):
            self._require("start", "a function of (machine)", _takes(self.start, 1))
        self._check_client()
        self._check_shared()
        self._require("connect", "a function of (machine)", self.connect is None or _takes(self.connect, 1))
        is_invariant = self.invariant is None or (_takes(self.invariant, 1) and not is_async_callable(self.invariant))
        self._require("invariant", "a sync function of (machine)", is_invariant)
        self._require("initial", "omitted if there is no model", self.model is not None or self.initial is None)
        is_model = isinstance(self.model, str | None) or _has(self.model, "actions", "initial", "step")
        self._require("model", "a name, or an instance with `actions`, `initial` and `step`", is_model)
        self._require("consistency", "a name from `upheld list consistency`", isinstance(self.consistency, str | None))
        is_workload = self.workload is None or _has(self.workload, "operations")
        self._require("workload", "an instance with `operations(stage, rng)`", is_workload)
        self._require("actions", "omitted if there is a `workload`", self.workload is None or not self.actions)
        for name, low, high in (("nodes", 1, NODES_MAX), ("hash_seed", 0, 2**32 - 1), ("runs", 1, 10**9)):
            number = getattr(self, name)
            self._require(name, f"an integer from {low} to {high:,}", type(number) is int and low <= number <= high)
        self._check_nodes()
        is_relative = self.rot_files and not any(each.startswith(("/", "./")) for each in self.rot_files)
        self._require("rot_files", 'one or more patterns such as "data/*.log", without a leading / or ./', is_relative)
        self._require("crashed_max", '"minority" or "all"', str(self.crashed_max) in {"minority", "all"})
        self._require("definite", "a list of exception classes", _is_list_of(self.definite, _is_exception_class))
        for name in ("cancel", "must_recover", "split_writes"):
            self._require(name, "True or False", isinstance(getattr(self, name), bool))
        scale = self.time_scale
        is_scale = scale is None or (isinstance(scale, int | float) and 0.1 <= scale <= 86_400)
        self._require("time_scale", "a number of seconds from 0.1 to 86,400", is_scale)
        self._require("settings", "a dictionary of JSON values", _is_json_object(self.settings))
        for name in ("writes_max", "disk_mib_max"):
            limit = self.settings.get(name, 1)
            is_limit = type(limit) is int and limit > 0
            self._require("settings", f"a dictionary whose `{name}` is a positive integer", is_limit)
        self._require("initial", "a JSON value", _is_json_object({"": self.initial}))

    def _fill_defaults(self) -> None:
        """Set the model and the actions, which depend on what else there is to check."""
        if self.model is not None or self.perform is None:
            return
        has_own_calls = bool(self.actions or self.workload)
        if self.consistency or not (self.always or self.eventually or (self.invariant and has_own_calls)):
            object.__setattr__(self, "model", "kv")
        elif not has_own_calls:
            object.__setattr__(self, "actions", (DEFAULT_ACTION,))

    def _check_nodes(self) -> None:
        nodes = node_names(self)
        expected = f"names {format_choices(nodes)}"
        for name in NODE_OPTIONS:
            self._require(name, expected, set(getattr(self, name)).issubset(nodes))
        if (cluster := cluster_of(self)) and not isinstance(executables := cluster.as_executable, bool):
            require_option("as_executable", expected, executables, set(executables).issubset(nodes))
        parse_addresses(self.addresses, nodes)

    def _check_client(self) -> None:
        if self.perform is None:
            if not (self.always or self.eventually or self.invariant):
                raise UsageError("Service: give a client function, or else `always` or `eventually`")
            for name in ("connect", "model", "consistency", "actions", "workload", "must_finish", "must_recover"):
                self._require(name, "omitted if there is no client function", not getattr(self, name))
        elif isinstance(self.start, ClusterDescription):
            takes_server(self.perform)
        else:
            self._require("perform", "a function of (client, call)", _takes(self.perform, 2))

    def _check_shared(self) -> None:
        if self.shared is None:
            return
        is_used = self.perform and (self.always or self.eventually)
        self._require("shared", "omitted unless there is a client function, and `always` or `eventually`", is_used)
        counts = (1, 2) if isinstance(self.start, ClusterDescription) else (2,)
        has_arguments = any(_takes(self.shared, each) for each in counts)
        is_alike = has_arguments and is_async_callable(self.shared) == is_async_callable(self.perform)
        self._require("shared", "a function with the arguments of the client function, and async if that is", is_alike)

    @classmethod
    def from_command(
        cls,
        command: Command | Mapping[str, Command | Callable[..., object]],
        ask: Callable[..., Any] | None = None,
        *,
        ready: Callable[[Server], object] | None = None,
        setup: Callable[[Any], object] | None = None,
        leader: Callable[[Server], object] | None = None,
        files: Mapping[str, str] | None = None,
        port: int | Sequence[int] | None = None,
        in_order: bool = False,
        as_executable: Collection[str] | bool = False,
        prepare_once: bool = False,
        **options: Any,
    ) -> Service:
        """Describe a service by its command line and a client, for the simulator and for `upheld live`.

            SERVICE = Service.from_command("python node.py {port} {peers}", ask, actions="get,put")

        With `ready`, `setup`, `in_order` or `prepare_once`, faults and clients wait until the cluster is ready.

        Args:
            command: The command that starts a node, with the placeholders of `upheld.cluster`. The simulator runs
                `python FILE.py`, `python -m MODULE`, `go run PACKAGE` and x86-64 Linux executables. Paths are relative
                to the calling file. A dictionary gives one for each node, and under "*" one for all others. Its keys
                name the nodes, as in `{"db": ..., "api": ...}`, and `n1` also means the first. A function in place of a
                command stands in for an outside HTTP service, which is `infrastructure`, and by default no target.
            ask: `ask(call, server)` performs one operation without retries, and returns its result. Omit it if the
                service has no clients.
            ready: Returns whether a server with an open port is ready. An exception means "not yet".
            setup: Called with the servers once all ports are open, and before `ready`.
            leader: Returns whether a server is the leader. If given, faults can target the leader.
            files: The text of each file that a node finds in its folder at the first start. It may have placeholders.
            port: The port for clients, if the program does not take `{port}`: a list with a port of localhost for each
                node, or one number for nodes that have their own addresses.
            in_order: Whether each node first starts when the port of the one before it is open.
            as_executable: The nodes whose `python` the simulator runs like any other executable, or True for all. They
                can then use `fork`, TLS and C libraries that do their own I/O. They are slower, and their failures name
                no source line.
            prepare_once: Whether the simulator forms the cluster and calls `setup` only once, and starts every run from
                a copy of the nodes' folders. Use it if the first start is slow, as for a database.
            **options: The keyword arguments of `Service`. As in `upheld live`, `actions` defaults to all those of the
                model, and `TimeoutError` is never definite. `ConnectionRefusedError` is, if the call has sent no bytes.

        Raises:
            UsageError: An argument is invalid.
        """
        known = [each.name for each in fields(cls) if each.kw_only]
        if unknown := options.keys() - known:
            raise no_such("option", min(unknown), known, of="Service.from_command")
        caller = sys._getframe(1).f_globals.get("__file__", "<stdin>")  # noqa: SLF001  # no public equivalent
        commands = command if isinstance(command, Mapping) else {OTHER_NODES: command}
        cluster = ClusterDescription(
            commands={node: STAND_IN_COMMAND if callable(each) else each for node, each in commands.items()},
            stand_ins={node: each for node, each in commands.items() if callable(each)},
            file=Path(caller).resolve(),
            files=files or {},
            port=port,
            in_order=in_order,
            ready=ready,
            setup=setup,
            leader=leader,
            as_executable=as_executable,
            prepare_once=prepare_once,
        )
        count = options.setdefault("nodes", cluster.default_nodes)
        if cluster.stand_ins and isinstance(count, int):
            others = read_names("infrastructure", "a list of names", options.get("infrastructure", ()))
            options["infrastructure"] = [*others, *cluster.stand_ins]  # a crash would erase their state
            if ask is not None:
                programs = [node for node in list_nodes(count, cluster.names) if node not in cluster.stand_ins]
                options.setdefault("targets", programs)
        return cls(cluster, ask, **options)

    @classmethod
    def from_compose(
        cls,
        file: str | Path | Sequence[str | Path],
        ask: Callable[..., Any] | None = None,
        *,
        images: Mapping[str, str] | None = None,
        replace: Mapping[str, object] | None = None,
        jobs: Collection[str] = (),
        **options: Any,
    ) -> Service:
        """Describe a service by its compose file and a client. No container runs: the programs are the local ones.

            SERVICE = Service.from_compose("compose.yaml", place_order, targets="api", eventually=orders_are_visible)

        Args:
            file: The compose file, or a list of files to merge, relative to the calling file.
            ask: The client, as for `from_command`. `server.host` is a service's name, and `server.port` its first port.
            images: The local program that runs in place of an image, as in `{"quay.io/coreos/etcd": "etcd"}`.
            replace: For the name of a service, a command to run in its place, a dictionary of compose's keys to merge
                into it, a function that stands in for it, or None to leave it out. A function may also have the host
                name of an outside service.
            jobs: The services that run once and exit, such as migrations. Those that another service awaits with
                `service_completed_successfully` need not be named.
            **options: `ready`, `setup`, `leader`, `as_executable` and `prepare_once` as for `from_command`, and the
                keyword arguments of `Service`. A client needs `targets`. `infrastructure` defaults to the images
                `postgres` and `redis`, unless there are no others. It always has the jobs and the stand-ins.

        Raises:
            UsageError: An argument is invalid, or a service cannot run.
        """
        caller = Path(sys._getframe(1).f_globals.get("__file__", "<stdin>")).resolve()  # noqa: SLF001  # as above
        known = [*CLUSTER_OPTIONS, *(each.name for each in fields(cls) if each.kw_only and each.name != "nodes")]
        if unknown := options.keys() - known:
            raise no_such("option", min(unknown), known, of="Service.from_compose")
        cluster, options = describe_project(
            caller,
            file,
            images=images or {},
            replace=replace or {},
            jobs=jobs,
            options=options,
            booted=BootedProject.content,
        )
        if ask is not None and not options.get("targets") and OptionChecks.are_enabled:
            names = ", ".join(name for name in cluster.commands if name not in cluster.jobs)
            raise UsageError(f"Service: a client needs `targets`, the services that it contacts; there are {names}")
        return cls(cluster, ask, **options)

    def _require(self, name: str, expected: str, is_valid: object) -> None:
        require_option(name, expected, getattr(self, name), is_valid)


def cluster_of(service: Service) -> ClusterDescription | None:
    """Return the commands of a service, or None if a function starts its nodes."""
    return service.start if isinstance(service.start, ClusterDescription) else None


def given_names(service: Service) -> tuple[str, ...]:
    """Return the names that the user gave to the first nodes of a service."""
    cluster = cluster_of(service)
    return cluster.names if cluster else ()


def node_names(service: Service) -> list[str]:
    """Return the nodes of a service, unless a run has another size."""
    return list_nodes(service.nodes, given_names(service))


def definite_errors(service: Service) -> tuple[type[BaseException], ...]:
    """Return the exceptions which mean that an operation had no effect."""
    assert not isinstance(service.definite, type), "the constructor makes it a collection"
    return tuple(service.definite)


def is_async(service: Service) -> bool:
    """Return whether the service's clients need an event loop."""
    return is_async_callable(service.perform) or is_async_callable(service.connect)


def kills_clients(service: Service) -> bool:
    """Return whether a client is killed and replaced when its operation times out."""
    return not (service.cancel and is_async(service))


def must_finish(service: Service, action: str) -> bool:
    """Return whether the service requires calls of this action to finish."""
    required = service.must_finish
    return required if isinstance(required, bool) else action in required or "all" in required


class Role(NamedTuple):
    """Whether clients contact a node, and whether faults may crash it."""

    is_target: bool
    may_crash: bool


def role_of(service: Service, node: str) -> Role:
    """Return the role that the options of a service give to a node."""
    is_target = node in service.targets if service.targets else service.perform is not None
    may_crash = node not in service.never_crash and node not in service.infrastructure
    return Role(is_target=is_target, may_crash=may_crash)


def crashable_among(service: Service, nodes: Sequence[str]) -> list[str]:
    """Return those of a run's nodes that faults may crash."""
    return [node for node in nodes if role_of(service, node).may_crash]


def without_jobs(service: Service, nodes: Sequence[str]) -> tuple[str, ...]:
    """Return those of a run's nodes that a fault can affect. A job has ended before the faults begin."""
    cluster = cluster_of(service)
    jobs = cluster.jobs if cluster else ()
    return tuple(node for node in nodes if node not in jobs) or tuple(nodes)


def targets_among(service: Service, nodes: Sequence[str]) -> tuple[str, ...]:
    """Return those of a run's nodes that clients contact."""
    if missing := sorted(set(service.targets).difference(nodes)):
        raise UsageError(f"the service's `targets` include {missing[0]}, which does not exist; use more nodes")
    return tuple(service.targets or nodes)


def minority_size(nodes: int) -> int:
    """Return the size of the largest minority of so many nodes, or 1 if there are fewer than three."""
    return max(1, (nodes - 1) // 2)


def _is_list_of(values: object, is_valid: Callable[[object], bool]) -> bool:
    return isinstance(values, Collection) and all(map(is_valid, values))


def _is_exception_class(value: object) -> bool:
    return isinstance(value, type) and issubclass(value, BaseException)


def _has(value: object, *names: str) -> bool:
    return not isinstance(value, type) and all(hasattr(value, name) for name in names)


def _takes_one(function: object) -> bool:
    return _takes(function, 1)


def _takes(function: Any, arguments: int) -> bool:
    is_generator = inspect.isgeneratorfunction(function) or inspect.isasyncgenfunction(function)
    return not is_generator and accepts_arguments(function, arguments, follow_wrapped=False, if_unknown=True)


def _is_json_object(value: Any) -> bool:
    try:
        json.dumps({**value}, allow_nan=False)
    except TypeError, ValueError:
        return False
    return all(isinstance(key, str) for key in value)
