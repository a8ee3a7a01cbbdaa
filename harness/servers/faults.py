"""How each kind of fault is done to servers, and which of them can be done here and now.

The kinds are those of `harness.faults`, and three that only real processes know: `restart`, `reset` and `power-loss`.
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
from .proxy import Links, Obstacle

Ending: TypeAlias = Callable[[], bool]
"""Ends a fault, and tells whether it has fired: changed the fate of a node, of bytes, or of a reading of a clock."""


@dataclass(frozen=True)
class ServerWorld:
    """What faults are done to.

    Attributes:
        nodes, network: of a cluster.
        leader: tells which node leads, "" where none does; None where nobody can tell.
        leaderless: the kinds of the faults that found no leader, and hit the first node.
    """

    nodes: Mapping[str, LiveNode]
    network: ServerNetwork
    leader: Callable[[], str] | None
    leaderless: list[str] = field(default_factory=list)

    def can(self, kind: str) -> str:
        """Why this kind cannot be done; "" where it can."""
        if kind not in ACTIONS:
            return "only the simulator does it"
        return ACTIONS[kind][1](self)

    def check(self, fault: Fault) -> None:
        """Raises: UsageError: the fault makes no sense for these servers."""
        if fault.fault not in {*ACTIONS, *FAULTS}:
            raise no_such("kind of fault", fault.fault, ACTIONS)
        if fault.fault in FAULTS and (problem := FAULTS[fault.fault].problem(fault)):
            raise UsageError(f"a {fault.fault} {problem}")
        if fault.fault == "partition" and not (fault.sides or fault.cut):
            raise UsageError('a partition needs `sides`, such as [["n1"]], or a `cut`, such as ["n1>n2"]')
        for names in (fault.nodes, *fault.sides, *(link.split(">") for link in fault.cut)):
            for name in names:
                if name == LEADER and self.leader is None:
                    raise UsageError(
                        f"a {fault.fault} hits the leader; give the cluster `leader`, which tells who leads"
                    )
                if name not in {LEADER, *self.nodes}:
                    raise UsageError(f"a {fault.fault} hits {name!r}; the nodes are {', '.join(self.nodes)}")

    def resolved(self, fault: Fault) -> Fault:
        """With names in the place of "leader", of nobody, which means all, and of the side of those that are on none."""
        is_wanted = any(LEADER in names for names in (fault.nodes, *fault.sides))
        leader = self.leader() if self.leader and is_wanted else ""
        if is_wanted and not leader:
            self.leaderless.append(fault.fault)
            leader = next(iter(self.nodes))
        nodes, *sides = (
            tuple(dict.fromkeys(leader if name == LEADER else name for name in names))
            for names in (fault.nodes, *fault.sides)
        )
        rest = tuple(name for name in self.nodes if sides and not any(name in side for side in sides))
        return replace(fault, nodes=nodes or tuple(self.nodes), sides=tuple(filter(None, (*sides, rest))))

    def begin(self, fault: Fault) -> Ending:
        """Do a fault that is resolved."""
        action, needs = ACTIONS[fault.fault]
        if needs in {_needs_links, _needs_nftables}:
            self.network.look_for_bypasses()
        return action(self, fault)


# --- nodes, their disks and their clocks


def _pause(world: ServerWorld, fault: Fault) -> Ending:
    nodes = [world.nodes[name] for name in fault.nodes]
    fired = any(node.is_running() for node in nodes)
    for node in nodes:
        node.pause()

    def end() -> bool:
        for node in nodes:
            node.resume()
        return fired

    return end


def _stop(world: ServerWorld, fault: Fault) -> Ending:
    nodes = [world.nodes[name] for name in fault.nodes]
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


def _jump(world: ServerWorld, fault: Fault) -> Ending:
    clocks = [clock for name in fault.nodes if (clock := world.nodes[name].clock)]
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


def _links_of(world: ServerWorld, fault: Fault) -> Links:
    """Those to and from its nodes."""
    return frozenset((one, other) for one, other in permutations(world.nodes, 2) if {one, other} & set(fault.nodes))


async def _late(sent: float, amount_ns: int) -> None:
    await asyncio.sleep(sent + amount_ns / SECOND - time.monotonic())


def _partition(world: ServerWorld, fault: Fault) -> Ending:
    cut = PartitionRule(fault, world.nodes)
    links = frozenset((one, other) for one, other in permutations(world.nodes, 2) if cut.hits(one, other))
    if fault.mode == "slow":
        return world.network.proxy.obstruct(Obstacle(links, lambda _, sent: _late(sent, fault.amount_ns)))
    return world.network.proxy.obstruct(Obstacle(links, drops=fault.mode == "drop"))


def _delay(world: ServerWorld, fault: Fault) -> Ending:
    rng, fired = SeededRng(stream(fault.at_ns or 0, "delay")), False

    async def detain(_: bytes, sent: float) -> None:
        nonlocal fired
        if fault.amount_ns > 0 and rng.random() < fault.rate:
            fired = True
            await _late(sent, rng.between(1, fault.amount_ns))

    undo = world.network.proxy.obstruct(Obstacle(_links_of(world, fault), detain))
    return lambda: undo() and fired


def _reset(world: ServerWorld, fault: Fault) -> Ending:
    return world.network.proxy.obstruct(Obstacle(_links_of(world, fault), resets=True))


def _loss(world: ServerWorld, fault: Fault) -> Ending:
    lossy = LossyNetwork(fault.rate)
    undo = world.network.proxy.obstruct(Obstacle(_links_of(world, fault), lambda piece, _: lossy.carry(piece or b".")))

    def end() -> bool:
        undo()
        return lossy.close() > 0

    return end


# --- what they take


def _needs_nothing(_: ServerWorld) -> str:
    return ""


def _needs_links(world: ServerWorld) -> str:
    return "" if world.network.has_links else "no node has a link to another, by {peers} or {address}"


def _needs_nftables(world: ServerWorld) -> str:
    return _needs_links(world) or why_no_loss()


def _needs_clocks(world: ServerWorld) -> str:
    if all(node.clock for node in world.nodes.values()):
        return ""
    return "the cluster was started without clocks=True" if libfaketime() else "libfaketime is not installed"


def _needs_disks(world: ServerWorld) -> str:
    if all(node.lose_unsynced for node in world.nodes.values()):
        return ""
    return why_no_lazyfs() or "the cluster was started without disks=True"


ACTIONS: Final[Mapping[str, tuple[Callable[[ServerWorld, Fault], Ending], Callable[[ServerWorld], str]]]] = {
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
"""By kind: how it is done, and what tells why it cannot be."""
