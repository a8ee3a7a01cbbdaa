"""`upheld live`: starts real servers or attaches to them, injects faults, and checks the client history.

With `--json`, it prints a verdict object with `plan`. Its `evidence` has `faults` (counts), `nodes_hit` (by kind of
fault), `left_out` (why a kind was unavailable), `out_of_memory` (nodes), `lost_writes` (a count, if any), and
`injected`. That lists each `fault` with:

- `begin_ns`, `end_ns`, `fired` (whether it had an effect) and `detail` (such as dropped packets);
- `follows_write`: whether an acknowledged write triggered it;
- for a power loss, `was_all_synced` (there was nothing to lose), `lost_files` (whose unsynced data was discarded) and
  `kept_files` (whose possibly unsynced changes could not be undone).

It also prints the `folder`, `history` and `replay` of the saved run. With `--runs` above 1, or if stopped before any
verdict, it prints a list of `runs` instead, each with its `seed`.
"""

from __future__ import annotations

import json
from dataclasses import asdict, dataclass
from functools import partial
from pathlib import Path
from typing import Annotated, Any, Final
lazy from collections.abc import Callable, Collection, Mapping

lazy from rich.console import Group, RenderableType
lazy from rich.text import Text

from ..histories.acceptance import gaps_of
from ..histories.errors import UsageError
from .options import json_value
from .output import Output, one_of
from .parameters import Argument, Option
from .real_time_runs import RunReport, run_seeds
from .shared_options import SharedOptions, Use, takes_shared_options
from .status import Status
lazy from ..checkers.assessment import Question
lazy from ..checkers.verdict import describe
lazy from ..claims.services.finding import default_service, service_names
lazy from ..harness.modules import resolve_model
lazy from ..harness.platform_support import Feature, require_platform
lazy from ..harness.servers.custom_faults import fault_name
lazy from ..harness.servers.described import load_described
lazy from ..harness.servers.faults import FAULTS_BY_NAME
lazy from ..harness.servers.generation import fault_names
lazy from ..harness.servers.plans import SYSTEM
lazy from ..harness.servers.world import ClusterConfig, ServersResult, run_on_new_cluster
lazy from ..histories.text import counted
lazy from ..reports.summaries import run_argument, short_replay
lazy from ..reports.text import command_line
lazy from ..reports.verdicts import render_verdict
lazy from ..usercode.loading import load_module, load_object, split_source
lazy from ..usercode.locations import relative_word
lazy from ..usercode.stopping import RunControl

SESSIONS: Final = ("process", "client")


@dataclass(frozen=True, kw_only=True)
class ClusterOptions:
    """The options that start the servers and clients."""

    start: Annotated[
        str,
        Option(
            metavar="COMMAND",
            help="Command that starts one node. Placeholders: {node}, {host}, {port}, {peers}, {folder}, ...",
        ),
    ] = ""
    client: Annotated[
        str, Option(metavar="FUNCTION", help="Function that performs one operation: file.py:ask(call, server).")
    ] = ""
    nodes: Annotated[int | None, Option(min=1, help="Number of servers. Default: 3, or one per host.")] = None
    ready: Annotated[str | None, Option(metavar="FUNCTION", help="Readiness check: file.py:ready(server).")] = None
    leader: Annotated[str | None, Option(metavar="FUNCTION", help="Leadership check: file.py:leads(server).")] = None
    definite: Annotated[
        list[str] | None,
        Option(metavar="CLASS", help="Exception that means an operation had no effect: file.py:Refused."),
    ] = None
    user: Annotated[str | None, Option(metavar="NAME", help="User to run the servers as, if you are root.")] = None
    startup: Annotated[float, Option(unit="s", help="Time to wait for all servers to be ready.")] = 30
    grace: Annotated[float, Option(unit="s", help="Time from SIGTERM to SIGKILL.")] = 2
    setup: Annotated[
        str | None,
        Option(metavar="FUNCTION", help="Runs once all ports are open, before --ready: file.py:setup(servers)."),
    ] = None
    files: Annotated[str, Option(metavar="GLOB", help="Files that truncate and bit-flip may damage.")] = "*"
    network: Annotated[
        str,
        Option(
            metavar="KIND",
            help="proxy (loopback ports) or namespaces (an address for each node; needs root or unshare).",
        ),
    ] = "proxy"
    port: Annotated[int | None, Option(metavar="N", help="Client port of each node, with namespaces or hosts.")] = None
    hosts: Annotated[str | None, Option(metavar="A,B", help="Hosts of the nodes, each as HOST or HOST:PORT.")] = None
    via: Annotated[
        str | None, Option(metavar="COMMAND", help="Prefix that runs a command on a host. Default: ssh {host}.")
    ] = None
    attach: Annotated[
        str | None, Option(metavar="COMMAND", help="Use running servers. The command prints a server's process IDs.")
    ] = None
    data: Annotated[str | None, Option(metavar="PATH", help="Folder of an attached server, for file faults.")] = None
    log: Annotated[str | None, Option(metavar="PATH", help="Log file of an attached server.")] = None
    memory: Annotated[
        str | None, Option(metavar="SIZE", help="Memory limit of each server with its children. Default: 4G.")
    ] = None


