"""Shrinking passes that remove and simplify faults, and convert between timed and event-triggered faults."""

from __future__ import annotations

from collections import Counter
from collections.abc import Iterator, Mapping
from functools import partial
from itertools import chain, combinations
from typing import Any, Final

from msgspec.structs import replace

from ...checkers.minimal import ddmin
from ...histories.event import Event
from ...histories.trace import LIFECYCLE, Note
from ..faults import ALL_FAULTS
from ..faults.crash_causes import as_plain_crash
from ..faults.nodes import RESTART
from ..faults.steps import step_of
from ..plan import LEADER, Fault, Occurrence, Plan
from ..plan_edits import UNITS_NS, with_fault, with_faults
from .failure import Failure, Proposals, descend_greedily

SINGLE_KINDS: Final = {"crash-loop": "crash"}
"""Maps a repeating fault kind to the kind of a single repetition."""

COMMON_FIELDS: Final = ("fault", "at_ns", "on", "after_ns", "armed_ns", "undo_after_ns", "joins", "nodes")


def remove_faults(failure: Failure) -> Proposals:
    """Remove faults by delta debugging."""
    yield from ddmin(failure.plan.faults, lambda faults: with_faults(failure.plan, faults))


def merge_faults(failure: Failure) -> Proposals:
    """Merge two faults of one kind into one that affects the nodes of both, at either time or spanning both."""
    yield from descend_greedily(failure.plan, _merge_candidates)


def simplify_faults(failure: Failure) -> Proposals:
    """Simplify each fault: clear unused fields, never undo it, make it symmetric, drop messages, affect one node."""
    plan = failure.plan
    for at in range(len(plan.faults)):
        plan = yield from descend_greedily(plan, partial(_simplification_candidates, at=at))


def _merge_candidates(plan: Plan) -> Iterator[Plan]:
    for (first, one), (second, other) in combinations(enumerate(plan.faults), 2):
        if one.fault == other.fault and not (one.joins or other.joins):
            rest = [fault for at, fault in enumerate(plan.faults) if at not in (first, second)]
            for merged in filter(_is_valid, _merge_pair(one, other)):
                yield with_faults(plan, [*rest[:first], merged, *rest[first:]])


def _merge_pair(one: Fault, other: Fault) -> Iterator[Fault]:
    earlier, later = sorted((one, other), key=lambda fault: fault.at_ns or 0)
    nodes = tuple(dict.fromkeys((*one.nodes, *other.nodes))) if one.nodes and other.nodes else ()
    if earlier.at_ns is not None and later.at_ns is not None:
        yield replace(earlier, nodes=nodes, undo_after_ns=_merged_duration(earlier, later))
    if earlier.nodes != later.nodes:
        yield replace(earlier, nodes=nodes)
        yield replace(later, nodes=nodes)


def _merged_duration(earlier: Fault, later: Fault) -> int | None:
    """Return the duration of `earlier` if it is extended to the end of `later`."""
    if later.undo_after_ns is None or earlier.at_ns is None or later.at_ns is None:
        return None
    return later.at_ns + later.undo_after_ns - earlier.at_ns


def _simplification_candidates(plan: Plan, at: int) -> Iterator[Plan]:
    """Yield plans with one aspect of this fault simplified. No step can be reversed, so the process terminates."""
    fault = plan.faults[at]
    # A plan that allows only restarts may fail in another way after a kill.
    must_stay = fault.fault == RESTART and "crash" not in plan.profile.split(",")
    plain_crash = [] if must_stay else [as_plain_crash(fault)]
    for change in (*plain_crash, *_simplifications(fault, plan.node_ids)):
        simpler = replace(fault, **change)
        if simpler != fault and _is_valid(simpler):
            yield with_fault(plan, at, simpler)


def _is_valid(fault: Fault) -> bool:
    return fault.fault not in ALL_FAULTS or not ALL_FAULTS[fault.fault].problem(fault)


