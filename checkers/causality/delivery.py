"""Causal delivery: no node shows a message before one that happened before it."""

from __future__ import annotations

from collections.abc import Hashable, Sequence
from dataclasses import dataclass, field
from typing import Any

from ...histories.trace import Note, Trace
from ...histories.values import identity
from ..runs.happens_before import HappensBefore, Posted
from ..verdict import Anomaly, Refuted, Undecided, Upheld, Verdict
from .tell import at, graph_of, tell, tell_path

METHOD = "vector clocks of the checker, O(n k)"


@dataclass
class ShownMessages:
    """What a node has shown.

    Attributes:
        complete: by node, how many of its messages are shown without a gap from the first.
        shown: the messages that are shown.
        held: those that were posted or taken in here, and are not shown yet.
    """

    complete: list[int]
    shown: set[Hashable] = field(default_factory=set)
    held: dict[Hashable, Posted] = field(default_factory=dict)

    def lacking(self, post: Posted, order: HappensBefore) -> Posted | None:
        """A message that happened before this one and is not shown; what it answers, if that is one."""
        answered = order.find(post.note.fact("reply_to"))
        if answered and answered.precedes(post) and identity(answered.message) not in self.shown:
            return answered
        for node, (shown, past) in enumerate(zip(self.complete, post.past, strict=True)):
            if shown < past - (node == post.node):
                return order.of_node(node)[shown]
        return None

    def take(self, post: Posted, order: HappensBefore, *, is_shown: bool) -> None:
        """The node has it, and perhaps shows it."""
        message = identity(post.message)
        if not is_shown:
            self.held[message] = post
            return
        self.held.pop(message, None)
        self.shown.add(message)
        theirs = order.of_node(post.node)
        complete = self.complete[post.node]
        while complete < len(theirs) and identity(theirs[complete].message) in self.shown:
            complete += 1
        self.complete[post.node] = complete

    def forget(self, order: HappensBefore) -> None:
        """The node has crashed: it owes nothing of what it had."""
        for post in list(self.held.values()):
            self.take(post, order, is_shown=True)


class CausallyDelivered:
    """Decides from a trace whether every node showed every message after all that happened before it.

    Happens-before is the checker's own (see `happens_before`). What a node had shown, posted or taken in when it crashed is
    not held against it: that it forgets is another question.
    """

    def check(self, trace: Trace, /) -> Verdict:
        """Refuted by the first note `shown` that comes too early."""
        order = HappensBefore(trace)
        about: dict[str, Any] = {"checker": "causal-delivery", "method": METHOD}
        if order.inapplicable:
            return Undecided(f"not applicable: {order.inapplicable}", **about)
        shelves = {node: ShownMessages([0] * len(order.nodes)) for node in order.nodes}
        count, shown = len(order.posts), 0
        for place, note in enumerate(trace):
            shelf = shelves[note.node]
            if note.kind == "crash":
                shelf.forget(order)
            elif note.kind in {"posted", "delivered", "shown"}:
                post = order.post_of(note)
                if post is None:
                    return Undecided(f"not applicable: {tell(note)}, which nobody has posted", **about)
                lacking = shelf.lacking(post, order) if note.kind == "shown" else None
                if lacking is not None:
                    return Refuted(_too_early(trace[place:], order, post, lacking), operations=count, **about)
                shelf.take(post, order, is_shown=note.kind == "shown")
                shown += note.kind == "shown"
        told = {"messages": count, "deliveries": order.deliveries, "shown": shown, "ordered_pairs": order.ordered_pairs}
        return Upheld({str(post): post.past for post in order.posts}, operations=count, evidence=told, **about)


def _too_early(notes: Sequence[Note], order: HappensBefore, post: Posted, lacking: Posted) -> Anomaly:
    """The first of these notes, which are the rest of a trace, shows a post whose cause is lacking."""
    shown, path = notes[0], order.path(lacking, post)
    there = (note for note in notes[1:] if note.node == shown.node and note.kind == "shown")
    later = next((note for note in there if order.post_of(note) is lacking), None)
    edges = [(post.note, shown, "its message")]
    edges += [(shown, later, f"earlier at {shown.node}")] if later else []
    ending = f"shows {lacking} only {at(later)}" if later else f"never shows {lacking}"
    return Anomaly(
        kind="shown-before-its-cause",
        story=(*tell_path(path), f"Yet {tell(shown)} {at(shown)}, and {ending}"),
        facts=(lacking.note, post.note, shown),
        graph=graph_of(path, *edges),
    )
