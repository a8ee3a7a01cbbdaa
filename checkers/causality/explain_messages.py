"""Formatting of message events and happens-before paths for explanations."""

from __future__ import annotations

from collections.abc import Sequence
from itertools import pairwise
from typing import TYPE_CHECKING, Any, Final, NamedTuple

from ...histories.trace import Note
from ...histories.values import Value, to_json
from ..graphs import Edge, anomaly_graph
from ..runs.notes import milliseconds

if TYPE_CHECKING:
    import networkx as nx


class Wording(NamedTuple):
    """The words of an explanation that depend on the system.

    Attributes:
        shows: The verb for a `shown` note.
        ending: The clause for the end of the trace.
        repeats_id: Whether the text of a message is quoted even if it is the message's id.
    """

    shows: str = "shows"
    ending: str = "the run ends"
    repeats_id: bool = True


CHAT: Final = Wording()


def format_message(message: Value) -> str:
    return message if isinstance(message, str) else to_json(message)


def format_time(note: Note) -> str:
    """Return the time of a note as a phrase such as "at 12.5 ms"."""
    return f"at {milliseconds(note.time)}"


def format_note(note: Note, wording: Wording = CHAT) -> str:
    """Return a note as a clause, without its time."""
    match note.kind:
        case "posted":
            reply_to = note.fact("reply_to")
            reply = "" if reply_to is None else f", in reply to {format_message(reply_to)}"
            is_quoted = wording.repeats_id or note.fact("text") != _message(note)
            text = f" ({to_json(note.fact('text'))})" if is_quoted else ""
            return f"{note.node} posts {_message(note)}{text}{reply}"
        case "delivered":
            return f"{note.node} delivers {_message(note)}"
        case "shown":
            return f"{note.node} {wording.shows} {_message(note)}"
        case "crash":
            return f"{note.node} crashes"
        case "start" | "restart":
            return f"{note.node} starts"
    return str(note)


def _message(note: Note) -> str:
    return format_message(note.fact("message"))


def explain_path(path: Sequence[Note], wording: Wording) -> list[str]:
    """Return one sentence for each step of a happens-before path, followed by the conclusion."""
    lines = [f"{format_note(note, wording)} {format_time(note)}" for note in path]
    return [
        *lines,
        f"So {format_message(path[0].fact('message'))} happened before {format_message(path[-1].fact('message'))}",
    ]


def graph_of(path: Sequence[Note], *others: tuple[Note, Note, str]) -> nx.MultiDiGraph[Any]:
    """Return the graph of a path and additional edges. Vertices are formatted notes; each edge has a `reason`."""
    along = [
        (before, after, f"earlier at {after.node}" if before.node == after.node else "its message")
        for before, after in pairwise(path)
    ]
    return anomaly_graph(
        Edge(format_note(before), format_note(after), "", reason) for before, after, reason in (*along, *others)
    )
