"""Fault injection for real servers, and the requirements of each kind of fault.

The kinds are a subset of `harness.faults`, plus those that only apply to real processes: `restart`, `reset`,
`power-loss`, the file faults, and the user's own functions.

See docs/reference/live-faults.md.
"""

from __future__ import annotations

from collections.abc import Callable, Mapping, Sequence
from dataclasses import dataclass, field
from typing import Final

from msgspec.structs import replace

from ...histories.errors import UsageError, no_such
from ...histories.text import escape
from ..commands.calls import UserCalls
from ..commands.server import Server
from ..faults import FAULTS, PROFILES
from ..plan import LEADER, Fault
from ..randomness import SeededRng, stream
from .clocks import libfaketime
from .custom_faults import CustomFault, FaultFunction, fault_name
from .disks import why_no_lazyfs
from .file_faults import FILE_FAULTS, damage
from .hosts import LocalHost
from .network import Effect, EndFault, ServerNetwork
from .node import LiveNode, stop_all
from .power_loss import LossResult, OpenFiles, linked_outside, why_unsuitable

REACH_THE_SERVER: Final = "for a server in a container or on another host, use `hosts` and `via`"
NAMED_FILES_MAX: Final = 3


@dataclass(frozen=True, kw_only=True)
class FaultTargets:
    """The parts of a cluster that faults are injected into.

    Attributes:
        calls, timeout_s: Run the functions of custom faults, and limit their time.
        leader: Returns the current leader, or "" if there is none. None if the user gave no leadership check.
        files: The pattern of the paths that file faults may damage.
        is_attached: Whether the servers were running before upheld began.
        custom: The user's own faults by name.
        leaderless: The kinds of the faults that found no leader and hit the first node instead.
    """

    nodes: Mapping[str, LiveNode]
    network: ServerNetwork
    calls: UserCalls
    timeout_s: float
    leader: Callable[[], str] | None
    files: str
    is_attached: bool
    custom: dict[str, FaultFunction] = field(default_factory=dict)
    leaderless: list[str] = field(default_factory=list)

    @property
    def servers(self) -> tuple[Server, ...]:
        return tuple(node.server for node in self.nodes.values())

    def register(self, function: FaultFunction) -> str:
        """Add a custom fault and return its name, or raise `UsageError`."""
        name = fault_name(function)
        if name in {*FAULTS_BY_NAME, *PROFILES} or self.custom.setdefault(name, function) != function:
            raise UsageError(f"there is already a fault called {name!r}; rename your function")
        return name

    def lookup(self, name: str) -> Fault:
        """Return the fault with the fields that its name implies, or raise `UsageError`."""
        if name not in {*FAULTS_BY_NAME, *self.custom}:
            raise no_such("fault", name, [*ACTIONS, *self.custom])
        return FAULTS_BY_NAME.get(name, Fault(fault=name))

    def why_unsupported(self, fault: Fault) -> str:
        """Return the reason why this fault cannot be injected, or "" if it can."""
        if fault.fault in self.custom:
            return ""
        if fault.fault not in ACTIONS:
            return "only the simulator supports it"
        return ACTIONS[fault.fault][1](self, requested_name(fault))

    def check(self, fault: Fault) -> None:
        """Raise `UsageError` if the fault is invalid for these servers."""
        if fault.fault not in {*ACTIONS, *FAULTS, *self.custom}:
            raise no_such("kind of fault", fault.fault, [*ACTIONS, *self.custom])
        if fault.fault in FAULTS and (problem := FAULTS[fault.fault].problem(fault)):
            raise UsageError(f"a {fault.fault} {problem}")
        if fault.messages or fault.after_ns or fault.mode == "replay":
            raise UsageError(f"a {fault.fault} on real servers cannot have `messages`, `after_ns` or the mode replay")
        if fault.fault == "partition" and not (fault.sides or fault.cut):
            raise UsageError('a partition needs `sides`, such as [["n1"]], or a `cut`, such as ["n1>n2"]')
        for names in (fault.nodes, *fault.sides, *(link.split(">") for link in fault.cut)):
            for name in names:
                if name == LEADER and self.leader is None:
                    raise UsageError(f"a {fault.fault} targets the leader; pass `leader` to the cluster to identify it")
                if name not in {LEADER, *self.nodes}:
                    raise UsageError(
                        f"a {fault.fault} targets unknown node {name!r}; the nodes are {', '.join(self.nodes)}"
                    )

    def resolve_targets(self, fault: Fault) -> Fault:
        """Resolve the targets: look up the leader, treat empty `nodes` as all nodes, and add a side for the rest."""
        targets_leader = any(LEADER in names for names in (fault.nodes, *fault.sides))
        leader = self.leader() if self.leader and targets_leader else ""
        if targets_leader and not leader:
            self.leaderless.append(fault.fault)
            leader = next(iter(self.nodes))
        nodes, *sides = (
            tuple(dict.fromkeys(leader if name == LEADER else name for name in names))
            for names in (fault.nodes, *fault.sides)
        )
        rest = tuple(name for name in self.nodes if sides and not any(name in side for side in sides))
        return replace(fault, nodes=nodes or tuple(self.nodes), sides=tuple(filter(None, (*sides, rest))))

    def begin(self, fault: Fault) -> EndFault:
        """Inject a fault whose targets are resolved."""
        return (_custom if fault.fault in self.custom else ACTIONS[fault.fault][0])(self, fault)


