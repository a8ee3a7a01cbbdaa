"""The schedules of the styles. Each function adds the faults and operations of one style to a draft."""

from __future__ import annotations

from collections.abc import Iterator, Mapping
from itertools import permutations
from math import isqrt
from typing import Final

from msgspec.structs import replace

from ..faults.links import replay_to
from ..plan import Fault, Occurrence
from .after_restart import add_restart_with_old_messages
from .draft import Draft
from .readers import add_readers

WEIGHT_SCALE: Final = 1 << 40
"""The fixed-point scale of weights. Integer weights make the choices identical on every machine."""

EVENT_GROUPS: Final = (("note",), ("note",), ("send", "message"), ("store", "erase", "timer"))
"""The events that `rare_events` chooses from. A group with many kinds does not crowd out the others."""


def dense(draft: Draft) -> None:
    """Add back-to-back partitions and crashes, each a few timeouts long."""
    _add_outages(draft, gap=0)


def rare_events(draft: Draft) -> None:
    """Add a fault right after a node does something rare, usually at that node. Other faults provoke such events."""
    rng = draft.rng
    _add_outages(draft, gap=rng.choice((0, 3, 10)))
    groups = [events for names in EVENT_GROUPS if (events := draft.calibration.events(*names))]
    for event in dict.fromkeys(_draw_rare(draft, rng.choice(groups)) for _ in range(rng.between(1, 2)) if groups):
        for on in _draw_occurrences(draft, event, rng.between(1, 2)):
            victim = on.node if rng.happens(5, 6) else draft.draw_victim()
            faults = draft.draw_outage(victim, draft.duration_ns(0.7, 4))
            # A crash or pause in the middle of a handler could separate an effect from the note that reports it.
            least_ns = 0 if all(fault.fault == "partition" for fault in faults) else 1
            after_ns = rng.choice((least_ns, draft.duration_ns(0.005, 0.3)))
            draft.faults += [replace(fault, on=on, after_ns=after_ns) for fault in faults]


def between_syncs(draft: Draft) -> None:
    """Restart nodes when one sync of a handler is complete and the next is not.

    If no handler is known to sync twice, also restart them after they send a message, which may rely on their disk.
    Some runs tear the unsynced writes, and then restart nodes in any sync. Without crashes, the runs have late
    messages instead.
    """
    if "crash" not in draft.kinds:
        late_messages(draft)
        return
    rng, resyncs = draft.rng, draft.calibration.events("resync")
    _add_outages(draft, gap=0 if resyncs else 10)
    events = [_draw_rare(draft, resyncs) for _ in range(3) if resyncs]
    are_all_rare = not any(map(draft.calibration.usual, events))  # then most runs would have no restart
    if not resyncs or rng.happens(1, 8) or are_all_rare:  # also for the handlers that the calibration did not reach
        events.append("resync")
    if "torn" in draft.kinds and rng.happens(1, 4):
        draft.faults.append(Fault(fault="torn", at_ns=0))
        events.append("sync")
    occurrences = [on for event in dict.fromkeys(events) for on in _draw_occurrences(draft, event, 5)]
    draft.faults += [Fault(fault="crash", on=on, undo_after_ns=0) for on in occurrences if on.node in draft.crashable]
    if not resyncs and (sent := draft.calibration.kinds_among_nodes()):
        for on in _draw_occurrences(draft, f"send:{_draw_rare(draft, sent)}", 2):
            faults = draft.draw_restart(on.node, draft.duration_ns(1, 8)) if on.node in draft.crashable else []
            draft.faults += [replace(fault, on=on, after_ns=1) for fault in faults]


