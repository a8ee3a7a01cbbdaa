"""Shrinking passes that simplify links, disks and clocks, and replace network faults with per-message overrides.

A failure may need just one late message, while its plan has loss, delays and partitions that affect a hundred others.
With a full trace, each lost or late message gets an override (`Plan.deliveries`) and all links get a constant delay.
The network faults and most overrides can then be removed. Each remaining override counts as a fault.
"""

from __future__ import annotations

from collections import Counter
from collections.abc import Mapping, Sequence
from dataclasses import dataclass, field
from itertools import product
from statistics import median_low
from typing import Any, Final

from msgspec.structs import replace

from ...checkers.minimal import ddmin
from ...histories.trace import Trace
from ...impl.node import MS
from ..plan import Delay, Delivery, Link
from ..plan_edits import UNITS_NS
from .failure import Failure, Proposals

OVERRIDES_MAX: Final = 40
"""The maximum number of overrides to start from. With more, too many would remain after shrinking."""

LATE_FACTORS: Final = (50, 10, 4, 2, 1)
"""Thresholds for a late message, in multiples of the median delay. The first ones select the fewest messages."""

RELIABLE_LINK: Final = Link(delay=Delay(shape="constant", min_ns=MS, max_ns=MS), fifo=True)


def simplify_environment(failure: Failure) -> Proposals:
    """Use reliable FIFO links with constant delay and default disks and clocks, all at once or one at a time."""
    plan = failure.plan
    if (yield replace(plan, links={"*": RELIABLE_LINK}, disks={}, clocks={}, deliveries={})):
        return
    defaults: Mapping[str, Any] = {
        "disks": {},
        "clocks": {},
        "links": {"*": plan.links.get("*", RELIABLE_LINK)},
    }
    for part, value in defaults.items():
        if (yield (simpler := replace(plan, **{part: value}))):
            plan = simpler
    for part in Link.__struct_fields__:
        links = {name: replace(link, **{part: getattr(RELIABLE_LINK, part)}) for name, link in plan.links.items()}
        if (yield (simpler := replace(plan, links=links))):
            plan = simpler


def remove_overrides(failure: Failure) -> Proposals:
    """Remove delivery overrides by delta debugging."""
    plan = failure.plan
    yield from ddmin(tuple(plan.deliveries.items()), lambda remaining: replace(plan, deliveries=dict(remaining)))


@dataclass
class MessageOutcome:
    """The observed outcome of sending one message.

    Attributes:
        name: The message's key in `Plan.deliveries`.
        sent_ns: The time at which it was sent.
        delays: The delay of each delivered copy.
        drop_reason: The reason why it was dropped, or "".
    """

    name: str
    sent_ns: int
    delays: list[int] = field(default_factory=list)
    drop_reason: str = ""


def override_deliveries(failure: Failure) -> Proposals:
    """Add overrides for the lost and late messages: first those that no partition dropped, then all."""
    if failure.retrace is None or failure.plan.deliveries:
        return
    plan = failure.plan
    outcomes = message_outcomes(failure.retrace().evidence.trace)
    delays = [outcome.delays[0] for outcome in outcomes if outcome.delays]
    if not delays:
        return
    median_ns = median_low(delays)
    partition_kinds = {fault.fault for fault in plan.faults if fault.sides or fault.cut}
    links = {"*": Link(delay=Delay(shape="constant", min_ns=median_ns, max_ns=median_ns))}
    for chosen in ([outcome for outcome in outcomes if outcome.drop_reason not in partition_kinds], outcomes):
        for late_factor, copy_index in product(LATE_FACTORS, (0, -1)):
            deliveries = _overrides(chosen, late_factor * median_ns, copy_index)
            if len(deliveries) <= OVERRIDES_MAX and (yield replace(plan, links=links, deliveries=deliveries)):
                break


def message_outcomes(trace: Trace) -> list[MessageOutcome]:
    """Return the outcome of each message in the order of sending, except for messages still in flight."""
    outcomes: dict[Any, MessageOutcome] = {}
    sent: Counter[str] = Counter()
    for note in trace:
        if note.kind == "send":
            link = f"{note.node}>{note.fact('to')}"
            sent[link] += 1
            outcomes[note.fact("message_id")] = MessageOutcome(f"{link}#{sent[link]}", note.time)
        elif note.kind == "deliver":
            outcome = outcomes[note.fact("message_id")]
            outcome.delays.append(note.time - outcome.sent_ns)
        elif note.kind == "drop" and note.fact("why") != "its receiver is dead":
            outcomes[note.fact("message_id")].drop_reason = str(note.fact("why"))
    return [outcome for outcome in outcomes.values() if outcome.delays or outcome.drop_reason]


def _overrides(outcomes: Sequence[MessageOutcome], late_ns: int, copy_index: int) -> dict[str, Delivery]:
    """Return overrides for lost and late messages. Only one copy is delivered: the one at `copy_index`."""
    overrides = {}
    for outcome in outcomes:
        if not outcome.delays:
            overrides[outcome.name] = Delivery(None)
        elif outcome.delays[copy_index] >= late_ns:
            overrides[outcome.name] = Delivery(outcome.delays[copy_index])
    return overrides


def round_overrides(failure: Failure) -> Proposals:
    """Round the delays of overrides up to 1 s, 100 ms, 10 ms or 1 ms, all together or one at a time."""
    plan = failure.plan
    all_then_each = [list(plan.deliveries), *([name] for name in plan.deliveries)]
    for names, unit_ns in product(all_then_each, UNITS_NS):
        rounded = {name: _round_up(plan.deliveries[name], unit_ns) for name in names}
        if (yield replace(plan, deliveries=plan.deliveries | rounded)):
            return


def _round_up(delivery: Delivery, unit_ns: int) -> Delivery:
    if delivery.delay_ns is None:
        return delivery
    return replace(delivery, delay_ns=-(-delivery.delay_ns // unit_ns) * unit_ns)
