"""`upheld live`: starts real servers or attaches to them, injects faults, and checks the client history."""

from __future__ import annotations

from dataclasses import asdict, dataclass
from pathlib import Path
from typing import TYPE_CHECKING, Annotated, Any, Final

from ..histories.errors import UsageError
from .options import STORE, StoreOption, json_value
from .output import Output, one_of
from .parameters import Option
from .status import Status, most_severe, status_of

if TYPE_CHECKING:
    from collections.abc import Sequence

    from rich.console import RenderableType

    from ..harness.servers.world import ServersResult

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
    ]
    nodes: Annotated[int | None, Option(min=1, help="Number of servers. Default: 3, or one per host.")] = None
    ready: Annotated[str | None, Option(metavar="FUNCTION", help="Readiness check: file.py:ready(server).")] = None
    leader: Annotated[str | None, Option(metavar="FUNCTION", help="Leadership check: file.py:leads(server).")] = None
    definite: Annotated[
        list[str] | None,
        Option(metavar="CLASS", help="Exception that means an operation had no effect: file.py:Refused."),
    ] = None
    user: Annotated[str | None, Option(metavar="NAME", help="User to run the servers as, if you are root.")] = None
    startup: Annotated[float, Option(metavar="S", help="Seconds to wait for all servers to be ready.")] = 30
    grace: Annotated[float, Option(metavar="S", help="Seconds from SIGTERM to SIGKILL.")] = 2
    setup: Annotated[
        str | None,
        Option(metavar="FUNCTION", help="Runs once all ports are open, before --ready: file.py:setup(servers)."),
    ] = None
    files: Annotated[str, Option(metavar="GLOB", help="Files that truncate and bit-flip may damage.")] = "*"
    network: Annotated[
        str,
        Option(metavar="KIND", help="proxy (loopback ports) or namespaces (an address for each node; needs root)."),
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


def live(
    output: Output,
    servers: ClusterOptions,
    *,
    model: Annotated[
        str, Option("--model", metavar="M", help="Model to check against: a name or file.py:Model.")
    ] = "kv",
    actions: Annotated[
        str | None, Option(metavar="A,B", help="Model actions that the client supports. Default: all.")
    ] = None,
    draw: Annotated[
        str | None, Option(metavar="FUNCTION", help="Generates the nth operation: file.py:draw(rng, n).")
    ] = None,
    consistency: Annotated[
        str | None, Option(metavar="C", help="Consistency model or isolation level. Default: linearizable.")
    ] = None,
    faults: Annotated[
        str,
        Option(
            metavar="A,B",
            help="Faults to inject: pause, kill, restart, stop-all, partition, one-way, hold, slow, delay, reset, loss, clock-offset, "
            "clock-step, power-loss, truncate, bit-flip, or your own file.py:fault(server); or calm for no faults.",
        ),
    ] = "pause,kill,partition",
    seconds: Annotated[float, Option(metavar="S", help="Duration of the workload and the faults.")] = 20,
    interval: Annotated[float, Option(metavar="S", help="Seconds from one fault to the next.")] = 4,
    overlap: Annotated[int, Option(min=1, metavar="N", help="Number of faults that are active at once.")] = 1,
    clients: Annotated[int | None, Option(min=1, help="Number of clients. Default: two per node.")] = None,
    readers: Annotated[int, Option(min=0, metavar="N", help="Number of additional clients that only read.")] = 0,
    sessions: Annotated[
        str, Option(metavar="KIND", help="A session is a process, which ends at a timeout, or a client.")
    ] = "process",
    initial: Annotated[str | None, Option(metavar="JSON", help="Initial value or size of the object.")] = None,
    rate: Annotated[float, Option(metavar="N", help="Total operations per second.")] = 100,
    timeout: Annotated[float, Option(metavar="S", help="Seconds until an operation times out.")] = 1,
    settle: Annotated[
        float | None,
        Option(metavar="S", help="Seconds from healing to the final reads. Default: 1, or --recovery if eventual."),
    ] = None,
    recovery: Annotated[float, Option(metavar="S", help="Seconds to keep retrying the final reads.")] = 15,
    accept: Annotated[
        str | None, Option(metavar="A,B", help="Unchecked parts that must not make the verdict undecided, or all.")
    ] = None,
    runs: Annotated[int, Option(min=1, metavar="N", help="Number of runs, each with the next seed.")] = 1,
    store: StoreOption = STORE,
) -> Status:
    """Start real servers, inject faults and check the client history.

    Each server runs in its own directory, and stops when this command ends. With --hosts the servers run on other
    machines, and with --attach they are already running. The logs, plan and history are saved in the store.
    """
    from ..checkers.assessment import Question
    from ..harness.modules import resolve_model
    from ..harness.servers.custom_faults import fault_name
    from ..harness.servers.generation import fault_names
    from ..harness.servers.world import ClusterConfig, run_on_new_cluster
    from ..usercode.loading import load_object
    from ..usercode.locations import relative_word

    Question(model=resolve_model(model), consistency=consistency)  # fail before any server is started
    if not (servers.start or servers.attach):
        raise UsageError("pass --start with the command that starts a server, such as './server --port {port}'")
    one_of("--sessions", sessions, SESSIONS)
    words = [word.strip() for word in faults.split(",")]
    custom = {source: fault_name(load_object(source)) for source in words if ":" in source}
    faults = ",".join(custom.get(word, word) for word in words)
    config = ClusterConfig(**asdict(servers), custom_faults=list(custom) or None)
    workload = {
        "actions": [action.strip() for action in actions.split(",")] if actions else None,
        "draw": load_object(draw) if draw else None,
        "consistency": consistency,
        "accept": [name.strip() for name in accept.split(",")] if accept else (),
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
        **({} if initial is None else {"initial": json_value(initial)}),
    }

    def run(seed: int) -> ServersResult:
        return run_on_new_cluster(
            config,
            fault_names(faults, custom.values()),
            lambda cluster, **client: cluster.exercise(
                model=relative_word(model, Path.cwd()), seed=seed, **client, **workload
            ),
            store,
            output.print_error,
        )

    if runs == 1:
        with output.progress("running the servers"):
            result = run(output.seed or 0)
        return print_servers_result(output, result)
    results = []
    for number in range(runs):
        with output.progress(f"run {number + 1} of {runs}"):
            results.append(_describe(run(seed := (output.seed or 0) + number)) | {"seed": seed})
        output.show(lambda: _render_briefly(results[-1]))
    return _print_summary(output, results)


def print_servers_result(output: Output, result: ServersResult) -> Status:
    from ..histories.text import counted

    fields = _describe(result)
    output.show(lambda: _render(counted(result.config.nodes or 3, "server"), fields))
    output.emit_json(fields)
    return status_of(fields["verdict"])


def _describe(result: ServersResult) -> dict[str, Any]:
    from ..checkers.verdict import describe
    from ..reports.summaries import short_replay

    folder = result.folder
    paths = {"folder": folder, "history": folder / "history.jsonl", "plan": folder / "plan.json"}
    return {**describe(result.verdict), **paths, "replay": short_replay(folder)}


def _print_summary(output: Output, results: Sequence[dict[str, Any]]) -> Status:
    """Print the first of the most severe results in full, unless all are upheld, and then the totals."""
    from ..checkers.verdict import most_severe_name
    from ..histories.text import counted
    from ..reports.text import StyledLine, tally

    outcomes = [each["verdict"] for each in results]
    worst = results[outcomes.index(most_severe_name(outcomes))]
    if worst["verdict"] != "upheld":
        output.show(lambda: _render(f"seed {worst['seed']}", worst))
    output.show(lambda: StyledLine((f"{counted(len(results), 'run')}: {tally(outcomes)}", "bold")))
    output.emit_json({"verdict": worst["verdict"], "runs": results})
    return most_severe(map(status_of, outcomes))


def _render_briefly(result: dict[str, Any]) -> RenderableType:
    from ..reports.verdicts import render_verdict_briefly

    return render_verdict_briefly(f"seed {result['seed']} (live/{result['folder'].name})", result)


def _render(subject: str, result: dict[str, Any]) -> RenderableType:
    from rich.console import Group
    from rich.text import Text

    from ..reports.text import command_line
    from ..reports.verdicts import render_verdict

    return Group(
        render_verdict(subject, result),
        Text("run the same plan again:"),
        command_line(result["replay"]),
        Text("view the operations and faults:"),
        command_line(result["replay"].replace("replay", "report", 1)),
    )
