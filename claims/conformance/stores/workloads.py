"""The two kinds of run of a store suite: random faults followed by a recovery, and one lasting fault.

See docs/reference/conform.md.
"""

from __future__ import annotations

from collections.abc import Callable, Iterator, Mapping, Sequence
from dataclasses import dataclass, field
from itertools import count
from typing import Any, Final, Literal

from msgspec.structs import replace

from ....harness.plan import Delay, Disk, Fault, Link, Phases, Plan, PlannedOperation
from ....harness.probes import plan_probes
from ....harness.randomness import SeededRng, stream
from ....harness.system import Stage
from ....harness.workloads import GetsAndPuts, operation, with_constant_delays
from ....impl.node import MS, Rng
from .availability import ATTEMPTS
from .operations import LOCAL_READ, READS
from .timing import fit_to_timeouts, longest_timeout_ns, recovery_ns

LANES: Final = 3
"""The number of clients that share the operations of one planned client, so that a timeout holds up few of them."""

BURSTS: Final = (0, 0, 8, 20)
"""The number of bursts in which a run's operations start together, or 0 to leave them spread out."""

REREADS: Final = (0, 8)
"""The number of consecutive reads that accompany every other write of a run. They may see it half done."""

JITTER: Final = Fault(fault="delay", at_ns=0, rate=0.2, amount_ns=250 * MS)
"""A fault that every other run gets. It delays some messages by longer than a whole operation takes."""

PER_KEY: Final = 35
"""The approximate number of operations per key."""

ROUND_TIMEOUTS: Final = 6
"""The time for one round of final reads, in multiples of the longest timeout."""

FIRST_PROBE_VALUE: Final = 1001
"""Larger than the values of the random operations, so that all written values are unique."""

INTERRUPTED_EVERY: Final = 13
"""One in this many runs has interrupted writes. It is coprime to the period of the styles, so that none loses all runs."""

HOP_NS: Final = MS
WRITE_HOPS: Final = 6
"""The delay of a message and of a sync in a run with interrupted writes, and how many of these a write may take."""

Defaults = Callable[[Plan], Mapping[str, Any]]
"""Returns the defaults of the settings that depend on the plan."""


def _no_defaults(_: Plan) -> Mapping[str, Any]:
    return {}


def _prepare(plan: Plan, defaults: Defaults) -> Plan:
    return fit_to_timeouts(replace(plan, settings={**defaults(plan), **plan.settings}))


def with_jitter(plan: Plan, kinds: Sequence[str]) -> Plan:
    """Return the plan, in every other run with the fault `JITTER`."""
    is_added = JITTER.fault in kinds and SeededRng(stream(plan.seed, "jitter")).happens(1, 2)
    return replace(plan, faults=(JITTER, *plan.faults)) if is_added else plan


def _probes(
    plan: Plan, actions: Sequence[str], clients: Mapping[str, int], at_ns: int, values: Iterator[int]
) -> Iterator[PlannedOperation]:
    """Yield the writes and reads that test availability. Each node gets its own key and start, to avoid contention."""
    for number, (node, client) in enumerate(clients.items()):
        start_ns = at_ns + number * plan.client_timeout_ns // len(clients)
        key = f"probe{number + 1}"
        yield from plan_probes(actions, [node] * ATTEMPTS, client=client, at_ns=start_ns, key=key, values=values)