def _simplifications(fault: Fault, nodes: tuple[str, ...]) -> Iterator[dict[str, Any]]:
    defaults = Fault(fault="")
    kind = ALL_FAULTS.get(fault.fault)
    if kind is not None:
        unused = set(Fault.__struct_fields__) - {*COMMON_FIELDS, *kind.reads}
        yield {name: getattr(defaults, name) for name in sorted(unused)}
    if fault.fault in SINGLE_KINDS:
        yield {"fault": SINGLE_KINDS[fault.fault], "amount_ns": 0, "count": 0}
    if fault.undo_after_ns is not None and not step_of(fault):
        yield {"undo_after_ns": None}
    if fault.one_way:
        yield {"one_way": False}
    if fault.messages:
        yield {"messages": ()}
    if fault.after_ns:  # not 0, which would start the fault in the middle of a handler
        yield {"after_ns": 1}
    if fault.mode != "drop":
        yield {"mode": "drop", "amount_ns": 0, "oldest": 0}
    yield from _narrow_targets(fault, nodes)
    yield from _round_numbers(fault)


def _narrow_targets(fault: Fault, nodes: tuple[str, ...]) -> Iterator[dict[str, Any]]:
    if len(fault.nodes) > 1:
        yield from ({"nodes": (node,)} for node in fault.nodes)
        yield from ({"nodes": tuple(other for other in fault.nodes if other != node)} for node in fault.nodes)
    if not fault.nodes and fault.on is None and "nodes" in getattr(ALL_FAULTS.get(fault.fault), "reads", ()):
        yield from ({"nodes": (node,)} for node in nodes)
    if fault.cut:
        yield from ({"cut": (), "sides": ((node,),)} for node in nodes)
        yield from ({"cut": fault.cut[:at] + fault.cut[at + 1 :]} for at in range(len(fault.cut)) if len(fault.cut) > 1)
    if sum(map(len, fault.sides)) > 1:
        yield from ({"sides": ((node,),)} for node in nodes)
        yield from ({"sides": sides} for sides in _smaller_sides(fault.sides))


def _smaller_sides(sides: tuple[tuple[str, ...], ...]) -> Iterator[tuple[tuple[str, ...], ...]]:
    """Yield the sides with one side removed (its nodes join the unnamed ones), or with one name removed."""
    for at in reversed(range(len(sides))):
        if len(sides) > 1:
            yield sides[:at] + sides[at + 1 :]
        for name in sides[at]:
            if len(sides[at]) > 1:
                smaller = tuple(other for other in sides[at] if other != name)
                yield (*sides[:at], smaller, *sides[at + 1 :])


