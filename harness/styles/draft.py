"""A plan to which a style adds faults and operations, within the fault budget."""

from __future__ import annotations

from collections.abc import Sequence
from typing import Final

from msgspec.structs import astuple, replace

from ..faults.generator import STOPPING
from ..faults.membership import needs_operator
from ..faults.service_partitions import SERVICE_PARTITION
from ..plan import LEADER, Fault, Phases, Plan, PlannedOperation
from ..randomness import SeededRng
from ..swarm import Outline
from ..system import System, has_independent_requests
from ..workloads import is_from_user
from .calibration import Calibration

FAULT_WEIGHTS: Final = {"partition": 12, "crash": 6, "pause": 1}
"""The kinds of fault that take a node out of the protocol for a while."""


class Draft:
    """An adjusted plan, and what a style needs to know in order to add to it.

    Attributes:
        kinds: The allowed kinds of fault.
        begin_ns, heal_ns: The interval in which timed faults start.
        unit_ns: The length of a typical timeout.
        nodes: The initial nodes and those that join.
        crashable: The nodes that may crash at any time, even all at once.
        has_ordered_links: Whether no message may overtake another.
        has_fifo_links: Whether some link of this plan keeps the order of its messages.
        may_replay: Whether the nodes may get each other's old messages again.
        has_sparse_messages: Whether a node gets less than one message from its peers per timeout, but some.
        is_read: That of the variant.
        has_user_workload: Whether the user's code planned the operations.
        has_independent_requests: The result of `has_independent_requests` for the workload.
        faults, operations: Those of the finished plan.
    """

    def __init__(
        self,
        plan: Plan,
        system: System,
        kinds: Sequence[str],
        outline: Outline,
        calibration: Calibration,
        rng: SeededRng,
        *,
        beyond_budget: bool,
    ) -> None:
        variant = system.variant(plan.variant)
        self.plan, self.kinds, self.calibration, self.rng = plan, kinds, calibration, rng
        self.faults, self.operations = list(plan.faults), list(plan.operations)
        self.begin_ns, self.heal_ns, self.unit_ns = 0, plan.phases.heal_ns, outline.unit_ns
        if self.heal_ns != outline.heal_ns:  # the workload has moved or stretched the fault phase
            self.begin_ns = min((each.at_ns for each in self.operations if each.at_ns < self.heal_ns), default=0)
            self.unit_ns = max(1, (self.heal_ns - self.begin_ns) // outline.units)
        self.nodes = (*plan.node_ids, *(fault.joins for fault in plan.faults if fault.joins))
        self.has_ordered_links = variant.ordered_links
        self.has_fifo_links = any(link.fifo for link in plan.links.values())
        self.may_replay = "duplication" in kinds and not self.has_fifo_links and len(self.nodes) > 1
        messages = sum(calibration.kinds_among_nodes().values())
        self.has_sparse_messages = 0 < messages < outline.units * calibration.node_runs
        self.is_read = variant.is_read
        self.has_user_workload = is_from_user(variant.workloads[plan.workload])
        self.has_independent_requests = has_independent_requests(variant.workloads[plan.workload])
        self.crashable = [node for node in self.nodes if "crash" in kinds and node not in variant.never_crash]
        if system.budget.crashed_max != "all" and not beyond_budget:
            is_used_up = any(fault.fault in STOPPING or needs_operator(fault) for fault in plan.faults)
            self.crashable = [] if is_used_up else rng.shuffled(self.crashable)[: (len(self.crashable) - 1) // 2]

    def finish(self) -> Plan:
        """Return the plan, with its faults in order of start time."""
        faults = sorted(self.faults, key=lambda fault: fault.at_ns or 0)
        return replace(self.plan, faults=tuple(faults), operations=tuple(self.operations))

    @property
    def clients(self) -> list[str]:
        """The names of the clients that have operations so far."""
        return [f"c{client}" for client in sorted({each.client for each in self.operations})]

    def end_faults(self, end_ns: int) -> None:
        """End all faults so far by `end_ns`, and remove those that may start later."""
        faults, self.faults = self.faults, []
        for fault in faults:
            if fault.at_ns is not None and fault.at_ns < end_ns:
                length_ns = end_ns if fault.undo_after_ns is None else fault.undo_after_ns
                self.faults.append(replace(fault, undo_after_ns=min(length_ns, end_ns - fault.at_ns)))

    def move_heal(self, heal_ns: int, *, removing_from_ns: int) -> list[PlannedOperation]:
        """Move the heal and the later phases, and remove the operations from a given time up to the final phase.

        Returns:
            The removed operations of the fault phase.
        """
        phases, shift_ns = self.plan.phases, heal_ns - self.heal_ns
        kept = [each for each in self.operations if each.at_ns < removing_from_ns]
        removed = [each for each in self.operations if removing_from_ns <= each.at_ns < self.heal_ns]
        final = [each for each in self.operations if each.at_ns >= phases.final_ns]
        self.operations = kept + [replace(each, at_ns=each.at_ns + shift_ns) for each in final]
        self.plan = replace(self.plan, phases=Phases(*(at_ns + shift_ns for at_ns in astuple(phases))))
        self.heal_ns = heal_ns
        return removed

    def cut_off_services(self) -> None:
        """Cut the smaller side of each partition off from the services too, so that an arbiter replaces its nodes."""
        for fault in [each for each in self.faults if each.sides and each.mode != "slow"]:
            if nodes := tuple(name for name in min(fault.sides, key=len) if name in {LEADER, *self.nodes}):
                cut = replace(fault, fault=SERVICE_PARTITION, nodes=nodes, sides=(), mode="drop", one_way=False)
                self.faults.append(cut)

    def duration_ns(self, low: float, high: float) -> int:
        """Draw a log-uniform duration between two multiples of the timeout."""
        return max(1, self.unit_ns * self.rng.logarithmic(round(1_000 * low), round(1_000 * high)) // 1_000)

    def draw_victim(self) -> str:
        """Draw the leader, if the nodes note who leads, or a random node."""
        has_leader = "note:leads" in self.calibration.counts
        return LEADER if has_leader and self.rng.happens(2, 3) else self.rng.choice(self.nodes)

    def draw_outage(self, node: str, length_ns: int) -> list[Fault]:
        """Draw a partition, crash or pause of the node, as faults without a start. There are none if none is allowed."""
        rng, may_crash_all = self.rng, len(self.crashable) == len(self.nodes)
        allowed = {kind: weight for kind, weight in FAULT_WEIGHTS.items() if kind in self.kinds}
        if not may_crash_all and node not in self.crashable:
            allowed.pop("crash", None)
        if not allowed:
            return []
        kind = rng.weighted(allowed)
        if kind == "partition":
            return [self._draw_isolation(node, length_ns)]
        if kind == "pause":
            return [Fault(fault=kind, nodes=(node,), undo_after_ns=length_ns)]
        if may_crash_all and rng.happens(1, 6):
            return [Fault(fault=kind, nodes=self.nodes, undo_after_ns=0)]
        if rng.happens(1, 3):
            return [Fault(fault=kind, nodes=(node,), undo_after_ns=length_ns)]
        return self.draw_restart(node, length_ns)

    def draw_restart(self, node: str, length_ns: int) -> list[Fault]:
        """Draw an immediate restart. Often the node is cut off too, so that its peers cannot repair what it forgot."""
        restart = Fault(fault="crash", nodes=(node,), undo_after_ns=0)
        is_cut_off = "partition" in self.kinds and self.rng.happens(1, 2)
        return [restart, self._draw_isolation(node, length_ns)] if is_cut_off else [restart]

    def _draw_isolation(self, node: str, length_ns: int) -> Fault:
        """Draw a partition that leaves the node in a minority. Some cut one direction only, or also cut off clients."""
        rng = self.rng
        fault = Fault(fault="partition", undo_after_ns=length_ns, mode="hold" if rng.happens(1, 3) else "drop")
        others = [each for each in self.nodes if each != node]
        if others and rng.happens(3, 4):
            companions = rng.shuffled(others)[: rng.between(0, max(0, (self.plan.nodes - 3) // 2))]
            return replace(fault, sides=((node, *companions),), one_way=rng.happens(1, 5))
        if len(self.nodes) == 1 or rng.happens(1, 3):
            others += self.clients
        sides = (tuple(others), (node,))
        is_outward = node != LEADER and rng.happens(1, 3)  # only the last side resolves "leader" exclusively
        return replace(fault, sides=sides[::-1] if is_outward else sides, one_way=rng.happens(3, 4))