def _with_interrupted_writes(plan: Plan, values: Iterator[int]) -> Plan:
    """Replace the faults with restarts of nodes that are serving a write, each followed by another write of that key.

    The node may have sent something that it had not made durable. It stays down until its messages to itself are lost,
    and reaches different majorities before and after, so that its peers cannot tell it what it forgot.
    """
    rng = SeededRng(stream(plan.seed, "interrupted writes"))
    faults, operations = list[Fault](), list(plan.operations)
    clients = count(1 + max((each.client for each in operations), default=0))
    period_ns, majority = longest_timeout_ns(plan.settings), plan.nodes // 2 + 1
    for number in range(1, plan.phases.heal_ns // period_ns):
        node, *others = rng.shuffled(plan.node_ids)
        first_ns = number * period_ns + rng.below(period_ns // 2)
        crash_ns = first_ns + rng.between(HOP_NS, WRITE_HOPS * HOP_NS)
        second_ns = crash_ns + 2 * HOP_NS
        faults.append(Fault(fault="crash", at_ns=crash_ns, undo_after_ns=HOP_NS, nodes=(node,)))
        for at_ns, length_ns in ((first_ns, second_ns - first_ns), (second_ns, 2 * WRITE_HOPS * HOP_NS)):
            sides = ((node, *others[: majority - 1]), tuple(others[majority - 1 :]))
            faults.append(Fault(fault="partition", at_ns=at_ns, undo_after_ns=length_ns, sides=sides))
            operations.append(operation(next(clients), at_ns, "put", f"interrupted{number}", values, node))
            others.reverse()
    faults.sort(key=lambda fault: fault.at_ns or 0)
    return replace(plan, style="", faults=tuple(faults), operations=tuple(operations))


@dataclass(frozen=True, kw_only=True)
class RandomOperations:
    """Random operations under random faults, and a test of the recovery.

    Once the store has had time to recover, each key is read twice through each node. Writes resume only after that,
    because they would hide a replica that catches up only when there is a new write.

    Attributes:
        actions: The actions of the store, out of get, put, delete, cas and `LOCAL_READ`.
        repeats: Whether some runs write the same values repeatedly.
        waits_for_start: Whether the operations begin only after the store has had time to start.
        defaults: The settings that depend on the plan.
    """

    has_independent_requests = True

    actions: tuple[str, ...]
    repeats: bool = False
    waits_for_start: bool = False
    defaults: Defaults = _no_defaults
    minimum: Mapping[str, int] = field(default_factory=lambda: {"get": 1, "put": 1})

    def operations(self, stage: Stage, rng: Rng) -> Sequence[PlannedOperation]:
        """Return the operations of the fault phase."""
        always = tuple(action for action in self.actions if action in {"get", "put", LOCAL_READ})
        workload = GetsAndPuts(
            actions=self.actions, always=always, per_key=PER_KEY, after_heal=0, writes_zero=True, repeats=self.repeats
        )
        planned = workload.operations(stage, rng)
        clients = 1 + max(each.client for each in planned)
        bursts = rng.choice(BURSTS)
        step_ns = stage.heal_ns // bursts if bursts else 1
        rereads, result = rng.choice(REREADS), []
        for number, each in enumerate(each for each in planned if each.at_ns < stage.heal_ns):
            client = each.client + number % LANES * clients
            moved = replace(each, client=client, at_ns=max(stage.begin_ns, each.at_ns - each.at_ns % step_ns))
            result.append(moved)
            if each.action not in READS and rng.below(2):
                reader = replace(moved, client=client + LANES * clients, action="get", argument=None)
                result += [replace(reader, node=rng.choice(stage.nodes)) for _ in range(rereads)]
        return result

    def adjust(self, plan: Plan, kinds: Sequence[str], /) -> Plan:
        """Fit the plan to the timeouts, and add the final reads and the probes."""
        plan = with_jitter(plan, kinds)
        values = count(FIRST_PROBE_VALUE)
        may_interrupt = plan.nodes >= 3 and {"crash", "partition"}.issubset(kinds)
        if may_interrupt and plan.seed % INTERRUPTED_EVERY == INTERRUPTED_EVERY - 1:
            link = Link(delay=Delay(shape="constant", min_ns=HOP_NS, max_ns=HOP_NS))
            plan = _prepare(
                replace(plan, faults=(), links={"*": link}, disks={"*": Disk(sync_ns=HOP_NS)}), self.defaults
            )
            plan = _with_interrupted_writes(plan, values)
        else:
            plan = _prepare(plan, self.defaults)
        if SeededRng(stream(plan.seed, "equal clock readings")).happens(1, 4):
            plan = with_constant_delays(plan)
        start_ns = recovery_ns(plan.settings) if self.waits_for_start else 0
        planned = [replace(each, at_ns=start_ns + each.at_ns) for each in plan.operations]
        heal_ns = start_ns + plan.phases.heal_ns
        final_ns = heal_ns + plan.client_timeout_ns + recovery_ns(plan.settings) + 1
        round_ns = ROUND_TIMEOUTS * longest_timeout_ns(plan.settings)
        live = [node for node in plan.node_ids if node not in plan.forsaken]
        clients = dict(zip(live, count(1 + max((each.client for each in planned), default=0)), strict=False))
        last_actions = ("get", LOCAL_READ) if LOCAL_READ in self.actions else ("get",)
        reads = [
            PlannedOperation(client=client, at_ns=at_ns, action=action, key=key, node=node)
            for at_ns, actions in ((final_ns, ("get",)), (final_ns + round_ns, last_actions))
            for action in actions
            for key in dict.fromkeys(each.key for each in planned)
            for node, client in clients.items()
        ]
        probes = list(_probes(plan, self.actions, clients, final_ns + 2 * round_ns, values))
        end_ns = final_ns + 2 * round_ns + (2 + (len(reads) + len(probes)) // len(clients)) * plan.client_timeout_ns
        return replace(plan, operations=(*planned, *reads, *probes), phases=Phases(heal_ns, heal_ns, final_ns, end_ns))


@dataclass(frozen=True, kw_only=True)
class LastingFault:
    """One partition or crash that lasts much longer than a recovery, with a client next to each node.

    Every client writes a shared key before the fault. It writes and then reads that key right after the fault begins,
    and again once the store has had time to recover. Then it probes the availability of its node.

    Attributes:
        crashes: How many nodes a crash may take down.
        favors_one: Whether at least half of the faults affect only one node, which leaves a quorum for most keys.
        defaults: The settings that depend on the plan.
    """

    crashes: Literal["one", "minority", "any"] = "one"
    favors_one: bool = False
    defaults: Defaults = _no_defaults
    minimum: Mapping[str, int] = field(default_factory=dict)

    def operations(self, stage: Stage, rng: Rng) -> Sequence[PlannedOperation]:  # noqa: ARG002  # the Workload protocol
        """Return no operations. They depend on the fault, so `adjust` plans them."""
        return ()

    def adjust(self, plan: Plan, kinds: Sequence[str], /) -> Plan:
        """Replace the faults and the operations of the plan."""
        plan = _prepare(replace(plan, style="", faults=(), forsaken=()), self.defaults)
        rng = SeededRng(stream(plan.seed, "lasting fault"))
        clients, values = dict(zip(plan.node_ids, count(), strict=False)), count(1)
        timeout_ns, bound_ns = plan.client_timeout_ns, recovery_ns(plan.settings)
        step_ns = timeout_ns + timeout_ns // 4
        fault_ns = bound_ns // 2 + step_ns
        recovered_ns = fault_ns + max(bound_ns, 2 * step_ns) + 1
        steps = [(fault_ns - step_ns, "put")]
        steps += [step for at_ns in (fault_ns + 1, recovered_ns) for step in ((at_ns, "put"), (at_ns + step_ns, "get"))]
        planned = [
            operation(clients[node], at_ns + turn * timeout_ns // (4 * plan.nodes), action, "x", values, node)
            for at_ns, action in steps
            for turn, node in enumerate(rng.shuffled(plan.node_ids))
        ]
        planned += _probes(plan, ("put", "get"), clients, recovered_ns + 2 * step_ns, values)
        end_ns = recovered_ns + 2 * step_ns + (2 * ATTEMPTS + 1) * timeout_ns
        possible = [kind for kind in kinds if kind in {"partition", "crash"} and plan.nodes > 1]
        faults = (self._draw_fault(rng.choice(possible), clients, fault_ns, rng),) if possible else ()
        return replace(plan, operations=tuple(planned), faults=faults, phases=Phases(end_ns, end_ns, end_ns, end_ns))

    def _draw_fault(self, kind: str, clients: Mapping[str, int], at_ns: int, rng: SeededRng) -> Fault:
        nodes = rng.shuffled(list(clients))
        count_max = {"one": 1, "minority": max(1, (len(nodes) - 1) // 2), "any": len(nodes) - 1}
        size = rng.between(1, count_max[self.crashes if kind == "crash" else "any"])
        size = 1 if self.favors_one and rng.happens(1, 2) else size
        if kind == "crash":
            return Fault(fault=kind, at_ns=at_ns, nodes=tuple(sorted(nodes[:size])))
        sides = (sorted(nodes[:size]), sorted(nodes[size:]))
        return Fault(
            fault=kind, at_ns=at_ns, sides=tuple((*side, *(f"c{clients[node]}" for node in side)) for side in sides)
        )
