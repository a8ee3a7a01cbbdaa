"""Generates the faults of a run on real servers from a seed, and its operations if the user draws them.

The simulator makes thousands of runs and enables a few kinds of fault in each. Here there is only one run, so every
requested fault is injected, with time to recover in between. A run without a given duration ends on coverage: it has a
timed fault of each kind for each node, and then the `triggered` ones.

A timed fault lasts 50% to 65% of its interval.
"""

from __future__ import annotations

from collections import Counter
from collections.abc import Callable, Collection, Iterator, Sequence
from contextlib import suppress
from typing import Any, Final

from msgspec.structs import replace

from ...histories.errors import MalformedHistory, UsageError, no_such
from ...histories.open_operation import freeze_for_recording
from ...impl.node import MS, SECOND, Rng
from ...specs.model import Call, Model, acknowledgements, get_validate, model_name
from ...specs.workloads import Workload, plannable_workload, workload_for
from ...specs.workloads.containers import BlockingQueueWorkload
from ...specs.workloads.locks import LockWorkload
from ...specs.workloads.planning import planned_final_reads
from ...specs.workloads.short import ShortPrograms
from ..faults import PROFILES
from ..faults.partitions import SHAPES, Cut
from ..plan import LEADER, Fault, Phases, Plan, PlannedOperation
from ..randomness import SeededRng, stream
from ..threads.modeled.subject import Subject
from .clients import is_read, nodes_of_client
from .faults import ACTIONS, FAULTS_BY_NAME
from .plans import ACKNOWLEDGEMENT

WHOLE_CLUSTER: Final = ("stop-all", "power-loss")
"""The faults that hit all nodes at once. Not every server promises to survive them."""

LIVE_PROFILES: Final = {**PROFILES, "full": ("pause", "kill", "partition", *WHOLE_CLUSTER)}

TRIGGERED: Final = frozenset({"pause", "kill", "crash", "restart", "partition", "one-way", "hold", *WHOLE_CLUSTER})
"""The faults that are also injected right after an acknowledgement, because they cut a node off at one instant."""

INTERVALS_MIN: Final = 5
"""The least number of intervals with timed faults in a run that ends on coverage."""

RECOVERY_ALLOWANCE_NS: Final = 4 * SECOND
"""What the bound of such a run allows for each triggered fault, in addition to one interval."""


def fault_names(faults: str, custom: Collection[str] = ()) -> dict[str, bool]:
    """Parse a list such as "pause,kill". Map each fault to True if it is listed, or False if a profile implies it."""
    words = [word.strip() for word in faults.split(",") if word.strip()]
    profiles = {name: kinds for name, kinds in LIVE_PROFILES.items() if name not in custom}
    for word in words:
        if word not in {*FAULTS_BY_NAME, *profiles, *custom}:
            supported = (name for name, fault in FAULTS_BY_NAME.items() if fault.fault in ACTIONS)
            raise no_such("fault", word, [*supported, "full", *custom])
    return {name: name in words for word in words for name in profiles.get(word, (word,))}