def _round_numbers(fault: Fault) -> Iterator[dict[str, Any]]:
    """Yield simpler numbers: a rate of 1 or with one decimal, a smaller count, rounder durations."""
    if fault.rate not in (0.0, 1.0):
        yield {"rate": 1.0}
        yield {"rate": round(fault.rate, 1) or fault.rate}
    if fault.count > 1:
        yield from ({"count": count} for count in (1, fault.count // 2, fault.count - 1))
    if fault.oldest > 1:
        yield from ({"oldest": count} for count in (1, fault.oldest - 1))
    if fault.amount_ns:
        rounded = (round(fault.amount_ns / unit_ns) * unit_ns for unit_ns in UNITS_NS)
        yield from ({"amount_ns": amount_ns} for amount_ns in rounded if amount_ns)
    if fault.undo_after_ns and fault.at_ns is None:
        yield from ({"undo_after_ns": round(fault.undo_after_ns / unit_ns) * unit_ns} for unit_ns in UNITS_NS)


# --- conversion between timed and event-triggered faults
#
# A timed fault misses its moment once an earlier event is removed, but a fault at the third vote of n2 does not.
# Neither form is simpler. Converting is useful because other passes may then remove more.

TRIGGER_CANDIDATES_MAX: Final = 6
"""The number of notes before a fault's start that are considered as its trigger."""


def convert_to_event_triggers(failure: Failure) -> Proposals:
    """Trigger each timed fault by a note recorded shortly before it, on an affected node or else on any node."""
    plan = failure.plan
    notes = [note for note in failure.run.evidence.trace if note.node in plan.node_ids and note.kind not in LIFECYCLE]
    for at, fault in enumerate(plan.faults):
        if fault.at_ns:
            for on in _trigger_candidates(fault, notes, plan):
                candidate = with_fault(plan, at, replace(fault, at_ns=None, on=on))
                if (yield candidate):
                    plan = candidate
                    break


def trigger_earlier(failure: Failure) -> Proposals:
    """Trigger each fault at an earlier occurrence of its event: the first, k/2 or k-1."""
    plan = failure.plan
    for at in range(len(plan.faults)):
        plan = yield from descend_greedily(plan, partial(_with_smaller_k, at=at))


def _with_smaller_k(plan: Plan, at: int) -> Iterator[Plan]:
    on = plan.faults[at].on
    if on is not None:
        for k in sorted({1, on.k // 2, on.k - 1} - {0, on.k}):
            yield with_fault(plan, at, replace(plan.faults[at], on=replace(on, k=k)))


def convert_to_timed_faults(failure: Failure) -> Proposals:
    """Convert all event-triggered faults, or one at a time, to timed faults at their observed start times."""
    started = list_started_faults(failure)
    triggered = (at for at, fault in enumerate(failure.plan.faults) if fault.on is not None)
    yield from _replace_all_then_each(failure.plan, {at: started[at] for at in triggered if at in started})


def list_started_faults(failure: Failure) -> dict[int, Fault]:
    """Return the faults that started, by their index in the plan, each with a start time in place of its trigger."""
    events = (event for event in failure.run.evidence.history.of("nemesis") if event.action in ALL_FAULTS)
    started = {}
    for at, event in zip(failure.run.began_ns, events, strict=False):  # both are in the order of the starts
        fault = failure.plan.faults[at]
        if fault.on is not None:
            nodes = fault.nodes if fault.nodes or fault.sides or fault.cut else _affected_nodes(event)
            fault = replace(fault, on=None, after_ns=0, armed_ns=0, at_ns=event.time, nodes=nodes)
        started[at] = fault
    return started


def _replace_all_then_each(plan: Plan, replacements: Mapping[int, Fault]) -> Iterator[Plan]:
    if len(replacements) > 1:
        yield with_faults(plan, (replacements.get(at, fault) for at, fault in enumerate(plan.faults)))
    for at, fault in replacements.items():
        yield with_fault(plan, at, fault)


def _trigger_candidates(fault: Fault, notes: list[Note], plan: Plan) -> Iterator[Occurrence]:
    """Yield the rarest event shortly before the fault, first on the affected nodes and then on all nodes."""
    at_ns = fault.at_ns or 0
    counts: Counter[tuple[str, str]] = Counter()
    occurrences = []
    for note in notes:
        if note.time > at_ns:
            break
        counts[note.node, note.kind] += 1
        occurrences.append(Occurrence(note.node, f"note:{note.kind}", counts[note.node, note.kind]))
    names = set(chain(fault.nodes, *fault.sides[:1]))
    if LEADER in names:
        names.add(next((on.node for on in reversed(occurrences) if on.event == "note:leads"), plan.node_ids[0]))
    for candidates in (names, set(plan.node_ids)):
        recent = [on for on in occurrences if on.node in candidates][-TRIGGER_CANDIDATES_MAX:]
        if recent:
            yield min(reversed(recent), key=lambda on: on.k)


def _affected_nodes(event: Event) -> tuple[str, ...]:
    """Return the nodes affected by a nemesis event."""
    value = event.value
    return tuple(str(name) for name in value) if isinstance(value, tuple) else ()
