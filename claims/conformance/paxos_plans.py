"""The plans for single-decree Paxos, in the chapter and in the suite.

A run has only one decision, which takes a few round trips, so random faults rarely affect it. The first proposals
therefore start during a fault, and some plans replace the faults with ones that let several ballots partly succeed.

See docs/reference/plans.md.
"""

from __future__ import annotations

from collections.abc import Iterator, Mapping, Sequence
from dataclasses import dataclass, field
from typing import Final, TypeAlias

from msgspec.structs import replace

from ...harness.plan import Delay, Disk, Fault, Link, Occurrence, Plan, PlannedOperation
from ...harness.randomness import SeededRng, stream
from ...harness.system import Stage
from ...impl.node import MS, Rng

HOP_NS: Final = MS
"""The delay of a message during partial ballots. It is short, so that few timers of the nodes interfere."""

BALLOT_NS: Final = 7 * HOP_NS
"""The time for a request, both phases of its ballot, and the reply."""

SESSION: Final = ("learn", "learn", "propose", "learn", "propose")
"""The consecutive requests of one client, which may get a late or duplicate reply to an earlier one."""

Step: TypeAlias = Fault | tuple[int, str, str]
"""A fault, or the time, action and node of a request."""


@dataclass(frozen=True)
class Proposals:
    """A workload in which clients propose distinct values and ask for the chosen one.

    Each client has one operation, so that an operation that waits for a crashed node does not delay the others. Only
    one client makes several, at nodes of its own choice.

    Attributes:
        may_crash_all: Whether the fault budget lets any number of nodes be down at once.
    """

    may_crash_all: bool
    minimum: Mapping[str, int] = field(default_factory=dict)

    def operations(self, stage: Stage, rng: Rng) -> Sequence[PlannedOperation]:
        """Return competing proposals, later requests, and a proposal and a query at each node after the heal."""
        burst_ns = rng.choice((1, 5, 20, 100)) * MS
        proposers = rng.shuffled(stage.nodes)[: 2 + rng.below(3)]
        requests = [(rng.below(burst_ns), "propose", node) for node in proposers]
        requests += [
            (rng.below(stage.heal_ns), action, rng.choice(stage.nodes))
            for action in ("propose", "learn", "propose", "learn")
        ]
        step_ns = (stage.quiet_ns - stage.heal_ns) // len(stage.nodes)
        for turn, node in enumerate(rng.shuffled(stage.nodes)):
            requests += [(stage.heal_ns + turn * step_ns, "propose", node), (stage.final_ns, "learn", node)]
        return [_request(client, *request) for client, request in enumerate(sorted(requests))]

    def adjust(self, plan: Plan, kinds: Sequence[str], /) -> Plan:
        """Start the requests during a fault, or replace the fault phase with overlapping or partial ballots."""
        rng = SeededRng(stream(plan.seed, "paxos"))
        style = rng.weighted({"random": 3, "overlapping": 2, "partial": 3})
        begin_ns = _time_of_a_fault(plan, rng)
        if style == "random" or plan.nodes == 1 or not {"loss", "delay", "partition"}.issubset(kinds):
            return _with_empty_value(_with_session(_starting_at(plan, begin_ns), begin_ns), rng)
        restarts = self.may_crash_all and rng.happens(1, 2)
        slow_links: dict[str, Link] = {}
        if style == "partial":
            hop_ns, steps = HOP_NS, list[Step]()
            if restarts and rng.happens(1, 2):
                nodes = rng.shuffled(plan.node_ids)
                steps += _restarted_proposer(nodes, begin_ns)
                begin_ns += 2 * BALLOT_NS
                if rng.happens(1, 2):  # it also misses its own prepare request, so its promise does not have the ballot
                    slow_links[f"{nodes[0]}>{nodes[0]}"] = Link(delay=Delay(min_ns=3 * HOP_NS, max_ns=3 * HOP_NS))
            steps += _partial_ballots(plan, rng, begin_ns)
        else:
            hop_ns = rng.choice((1, 5, 15)) * HOP_NS
            steps = list(_overlapping_ballots(plan, rng, begin_ns, hop_ns))
            steps += [fault for fault in plan.faults if fault.fault not in {"crash", "partition"}]
        later = [operation for operation in plan.operations if operation.at_ns >= plan.phases.heal_ns]
        first_client = 1 + max(operation.client for operation in plan.operations)
        requests = sorted(step for step in steps if isinstance(step, tuple))
        faults = [step for step in steps if isinstance(step, Fault) and (restarts or step.fault != "crash")]
        if self.may_crash_all and rng.happens(2, 3):  # the last ballots must recover the value from the disks
            faults.append(Fault(fault="crash", at_ns=plan.phases.heal_ns - 1, undo_after_ns=0, nodes=plan.node_ids))
        plan = replace(
            plan,
            style="" if style == "partial" else plan.style,
            operations=(*(_request(client, *each) for client, each in enumerate(requests, first_client)), *later),
            faults=tuple(fault for fault in faults if fault.fault in kinds),
            links={"*": Link(delay=Delay(min_ns=hop_ns * 19 // 20, max_ns=hop_ns)), **slow_links},
            disks={"*": Disk(sync_ns=HOP_NS // 50)},
        )
        return _with_empty_value(plan if style == "partial" else _with_session(plan, begin_ns), rng)


def _time_of_a_fault(plan: Plan, rng: SeededRng) -> int:
    """Draw a time just after the start of a fault, early enough for several ballots before the heal.

    Crashes and partitions are left out, because they are frequent enough to meet the ballots anyway.
    """
    latest_ns = plan.phases.heal_ns * 3 // 4
    starts_ns = [each.at_ns for each in plan.faults if each.at_ns and each.fault not in {"crash", "partition"}]
    early_ns = [at_ns for at_ns in starts_ns if at_ns < latest_ns]
    return rng.choice(early_ns) + 1 if early_ns else rng.below(latest_ns)


def _starting_at(plan: Plan, begin_ns: int) -> Plan:
    """Compress the requests of the fault phase into its part from `begin_ns` on."""
    heal_ns = plan.phases.heal_ns
    operations = (
        replace(each, at_ns=begin_ns + each.at_ns * (heal_ns - begin_ns) // heal_ns) if each.at_ns < heal_ns else each
        for each in plan.operations
    )
    return replace(plan, operations=tuple(operations))


def _with_session(plan: Plan, at_ns: int) -> Plan:
    """Add a client that makes the requests of `SESSION`, unless the plan leaves all proposals until the heal."""
    if not any(each.action == "propose" and each.at_ns < plan.phases.heal_ns for each in plan.operations):
        return plan
    client = 1 + max(operation.client for operation in plan.operations)
    session = (
        replace(_request(number, at_ns, action, ""), client=client) for number, action in enumerate(SESSION, client)
    )
    return replace(plan, operations=(*plan.operations, *session))


def _with_empty_value(plan: Plan, rng: SeededRng) -> Plan:
    """In one run of three, let the first proposal have an empty value, which code may take for no value."""
    first = next((each for each in plan.operations if each.action == "propose"), None)
    if not rng.happens(1, 3):
        return plan
    return replace(
        plan, operations=tuple(replace(each, argument="") if each is first else each for each in plan.operations)
    )


def _request(client: int, at_ns: int, action: str, node: str) -> PlannedOperation:
    return PlannedOperation(client, at_ns, action, argument=f"v{client}" if action == "propose" else None, node=node)


def _overlapping_ballots(plan: Plan, rng: SeededRng, begin_ns: int, hop_ns: int) -> Iterator[Step]:
    """Yield concurrent requests, a network that delivers messages several ballots late, and restarts after votes."""
    lasts_ns = hop_ns * rng.between(10, 60)
    for _ in range(rng.between(4, 16)):
        yield begin_ns + rng.below(lasts_ns), rng.choice(("propose", "propose", "learn")), rng.choice(plan.node_ids)
    yield Fault(fault="loss", at_ns=0, rate=rng.choice((0.05, 0.2, 0.35)))
    yield Fault(fault="delay", at_ns=0, rate=rng.choice((0.2, 0.4, 0.6)), amount_ns=hop_ns * rng.between(4, 40))
    yield Fault(fault="duplication", at_ns=0, rate=rng.choice((0.05, 0.4)), amount_ns=hop_ns * rng.between(1, 20))
    for _ in range(rng.between(plan.nodes, 4 * plan.nodes)):
        sent = Occurrence(rng.choice(plan.node_ids), "send", rng.between(1, 6 * plan.nodes))
        yield Fault(fault="crash", on=sent, undo_after_ns=0)


def _restarted_proposer(nodes: Sequence[str], at_ns: int) -> Iterator[Step]:
    """Yield two proposals at the first node, which restarts before it gets its own first accept request.

    Only a minority accepts the first value, and the second ballot does not reach that minority.
    """
    proposer, *others = nodes
    minority = tuple(sorted(others[len(nodes) // 2 :]))
    yield at_ns, "propose", proposer
    sides = (tuple(sorted((proposer, *minority))),)
    yield Fault(fault="partition", at_ns=at_ns + 5 * HOP_NS // 2, undo_after_ns=HOP_NS, sides=sides)
    yield Fault(fault="crash", at_ns=at_ns + 7 * HOP_NS // 2, undo_after_ns=2 * HOP_NS, nodes=(proposer,))
    yield at_ns + BALLOT_NS, "propose", proposer
    sides = (tuple(sorted(node for node in nodes if node not in minority)),)
    yield Fault(fault="partition", at_ns=at_ns + BALLOT_NS, undo_after_ns=BALLOT_NS, sides=sides)


def _partial_ballots(plan: Plan, rng: SeededRng, begin_ns: int) -> Iterator[Step]:
    """Yield proposals in sequence. Each phase of a ballot reaches some nodes at once, and the others late or never.

    A request arrives after one hop. Its prepares, promises, accepts and votes are sent one hop after each other.
    """
    majority, proposers = plan.nodes // 2 + 1, rng.shuffled(plan.node_ids)
    for turn in range(rng.between(3, 8)):
        at_ns = begin_ns + turn * BALLOT_NS
        proposer = proposers[turn] if turn < len(proposers) and rng.happens(3, 4) else rng.choice(proposers)
        yield at_ns, "propose", proposer
        yield at_ns + BALLOT_NS - 2 * HOP_NS, "learn", rng.choice(proposers)
        others = [node for node in proposers if node != proposer]
        promising = rng.shuffled(others)[: majority - 1 - rng.happens(1, 8)]
        accepting = rng.shuffled(promising if rng.happens(1, 2) else others)[: rng.between(0, majority - 1)]
        replying = accepting if rng.happens(1, 2) else []
        for begin, end, reached in ((0, 5, promising), (5, 7, accepting), (7, 9, replying), (9, 14, [])):
            cut = Fault(
                fault="partition",
                at_ns=at_ns + begin * HOP_NS // 2,
                undo_after_ns=(end - begin) * HOP_NS // 2,
                sides=(tuple(sorted((proposer, *reached))),),
            )
            is_slow = end < 14 and rng.happens(1, 2)
            yield replace(cut, mode="slow", amount_ns=rng.between(HOP_NS, 3 * BALLOT_NS)) if is_slow else cut
        for node in proposers:
            if rng.happens(1, 3):
                yield Fault(fault="crash", at_ns=at_ns + BALLOT_NS - HOP_NS // 2, undo_after_ns=0, nodes=(node,))
