"""Random repairs of logs that conflict with the leader's, after which the repaired nodes serve reads.

Clients see the state machine of a follower only if it becomes the leader, and a restart would rebuild that state from
the log. Each write has its own key, so no later write hides an entry that was skipped or wrongly applied.
"""

from __future__ import annotations

from typing import Final

from ...harness.plan import Fault
from .raft_script import Script

REPAIRS_PER_RUN: Final = 4

SNAPSHOT_EVERY_MAX: Final = 20
"""The longest distance between snapshots that the last repair spans."""


def write_repairs(script: Script) -> None:
    """Repeatedly leave some nodes with uncommitted entries, disturb their repair, and read at the next two leaders."""
    rng, leader = script.rng, script.rng.choice(script.nodes)
    script.elect(leader)
    for _ in range(REPAIRS_PER_RUN):
        keys = _write(script, leader, 2)
        script.wait(timeouts=rng.choice((0, 0.5)))  # the followers may not know that these writes are committed
        others = rng.shuffled([node for node in script.nodes if node != leader])
        stale = [leader, *others[: rng.below((len(script.nodes) - 1) // 2)]]
        current, witness = others[len(stale) - 1 :], rng.choice(stale)
        script.connect(*stale)
        keys += _write(script, leader, rng.choice((1, 4, 8)))
        spare = witness if rng.happens(1, 4) else ""  # without restarts, its term may overtake that of the leader
        if rng.happens(2, 3):  # the next leader has to search for the end of the common prefix
            script.elect(current[0], spare=spare)
            keys += _write(script, current[0], rng.between(1, 3))
            script.wait(timeouts=0.3)
        leader = rng.choice(current)
        script.campaign(leader, spare=spare)
        keys += _disturb_repair(script, leader, witness)
        leader = rng.choice(current)
        for reader in (witness, leader):
            script.elect(reader, spare=reader)
            script.get(reader, *keys)
            script.connect()
            script.wait(timeouts=1.5)


def write_last_repair(script: Script, snapshot_every: int) -> None:
    """End the fault phase with a conflicting log, at a node without which the remaining nodes are no majority.

    The other side commits enough for a snapshot, and the log ends at a random index near it. Nothing more can be
    committed until that log is repaired, so no later snapshot hides a repair that fails at just this distance.
    """
    rng = script.rng
    stale, leader, *others = rng.shuffled(script.nodes)
    committed = snapshot_every + 2
    for node, count in ((stale, committed + rng.between(-snapshot_every, 2)), (leader, committed)):
        script.elect(node)
        script.connect(stale)
        for _ in range(count):
            script.put(node, f"last-{node}", hops=0.5, timeouts=0.5)  # more keys would dilute the final reads
        script.wait(timeouts=0.5)
    script.permanent_crashes = rng.shuffled([leader, *others])


def _write(script: Script, node: str, count: int) -> list[str]:
    """Write new keys at once, so that messages overtake each other. The clients give up before the next election."""
    keys = [script.put(node, hops=0.01, timeouts=0.5) for _ in range(count)]
    script.wait(hops=2.5)
    return keys


def _disturb_repair(script: Script, leader: str, witness: str) -> list[str]:
    """Write at a node that has begun to campaign, over lossy links. It may fail before it has repaired the witness."""
    rng, keys = script.rng, []
    others = rng.shuffled([node for node in script.nodes if node not in {leader, witness}])
    with_witness = [leader, witness, *others[: len(script.nodes) // 2 - 1]]
    first, second = rng.choice(((script.nodes, with_witness), ([leader, *others], script.nodes)))
    script.connect(*first)
    script.wait(hops=rng.choice((3.1, 3.1, 5.1)))  # its first entries have arrived, without or with a pre-vote
    if witness not in first:
        keys += _write(script, leader, 2)
        script.wait(hops=4)
    elif rng.happens(1, 3):
        return _write_with_late_replies(script, leader)
    script.connect(*second)
    loss = script.begin(Fault(fault="loss", rate=rng.choice((0.1, 0.3))))
    for _ in range(rng.between(1, 2)):
        keys += _write(script, leader, rng.choice((1, 4, 8)))
    script.wait(timeouts=0.3)
    script.end(loss)
    script.wait(timeouts=rng.choice((0, 2, 2)))
    script.connect(leader)
    return keys


def _write_with_late_replies(script: Script, leader: str) -> list[str]:
    """Cut off the leader, which gets new writes and only then the replies that were on their way."""
    late, lost = script.cut(script.nodes, [leader], "hold"), script.cut([leader], script.nodes)
    keys = _write(script, leader, script.rng.between(1, 6))
    script.end(late)
    script.wait(hops=3)
    script.connect(leader)
    script.end(lost)
    return keys
