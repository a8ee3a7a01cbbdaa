"""The trace mapping from upheld's profile store to `LastWriterWins`, with one run per user."""

from __future__ import annotations

from collections.abc import Iterable, Iterator, Mapping, Sequence
from sys import maxsize
from typing import Any, Final

from ..protocols.last_writer_wins import LastWriterWins, State
from ..protocols.rules import SpecStep, step
from .notes import NoteEvent

__all__ = ["MAP", "ProfileNotes"]


class ProfileNotes:
    """A mapping of the notes about the state of one profile.

    The timestamp of a profile is the latest among its fields. With either resolver, it follows last-writer-wins.

    Args:
        nodes: The node names, in the order in which they break ties.
    """

    def __init__(self, nodes: Sequence[str] = ("n1", "n2")) -> None:
        self.nodes = list(nodes)
        self.protocol = LastWriterWins(primaries=len(nodes), writes=maxsize)

    def run_of(self, event: NoteEvent) -> str | None:
        user: str | None = event["digest"][0] if event.get("kind") == "state" else None
        return user

    def for_events(self, events: Sequence[NoteEvent]) -> ProfileNotes:
        return ProfileNotes(
            sorted({node for event in self.read(events) for node in (event["node"], event["stamp"][1])})
        )

    def read(self, events: Iterable[NoteEvent]) -> Iterator[NoteEvent]:
        """Yield the notes with the profile's timestamp as the field `stamp`."""
        for event in events:
            _, fields = event["digest"]
            yield {**event, "stamp": max(tuple(stamp) for _, _, stamp in fields)}

    def steps(self, event: NoteEvent, state: State) -> Iterator[SpecStep | Sequence[SpecStep]]:
        """Yield the step that gives the node this timestamp. A write of another node must have been made before."""
        number = self.nodes.index(event["node"])
        time, writer = event["stamp"]
        stamp = (time, self.nodes.index(writer))
        writes = [write for write in state.messages if write.stamp == stamp]
        if stamp == state.primaries[number].stamp:
            yield []
        elif writes:
            yield step("receive", number, writes[0])
        else:
            yield step("write", number, time)

    def expected_fields(self, event: NoteEvent, state: State) -> Mapping[str, Any]:
        time, writer = state.primaries[self.nodes.index(event["node"])].stamp
        return {"stamp": (time, self.nodes[writer])}


MAP: Final = ProfileNotes()