def message_kinds(draft: Draft) -> None:
    """Drop or hold some kinds of message on some links for a while, and let the other kinds pass."""
    rng, kinds = draft.rng, draft.calibration.kinds_among_nodes()
    links = [f"{sender}>{receiver}" for sender, receiver in permutations(draft.nodes, 2)]
    if "partition" not in draft.kinds or not kinds or not links:
        dense(draft)
        return
    _add_outages(draft, gap=rng.choice((1, 3)))
    for kind in rng.shuffled(list(kinds))[: rng.between(1, 1 + len(kinds) // 2)]:
        at_ns, chance = draft.begin_ns + rng.below(2 * draft.unit_ns), rng.between(2, 6)
        while at_ns < draft.heal_ns:
            length_ns, is_held = draft.duration_ns(1, 8), rng.happens(1, 2) and not draft.has_ordered_links
            if cut := tuple(link for link in links if rng.happens(chance, 8)):
                fault = Fault(fault="partition", at_ns=at_ns, undo_after_ns=length_ns, cut=cut, messages=(kind,))
                draft.faults.append(replace(fault, mode="hold") if is_held else fault)
            at_ns += length_ns


def slow_input(draft: Draft) -> None:
    """Delay the input of a node, cut the node off, and keep reading from it while old messages still arrive.

    The nodes take turns, so one of them is the leader even if that is not known. There are no other faults, because
    the rest of the cluster has to move on quickly. If messages are sparse, only one node has a turn, and a long one.
    """
    if "partition" not in draft.kinds or draft.plan.nodes == 1:
        dense(draft)
        return
    at_ns, nodes = draft.begin_ns + draft.duration_ns(1.5, 3), draft.rng.shuffled(draft.plan.node_ids)
    if draft.has_sparse_messages:
        half_ns = (draft.heal_ns - draft.begin_ns) // 2
        _add_slow_turn(draft, nodes[0], draft.begin_ns, draft.begin_ns + half_ns, half_ns)
        return
    for node in nodes:
        late_ns = draft.duration_ns(0.5, 5)
        cut_ns = at_ns + draft.duration_ns(0.2, 1.5)
        at_ns = _add_slow_turn(draft, node, at_ns, cut_ns, late_ns)


def _add_slow_turn(draft: Draft, node: str, at_ns: int, cut_ns: int, late_ns: int) -> int:
    """Delay a node's input by `late_ns` until `cut_ns`, and then cut it off. Return the end of the partition."""
    end_ns = min(draft.heal_ns, cut_ns + max(late_ns, 2 * draft.unit_ns) + draft.unit_ns // 2)
    if cut_ns < draft.heal_ns:
        inward = tuple(f"{other}>{node}" for other in draft.plan.node_ids if other != node)
        slow = Fault(fault="partition", at_ns=at_ns, undo_after_ns=cut_ns - at_ns, cut=inward)
        cut = Fault(fault="partition", at_ns=cut_ns, undo_after_ns=end_ns - cut_ns, sides=((node,),))
        draft.faults += [replace(slow, mode="slow", amount_ns=late_ns), cut]
        add_readers(draft, node, range(at_ns, end_ns, 1 + draft.unit_ns // 4))
    return end_ns


def late_messages(draft: Draft) -> None:
    """Delay half of all messages by up to a few timeouts, so that they arrive in a later round, but before the heal.

    Outages or losses make the nodes begin new rounds.
    """
    rng, amount_ns = draft.rng, draft.duration_ns(1, 3)
    if "delay" not in draft.kinds or draft.has_fifo_links:
        dense(draft)
        return
    length_ns = max(0, draft.heal_ns - amount_ns)
    draft.faults.append(Fault(fault="delay", at_ns=0, undo_after_ns=length_ns, rate=0.5, amount_ns=amount_ns))
    if "loss" in draft.kinds and rng.happens(1, 2):
        draft.faults.append(Fault(fault="loss", at_ns=0, rate=0.2))
    else:
        dense(draft)


def replayed_messages(draft: Draft) -> None:
    """Deliver a node's old messages again while it is cut off and waits in vain, or right after it sends a rare one.

    When it is cut off, the other nodes often restart and get their old messages too.
    """
    if "partition" not in draft.kinds or not draft.may_replay:
        late_messages(draft)
        return
    rng, node = draft.rng, draft.rng.choice(draft.plan.node_ids)
    replay = replay_to(node, rng, since_ns=draft.heal_ns)
    at_ns = draft.begin_ns + draft.duration_ns(2, 4)
    while at_ns < draft.heal_ns:
        end_ns = min(draft.heal_ns, at_ns + draft.duration_ns(2, 5))
        times_ns = range(at_ns + draft.unit_ns, end_ns, 1 + draft.unit_ns // 2)
        draft.faults.append(Fault(fault="partition", at_ns=at_ns, undo_after_ns=end_ns - at_ns, sides=((node,),)))
        draft.faults += [replace(replay, at_ns=time_ns) for time_ns in times_ns]
        add_readers(draft, node, times_ns)
        add_restart_with_old_messages(draft, at_ns, spared=node, has_readers=True)
        at_ns = end_ns + draft.duration_ns(1, 3)
    if sent := draft.calibration.kinds_among_nodes():
        occurrences = _draw_occurrences(draft, f"send:{_draw_rare(draft, sent)}", 2)
        draft.faults += [replace(replay, nodes=(on.node,), on=on) for on in occurrences]


# --- faults


def _add_outages(draft: Draft, gap: int) -> None:
    """Fill the fault phase with outages of single nodes, up to `gap` timeouts apart."""
    rng = draft.rng
    at_ns = draft.begin_ns + draft.duration_ns(1, 4)
    while at_ns < draft.heal_ns:
        length_ns = draft.duration_ns(1, 4)
        draft.faults += [replace(fault, at_ns=at_ns) for fault in draft.draw_outage(draft.draw_victim(), length_ns)]
        at_ns += length_ns * rng.choice((5, 10, 10, 13, 16)) // 10 + rng.below(1 + gap * draft.unit_ns)


def _draw_rare(draft: Draft, counts: Mapping[str, int]) -> str:
    """Draw an event, with a probability that is inversely proportional to the square root of its count."""
    return draft.rng.weighted({event: isqrt(WEIGHT_SCALE // count) for event, count in counts.items()})


def _draw_occurrences(draft: Draft, event: str, count: int) -> Iterator[Occurrence]:
    """Yield up to `count` occurrences of the event at each node. A run reaches about half, however frequent it is."""
    usual = draft.calibration.usual(event)
    for node in draft.nodes:
        for k in sorted({draft.rng.between(1, 2 * usual + 3) for _ in range(count)}):
            yield Occurrence(node, event, k)
