"""Random walks through the life of a Raft cluster: it shrinks to one voter, grows, and hands its leadership over.

Each step asks for one change, whose *subject* is the node that joins, leaves or takes over. Random faults strike the
subject or the leader just before or after the request. Meanwhile clients write, and read at the nodes that may have
missed the write. The walk assumes that each change succeeds in its step. If one is late, the plan is only less pointed.
"""

from __future__ import annotations

from collections.abc import Collection
from typing import Final, NamedTuple

from ...harness.plan import Fault
from ...histories.event import MEMBERSHIP, TRANSFER
from .raft_script import Script

STEPS: Final = (4, 6)
MEMBERS_MAX: Final = 5
COMMIT_HOPS: Final = 12
"""The message delays within which a request reaches the leader, and all nodes learn that its entry is committed."""

DISTURBANCES: Final = {"none": 2, "restart": 2, "restart-all": 1, "crash": 1, "pause": 3, "isolate": 2, "deafen": 2}
"""The faults of a step, with their weights. A deaf node sends but does not receive."""


class Disturbance(NamedTuple):
    """The faults of a step.

    Attributes:
        kind: The first, which begins `hops` message delays after the request, or for None some writes before it.
        later_kind: The one that joins it after the next write.
    """

    kind: str
    victim: str
    hops: int | None
    later_kind: str = "none"


def write_lifetime(script: Script, kinds: Collection[str], turn: int) -> None:
    """Add a walk with the changes that these kinds of fault allow. In every other `turn`, it first goes to one voter."""
    may_change = MEMBERSHIP.issubset(kinds)
    walk = _Walk(script, may_change=may_change, may_transfer=TRANSFER in kinds)
    if may_change and len(script.nodes) > 1 and turn % 2:
        walk.write_descent(hears_reply=turn % 4 == 1)
    walk.write()


def _transfer_once(node: str) -> Fault:
    return Fault(fault=TRANSFER, nodes=(node,), undo_after_ns=0)


