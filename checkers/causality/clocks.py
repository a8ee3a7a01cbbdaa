"""Checker for the strong clock condition of vector clocks."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from dataclasses import dataclass
from typing import Any

import numpy as np
import numpy.typing as npt

from ...histories.errors import MalformedHistory
from ...histories.trace import Trace
from ...histories.values import to_json
from ..runs.happens_before import HappensBefore, Posted
from ..verdict import Anomaly, Refuted, Undecided, Upheld, Verdict
from .explain_messages import CHAT, Wording, explain_path, format_note, format_time, graph_of

COUNTING = "message-counting vector clocks, O(n k)"
PAIRWISE = "all pairs, O(n² k)"


@dataclass(frozen=True)
class ClockCondition:
    """Checks that the vector clocks on messages characterize happens-before exactly.

    This is the strong clock condition (Fidge 1988, Mattern 1989): a happens before b if and only if the clock of a is
    less than the clock of b, that is, no component is greater and at least one is less. The checker computes
    happens-before from the trace (see `happens_before`). The clocks may count any kind of event.
    """

    wording: Wording = CHAT

    def check(self, trace: Trace, /) -> Verdict:
        """Return the verdict; the first message whose clock contradicts happens-before refutes.

        Raises:
            MalformedHistory: A clock is not a list of (node, count) pairs.
        """
        order = HappensBefore(trace)
        if order.inapplicable:
            return Undecided(reason=f"not applicable: {order.inapplicable}", checker="clock-condition")
        clocks = [clock_of(post) for post in order.posts]
        clocks_count_messages = all(
            _counts_messages(*each, order.nodes) for each in zip(order.posts, clocks, strict=True)
        )
        count, method = len(order.posts), COUNTING if clocks_count_messages else PAIRWISE
        metadata: dict[str, Any] = {"checker": "clock-condition", "method": method, "operations": count}
        if not clocks_count_messages and (pair := _find_contradiction(order, clocks)):
            first, last = pair
            explain = _explain_lost if first.precedes(last) else _explain_invented
            return Refuted(explain(order, first, last, self.wording), **metadata)
        evidence = {
            "messages": count,
            "deliveries": order.deliveries,
            "ordered_pairs": order.ordered_pairs,
            "concurrent_pairs": count * (count - 1) // 2 - order.ordered_pairs,
        }
        return Upheld({str(post): post.past for post in order.posts}, evidence=evidence, **metadata)


def clock_of(post: Posted) -> Mapping[str, int]:
    """Return the vector clock of a message.

    Raises:
        MalformedHistory: The clock is not a list of (node, count) pairs.
    """
    clock: dict[str, int] = {}
    pairs = post.note.fact("clock")
    for pair in pairs if isinstance(pairs, tuple) else (None,):
        match pair:
            case (str(node), int(count)) if not isinstance(count, bool):
                clock[node] = count
            case _:
                raise MalformedHistory(
                    f"{post.note.node} posts {post} with the invalid clock {to_json(pairs)}",
                    field="clock",
                    hint='Write a clock as a list of [node, count] pairs, such as [["n1",2],["n2",1]]',
                )
    return clock


def _counts_messages(post: Posted, clock: Mapping[str, int], nodes: Sequence[str]) -> bool:
    """Return whether the clock equals the checker's own vector clock, which satisfies the condition."""
    counted = {node: count for node, count in zip(nodes, post.past, strict=True) if count}
    return {node: count for node, count in clock.items() if count} == counted


def _find_contradiction(order: HappensBefore, clocks: Sequence[Mapping[str, int]]) -> tuple[Posted, Posted] | None:
    """Return two messages whose clocks contradict happens-before, in clock order or in happens-before order."""
    clock_ranks = _ranks(clocks)
    node = np.array([post.node for post in order.posts])
    number = np.array([post.number for post in order.posts])
    past = np.array([post.past for post in order.posts])
    for last_index, last in enumerate(order.posts):
        earlier, last_clock = clock_ranks[:last_index], clock_ranks[last_index]
        is_before = past[last_index][node[:last_index]] >= number[:last_index]
        is_less = np.all(earlier <= last_clock, axis=1) & np.any(earlier < last_clock, axis=1)
        mismatches = np.flatnonzero(is_less != is_before)
        if len(mismatches):
            return order.posts[int(mismatches[-1])], last
        is_greater = np.flatnonzero(np.all(earlier >= last_clock, axis=1) & np.any(earlier > last_clock, axis=1))
        if len(is_greater):
            return last, order.posts[int(is_greater[-1])]
    return None


def _ranks(clocks: Sequence[Mapping[str, int]]) -> npt.NDArray[np.int64]:
    """Return the clocks as a matrix of ranks within each component, because the counts may overflow int64."""
    names = dict.fromkeys(node for clock in clocks for node in clock)
    columns: list[Any] = []
    for node in names:
        values = [clock.get(node, 0) for clock in clocks]
        rank = {value: place for place, value in enumerate(sorted(set(values)))}
        columns.append([rank[value] for value in values])
    return np.array(columns, dtype=np.int64).reshape(len(columns), len(clocks)).T


def _format_clock(post: Posted) -> str:
    return "{" + ", ".join(f"{node}: {count}" for node, count in sorted(clock_of(post).items())) + "}"


def _explain_lost(order: HappensBefore, first: Posted, last: Posted, wording: Wording) -> Anomaly:
    """Explain that `first` happens before `last` although its clock is not less."""
    path = order.path(first, last)
    contradiction = f"the clock {_format_clock(first)} is not less than {_format_clock(last)}"
    return Anomaly(
        kind="causality-lost",
        explanation=(*explain_path(path, wording), f"But {contradiction}"),
        facts=(first.note, last.note),
        graph=graph_of(path, (last.note, first.note, contradiction)),
    )


def _explain_invented(order: HappensBefore, first: Posted, last: Posted, wording: Wording) -> Anomaly:
    """Explain that the clocks order `first` before `last` although happens-before does not."""
    sender, seen_count = order.nodes[first.node], last.past[first.node]
    extent = (
        f"no message of {sender} after {order.of_node(first.node)[seen_count - 1]}"
        if seen_count
        else f"no message of {sender}"
    )
    in_trace_order = sorted((first, last), key=lambda post: post.at)
    return Anomaly(
        kind="causality-invented",
        explanation=(
            *(f"{format_note(post.note, wording)} {format_time(post.note)}" for post in in_trace_order),
            f"The clock {_format_clock(first)} is less than {_format_clock(last)}, which implies that {first} happened before {last}",
            f"But {extent} had reached {last.note.node} by then",
        ),
        facts=tuple(post.note for post in in_trace_order),
        graph=graph_of((), (first.note, last.note, "its clock is less")),
    )
