"""Schedules that change the membership of a Raft cluster (Ongaro, "Consensus: Bridging Theory and Practice", chapter 4)."""

from __future__ import annotations

from typing import Final

from ...harness.plan import Fault
from .raft_scenarios import Roles, Scenario, draw_roles
from .raft_script import Script

SLOW_JOIN_TIMEOUTS: Final = 20
"""How long a joining node is slow, in election timeouts. The thesis suggests giving up after 10 rounds."""


def _join(script: Script, number: int) -> str:
    script.begin(Fault(fault="join", joins=f"n{number}"))
    return f"n{number}"


def _leave(script: Script, node: str) -> None:
    script.begin(Fault(fault="leave", nodes=(node,)))


def majority_is_replaced(script: Script, roles: Roles) -> None:
    """New nodes replace most of the initial ones, and all nodes restart, so the configuration must be durable."""
    script.elect(roles.first)
    key = script.put(roles.first)
    for number, node in enumerate([roles.second, *roles.voters], len(script.nodes) + 1):
        _join(script, number)
        _leave(script, node)
        script.wait(timeouts=3)
    for _ in range(24):  # enough for a snapshot
        script.put(roles.first, key, hops=2)
    script.wait(timeouts=1)
    script.restart(())
    script.wait(timeouts=3)
    script.get(roles.first, key)


def deposed_leader_removes_nodes(script: Script, roles: Roles) -> None:
    """A leader in a minority is asked to remove nodes until its side would be a majority."""
    first, second, voters, _ = roles
    script.elect(first)
    key = script.put(first)
    script.connect(first, *voters[1:])
    script.wait(timeouts=2.5)
    script.put(second, key)
    script.wait(timeouts=0.5)
    others = [node for node in script.nodes if node not in {first, *voters[1:]}]
    paused = script.stop("pause", others)
    for node in others[: min(2, len(script.nodes) - 2)]:
        _leave(script, node)
    script.wait(timeouts=10)
    script.get(first, key)
    script.end(paused)


def leader_removes_itself(script: Script, roles: Roles) -> None:
    """A leader removes itself while it reaches a majority only if it counts itself."""
    first, _, voters, _ = roles
    script.elect(first)
    key = script.put(first)
    script.connect(first, *voters)
    _leave(script, first)
    for _ in range(4):
        script.wait(timeouts=1)
        script.put(first, key)
        script.get(first, key)


def leaving_node_is_needed(script: Script, roles: Roles) -> None:
    """The faults end while a removal is uncommitted, and the live nodes are a majority only with the leaving node.

    That takes an even number of members, of which just under half stay down. The leaving node must vote, or campaign if
    it has the longest log (section 4.2.2).
    """
    rng, leader, members = script.rng, roles.first, [*script.nodes]
    script.elect(leader)
    script.put(leader)
    if len(members) % 2:
        members.append(_join(script, len(members) + 1))
        script.wait(timeouts=3)
    leaving = rng.choice((leader, leader, roles.second))
    script.cut(members, [node for node in members if node not in {leader, leaving}])
    _leave(script, leaving)
    script.wait(timeouts=1)
    script.restart([leader])
    others = rng.shuffled([node for node in script.nodes if node != leaving])
    script.permanent_crashes = others[: len(members) // 2 - 1]


def joiner_is_slow(script: Script, roles: Roles) -> None:
    """A new node stays more than an election timeout behind a growing log, for many rounds (section 4.2.1)."""
    script.elect(roles.first)
    key, joiner = script.put(roles.first), _join(script, len(script.nodes) + 1)
    delay_ns = script.timeout_ns * script.rng.between(10, 15) // 10
    links = tuple(f"{joiner}>{node}" for node in script.nodes)
    script.begin(Fault(fault="partition", cut=links, mode="slow", amount_ns=delay_ns))
    for _ in range(SLOW_JOIN_TIMEOUTS * 4):
        script.put(roles.first, key, hops=0)
        script.wait(timeouts=0.25)


MEMBERSHIP_SCENARIOS: Final[tuple[Scenario, ...]] = (
    majority_is_replaced,
    deposed_leader_removes_nodes,
    leader_removes_itself,
    leaving_node_is_needed,
    joiner_is_slow,
)


def write_membership_scenario(script: Script, turn: int) -> None:
    """Add one scenario. They take turns, so that a short campaign has each."""
    MEMBERSHIP_SCENARIOS[turn % len(MEMBERSHIP_SCENARIOS)](script, draw_roles(script))
    script.wait(timeouts=1)