class _Walk:
    def __init__(self, script: Script, *, may_change: bool, may_transfer: bool) -> None:
        self._script, self._rng = script, script.rng
        self._may_change, self._may_transfer = may_change, may_transfer
        self._last_number = len(script.nodes)
        self._leader = ""  # unless a fault may have deposed it
        self._key = "k0"

    def write(self) -> None:
        script, rng = self._script, self._rng
        is_growing = len(script.nodes) == 1 or rng.happens(1, 4)
        for _ in range(rng.between(*STEPS)):
            size = len(script.nodes)
            if self._may_transfer and size > 1 and (not self._may_change or rng.happens(1, 4)):
                self._transfer()
                continue
            if size == 1:
                self._restart_sole_voter()
            is_growing = size == 1 or (is_growing and size < MEMBERS_MAX and rng.happens(2, 3))
            if is_growing:
                self._join()
            else:
                self._leave()
        if self._may_transfer and len(script.nodes) > 1:
            self._leave_transfer_open()

    def write_descent(self, *, hears_reply: bool) -> None:
        """Remove all nodes but one, and the leader last. It then misses the election of its successor.

        Nodes that use a configuration before it is committed reach this state only without `hears_reply`.
        """
        script, leader = self._script, self._ensure_leader()
        while len(script.nodes) > 2:
            follower = self._draw_follower(leader)
            script.begin(Fault(fault="leave", nodes=(follower,)))
            script.nodes = tuple(node for node in script.nodes if node != follower)
            script.wait(timeouts=3)
        self._remove(leader, Disturbance("none" if hears_reply else "deafen", leader, 0, later_kind="pause"))

    # --- steps

    def _join(self) -> None:
        leader = self._ensure_leader()
        self._last_number += 1
        joiner = f"n{self._last_number}"
        self._script.nodes += (joiner,)
        disturbance = self._draw_disturbance(leader, joiner)
        self._write_step(Fault(fault="join", joins=joiner), joiner, disturbance._replace(hops=disturbance.hops or 0))

    def _restart_sole_voter(self) -> None:
        """Read throughout its election, which needs no message that a plan could wait for."""
        script, leader = self._script, self._ensure_leader()
        script.put(leader, self._key)
        script.restart([leader])
        for _ in range(12):
            script.get(leader, self._key, hops=0)
            script.wait(timeouts=0.1)

    def _leave(self) -> None:
        leader = self._ensure_leader()
        leaving = leader if self._rng.happens(2, 3) else self._draw_follower(leader)
        self._remove(leaving, self._draw_disturbance(leader, leaving))

    def _remove(self, leaving: str, disturbance: Disturbance) -> None:
        self._write_step(Fault(fault="leave", nodes=(leaving,)), leaving, disturbance)
        self._script.nodes = tuple(node for node in self._script.nodes if node != leaving)
        if leaving == self._leader:
            self._leader = ""

    def _transfer(self) -> None:
        leader = self._ensure_leader()
        successor = self._draw_follower(leader)
        if self._rng.happens(1, 5):
            self._transfer_late(leader, successor)
            return
        disturbance = self._draw_disturbance(leader, successor)
        if self._rng.happens(1, 4):  # only a transfer elects a leader while the old one still has its lease
            disturbance = Disturbance("deafen", leader, 0)
        self._write_step(_transfer_once(successor), successor, disturbance)
        self._leader = self._leader and successor

    def _transfer_late(self, leader: str, successor: str) -> None:
        """Hold the leader's messages to its successor until it has abandoned the transfer. It then misses the election."""
        script = self._script
        held = script.cut([leader], [successor], mode="hold")
        script.begin(_transfer_once(successor))
        script.wait(timeouts=4)  # without a write, which would put the successor behind
        handles = self._disturb("deafen", leader)
        script.end(held)
        script.wait(hops=COMMIT_HOPS)
        self._write_and_read(leader, {leader})
        script.end(*handles)
        script.wait(timeouts=1.5)
        self._leader = ""

    def _leave_transfer_open(self) -> None:
        """End with a transfer that must complete after the heal, or that must be abandoned because its target is dead."""
        script = self._script
        successor = self._draw_follower(self._ensure_leader())
        # A change that is still queued might need the dead node.
        if not self._may_change and self._rng.happens(1, 2):
            script.stop("crash", [successor])
            script.permanent_crashes = (successor,)
        script.begin(Fault(fault=TRANSFER, nodes=(successor,)))
        script.wait(hops=self._rng.between(1, 8))

    def _write_step(self, request: Fault, subject: str, disturbance: Disturbance) -> None:
        script, leader = self._script, self._leader
        kind, victim, hops, later_kind = disturbance
        handles = []
        if hops is None:
            handles = self._disturb(kind, victim)
            for _ in range(3):  # the victim falls behind
                script.put(leader, self._key, hops=2)
        script.begin(request)
        if hops is not None:
            script.wait(hops=hops)
            handles = self._disturb(kind, victim)
        has_transfer = self._may_transfer and request.fault != TRANSFER and self._rng.happens(1, 4)
        if has_transfer:
            script.begin(_transfer_once(self._rng.choice(script.nodes)))
        script.wait(hops=COMMIT_HOPS)
        self._write_and_read(victim, {leader, subject})
        handles += self._disturb(later_kind, victim)
        for _ in range(2):
            script.wait(timeouts=1.2)
            self._write_and_read(victim, {leader, subject})
        script.end(*handles)
        script.get(victim, self._key)
        script.wait(timeouts=1.5)
        if {kind, later_kind} != {"none"} or has_transfer:
            self._leader = ""

    # --- their parts

    def _ensure_leader(self) -> str:
        if not self._leader:
            self._leader = self._rng.choice(self._script.nodes)
            self._script.elect(self._leader)
            self._script.wait(timeouts=1)  # with leases, a node refuses to vote for that long after its start
            self._script.put(self._leader, self._key)
        return self._leader

    def _draw_follower(self, leader: str) -> str:
        return self._rng.choice([node for node in self._script.nodes if node != leader])

    def _draw_disturbance(self, leader: str, subject: str) -> Disturbance:
        rng = self._rng
        hops = None if rng.happens(1, 4) else rng.between(0, COMMIT_HOPS)
        later_kind = rng.weighted(DISTURBANCES) if rng.happens(1, 3) else "none"
        return Disturbance(rng.weighted(DISTURBANCES), rng.choice((leader, subject)), hops, later_kind)

    def _disturb(self, kind: str, victim: str) -> list[int]:
        """Begin a fault, and return the handles that end it."""
        script = self._script
        others = [node for node in script.nodes if node != victim]
        match kind:
            case "restart":
                script.restart([victim])
            case "restart-all":
                script.restart(script.nodes)
            case "crash" | "pause":
                return [script.stop(kind, [victim])]
            case "isolate" if others:
                return [script.cut(others, [victim]), script.cut([victim], others)]
            case "deafen" if others:
                return [script.cut(others, [victim])]
        return []

    def _write_and_read(self, victim: str, readers: Collection[str]) -> None:
        script = self._script
        writers = [node for node in script.nodes if node != victim] or [victim]
        script.put(self._rng.choice(writers), self._key, hops=8)
        for node in sorted(readers):
            script.get(node, self._key, hops=0)