@takes_shared_options(
    runs=Use("Each has the next seed and a new cluster.", default=1),
    jobs=Use(default=1),
    faults=Use(
        "Choose from pause, kill (or crash), restart, stop-all, partition, one-way, hold, slow, delay, reset, loss, "
        "clock-offset, clock-step, power-loss, truncate, bit-flip, your own file.py:fault(server), or calm for none. "
        "The profile full adds stop-all and power-loss to the default.",
        default="pause,kill,partition",
    ),
    keep_going=Use(default=True),
)
def live(
    output: Output,
    servers: ClusterOptions,
    service: Annotated[
        str | None, Argument(help="File or file.py:NAME with a Service.from_command, in place of --start and --client.")
    ] = None,
    *,
    model: Annotated[
        str | None, Option("--model", metavar="M", help="Model to check against: a name or file.py:Model. Default: kv.")
    ] = None,
    actions: Annotated[
        str | None, Option(metavar="A,B", help="Model actions that the client supports. Default: all.")
    ] = None,
    draw: Annotated[
        str | None, Option(metavar="FUNCTION", help="Generates the nth operation: file.py:draw(rng, n).")
    ] = None,
    consistency: Annotated[
        str | None, Option(metavar="C", help="Consistency model or isolation level. Default: linearizable.")
    ] = None,
    seconds: Annotated[
        float | None, Option(unit="s", help="Duration of the run. Default: until each kind of fault has hit each node.")
    ] = None,
    interval: Annotated[float, Option(unit="s", help="Time from one fault to the next.")] = 4,
    overlap: Annotated[int, Option(min=1, metavar="N", help="Number of faults that are active at once.")] = 1,
    clients: Annotated[int | None, Option(min=1, help="Number of clients. Default: two per node.")] = None,
    readers: Annotated[int, Option(min=0, metavar="N", help="Number of additional clients that only read.")] = 0,
    hold_locks: Annotated[float, Option(unit="s", help="Time to hold some locks, to find leases that expire.")] = 0,
    sessions: Annotated[
        str, Option(metavar="KIND", help="A session is a process, which ends at a timeout, or a client.")
    ] = "process",
    initial: Annotated[str | None, Option(metavar="JSON", help="Initial value or size of the object.")] = None,
    rate: Annotated[float, Option(metavar="N", help="Total operations per second.")] = 100,
    timeout: Annotated[float, Option(unit="s", help="Time until an operation times out.")] = 1,
    settle: Annotated[
        float | None,
        Option(unit="s", help="Time from healing to the final reads. Default: 1s, or --recovery if eventual."),
    ] = None,
    recovery: Annotated[float, Option(unit="s", help="Time to keep retrying the final reads.")] = 15,
    shared: SharedOptions,
) -> Status:
    """Start real servers, inject faults and check the client history.

    Each server runs in its own directory, and stops when this command ends. With --hosts the servers run on other
    machines, and with --attach they are already running. The logs, plan and history are saved in the store. A
    duration without a unit is in seconds. With the defaults, a run takes about a minute, and its faults end within 108 seconds.

    With --runs, the result is the most severe verdict. The servers' directories stay in the store, so delete old runs
    if they are large. A run that is stopped early can be refuted, and is otherwise undecided; its check may take 5
    seconds or a tenth of the time so far, whichever is longer. To run for a fixed time and be upheld, set --seconds and
    --runs.
    """
    require_platform(Feature.SERVERS)
    if service:
        service = _find_service(service, servers)
        described, _ = load_described(service)
        model = model or (described.model if isinstance(described.model, str) else f"{service}.model")
        actions = actions or ",".join(described.actions)
        consistency = consistency or described.consistency
        if initial is None and described.initial is not None:
            initial = json.dumps(described.initial)
    elif not servers.client:
        raise UsageError("pass a file that describes a service, or --start and --client file.py:ask")
    model = model or "kv"
    Question(model=resolve_model(model), consistency=consistency)  # fail before any server is started
    if not (service or servers.start or servers.attach):
        raise UsageError("pass --start with the command that starts a server, such as './server --port {port}'")
    if (shared.jobs or 1) > 1 and (servers.hosts or servers.attach):
        raise UsageError("runs with --hosts or --attach use the same servers, so they cannot overlap; omit --jobs")
    one_of("--sessions", sessions, SESSIONS)
    words = [word.strip() for word in (shared.faults or "").split(",")]
    custom = {source: fault_name(load_object(source)) for source in words if ":" in source}
    faults = ",".join(custom.get(word, word) for word in words)
    config = ClusterConfig(**asdict(servers), custom_faults=list(custom) or None, service=service)
    workload = {
        "actions": [action.strip() for action in actions.split(",")] if actions else None,
        "model": relative_word(model, Path.cwd()),
        "consistency": consistency,
        "accept": shared.accept,
        "faults": faults,
        "seconds": seconds,
        "interval": interval,
        "clients": clients,
        "rate": rate,
        "timeout": timeout,
        "settle": settle,
        "recovery": recovery,
        "overlap": overlap,
        "readers": readers,
        "sessions": sessions,
        "hold_locks": hold_locks,
        **({} if initial is None else {"initial": json_value(initial)}),
    }
    gaps = gaps_of("run", "schedule", "bypass", "exits", "memory", "restarts")
    gaps += gaps_of("fault", *FAULTS_BY_NAME, *custom.values())
    run = partial(_run_once, config, fault_names(faults, custom.values()), workload, draw)
    return run_seeds(output, shared, SYSTEM, run, "running the servers", gaps)


