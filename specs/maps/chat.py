"""Traces of upheld's own chat, held against causal broadcast."""

from __future__ import annotations

import sys
from collections.abc import Iterable, Iterator, Mapping, Sequence
from typing import Any, Final

from ..protocols.causal_broadcast import CausalBroadcast, Message, State
from ..protocols.rules import SpecStep, step
from .notes import THREE, Noted, nodes_of


class ChatNotes:
    """Reads what nodes note about the messages that they post and take in.

    Args:
        nodes: their names.
    """

    def __init__(self, nodes: Sequence[str] = THREE) -> None:
        self.nodes = list(nodes)
        self.protocol = CausalBroadcast(processes=len(nodes), messages=sys.maxsize)

    def starting(self, event: Noted) -> ChatNotes:
        """The map for the trace with this header."""
        return ChatNotes(nodes_of(event))

    def read(self, events: Iterable[Noted]) -> Iterator[Noted]:
        """Posts, with a count for each node as their clock, and deliveries, with sender and clock of the post.

        From its restart until something arrives, a node notes again what is on its disk, word for word: that is left out.
        """
        posts: dict[str, Noted] = {}
        noted: set[tuple[Any, ...]] = set()
        is_restarting: dict[str, bool] = {}
        for event in events:
            kind, node = event.get("kind"), event.get("node", "")
            if kind in {"restart", "arrived"}:
                is_restarting[node] = kind == "restart"
            words = (node, event.get("message"), event.get("text"))
            if kind not in {"posted", "delivered"} or (is_restarting.get(node) and words in noted):
                continue
            noted.add(words)
            if kind == "posted":
                counts = dict(event["clock"])
                posts[event["message"]] = {"sender": node, "clock": tuple(counts.get(each, 0) for each in self.nodes)}
            yield {**event, **posts.get(event["message"], {})}

    def steps(self, event: Noted, _state: State) -> Iterator[SpecStep]:
        """What a note stands for; the delivery of what nobody has posted stands for nothing."""
        process = self.nodes.index(event["node"])
        if event["kind"] == "posted":
            yield step("send", process)
        elif "sender" in event:
            yield step("deliver", process, Message(self.nodes.index(event["sender"]), event["clock"]))

    def shown(self, event: Noted, state: State) -> Mapping[str, Any]:
        """A post has the clock of its node."""
        if event["kind"] != "posted":
            return {}
        return {"clock": self.protocol.clock(state, self.nodes.index(event["node"]))}


MAP: Final = ChatNotes()
