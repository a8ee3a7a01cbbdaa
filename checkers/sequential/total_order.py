"""Checker for total order: all nodes show concurrent messages in the same order."""

from __future__ import annotations

from collections.abc import Hashable, Sequence
from itertools import combinations, pairwise
from typing import TypeAlias

from ...histories.trace import Note, Trace
from ...histories.values import identity
from ..causality.explain_messages import format_message, format_note, format_time
from ..runs.happens_before import HappensBefore, Posted
from ..verdict import Anomaly, Refuted, Undecided, Upheld, Verdict

ShownOrder: TypeAlias = dict[Hashable, Note]
"""The first `shown` note of each message at one node, in order."""


class TotalOrder:
    """Checks that any two nodes show any two concurrent messages in the same order."""

    def check(self, trace: Trace, /) -> Verdict:
        """Return the verdict; a counterexample consists of two nodes and two messages."""
        order = HappensBefore(trace)
        why = order.inapplicable or _describe_unposted(trace, order)
        if why:
            return Undecided(reason=f"not applicable: {why}", checker="one-order")
        compared = 0
        for first_order, second_order in combinations(_shown_orders(trace), 2):
            common = [note for key, note in first_order.items() if key in second_order]
            compared += len(common)
            swapped = _find_inversion(common, second_order, order)
            if swapped is not None:
                return self._refuted(order, first_order, second_order, *swapped)
        return Upheld(
            checker="one-order",
            operations=len(order.posts),
            evidence={"messages": len(order.posts), "compared": compared},
        )

    @staticmethod
    def _refuted(
        order: HappensBefore, first_order: ShownOrder, second_order: ShownOrder, first: Posted, second: Posted
    ) -> Refuted:
        shown = [
            shown_order[identity(post.message)]
            for shown_order, posts in ((first_order, (first, second)), (second_order, (second, first)))
            for post in posts
        ]
        lines = (
            f"{format_note(first.note)} {format_time(first.note)}",
            f"{format_note(second.note)} {format_time(second.note)}",
            f"Neither {first} nor {second} happened before the other",
            *(
                f"{format_note(before)} {format_time(before)} and then {after} {format_time(note)}"
                for before, note, after in _note_pairs(shown)
            ),
        )
        anomaly = Anomaly(kind="two-orders", explanation=lines, facts=(first.note, second.note, *shown))
        return Refuted(anomaly, checker="one-order", operations=len(order.posts))


def _note_pairs(shown: Sequence[Note]) -> list[tuple[Note, Note, str]]:
    """Return, for each of the two nodes, its two notes and the name of the second message."""
    return [(shown[at], shown[at + 1], format_message(shown[at + 1].fact("message"))) for at in (0, 2)]


def _describe_unposted(trace: Trace, order: HappensBefore) -> str:
    """Describe a message that was shown but never posted, or return "" if there is none."""
    unposted = next((note for note in trace.of_kind("shown") if order.post_of(note) is None), None)
    return f"{format_note(unposted)}, which was never posted" if unposted else ""


def _shown_orders(trace: Trace) -> list[ShownOrder]:
    by_node: dict[str, ShownOrder] = {}
    for note in trace.of_kind("shown"):
        by_node.setdefault(note.node, {}).setdefault(identity(note.fact("message")), note)
    return list(by_node.values())


def _find_inversion(
    common: Sequence[Note], second_order: ShownOrder, order: HappensBefore
) -> tuple[Posted, Posted] | None:
    """Return two concurrent messages that `common` and `second_order` show in opposite orders, or None."""
    place = {key: number for number, key in enumerate(second_order)}
    places = [place[identity(note.fact("message"))] for note in common]
    if all(before < after for before, after in pairwise(places)):
        return None
    for (first, one), (second, two) in combinations(zip(common, places, strict=True), 2):
        earlier, later = order.post_of(first), order.post_of(second)
        if one > two and earlier and later and earlier.is_concurrent(later):
            return earlier, later
    return None