def draw_covering_faults(
    plan: Plan, names: Sequence[str], interval_ns: int, *, has_leader: bool, overlap: int = 1
) -> tuple[list[Fault], int]:
    """Return faults in which each kind hits each node, and the time that they may take.

    The triggered faults of one kind visit the nodes in a row. So one of them hits the leader even if it is not known,
    unless a fault on a follower deposes it. A fault that has only one possible target is triggered twice.
    """
    timed = [name for name in names for _ in range(1 if name in WHOLE_CLUSTER else plan.nodes)]
    timed_ns = max(INTERVALS_MIN, -(-len(timed) // overlap)) * interval_ns
    timed_plan = replace(plan, phases=Phases(heal_ns=timed_ns))
    faults = draw_faults(timed_plan, timed, interval_ns, has_leader=has_leader, overlap=overlap)
    rng, triggered = SeededRng(stream(plan.seed, "triggered faults")), []
    for name in rng.shuffled([name for name in names if name in TRIGGERED]):
        has_one_target = name in WHOLE_CLUSTER or plan.nodes == 1
        for target in plan.node_ids[:1] * 2 if has_one_target else rng.shuffled(plan.node_ids):
            fault = _draw_fault(name, rng, plan.node_ids, target, isolates=True)
            triggered.append(replace(fault, on=ACKNOWLEDGEMENT, undo_after_ns=interval_ns))
    return [*faults, *triggered], timed_ns + len(triggered) * (interval_ns + RECOVERY_ALLOWANCE_NS)


def draw_faults(
    plan: Plan, names: Sequence[str], interval_ns: int, *, has_leader: bool, overlap: int = 1
) -> list[Fault]:
    """Return `overlap` faults per interval, each lasting over half of it.

    Intervals are shortened to use every name and to hit every node. Only after that do faults prefer the leader, and
    partitions take other shapes than one isolated node.
    """
    rng, faults = SeededRng(stream(plan.seed, "faults")), []
    hitting_all = (*WHOLE_CLUSTER, "partition", "hold", "slow") if plan.nodes == 2 else WHOLE_CLUSTER
    needed = max(len(names), plan.nodes if set(names).isdisjoint(hitting_all) else 1)
    count = max(-(-needed // overlap), plan.phases.heal_ns // interval_ns) if names else 0
    remaining: list[str] = []
    hits, hits_by_name = Counter[str](), Counter[tuple[str, str]]()
    for number in range(count * overlap):
        remaining = remaining or rng.shuffled(names)
        name, percent_ns = remaining.pop(), plan.phases.heal_ns // count // 100
        target = min(rng.shuffled(plan.node_ids), key=lambda node: (hits_by_name[name, node], hits[node]))
        # A kind that is never triggered has only these faults to reach each node.
        is_spread = len(hits) == plan.nodes and (name in TRIGGERED or hits_by_name[name, target] > 0)
        if is_spread and has_leader and rng.happens(2, 3):
            target = LEADER
        elif name not in WHOLE_CLUSTER:
            hits[target] += 1
            hits_by_name[name, target] += 1
        faults.append(
            replace(
                _draw_fault(name, rng, plan.node_ids, target, isolates=not is_spread),
                at_ns=percent_ns * (100 * (number // overlap) + rng.between(20, 30)),
                undo_after_ns=percent_ns * rng.between(50, 65),
            )
        )
    return sorted(faults, key=lambda fault: fault.at_ns or 0)


def _draw_fault(name: str, rng: SeededRng, nodes: Sequence[str], target: str, *, isolates: bool) -> Fault:
    fault = FAULTS_BY_NAME.get(name, Fault(fault=name))
    match name:
        case "stop-all" | "power-loss":
            return fault
        case "one-way":
            cuts_outgoing = rng.happens(1, 2) or target == LEADER or len(nodes) <= 2
            return replace(
                fault, sides=((target,) if cuts_outgoing else tuple(other for other in nodes if other != target),)
            )
        case "partition" | "hold" | "slow":
            shape = rng.weighted({shape: shape.weight for shape in SHAPES if shape.nodes_min <= len(nodes)})
            cut = shape.cuts(rng, rng.shuffled(nodes))
            if isolates or (cut.sides and len(cut.sides[0]) == 1):
                cut = Cut(sides=((target,),))
            delay_ns = rng.logarithmic(50, 500) * MS if name == "slow" else 0
            return replace(fault, sides=cut.sides, cut=cut.links, amount_ns=delay_ns)
        case "delay":
            fault = replace(fault, rate=1.0, amount_ns=rng.logarithmic(50, 1_000) * MS)
        case "loss":
            fault = replace(fault, rate=rng.rate("0.1", "0.4"))
        case "truncate":
            fault = replace(fault, count=rng.logarithmic(1, 4_096))
        case "bit-flip":
            fault = replace(fault, count=rng.logarithmic(1, 8))
        case "clock-offset" | "clock-step":
            fault = replace(fault, amount_ns=rng.choice((1, -1)) * rng.logarithmic(1, 300) * SECOND)
    return replace(fault, nodes=(target,))


def draw_operations(
    plan: Plan, model: Model[Any], draw: Callable[[Rng, int], Call], *, clients: int, readers: int, rate: float
) -> Iterator[PlannedOperation]:
    """Yield `rate` operations per second until the heal, with each client bound to a node.

    Raises:
        UsageError: The model does not accept the generated operations.
    """
    rng, nodes = SeededRng(stream(plan.seed, "operations")), plan.node_ids
    calls = [draw(rng, number) for number in range(1, max(1, round(rate * plan.phases.heal_ns / SECOND)) + 1)]
    for drawn, at_ns in zip(calls, sorted(rng.below(plan.phases.heal_ns) for _ in calls), strict=True):
        if not isinstance(drawn, Call):
            raise UsageError(f"`draw` returned {drawn!r}; it must return an upheld.Call")
        call = Call(drawn.action, freeze_for_recording(drawn.key), freeze_for_recording(drawn.argument))
        if problem := _why_invalid(model, call):
            raise UsageError(f"`draw` returned a call that {model_name(model)} rejects: {problem}")
        client = rng.below(clients + readers * is_read(call, model, None))
        own = nodes_of_client(client, nodes, clients if client < clients else readers)
        node = rng.choice(own) if len(own) > 1 else own[0]
        yield PlannedOperation(client, at_ns, call.action, call.key, call.argument, node)


def plan_final_reads(plan: Plan, subject: Subject) -> list[PlannedOperation] | None:
    """Return the final reads for the plan's operations, or None if the model's workload makes them during the run.

    It cannot make them for a lock or a blocking queue, since it does not know what the user's calls have left there.
    """
    workload = plannable_workload(subject.model, subject.actions)
    with suppress(UsageError):  # no workload can be derived for this model
        if workload is None and not isinstance(
            workload_for(subject.model, subject.actions), LockWorkload | BlockingQueueWorkload
        ):
            return None
    reads = _final_reads(subject, workload, [Call(each.action, each.key, each.argument) for each in plan.operations])
    node = plan.node_ids[0]
    return [PlannedOperation(0, plan.phases.final_ns, each.action, each.key, each.argument, node) for each in reads]


def _final_reads(subject: Subject, workload: Workload | None, calls: Sequence[Call]) -> list[Call]:
    if workload is not None:
        return planned_final_reads(workload, calls)
    writes = sum(call.action in acknowledgements(subject.model) for call in calls)
    actions = tuple(each for each in subject.actions if not _why_invalid(subject.model, Call(each)))
    keys = tuple(dict.fromkeys(call.key for call in calls))
    return list(ShortPrograms(subject.model, actions).final_reads(keys, writes + 1))


def _why_invalid(model: Model[Any], call: Call) -> str:
    try:
        if (validate := get_validate(model)) is not None:
            validate(call)
    except MalformedHistory as problem:
        return str(problem).rstrip(".")
    return ""
