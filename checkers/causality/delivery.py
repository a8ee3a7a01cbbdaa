"""Checker for causal delivery: no node shows a message before one that happened before it."""

from __future__ import annotations

from collections.abc import Hashable, Sequence
from dataclasses import dataclass, field
from typing import Any

from ...histories.trace import Note, Trace
from ...histories.values import identity
from ..runs.happens_before import HappensBefore, Posted
from ..verdict import Anomaly, Refuted, Undecided, Upheld, Verdict
from .explain_messages import CHAT, Wording, explain_path, format_note, format_time, graph_of

METHOD = "vector clocks computed from the trace, O(n k)"


@dataclass
class ShownMessages:
    """The messages that one node has shown.

    Attributes:
        shown_prefix: For each sender, the length of the prefix of its messages that has been shown.
        shown: The IDs of the shown messages.
        unshown: Messages that were posted or delivered here but not shown yet.
    """

    shown_prefix: list[int]
    shown: set[Hashable] = field(default_factory=set)
    unshown: dict[Hashable, Posted] = field(default_factory=dict)

    def find_missing_cause(self, post: Posted, order: HappensBefore) -> Posted | None:
        """Return a causal predecessor of `post` that has not been shown, preferably the message it replies to."""
        parent = order.find(post.note.fact("reply_to"))
        if parent and parent.precedes(post) and identity(parent.message) not in self.shown:
            return parent
        for node, (shown, past) in enumerate(zip(self.shown_prefix, post.past, strict=True)):
            if shown < past - (node == post.node):
                return order.of_node(node)[shown]
        return None

    def record(self, post: Posted, order: HappensBefore, *, is_shown: bool) -> None:
        """Record that the node has received or shown the message."""
        message = identity(post.message)
        if not is_shown:
            self.unshown[message] = post
            return
        self.unshown.pop(message, None)
        self.shown.add(message)
        sender_posts = order.of_node(post.node)
        complete = self.shown_prefix[post.node]
        while complete < len(sender_posts) and identity(sender_posts[complete].message) in self.shown:
            complete += 1
        self.shown_prefix[post.node] = complete

    def on_crash(self, order: HappensBefore) -> None:
        """Treat all held messages as shown, because a node that crashes need not show them."""
        for post in list(self.unshown.values()):
            self.record(post, order, is_shown=True)


@dataclass(frozen=True)
class CausallyDelivered:
    """Checks that every node shows each message after all of its causal predecessors.

    The checker computes happens-before from the trace (see `happens_before`). Messages that a node had shown, posted or
    delivered before a crash count as shown, because durability is a separate property.
    """

    wording: Wording = CHAT

    def check(self, trace: Trace, /) -> Verdict:
        """Return the verdict; the first `shown` note that precedes one of its causes refutes."""
        order = HappensBefore(trace)
        metadata: dict[str, Any] = {"checker": "causal-delivery", "method": METHOD}
        if order.inapplicable:
            return Undecided(f"not applicable: {order.inapplicable}", **metadata)
        by_node = {node: ShownMessages([0] * len(order.nodes)) for node in order.nodes}
        count, shown = len(order.posts), 0
        for index, note in enumerate(trace):
            messages = by_node[note.node]
            if note.kind == "crash":
                messages.on_crash(order)
            elif note.kind in {"posted", "delivered", "shown"}:
                post = order.post_of(note)
                if post is None:
                    return Undecided(f"not applicable: {format_note(note)}, which was never posted", **metadata)
                missing_cause = messages.find_missing_cause(post, order) if note.kind == "shown" else None
                if missing_cause is not None:
                    anomaly = _explain_early_show(trace[index:], order, post, missing_cause, self.wording)
                    return Refuted(anomaly, operations=count, **metadata)
                messages.record(post, order, is_shown=note.kind == "shown")
                shown += note.kind == "shown"
        evidence = {
            "messages": count,
            "deliveries": order.deliveries,
            "shown": shown,
            "ordered_pairs": order.ordered_pairs,
        }
        return Upheld({str(post): post.past for post in order.posts}, operations=count, evidence=evidence, **metadata)


def _explain_early_show(
    notes: Sequence[Note], order: HappensBefore, post: Posted, missing_cause: Posted, wording: Wording
) -> Anomaly:
    """Explain that `notes[0]` shows `post` before its cause `missing_cause`; `notes` is the rest of the trace."""
    shown, path = notes[0], order.path(missing_cause, post)
    shown_at_node = (note for note in notes[1:] if note.node == shown.node and note.kind == "shown")
    later = next((note for note in shown_at_node if order.post_of(note) is missing_cause), None)
    edges = [(post.note, shown, "its message")]
    edges += [(shown, later, f"earlier at {shown.node}")] if later else []
    action = f"{wording.shows} {missing_cause}"
    ending = f"{action} only {format_time(later)}" if later else f"{wording.ending} before it {action}"
    return Anomaly(
        kind="shown-before-its-cause",
        explanation=(
            *explain_path(path, wording),
            f"But {format_note(shown, wording)} {format_time(shown)}, and {ending}",
        ),
        facts=(missing_cause.note, post.note, shown),
        graph=graph_of(path, *edges),
    )
