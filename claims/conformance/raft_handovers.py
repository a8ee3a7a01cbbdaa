"""Changes of leader during which clients keep sending requests.

A new leader has every committed entry, but does not know which of them are committed until it commits one of its own
(Ongaro and Ousterhout, "In Search of an Understandable Consensus Algorithm", section 8). That normally takes one round
trip, which random requests rarely hit. Here the period is longer, because the leader's first messages are lost or
late, or a voter lacks an entry. The followers restart for the election, which shows whether they replied before a sync.
"""

from __future__ import annotations

from typing import Final

from ...harness.plan import Fault
from .raft_script import Script

HANDOVERS_PER_RUN: Final = 3


def write_handovers(script: Script) -> None:
    """Repeatedly cut off a leader during a write, and send requests to its successor from the moment it is elected."""
    rng, leader = script.rng, script.rng.choice(script.nodes)
    voting_hops = rng.choice((0.8, 2.9))  # until the requests for votes are sent, without or with a pre-vote
    script.elect(leader, spare=leader)
    for _ in range(HANDOVERS_PER_RUN):
        successor, *others = rng.shuffled([node for node in script.nodes if node != leader])
        voters = len(script.nodes) // 2
        if rng.happens(1, 2):  # the successor will have to repair the log of a voter
            script.connect(leader, successor, *others[: voters - 1])
        key = _write(script, leader)
        script.connect(leader)
        script.wait(hops=2)
        script.connect(successor, *others[-voters:])
        script.campaign(successor)
        script.wait(hops=voting_hops)
        _ask_new_leader(script, successor, key)
        script.connect()
        script.wait(timeouts=0.5)
        leader = successor


def _write(script: Script, leader: str) -> str:
    """Write until the followers have the entry, or also its commit. Their syncs may last until the next restart."""
    followers = tuple(node for node in script.nodes if node != leader)
    slow_disks = Fault(fault="disk-slow", nodes=followers, amount_ns=script.timeout_ns)
    slow = [script.begin(slow_disks)] if script.rng.happens(1, 4) else []
    key = script.put(leader, hops=script.rng.choice((2.5, 2.5, 4.5)))
    script.end(*slow)
    return key


def _ask_new_leader(script: Script, leader: str, key: str) -> None:
    """Drop or hold the first messages of a candidate that is about to win, while it gets reads and then a write."""
    disturbed = script.cut([leader], script.nodes, "drop" if script.rng.happens(2, 3) else "hold")
    script.wait(hops=0.5)
    script.get(leader, key, hops=1)
    script.end(disturbed)
    script.get(leader, key, hops=3)
    script.put(leader, key, hops=1)
    script.get(leader, key)