def _find_service(name: str, servers: ClusterOptions) -> str:
    """Return the source of the service that the argument names, or raise `UsageError`."""
    for option in ("start", "client", "ready", "leader", "setup", "port", "hosts", "attach"):
        if getattr(servers, option):
            raise UsageError(f"{name} describes the servers and the client; omit --{option}")
    if split_source(name)[1]:
        return name
    if names := service_names(load_module(name)):
        return default_service([f"{name}:{each}" for each in names])
    raise UsageError(f"{name} defines no service; add one with Service.from_command (docs/services.md)")


def _run_once(
    config: ClusterConfig,
    faults: Collection[str],
    workload: Mapping[str, Any],
    draw: str | None,
    store: Path,
    seed: int,
    warn: Callable[[str], None],
    control: RunControl,
) -> RunReport | None:
    options = {**workload, "seed": seed, "draw": load_object(draw) if draw else None}
    result = run_on_new_cluster(
        config, faults, lambda cluster, **client: cluster.exercise(**client, **options), store, warn, control
    )
    return None if result is None else _report(result)


def print_servers_result(output: Output, result: ServersResult) -> Status:
    return _report(result).print(output)


def _report(result: ServersResult) -> RunReport:
    folder = result.folder
    paths = {"folder": folder, "history": folder / "history.jsonl", "plan": folder / "plan.json"}
    fields = {**describe(result.verdict), **paths, "replay": short_replay(folder)}
    return RunReport(counted(result.config.nodes or 3, "server"), fields, fields, partial(_render, fields))


def _render(result: dict[str, Any], subject: str) -> RenderableType:
    return Group(
        render_verdict(subject, result),
        Text("run the same plan again:"),
        command_line(result["replay"]),
        Text("view the operations and faults:"),
        command_line(f"upheld report {run_argument(result['folder'])}"),
    )