def requested_name(fault: Fault) -> str:
    """Return the kind of a fault, or the mode of a partition that holds or slows traffic."""
    return fault.mode if fault.fault == "partition" and fault.mode != "drop" else fault.fault


def reported_name(planned: Fault) -> str:
    """Return the name of a planned fault in verdicts. Unlike its kind, this sets `one-way` and `stop-all` apart."""
    name = requested_name(planned)
    if name == "partition" and planned.one_way:
        return "one-way"
    return "stop-all" if name == "crash" and not planned.nodes else name


def _pause(targets: FaultTargets, fault: Fault) -> EndFault:
    nodes = [targets.nodes[name] for name in fault.nodes]
    stopped = [node.pause() for node in nodes]
    effect = _missed(nodes) or Effect(any(stopped))

    def end() -> Effect:
        for node in nodes:
            node.resume()
        return effect

    return end


def _stop(targets: FaultTargets, fault: Fault) -> EndFault:
    nodes = [targets.nodes[name] for name in fault.nodes]
    running = [node.is_running() for node in nodes]
    effect = _missed(nodes) or Effect(any(running))
    if fault.fault == "power-loss" and not effect.is_contradicted:
        effect = _cut_power(nodes, was_running=effect.fired)
    else:
        stop_all(nodes, kill=fault.fault != "restart")
    if fault.fault in FILE_FAULTS and not effect.is_contradicted:
        effect = _damage(nodes, fault, targets.files)

    def end() -> Effect:
        for node in nodes:
            node.release()
        return effect

    return end


def _cut_power(nodes: Sequence[LiveNode], *, was_running: bool) -> Effect:
    """Kill the nodes and discard their unsynced data. lazyfs does not say what was lost."""
    for node in nodes:
        if node.processes is not None:
            node.processes.pause()
    files = OpenFiles(pid for node in nodes for pid in node.pids())
    outside = files.unsynced_outside(*(path for node in nodes for path in (node.server.folder, node.server.log)))
    stop_all(nodes, kill=True)
    outside += [name for node in nodes for name in linked_outside(node.server.folder)]
    results = [node.lose_unsynced(files, node.first_write_ns) for node in nodes if node.lose_unsynced]
    effect = _effect_of([*filter(None, results)]) if any(results) else Effect(was_running)
    if outside:
        detail = f"could not discard unsynced data outside the server's folder, in {name_files(outside)}"
        return Effect(effect.fired, detail, is_contradicted=True, remedy="keep all files of the server in its folder")
    return effect


def _effect_of(results: Sequence[LossResult]) -> Effect:
    lost = {name: count for each in results for name, count in each.lost.items()}
    kept = [name for each in results for name in each.kept]
    doubt = results[0].doubt if all(each.doubt for each in results) else ""
    details = [f"discarded {sum(lost.values()):,} unsynced bytes of {name_files(list(lost))}"] if lost else []
    details += [f"could not undo the changes to {name_files(kept)}"] if kept else []
    return Effect(
        fired=bool(lost),
        detail="; ".join(details)
        or doubt
        or "all file data was already on the disk (renamed and rewritten files are not tested)",
        was_all_synced=not (details or doubt),
        lost_files=tuple(sorted(lost.keys() - kept)),
        kept_files=tuple(kept),
        doubt=doubt,
    )


def name_files(names: Sequence[str]) -> str:
    rest = len(names) - NAMED_FILES_MAX
    return escape(", ".join(names[:NAMED_FILES_MAX])) + (f" and {rest:,} more" if rest > 0 else "")


def _missed(nodes: Sequence[LiveNode]) -> Effect | None:
    """Return the effect of a fault whose signals cannot reach one of these servers, or None if they can."""
    if names := [node.server.name for node in nodes if node.is_served_by_another_process()]:
        detail = f"a process that the start command did not start listens on the port of {', '.join(names)}"
        return Effect(fired=False, detail=detail, is_contradicted=True, remedy=REACH_THE_SERVER)
    return None


