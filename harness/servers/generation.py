"""Generates the operations and faults of a run on real servers from a seed.

The simulator makes thousands of runs and enables a few kinds of fault in each. Here there is only one run, so every
requested fault is injected, one after another, with time to recover in between.
"""

from __future__ import annotations

from collections import Counter
from collections.abc import Callable, Iterator, Mapping, Sequence
from itertools import islice
from typing import Any, Final

from msgspec.structs import replace

from ...histories.errors import MalformedHistory, UsageError, no_such
from ...histories.open_operation import freeze_for_recording
from ...impl.node import MS, SECOND, Rng
from ...specs.model import Call, acknowledgements, get_validate, is_pure, model_name
from ...specs.workloads import Workload, plannable_workload
from ...specs.workloads.derived import KEYED_ACTIONS
from ...specs.workloads.planning import planned_calls, planned_final_reads
from ..faults import FAULTS, PROFILES
from ..faults.partitions import SHAPES
from ..plan import LEADER, Fault, Plan, PlannedOperation
from ..randomness import SeededRng, stream
from ..threads.modeled.programs import final_reads, make_operation
from ..threads.modeled.subject import Subject
from .faults import ACTIONS

FAULTS_BY_NAME: Final[Mapping[str, Fault]] = {
    **{kind: Fault(fault=kind) for kind in (*ACTIONS, *FAULTS)},
    "kill": Fault(fault="crash"),
    "stop-all": Fault(fault="crash"),
    "one-way": Fault(fault="partition", one_way=True),
    "hold": Fault(fault="partition", mode="hold"),
    "slow": Fault(fault="partition", mode="slow"),
}
"""The fault names that users can request, each with the fields that it implies."""

ACTIVE_KEYS: Final = 3
OPERATIONS_PER_KEY: Final = 30
"""The operations per key. The key is then left alone until the final reads, so that no later write hides a lost one."""


def fault_names(faults: str) -> dict[str, bool]:
    """Parse a list such as "pause,kill". Map each fault to True if it is listed, or False if a profile implies it."""
    words = [word.strip() for word in faults.split(",") if word.strip()]
    for word in words:
        if word not in {*FAULTS_BY_NAME, *PROFILES}:
            raise no_such("fault", word, (name for name, fault in FAULTS_BY_NAME.items() if fault.fault in ACTIONS))
    return {name: name in words for word in words for name in PROFILES.get(word, (word,))}


