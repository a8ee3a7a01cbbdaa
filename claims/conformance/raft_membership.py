"""Schedules that change the membership of a Raft cluster (Ongaro, "Consensus: Bridging Theory and Practice", chapter 4).

The operator requests one change at a time, and repeats it until it succeeds. A node that has left stops for good.
"""

from __future__ import annotations

from typing import Final

from ...harness.plan import Fault
from .raft_scenarios import Roles, Scenario, draw_roles
from .raft_script import Script


def _leave(script: Script, node: str) -> None:
    script.begin(Fault(fault="leave", nodes=(node,)))


def majority_is_replaced(script: Script, roles: Roles) -> None:
    """New nodes replace most of the initial ones, and all nodes restart, so the configuration must be durable."""
    script.elect(roles.first)
    key = script.put(roles.first)
    for number, node in enumerate([roles.second, *roles.voters], len(script.nodes) + 1):
        script.begin(Fault(fault="join", joins=f"n{number}"))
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


MEMBERSHIP_SCENARIOS: Final[tuple[Scenario, ...]] = (
    majority_is_replaced,
    deposed_leader_removes_nodes,
    leader_removes_itself,
)


def write_membership_scenario(script: Script) -> None:
    """Add one random scenario."""
    script.rng.choice(MEMBERSHIP_SCENARIOS)(script, draw_roles(script))
    script.wait(timeouts=1)