def _damage(nodes: Sequence[LiveNode], fault: Fault, pattern: str) -> Effect:
    rng, done = SeededRng(stream(fault.at_ns or 0, fault.fault)), []
    for node in nodes:
        if description := damage(node, fault, pattern, rng):
            node.may_exit_after = fault.fault
            done.append(description)
    return Effect(bool(done), "; ".join(done) or f"the server had written no file that matches {pattern!r}")


def _jump(targets: FaultTargets, fault: Fault) -> EndFault:
    clocks = [clock for name in fault.nodes if (clock := targets.nodes[name].clock)]
    for clock in clocks:
        clock.jump(fault.amount_ns)
    watches = [clock.watch() for clock in clocks]

    def end() -> Effect:
        read = [was_read() for was_read in watches]
        for clock in clocks if fault.fault == "clock-offset" else ():
            clock.jump(-fault.amount_ns)
        return Effect(any(read))

    return end


def _network(targets: FaultTargets, fault: Fault) -> EndFault:
    return targets.network.inject(fault)


def _custom(targets: FaultTargets, fault: Fault) -> EndFault:
    for node in targets.nodes.values():
        node.is_running()  # records an earlier exit, which this fault must not excuse
    custom = CustomFault(targets.custom[fault.fault], targets.servers, targets.calls, targets.timeout_s)
    for name in fault.nodes:
        custom.begin(targets.nodes[name].server)
    for node in targets.nodes.values() if custom.has_started else ():
        node.may_exit_after = fault.fault
    return custom.end


# --- requirements


def _needs_nothing(*_: object) -> str:
    return ""


def _needs_command(targets: FaultTargets, _: str) -> str:
    return (
        "" if all(node.command for node in targets.nodes.values()) else "no command was given to start a server again"
    )


def _needs_folder(targets: FaultTargets, name: str) -> str:
    is_known = all(node.host.folder for node in targets.nodes.values())
    return _needs_command(targets, name) if is_known else "`data` does not name the folder of the attached servers"


def _needs_network(targets: FaultTargets, name: str) -> str:
    return targets.network.why_unsupported(name)


def _needs_clocks(targets: FaultTargets, _: str) -> str:
    if all(node.clock for node in targets.nodes.values()):
        return ""
    return _needs_local_servers(targets) or (
        "the cluster was started without clocks=True" if libfaketime() else "libfaketime is not installed"
    )


def _needs_disks(targets: FaultTargets, _: str) -> str:
    if all(node.lose_unsynced for node in targets.nodes.values()):
        return ""
    if reason := _needs_local_servers(targets):
        return reason
    if why_no_lazyfs() and (reason := why_unsuitable(targets.servers[0].folder.parent)):
        return f"{why_no_lazyfs()}, and {reason}"
    return "the cluster was started without disks=True"


def _needs_local_servers(targets: FaultTargets) -> str:
    first = next(iter(targets.nodes.values()))
    return "" if isinstance(first.host, LocalHost) else "the servers run on other hosts"


ACTIONS: Final[Mapping[str, tuple[Callable[[FaultTargets, Fault], EndFault], Callable[[FaultTargets, str], str]]]] = {
    "pause": (_pause, _needs_nothing),
    "crash": (_stop, _needs_command),
    "restart": (_stop, _needs_command),
    "partition": (_network, _needs_network),
    "delay": (_network, _needs_network),
    "reset": (_network, _needs_network),
    "loss": (_network, _needs_network),
    "clock-offset": (_jump, _needs_clocks),
    "clock-step": (_jump, _needs_clocks),
    "power-loss": (_stop, _needs_disks),
    **dict.fromkeys(FILE_FAULTS, (_stop, _needs_folder)),
}
"""For each kind of fault, the function that injects it and the function that returns why it is unavailable."""

STOPPING: Final = frozenset(kind for kind, (action, _) in ACTIONS.items() if action in {_pause, _stop})
"""The kinds of fault during which their nodes cannot answer."""

FAULTS_BY_NAME: Final[Mapping[str, Fault]] = {
    **{kind: Fault(fault=kind) for kind in (*ACTIONS, *FAULTS)},
    "kill": Fault(fault="crash"),
    "stop-all": Fault(fault="crash"),
    "one-way": Fault(fault="partition", one_way=True),
    "hold": Fault(fault="partition", mode="hold"),
    "slow": Fault(fault="partition", mode="slow"),
}
"""The fault names that users can request, each with the fields that it implies."""