def draw_faults(plan: Plan, names: Sequence[str], interval_ns: int, *, has_leader: bool) -> Iterator[Fault]:
    """Yield one fault per interval, lasting over half of it. Intervals are shortened so that every name is used."""
    rng = SeededRng(stream(plan.seed, "faults"))
    count = max(len(names), plan.phases.heal_ns // interval_ns) if names else 0
    remaining: list[str] = []
    for number in range(count):
        remaining = remaining or rng.shuffled(names)
        percent_ns = plan.phases.heal_ns // count // 100
        yield replace(
            _draw_fault(remaining.pop(), rng, plan.node_ids, has_leader=has_leader),
            at_ns=percent_ns * (100 * number + rng.between(20, 30)),
            undo_after_ns=percent_ns * rng.between(50, 65),
        )


def _draw_fault(name: str, rng: SeededRng, nodes: Sequence[str], *, has_leader: bool) -> Fault:
    fault = FAULTS_BY_NAME[name]
    target = LEADER if has_leader and rng.happens(2, 3) else rng.choice(nodes)
    match name:
        case "stop-all" | "power-loss":
            return fault
        case "one-way":
            cuts_outgoing = rng.happens(1, 2) or target == LEADER or len(nodes) == 1
            return replace(
                fault, sides=((target,) if cuts_outgoing else tuple(other for other in nodes if other != target),)
            )
        case "partition" | "hold" | "slow":
            shape = rng.weighted({shape: shape.weight for shape in SHAPES if shape.nodes_min <= len(nodes)})
            cut = shape.cuts(rng, rng.shuffled(nodes))
            sides = ((target,),) if cut.sides == ((LEADER,),) else cut.sides
            delay_ns = rng.logarithmic(50, 500) * MS if name == "slow" else 0
            return replace(fault, sides=sides, cut=cut.links, amount_ns=delay_ns)
        case "delay":
            fault = replace(fault, rate=1.0, amount_ns=rng.logarithmic(50, 1_000) * MS)
        case "loss":
            fault = replace(fault, rate=rng.rate("0.1", "0.4"))
        case "clock-offset" | "clock-step":
            fault = replace(fault, amount_ns=rng.choice((1, -1)) * rng.logarithmic(1, 300) * SECOND)
    return replace(fault, nodes=(target,))


def draw_operations(
    plan: Plan, subject: Subject, draw: Callable[[Rng, int], Call] | None, *, clients: int, rate: float
) -> Iterator[PlannedOperation]:
    """Yield `rate` operations per second until the heal, with each client bound to a node, and then the final reads.

    Raises:
        UsageError: The model does not accept the generated operations.
    """
    rng, nodes = SeededRng(stream(plan.seed, "operations")), plan.node_ids
    workload = plannable_workload(subject.model, subject.actions)
    if draw is None and workload is not None and workload.initial_read is not None:
        raise UsageError(
            f"cannot generate operations for {model_name(subject.model)} without its initial value. "
            "Pass `draw`, or a model instance that has one"
        )
    count = max(1, round(rate * plan.phases.heal_ns / SECOND))
    if draw is None and workload is not None:
        calls = list(islice(planned_calls(workload, rng.below), count))
    else:
        draw = draw or _reads_and_writes(subject)
        calls = [draw(rng, number) for number in range(1, count + 1)]
    for call, at_ns in zip(calls, sorted(rng.below(plan.phases.heal_ns) for _ in calls), strict=True):
        client = rng.below(clients)
        node = nodes[client % len(nodes)] if clients >= len(nodes) else rng.choice(nodes)
        key, argument = freeze_for_recording(call.key), freeze_for_recording(call.argument)
        if problem := _why_invalid(subject, Call(call.action, key, argument)):
            raise UsageError(f"cannot generate operations for {model_name(subject.model)}: {problem}. Pass `draw`")
        yield PlannedOperation(client, at_ns, call.action, key, argument, node)
    frozen = [Call(call.action, freeze_for_recording(call.key), freeze_for_recording(call.argument)) for call in calls]
    for read in _final_reads(subject, workload, frozen):
        for number in range(len(nodes)) if is_pure(subject.model, read, 1) else [rng.below(len(nodes))]:
            yield PlannedOperation(number, plan.phases.final_ns, read.action, read.key, read.argument, nodes[number])


def _final_reads(subject: Subject, workload: Workload | None, calls: Sequence[Call]) -> list[Call]:
    if workload is not None:
        return planned_final_reads(workload, calls)
    writes = sum(call.action in acknowledgements(subject.model) for call in calls)
    actions = tuple(each for each in subject.actions if not _why_invalid(subject, Call(each)))
    reader = Subject(make=subject.make, model=subject.model, actions=actions, perform=subject.perform)
    keys: tuple[Any, ...] = tuple(dict.fromkeys(call.key for call in calls))
    return [Call(read.action, read.key, read.argument) for read in final_reads(reader, keys, writes + 1)]


def _why_invalid(subject: Subject, call: Call) -> str:
    try:
        if (validate := get_validate(subject.model)) is not None:
            validate(call)
    except MalformedHistory as problem:
        return str(problem).rstrip(".")
    return ""


def _reads_and_writes(subject: Subject) -> Callable[[Rng, int], Call]:
    """Return a generator of equally many reads and writes. No value is written to a key twice."""
    writes = [action for action in subject.actions if action in acknowledgements(subject.model)]
    reads = [action for action in subject.actions if action not in writes]
    written: Counter[str | None] = Counter()

    def draw(rng: Rng, number: int) -> Call:
        action = rng.choice(rng.choice([actions for actions in (writes, reads) if actions]))
        key = (
            f"k{number // OPERATIONS_PER_KEY + rng.below(ACTIVE_KEYS)}"
            if KEYED_ACTIONS & subject.model.actions
            else None
        )
        written[key] += action in writes
        return Call(action, key, make_operation(subject, action, 0, key, written[key]).argument)

    return draw
