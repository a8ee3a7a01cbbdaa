"""Fault injection for real servers, and the requirements of each kind of fault.

The kinds are a subset of `harness.faults`, plus three that only apply to real processes: `restart`, `reset` and
`power-loss`.
"""

from __future__ import annotations

import asyncio
import time
from collections.abc import Callable, Mapping
from dataclasses import dataclass, field
from itertools import permutations
from typing import Final, TypeAlias

from msgspec.structs import replace

from ...histories.errors import UsageError, no_such
from ...impl.node import SECOND
from ..faults import FAULTS
from ..plan import LEADER, Fault
from ..randomness import SeededRng, stream
from ..simulator.rules import PartitionRule
from .clocks import libfaketime
from .disks import why_no_lazyfs
from .loss import LossyNetwork, why_no_loss
from .network import ServerNetwork
from .node import LiveNode, stop_all
from .proxy import LinkFault, Links

EndFault: TypeAlias = Callable[[], bool]
"""Ends a fault, and returns whether it had an effect on a node, on traffic or on a clock reading."""


@dataclass(frozen=True)
class FaultTargets:
    """The parts of a cluster that faults are injected into.

    Attributes:
        leader: Returns the current leader, or "" if there is none. None if the user gave no leadership check.
        leaderless: The kinds of the faults that found no leader and hit the first node instead.
    """

    nodes: Mapping[str, LiveNode]
    network: ServerNetwork
    leader: Callable[[], str] | None
    leaderless: list[str] = field(default_factory=list)

    def check(self, fault: Fault) -> None:
        """Raise `UsageError` if the fault is invalid for these servers."""
        if fault.fault not in {*ACTIONS, *FAULTS}:
            raise no_such("kind of fault", fault.fault, ACTIONS)
        if fault.fault in FAULTS and (problem := FAULTS[fault.fault].problem(fault)):
            raise UsageError(f"a {fault.fault} {problem}")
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
        action, requirement = ACTIONS[fault.fault]
        if requirement in {_needs_links, _needs_nftables}:
            self.network.look_for_bypasses()
        return action(self, fault)


# --- nodes, their disks and their clocks


def _pause(targets: FaultTargets, fault: Fault) -> EndFault:
    nodes = [targets.nodes[name] for name in fault.nodes]
    fired = any(node.is_running() for node in nodes)
    for node in nodes:
        node.pause()

    def end() -> bool:
        for node in nodes:
            node.resume()
        return fired

    return end


def _stop(targets: FaultTargets, fault: Fault) -> EndFault:
    nodes = [targets.nodes[name] for name in fault.nodes]
    fired = any(node.is_running() for node in nodes)
    stop_all(nodes, kill=fault.fault != "restart")
    for node in nodes:
        if fault.fault == "power-loss" and node.lose_unsynced:
            node.lose_unsynced()

    def end() -> bool:
        for node in nodes:
            node.release()
        return fired

    return end


def _jump(targets: FaultTargets, fault: Fault) -> EndFault:
    clocks = [clock for name in fault.nodes if (clock := targets.nodes[name].clock)]
    for clock in clocks:
        clock.jump(fault.amount_ns)
    watches = [clock.watch() for clock in clocks]

    def end() -> bool:
        read = [was_read() for was_read in watches]
        for clock in clocks if fault.fault == "clock-offset" else ():
            clock.jump(-fault.amount_ns)
        return any(read)

    return end


# --- links


def _links_of(targets: FaultTargets, fault: Fault) -> Links:
    """Return the links to and from the fault's nodes."""
    return frozenset((one, other) for one, other in permutations(targets.nodes, 2) if {one, other} & set(fault.nodes))


async def _sleep_until_due(sent: float, amount_ns: int) -> None:
    await asyncio.sleep(sent + amount_ns / SECOND - time.monotonic())


def _partition(targets: FaultTargets, fault: Fault) -> EndFault:
    cut = PartitionRule(fault, targets.nodes)
    links = frozenset((one, other) for one, other in permutations(targets.nodes, 2) if cut.hits(one, other))
    if fault.mode == "slow":
        return targets.network.proxy.inject(LinkFault(links, lambda _, sent: _sleep_until_due(sent, fault.amount_ns)))
    return targets.network.proxy.inject(LinkFault(links, drops=fault.mode == "drop"))


def _delay(targets: FaultTargets, fault: Fault) -> EndFault:
    rng, fired = SeededRng(stream(fault.at_ns or 0, "delay")), False

    async def detain(_: bytes, sent: float) -> None:
        nonlocal fired
        if fault.amount_ns > 0 and rng.random() < fault.rate:
            fired = True
            await _sleep_until_due(sent, rng.between(1, fault.amount_ns))

    undo = targets.network.proxy.inject(LinkFault(_links_of(targets, fault), detain))
    return lambda: undo() and fired


def _reset(targets: FaultTargets, fault: Fault) -> EndFault:
    return targets.network.proxy.inject(LinkFault(_links_of(targets, fault), resets=True))


def _loss(targets: FaultTargets, fault: Fault) -> EndFault:
    lossy = LossyNetwork(fault.rate)
    undo = targets.network.proxy.inject(
        LinkFault(_links_of(targets, fault), lambda chunk, _: lossy.carry(chunk or b"."))
    )

    def end() -> bool:
        undo()
        return lossy.close() > 0

    return end


# --- requirements


def _needs_nothing(_: FaultTargets) -> str:
    return ""


def _needs_links(targets: FaultTargets) -> str:
    return "" if targets.network.has_links else "no node connects to another through {peers} or {address}"


def _needs_nftables(targets: FaultTargets) -> str:
    return _needs_links(targets) or why_no_loss()


def _needs_clocks(targets: FaultTargets) -> str:
    if all(node.clock for node in targets.nodes.values()):
        return ""
    return "the cluster was started without clocks=True" if libfaketime() else "libfaketime is not installed"


def _needs_disks(targets: FaultTargets) -> str:
    if all(node.lose_unsynced for node in targets.nodes.values()):
        return ""
    return why_no_lazyfs() or "the cluster was started without disks=True"


ACTIONS: Final[Mapping[str, tuple[Callable[[FaultTargets, Fault], EndFault], Callable[[FaultTargets], str]]]] = {
    "pause": (_pause, _needs_nothing),
    "crash": (_stop, _needs_nothing),
    "restart": (_stop, _needs_nothing),
    "partition": (_partition, _needs_links),
    "delay": (_delay, _needs_links),
    "reset": (_reset, _needs_links),
    "loss": (_loss, _needs_nftables),
    "clock-offset": (_jump, _needs_clocks),
    "clock-step": (_jump, _needs_clocks),
    "power-loss": (_stop, _needs_disks),
}
"""For each kind of fault, the function that injects it and the function that returns why it is unavailable."""
